//go:build !race

package saga_test

import (
	"testing"

	"github.com/ebbline/ebb/internal/saga"
)

// pivotAddedLater leaves the pivot at dest to the latest version, which no step has.
func pivotAddedLater(dest int) func(*bounds) {
	return func(b *bounds) {
		b.rules[dest].Pivot = false
		b.rules[dest].PivotInLatest = true
	}
}

// pivotEventAddedLater makes every change a pivot event, in a file for which no saga has a step.
func pivotEventAddedLater(b *bounds) {
	b.rules[capture].Pivot = false
	for e := range maxEvents {
		b.policy.PivotEvents = append(b.policy.PivotEvents, eventType(e))
	}
}

// A pivot also protects the orders whose steps have a version from before it.
func TestLifecycle_PivotAddedLater(t *testing.T) {
	t.Parallel()
	added := pivotAddedLater(capture)
	checkAll(t, map[string]bounds{
		"1 fault":                    checkout(added, faults(1)),
		"kept":                       checkout(added, keepAfterPivot),
		"pending by poll":            checkout(added, faults(1), asynchronous(polls)),
		"an operator decides":        checkout(added, resolutions(1), compensations(1)),
		"in the create, 1 fault":     orders(independent, pivotAddedLater(0), faults(1), resolutions(1)),
		"in the create, data loss":   orders(independent, pivotAddedLater(0), loss),
		"event, 1 fault":             checkout(pivotEventAddedLater, faults(1)),
		"event, an operator decides": checkout(pivotEventAddedLater, resolutions(1), compensations(1)),
		"event, an operator cancels": checkout(pivotEventAddedLater, operatorCancels, compensations(2)),
		"event, data loss":           shippedTwice(pivotEventAddedLater, unshipped, loss),
	})
}

// renamed plans each event at one name of a destination that has been renamed from A to B.
func renamed(events ...[]int) func(*bounds) {
	return plans([]saga.Rules{{LaterNames: []string{"B"}, Idempotency: saga.SameResponse}, after()}, events...)
}

func TestG08_OrderHoldsAcrossRename(t *testing.T) {
	t.Parallel()
	old := []int{0}
	current := []int{1}
	checkAll(t, map[string]bounds{
		"2 faults":             orders(renamed(old, current), faults(2)),
		"1 park, retry":        orders(renamed(old, old, current), parks(1), retries(1), cancelAt(0)),
		"repartitioned":        orders(renamed(old, current, old), repartitioned, faults(1), retries(1), cancelAt(0)),
		"queue heads only":     orders(renamed(old, old, old, current), headsOnly, cancelAt(0)),
		"an operator resolves": orders(renamed(old, current), parks(1), resolutions(1)),
	})
}
