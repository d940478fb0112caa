// Package sagastore stores sagas, steps and calls in PostgreSQL and applies the transitions of
// package saga to them.
//
// Numbers such as G2 refer to the guarantees in docs/guarantees.md.
//
// # Parts
//
// A [Store] has one part for each subject. The name of a file begins with that of its part.
//
//   - [Definitions] has the versions of sources and destinations.
//   - [Inbox] turns records into sagas, and stores the consumers' offsets.
//   - [Steps] claims steps and records their results.
//   - [Workers] tracks and wakes the processes that make calls.
//   - [Compensations] starts compensations, and releases compensation holds.
//   - [Operator] resolves, retries, cancels, replays and pauses.
//   - [DeadLetters] has the records that started no saga, including the events that a recovery holds.
//   - [Outcomes] serves the outcomes that services receive.
//   - [Views] reads sagas and backlogs.
//   - [Restorer] rebuilds lost data.
//   - [Keys] encrypts stored data.
//
// [Purger] deletes expired data, and needs no Store. The files named core have what the parts share. Start with
// core_unit_of_work.go, which runs every transition.
//
// # Model
//
// An aggregate's transition is a single transaction with three phases and two or three round trips, or more
// if it publishes a checkpoint:
//
//	lock    BEGIN and take the aggregates' advisory locks in hash order; then load their sagas,
//	        steps, cancel markers and the database time in separate statements, which see
//	        what the previous lock holder committed
//	decide  run the pure transitions of package saga in memory
//	write   write changed rows, calls, requests, events, outbox rows and consumer offsets;
//	        COMMIT
//
// Functions take slices so that many aggregates can share one transaction. [BatchWriter] batches
// values from individual callers (for Record, at most one per step) and bisects a failed batch to
// isolate the failing member.
//
// # Transitions
//
//   - [Inbox.Ingest] (consumer) stores a record's saga and offset and moves the destination's step to
//     WAITING or READY (G2).
//   - [Steps.Claim] (consumer, compensator) moves a READY or RESOLVING step to CALLING with its stored
//     request (G3, G4).
//   - [Steps.Record] (consumer, compensator) stores the call and undo request, and moves the step to a
//     terminal state or schedules a retry (G5, G6). On shutdown, it returns the step to READY
//     without counting the attempt (G10). RecordAndClaimNext also claims unblocked steps in the
//     same transaction.
//   - [Steps.RecordRecheck] (consumer, compensator) delivers the result of a poll that a webhook about
//     a finished request has caused.
//   - [Steps.Expire] (consumer, compensator) marks a step whose lease has expired as in doubt (G3).
//   - Cancel (compensator) stores a cancel marker for a cancel event and moves the affected sagas
//     to FAILING.
//   - Begin (compensator) moves a saga to COMPENSATING on CompensationRequested.
//   - [Compensations.Sweep] (compensator) handles late messages, deadlines and in-doubt steps at paused
//     destinations.
//   - RetryAll, ResolveHappened, ResolveManually, ResolveNotHappened, Skip and CompensateSaga
//     (operators) resume or resolve a stuck step, or compensate a saga.
//
// # Cost
//
// Most transitions on a long history load only the sagas that they need, so their cost does not
// grow with the aggregate. TestG08_QueueHeadsSuffice in package saga checks that those suffice.
// The comment of saga.Aggregate.Sagas lists them, and the transitions that need every saga.
//
// Most of a transaction's cost is the fixed cost of its statements, which the aggregates of a batch
// share. Aggregates are not cached between transactions, because another process may change them,
// and loading them is a small part of the cost.
//
// The largest tables order their columns to avoid padding. Steps and sagas reserve no space for HOT
// updates, which their partial indexes rule out whenever a state changes.
//
// # Invariants
//
//   - While an aggregate is locked, the store blocks only on the database, never on HTTP, Kafka or
//     the schema registry.
//   - Events are written to ebb.outbox in the transaction that produced them (G1).
//   - All timestamps come from the database clock.
//   - Every success is stored. If the database rejects the full record, a reduced one is stored
//     instead.
//
// # Failure behavior
//
// A failed transaction changes nothing, and the caller retries it. Every function is safe to retry
// with the same arguments, so a crash between a commit and its acknowledgment is harmless.
package sagastore
