//go:build !race

package saga_test

import (
	"testing"

	"github.com/ebbline/ebb/internal/saga"
)

// The destinations of a checkout.
const (
	authorize = iota // A
	label            // B, after A
	capture          // C, a pivot after A
	refund           // D, after C
)

// lifecycle returns bounds for a checkout with the given plans, whose consumers start every saga. The
// creates are the first event and the listed ones.
func lifecycle(events [][]int, creates []int, changes []func(*bounds)) bounds {
	b := orders(plans([]saga.Rules{after(), after("A"), after("A"), after("C")}, events...), pivot(capture))
	b.lifecycle = true
	b.spansEvents = true
	for _, e := range creates {
		b.kinds[e] = saga.Create
	}
	for _, change := range changes {
		change(&b)
	}
	return b
}

// checkout is placed, shipped and then canceled.
func checkout(changes ...func(*bounds)) bounds {
	return lifecycle([][]int{{authorize, label}, {capture}}, nil, changes)
}

// authorizedTwice is placed, authorized again, shipped and then canceled.
func authorizedTwice(changes ...func(*bounds)) bounds {
	return lifecycle([][]int{{authorize}, {authorize, label}, {capture}}, nil, changes)
}

// labeledOnShipment is placed and then shipped. The label names the authorization, and the capture waits for the label.
func labeledOnShipment(changes ...func(*bounds)) bounds {
	afterLabel := func(b *bounds) { b.rules[capture].After = []string{"A", "B"} }
	return lifecycle([][]int{{authorize}, {label, capture}}, nil, append(changes, afterLabel, cancelAt(0)))
}

// createdTwice is placed twice, shipped and then canceled.
func createdTwice(changes ...func(*bounds)) bounds {
	return lifecycle([][]int{{authorize}, {authorize}, {capture}}, []int{1}, changes)
}

// returned is placed, shipped and then returned.
func returned(changes ...func(*bounds)) bounds {
	return lifecycle([][]int{{authorize}, {capture}, {refund}}, nil, append(changes, cancelAt(0)))
}

// returnedAfterCancel is placed, shipped, canceled and then returned.
func returnedAfterCancel(changes ...func(*bounds)) bounds {
	return lifecycle([][]int{{authorize}, {capture}, {refund}}, nil, append(changes, cancelAt(25)))
}

// createdAfterCancel is placed, shipped, canceled and then placed again.
func createdAfterCancel(changes ...func(*bounds)) bounds {
	return lifecycle([][]int{{authorize}, {capture}, {authorize}}, []int{2}, append(changes, cancelAt(25)))
}

// anotherCard is placed twice. Each attempt reserves stock at A, and then pays at B.
func anotherCard(changes ...func(*bounds)) bounds {
	return lifecycle([][]int{{authorize, label}, {authorize, label}}, []int{1}, changes)
}

// shippedTwice is placed, shipped twice and then canceled.
func shippedTwice(changes ...func(*bounds)) bounds {
	return lifecycle([][]int{{authorize}, {capture}, {capture}}, nil, changes)
}

func keepAfterPivot(b *bounds) { b.policy.KeepAfterPivot = true }

// pivotEvent makes the capture's event the point of no return.
func pivotEvent(b *bounds) { b.rules[capture].PivotEvent = true }

// debts makes a rejected capture or refund park.
func debts(b *bounds) {
	b.rules[capture].ParkRejections = true
	b.rules[refund].ParkRejections = true
}

// paidElsewhere makes the refund run after the authorization without reading its response, like a store credit.
func paidElsewhere(b *bounds) { b.rules[refund].AfterUnread = []string{"A"} }

// free leaves the capture of the second event with nothing to send.
func free(b *bounds) { b.skip[1][capture] = true }

// repeats makes event e the same as an earlier one.
func repeats(e int) func(*bounds) { return func(b *bounds) { b.kinds[e] = saga.Repeat } }

func uncompared(e int) func(*bounds) { return func(b *bounds) { b.uncompared[e] = true } }

