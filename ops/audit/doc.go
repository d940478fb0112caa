// Package audit verifies that every committed outbox row has a record in Kafka. The stream
// itself gives no sign when a connector loses rows on restart, a slot is dropped or lost, or a
// topic is truncated. Package republish publishes the missing rows.
//
// # Model
//
//	read     the rows in a time window, and the WAL position after them
//	wait     until the slot has confirmed that position
//	scan     the topics, from the start of the window to their end offsets
//	report   the rows whose ID appears in no record
//
// A row is lost if the slot has confirmed it but it has no record. Rows are selected by their
// UUIDv7 timestamp, which comes from the database's clock. Records are matched only by their "id"
// header.
//
// A source's rows and records are both read through its mapping, and matched by event ID and aggregate
// ID. Rows without a time are always compared, and rows that predate the source never are.
//
// # Deleted records
//
// Rows older than a topic's retention cannot be distinguished from lost ones, so they are reported
// with [Missing.Deleted] set.
package audit
