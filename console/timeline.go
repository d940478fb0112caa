package console

import (
	"slices"
	"time"

	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// sagaView is the view model for a saga, split into do and undo phases.
type sagaView struct {
	sagastore.SagaView
	Event  inspect.Event
	Phases []phase
}

// phase holds a saga's steps for one direction, in execution order, on a shared time axis.
type phase struct {
	Undo  bool
	Start time.Time
	Ticks [3]string // axis labels: start, middle and end
	Lanes []lane
}

// lane is one step's row in the timeline.
type lane struct {
	sagastore.StepView
	Bars     []bar
	Duration time.Duration // from first call start to last call end; 0 if no calls
	Omitted  int           // number of earlier calls dropped from Attempts
	Open     bool          // calls start expanded because they explain a failure
}

// bar is an interval on the time axis, scaled so that the axis is axisWidth units wide.
type bar struct {
	X, Width int64
	Kind     string // "call", "failure", "wait", or "parked" (requires operator action)
}

const (
	axisWidth   = 1000
	minBarWidth = 8 // minimum width, to keep short calls visible
	// maxCalls limits the calls shown per step, because an outage can produce any number of them.
	maxCalls = 20
)

func viewOf(s sagastore.SagaView, event inspect.Event) sagaView {
	v := sagaView{SagaView: s, Event: event}
	if s.IgnoredRepeat {
		return v
	}
	for _, dir := range []saga.Direction{saga.Do, saga.Undo} {
		steps := slices.DeleteFunc(slices.Clone(s.Steps), func(t sagastore.StepView) bool { return t.Direction != dir.String() })
		if len(steps) > 0 {
			v.Phases = append(v.Phases, phaseOf(s, dir == saga.Undo, steps))
		}
	}
	return v
}

// phaseOf lays out steps on a time axis. The axis starts at the saga's creation, or at the first
// call for an undo phase. It extends to the end of the last call, or to the present if any step is
// unfinished.
func phaseOf(s sagastore.SagaView, undo bool, steps []sagastore.StepView) phase {
	p := phase{Undo: undo, Start: s.CreatedAt}
	var calls []sagastore.AttemptView
	open := false
	for _, t := range steps {
		if t.StepDetails != nil {
			calls = append(calls, t.Attempts...)
		}
		open = open || !isTerminal(t)
	}
	if undo {
		p.Start = s.UpdatedAt
		for _, a := range calls {
			p.Start = earlier(p.Start, a.StartedAt)
		}
	}
	end := p.Start
	for _, a := range calls {
		if at := endOf(a); at.After(end) {
			end = at
		}
	}
	if open {
		end = time.Now() // affects only the axis length
	}
	length := axisLength(end.Sub(p.Start))
	p.Ticks = [3]string{"0", formatDuration(length / 2), formatDuration(length)}
	for _, t := range steps {
		p.Lanes = append(p.Lanes, laneOf(t, p.Start, length))
	}
	return p
}

func laneOf(t sagastore.StepView, start time.Time, length time.Duration) lane {
	if t.StepDetails == nil {
		t.StepDetails = &sagastore.StepDetails{}
	}
	l := lane{StepView: t, Open: t.State == saga.Parked.String() || t.State == saga.Rejected.String() || t.Outage || t.HasConflict()}
	add := func(kind string, from, to time.Time) {
		x := min(max(0, int64(from.Sub(start))*axisWidth/int64(length)), axisWidth-minBarWidth)
		width := min(max(minBarWidth, int64(to.Sub(from))*axisWidth/int64(length)), axisWidth-x)
		l.Bars = append(l.Bars, bar{x, width, kind})
	}
	waits := "wait"
	if t.State == saga.Parked.String() {
		waits = "parked"
	}
	axisEnd := start.Add(length)
	if n := len(t.Attempts); n > 0 {
		first := t.Attempts[0].StartedAt
		last := endOf(t.Attempts[n-1])
		l.Duration = last.Sub(first)
		add("wait", first, last)
		if !isTerminal(t) {
			add(waits, last, axisEnd)
		}
	} else if !isTerminal(t) && t.State != saga.Waiting.String() {
		add(waits, t.UpdatedAt, axisEnd)
	}
	l.Omitted = max(0, len(t.Attempts)-maxCalls)
	details := *t.StepDetails
	details.Attempts = details.Attempts[l.Omitted:]
	l.StepDetails = &details
	for _, a := range details.Attempts {
		kind := "failure"
		if a.Outcome == saga.OutcomeSucceeded.String() {
			kind = "call"
		}
		add(kind, a.StartedAt, endOf(a))
	}
	return l
}

func isTerminal(t sagastore.StepView) bool {
	state, err := saga.ParseStepState(t.State)
	return err == nil && state.Terminal()
}

func endOf(a sagastore.AttemptView) time.Time {
	return a.StartedAt.Add(time.Duration(a.Micros) * time.Microsecond)
}

func earlier(x, y time.Time) time.Time {
	if y.Before(x) {
		return y
	}
	return x
}

// axisLength rounds d up to a readable length, so that a growing axis is rarely rescaled.
func axisLength(d time.Duration) time.Duration {
	for _, unit := range []time.Duration{
		time.Millisecond, 10 * time.Millisecond, 100 * time.Millisecond, time.Second, 10 * time.Second,
		time.Minute, 10 * time.Minute, time.Hour, 12 * time.Hour,
	} {
		for _, n := range []time.Duration{1, 2, 4} {
			if d <= n*unit {
				return n * unit
			}
		}
	}
	const week = 7 * 24 * time.Hour
	return (d + week - 1).Truncate(week)
}
