package console

import (
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// listRow is an aggregate in the list.
type listRow struct {
	inspect.Summary
	// Dots are the steps of the event that the headline is about. More is the number that did not fit.
	Dots []dot
	More int
	// Actions names the operations that apply to the aggregate, separated by spaces.
	Actions string
}

// markLooks holds the look of each mark, starting with those that an operator must not miss.
var markLooks = []look{
	{string(wording.MarkNeedsAction), "bad", "alert"},
	{string(wording.MarkWaiting), "warn", "clock"},
	{string(wording.MarkInProgress), "busy", "progress"},
	{string(wording.MarkRemains), "part", "partly"},
	{string(wording.MarkGivenUp), "part", "partly-done"},
	{string(wording.MarkNotSent), "idle", "cross"},
	{string(wording.MarkRejected), "idle", "cross"},
	{string(wording.MarkDone), "good", "dot"},
	{string(wording.MarkUndone), "idle", "undo"},
	{string(wording.MarkSkipped), "idle", "dash"},
	{string(wording.MarkNotStarted), "idle", "ring"},
}

func markLook(mark wording.Mark) look {
	return markLooks[slices.IndexFunc(markLooks, func(l look) bool { return l.Title == string(mark) })]
}

// dot is a destination's do step together with its undo.
type dot struct {
	look
	Destination string
}

func (d dot) urgency() int { return slices.Index(markLooks, d.look) }

// maxDots is the number of dots that fit in a row.
const maxDots = 8

func newListRow(s inspect.Summary, cancelAllowed bool) listRow {
	r := listRow{Summary: s, Dots: dotsOf(s.Steps)}
	for len(r.Dots) > maxDots {
		r.dropLeastUrgentDot()
	}
	var actions []string
	if s.Status == wording.NeedsAction {
		actions = append(actions, string(bulk.Retry), string(bulk.Resolve))
	}
	if cancelAllowed && (s.State == saga.Running.String() || s.State == saga.Completed.String()) {
		actions = append(actions, string(bulk.Cancel))
	}
	r.Actions = strings.Join(actions, " ")
	return r
}

func (r *listRow) dropLeastUrgentDot() {
	least := 0
	for i, d := range r.Dots {
		if d.urgency() >= r.Dots[least].urgency() {
			least = i
		}
	}
	r.Dots = slices.Delete(r.Dots, least, least+1)
	r.More++
}

// dotsOf returns a dot for each do step. Once its undo has started, the dot shows that instead.
func dotsOf(steps []sagastore.StepView) []dot {
	undos := map[string]wording.Status{}
	for _, t := range steps {
		if t.Dir == saga.Undo && !t.UndoneByRedo {
			undos[t.Dest] = t.Status
		}
	}
	var dots []dot
	for _, t := range steps {
		if t.Dir != saga.Do {
			continue
		}
		if undo := undos[t.Dest]; undo != "" && t.Status != wording.NeedsAction {
			t.Status = undo
		}
		dots = append(dots, dot{markLook(explain.MarkOf(t)), t.Dest})
	}
	return dots
}

// StepsText describes the dots in words.
func (r listRow) StepsText() string {
	var parts []string
	for _, d := range r.Dots {
		parts = append(parts, d.Destination+" "+d.Title)
	}
	if r.More > 0 {
		parts = append(parts, "and "+wording.Number(r.More)+" more")
	}
	return strings.Join(parts, ", ")
}

// Legend returns the marks that appear on the page.
func (v listView) Legend() []look {
	used := map[look]bool{}
	for _, r := range v.Rows {
		for _, d := range r.Dots {
			used[d.look] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(markLooks), func(m look) bool { return !used[m] })
}
