package demo

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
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

func (t table) printHeader() { t.printRow("ORDER", "STATUS", "TIME", "STEPS") }

func (t table) printResult(r Result) {
	duration := formatDuration(r.Saga.UpdatedAt.Sub(r.Saga.CreatedAt))
	t.printRow(strconv.FormatInt(r.Order.ID, 10), r.Status.Title(), duration, describeSteps(r))
}

func (t table) printRow(id, status, duration, steps string) {
	row := []rune(fmt.Sprintf("%-*s  %-12s  %6s  %s", t.idWidth, id, status, duration, steps))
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

// describeSteps groups the destinations of a saga by their marks. Failures come first, so that they
// survive truncation. Undone steps are listed in the order in which they were undone.
func describeSteps(r Result) string {
	steps := map[wording.Mark][]sagastore.StepJSON{}
	for _, s := range r.Saga.Steps {
		steps[markOf(s)] = append(steps[markOf(s)], s)
	}
	slices.SortStableFunc(steps[wording.MarkUndone], func(x, y sagastore.StepJSON) int { return x.UpdatedAt.Compare(y.UpdatedAt) })
	marks := []wording.Mark{wording.MarkNeedsAction, wording.MarkRejected, wording.MarkUndone}
	if r.Status == wording.Completed {
		marks = append(marks, wording.MarkDone)
	}
	var groups []string
	for _, mark := range marks {
		var names []string
		for _, s := range steps[mark] {
			names = append(names, s.Destination)
		}
		if len(names) > 0 {
			groups = append(groups, string(mark)+": "+strings.Join(names, ", "))
		}
	}
	return strings.Join(groups, "; ")
}

// markOf returns the mark of a step that the table lists, and "" for any other.
func markOf(s sagastore.StepJSON) wording.Mark {
	switch {
	case s.State == "PARKED":
		return wording.MarkNeedsAction
	case s.State == "REJECTED":
		return wording.MarkRejected
	case s.State == "SUCCEEDED" && s.Direction == "undo":
		return wording.MarkUndone
	case s.State == "SUCCEEDED":
		return wording.MarkDone
	}
	return ""
}
