package worker

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

func TestSlotsForUndo(t *testing.T) {
	t.Parallel()
	const even, odd = 0, 15
	for _, c := range []struct {
		name                 string
		slots, forward, undo int
		at                   int64
		forUndo              int
	}{
		{"nothing to do", 16, 0, 0, even, 1},
		{"forward calls need all", 16, 16, 0, even, 1},
		{"undo calls need all", 16, 0, 16, even, 15},
		{"both need all", 16, 16, 16, even, 8},
		{"forward calls leave some", 16, 5, 16, even, 11},
		{"undo calls leave some", 16, 16, 3, even, 3},
		{"few slots, nothing to do", 4, 0, 0, even, 1},
		{"few slots, forward calls need all", 4, 4, 0, even, 0},
		{"few slots, undo calls need all", 4, 0, 4, even, 4},
		{"an odd one", 3, 3, 3, even, 1},
		{"an odd one, later", 3, 3, 3, odd, 2},
		{"one place, nothing to do", 1, 0, 0, odd, 0},
		{"one place for forward calls", 1, 1, 0, odd, 0},
		{"one place for undo calls", 1, 0, 1, even, 1},
		{"one place for both", 1, 1, 1, even, 0},
		{"one place for both, later", 1, 1, 1, odd, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			seen := sagastore.Callers{
				Forward: sagastore.CallerCount{Workers: 1, Work: c.forward}, Undo: sagastore.CallerCount{Workers: 1, Work: c.undo}, At: time.Unix(c.at, 0),
			}
			require.Equal(t, c.forUndo, slotsForUndo(c.slots, seen))
			both := []saga.Direction{saga.Do, saga.Undo}
			require.Equal(t, c.slots, partOf(c.slots, both, seen), "a process that makes both has all")
			require.Equal(t, c.slots, partOf(c.slots, both[:1], seen)+partOf(c.slots, both[1:], seen))
			seen.Forward.Workers = 0
			require.Equal(t, c.slots, partOf(c.slots, both[1:], seen), "no process makes forward calls")
		})
	}
}
