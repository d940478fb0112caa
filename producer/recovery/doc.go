// Package recovery rebuilds the orders that the order service's database lost in a restore or a
// failover. It uses only what any service has: its own tables, its topic and the outcome topic.
//
// [Verify] compares a restarted database with the end of the order topic, and the service does not
// use the database before that. [Run] repairs it:
//
//	outcomes   rewind the service's consumer group, so that it retries its dead letters
//	begin      mark the database, so that the service does not start after an interrupted run
//	events     replay the order topic, and reinsert each lost order and outbox row
//	IDs        advance the sequence past the highest order in the topic, or past every possible ID
//	finish     clear the mark
//
// Every step is idempotent. The outbox rows get their original IDs and bytes, so `ebb recover` then
// finds that the source has lost nothing, and consumers recognize a republished row as a duplicate.
// An event that cannot be applied becomes a dead letter, and `ebb recover` lists it as lost.
//
// # Failpoints
//
// The package defines producer.recover.begun and producer.recover.replayed.
package recovery
