//go:build !race

package saga_test

import (
	"testing"

	"github.com/ebbline/ebb/internal/saga"
)

func delayed(dest int) func(*bounds) { return func(b *bounds) { b.delayed[dest] = true } }

func readsEveryEvent(b *bounds) {
	b.lifecycle = true
	b.spansEvents = true
}

func skipsFirstCall(b *bounds) { b.skip[0][0] = true }

func TestDelay_PostponesCallsButNoCancel(t *testing.T) {
	t.Parallel()
	abc := []saga.Rules{after(), after(), after("B")}
	checkAll(t, map[string]bounds{
		"1 fault":                       orders(delayed(0), faults(1)),
		"an operator sends or skips it": orders(chain, delayed(0), retries(1), resolutions(1)),
		"beside a rejection and a hold": orders(independent, delayed(1), hold),
		"nothing to send":               orders(delayed(0), skipsFirstCall),
		"repartitioned":                 orders(delayed(0), repartitioned),
		"added by a replay":             orders(chain, delayed(1), func(b *bounds) { b.late[1] = true }),
		"pivot of the create":           orders(delayed(1), pivot(1)),
		"pivot of a change":             orders(plans(abc, []int{0}, []int{1}), delayed(1), pivot(1), faults(1)),
		"pivot after a delay":           orders(plans(abc, []int{0}, []int{1, 2}), delayed(1), pivot(2)),
		"pivot after an earlier delay":  orders(plans(abc, []int{0}, []int{1}), delayed(0), pivot(1)),
	})
}

// timelyCancel requires bounds in which every pivot waits for a delay.
func timelyCancel(b *bounds) {
	b.timelyCancel = true
	b.policy.KeepAfterPivot = true
}

func TestDelay_TimelyCancelIsNotKeptUnasked(t *testing.T) {
	t.Parallel()
	abc := []saga.Rules{after(), after(), after("B")}
	checkAll(t, map[string]bounds{
		"pivot of the create": orders(timelyCancel, delayed(1), pivot(1), faults(1), resolutions(1)),
		"pivot of a change":   orders(plans(abc, []int{0}, []int{1}), timelyCancel, delayed(1), pivot(1), faults(1)),
		"pivot after a delay": orders(plans(abc, []int{0}, []int{1, 2}), timelyCancel, delayed(1), pivot(2)),
	})
}

func TestDelay_OutlastsLostPeriod(t *testing.T) {
	t.Parallel()
	once := idempotency(saga.NotIdempotent)
	ab := []saga.Rules{after(), after("A")}
	checkAll(t, map[string]bounds{
		"first of two":      orders(chain, delayed(0), loss, once),
		"second of two":     orders(chain, delayed(1), loss, once, lookup, undoLookup),
		"nothing to send":   orders(chain, delayed(0), loss, once, skipsFirstCall),
		"condition is true": orders(chain, delayed(0), loss, once, func(b *bounds) { b.rules[0].Conditional = true }),
		"later event":       orders(plans(ab, []int{0, 1}, []int{1}), delayed(0), loss, once),
		"change may fail": orders(plans([]saga.Rules{after(), after("A"), after()}, []int{2}, []int{0, 2}, []int{1}),
			delayed(0), loss, once, cancelAt(0), readsEveryEvent),
		"unsafe undos": orders(chain, delayed(1), loss, undoIs(saga.NotIdempotent)),
		"lost topics":  orders(chain, delayed(0), lossOfTopics, once),
	})
}
