package saga

import (
	"errors"
	"slices"
	"time"
)

// A delay keeps a do step from being sent before Step.NotBefore.
//
// The step becomes READY when its turn comes, like any other. Its first claim then puts it to sleep
// until its time. That claim is the caller's chance to find that the step has nothing to send, in
// which case nothing should wait for it.
//
// Neither a delayed step nor one that waits for it holds up a cancel, even if it is a pivot; see
// hasDuePivot. Nor is either put in doubt by a lost period that ends before its time; see
// stepsUnsentDuring.
//
// Waiting for a delayed pivot could keep a canceled order's money for days, and then make the call
// anyway.
//
// A sleeping step needs no state or loop of its own, because it waits as a retry does. Its first
// claim renders the request and discards it, so a broken template shows while there is still time
// to correct it.

// MaxDelay is how far a step's time may lie after its event, which is about ten years. A later time
// is more likely a placeholder for "never", such as 9999-12-31.
const MaxDelay = 3650 * 24 * time.Hour

// Delay is a destination's rule for the time of its calls. The caller evaluates it. At most one
// field is set.
//
// It is a duration or a path, and not an expression, because the process that stores an event may
// not serve the destination.
type Delay struct {
	// Duration counts from the event's time.
	Duration time.Duration `json:",omitempty"`
	// Path is the JSONPath of a time in the event.
	Path string `json:",omitempty"`
}

// IsZero reports whether there is no delay.
func (d Delay) IsZero() bool { return d == Delay{} }

// Errors that concern delays.
var (
	// ErrEarly is returned by Claim if it is a step's turn, but not yet its time. The caller must
	// then call [Aggregate.Sleep] or [Aggregate.RecordUnsent].
	ErrEarly = errors.New("step must wait for its delay")
	// ErrNoDelay is returned by SendNow unless [Step.CanSendNow] is true.
	ErrNoDelay = errors.New("the call is not scheduled: it has no delay, has already started, or still waits for its turn")
)

// LacksNotBefore reports whether t has a delay whose time is unknown. For example, its event could
// not be decoded when it was planned. The caller must call [Aggregate.SetNotBefore] before the
// first request, or else park the step.
func (t *Step) LacksNotBefore() bool {
	return t.Dir == Do && !t.Rules.Delay.IsZero() && t.NotBefore == 0
}

// SetNotBefore sets the time of a step that lacks one. A time that is already set stays.
func (a *Aggregate) SetNotBefore(id ID, dest string, at Instant) {
	_, t := a.findStep(id, dest, Do)
	if t != nil && t.LacksNotBefore() {
		t.NotBefore = at
	}
}

// Sleep makes a step due at its time, after Claim has returned ErrEarly. That is not an attempt, so
// no limit starts to count.
func (a *Aggregate) Sleep(env Env, id ID, dest string) {
	s, t := a.findStep(id, dest, Do)
	t.Asleep = true
	t.Due = t.NotBefore
	t.FirstAttempt = 0
	t.Requests = 0
	if !t.InDoubt() {
		t.FirstSent = 0
	}
	if t.Outage { // it was retried until its event could be read
		t.Outage = false
		t.Failure = Failure{}
		t.setReason("")
	}
	s.clearDoubtBehind(t)
	a.advance(env)
}

// RecordUnsent applies the result of a step that has no request to send, after Claim has returned
// ErrEarly. r.Outcome must be OutcomeSkipped, OutcomeRejected, OutcomeParked, OutcomeNotSent or
// OutcomeMisconfigured.
func (a *Aggregate) RecordUnsent(env Env, id ID, dest string, r Result) {
	s, t := a.findStep(id, dest, Do)
	t.Epoch++
	t.Attempt++
	t.Requests++
	if t.FirstAttempt == 0 {
		t.FirstAttempt = env.Now
	}
	a.handleCallFailure(env, s, t, r)
	a.advance(env)
}

// CanSendNow reports whether the step is asleep, or is parked because its event has no valid time.
func (t *Step) CanSendNow() bool {
	return t.Asleep || t.State == Parked && t.Code == ReasonInvalidDelay
}

// HasSleepingStep reports whether a step of the saga is asleep.
func (s *Saga) HasSleepingStep() bool {
	return slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.Asleep })
}

// SendNow ends a step's delay. Its result counts as usual, so a rejection compensates the saga.
// SendNow may return ErrNoStep, ErrNoDelay or an error of Retry.
//
// It is separate from Retry, because a step whose path was corrected must sleep after its retry. If
// a second retry sent it, a repeated command would send calls early.
func (a *Aggregate) SendNow(env Env, id ID, dest string) error {
	_, t := a.findStep(id, dest, Do)
	switch {
	case t == nil:
		return ErrNoStep
	case !t.CanSendNow():
		return ErrNoDelay
	}
	if t.State == Parked {
		err := a.Retry(env, id, dest, Do)
		if err != nil {
			return err
		}
	}
	t.NotBefore = env.Now
	t.Asleep = false
	if t.State == Ready {
		t.Due = env.Now
	}
	a.advance(env)
	return nil
}

