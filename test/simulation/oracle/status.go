package oracle

import (
	"cmp"
	"slices"

	"github.com/ebbline/ebb/test/simulation/story"
)

// checkStatus checks that the order's status is true of its events and of the ledger.
func (o *Order) checkStatus() *Violation {
	for _, e := range o.Events {
		isOpen := e.Shown.State != "" && !e.Shown.IsDone() && !e.Shown.IsUndone()
		if e.Shown.RequiresAction && o.Status != "needs-action" || isOpen && o.HasEnded() {
			return o.Violation("G9/status-hides-open-event", "the order is %s, but event %d has not ended", o.Status, e.Number)
		}
	}
	switch o.Status {
	case "undone":
		return o.checkUndoneOrder()
	case "completed":
		return cmp.Or(o.checkNothingGivenUp(), o.checkCompletedOrder(), first(o.Events, o.checkIgnoredRow))
	case "change-undone":
		return cmp.Or(o.checkNothingGivenUp(), o.checkChangeUndone())
	case "partly-completed":
		if !o.tookAny("skip") {
			return o.Violation("T2/partly-completed-without-skip", "nobody has given up on a call")
		}
	case "partly-undone":
		return o.checkPartlyUndone()
	}
	return nil
}

func (o *Order) checkUndoneOrder() *Violation {
	for _, r := range o.leftovers() {
		e := o.Event(r.Event)
		if o.InFlight == 0 && !o.isCancel(e) {
			return o.Violation("T1/undone-order-has-effect/"+o.circumstanceOf(e), "the order is undone, but the %s is %s", r.Call, r.State)
		}
	}
	return nil
}

// circumstanceOf says where an event stands in its order, so that different faults get different signatures.
func (o *Order) circumstanceOf(e *Event) string {
	create := o.createOf(e)
	switch {
	case create == nil:
		return "before-create"
	case create.Undoing == 0:
		return "other-lifecycle"
	case slices.ContainsFunc(o.cancels(), func(c *Event) bool { return c.Version == e.Version }):
		return "version-of-cancel"
	case o.actedOn(e):
		return "after-action"
	}
	return "undone-lifecycle"
}

func (o *Order) checkNothingGivenUp() *Violation {
	for _, e := range o.Events {
		if e.Shown.State == "PARTIALLY_COMPLETED" || e.Shown.State == "PARTIALLY_COMPENSATED" {
			return o.Violation("T2/status-hides-given-up-call", "the order is %s, but event %d is %s", o.Status, e.Number, e.Shown.State)
		}
	}
	return nil
}

func (o *Order) checkCompletedOrder() *Violation {
	for _, e := range o.undoneChanges() {
		create := o.createOf(e)
		isCurrent := create != nil && create.Undoing == 0 && e.Shown.Kind == "change"
		if !isCurrent || !wasRejected(e) && o.mayBeCanceled(e) {
			continue
		}
		if !wasRejected(e) && o.wasCompensatedByOperator(e) {
			return o.Violation("T2/status-hides-undone-change", "the order is completed, but an operator has undone event %d", e.Number)
		}
		if !o.hasCompletedFrom(e.Type, e.Version) {
			return o.Violation("T2/status-hides-rejected-change", "the order is completed, but event %d was rejected", e.Number)
		}
	}
	return nil
}

// checkIgnoredRow checks that a completed order has the calls for a row that Ebb has ignored under once. Any row of
// that type may have made them.
func (o *Order) checkIgnoredRow(e *Event) *Violation {
	if e.Shown.Kind != "repeat" || o.Project.Source.UniqueBy[e.Type] != "once" || e.Type == story.Placed || o.isCancel(e) {
		return nil
	}
	create := o.createOf(e)
	if create == nil || create.Undoing != 0 {
		return nil
	}
	for _, d := range o.Project.Receivers(e.Type) {
		accountsForCall := func(x *Event) bool {
			c := o.call(x, d.Name)
			return x.Type == e.Type && (o.isInEffect(c) || o.isExcused(c) || o.actedOn(x))
		}
		if !slices.ContainsFunc(o.Events, accountsForCall) {
			return o.Violation("T2/repeat-hides-missing-call", "the order is completed, but %s has nothing for event %d", d.Name, e.Number)
		}
	}
	return nil
}

