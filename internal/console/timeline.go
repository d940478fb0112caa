package console

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// eventView is an event in the timeline, with the steps that it caused.
type eventView struct {
	inspect.Event
	// Remark says what became of an event that has no steps to show, or why a cancel was sent.
	Remark string
	Phases []phase
}

// phase holds steps of one direction, in execution order, on a shared time axis.
type phase struct {
	Undo  bool
	Ticks [3]string // axis labels: start, middle and end
	Lanes []lane
}

// lane is one step's row in the timeline.
type lane struct {
	sagastore.StepView
	// Of is the type of the event that the step undoes, if its phase undoes several.
	Of       string
	Undone   bool // the step is a call that has since been undone
	Bars     []bar
	WaitFrom string        // where the line of an unfinished step starts, or ""
	Duration time.Duration // from first call start to last call end; 0 if no calls
	Calls    []callView
	Omitted  int // number of earlier calls that are not in Calls
}

// Open reports whether the step's details start expanded, because they explain a failure.
func (l lane) Open() bool {
	return l.Status == wording.NeedsAction && !l.Code.ParksWholeEvent() || l.Rejected() || l.Outage
}

// Rejected reports whether the destination rejected the step.
func (l lane) Rejected() bool { return l.State == saga.Rejected }

// Explained reports whether the step's row says why it has made no call. The headline does so if the whole event is parked.
func (l lane) Explained() bool {
	return l.Waits != "" && len(l.Calls) == 0 && l.Headline.Detail != "" && !l.Code.ParksWholeEvent()
}

// HasDetails reports whether there is anything to expand.
func (l lane) HasDetails() bool { return l.Request != nil || len(l.Calls) > 0 || l.Reason != "" }

// callView is an attempt of a step.
type callView struct {
	sagastore.AttemptView
	Repeated bool // the response equals the one before
	Handler  bool // the step calls a Go handler, so Status is not that of an HTTP response
}

// Title says what the response answers.
func (c callView) Title() string {
	switch {
	case c.Outcome == saga.OutcomeAbort.String():
		return "Abort"
	case c.Queried:
		return "Check"
	case c.Handler:
		return "Result"
	}
	return "Response"
}

// Summary describes the response, such as "409 Conflict".
func (c callView) Summary() string {
	switch {
	case c.Conflict():
		return "Callback, not applied (conflict)"
	case c.Delivered:
		return "Callback"
	case c.Handler:
		return wording.Capitalize(explain.HandlerResult(c.AttemptView))
	case c.Status != 0:
		return strings.TrimSpace(fmt.Sprint(c.Status, " ", http.StatusText(c.Status)))
	case !c.Sent:
		return "Not sent"
	case c.Response == "":
		return "No response"
	}
	return "Result"
}

// Tone returns the class that colors the summary.
func (c callView) Tone() string {
	switch {
	case c.Conflict():
		return "bad"
	case c.Outcome == saga.OutcomeSucceeded.String():
		return "good"
	case c.Outcome == saga.OutcomePending.String(), c.Outcome == saga.OutcomeNotFound.String(), c.Outcome == saga.OutcomeAbort.String():
		return "idle"
	}
	return "bad"
}

// bar is an interval on the time axis, in percent.
type bar struct{ X, Width string }

const (
	axisWidth   = 1000
	minBarWidth = 8 // minimum width, to keep short calls visible
	// maxCalls limits the calls shown per step, because an outage can produce any number of them.
	maxCalls = 20
)

// timelineOf returns the events with the steps of their sagas. Undo steps belong to the cancel event that
// caused them, if there is one.
func timelineOf(events []inspect.Event, sagas []sagastore.SagaView) []eventView {
	cancels := map[int64]bool{}
	for _, e := range events {
		if e.Cancels {
			cancels[e.CancelLimit] = true
		}
	}
	var out []eventView
	for _, e := range events {
		v := eventView{Event: e}
		if i := slices.IndexFunc(sagas, func(s sagastore.SagaView) bool { return s.ID.String() == e.ID }); i >= 0 {
			v.addSaga(sagas[i], !cancels[sagas[i].CancelLimit])
		}
		if e.Cancels {
			v.addCanceled(sagas)
		}
		if e.RepeatsCancel {
			v.Remark = explain.RepeatHeadline(e.Type).String()
		}
		out = append(out, v)
	}
	return out
}

