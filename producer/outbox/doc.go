// Package outbox writes events to a PostgreSQL table in the same transaction as the state change
// they describe, so that both commit atomically (G1). Any service can use it with its own table. It
// does not import other Ebb packages.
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
//   - Events are validated before any statement runs, and CHECK constraints enforce the same rules
//     for other writers, because a single malformed row would block the stream.
//   - Rows are never updated, and a trigger rejects UPDATE. The reader would drop an updated row,
//     or publish it twice if its ID changed.
//
// # Partitioning
//
// DDL creates a table partitioned by the UTC day of the timestamp in the UUIDv7 ID. This allows the
// ID alone to be the primary key, and old rows to be removed by dropping partitions. IDs are
// generated from the database clock, so a writer with a skewed clock cannot put a row in the wrong
// partition. Rows for days that have no partition go to a default partition.
// <schema>.<table>_make_partitions(days) creates partitions from today through today plus days;
// call it at least once a week (see Table.MakePartitions).
//
// # Errors
//
// For a malformed event, Write returns an *InvalidError listing every problem, and the transaction
// remains usable. For a duplicate ID, it returns ErrDuplicate. Like any other database error, this
// aborts the transaction, which the caller must roll back.
package outbox