func (o *Order) checkChangeUndone() *Violation {
	undone := o.undoneChanges()
	current := filter(undone, func(e *Event) bool {
		return !wasRejected(e) && o.mayBeUndoneByOperator(e) || !o.hasCompletedFrom(e.Type, e.Version+1)
	})
	switch {
	case len(undone) == 0:
		return o.Violation("T2/change-undone-without-cause", "no change was rejected, or undone by an operator")
	case len(current) == 0:
		return o.Violation("T2/change-undone-never-ends", "a later event has made up for event %d", undone[0].Number)
	}
	for _, e := range current {
		if o.followsUndoneCreate(e) && o.firstSent(o.call(e, e.Shown.RejectedBy)) == 0 { // the rejection was its create's
			continue
		}
		// The order does not need an extra create, so undoing one writes nothing off.
		if d := o.Project.Destination(e.Shown.RejectedBy); d != nil && d.OnRejected == "park" && e.Shown.Kind != "extra_create" {
			return o.Violation("T2/write-off-reads-change-undone", "the debt of event %d was written off", e.Number)
		}
	}
	return nil
}

func (o *Order) undoneChanges() []*Event {
	return filter(o.Events, func(e *Event) bool {
		mayBeWithdrawn := e.Shown.Kind == "change" && o.mayBeUndoneByOperator(e)
		return e.Shown.IsUndone() && e.Shown.Kind != "create" && (wasRejected(e) || mayBeWithdrawn || o.wasOrphaned(e))
	})
}

func wasRejected(e *Event) bool { return e.Shown.RejectedBy != "" || e.Shown.TimedOut }

// wasOrphaned reports whether a change was undone although its create stands, and another create may have been the cause.
func (o *Order) wasOrphaned(e *Event) bool {
	stands := func(c *Event) bool { return c.Shown.Kind == "create" && c.Undoing == 0 && c.Version <= e.Version }
	return e.Shown.Kind == "change" && o.followsUndoneCreate(e) && slices.ContainsFunc(o.Events, stands)
}

// followsUndoneCreate reports whether e is a later event that may have been undone with a create.
func (o *Order) followsUndoneCreate(e *Event) bool {
	mayBeCause := func(c *Event) bool { return c.Shown.Kind == "create" && c.Undoing != 0 && c.Version <= e.Version }
	return e.Shown.Kind != "create" && slices.ContainsFunc(o.Events, mayBeCause)
}

// checkPartlyUndone checks that something remains, and that it is not simply the order's latest
// attempt. The status needs no skip, because it is also true of an order with a call that has
// outlived its create.
func (o *Order) checkPartlyUndone() *Violation {
	if o.tookAny("skip") {
		return nil
	}
	if len(o.leftovers()) == 0 {
		return o.Violation("T1/partly-undone-without-effect", "nothing is in effect, and nobody has skipped a step")
	}
	for _, e := range o.Events {
		mayReplaceIt := func(c *Event) bool { return c != e && c.Shown.Kind == "create" && c.Version >= e.Version }
		isLatestAttempt := e.Type == story.Placed && o.counts(e) && !slices.ContainsFunc(o.Events, mayReplaceIt)
		if isLatestAttempt && e.Shown.IsDone() && !o.mayBeCanceled(e) {
			return o.Violation("T2/live-order-reads-partly-undone", "event %d has created the order, and no cancel covers it", e.Number)
		}
	}
	return nil
}

// hasCompletedFrom reports whether an event of a type, with at least the given version, has completed.
func (o *Order) hasCompletedFrom(eventType string, version int64) bool {
	return slices.ContainsFunc(o.Events, func(e *Event) bool {
		return e.Type == eventType && e.Version >= version && e.Shown.State == "COMPLETED" && o.counts(e)
	})
}

