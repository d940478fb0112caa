//go:build !race

package saga_test

import (
	"testing"

	"github.com/ebbline/ebb/internal/saga"
)

func missedBy(dests ...int) func(*bounds) {
	return func(b *bounds) {
		for _, d := range dests {
			b.late[d] = true
		}
	}
}

// A replay is refused if its call would precede one that it runs after, or follow one that should
// have waited for it.
func TestReplay_KeepsCallsInOrder(t *testing.T) {
	t.Parallel()
	skipsForLackOfB := func(b *bounds) {
		b.rules[2].ConditionsRead = []string{"B"}
		b.skip[1][2] = true
	}
	laterCallAfterB := plans([]saga.Rules{after(), after(), after("B")}, []int{0, 1}, []int{2})
	chainOfThree := plans([]saga.Rules{after(), after("A"), after("B")}, []int{0, 1, 2})
	checkAll(t, map[string]bounds{
		"a later event runs after it": orders(laterCallAfterB, missedBy(1), faults(1), cancelAt(0)),
		"a later condition reads it":  orders(laterCallAfterB, missedBy(1), skipsForLackOfB, cancelAt(0)),
		"two calls of a chain":        orders(chainOfThree, missedBy(1, 2), faults(1)),
	})
}

// A replay is no answer to whether a cancel was meant for the create that follows it.
func TestReplay_AsksAboutAnEarlierCancel(t *testing.T) {
	t.Parallel()
	check(t, orders(independent, missedBy(1), cancelAt(version(0)-1), retries(2), resolutions(1)))
}

// laterEventAtB plans a create at A, and a change at B that does not depend on it, such as a void.
func laterEventAtB(b *bounds) { plans([]saga.Rules{after(), after()}, []int{0}, []int{1})(b) }

// A resend sends nothing after the call of a later event, unless an operator says so.
func TestResend_AsksAfterLaterCalls(t *testing.T) {
	t.Parallel()
	once := idempotency(saga.NotIdempotent)
	checkAll(t, map[string]bounds{
		"1 fault":                 orders(laterEventAtB, resends(1), faults(1), retries(1), resolutions(1)),
		"not idempotent":          orders(laterEventAtB, resends(1), once, retries(1), resolutions(2)),
		"not idempotent, lookups": orders(laterEventAtB, resends(1), once, lookup, retries(1), resolutions(1)),
		"B is a notice":           orders(laterEventAtB, resends(1), undoNone(1), ignoreRejections(1)),
		"data loss":               orders(laterEventAtB, resends(1), loss, cancelAt(0)),
	})
}

// Whether a redo or a later event comes first, the second waits for an operator.
func TestRedo_AsksAboutLaterEvents(t *testing.T) {
	t.Parallel()
	laterEventAtBAndC := plans([]saga.Rules{after(), after(), after()}, []int{0}, []int{1, 2})
	checkAll(t, map[string]bounds{
		"1 fault":       orders(laterEventAtB, redos(1), faults(1), retries(1), resolutions(1)),
		"redone twice":  orders(laterEventAtB, redos(2)),
		"B is a notice": orders(laterEventAtB, redos(2), undoNone(1), ignoreRejections(1)),
		"A has no undo": orders(laterEventAtB, redos(1), undoNone(0)),
		"B joins late":  orders(laterEventAtBAndC, missedBy(1), undoNone(2), ignoreRejections(2), redos(1), cancelAt(0)),
		"data loss":     orders(laterEventAtB, redos(1), loss, cancelAt(0)),
	})
}
