// Package saga decides what happens next to an order. It is pure code, without a database, broker,
// clock or network.
//
// An [Aggregate] is one order. It has a [Saga] for each of its events, and a saga has a [Step] for each
// destination. Package sagastore loads an aggregate under its lock, calls one transition, and stores
// the changes together with the events to publish. A model in this package's tests runs the same
// transitions through every interleaving of consumers, workers, crashes and lost responses.
//
// Numbers such as G3 refer to the guarantees in docs/guarantees.md.
//
// # One ordinary order
//
// An order is placed. Its event goes to stock, and then to billing, which runs after stock.
//
//  1. A consumer reads the event. [Aggregate.Ingest] creates a RUNNING saga with two steps (ingest.go).
//  2. Like every transition, it ends by calling advance (advance.go). That makes the stock step READY,
//     because it waits for nothing. Billing stays WAITING (wait.go).
//  3. A worker calls [Aggregate.Claim], and sends the request while the step is CALLING (claim.go).
//  4. It passes the response to [Aggregate.Record] (record.go). The step has SUCCEEDED, so billing is READY.
//  5. Billing succeeds in the same way, and the saga is COMPLETED.
//
// If billing declines instead, the saga is FAILING (rejection.go). Once the compensator has started it,
// it is COMPENSATING: each success gets an undo step, which is claimed and recorded like any other, in
// reverse order. Then it is COMPENSATED (compensate.go). A cancel does the same to a running or completed
// saga (cancel.go).
//
// The event that placed the order is its create. With the events that follow it, such as a shipment, it
// forms a lifecycle (lifecycle.go). Undoing a create undoes its whole lifecycle, and so does a cancel.
// Any other event that is rejected is undone alone.
//
// A call that fails is retried (retry.go). If it may have taken effect, it is in doubt until a resend or
// a lookup tells (doubt.go, lookup.go). If Ebb cannot tell or must not decide, the step is PARKED until
// an operator acts (operator.go). [Aggregate.Status] sums up the order (status.go).
//
// # Ten special cases
//
// The ordinary order meets none of these cases. Skip the files and fields of one until you need it. Each
// case's first file begins with its rules.
//
//	Case             Switched on by                        Fields                       Files
//	───────────────  ────────────────────────────────────  ───────────────────────────  ─────────────────
//	Pivots           Rules.Pivot: the call is a point of   Saga.PendingDecision         pivot.go
//	                 no return, like a capture.            Saga.PivotCancelLimit
//	                 Rules.PivotEvent: so is its event,    Saga.PivotCancelByOperator
//	                 like a shipment.
//
//	Delays           Rules.Delay: the call must wait       Step.NotBefore               delay.go
//	                 for a time.                           Step.Asleep
//
//	Pending results  OutcomePending: the result comes      Step.Abort                   pending.go
//	                 later, by a poll or a callback.       Saga.TimedOut                deliver.go
//
//	Events that      A create is undone, but a later       Saga.OutlivesCreate          outlive_create.go
//	outlive their    event is a pivot event, or may
//	create           leave money owed.
//
//	Second creates   A create arrives while another        Saga.Kind ExtraCreate        second_create.go
//	                 is running or completed.              Step.SetAside
//
//	Repeats          The source's unique_by finds that     Saga.Kind Repeat             repeat.go
//	                 an event was written twice.
//
//	Giving up        An operator skips a call or an undo   Step.GivenUp, SentAnyway     give_up.go
//	                 with SkipStep.                        Step.EffectRemains
//	                                                       Step.EffectCertain
//
//	Resend and redo  An operator repeats a successful      Step.Doubt SuccessInDoubt    resend.go
//	                 call with Resend or Redo.             Step.Doubt ResendInDoubt
//	                                                       Step.UndoneByRedo
//
//	Conflicts        A callback contradicts a final        Step.Conflict                conflict.go
//	                 result.
//
//	Lost history     A failover or a restore has lost      Saga.LostFrom, LostUntil     lost_history.go
//	                 the record of a period.               Step.Doubt HistoryInDoubt    restore.go
//
// # Which case wins
//
//   - A pivot that has succeeded wins over a cancel, which is then kept or left to an operator. A cancel
//     waits for a pivot whose result is unknown. A pivot event wins from the moment that it is stored.
//   - A pivot that has succeeded also wins over a rejection that would undo it. That step parks, and
//     nothing is undone. The rejection of a later event would not undo it, so that event is undone alone.
//   - A delay loses to a cancel. The cancel does not wait for a pivot that is asleep, so the order is undone
//     and the pivot is never sent. Only a pivot event still protects the order, because it has happened.
//   - A pending result is never resent or assumed, even after a cancel or a loss. Its timeout loses to a
//     pivot, as a rejection does.
//   - An event that outlives its create wins over the undo of its lifecycle, but does not stop it. The
//     create is undone, and the event parks. A plain pivot that has not been sent is undone with the create.
//   - A second create loses to the one that stands, and parks. It runs if that one is undone first.
//   - A repeat wins over every other case. It makes no calls, and is never a create, a pivot or a cancel.
//   - Giving up undoes nothing. The calls that run after the skipped one park. It loses to repeats and
//     resends: skipping a possible repeat or a resend only dismisses the question.
//   - A resend or a redo loses to a cancel, which undoes whichever success is in effect. If one is rejected,
//     its step parks, and the saga stays COMPLETED.
//   - A conflict changes no result by itself. It wins over a retry, which is refused until an operator has
//     accepted or dismissed the conflict.
//   - Lost history puts every open call in doubt, unless a delay proves that it cannot have been sent. It
//     loses to a cancel or a failure: the call is then looked up or parked, and never resent.
package saga
