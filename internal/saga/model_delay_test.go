package saga_test

import (
	"errors"
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// In the model, every delay ends at the deadline.

func (b *bounds) hasDelay() bool { return slices.Contains(b.delayed[:], true) }

func (w *world) planned(d int) saga.Planned {
	p := saga.Planned{Dest: destNames[d], SpecVersion: 1, Rules: &w.rules[d]}
	if w.b.delayed[d] {
		p.NotBefore = deadline
	}
	return p
}

// claimOrSleep claims a step as the store does, and reports whether its worker may make a call.
func (w *world) claimOrSleep(m action) bool {
	id := eventID(int(m.e))
	dest := destNames[m.d]
	_, err := w.agg.Claim(w.env(), id, dest, directions[m.dir], "w", w.now)
	switch {
	case !errors.Is(err, saga.ErrEarly):
	case w.b.skip[m.e][m.d]:
		w.agg.RecordUnsent(w.env(), id, dest, saga.Result{Outcome: saga.OutcomeSkipped})
	default:
		w.agg.Sleep(w.env(), id, dest)
	}
	return w.applied(err, saga.ErrNotClaimable, saga.ErrEarly)
}

// isBeforeItsTime reports whether calls to d are still delayed. A retry may have been an operator's SendNow.
func (w *world) isBeforeItsTime(d int) bool { return w.b.delayed[d] && !w.overdue && w.retries == 0 }

// waitsForDelay reports whether the call of event e to d is delayed, or runs after one that is certain to be.
func (w *world) waitsForDelay(e, d int) bool {
	return w.isBeforeItsTime(d) || slices.ContainsFunc(w.b.plans[e], func(earlier int) bool {
		t := w.step(e, earlier, do)
		return w.isBeforeItsTime(earlier) && t != nil && t.Asleep && w.comesAfter(e, d, earlier)
	})
}

// checkDelays checks that a call which waits for a delay is neither made nor doubted, and that no cancel waits for it.
func (w *world) checkDelays(s *saga.Saga) {
	e := eventIndex(s)
	if w.b.timelyCancel && s.Kept() && w.resolutions == 0 {
		w.violate("e%d was canceled in time, but is kept without an operator", e+1)
	}
	for _, d := range w.b.plans[e] {
		t := stepOf(s, d, do)
		if t == nil {
			continue
		}
		if t.Asleep && (t.State != saga.Ready || t.Due != t.NotBefore) {
			w.violate("%s is asleep, but does not wait for its time", undoUnit{e, d})
		}
		// An overdue step no longer excuses the pivot of another event.
		excusesPivot := !w.overdue || slices.ContainsFunc(s.Steps, func(t *saga.Step) bool { return t.Rules.Pivot })
		if t.Asleep && excusesPivot && w.agg.HasUndecidedCancel() && !w.hasAwakeStep() {
			w.violate("the cancel waits for %s, which is asleep", undoUnit{e, d})
		}
		if !w.waitsForDelay(e, d) {
			continue
		}
		switch {
		case t.State == saga.Calling:
			w.violate("%s is sent before its time", undoUnit{e, d})
		case t.InDoubt():
			w.violate("%s is in doubt before its time", undoUnit{e, d})
		case t.Asleep && w.b.skip[e][d]:
			w.violate("%s sleeps, although it has nothing to send", undoUnit{e, d})
		}
	}
}

// hasAwakeStep reports whether a worker or an operator has something to do other than to wake a step.
func (w *world) hasAwakeStep() bool {
	isAwake := func(t *saga.Step) bool {
		return !t.State.Terminal() && t.State != saga.Waiting && (!t.Asleep || t.InDoubt())
	}
	hasWork := func(s *saga.Saga) bool { return s.State == saga.Failing || slices.ContainsFunc(s.Steps, isAwake) }
	return slices.ContainsFunc(w.agg.Sagas, hasWork)
}

// Flags in the encoding of a step's times.
const (
	flagDelayed = 1 << iota
	flagAsleep
	flagSentAfterLoss
	flagRedone
)

func (w *world) encodeTimes(t *saga.Step) byte {
	return bit(t.NotBefore == deadline, 0) | bit(t.Asleep, 1) | bit(t.SentAfterLoss, 2) | bit(t.RedoneAt != 0, 3)
}

func decodeTimes(in byte, t *saga.Step) {
	if in&flagDelayed != 0 {
		t.NotBefore = deadline
	}
	if in&flagAsleep != 0 {
		t.Asleep = true
		t.Due = deadline
	}
	if in&flagRedone != 0 {
		t.RedoneAt = early
	}
	t.SentAfterLoss = in&flagSentAfterLoss != 0
}
