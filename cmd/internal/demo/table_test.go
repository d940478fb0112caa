package demo

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

func TestTable(t *testing.T) {
	t.Parallel()
	start := time.Unix(0, 0)
	step := func(destination, direction, state string, second time.Duration) sagastore.StepJSON {
		return sagastore.StepJSON{Destination: destination, Direction: direction, State: state, UpdatedAt: start.Add(second * time.Second)}
	}
	result := func(id int64, status wording.Status, d time.Duration, steps ...sagastore.StepJSON) Result {
		return Result{Order: Order{ID: id}, Status: status, Saga: sagastore.SagaJSON{CreatedAt: start, UpdatedAt: start.Add(d), Steps: steps}}
	}
	inventory := step("inventory", "do", "SUCCEEDED", 1)
	shipping := step("shipping", "do", "SUCCEEDED", 2)
	long := strings.Repeat("x", 60)

	var out strings.Builder
	table := newTable(&out, []int64{1, 1234567})
	table.printHeader()
	table.printResult(result(1, wording.Completed, 268400*time.Microsecond, inventory, shipping))
	table.printResult(result(2, wording.Undone, 2345*time.Millisecond, inventory, shipping, step("billing", "do", "REJECTED", 3),
		step("inventory", "undo", "SUCCEEDED", 5), step("shipping", "undo", "SUCCEEDED", 4)))
	table.printResult(result(3, wording.NeedsAction, 754321*time.Millisecond, inventory, step("shipping", "do", "PARKED", 2)))
	table.printResult(result(1234567, wording.Undone, time.Second, step(long, "undo", "SUCCEEDED", 2), step("crm", "do", "REJECTED", 1)))

	require.Equal(t, `ORDER    STATUS          TIME  STEPS
1        Completed      268ms  done: inventory, shipping
2        Undone          2.3s  rejected: billing; undone: shipping, inventory
3        Needs action  12m34s  needs action: shipping
1234567  Undone            1s  rejected: crm; undone: `+long[:45]+"…\n", out.String())
	for line := range strings.SplitSeq(out.String(), "\n") {
		require.LessOrEqual(t, utf8.RuneCountInString(line), 100)
	}
}