func operatorCancels(b *bounds) {
	b.operatorCancels = true
	b.cancel = 0
}

func unshipped(b *bounds) { b.plans = b.plans[:2] }

func lateCancel(b *bounds) { b.lateCancel = true }

func compensations(n int) func(*bounds) { return func(b *bounds) { b.compensations = n } }

// Whichever consumer is first, and whatever state the pivot is in, a cancel undoes nothing after it.
func TestLifecycle_PivotProtectsEarlierEvents(t *testing.T) {
	t.Parallel()
	pivotInCreate := func(b *bounds) { b.plans = [][]int{{authorize, capture}} }
	checkAll(t, map[string]bounds{
		"2 faults":                      checkout(faults(2)),
		"1 fault, kept":                 checkout(faults(1), keepAfterPivot),
		"canceled before it is shipped": checkout(faults(1), cancelAt(15)),
		"the cancel arrives late":       checkout(faults(1), cancelAt(15), lateCancel, compensations(1)),
		"an operator decides":           checkout(faults(1), resolutions(1), compensations(1)),
		"an operator cancels":           checkout(faults(1), cancelAt(0), compensations(2), func(b *bounds) { b.operatorCancels = true }),
		"pivot is parked":               checkout(parks(1), retries(1), resolutions(1)),
		"pivot is looked up":            checkout(faults(1), lookup, idempotency(saga.NotIdempotent)),
		"pending by poll":               checkout(faults(2), asynchronous(polls)),
		"pending by callback":           checkout(faults(1), asynchronous(callbacks)),
		"pivot in the create, 2 faults": checkout(pivotInCreate, faults(2), lookup),
		"queue heads only":              authorizedTwice(faults(1), headsOnly),
	})
}

// A step reads the latest effect of an earlier event, and is undone before it.
func TestLifecycle_StepsDependOnEarlierEvents(t *testing.T) {
	t.Parallel()
	notPivot := func(b *bounds) { b.rules[capture].Pivot = false }
	checkAll(t, map[string]bounds{
		"1 fault":                    authorizedTwice(faults(1), cancelAt(0)),
		"no pivot, canceled":         authorizedTwice(faults(1), parks(1), notPivot),
		"label is optional":          authorizedTwice(cancelAt(0), ignoreRejections(label)),
		"an operator compensates":    authorizedTwice(cancelAt(0), compensations(2)),
		"an owed capture follows it": labeledOnShipment(faults(1), pivotEvent, compensations(1)),
		"an operator redoes":         checkout(cancelAt(0), notPivot, redos(1)),
		"refund after a kept cancel": returnedAfterCancel(faults(1), keepAfterPivot),
		"refund before the decision": returnedAfterCancel(faults(1), resolutions(1), compensations(1)),
	})
}

// A second create has no effect while the first one is live, unless an operator sends it.
func TestLifecycle_HasOneCreate(t *testing.T) {
	t.Parallel()
	checkAll(t, map[string]bounds{
		"1 fault":                     createdTwice(faults(1)),
		"two steps each":              anotherCard(faults(1)),
		"an operator sends or skips":  createdTwice(retries(1), resolutions(1)),
		"an operator compensates":     createdTwice(cancelAt(0), compensations(1)),
		"an operator cancels":         createdTwice(operatorCancels, compensations(2), pivotEvent),
		"on hold, retried":            createdTwice(cancelAt(0), hold, retries(1)),
		"on hold, released":           createdTwice(cancelAt(0), hold, compensations(1)),
		"queue heads only":            createdTwice(retries(1), headsOnly),
		"canceled in between":         createdTwice(faults(1), cancelAt(15)),
		"late cancel in between":      createdTwice(cancelAt(15), lateCancel, retries(1), resolutions(1)),
		"late cancel, 1 fault":        createdTwice(faults(1), cancelAt(15), lateCancel),
		"after a kept cancel":         createdAfterCancel(faults(1), keepAfterPivot),
		"before the decision":         createdAfterCancel(faults(1), resolutions(1), compensations(1)),
		"shipped behind both":         createdTwice(faults(1), pivotEvent, keepAfterPivot),
		"shipped behind both, decide": createdTwice(pivotEvent, resolutions(1), compensations(1)),
	})
}

