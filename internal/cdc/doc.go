// Package cdc owns the streams through which Debezium or the relay reads an outbox. It creates their
// publications and replication slots, and decides whether a stream may have lost events. Ebb's own
// outbox is a [Stream] like a source's. No other package queries slots, publications or the identity of
// a server.
//
// # Observing and assessing
//
// [Observe] reads the server, the slot and the publication. [Assess] is a pure function that compares
// that observation with two earlier facts:
//
//   - The [Record] in ebb.streams, which is the last state in which the stream was complete. It holds
//     the versions of the publication's catalog rows, so a change is found even after it was reverted.
//   - The reader's [Position], which is kept in Kafka so that a restore cannot rewind it.
//
// [Check] reads all three in a safe order and changes nothing. [Track] also stores the result. A failure
// to read is an error, never a gap.
//
// # Gaps
//
// A [Gap] is evidence that a stream may have lost events. Whoever sees such evidence stores it in
// ebb.gaps, which is journaled. A gap stays open through restarts, restores and the healing of its
// cause. While it is open, retention keeps the rows of Ebb's outbox, and for most causes the stream's
// reader stays stopped ([Cause.StopsStream]). A recovery ends with [Accept], which replaces the record,
// and [CloseGaps]. An assessment that began before the record was replaced stores nothing.
//
// PostgreSQL does not keep a publication's earlier options, so any ALTER PUBLICATION ... SET opens
// a gap, even a harmless one. A slot's position may go back when its server crashes, so that is no
// evidence. It is evidence if the end of the WAL goes back.
//
// A new owner of the publication is no gap, although it changes the same catalog row. It can
// therefore hide a reverted change from the same period, whose missed rows only the audit finds.
//
// # Creation order
//
// The publication is always created first. The decoder looks up the publication in the catalog as
// of the WAL position being decoded, so a slot that predates its publication fails permanently on
// PostgreSQL 17 and earlier, and silently skips rows on 18 and later. Creating the publication
// afterward does not repair such a slot, so Setup rejects it. A recovery advances the slot past those changes.
//
// # Standbys
//
// From PostgreSQL 17 on, a slot delivers nothing while a standby in synchronized_standby_slots is absent
// ([Slot.AbsentStandbys]). That is a delay and not a gap, although the server reports it with the same
// code as a missing publication. Only [IsPublicationMissing] tells the two apart.
//
// # Idempotency
//
// Setup is safe to run on every deploy and from concurrent processes, which are serialized by a
// session lock. It repairs a publication that publishes more than inserts, does not publish via the
// partition root or is missing the table, and it grants the reader role access to the table. Other
// tables in the publication are left in place. Setup never drops a slot, because dropping an
// unusable one would hide that some events were never streamed. Recovery detects this case with
// [UnusableReason] and republishes the events. [StartOwn] and [StartSource] also start the stream's
// record, and store any gap before they remove its cause.
//
// # Errors
//
// Failures that require operator action have their own types: [WALLevelError],
// [MissingTableError], [SlotPredatesPublicationError], [SlotLostError], [SlotError] and
// [SlotWaitError]. Creating a slot blocks until every running transaction on the server has
// finished; Config.SlotWait limits the wait.
package cdc
