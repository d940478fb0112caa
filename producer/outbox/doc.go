// Package outbox writes events to a PostgreSQL table in the same transaction as the state change
// they describe, so that both commit atomically. Any service can use it with its own table. It does
// not import other Ebb packages.
//
// # Usage
//
//	tx, err := pool.Begin(ctx)
//	…                                     // the state change
//	ids, err := table.Write(ctx, tx, outbox.Event{
//		AggregateType: "order", AggregateID: "42",
//		Type: "OrderCreated", Payload: body, Version: 1, SchemaVersion: 1,
//	})
//	err = tx.Commit(ctx)
//
// A change data capture reader (Debezium's EventRouter or Ebb's relay) converts each committed row
// to a Kafka record:
//
//	column          on the wire
//	id              header id, 36 characters
//	aggregatetype   topic outbox.event.<aggregatetype>
//	aggregateid     record key
//	type            header eventType
//	payload         record value, byte for byte
//	version         header aggregateVersion, decimal
//	schema_version  header schemaVersion, decimal
//	traceparent     header traceparent
//	created_at      not sent
//
// # Invariants
//
//   - Write takes a pgx.Tx. Passing a pool or a connection is a compile error, so an event cannot
//     be written outside the transaction of its state change.
//   - Each call writes its events in order with a single INSERT. COPY is never used, because its
//     rows share a WAL position and a restarting reader could lose some of them.
//   - Write validates every event before it runs a statement, because a single malformed row could
//     block the stream.
//   - For other writers, a CHECK constraint enforces the size limits, the characters of the
//     aggregate type and that versions are not negative. Unlike Write, it accepts an ID that is not
//     a UUIDv7, and text with control characters.
//   - Rows are never updated, and a trigger rejects UPDATE. The reader would drop an updated row,
//     or publish it twice if its ID changed.
//
// # Partitioning
//
// DDL creates a table partitioned by the UTC day of the timestamp in the UUIDv7 ID. This allows the
// ID alone to be the primary key, and old rows to be removed by dropping partitions. Rows for days
// that have no partition go to a default partition.
//
// If [Event.ID] is zero, the database generates the ID from its own clock, so the writer's clock
// does not matter. An ID that you supply is stored as it is. If your clock is a day behind, the row
// goes to yesterday's partition, and is dropped with it.
//
// # Maintenance
//
// Neither this package nor Ebb maintains your table. Your service has two jobs:
//
//   - Create partitions. Call [Table.MakePartitions] with [PartitionDays] at least once a week. In
//     SQL, that is <schema>.<table>_make_partitions().
//   - Drop old partitions, or the table grows forever. They are named <table>_YYYYMMDD. Drop the
//     oldest first, and only after the replication slot has confirmed its rows. Keep rows for at
//     least a day, and longer if you can, because `ebb recover` resends lost events from them.
//
// The sample service does both in producer/sample/postgres/maintain.go, and keeps rows for
// 30 days.
//
// # Errors
//
// For a malformed event, Write returns an *InvalidError listing every problem, and the transaction
// remains usable. For a duplicate ID, it returns ErrDuplicate. Like any other database error, this
// aborts the transaction, which the caller must roll back.
package outbox
