package oracle

import (
	"cmp"
	"slices"

	"github.com/ebbline/ebb/test/simulation/story"
)

func (o *Order) checkRequest(r Request) *Violation {
	switch {
	case o.firstSent(r.Call) != r.Sent:
		return nil
	case r.Undo && o.Event(r.Event).Undoing == 0:
		return o.Violation("T8/undo-of-standing-event", "the %s was sent, but the event is not being undone", r.Call)
	case r.Undo:
		return o.checkUndoOrder(r)
	case o.isRepeat(o.Event(r.Event)):
		return o.Violation("L/repeat-causes-call", "the %s was sent for a repeat", r.Call)
	// Ebb cannot always tell whether a row under once is a repeat, and an operator may then send
	// it.
	case o.matchesEarlierRow(o.Event(r.Event)) && !o.took(r.Call, "retry"):
		return o.Violation("L/possible-repeat-sent-unasked", "the %s was sent for what may be a repeat", r.Call)
	}
	return cmp.Or(
		o.checkNotTooLate(r), o.checkNotTooEarly(r), o.checkDelay(r), o.checkEventOrder(r), o.checkPivotWaits(r), o.checkPivotStopped(r),
	)
}

// isOwedAgain reports whether an undone event was reopened, and an operator has let it go on before a moment.
//
// A later event is reopened if it has an owed call, such as the refund of a return. It is then like an event that has arrived
// after the cancel. See docs/reference/states.md.
func (o *Order) isOwedAgain(e *Event, m Moment) bool {
	isOwed := func(d story.Destination) bool { return d.OnRejected == "park" && !d.HasUndo() }
	isDecision := func(a Action) bool { return a.Event == e.Number && e.Undoing.Before(a.Taken) && a.Taken.Before(m) }
	mayBeReopened := e.Shown.Kind == "change" || e.Shown.Kind == "cancel"
	return mayBeReopened && slices.ContainsFunc(o.Project.Receivers(e.Type), isOwed) && slices.ContainsFunc(o.Actions, isDecision)
}

func (o *Order) checkNotTooLate(r Request) *Violation {
	e := o.Event(r.Event)
	if e.Undoing.Before(r.Sent) && !o.isOwedAgain(e, r.Sent) {
		return o.Violation("T4/call-of-undone-event", "the %s was sent after its event was undone", r.Call)
	}
	create := o.createOf(e)
	if create == nil || !create.Undoing.Before(r.Sent) || o.isCancel(e) || o.actedOn(e) {
		return nil
	}
	if o.followsRevivedEvent(e) || o.followsPivotEventInEffect(e, r.Sent) {
		return nil
	}

	// An event whose pivot has succeeded still sends its notices, such as a receipt. See docs/limits.md.
	_, isPastPivot := o.pivotInEffectAt(e, r.Sent)
	if isPastPivot && o.file(r.Call).IsNotice() {
		return nil
	}
	if len(o.cancels()) == 0 {
		return o.Violation("T4/call-after-undone-create", "the %s was sent after event %d was undone", r.Call, create.Number)
	}
	if o.hasOnlyNotices(e) {
		return nil
	}
	return o.Violation("T4/call-after-cancel", "the %s was sent after event %d was undone", r.Call, create.Number)
}

// followsRevivedEvent reports whether e follows a pivot event or an extra create that an operator has sent or recorded.
//
// Such an event runs although its create was undone, because it builds on that other event, as a
// refund does on a capture.
func (o *Order) followsRevivedEvent(e *Event) bool {
	return slices.ContainsFunc(o.Actions, func(a Action) bool {
		x := o.Event(a.Event)
		canBeBuiltOn := o.Project.IsPivotEvent(x.Type) || x.Shown.Kind == "extra_create"
		return canBeBuiltOn && o.mayPrecede(x, e) && (a.Action == "retry" || a.Action == "manual")
	})
}

// followsPivotEventInEffect reports whether e follows a pivot event of its lifecycle whose pivot was in effect at a moment.
//
// Such an event builds on that pivot, even if the pivot event has overtaken a canceled create.
func (o *Order) followsPivotEventInEffect(e *Event, m Moment) bool {
	return slices.ContainsFunc(o.Events, func(x *Event) bool {
		_, isInEffect := o.pivotInEffectAt(x, m)
		return x != e && o.mayPrecede(x, e) && o.Project.IsPivotEvent(x.Type) && isInEffect
	})
}

// mayPrecede reports whether x belongs to the lifecycle of e, and has no higher version.
func (o *Order) mayPrecede(x, e *Event) bool {
	return x.Version <= e.Version && o.createOf(x) == o.createOf(e)
}