// A repeat makes no calls and has no outcome, whatever became of its original.
func TestLifecycle_IgnoresRepeats(t *testing.T) {
	t.Parallel()
	checkAll(t, map[string]bounds{
		"create":                    createdTwice(repeats(1), faults(1), retries(1), compensations(1)),
		"create after its cancel":   createdTwice(repeats(1), faults(1), cancelAt(15)),
		"shipment":                  shippedTwice(repeats(2), faults(1), pivotEvent, debts, retries(1), resolutions(1)),
		"data loss":                 anotherCard(repeats(1), loss, cancelAt(15)),
		"create without the value":  createdTwice(uncompared(1), cancelAt(15), retries(1), resolutions(1)),
		"shipment without a value":  checkout(uncompared(1), pivotEvent, retries(1), compensations(1)),
		"without the value, a loss": createdTwice(uncompared(1), cancelAt(15), loss),
	})
}

// A cancel that follows a pivot event undoes nothing on its own, whatever becomes of that event's step.
func TestLifecycle_PivotEventProtectsEarlierEvents(t *testing.T) {
	t.Parallel()
	checkAll(t, map[string]bounds{
		"2 faults":                      checkout(pivotEvent, faults(2)),
		"skipped, kept":                 checkout(pivotEvent, free, faults(1), keepAfterPivot),
		"an operator decides":           checkout(pivotEvent, faults(1), resolutions(1), compensations(2)),
		"an operator cancels":           checkout(pivotEvent, free, operatorCancels, compensations(2), resolutions(1)),
		"canceled before it is shipped": checkout(pivotEvent, faults(1), cancelAt(15)),
		"the cancel arrives late":       checkout(pivotEvent, faults(1), cancelAt(15), lateCancel),
		"queue heads only":              authorizedTwice(pivotEvent, faults(1), headsOnly),
		"data loss":                     checkout(pivotEvent, loss),
		"the create fails":              returned(pivotEvent, debts, retries(1), resolutions(1), compensations(1)),
		"the create fails, canceled":    returnedAfterCancel(pivotEvent, debts, retries(1), resolutions(1), compensations(1)),
		"the create fails, data loss":   returnedAfterCancel(pivotEvent, debts, resolutions(1), loss),
		"data loss, skipped":            checkout(pivotEvent, free, loss, keepAfterPivot),
	})
}

// A rejected capture or refund requires an operator until it is retried, settled or given up.
func TestLifecycle_RejectionLeavesDebt(t *testing.T) {
	t.Parallel()
	checkAll(t, map[string]bounds{
		"retried or settled": returnedAfterCancel(pivotEvent, debts, keepAfterPivot, retries(1), resolutions(2)),
		"given up":           returnedAfterCancel(pivotEvent, debts, faults(1), compensations(1)),
		"during a hold":      checkout(pivotEvent, debts, hold, retries(1), compensations(1)),
		"looked up":          checkout(debts, faults(1), oneAttempt, lookup, idempotency(saga.NotIdempotent)),
		"pending":            checkout(pivotEvent, debts, faults(1), abortable),
		"data loss":          checkout(pivotEvent, debts, loss, keepAfterPivot),
	})
}

// edited is placed and then edited. The edit pays again at A.
func edited(changes ...func(*bounds)) bounds {
	return lifecycle([][]int{{authorize}, {authorize}}, nil, changes)
}

func notice(d int) func(*bounds) {
	return func(b *bounds) {
		ignoreRejections(d)(b)
		undoNone(d)(b)
	}
}

