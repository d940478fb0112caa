// Package monitor monitors the Debezium connector and the replication slot, regardless of which
// process reads it. The slot needs its own monitoring because a connector's state does not indicate
// progress, and a stalled slot fills the database's disk.
//
// [Read] queries the slot, and [FindProblems] returns its problems with suggested fixes; `ebb
// doctor` uses both. [Monitor] runs them periodically, exports metrics, and logs when a problem
// appears or is resolved. [Connector] restarts a failed or stalled connector, and
// [WatchSources] does the same for the connectors of sources.
//
// # Error handling
//
// If the database or Kafka is unreachable, the error is handled like any other problem: it is
// logged once and reported by Healthy, and the check is retried. Run returns only when its context
// is canceled.
package monitor