func (o *Order) hasOnlyNotices(e *Event) bool {
	return !slices.ContainsFunc(o.Project.Receivers(e.Type), func(d story.Destination) bool { return !d.IsNotice() })
}

// prerequisites returns the calls that a call of e names by their destination: that of e itself, or else those of
// earlier events.
//
// A source without created_by has no lifecycles, so its calls cannot read earlier events.
func (o *Order) prerequisites(e *Event, name string) []story.Call {
	d := o.Project.Destination(name)
	if d.Receives(e.Type) {
		return []story.Call{o.call(e, name)}
	}
	if o.Project.Source.NoLifecycle {
		return nil
	}
	var calls []story.Call
	for _, earlier := range o.earlierInLifecycle(e) {
		isSetAside := earlier.Shown.Kind == "extra_create" && !o.isInEffect(o.call(earlier, name))
		if d.Receives(earlier.Type) && !isSetAside && earlier.Undoing == 0 {
			calls = append(calls, o.call(earlier, name))
		}
	}
	return calls
}

func (o *Order) checkNotTooEarly(r Request) *Violation {
	for _, name := range o.file(r.Call).Dependencies() {
		calls := o.prerequisites(o.Event(r.Event), name)
		// An extra create or a late event may have made a call that was given up. The latest call
		// to a destination counts.
		hasSuccess := slices.ContainsFunc(o.Events, func(x *Event) bool {
			return o.mayProvide(x, o.Event(r.Event), name) && o.succeededBefore(o.call(x, name), r.Sent)
		})
		for _, c := range calls {
			switch {
			case o.succeededBefore(c, r.Sent), o.isExcused(c), o.Step(c).Code == "superseded":
			case !o.took(c, "skip"):
				return o.Violation("T4/call-before-prerequisite", "the %s was sent before the %s was done", r.Call, c)
			case o.isGivenUp(c) && !hasSuccess && !o.took(r.Call, "retry"):
				return o.Violation("T4/call-after-given-up-call", "the %s was sent unasked, although the %s was given up", r.Call, c)
			}
		}
	}
	return nil
}

// mayProvide reports whether a call of e may build on the call of x at the named destination. Unlike a prerequisite, x
// may have arrived late.
func (o *Order) mayProvide(x, e *Event, name string) bool {
	if o.Project.Destination(name).Receives(e.Type) {
		return x == e
	}
	return x.Version <= e.Version && o.createOf(x) == o.createOf(e) && x.Undoing == 0
}

func (o *Order) succeededBefore(c story.Call, m Moment) bool {
	return slices.ContainsFunc(o.Ledger, func(r *Record) bool {
		return r.Call == c && (r.State == Done || r.Reversed) && r.Ended.Before(m)
	})
}

// checkEventOrder checks G8. An extra create is exempt, because it is sent only when an operator says so.
func (o *Order) checkEventOrder(r Request) *Violation {
	e := o.Event(r.Event)
	for _, other := range o.Events {
		c := o.call(other, r.At)
		if !o.firstSent(c).Before(r.Sent) || e.WasExtra || other.WasExtra {
			continue
		}
		if other.Version > e.Version && o.succeededBefore(c, r.Sent) {
			return o.Violation("G8/earlier-event-sent-later", "the %s was sent after the %s", r.Call, c)
		}
		isAwaited := other.Undoing == 0 && !o.took(c, "skip") && !o.file(c).IsNotice()
		if other.Version < e.Version && isAwaited && o.Latest(c, Pending) != nil {
			return o.Violation("G8/overtakes-pending-call", "the %s was sent while the %s was pending", r.Call, c)
		}
	}
	return nil
}

// checkUndoOrder checks G7, and that a step which depends on an earlier event is undone first.
func (o *Order) checkUndoOrder(r Request) *Violation {
	undone := r.Opposite()
	for _, later := range o.Ledger {
		if later.Call == undone || !o.awaitedUndo(later, r.Sent) {
			continue
		}
		sameEvent := later.Event == r.Event
		completedLater := o.Confirmed[undone].Before(o.Confirmed[later.Call])
		switch {
		// If the API has reversed the record that the later call has read, this undo is for its
		// replacement, which came after that call.
		case !sameEvent && later.Parent != nil && later.Parent.Call == undone && later.Parent.State == Done:
			return o.Violation("L/undone-before-follow-up", "the %s was sent while the %s built on it", r.Call, later.Call)
		case !sameEvent || !completedLater:
		case slices.Contains(o.file(later.Call).Dependencies(), r.At):
			return o.Violation("G7/undone-before-dependent", "the %s was sent while the %s was in effect", r.Call, later.Call)
		case o.wasSmoothSince(0) && len(o.Actions) == 0:
			return o.Violation("G7/not-in-reverse", "the %s was sent while the later %s was in effect", r.Call, later.Call)
		}
	}
	return nil
}

