// Package monitor keeps Debezium's connectors running. [WatchSources] restarts a failed or stalled
// connector. Package health reports their problems.
//
// Each check also gives package cdc the connector's offsets. If the stream has a gap, the gap is stored
// and the connector is stopped, because it would skip rows or let new ones overtake the missed ones.
//
// This package is not a supported API, and can change in any release.
//
// # Error handling
//
// If the database or Kafka Connect is unreachable, the error is logged once and the check is retried.
// WatchSources returns only when its context is canceled.
package monitor
