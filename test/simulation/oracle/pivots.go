package oracle

import (
	"slices"

	"github.com/ebbline/ebb/test/simulation/story"
)

// pivotsOf returns the calls of an event that are pivots.
func (o *Order) pivotsOf(e *Event) []story.Call {
	var calls []story.Call
	for _, d := range o.Project.Receivers(e.Type) {
		if d.Pivot != "" {
			calls = append(calls, o.call(e, d.Name))
		}
	}
	return calls
}

// checkPivotWaits checks that a pivot's first request has waited for the earlier events of its
// lifecycle (G8). Otherwise, the rejection of a label could void a payment that is being captured.
func (o *Order) checkPivotWaits(r Request) *Violation {
	if o.file(r.Call).Pivot == "" {
		return nil
	}
	for _, earlier := range o.earlierInLifecycle(o.Event(r.Event)) {
		if earlier.Undoing.Before(r.Sent) {
			awaitsUndo := func(x *Record) bool { return x.Event == earlier.Number && o.awaitedUndo(x, r.Sent) }
			if slices.ContainsFunc(o.Ledger, awaitsUndo) {
				return o.Violation("G8/pivot-overtakes-undo", "the %s was sent while event %d was being undone", r.Call, earlier.Number)
			}
			continue
		}
		if earlier.WasExtra || earlier.Finished.Before(r.Sent) {
			continue
		}
		for _, d := range o.Project.Receivers(earlier.Type) {
			c := o.call(earlier, d.Name)
			hasEnded := o.succeededBefore(c, r.Sent) || o.isExcused(c) || o.took(c, "skip")
			if !hasEnded && d.OnRejected != "ignore" && o.Step(c).Code != "superseded" {
				return o.Violation("G8/pivot-overtakes-earlier-event", "the %s was sent before the %s had ended", r.Call, c)
			}
		}
	}
	return nil
}

// checkPivotStopped checks that a create's pivot is not sent for the first time after Ebb has read
// the cancel. Ebb reads its topic before it makes the calls of a move, so Event.Read precedes r.
func (o *Order) checkPivotStopped(r Request) *Violation {
	create := o.Event(r.Event)
	if o.file(r.Call).Pivot == "" || create.Shown.Kind != "create" {
		return nil
	}
	cancels := filter(o.cancels(), func(cancel *Event) bool { return cancel.Read && o.covers(cancel, create) })
	if len(cancels) == 0 {
		return nil
	}

	// Another pivot may have stopped the cancel, or made it wait. The order goes on in the meantime.
	for _, e := range o.Events {
		for _, other := range o.pivotsOf(e) {
			hasStarted := o.firstSent(other).Before(r.Sent) || o.took(other, "manual")
			isOfLaterEvent := e.Shown.Kind != "create" && o.createOf(e) == create
			if hasStarted || isOfLaterEvent {
				return nil
			}
		}
	}
	return o.Violation("T8/pivot-sent-after-cancel", "the %s was sent after Ebb had read event %d", r.Call, cancels[0].Number)
}

// checkPivotHolds checks that only an operator's decision has undone what a pivot of e protects.
func (o *Order) checkPivotHolds(e *Event) *Violation {
	create := o.createOf(e)
	if create != nil && create.Shown.Canceled {
		if v := o.checkCancelAfterPivot(create, e); v != nil {
			return v
		}
	}

	// A failure undoes its own event. If that is a create, it also undoes the rest of the lifecycle.
	for _, failed := range []*Event{e, create} {
		if failed == nil || o.wasCompensatedByOperator(failed) {
			continue
		}
		pivot, isPast := o.pivotInEffectAt(e, failed.Undoing)
		wasOwnRejection := failed.Shown.RejectedBy != "" && o.wasRejected(o.call(failed, failed.Shown.RejectedBy))
		switch {
		case isPast && failed.Shown.TimedOut:
			return o.Violation("L/timeout-passes-pivot", "a timeout has undone event %d despite the %s", failed.Number, pivot)
		case isPast && wasOwnRejection:
			return o.Violation("L/rejection-passes-pivot", "a rejection has undone event %d despite the %s", failed.Number, pivot)
		}
	}
	return nil
}

// checkCancelAfterPivot checks that the cancel of a create has not passed a pivot of e.
func (o *Order) checkCancelAfterPivot(create, e *Event) *Violation {
	// A pivot protects only against a cancel that follows it, so the cancel's own call does not
	// count.
	if o.isCancel(e) || create.Undoing == 0 || o.wasCompensatedByOperator(create) {
		return nil
	}

	// A second attempt shares the decision of the create that it waits for.
	sharesDecision := func(x *Event) bool {
		mayBeAwaited := x.Type == story.Placed && x.Version <= create.Version && create.Written.Before(x.Undoing)
		return mayBeAwaited && o.wasCompensatedByOperator(x)
	}
	if slices.ContainsFunc(o.Events, sharesDecision) {
		return nil
	}
	cancels := filter(o.cancels(), func(c *Event) bool { return c.Version >= create.Version })
	if slices.ContainsFunc(cancels, func(c *Event) bool { return c.Written < create.Written }) {
		return nil // the create was canceled on arrival, so a pivot had nothing to protect
	}
	followsCancel := slices.ContainsFunc(cancels, func(c *Event) bool { return c.Written < e.Written })
	if o.Project.IsPivotEvent(e.Type) && !followsCancel && !o.tookAny("cancel") {
		return o.Violation("L/cancel-passes-pivot-event", "event %d was canceled despite event %d", create.Number, e.Number)
	}
	if pivot, isPast := o.pivotInEffectAt(e, create.Undoing); isPast {
		return o.Violation("L/cancel-passes-pivot", "event %d was canceled despite the %s", create.Number, pivot)
	}
	return nil
}

// pivotInEffectAt returns a pivot of e whose success Ebb had published before a moment. It does not
// count if e was already being undone by then, or if the API has reversed it.
func (o *Order) pivotInEffectAt(e *Event, m Moment) (pivot story.Call, found bool) {
	if e.Undoing.Before(m) {
		return story.Call{}, false
	}
	for _, c := range o.pivotsOf(e) {
		if o.Confirmed[c].Before(m) && !o.wasReversed(c) {
			return c, true
		}
	}
	return story.Call{}, false
}