// awaitedUndo reports whether a call was in effect at a moment, and other undos had to wait for its own.
func (o *Order) awaitedUndo(r *Record, m Moment) bool {
	d := o.file(r.Call)
	switch {
	case r.Undo, r.State != Done, r.Reversed, !r.Ended.Before(m), !d.HasUndo():
		return false
	case r.WasPending && d.Abort == "undo_later", o.took(r.Call, "skip"), o.took(r.Opposite(), "skip"):
		return false
	}
	return !o.succeededBefore(r.Opposite(), m)
}

// checkOnce checks T3. Repeats need no attention here, because they must not cause any call.
func (o *Order) checkOnce(r *Record) *Violation {
	switch {
	case r.Undo || r.State != Done:
		return nil
	case o.Latest(r.Call, Done) != r:
		return o.Violation("T3/took-effect-twice", "the %s took effect twice", r.Call)
	case len(o.undosOf(r)) > 1:
		return o.Violation("T3/undone-twice", "the %s was undone twice", r.Call)
	}
	return nil
}

// checkParent checks that the record which a request has named was in effect when the API processed that
// request (T4). For example, a capture must not name an authorization that has been voided.
func (o *Order) checkParent(r *Record) *Violation {
	parent := r.Parent
	if parent == nil {
		return nil
	}
	for _, undo := range o.Ledger {
		// Ebb cannot keep an operator from undoing a record that a request in doubt already names (G4).
		isOvertaken := o.firstSent(r.Call).Before(undo.Began) && (o.took(undo.Call, "manual") || o.outlivesOperatorUndo(r.Call, undo.Began))
		if slices.Contains(undo.Undoes, parent) && undo.State != Declined && undo.Began < r.Began && !isOvertaken {
			return o.Violation("T4/names-undone-record", "the %s names the %s, which was undone", r.Call, parent.Call)
		}
	}

	// Ebb goes by a success that the API has reversed, until an operator accepts the failure. A request that
	// was first sent before that does not change (G4).
	mayStillCount := o.isUnacceptedReversal(parent, o.firstSent(r.Call))
	hadSucceeded := parent.State == Done && parent.Ended.Before(r.Began)
	if !hadSucceeded && !mayStillCount {
		return o.Violation("T4/names-record-without-effect", "the %s names the %s, which had no effect", r.Call, parent.Call)
	}
	return nil
}

// mayPassUndo reports whether a create need not wait for the undos of another, because its version is not greater.
//
// The service has then reused a version, so the create may sort first, and an event waits only for
// earlier ones.
func mayPassUndo(create, undone *Event) bool {
	return undone.Undoing != 0 && create.Undoing == 0 && create.Version <= undone.Version
}

// checkOneCreate checks that at most one create is in effect, unless the operator has brought that about.
//
// An operator does so by sending a second create, or by making its call manually.
func (o *Order) checkOneCreate() *Violation {
	if o.Project.Source.NoLifecycle {
		return nil
	}
	effects := filter(o.effects(), func(r *Record) bool {
		e := o.Event(r.Event)
		isSecond := e.WasExtra && o.actedOn(e) || o.took(r.Call, "manual")
		return e.Type == story.Placed && !isSecond && !o.wasReversed(r.Call) && o.awaitedUndo(r, r.Ended+1)
	})
	for _, r := range effects {
		first := o.Event(effects[0].Event)
		other := o.Event(r.Event)
		if other != first && !mayPassUndo(first, other) && !mayPassUndo(other, first) {
			return o.Violation("L/two-creates-in-effect", "the %s and the %s are both in effect", effects[0].Call, r.Call)
		}
	}
	return nil
}

// outlivesOperatorUndo reports whether a call has no undo, and its event still stood at a moment although an operator
// had undone its create.
//
// The event is a pivot event that is still owed. Stopping the call would take undoing that event,
// so a late email would write off a capture.
func (o *Order) outlivesOperatorUndo(c story.Call, m Moment) bool {
	e := o.Event(c.Event)
	create := o.createOf(e)
	return create != nil && o.wasCompensatedByOperator(create) && !e.Undoing.Before(m) && !o.file(c).HasUndo()
}
