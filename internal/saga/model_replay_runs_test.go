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
