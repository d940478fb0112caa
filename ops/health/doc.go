// Package health stores observations from running services in the database, so that a status check
// in any process can read them.
//
//	ebb.consumer_lag   partitions with unread records, and how long they have made no progress
//
// All ages are measured with the database's clock. Package inspect derives problems from this data.
//
// The package also checks sources. [Probe] is the one check behind `ebb status`, `ebb status
// --all`, and the readiness checks and metrics of [SourceWatcher].
package health
