// Package republish repairs the change stream from the outboxes to Kafka after the replication slot
// or a topic is lost.
//
//	slot     dropped and recreated if it cannot deliver all rows
//	topics   created if missing
//	rows     resent from all outboxes, starting a day before the last commit known to be in Kafka
//	relay    resumes from the slot
//
// Resending needs no comparison with Kafka, because records keep their IDs and consumers ignore
// duplicates. Per-aggregate order is preserved, because nothing streams from the slot during a run.
// A killed run is repeated from the start.
//
// A service's outbox can also have rows that must not be sent, or whose order is unknown. Each such
// table gets a [Plan], and a run sends nothing while a plan has held rows.
package republish
