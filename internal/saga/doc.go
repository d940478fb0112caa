// Package saga decides what happens next to an order. It is pure code, without a database, broker,
// clock or network.
//
// An [Aggregate] is one order. It has a [Saga] for each of its events, and a saga has a [Step] for
// each destination. Package sagastore loads an aggregate under its lock, calls one transition, and
// stores the changes together with the events to publish. A model in this package's tests runs the
// same transitions through every interleaving of consumers, workers, crashes and lost responses.
//
// Numbers such as G3 refer to the guarantees in docs/guarantees.md.
//
// # One ordinary order
//
// An order is placed. Its event goes to stock, and then to billing, which runs after stock.
//
//  1. Each destination's consumer reads the event and calls [Aggregate.Ingest]. The first creates a
//     RUNNING saga with two EXPECTED steps, and each makes its own step WAITING (ingest.go).
//  2. Like every transition, Ingest ends by calling advance (advance.go). That makes the stock step
//     READY, because it waits for nothing. Billing stays WAITING (wait.go).
//  3. A worker calls [Aggregate.Claim], and sends the request while the step is CALLING (claim.go).
//  4. It passes the response to [Aggregate.Record] (record.go). The step has SUCCEEDED, so billing
//     is READY.
//  5. Billing succeeds in the same way, and the saga is COMPLETED.
//
// If billing rejects its call instead, that step is REJECTED and the saga is FAILING
// (rejection.go). Steps that have not been sent are ABANDONED. [Aggregate.StartCompensation] then
// gives each success an undo step. Those are claimed and recorded like any other, in reverse order,
// and the saga ends as COMPENSATED (compensate.go). A cancel does the same to a running or
// completed saga (cancel.go).
//
// The event that placed the order is its create. With the events that follow it, such as a
// shipment, it forms a lifecycle (lifecycle.go). Ordinarily, a cancel or a rejection in the create
// undoes the whole lifecycle. A rejection in a later event undoes only that event.
//
// A call that gets neither a success nor a rejection is retried (retry.go). If it may have taken
// effect, it is in doubt until a resend or a lookup has its result (doubt.go, lookup.go). Both
// depend on the destination's address and credential (connection.go). If the result cannot be known,
// or only a person can decide, the step is PARKED until an operator acts (operator.go).
// [Aggregate.Status] sums up the order (status.go).
//
// # Between events
//
// A later event does not wait for an earlier one as a whole. Ordinarily, its steps wait only as
// follows (G8, wait.go):
//
//   - Every step waits for the earlier events' calls to its own destination, under any of its names.
//   - A step depends on an earlier event if Rules.After names a destination that has no step in its
//     own saga. It then also waits for the earlier events' calls to all other destinations, except
//     for those that have Rules.IgnoreRejections and that it does not name.
//   - A pivot, which is a point of no return, waits as if it depended on an earlier event.
//   - A required call waits while an earlier event's required call is being resent.
//   - Every step waits while an earlier event is being undone. It also waits while a compensation
//     hold delays the decision to undo one.
//
// For example, an order is placed, its payment is authorized, and its call to the carrier is being
// retried. Then the order ships, and that event has three steps:
//
//   - The email is sent at once, because it depends on nothing.
//   - The second call to the carrier waits for the first.
//   - The capture depends on the authorization, so it too waits for the first call to the carrier.
//     If that call were rejected, the authorization would be voided.
//
// # Twelve special cases
//
// The ordinary order meets none of these cases. Skip the files and fields of one until you need it.
// Each case's first file begins with its rules.
//
//	Case             Switched on by                        Fields                       Files
//	───────────────  ────────────────────────────────────  ───────────────────────────  ─────────────────
//	Pivots           Rules.Pivot: the call is a point of   Saga.PendingDecision         pivot.go
//	                 no return, like a capture. With       Saga.PivotCancelLimit
//	                 Rules.PivotEvent too, its event is    Saga.PivotCancelByOperator
//	                 a pivot event, like a shipment.       Saga.CanceledBeforePivotDue
//
//	Delays           Rules.Delay: the step sleeps until    Step.NotBefore               delay.go
//	                 its time.                             Step.Asleep
//
//	Changed          A deployment changes whether a        Step.ConditionVersion        conditions.go
//	conditions       waiting call is made.                                              conditions_forecast.go
//	                                                                                    conditions_mismatch.go
//
//	Pending results  OutcomePending: the result comes      Step.Abort                   pending.go
//	                 later, by a poll or a callback.       Saga.TimedOut                deliver.go
//
//	Events that      A create is undone, but a later       Saga.OutlivesCreate          outlive_create.go
//	outlive their    event has Rules.PivotEvent, or has
//	create           not started and has a call with
//	                 Rules.ParkRejections.
//
//	Second creates   A create arrives while another        Saga.Kind ExtraCreate        second_create.go
//	                 is running or completed.              Step.SetAside
//
//	Repeats          The source's unique_by finds that     Saga.Kind Repeat             repeat.go
//	                 an event was written twice.                                        repeat_once.go
//
//	Giving up        An operator skips a call or an undo   Step.GivenUp, SentAnyway     give_up.go
//	                 with SkipStep, or a rejected undo     Step.EffectRemains           stop_undo.go
//	                 and its dependents with StopUndo.     Step.EffectCertain           later_attempt.go
//
//	Owed calls       Rules.IsOwed: the call parks its      Saga.OutlivesCreate          dropped_call.go
//	                 rejections, and has no undo.          Step.SentByOperator          repaid_undo.go
//	                                                                                    false_condition.go
//
//	Resend and redo  An operator repeats a successful      Step.Doubt SuccessInDoubt    resend.go
//	                 call with Resend or Redo.             Step.Doubt ResendInDoubt     later_calls.go
//	                 Replay adds a missed one.             Step.UndoneByRedo            redo_outcome.go
//	                                                       Step.RedoneAt                replay.go
//
//	Conflicts        A callback contradicts a final        Step.Conflict                conflict.go
//	                 result, or a call in doubt is         Step.LeftRequest             recheck.go
//	                 completed manually.
//
//	Lost history     A failover or a restore has lost      Saga.LostFrom, LostUntil     lost_history.go
//	                 the record of a period.               Step.Doubt HistoryInDoubt    restore.go
//	                                                       Step.SentAfterLoss
//
// # Which case wins
//
// A pivot is sent only once no earlier event can be rejected any more. When it meets a cancel or a
// rejection:
//
//   - A cancel is too late once a pivot has succeeded, or a pivot event has been stored. It is
//     ignored if Policy.KeepAfterPivot is set, and otherwise left to an operator. The order's calls
//     go on meanwhile.
//   - A cancel waits for a pivot whose result is unknown, and for the unsent pivot of an event
//     between the create and the cancel.
//   - A cancel does not wait for an unsent pivot that has a delay. The lifecycle is undone, and the
//     pivot is ABANDONED. With Rules.PivotEvent, the cancel is too late instead, and the call is
//     sent at its time.
//   - If its time shows that a cancel was written in time, but it is read after the delayed pivot
//     has been sent, an operator decides whatever the policy.
//   - Once a pivot has succeeded, a rejection in its saga or in the create undoes nothing. The
//     rejected step parks, and its saga stays RUNNING. A rejection in any other event still undoes
//     only that event.
//   - If the create is rejected or times out, it is undone with its lifecycle, and an unsent pivot
//     is ABANDONED. A pivot event does not protect the create, but outlives it: its unsent calls
//     park, and the events after it wait for them.
//
// When the other cases meet:
//
//   - A pending result is never resent or assumed, even after a cancel or lost history. A timeout
//     parks its step wherever a pivot would make a rejection park.
//   - A second create waits while the first is running, and runs if the first fails. If the first
//     completes, or is only partly undone, the second parks.
//   - A new create that overtakes the cancel of the first parks, and begins a lifecycle once an
//     operator sends it. A later event that overtakes the new create and parks runs once that
//     create arrives.
//   - If an operator sends or records a parked call of an undone order, and that call has an undo,
//     the order is partly undone, because the call is in effect without its create.
//   - A repeat wins over every other case. It makes no calls, and is never a create, a pivot or a
//     cancel.
//   - Giving up undoes no call, and the calls that run after the skipped one park. But if it ends
//     an event that has outlived its create, the later events that have not started are undone with
//     that create.
//   - Skipping a possible repeat or a resend is not giving up. It only dismisses the question.
//   - A cancel wins over a resend or a redo, and undoes whichever success is in effect.
//   - A resend or a redo asks first if a later event has made a required call. An event that is
//     written during a redo parks, unless it is already parked as a possible repeat.
//   - A changed condition is tested only when the call's turn comes, and again when it wakes. It
//     never stops a call that is known to have been attempted and is still in doubt.
//   - A conflict changes no result by itself. Until an operator has dealt with it, a retry of its
//     step is refused, and the order's required calls and undos wait, even after a cancel.
//   - Lost history puts every open call in doubt, unless a delay proves that it cannot have been
//     sent. After a cancel or a rejection, such a call is looked up or parked, and never resent.
//
// # Changing the rules
//
// Give each fact a field of its own, and do not encode it in a reason code or a special value. A
// code says only why a step has stopped. Write a decision as one function. Give a predicate a name
// only if several rules use it, or if it has a meaning outside its caller, such as a twin in SQL.
//
// The special cases share one package, because the difficult rules are those where two cases meet.
package saga
