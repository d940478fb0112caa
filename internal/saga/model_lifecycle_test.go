package saga_test

import (
	"math"
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// startCanceled starts the sagas that the cancel covers, as a consumer without steps does.
func (w *world) startCanceled() {
	for e := range w.b.plans {
		if w.b.spansEvents && version(e) < w.b.cancel {
			w.agg.Ingest(w.env(), w.event(e), w.plan[e][0], "", deadline)
		}
	}
}

// checkpointedKinds returns the repeats and extra creates whose checkpoints the topics hold. They precede any later result.
func (w *world) checkpointedKinds(level uint8) []*saga.Saga {
	if level == publishedNone {
		return nil
	}
	return slices.DeleteFunc(w.agg.Clone().Sagas, func(s *saga.Saga) bool { return s.Kind != saga.Repeat && s.Kind != saga.ExtraCreate })
}

// isForward reports whether s is running or completed, and not a repeat.
func isForward(s *saga.Saga) bool {
	return s != nil && s.Kind != saga.Repeat && (s.State == saga.Running || s.State == saga.Completed)
}

// lifecycleOf returns the range of events that share a lifecycle with e.
func (w *world) lifecycleOf(e int) (first, end int) {
	begins := func(x int) bool { return w.saga(x) != nil && w.saga(x).Kind == saga.Create }
	first = e
	for first > 0 && !begins(first) {
		first--
	}
	end = e + 1
	for end < len(w.b.plans) && !begins(end) {
		end++
	}
	return first, end
}

// cancelScopeOf is like lifecycleOf, but keeps a create together with the second attempts that wait for it.
func (w *world) cancelScopeOf(e int) (first, end int) {
	first, end = w.lifecycleOf(e)
	for first > 0 && w.isSecondAttempt(first) {
		first, _ = w.lifecycleOf(first - 1)
	}
	for end < len(w.b.plans) && w.isSecondAttempt(end) {
		_, end = w.lifecycleOf(end)
	}
	return first, end
}

// isSecondAttempt reports whether create e has made no call, and follows a live create without a cancel in between.
func (w *world) isSecondAttempt(e int) bool {
	s := w.saga(e)
	started := slices.ContainsFunc(s.Steps, func(t *saga.Step) bool { return t.Epoch > 0 || t.State == saga.Succeeded })
	return s.State == saga.Running && !started && slices.ContainsFunc(w.agg.Sagas, func(c *saga.Saga) bool {
		return c.Kind == saga.Create && isForward(c) && c.Version < s.Version && w.cancels(c) == w.cancels(s)
	})
}

// hasPivotEvent reports whether a pivot event below the given version shares its cancel scope with event e.
func (w *world) hasPivotEvent(e int, below int64) bool {
	first, end := w.cancelScopeOf(e)
	for x := first; x < end && version(x) < below; x++ {
		s := w.saga(x)
		if s != nil && w.isPivotEvent(s) {
			return true
		}
	}
	return false
}

func (w *world) isPivotEvent(s *saga.Saga) bool {
	return w.isLaterPivotEvent(s) || s.Kind != saga.Repeat && hasPivot(s, func(t *saga.Step) bool { return t.Rules.PivotEvent })
}

// isLaterPivotEvent reports whether a file that was added after the event of s makes it a pivot event.
func (w *world) isLaterPivotEvent(s *saga.Saga) bool {
	return s.Kind == saga.Change && len(w.b.policy.PivotEvents) > 0
}

// isLive reports whether the API has the effect of event e at destination d.
func (w *world) isLive(e, d int) bool { return w.effect[e][d] == applied && w.undid[e][d] == 0 }

// earlierNames returns the destinations that the step of event e at d depends on outside its plan.
func (w *world) earlierNames(e, d int) []int {
	var out []int
	for _, name := range w.rules[d].After {
		if w.step(e, destIndex(name), do) == nil {
			out = append(out, destIndex(name))
		}
	}
	return out
}

// latestLive returns the last event before e in its lifecycle whose effect the API has at d, or -1.
func (w *world) latestLive(e, d int) int {
	first, _ := w.lifecycleOf(e)
	for x := e - 1; x >= first; x-- {
		switch {
		case w.step(x, d, do) == nil, w.step(x, d, do).UndoByKey, undoesLater(w.saga(x), w.step(x, d, do)): // no response is known
		case w.skipped[x][d][undo] && w.step(x, d, undo).State == saga.Skipped:
			if !w.step(x, d, undo).EffectCertain { // Ebb cannot know whether it remains, and must read nothing
				return -1
			}
			return x
		case w.isLive(x, d) && w.step(x, d, do).State != saga.Skipped && !w.resultUnknown(x, d):
			return x
		}
	}
	return -1
}

// delaysLaterEvent reports whether the earlier saga x has a step that step t of s must wait for, at any
// destination.
func (w *world) delaysLaterEvent(x, s *saga.Saga, t *saga.Step) bool {
	if awaitsResend(x, t) {
		return true
	}
	names := w.earlierNames(eventIndex(s), destIndex(t.Dest))
	return isForward(x) && (t.Rules.Pivot || len(names) > 0) && slices.ContainsFunc(x.Steps, func(earlier *saga.Step) bool {
		return w.holds(earlier) && (!earlier.Rules.IgnoreRejections || slices.Contains(names, destIndex(earlier.Dest)))
	})
}

// delaysCreate reports whether a later create must wait for saga x, because x may still decide whether
// the earlier create is compensated.
func (w *world) delaysCreate(x *saga.Saga) bool {
	return isForward(x) && (x.Kind == saga.Create && x.State == saga.Running || w.cancels(x))
}

// checkEarlierEvents returns the rule that a claim would violate by overtaking an earlier event, or by
// reading anything but the API's latest effect.
func (w *world) checkEarlierEvents(s *saga.Saga, me undoUnit) string {
	for _, x := range w.agg.Sagas {
		if x.Version < s.Version && w.delaysLaterEvent(x, s, stepOf(s, me.d, do)) {
			return me.String() + " is claimed while an earlier event is unfinished"
		}
	}
	if !w.b.spansEvents || w.loss == lossHappened {
		return ""
	}
	for _, d := range w.earlierNames(me.e, me.d) {
		read := -1
		if from, _, _ := w.agg.EarlierSuccess(s, destName(d)); from != nil {
			read = eventIndex(from)
		}
		if read != w.latestLive(me.e, d) {
			return me.String() + " does not read the latest effect at " + destName(d)
		}
	}
	return ""
}

// checkFoundation checks that a pivot takes effect only while the effects of its create stand.
func (w *world) checkFoundation(e, d int) {
	if !w.b.spansEvents || !w.rules[d].Pivot || w.compensations > 0 || !isForward(w.saga(e)) {
		return
	}
	first, _ := w.lifecycleOf(e)
	if first == e || !isForward(w.saga(first)) || w.loss == lossHappened && w.saga(first).State == saga.Running {
		return // after a loss, the request may be from a history in which that create was a repeat
	}
	for _, x := range w.b.plans[first] {
		if !w.isLive(first, x) && !w.rules[x].IgnoreRejections && w.step(first, x, do).State != saga.Skipped {
			w.violate("pivot %s was done without %s", undoUnit{e, d}, undoUnit{first, x})
		}
	}
}

// checkUndoAllowed checks that an undo follows a pivot only by an operator's decision, and that no effect
// which builds on the undone one remains.
func (w *world) checkUndoAllowed(e, d int) {
	if !w.b.spansEvents {
		return
	}
	if w.saga(e).CancelLimit != 0 && w.compensations == 0 && w.hasPivotEvent(e, w.b.cancel) && !w.followsRejectedCreate(w.saga(e)) {
		w.violate("%s was undone by a cancel that follows a pivot event, without a decision", undoUnit{e, d})
	}
	_, end := w.lifecycleOf(e)
	for x := e; x < end; x++ {
		for _, y := range w.b.plans[x] {
			// An operator may settle a shipment while an undo from the lost period is still in flight.
			isRecordedLate := w.loss == lossHappened && w.resolutions > 0 && w.saga(x) != nil && w.saga(x).OutlivesCreate
			if !w.isLive(x, y) || w.skippedByOperator(x, y) || isRecordedLate {
				continue
			}
			// A pivot that lost to a rejection protects nothing. One that timed out still protects the earlier events.
			hasLost := w.rejected(w.saga(x)) && (x == e || !w.saga(x).TimedOut)
			if w.rules[y].IsPivot() && w.compensations == 0 && !hasLost {
				w.violate("%s was undone after pivot %s, without a decision", undoUnit{e, d}, undoUnit{x, y})
			}
			wasFirst := w.step(x, y, do).Seq != 0 && w.step(x, y, do).Seq < w.step(e, d, do).Seq // e was sent later by an operator
			if slices.Contains(w.earlierNames(x, y), d) && w.latestLive(x, d) == e && w.undoMode(x, y) != saga.UndoNone && !wasFirst {
				w.violate("%s was undone before %s, which builds on it", undoUnit{e, d}, undoUnit{x, y})
			}
		}
	}
}

// checkOneLiveCreate checks that no earlier create has an effect when that of create e begins.
func (w *world) checkOneLiveCreate(e int) {
	for x := range e {
		if w.b.kinds[x] != saga.Create || w.saga(x).Kind != saga.Create {
			continue
		}
		for _, d := range w.b.plans[x] {
			stays := w.undoMode(x, d) == saga.UndoNone && !isForward(w.saga(x))
			if w.isLive(x, d) && !w.skippedByOperator(x, d) && !stays && !w.mayBeUndoneLater(x, d) {
				w.violate("creates e%d and e%d are both live", x+1, e+1)
			}
		}
	}
}

// checkNewExtraCreates checks that a create is given up only beside a live one, and not while that one may still
// fail and leave the customer with no attempt.
func (w *world) checkNewExtraCreates(m action) {
	for _, s := range w.agg.Sagas {
		if s.Kind != saga.ExtraCreate || w.was[eventIndex(s)].extra || m.kind == actCompensate {
			continue
		}
		stands := func(c *saga.Saga) bool {
			return c.Kind == saga.Create && isForward(c) && (c.State == saga.Completed || c.Version > s.Version || w.cancels(c))
		}
		if !slices.ContainsFunc(w.agg.Sagas, stands) {
			w.violate("e%d is an extra create, although no other create stands", eventIndex(s)+1)
		}
	}
}

// checkCreateAfterCancel checks that a create which follows the cancel is never taken for a duplicate of
// one that precedes it.
func (w *world) checkCreateAfterCancel(s *saga.Saga) {
	first, _ := w.lifecycleOf(eventIndex(s))
	if s.Kind != saga.ExtraCreate || !isForward(s) || !w.canceled || !w.cancels(w.saga(first)) || w.cancels(s) {
		return
	}
	if slices.ContainsFunc(s.Steps, func(t *saga.Step) bool { return (t.Superseded || t.SetAside) && t.State == saga.Parked }) {
		w.violate("e%d follows the cancel, but counts as a duplicate", eventIndex(s)+1)
	}
}

// checkProtected checks that a canceled saga stands only because of a pivot, and that the cancel has
// exactly one decision once that pivot has succeeded.
func (w *world) checkProtected(s *saga.Saga) {
	first, end := w.cancelScopeOf(eventIndex(s))
	past := w.hasPivotEvent(eventIndex(s), math.MaxInt64)
	awaited := slices.ContainsFunc(w.agg.Sagas, func(x *saga.Saga) bool {
		if x.TimedOut && x.State.BeingCompensated() {
			return w.cancels(x) && hasPivot(x, func(t *saga.Step) bool { return t.InDoubt() || t.State == saga.Succeeded })
		}
		return isForward(x) && w.cancels(x) && hasPivot(x, func(t *saga.Step) bool { return t.InDoubt() || t.State == saga.Calling })
	})
	decisions := 0
	for e := first; e < end; e++ {
		x := w.saga(e)
		if !isForward(x) {
			continue
		}
		past = past || w.past(x)
		if !w.cancels(x) { // the cancel was read late
			awaited = awaited || hasPivot(x, func(t *saga.Step) bool { return t.Epoch > 0 && (t.InDoubt() || t.State == saga.Calling) })
			continue
		}
		awaited = awaited || x.Kind != saga.Create && hasPivot(x, w.holds)
		if x.PivotCancelLimit == w.b.cancel {
			decisions++
		}
	}
	switch {
	case past && decisions != 1:
		w.violate("e%d was canceled after a pivot, with %d decisions", eventIndex(s)+1, decisions)
	case !past && !awaited && (decisions == 0 || w.compensations+w.resends+w.redos == 0):
		w.violate("e%d is canceled and %s", eventIndex(s)+1, s.State)
	}
}

func hasPivot(s *saga.Saga, matches func(*saga.Step) bool) bool {
	return slices.ContainsFunc(s.Steps, func(t *saga.Step) bool { return t.Dir == saga.Do && t.Rules.IsPivot() && matches(t) })
}

// checkPivotRan checks that the cancel does not stop the pivot of a change that precedes it, however slow
// the pivot's consumer is.
func (w *world) checkPivotRan(s *saga.Saga) {
	if !w.b.spansEvents || s.Kind != saga.Change || s.CancelLimit == 0 || !w.cancels(s) || w.compensations > 0 || w.loss == lossHappened {
		return
	}
	first, _ := w.lifecycleOf(eventIndex(s))
	for _, t := range s.Steps {
		if t.Dir == saga.Do && t.Rules.IsPivot() && t.State == saga.Abandoned && !w.rejected(w.saga(first)) {
			w.violate("the cancel overtook pivot %s", undoUnit{eventIndex(s), destIndex(t.Dest)})
		}
	}
}

// followsRejectedCreate reports whether a restore has taken the rejection of the saga's create for the
// effect of a later cancel.
func (w *world) followsRejectedCreate(s *saga.Saga) bool {
	first, _ := w.lifecycleOf(eventIndex(s))
	return w.loss == lossHappened && w.saga(first) != nil && w.rejected(w.saga(first))
}

// followsOperatorCompensation reports whether s depends on an earlier event, and an operator compensated one.
func (w *world) followsOperatorCompensation(s *saga.Saga) bool {
	e := eventIndex(s)
	depends := slices.ContainsFunc(w.b.plans[e], func(d int) bool { return len(w.earlierNames(e, d)) > 0 })
	return depends && slices.Contains(w.compensated[:e], true)
}

// checkPivotEvent checks that a cancel compensates nothing that a known pivot event protects, even if that event has
// overtaken the cancel or follows a second attempt.
func (w *world) checkPivotEvent(m action, s *saga.Saga) {
	was := &w.was[eventIndex(s)]
	if m.kind == actCancel && was.protected && was.state != saga.Failing && s.State == saga.Failing {
		w.violate("the cancel compensates e%d despite a pivot event", eventIndex(s)+1)
	}
}

// checkShipmentNotDropped checks that a pivot event is compensated only by a cancel, an operator or its own rejection,
// and never merely along with its create.
func (w *world) checkShipmentNotDropped(s *saga.Saga) {
	if w.isPivotEvent(s) && !isForward(s) && w.compensations == 0 && s.CancelLimit == 0 && !w.rejected(s) {
		w.violate("pivot event e%d was compensated without a decision", eventIndex(s)+1)
	}
}

// checkNotRepeated checks that the API receives nothing for a repeat, or for an event that may be one unless an
// operator has sent it.
func (w *world) checkNotRepeated(e, d int) {
	if w.b.kinds[e] == saga.Repeat || w.b.uncompared[e] && w.retries == 0 {
		w.violate("%s was done although its event may be a repeat", undoUnit{e, d})
	}
}
