// Package republish repairs the stream from an outbox to Kafka. One sequence, [Stream.Apply], serves every
// cause of a [cdc.Gap], for sources and for Ebb's own outbox, while services keep running:
//
//	record   the gaps in Ebb's database; this stops the relay's stream and survives a killed run
//	stop     the connector, and disconnect the slot's reader
//	renew    the topics, the publication and the slot
//	compare  the table with the topic and the stored events
//	resend   the rows that Kafka lacks; see [Plan] for those of a source
//	skip     the changes at which the slot's reader would stop
//	accept   the slot's position, and close the gaps
//
// Nothing reads the slot during a run, so new rows cannot overtake the missed ones. Records keep
// their IDs and consumers ignore duplicates, so a killed run is repeated from the start. The rows
// are sent directly to Kafka, because rewriting them to stream them again would put them behind
// newer rows.
//
// The sequence does not know whose stream it repairs. What differs is behind the interface kind, which
// source.go and own.go implement.
//
// # Windows
//
// A source is compared in the narrowest [Window] that is sound: the rows after those that the audit
// has confirmed, the rows since the start of the source, or all. If a partial comparison finds
// something that the rows outside it could explain, such as an event without a row, a wider window
// is loaded. A window thus never decides that an event is lost.
//
// Windows matter because the source is stopped during the comparison. They go by transaction IDs,
// which no index covers, so PostgreSQL still scans the table, but sends only the window. A gap that
// the audit has found uses the window since the start of the source, because the audit can find a
// row an hour late.
//
// All rows are compared if the table may have lost events, if it or its database was restored or
// replaced, or if its server restarted during the gap. They are also all compared with --since, and
// if no gap is recorded. A service that updates old rows, such as to archive them, can widen the
// window too.
//
// # Backfills
//
// The rows that predate a source are sent only on request, which is stored as a gap. A [Backfill] is therefore a repair like
// any other, and a killed one keeps the stream stopped until it is finished.
//
// # Damaged slots
//
// A repair drops only a slot that has lost its WAL. Any other may have the only copy of rows that the service has deleted.
//
// After a defect of its publication, a slot may have changes at which a reader would stop: those from a time without the
// publication, and rows that lack a mapped column. The repair then reads the slot without consuming it ([relay.ReadBacklog]).
// The rows after the last such change stay in the slot. Each earlier one is resent from the table, or from the slot if the
// table lacks it. An aggregate is held if its rows from the slot may not precede those from the table. The slot advances only
// once Kafka has them all, so a killed run loses none.
//
// # Losses
//
// A gap is closed as repaired only if the table can still supply its events. That is not the case
// for a topic without a table, a table whose rows are deleted, a table that a restore has rewound,
// or one that was pruned past the start of the gap. Such a gap stays open until the operator
// accepts the loss. If it has stopped the stream, nothing is resent until then, so that the service
// can publish the events in order. Events that a restored service has lost are listed, but not
// undone, because only its team knows whether the customer was served.
//
// # Held events and rows in doubt
//
// A row whose order or age is unknown is sent with a header that makes the saga store hold it, together with
// the later events of its aggregate, until an operator retries or dismisses it as a dead letter. Another header
// marks a row that may have been delivered in a period that both the store and the topic have lost.
//
// An event leaves no trace if its type was listed under ignore, or its source had no destination yet. A row is
// therefore also held if its record may be gone, and the files have since begun to handle it. More generally, a row
// is held if its time does not tell on which side of a change to its type's destinations it was committed.
//
// # Memory
//
// Rows, records and events are compared in temporary tables of Ebb's database. The process holds a
// batch of them, and the missed rows of one aggregate. That matters because a table can exceed
// memory, and a container may have no writable disk.
//
// # Failpoints
//
// republish.recorded, republish.stopped, republish.slot, relay.republished, republish.sent,
// republish.accepted (package failpoint).
package republish
