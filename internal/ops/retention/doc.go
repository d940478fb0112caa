// Package retention deletes data older than the retention period: finished sagas and their related
// rows, closed dead letters, bulk operations and outbox rows.
//
// # Retention horizon
//
// Before deleting any saga, Cleaner advances the horizon, which is the time from which the saga
// store holds every event. An unknown event older than the horizon causes no call; see package
// sagastore. It is therefore safe to reread a topic or to kill the cleaner at any time.
//
// An aggregate's sagas are deleted together, once all have finished and it has had no activity
// since the horizon, or for the longer retention of its source. An aggregate with a missed event, a
// skipped cancel or a delayed outcome is kept, because no such problem may end with time.
//
// # Erasure
//
// [Eraser] removes the data of a customer or an aggregate before it expires. See sagastore.Erasure.
//
// # Dropping partitions
//
// An outbox partition is dropped once its upper bound is older than the retention period, by the
// database's clock, and the replication slot has confirmed all of its rows. Establishing the latter
// takes two steps, usually an hour apart:
//
//	open ──expired──▶ closed at a WAL position ──slot confirms the position──▶ dropped
//
// Closing is one short transaction. It creates a trigger that rejects new rows, taking a lock that
// waits for every transaction that wrote to the partition, and then records the end of the WAL.
// Every row in the partition was thus committed before that position, even if its transaction was
// open for days or its writer generated its own IDs.
//
// Rows of ebb.outbox expire sooner if all of Ebb's topics have a shorter retention. Dropping one of
// its partitions advances ebb.retention.outbox_horizon, so that a record without a row is not
// mistaken for evidence of a restore.
//
// A slot may have passed rows that it never delivered. Cleaner therefore checks Ebb's own stream with
// package cdc, and drops no outbox partition while the stream has a gap.
//
// Calls are not published, so a daily partition of calls is dropped as soon as no saga from that
// day remains.
//
// # Restrictions
//
// Cleaner never drops a default partition or deletes individual outbox rows. It waits at most 50 ms
// for a lock, because writers would queue behind it, and leaves a busy partition for the next run.
// It cannot detach CONCURRENTLY, which PostgreSQL rejects for a table with a default partition.
//
// The database role must own the tables, as the role used for `ebb admin migrate` does.
package retention
