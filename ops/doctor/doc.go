// Package doctor checks Ebb's dependencies (the database, the change stream, Kafka, the schema
// registry and the connector) and verifies that their settings are consistent.
//
// # Model
//
// A [Check] detects one kind of problem. Each of its findings has a level, a description, a
// location and the command that fixes it. Checks belong to a [Group], which is opened first. If
// that fails, the group reports a single error and skips its checks. A check that cannot run
// reports the reason as an error or a skip, and does not stop the others.
//
// Checks are read-only and cheap. They make a few catalog queries and metadata requests, and never
// scan a full table.
//
// service.CheckDatabase runs the few checks that a service performs at startup.
package doctor
