// Package bulk carries out operations on many orders: it retries parked steps, sends events again and cancels orders by the thousand, but only a
// few while it is not known to help.
//
// # Model
//
// [Preview] evaluates a [Selection] once and saves the items that it would affect as a plan. [Start],
// [ReleaseHold] and [Redriver.Execute] take the id of a plan, never filters.
//
// An operation is a row in ebb.operations with an item per step or order in ebb.operation_items, which
// Start copies from the plan. From then on a [Runner] carries it out, and the command may end:
// cancels in the process of the order service, all else in that of the compensator.
//
//	PENDING ──release──▶ RELEASED ──▶ SUCCEEDED
//	   │                    ├───────▶ FAILED    parked again, or waits for a person
//	   └─────────────────▶ SKIPPED ◀─┘          with the reason
//
// An operation calls no destination: consumers and the compensator do, within their limits.
//
// The first batch is up to three items, one after the other, until one has succeeded. Then follow 2, 4, 8 and so on, each batch after the first
// answers to the one before. See next in pace.go.
//
// # Invariants
//
//   - Only previewed items are affected. Every filter is applied or rejected.
//   - An operation that does not help stops after three items. A later batch without a success stops it too.
//   - No order is undone because of an operation: a refused step parks again.
//   - Every item is in one state, and has one end: the sums agree at any moment.
//   - A step that has had another attempt since it was selected is skipped.
//
// # Failure behaviour
//
// An item changes in the transaction that retries its step, so a crash leaves both or neither. An order is cancelled after its item was marked as
// released, and again after a crash, which has no further effect. Any number of runners may work: the operation's
// revision lets one of them make the next change.
package bulk