// CompareCancelTime sets Saga.CanceledBeforePivotDue for the lifecycles that a cancel would have
// stopped, had it been read as soon as it was written. Call it before Cancel or CancelInDoubt, with
// the same limit. It does nothing if writtenAt is zero, which means unknown.
//
// For example, a dinner goes to the kitchen at 18:00, and is canceled at 17:59 while the stream is
// down. Ebb sends the order, and reads the cancel at 18:05. Keeping it unasked would charge a
// customer who canceled in time. But the meal is being cooked, and the service's clock may be
// wrong, so the time never undoes anything by itself.
//
// A saga stores the result of the comparison, and not the cancel's time, because the time of a
// second cancel would hide a timely one.
func (a *Aggregate) CompareCancelTime(limit int64, writtenAt Instant) {
	if writtenAt == 0 {
		return
	}
	for _, scope := range a.cancelScopes() {
		covered := a.coveredBy(scope, limit)
		isUndecided := len(covered) > 0 && covered[0].PivotCancelLimit == 0
		if isUndecided && a.werePivotsDelayedAt(scope, limit, writtenAt) {
			covered[0].CanceledBeforePivotDue = true
		}
	}
}

// werePivotsDelayedAt reports whether the scope has a pivot that was not yet due at the time of a
// cancel, and none that may have come before that cancel.
func (a *Aggregate) werePivotsDelayedAt(scope []*Saga, limit int64, at Instant) bool {
	if slices.ContainsFunc(scope, func(s *Saga) bool { return a.Policy.IsPivotEvent(s) && s.precedesCancel(limit) }) {
		return false
	}
	sagas := forward(scope)
	hasDelayedPivot := false
	for _, s := range sagas {
		for _, t := range s.Steps {
			switch {
			case !t.isPivot() || t.endedWithoutSuccess():
			case s.dueTimeOf(t, sagas) > at:
				hasDelayedPivot = true
			case s.precedesCancel(limit) && (t.Seq != 0 || t.mayTakeEffect()):
				return false
			}
		}
	}
	return hasDelayedPivot
}

// dueTimeOf returns the end of the last delay that a pivot of s has to wait for, or zero if there
// is none. That is its own, or that of a call which precedes it in one of the sagas. A call that
// was skipped has not waited for its time.
func (s *Saga) dueTimeOf(pivot *Step, sagas []*Saga) Instant {
	due := pivot.NotBefore
	for _, e := range sagas {
		for _, t := range e.Steps {
			precedesInEvent := e == s && s.runsAfter(pivot, t)
			precedesEvent := before(e, s) && (!t.Rules.IgnoreRejections || s.runsAfter(pivot, t))
			if (precedesInEvent || precedesEvent) && !t.endedWithoutSuccess() {
				due = max(due, t.NotBefore)
			}
		}
	}
	return due
}

func (t *Step) endedWithoutSuccess() bool { return t.State.Terminal() && t.Seq == 0 }

// delayedSteps says which calls cannot be sent up to some time.
type delayedSteps struct {
	until Instant
	// includesOverdue adds the steps that are still asleep, although their time has passed.
	includesOverdue bool
	// open holds those that cannot be skipped either, and therefore block the steps behind them.
	open map[*Step]bool
}

// contains reports whether step t cannot be sent, because of its own delay or one that it waits
// for.
func (d delayedSteps) contains(t *Step) bool {
	hasOwnDelay := t.NotBefore > d.until || d.includesOverdue && t.Asleep
	return d.open[t] || hasOwnDelay && !t.mayTakeEffect()
}

// blocksFunc reports whether step t of s is certain to wait for the delayed steps of an earlier
// saga.
type blocksFunc func(delayed delayedSteps, earlier, s *Saga, t *Step) bool

// findDelayedSteps returns delayed with its open steps filled in.
func (a *Aggregate) findDelayedSteps(delayed delayedSteps, blocks blocksFunc) delayedSteps {
	delayed.open = map[*Step]bool{}
	var blockers []Wait
	for _, s := range forward(a.Sagas) {
		for range s.Steps { // each pass gets one step further in a chain of dependencies
			for _, t := range s.Steps {
				if t.Dir != Do || t.State.Terminal() || t.mayTakeEffect() || delayed.open[t] {
					continue
				}
				isBehind := func(w Wait) bool {
					if w.Saga == s {
						return slices.Contains(t.Rules.After, w.Step.Dest)
					}
					return s.followsStep(t, w.Step) && blocks(delayed, w.Saga, s, t)
				}
				// Until a step is asleep, it may yet prove to have nothing to send, and so end
				// before its time.
				mayEndUnsent := !t.Asleep && (t.Rules.Conditional || t.Rules.IgnoreRejections)
				staysOpen := delayed.contains(t) && !mayEndUnsent
				if staysOpen || t.awaitsTurn() && slices.ContainsFunc(blockers, isBehind) {
					delayed.open[t] = true
					blockers = append(blockers, Wait{ForStep, s, t})
				}
			}
		}
	}
	return delayed
}

// stepsDelayedAt returns the calls that are waiting for a delay at the given time.
func (a *Aggregate) stepsDelayedAt(now Instant) delayedSteps {
	always := func(delayedSteps, *Saga, *Saga, *Step) bool { return true }
	return a.findDelayedSteps(delayedSteps{until: now}, always)
}

// stepsStillAsleep returns the calls that are asleep even if their time has passed, and those of
// the same event that run after them. It omits later events: a shipment must not lose its
// protection because an earlier destination is paused.
func (a *Aggregate) stepsStillAsleep(now Instant) delayedSteps {
	never := func(delayedSteps, *Saga, *Saga, *Step) bool { return false }
	return a.findDelayedSteps(delayedSteps{until: now, includesOverdue: true}, never)
}
