package oracle

import (
	"slices"
	"time"

	"github.com/ebbline/ebb/test/simulation/story"
)

// timeUnder returns when a delay ends for the event. It returns the zero time if there is no delay, and reports false if the
// event has no valid time.
func (e *Event) timeUnder(delay string) (at time.Time, valid bool) {
	switch delay {
	case "":
		return time.Time{}, true
	case story.ByTime:
		at, err := time.Parse(time.RFC3339Nano, e.SendAt)
		return at, err == nil
	}
	duration, err := time.ParseDuration(delay) //nolint:forbidigo // the oracle imports no package of the product
	return e.Time.Add(duration), err == nil
}

// timeOf returns the time before which a call must not be sent, and reports false if it must not be sent at all. The file
// under which the event was stored decides. Only if that gives no valid time does the latest file count.
func (o *Order) timeOf(c story.Call) (at time.Time, valid bool) {
	if o.took(c, "send-now") {
		return time.Time{}, true
	}
	e := o.Event(c.Event)
	at, valid = e.timeUnder(e.Delays[c.At])
	if valid {
		return at, true
	}
	return e.timeUnder(o.file(c).Delay)
}

// checkDelay checks that a call's first request has waited for its time (T4).
func (o *Order) checkDelay(r Request) *Violation {
	at, valid := o.timeOf(r.Call)
	switch {
	case !valid:
		return o.Violation("T4/call-without-time", "the %s was sent, although its event has no valid time", r.Call)
	case r.Time.Before(at):
		return o.Violation("T4/call-before-its-time", "the %s was sent %s early", r.Call, at.Sub(r.Time))
	}
	return nil
}

// Sleepers returns the calls that are ready, but were never sent. Once Ebb has done all the work that is due, only a delay or a
// pause can explain that, so the calls to the paused destinations are omitted.
func (o *Order) Sleepers(paused map[string]bool) []story.Call {
	var calls []story.Call
	for _, e := range o.Events {
		for _, step := range e.Steps {
			if step.State == "READY" && !step.Undo && o.firstSent(step.Call) == 0 && !paused[step.At] && e.Undoing == 0 {
				calls = append(calls, step.Call)
			}
		}
	}
	return calls
}

// CheckSleep checks the calls that wait for their time. Ebb must have done all the work that is due.
func (o *Order) CheckSleep(now time.Time, paused map[string]bool) *Violation {
	sleepers := o.Sleepers(paused)
	return first(sleepers, func(c story.Call) *Violation {
		e := o.Event(c.Event)
		switch {
		case !o.maySleepAt(c, now):
			return o.Violation("T7/call-oversleeps", "the %s is due, but was not sent", c)
		case o.Status != "waiting" && o.Status != "needs-action":
			return o.Violation("G9/sleep-does-not-read-waiting", "the %s sleeps, but the order is %s", c, o.Status)
		case e.Unwanted == c.At && o.file(c).Unwanted != "" && !o.file(c).Edited:
			return o.Violation("T7/unwanted-call-sleeps", "the %s sleeps, although it has nothing to send", c)
		case o.hasUnappliedCancel(e) && !o.mayBeProtected(now, sleepers):
			return o.Violation("T8/cancel-waits-for-delay", "the %s still sleeps after a cancel", c)
		}
		return nil
	})
}

// maySleepAt reports whether a call's time may be still to come. An unsent call without a time takes one from an edited file.
func (o *Order) maySleepAt(c story.Call, now time.Time) bool {
	at, _ := o.timeOf(c)
	if at.IsZero() && o.file(c).Edited && !o.took(c, "send-now") {
		at, _ = o.Event(c.Event).timeUnder(story.EditedDelay)
	}
	return at.After(now)
}

// hasUnappliedCancel reports whether Ebb has read a cancel of the event's create, and is not undoing that create.
func (o *Order) hasUnappliedCancel(e *Event) bool {
	create := o.createOf(e)
	if create == nil || create.Undoing != 0 {
		return false
	}
	return slices.ContainsFunc(o.cancels(), func(cancel *Event) bool { return cancel.Read && o.covers(cancel, create) })
}

// mayBeProtected reports whether a pivot may stop a cancel, or make it wait. One that waits for a delay does neither.
func (o *Order) mayBeProtected(now time.Time, sleepers []story.Call) bool {
	for _, e := range o.Events {
		for _, d := range o.Project.Receivers(e.Type) {
			c := o.call(e, d.Name)
			switch {
			case d.Pivot == "":
			case d.Pivot == "event", o.firstSent(c) != 0, o.took(c, "manual"):
				return true
			case e.Shown.Kind != "create" && e.Undoing == 0 && !e.Shown.IsDone() && !o.isDelayedPivot(c, now, sleepers):
				return true
			}
		}
	}
	return false
}

// isDelayedPivot reports whether a pivot waits for its own time, or for one of the sleepers.
func (o *Order) isDelayedPivot(pivot story.Call, now time.Time, sleepers []story.Call) bool {
	e := o.Event(pivot.Event)
	at, _ := e.timeUnder(e.Delays[pivot.At])
	if at.After(now) && !o.took(pivot, "send-now") {
		return true
	}
	return o.Step(pivot).State == "WAITING" && slices.ContainsFunc(sleepers, func(c story.Call) bool {
		if c.Event == pivot.Event {
			return slices.Contains(o.file(pivot).Dependencies(), c.At)
		}
		return slices.Contains(o.earlierInLifecycle(e), o.Event(c.Event)) && o.file(c).OnRejected != "ignore"
	})
}

// beatsEveryPivot reports whether the service wrote a cancel at a time when, by the files, no pivot of the order could
// have been sent yet, and no operator had recorded one.
func (o *Order) beatsEveryPivot(cancel *Event) bool {
	for _, e := range o.Events {
		for _, d := range o.Project.Receivers(e.Type) {
			c := o.call(e, d.Name)
			at, _ := o.timeOf(c)
			wasMade := o.firstSent(c) != 0 || o.took(c, "manual", "happened")
			wasDue := wasMade && !at.After(cancel.Time)
			wasRecorded := o.lastAction(c, "manual").Taken.Before(cancel.Written)
			if d.Pivot == "event" || d.Pivot != "" && (wasDue || wasRecorded) {
				return false
			}
		}
	}
	return true
}

// hasDelayedCallAfter reports whether a call with a delay was first sent after the service had written a cancel.
func (o *Order) hasDelayedCallAfter(cancel *Event) bool {
	return slices.ContainsFunc(o.Requests, func(r Request) bool {
		return !r.Undo && o.Event(r.Event).Delays[r.At] != "" && cancel.Written.Before(o.firstSent(r.Call))
	})
}

// lacksTime reports whether a destination found no valid time in the event when that was stored.
func (e *Event) lacksTime() bool {
	for _, delay := range e.Delays {
		if _, valid := e.timeUnder(delay); !valid {
			return true
		}
	}
	return false
}
