// Package relay streams outbox rows from PostgreSQL's write-ahead log to Kafka. It always streams
// Ebb's own outbox. For a source, it can replace Debezium, and produces records with a byte-identical topic,
// key, value, headers and partition. Only the record timestamp differs.
//
// # Design
//
//	PostgreSQL ──slot, pgoutput, binary──▶ reader ──records in WAL order──▶ Kafka client ──▶ topics
//	     ▲                                   │ transactions                    │ acknowledgments
//	     │                                   ▼                                 ▼
//	     └─────── confirm ◀── state topic ◀────────────── tracker ◀────────────┘
//
// The reader decodes and routes rows and passes the records to the Kafka client. It blocks only
// when unacknowledged records exceed a byte limit. The tracker holds the WAL position up to which
// every record has been acknowledged. A second goroutine writes that position to the state topic
// and, once Kafka has acknowledged it, confirms it to PostgreSQL. That goroutine also responds to
// server keepalives and never blocks on Kafka, so the replication connection survives a Kafka
// outage.
//
// A transaction's records are sent as soon as its commit has been read, and batches form while a request is in
// flight. Waiting longer would save the consumers some CPU, but an order passes through the relay at least twice.
//
// The Kafka side (engine) outlives PostgreSQL connections. After a server restart, the stream
// resumes after the last transaction read, without sending duplicates.
//
//	connecting ─admitted─▶ streaming ─connection lost, slot in use─▶ waiting ─▶ connecting
//	                          │ ctx canceled                        │ rejected
//	                          ▼                                     ▼
//	                       draining ─▶ return nil                return an error
//
// # Invariants
//
//   - The slot's confirmed position ≤ the position in the state topic ≤ the end of the contiguous
//     prefix acknowledged by Kafka. Each advances only after the one to its right.
//   - Records within a partition are in WAL order: transactions in commit order, rows in statement
//     order. After a crash, an entire suffix is resent in the same order, with the same IDs and
//     bytes.
//   - A keepalive's position counts as progress only between transactions, and only after
//     everything read before it. This keeps the slot from retaining WAL for unpublished tables.
//   - No row of a published outbox is skipped. A row that cannot be converted to a record blocks
//     all later rows ([RowError]) until an operator removes its table from the publication.
//   - A payload over 512 KiB that Kafka rejects as too large is replaced with a placeholder that
//     consumers cannot decode, so only its aggregate waits.
//
// # Sources
//
// With Config.Source, the relay streams one table with the source's column mapping. Rows with null
// fields are published, so that readers store them as dead letters. If the table no longer matches
// the mapping, the stream blocks until either is fixed. Rows written in between are then matched by
// earlier versions of the mapping, or by column position. If they still lack a mapped column, as when the
// publication omitted it, the relay stores a gap and does not publish them, unless the table keeps no rows
// from which a recovery could send them. A [Supervisor] runs a relay per source.
//
// # Standby
//
// PostgreSQL gives a slot to one reader at a time. A relay that finds another relay there is healthy,
// and takes over once the slot is free. Any other reader is reported by [Relay.Healthy].
//
// A frozen relay loses its slot after wal_sender_timeout. If it wakes, it may still publish the rows that
// it had received, which are duplicates, and store an outdated position. That position is ignored while the
// topic has a later one. But compaction keeps only the last record, so it can leave the outdated position as
// the only one. Until a relay stores another, the checks below compare the slot with that position.
//
// # Safety checks
//
// Before each stream, the relay has package cdc compare the slot, the publication and the server with
// their record and with the position in the state topic, because PostgreSQL would otherwise
// fast-forward silently. The position is kept in Kafka so that a database restore does not roll it
// back. On first start, when there is none, the slot is accepted as is. [Accept] does the same once
// Kafka has been reconciled with the outbox.
//
// The relay stores any gap that it finds, and stops when it sees one that others have stored.
// [Relay.Run] then returns, and [Relay.Serve] waits for a recovery. Both return if the database is not
// the one paired with the Kafka cluster (Config.Admit). All other failures (lost connections, restarts
// on either side, a topic that does not exist yet) are retried indefinitely and reported
// by [Relay.Healthy].
//
// # Differences from Debezium
//
// Updates, deletes and truncates are ignored, even if the publication includes them.
// The relay does not need heartbeat records and writes none.
//
// # Failpoints
//
// The package defines relay.produced, relay.acked, relay.before-store, relay.stored,
// relay.before-confirm and relay.republished. See package failpoint.
package relay
