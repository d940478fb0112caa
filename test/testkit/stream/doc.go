// Package stream provides the streaming side of the pipeline for tests: an in-memory Kafka cluster
// and a schema registry with the contract's topics and schemas, and records in the format of the
// outbox EventRouter.
//
// This package is not a supported API, and can change in any release.
//
// # Failure behavior
//
// Fail makes the registry return an error status or drop connections until Restore is called, so that
// tests can verify that a registry outage delays records without losing any.
package stream