// A refund that a cancel has dropped needs action, and so does an undo that it may have repaid.
func TestLifecycle_RevivesDroppedDebt(t *testing.T) {
	t.Parallel()
	returned := func(plan []int, changes ...func(*bounds)) bounds {
		isOwed := func(b *bounds) {
			b.rules[refund] = b.rules[authorize]
			b.rules[refund].After = []string{destName(authorize)}
			b.rules[refund].ParkRejections = true
			b.rules[refund].UndoNone = true
		}
		return lifecycle([][]int{{authorize}, plan}, nil, append([]func(*bounds){isOwed}, changes...))
	}
	checkAll(t, map[string]bounds{
		"paid elsewhere":      returned([]int{refund}, paidElsewhere, faults(1), resolutions(1), retries(2)),
		"sent or skipped":     returned([]int{refund}, resolutions(2), retries(1)),
		"1 fault":             returned([]int{refund}, faults(1), resolutions(1), retries(1)),
		"compensated again":   returned([]int{refund}, resolutions(1), compensations(1)),
		"beside another call": returned([]int{label, refund}, resolutions(1), retries(1)),
		"an operator cancels": returned([]int{refund}, operatorCancels, compensations(1), resolutions(1), retries(1)),
		"nothing to undo":     returned([]int{refund}, undoNone(authorize), faults(2), compensations(1), retries(1)),
		"pending at a cancel": returned([]int{refund}, abortable, undoLater, faults(1), resolutions(1), retries(1)),
	})
}

// A fee of the create itself needs action if a cancel or a rejection drops it after its turn has come.
func TestLifecycle_CreateKeepsItsOwedCall(t *testing.T) {
	t.Parallel()
	withFee := func(changes ...func(*bounds)) bounds {
		create := func(b *bounds) {
			plans([]saga.Rules{after(), after("A"), after("A")}, []int{0, 1, 2})(b)
			b.lifecycle = true
			b.rules[1].ParkRejections = true
			b.rules[1].UndoNone = true
		}
		return orders(append([]func(*bounds){create}, changes...)...)
	}
	checkAll(t, map[string]bounds{
		"recorded or skipped": withFee(resolutions(2), retries(1)),
		"1 fault":             withFee(faults(1), resolutions(1)),
		"an operator cancels": withFee(operatorCancels, compensations(1), resolutions(1)),
		"data loss":           withFee(loss, func(b *bounds) { b.plans[0] = []int{0, 1} }),
	})
}

// Undoing a create undoes its lifecycle, including the events that do not precede the cancel.
func TestT01_UndoneCreateUndoesItsLifecycle(t *testing.T) {
	t.Parallel()
	isCancel := func(b *bounds) { b.kinds[1] = saga.Canceling }
	parksRejections := func(b *bounds) { b.rules[authorize].ParkRejections = true }
	events := func(plans ...[]int) func(*bounds) { return func(b *bounds) { b.plans = plans } }
	checkAll(t, map[string]bounds{
		"edited after the cancel":     edited(faults(1), cancelAt(15)),
		"with the cancel's version":   edited(faults(1), cancelAt(saga.CancelLimit(20))),
		"the cancel arrives late":     edited(faults(1), cancelAt(15), lateCancel),
		"while the cancel waits":      edited(events([]int{authorize, capture}, []int{authorize}), faults(1), cancelAt(15)),
		"the cancel has a call":       edited(isCancel, faults(1), cancelAt(saga.CancelLimit(20))),
		"a notice follows the cancel": edited(events([]int{authorize}, []int{label}), notice(label), faults(1), cancelAt(15)),
		"a debt follows the cancel":   edited(parksRejections, cancelAt(15), retries(1), resolutions(1), compensations(1)),
		"data loss":                   edited(loss, cancelAt(15)),
		"shipped, and then edited": authorizedTwice(events([]int{authorize}, []int{label, capture}, []int{authorize}),
			pivotEvent, notice(label), cancelAt(15), retries(1), resolutions(1), compensations(1)),
	})
}