// addSaga adds the steps of the event's own saga.
func (v *eventView) addSaga(s sagastore.SagaView, withUndos bool) {
	if s.Kind == saga.Repeat {
		v.Remark = s.Headline.String()
		return
	}
	if s.ArrivedTooLate() {
		v.Remark = explain.TooLateNote(s) + "."
		return
	}
	v.addPhase(saga.Do, s.CreatedAt, lanesOf(s, saga.Do))
	if withUndos {
		v.addPhase(saga.Undo, time.Time{}, lanesOf(s, saga.Undo))
	}
}

// addCanceled adds the undo steps of the sagas that the event has canceled.
func (v *eventView) addCanceled(sagas []sagastore.SagaView) {
	canceled := slices.DeleteFunc(slices.Clone(sagas), func(s sagastore.SagaView) bool { return s.CancelLimit != v.CancelLimit })
	var lanes []lane
	for _, s := range slices.Backward(canceled) {
		for _, l := range lanesOf(s, saga.Undo) {
			if len(canceled) > 1 {
				l.Of = s.EventType
			}
			lanes = append(lanes, l)
		}
		if reason, given := strings.CutPrefix(s.Reason, sagastore.CancelReasonPrefix); given {
			v.Remark = "Reason given: " + reason
		}
	}
	if len(lanes) == 0 && v.Remark == "" {
		v.Remark = "This cancel has not undone anything."
	}
	v.addPhase(saga.Undo, time.Time{}, lanes)
}

func lanesOf(s sagastore.SagaView, dir saga.Direction) []lane {
	var lanes []lane
	for _, t := range s.Steps {
		if t.Dir != dir {
			continue
		}
		undoes := func(u sagastore.StepView) bool { return u.Dest == t.Dest && u.Status == wording.Undone }
		lanes = append(lanes, lane{StepView: t, Undone: t.Status == wording.Completed && slices.ContainsFunc(s.Steps, undoes)})
	}
	return lanes
}

// addPhase lays out lanes on a time axis from start, or from the first call if start is zero, to the end of the
// last call.
func (v *eventView) addPhase(dir saga.Direction, start time.Time, lanes []lane) {
	if len(lanes) == 0 {
		return
	}
	var end time.Time
	for _, l := range lanes {
		for _, a := range l.Attempts {
			if start.IsZero() || a.StartedAt.Before(start) {
				start = a.StartedAt
			}
			if endOf(a).After(end) {
				end = endOf(a)
			}
		}
	}
	p := phase{Undo: dir == saga.Undo, Lanes: lanes}
	if !end.IsZero() {
		length := axisLength(end.Sub(start))
		p.Ticks = [3]string{"0", formatDuration(length / 2), formatDuration(length)}
		for i := range lanes {
			lanes[i].addCalls(start, length)
		}
	}
	v.Phases = append(v.Phases, p)
}

// addCalls places the step's latest attempts on an axis.
func (l *lane) addCalls(start time.Time, length time.Duration) {
	if len(l.Attempts) == 0 {
		return
	}
	position := func(at time.Time) int64 { return int64(float64(at.Sub(start)) / float64(length) * axisWidth) }
	percent := func(units int64) string { return fmt.Sprintf("%d.%d%%", units/10, units%10) }
	l.Duration = endOf(l.Attempts[len(l.Attempts)-1]).Sub(l.Attempts[0].StartedAt)
	l.Omitted = max(0, len(l.Attempts)-maxCalls)
	previous := ""
	for _, a := range l.Attempts[l.Omitted:] {
		x := min(position(a.StartedAt), axisWidth-minBarWidth)
		width := max(position(endOf(a))-x, minBarWidth)
		l.Bars = append(l.Bars, bar{percent(x), percent(width)})
		l.Calls = append(l.Calls, callView{AttemptView: a, Repeated: a.Response != "" && a.Response == previous, Handler: l.Rules.Handler})
		previous = a.Response
		if l.Waits != "" {
			l.WaitFrom = percent(x + width)
		}
	}
}

func endOf(a sagastore.AttemptView) time.Time {
	return a.StartedAt.Add(time.Duration(a.Micros) * time.Microsecond)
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
