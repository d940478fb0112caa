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
// # Sources
//
// Each source has its own stream, which a [Source] recovers while services run:
//
//	record   the gap in Ebb's database; this stops the stream and survives a killed run
//	renew    the topic, the publication and the slot
//	compare  the table with the stored events and the topic
//	resend   the rows that the [Plan] selects
//	resume   by clearing the gap
//
// A run stops before resending while rows are held or losses have not been accepted.
package republish