// CheckCalm checks the promises that hold once the APIs have answered and all deadlines have passed.
func (o *Order) CheckCalm() *Violation {
	switch {
	case o.IsBusy():
		return o.Violation("T7/order-never-ends", "the order is still %s", o.Status)
	case o.HasEnded():
		return cmp.Or(first(o.cancels(), o.checkCancelEnded), first(o.Events, o.checkStored))
	case o.wasSmoothSince(0) && len(o.Actions) == 0 && !o.hasReversal() && o.isCareful():
		return o.Violation("T7/careful-order-needs-action", "the order needs action, although nothing went wrong")
	}
	return nil
}

func (o *Order) checkStored(e *Event) *Violation {
	if e.Shown.State == "" && o.counts(e) && len(o.Project.Receivers(e.Type)) > 0 {
		return o.Violation("G14/event-vanished", "event %d has neither a saga nor a dead letter", e.Number)
	}
	return nil
}

// checkCancelEnded checks that each create which a cancel covers was undone or kept (T8).
func (o *Order) checkCancelEnded(cancel *Event) *Violation {
	for _, e := range o.Events {
		if e.Shown.Kind == "create" && o.covers(cancel, e) && !e.Shown.IsUndone() && !e.Shown.Kept {
			return o.Violation("T8/cancel-ignored", "event %d is neither undone nor kept after event %d", e.Number, cancel.Number)
		}
		if e.Shown.Kept && o.covers(cancel, e) && !o.tookAny("keep") && o.beatsEveryPivot(cancel) {
			return o.Violation("T8/timely-cancel-kept", "event %d was canceled in time, but was kept without asking", e.Number)
		}
	}
	return nil
}

// covers reports whether a cancel follows a create, and applies to it.
func (o *Order) covers(cancel, create *Event) bool {
	covered := cancel.Version
	rules := o.Project.Source.UniqueBy
	for _, e := range o.Events {
		namesAttempt := rules[story.Placed] == story.ByRef && rules[story.Canceled] == story.ByRef
		if namesAttempt && e.Type == story.Placed && e.Ref == cancel.Ref {
			covered = min(covered, e.Version)
		}
	}
	return create.Version <= covered && create.Written < cancel.Written
}

// hasQuestionableOwedCall reports whether a cancel asks about an owed call of a later event, even if nothing fails. Either
// the call is still delayed, or it runs after a call that it does not read, like store credit. See docs/limits.md.
func (o *Order) hasQuestionableOwedCall(e *Event) bool {
	return slices.ContainsFunc(o.Project.Receivers(e.Type), func(d story.Destination) bool {
		isOwed := d.OnRejected == "park" && !d.HasUndo()
		return isOwed && (d.Delay != "" || d.After != "" && d.After != d.From)
	})
}

// isCareful reports whether the service has written one create, and then only events that the files provide for.
func (o *Order) isCareful() bool {
	hasPivot := slices.ContainsFunc(o.Project.Destinations, func(d story.Destination) bool { return d.Pivot != "" })
	// Under once, a later create counts if checkRuleOnce lets Ebb ask about it, and no cancel has answered that question.
	isOpenAttempt := func(e *Event) bool { return e.isAttempt() && !o.mayBeCanceled(e) }
	events := filter(o.Events, func(e *Event) bool { return !o.matchesEarlierRow(e) || isOpenAttempt(e) })
	for i, e := range events {
		switch {
		case e.Lacks != "", e.lacksTime(), e.Unwanted != "", (e.Type == story.Placed) != (i == 0):
			return false
		case i > 0 && e.Version <= events[i-1].Version:
			return false
		case o.isCancel(e) && (i < len(events)-1 || hasPivot && !o.Project.Source.KeepAfterPivot):
			return false
		// The cancel may have been in time, so Ebb asks an operator whatever the policy.
		case o.isCancel(e) && hasPivot && o.hasDelayedCallAfter(e):
			return false
		case o.isCancel(e) && slices.ContainsFunc(events[1:], o.hasQuestionableOwedCall):
			return false
		}
		for _, d := range o.Project.Receivers(e.Type) {
			if d.From != "" && len(o.prerequisites(e, d.From)) == 0 {
				return false
			}
		}
	}
	return true
}
