// Package cdc creates the publication and the replication slot from which Debezium or the relay
// reads an outbox.
//
// # Creation order
//
// The publication is always created first. The decoder looks up the publication in the catalog as
// of the WAL position being decoded, so a slot that predates its publication fails permanently on
// PostgreSQL 17 and earlier, and silently skips rows on 18 and later. Creating the publication
// afterward does not repair such a slot, so Setup rejects it.
//
// # Idempotency
//
// Setup is safe to run on every deploy and from concurrent processes, which are serialized by a
// session lock. It repairs a publication that publishes more than inserts, does not publish via the
// partition root or is missing the table, and it grants the reader role access to the table. Other
// tables in the publication are left in place. Setup never drops a slot, because dropping an
// unusable one would hide that some events were never streamed. Recovery detects this case with
// [UnusableReason] and republishes the events.
//
// # Errors
//
// Failures that require operator action have their own types: [WALLevelError],
// [MissingTableError], [SlotPredatesPublicationError], [SlotLostError], [SlotError] and
// [SlotWaitError]. Creating a slot blocks until every running transaction on the server has
// finished; Config.SlotWait limits the wait.
package cdc
