package saga_test

import (
	"slices"
	"strconv"

	"github.com/ebbline/ebb/internal/saga"
)

// modelFiles implements saga.Files. Each event has a type of its own, which is its index.
type modelFiles struct{ w *world }

func eventType(e int) string { return strconv.Itoa(e) }

func (f modelFiles) Latest(dest, ofType string) *saga.File {
	for e := range f.w.b.plans {
		if eventType(e) == ofType && f.w.b.planned(e, destIndex(dest)) {
			return &saga.File{Planned: f.w.planned(destIndex(dest))}
		}
	}
	return nil
}

func (modelFiles) Successor(string) *saga.File { return nil }

// replay simulates an operator replaying event e to a destination that is in no plan.
func (w *world) replay(e, d int) {
	if w.step(e, d, do) != nil {
		return
	}
	files := modelFiles{w}
	why := w.whyOutOfOrder(e, d)
	mayBeCanceled := w.mayBeCanceledFirst(e)
	err := w.agg.Replay(w.env(), w.event(e), files.Latest(destNames[d], eventType(e)), files)
	accepted := w.applied(err, saga.ErrAlreadyCompensated, saga.ErrSuperseded, saga.ErrReplayOutOfOrder)
	if accepted && why != "" {
		w.violate("T4: %s is replayed %s", undoUnit{e, d}, why)
	}
	if accepted && mayBeCanceled && w.step(e, d, do).State != saga.Parked {
		w.violate("%s is replayed unasked, although the earlier cancel may have been meant for it", undoUnit{e, d})
	}
}

// mayBeCanceledFirst reports whether event e is a create that has made no call, and follows a
// cancel which precedes every event.
func (w *world) mayBeCanceledFirst(e int) bool {
	if w.b.kinds[e] != saga.Create || !w.canceled || w.b.cancel > version(0) {
		return false
	}
	s := w.saga(e)
	return s == nil || !slices.ContainsFunc(s.Steps, func(t *saga.Step) bool { return t.Epoch > 0 || t.State == saga.Succeeded })
}

// whyOutOfOrder returns why the missed call of event e to d can no longer or not yet run in its
// turn, or "".
func (w *world) whyOutOfOrder(e, d int) string {
	for _, name := range w.rules[d].After {
		earlier := destIndex(name)
		if w.b.planned(e, earlier) && w.step(e, earlier, do) == nil {
			return "before " + undoUnit{e, earlier}.String() + ", which it runs after"
		}
	}
	for _, s := range w.agg.Sagas {
		for _, t := range s.Steps {
			if t.Dir != saga.Do || isNotice(t) || !isForward(s) || eventIndex(s) < e {
				continue
			}
			ahead := undoUnit{eventIndex(s), destIndex(t.Dest)}
			mayBeInEffect := t.State == saga.Succeeded || t.State == saga.Calling || t.InDoubt()
			if ahead.e > e && mayBeInEffect && slices.Contains(t.Rules.After, destNames[d]) {
				return "after " + ahead.String() + ", which runs after it"
			}
			isDecided := mayBeInEffect || t.State == saga.Skipped && t.Epoch > 0
			if isDecided && slices.Contains(t.Rules.ConditionsRead, destNames[d]) {
				return "after the condition of " + ahead.String() + " was tested"
			}
		}
	}
	return ""
}

// In the model, every event is written before any resend or redo.

// whyUnasked returns why an operator must have approved the claim of a step, or "" if none had to,
// or one may have.
func (w *world) whyUnasked(e, d, dir int) string {
	s := w.saga(e)
	t := stepOf(s, d, dir)
	if w.retries > 0 || !isForward(s) || t.Rules.IsNotice() {
		return ""
	}
	isRepeated := dir == undo || t.Seq != 0
	for _, other := range w.agg.Sagas {
		for _, call := range other.Steps {
			p := undoUnit{eventIndex(other), destIndex(call.Dest)}
			if call.Rules.IsNotice() {
				continue
			}
			isInEffect := w.effect[p.e][p.d] == applied && w.undid[p.e][p.d] == 0
			if isRepeated && p.e > e && isInEffect {
				return "after the call " + p.String()
			}
			isRedo := w.redos > 0 && call.Dir == saga.Undo && isForward(other) && call.State != saga.Skipped
			if !isRepeated && p.e < e && isRedo && call.Code != saga.ReasonLaterCalls {
				return "after the redo of " + p.String()
			}
		}
	}
	return ""
}

// awaitsResend reports whether do step t must let the earlier saga x finish a resend first.
func awaitsResend(x *saga.Saga, t *saga.Step) bool {
	hasAttempt := t.InDoubt() && t.Doubt != saga.HistoryInDoubt
	if !isForward(x) || isNotice(t) || t.Seq != 0 || hasAttempt {
		return false
	}
	return slices.ContainsFunc(x.Steps, func(earlier *saga.Step) bool {
		return earlier.Dir == saga.Do && earlier.Seq != 0 && !earlier.State.Terminal() && !isNotice(earlier)
	})
}
