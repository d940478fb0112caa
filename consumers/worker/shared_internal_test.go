package worker

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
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
		{"idle", 16, 0, 0, even, 1},
		{"forward saturated", 16, 16, 0, even, 1},
		{"undo saturated", 16, 0, 16, even, 15},
		{"both saturated", 16, 16, 16, even, 8},
		{"forward below its share", 16, 5, 16, even, 11},
		{"undo below its share", 16, 16, 3, even, 3},
		{"few slots, idle", 4, 0, 0, even, 1},
		{"few slots, forward saturated", 4, 4, 0, even, 0},
		{"few slots, undo saturated", 4, 0, 4, even, 4},
		{"odd slot count", 3, 3, 3, even, 1},
		{"odd slot count, later", 3, 3, 3, odd, 2},
		{"one slot, idle", 1, 0, 0, odd, 0},
		{"one slot for forward calls", 1, 1, 0, odd, 0},
		{"one slot for undo calls", 1, 0, 1, even, 1},
		{"one slot for both", 1, 1, 1, even, 0},
		{"one slot for both, later", 1, 1, 1, odd, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			seen := sagastore.Callers{
				Forward: sagastore.CallerCount{Workers: 1, Work: c.forward},
				Undo:    sagastore.CallerCount{Workers: 1, Work: c.undo}, At: time.Unix(c.at, 0),
			}
			require.Equal(t, c.forUndo, slotsForUndo(c.slots, seen))
			both := []saga.Direction{saga.Do, saga.Undo}
			require.Equal(t, c.slots, shareOf(c.slots, both, seen), "a process that runs both directions gets every slot")
			require.Equal(t, c.slots, shareOf(c.slots, both[:1], seen)+shareOf(c.slots, both[1:], seen))
			seen.Forward.Workers = 0
			require.Equal(t, c.slots, shareOf(c.slots, both[1:], seen), "no process makes forward calls")
		})
	}
}
