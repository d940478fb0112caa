package demo

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ebbline/ebb/store/sagastore"
)

// maxWidth is the width of the table in columns. Longer rows are truncated.
const maxWidth = 100

// table prints one row per order. Its columns have fixed widths, so that each row can be printed as
// soon as its order finishes.
type table struct {
	out     io.Writer
	idWidth int
}

func newTable(out io.Writer, ids []int64) table {
	t := table{out: out, idWidth: len("ORDER")}
	for _, id := range ids {
		t.idWidth = max(t.idWidth, len(strconv.FormatInt(id, 10)))
	}
	return t
}

func (t table) printHeader() { t.printRow("ORDER", "STATE", "TIME", "STEPS") }

func (t table) printResult(r Result) {
	state := r.Saga.State
	if r.Saga.Attention != "" {
		state = "PARKED"
	}
	t.printRow(strconv.FormatInt(r.Order.ID, 10), state, formatDuration(r.Saga.UpdatedAt.Sub(r.Saga.CreatedAt)), describeSteps(r.Saga))
}

func (t table) printRow(id, state, duration, steps string) {
	row := []rune(fmt.Sprintf("%-*s  %-11s  %6s  %s", t.idWidth, id, state, duration, steps))
	if len(row) > maxWidth {
		row = append(row[:maxWidth-1], '…')
	}
	fmt.Fprintln(t.out, strings.TrimRight(string(row), " "))
}

func formatDuration(d time.Duration) string {
	d = max(d, 0).Round(time.Millisecond)
	switch {
	case d >= time.Minute:
		d = d.Round(time.Second)
	case d >= time.Second:
		d = d.Round(100 * time.Millisecond)
	}
	return d.String()
}

// describeSteps groups the destinations of a saga by outcome. Failures come first, so that they
// survive truncation. Undone steps are listed in the order in which they were undone.
func describeSteps(v sagastore.SagaJSON) string {
	steps := map[string][]sagastore.StepJSON{}
	for _, s := range v.Steps {
		outcome := strings.ToLower(s.State)
		if s.Direction == "undo" && s.State == "SUCCEEDED" {
			outcome = "undone"
		}
		steps[outcome] = append(steps[outcome], s)
	}
	slices.SortStableFunc(steps["undone"], func(x, y sagastore.StepJSON) int { return x.UpdatedAt.Compare(y.UpdatedAt) })
	outcomes := []string{"parked", "rejected", "undone"}
	if v.State == "COMPLETED" {
		outcomes = append(outcomes, "succeeded")
	}
	var groups []string
	for _, outcome := range outcomes {
		var names []string
		for _, s := range steps[outcome] {
			names = append(names, s.Destination)
		}
		if len(names) > 0 {
			groups = append(groups, outcome+": "+strings.Join(names, ", "))
		}
	}
	return strings.Join(groups, "; ")
}
