// Package saga implements the saga and step state machines as pure code.
//
// It uses no database, broker, clock or network. Package sagastore loads an [Aggregate] under its
// lock, applies one transition, and stores the changes together with the emissions. An exhaustive
// model in this package's tests runs the same transitions through every interleaving of two sagas,
// crashes, lost responses and frozen workers.
//
// Read docs/concepts.md first, which introduces aggregates, pivots, parking and calls in doubt.
// Numbers such as G3 refer to the guarantees in docs/guarantees.md.
//
// # Sagas
//
//	              every do step SUCCEEDED, SKIPPED or ignored
//	  RUNNING ─────────────────────────────────────────────────▶ COMPLETED
//	     │ rejected or canceled                                      │ canceled, or create rejected
//	     ▼                                                           ▼
//	  FAILING ◀──────────────────────────────────────────────────────┘
//	     │ the compensator starts
//	     ▼            every do step terminal, every undo step SUCCEEDED or SKIPPED
//	COMPENSATING ──────────────────────────────────────────────▶ COMPENSATED
//	     ▲                                                           │ late success
//	     └───────────────────────────────────────────────────────────┘
//
// Attention is separate from the state. When set, it gives the reason the saga requires operator
// action.
//
// During a compensation hold, a rejection parks its step, which blocks the new calls of its saga and
// of later sagas until Retry, Compensate or a cancel.
//
// # Lifecycles
//
// A lifecycle is an aggregate's sagas from one create up to the next. At most one create makes calls at a
// time. A create that arrives while another one is running is a second attempt, and waits. It runs if the
// first one is compensated. If the first one completes, it becomes an [ExtraCreate], which makes no calls
// unless an operator retries it. If it is retried and outlives the first one, it begins a lifecycle after all.
//
// The caller recognizes events that were written twice, and ingests the copy as a [Repeat]. Nothing can
// make a repeat send a call.
//
// A step that is a pivot, or depends on a destination outside its plan, waits until all earlier events
// have finished. No rejection can then undo what it builds on.
//
// Only Compensate can compensate a lifecycle past a pivot. A rejection that would undo the pivot parks
// its step instead. A cancel is decided as [Aggregate.Cancel] describes. That decision needs the sagas
// of all earlier events, so the caller ingests them before the cancel. With Rules.PivotEvent, the event
// itself protects the lifecycle from a cancel, even if its step never succeeds.
//
// Undoing a create undoes its whole lifecycle, whatever the cause and whenever its events arrive. These
// events are the exceptions:
//
//   - The service's cancel runs its own steps. After it, so does an event that has only notices.
//   - A pivot event parks, and so does an unsent event that may leave a debt, because money may be owed.
//   - An extra create that follows the cancel stays parked, because it may be a new order.
//   - The events that follow a parked pivot event wait for it. They run unless an operator gives it up.
//
// With Rules.ParkRejections, a rejection is a debt rather than an ending; see [Saga.IsDebt]. It parks its
// step, so a later refund, for example, waits for the operator too.
//
// # Giving up
//
// An operator can give up on one call or one undo with SkipStep. The saga goes on, and is reported as
// [PartiallyCompleted] or [PartiallyCompensated]. A notice that runs out of retries needs no operator; see
// [Step.IsNotice]. [Aggregate.Status] sums up all sagas of an order.
//
// # Steps
//
//	state      meaning                              transitions
//	EXPECTED   planned, event not yet consumed      Ingest → WAITING; fence → ABANDONED
//	WAITING    blocked by other steps or events     advance → READY; fence → ABANDONED
//	READY      claimable at Due; includes retries   Claim → CALLING;
//	                                                fence → ABANDONED (RESOLVING if in doubt)
//	CALLING    attempt in flight, fenced by epoch   Record, Release, Expire → READY or any
//	                                                state below
//	RESOLVING  in doubt, outcome to be determined   Claim → CALLING (lookup or same-key resend);
//	                                                any success → SUCCEEDED
//	PARKED     needs an operator; has a reason      Retry; ResolveNotHappened; fence;
//	                                                ResolveRejected → REJECTED;
//	                                                SkipStep → SKIPPED; ResolveHappened,
//	                                                ResolveManually, any success → SUCCEEDED
//	SUCCEEDED  done, with receipt and undo request  terminal; compensation adds an undo step;
//	                                                restarted by Resend, or by Redo once undone
//	SKIPPED    nothing to do, or ended by SkipStep  terminal
//	REJECTED   rejected by the destination          terminal; late success → SUCCEEDED
//	ABANDONED  had no effect, unless in doubt       terminal; late success → SUCCEEDED
//
// An operator may also resolve a READY or RESOLVING step, skip an EXPECTED step, or compensate a
// saga.
//
// A step with a delay is READY and due at its time; see [Step.Asleep]. Neither it nor a step that waits for it
// holds up a cancel, or is put in doubt by a lost period that ends before that time.
//
// A saga stays COMPLETED while a step started by Join, Resend or Redo runs, and a rejection parks
// that step. When the last such step succeeds, the saga publishes another SagaCompleted. Only a
// saga reopened by Redo has an undo step without being compensated.
//
// A step that Resend has reopened keeps its prior success, and stays in doubt, until it succeeds again
// or a lookup shows that the effect is gone. Whatever becomes of the resend, compensation undoes that
// success. See [Doubt].
//
// A request that was answered and had no effect is replaced by one with a new key. A delivered
// result that contradicts a final one is a conflict, and changes the step only through AcceptSuccess
// or AcceptFailure. A COMPLETED saga is RUNNING again once AcceptFailure has parked one of its steps.
//
// A pending step is RESOLVING until a poll or Deliver reports its result. At its deadline it parks,
// or with Rules.CompensateOnTimeout starts compensation wherever a rejection would. Compensation sends
// an abort before each poll, proceeds without the result, or only waits; see [Abort].
//
// A step whose response matched no rule is in doubt. It is looked up if possible, and otherwise or
// after "not found" it is PARKED. Reclassify applies a newer rule to its response.
//
// An in-doubt request is resent only if the destination will recognize its key. After the idempotency
// window or a change of credential, it is looked up first. Without a lookup, it parks in the former
// case and is resent in the latter, unless it has a prior success.
//
// The steps of an event from a [LostPeriod] start in doubt, and so do the undo steps of such a cancel.
// Such a call stays WAITING while a call that it runs after is in doubt, even during compensation. If that
// one had no effect, its own doubt ends. Once its saga has failed or was canceled, it is looked up or
// parked, and never sent. See [HistoryInDoubt].
//
// An in-doubt do step that has no undo becomes ABANDONED instead of PARKED if its rejections are
// ignored or its saga is being compensated. It stays in doubt.
//
// During compensation, a do step that is PARKED and in doubt becomes ABANDONED with UndoByKey set,
// provided that Rules.UndoByKey is true and the step is not pending.
// It is then undone by key as if it had been the last step
// to succeed.
//
// # Invariants
//
//   - G3: An attempt that may have sent any data and finishes without a definitive response leaves
//     its step in doubt. Only a definitive result clears the doubt, either from the destination or from
//     an operator who has verified it there. A lookup result of "rejected" or "not found" is definitive
//     once no request for the step can still be in flight.
//   - G5: A result is accepted only from the holder of the step's epoch. The exception is a
//     success, which is accepted from any worker that has claimed the step since its last restart.
//   - G7: Undo steps are released in reverse Seq order. A blocked undo delays only the steps it
//     depended on. A step that is undone later (see [Saga.UndoesLater]) delays none.
//   - G8: A do step is not claimed while an earlier saga of its aggregate is open at the same
//     destination or is being compensated. A create also waits until earlier creates have been
//     compensated, and is not affected by their rejection. A saga that only waits for steps that it
//     undoes later counts as compensated here. [Aggregate.Waits] implements G7 and G8.
//   - G9: COMPLETED means that every do step in the plan is done, or was given up and is reported as
//     [PartiallyCompleted]. COMPENSATED means that every do
//     step is terminal and every effect was undone, has `undo: none`, or was left in place by
//     SkipStep and reported as [PartiallyCompensated].
//     An open saga always has a due step, a call in flight or Attention set, or waits for
//     a saga of its aggregate that does. It waits for a later saga only during compensation.
//   - G10: NOT_SENT, MISCONFIGURED, RETRY and 5xx responses during an outage never count as
//     attempts and never trigger compensation on their own. During a hold, rejections do not start
//     compensation either. Neither does a response that matches no rule, or a poll that fails.
//
// Every transition finishes by calling advance, which applies all automatic transitions.
package saga
