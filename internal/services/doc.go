// Package services assembles Ebb's services from their components. Each Add function registers a
// service's actors, readiness checks and metrics, so that it can run alone or as part of [AddAll].
package services
