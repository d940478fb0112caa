// Package bulk previews and executes operator actions. An operation retries or resolves parked
// steps, resends events or cancels aggregates. It can cover thousands of aggregates, but affects
// only a few until one has succeeded.
//
// # Model
//
// [Preview] evaluates a [Selection] once and saves the items that it would affect as a plan.
// [Start], [ReleaseHold] and [DeadLetterResolver.Execute] take a plan ID, never filters. A [Decision] and
// [CancelAggregate] execute a plan for one saga or aggregate at once.
//
// A preview applies the transition and discards it. Each item keeps the fingerprint of its
// saga.Impact, which must be the same when the transition is applied under the aggregate's lock.
// A cancel also requires its aggregate to have no new event or result.
//
// Comparing a count or a hash of the selection instead would keep failing while new orders arrive.
// A fingerprint of a saga's whole state would change with every poll.
//
// An operation is a row in ebb.operations with one item per step or aggregate in
// ebb.operation_items, which Start copies from the plan. A [Runner] then executes it, so the
// command may exit. The compensator hosts the runner.
//
//	PENDING ──release──▶ RELEASED ──▶ SUCCEEDED
//	   │                    ├───────▶ FAILED    parked again, or requires operator action
//	   └─────────────────▶ SKIPPED ◀─┘          with the reason
//
// An operation never calls a destination itself. Consumers and the compensator make the calls,
// within their limits.
//
// The items that wait for the same destinations form a lane, and so do those that wait for none.
// Each lane is paced on its own, so a destination that is down holds up no other lane, and one that
// works does not vouch for another.
//
// A lane's first batch releases up to three items, one at a time, until one succeeds. Batches of 2,
// 4, 8 and so on follow, each waiting for the first responses to the previous batch. See pace. An
// item that is blocked by a callback, an operator or another step has no call to make, so it counts
// as neither a success nor a failure. One whose destination is paused does hold up its lane, which
// would otherwise all be sent untested when it resumes.
//
// A resolution succeeds even if the call that it frees is rejected. Otherwise, three declined cards
// would leave the other answers unrecorded. The compensation hold still stops a long run of
// rejections.
//
// # Invariants
//
//   - Only previewed items are affected. Every filter is applied or rejected.
//   - A filter decides nothing that an order's own page would ask about, unless it names the
//     question. See approval.go.
//   - A lane fails if its first three items fail, or if a later batch fails without any success.
//     It then releases nothing, and neither does a lane that shares a destination with it. The
//     operation stops once no other lane has items to release. Another retry starts with the
//     steps that it did not reach.
//   - A plan takes effect once. Executing it again succeeds, and changes nothing.
//   - A rejected step is parked again, so it never causes its aggregate to be compensated.
//   - Every item is in exactly one state and finishes once, so the counts always add up.
//   - A step that has had another attempt since it was selected is skipped, and so is an item whose
//     impact has changed.
//
// # Failure behavior
//
// An item is updated in the transaction that retries its step, so the two changes are atomic. An
// aggregate is canceled after its item is marked as released. The cancel is idempotent and is
// repeated after a crash. Any number of runners may run concurrently, because the operation's
// revision allows only one of them to make the next change.
package bulk
