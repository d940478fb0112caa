// Package audit verifies that every committed outbox row has a record in Kafka, whatever the cause of a
// loss may be. Package republish publishes the missing rows.
//
// [Auditor] does so continuously and records what it finds as gaps, and [ReadCoverage] reports how far it
// has come. [Run] compares a period once, and [Verify] checks a source after a failover.
//
// # Model
//
//	read     a batch of rows after the cursor
//	match    their IDs with the records near the cursor
//	wait     for the slot to confirm the end of the WAL, if rows are left
//	search   the new records, the saga store and then the whole topic
//	report   the rows that are still left
//
// A row is lost if the slot has passed it and it has no record. It is unaudited instead if Kafka may
// have expired or compacted its record. Rows that predate the source, that an operator has accepted as
// lost, or that belong to another source need no record.
//
// The audit compares a table with its topic, and not with the saga store, because retention,
// erasure, cancels and ignored types all leave rows without a stored event. Consumers check the
// second hop by their offsets. Missing rows do not stop the stream, because newer ones have been
// delivered by the time that the audit finds them.
//
// Expiry is judged by the records that Kafka still has. Going by retention.ms would raise false
// alarms after a size limit or a manual deletion.
//
// # Cursors
//
// A cursor follows an integer ID, a time column or a UUIDv7 ID, and never passes the database's clock.
// A transaction may commit after the head cursor has passed its rows, so a tail cursor reads each range
// again at least 120 intervals later. Neither finds a row that is deleted before it is read, or that is
// committed behind the tail.
//
// A scan along a random primary key would read one page for each row. Waiting for the oldest open
// transaction could not replace the tail, because a service can choose a time or an ID before it
// begins one.
//
// A cursor remembers the timestamp of its last record as a hint for the next search. Unlike an
// offset, that needs no repair after a topic is recreated or gains partitions.
//
// # Lost commits
//
// The audit also remembers the last row that it found, the anchor. If the table's server has been
// restarted or replaced, the anchor and the row of every later record must still exist, unless all older
// rows have been pruned as well.
//
// # Confirmations
//
// A cursor can pass a row that is committed later, so it cannot tell a recovery which rows to skip. A [Confirmation] can.
// The audit takes a [cdc.Boundary] at the end of a turn. It confirms it in a later turn, if the slot has passed it and no gap
// is open.
//
// # Concurrency
//
// A cursor is stored in the same transaction as the gap that it has passed, and only if no other auditor
// has stored one since it was loaded.
package audit