// A saga that lacks a call says so, and nothing that depends on the call is sent without a decision.
func TestT02_GivenUpCallIsReported(t *testing.T) {
	t.Parallel()
	throttled := func(b *bounds) { b.throttles = 2 }
	checkAll(t, map[string]bounds{
		"in the same event":         checkout(faults(1), retries(1), resolutions(2), cancelAt(0)),
		"a later event replaces it": authorizedTwice(retries(1), resolutions(2), cancelAt(0)),
		"queue heads only":          authorizedTwice(resolutions(1), cancelAt(0), headsOnly),
		"debts":                     returned(pivotEvent, debts, retries(1), resolutions(2)),
		"a notice runs out of time": orders(notice(0), throttled, maxElapsedExpires, faults(1)),
	})
}

// A restore may interrupt a lifecycle at any point.
func TestG12_LostLifecycle(t *testing.T) {
	t.Parallel()
	once := idempotency(saga.NotIdempotent)
	pivotInCreate := func(b *bounds) { b.plans = [][]int{{authorize, capture}} }
	checkAll(t, map[string]bounds{
		"checkout":                     checkout(loss),
		"kept, not idempotent":         checkout(loss, keepAfterPivot, once),
		"lookups":                      checkout(loss, once, lookup, undoLookup),
		"pivot in the create":          checkout(pivotInCreate, loss, keepAfterPivot),
		"pivot in the create, lookups": checkout(pivotInCreate, loss, keepAfterPivot, lookup),
		"authorized twice":             authorizedTwice(loss, cancelAt(0)),
		"created twice":                createdTwice(loss),
		"created twice, no cancel":     createdTwice(loss, cancelAt(0)),
		"canceled in between":          createdTwice(loss, cancelAt(15)),
		"late cancel in between":       createdTwice(loss, cancelAt(15), lateCancel, unshipped),
		"created after a cancel":       createdAfterCancel(loss, keepAfterPivot),
		"returned after a cancel":      returnedAfterCancel(loss, keepAfterPivot),
	})
}

// answers allows n resolutions after the restore.
func answers(n int) func(*bounds) {
	return func(b *bounds) {
		b.resolutions = n
		b.resolvesAfterLoss = true
	}
}

// ticketed plans a voucher at A, which is not idempotent, then a payment at B, and then a ticket at C. The store is
// restored, and an operator then resolves any of them.
func ticketed(changes ...func(*bounds)) bounds {
	rules := []saga.Rules{{}, after("A"), after("B")}
	b := orders(plans(rules, []int{0, 1, 2}), loss, answers(3))
	for _, change := range changes {
		change(&b)
	}
	return b
}

// skipped leaves a step of the first event with nothing to send.
func skipped(d int) func(*bounds) { return func(b *bounds) { b.skip[0][d] = true } }

// A restore sends no call that the order would not have made without it, and forgets none that it has made.
func TestT04_DoubtFollowsAfter(t *testing.T) {
	t.Parallel()
	once := idempotency(saga.NotIdempotent)
	// Known limitation: if the ticket's rejection were recorded nowhere, the payment would follow the voucher's undo.
	independentTicket := func(b *bounds) {
		b.rules[2].After = nil
		b.responses = successOnly
	}
	checkAll(t, map[string]bounds{
		"the ticket is a pivot":          ticketed(pivot(2)),
		"the ticket is a notice":         ticketed(notice(2)),
		"the pivot is independent":       ticketed(pivot(2), resolutions(2), independentTicket),
		"the voucher is skipped":         ticketed(once, skipped(0), pivot(2)),
		"the payment is skipped":         ticketed(once, skipped(1)),
		"the voucher is optional":        ticketed(once, ignoreRejections(0), resolutions(2)),
		"lookups":                        ticketed(once, lookup, undoLookup, pivot(2), resolutions(0)),
		"a hold":                         orders(independent, loss, hold, cancelAt(0), idempotency(saga.Idempotent)),
		"topics are lost":                ticketed(lossOfTopics, once, resolutions(2)),
		"the pivot is a later event's":   checkout(loss, once, answers(2)),
		"a shipment outlives its create": checkout(loss, once, pivotEvent, debts, answers(2), cancelAt(0)),
		"the create may be a repeat":     createdTwice(unshipped, uncompared(1), loss, once, answers(1), cancelAt(15)),
	})
}
