package saga

import (
	"cmp"
	"slices"
)

// PublishedHistory holds the published events of an aggregate whose saga store has lost data.
type PublishedHistory struct {
	Lost    LostPeriod
	Steps   []PublishedStep
	Sagas   []PublishedSaga
	Cancels []PublishedCancel
	// HasLostRedo is set if the undo of a redo was announced, and the store lacks that redo.
	HasLostRedo bool
}

// PublishedStep is a published step result: StepSucceeded, StepFailed or StepUndone.
type PublishedStep struct {
	Saga ID
	Dest string
	Kind EmissionKind
	// Seq and UndoMode apply to successful steps.
	Seq      int64
	UndoMode UndoMode
	Reason   string
	// Failure applies to rejected steps.
	Failure Failure
	// Since is the step's Since at publication. It distinguishes results before and after Resend or
	// Redo.
	Since int64
	// Redo marks an undo that Redo requested.
	Redo bool
}

// Direction returns the direction of the step.
func (p PublishedStep) Direction() Direction {
	if p.Kind == StepUndone {
		return Undo
	}
	return Do
}

// RestoredStep is a published result that Restore applied.
type RestoredStep struct {
	// Index is the position of the result in PublishedHistory.Steps.
	Index int
	// Step is a copy of the step right after the result was applied.
	Step Step
	// Resent marks the result of Resend, which reuses the request of an earlier success.
	Resent bool
}

// PublishedSaga is a published saga-level event.
type PublishedSaga struct {
	ID       ID
	Kind     EmissionKind
	Revision int64
	Reason   string
	Cause    string
	TimedOut bool
	// CanceledByOperator is set if the compensation is known to be that of an operator's cancel.
	CanceledByOperator bool
	// FailedAt is the time of a CompensationRequested; zero if unknown.
	FailedAt Instant
	// Succeeded names the destinations whose do steps had succeeded.
	Succeeded []string
	// GivenUp names the destinations whose calls the saga lacked.
	GivenUp []string
}

// PublishedCancel is a published cancellation of all events with a version below Limit.
type PublishedCancel struct {
	Limit  int64
	Reason string
	// WrittenAt is when the service wrote the cancel, or zero if that is unknown.
	WrittenAt Instant
}

// Restore repairs an aggregate whose saga store has lost data. It reapplies the published results.
// Any remaining unfinished step may have been sent, so it is marked in doubt and stays WAITING
// until it can be safely resent, looked up or parked (G3). The same applies to undo steps created
// later, because they too may have been sent in the lost period. Restore is idempotent.
//
// The aggregate must already contain the operator actions of the lost period, which the store
// restores from checkpoints. Restore returns the results that changed a step.
func (a *Aggregate) Restore(env Env, history PublishedHistory) []RestoredStep {
	history.Sagas = a.withoutRevokedCompensations(history.Sagas)
	current := a.currentResults(history.Steps)
	restored := a.applyResults(env, history, current, a.restoreStep)
	for _, p := range history.Sagas {
		switch p.Kind {
		case SagaCompleted:
			a.restoreFinished(p, Skipped, "saga completed without sending this step")
		case SagaCompensated:
			a.restoreFinished(p, Abandoned, "saga was undone before the data loss")
		}
	}
	// Mark in-doubt steps first, because fencing the compensated sagas below depends on it.
	delayed := a.stepsUnsentDuring(env, history.Lost)
	if !a.wasIdleDuringLoss(history, delayed) {
		for _, s := range a.Sagas {
			s.markInDoubt(env, history.Lost, delayed)
		}
	}
	a.clearDoubtAfterRejections()
	a.restoreTimeouts(env, history.Sagas)
	for _, p := range history.Cancels {
		a.restoreCancel(env, p)
	}
	for _, p := range history.Steps {
		if p.Kind == StepFailed {
			a.restoreRejection(env, p)
		}
	}
	for _, p := range history.Sagas {
		a.restoreSaga(env, p)
	}
	restored = append(restored, a.applyResults(env, history, current, a.restoreUndo)...)
	a.parkBehindLostRedos(history.Lost)
	a.advance(env)
	return restored
}

// restoreCancel applies a published cancel, unless a pivot may decide it. That decision waits until
// the rejections are restored, because only they show where each lifecycle begins.
func (a *Aggregate) restoreCancel(env Env, p PublishedCancel) {
	a.CompareCancelTime(p.Limit, p.WrittenAt)
	a.admitCancel(p.Limit, p.Reason)
	covered := a.coveredBy(a.Sagas, p.Limit)

	// A recovery reads all events before it applies any cancel. A pivot event that follows the
	// cancel therefore counts only if a checkpoint shows that the cancel met it.
	for _, s := range covered {
		metPivot := s.PivotCancelLimit >= p.Limit
		for _, e := range a.cancelScopeOf(s) {
			if a.Policy.IsPivotEvent(e) && (e.Version < p.Limit || metPivot) {
				return
			}
		}
	}
	if !a.meetsPivot(env, covered) {
		a.cancelAll(env, covered, cancel{limit: p.Limit, reason: p.Reason})
	}
}

// currentResults returns the indexes of the results that Resend or Redo has not invalidated.
func (a *Aggregate) currentResults(results []PublishedStep) []int {
	var out []int
	for i, p := range results {
		if _, t := a.findStep(p.Saga, p.Dest, p.Direction()); t == nil || p.Since >= t.Since {
			out = append(out, i)
		}
	}
	return out
}

// applyResults calls apply for the results at the indexes. apply returns the step it changed, or
// nil.
func (a *Aggregate) applyResults(env Env, history PublishedHistory, indexes []int, apply func(Env, PublishedStep) *Step) []RestoredStep {
	var out []RestoredStep
	for _, i := range indexes {
		p := history.Steps[i]
		_, do := a.findStep(p.Saga, p.Dest, Do)
		resent := do != nil && do.Seq != 0 && do.Seq == p.Seq && p.Since > 0
		if t := apply(env, p); t != nil {
			t.Since = max(t.Since, p.Since)
			t.Epoch = max(t.Epoch, p.Since)
			t.FirstSent = cmp.Or(t.FirstSent, history.Lost.From) // the earliest start of its idempotency window
			out = append(out, RestoredStep{Index: i, Step: *t, Resent: resent && t.Dir == Do})
		}
	}
	return out
}

// restoreStep applies a published result to a do step. A step undone by Redo is restarted.
func (a *Aggregate) restoreStep(env Env, p PublishedStep) *Step {
	s, t := a.findStep(p.Saga, p.Dest, Do)
	if t == nil {
		return nil
	}
	u := s.Step(p.Dest, Undo)
	switch {
	case p.Kind == StepSucceeded && u != nil && u.UndoneByRedo && p.Seq <= u.Seq:
		// Redo has undone this success since.
	case p.Kind == StepUndone && p.Redo && t.State == Succeeded && t.Seq == p.Seq && s.isForward():
		if s.undoOf(t) == nil {
			u = s.createUndo(t)
		}
		u.finish(Succeeded, "succeeded")
		u.markUndoneByRedo()
		a.redo(env, s)
		return u
	case t.State == Succeeded && p.Since <= t.Since:
		// The store has not lost this result.
	case p.Kind == StepFailed && !t.State.Terminal():
		t.finish(Rejected, "rejected")
		t.setReason(p.Reason)
		t.Failure = p.Failure
		return t
	case p.Kind == StepSucceeded:
		if s.awaitsNewCall(t) {
			t.RedoneAt = env.Now
		}
		a.restoreSuccess(s, t, p)
		return t
	}
	return nil
}

func (a *Aggregate) restoreSuccess(s *Saga, t *Step, p PublishedStep) {
	u := s.undoOf(t)
	t.finish(Succeeded, "succeeded")
	t.UndoByKey = false
	t.Seq = p.Seq
	t.UndoMode = p.UndoMode
	if t.Seq == 0 {
		t.Seq = a.nextSeq()
	}
	if u != nil {
		u.Seq = t.Seq
	}
	if s.State == Compensated {
		s.State = Compensating
	}
}

// restoreFinished closes the open steps of a saga that is known to have finished. All its planned
// steps were terminal by then, and every success had been published (G9), so resolving them now
// could perform work only to undo it. A step added by an operator stays in doubt. So does a step
// whose success is missing from the history, because skipping it would leave it without an undo.
func (a *Aggregate) restoreFinished(p PublishedSaga, as StepState, outcome string) {
	s := a.Find(p.ID)
	if s == nil || as == Skipped && !s.isForward() {
		return
	}
	for _, t := range s.Steps {
		if t.Dir == Do && !t.State.Terminal() && (as == Abandoned || !t.SentByOperator && !slices.Contains(p.Succeeded, t.Dest)) {
			t.finish(as, outcome)
			switch {
			case slices.Contains(p.GivenUp, t.Dest): // the checkpoint of the operator's skip could not be restored
				t.GivenUp = true
			case as == Skipped && t.Rules.Conditional: // a false condition publishes no result
				t.Code = ReasonSkippedByCondition
			}
		}
	}
}

// restoreRejection compensates the sagas affected by a published rejection. It need not check for
// SentByOperator or a pivot, because in those cases a rejection is terminal only if the saga is
// already being compensated.
func (a *Aggregate) restoreRejection(env Env, p PublishedStep) {
	s, t := a.findStep(p.Saga, p.Dest, Do)
	if t != nil && t.State == Rejected && s.isForward() && !t.Rules.IgnoreRejections {
		a.failFrom(env, s, t, OutcomeRejected, t.reasonForSaga(p.Reason))
	}
}

// restoreSaga restores the published state of a saga. It also restores the revision, because
// consumers ignore lower ones.
func (a *Aggregate) restoreSaga(env Env, p PublishedSaga) {
	s := a.Find(p.ID)
	if s == nil {
		return
	}
	if p.Kind == SagaParked && p.Revision > s.Revision {
		s.Attention = p.Reason // consumers saw this, so they need a SagaResumed if it no longer applies
	}
	s.Revision = max(s.Revision, p.Revision)
	switch {
	case p.Kind == SagaCompleted && s.State == Running && s.callsAreDone():
		s.State = Completed
	case p.CanceledByOperator && s.isForward():
		a.cancelAll(env, []*Saga{s}, cancel{byOperator: true, reason: p.Reason})
	case p.Kind == SagaCompensated || p.Kind == CompensationRequested:
		a.resumeCompensation(env, s, p.Cause, p.Reason)
		if p.FailedAt != 0 { // otherwise old failures would count toward a new compensation hold
			s.FailingSince = p.FailedAt
		}
	}
}

// resumeCompensation resumes the compensation of a saga.
func (a *Aggregate) resumeCompensation(env Env, s *Saga, cause, reason string) {
	if !s.isForward() {
		return
	}
	if cause == "" && s.precedesCancel(a.CancelLimit) { // restoreCancel has left it to a pivot
		s.CancelLimit = a.CancelLimit
		a.abandonPivots(s)
	}
	// A saga that is undone with its create publishes the create's cause, or none. An operator's
	// request has no cause either, but a checkpoint has already restored it.
	create := a.createOf(s)
	if s.Kind == Change && cause == "" { // it may have arrived before its own create
		create = a.latestUndoneCreateBefore(s)
	}
	if !s.hasCancel() && create != nil && !create.isForward() && (cause == "" || cause == create.Cause) {
		s.inheritCancel(create)
	}
	a.startFailing(env, s, Step{Dest: cause}, 0, reason)
}

// abandonPivots closes the open pivots of a saga that a cancel is known to have compensated. It
// would have waited if one of them could take effect.
func (a *Aggregate) abandonPivots(s *Saga) {
	for _, t := range s.Steps {
		if t.isPivot() && !t.State.Terminal() {
			t.finish(Abandoned, "saga was canceled before the data loss")
			a.clearDoubtAfterAbsence(s, t)
		}
	}
}

// restoreUndo applies a published undo. If the do step has no known success, it must have been
// undone by key.
func (a *Aggregate) restoreUndo(env Env, p PublishedStep) *Step {
	s, t := a.findStep(p.Saga, p.Dest, Do)
	if t == nil || p.Kind != StepUndone || p.Redo {
		return nil
	}
	if s.OutlivesCreate && s.isForward() && s.Undone(t) { // the saga has been revived since
		return nil
	}
	a.resumeCompensation(env, s, "", "undone before the data loss")
	if s.State == Failing {
		s.State = Compensating
	}
	if !t.needsUndo() {
		a.abandonForUndoByKey(t)
	}
	a.createUndos(s)
	u := s.Step(p.Dest, Undo)
	if u == nil || u.State == Succeeded {
		return nil
	}
	u.finish(Succeeded, "succeeded")
	return u
}

// restoreTimeouts compensates the sagas that are known to have timed out. It precedes the published
// cancels and rejections, which would otherwise pass for the cause.
func (a *Aggregate) restoreTimeouts(env Env, published []PublishedSaga) {
	for _, s := range a.Sagas {
		i := slices.IndexFunc(published, func(p PublishedSaga) bool { return p.ID == s.ID && p.TimedOut })
		if i >= 0 && s.isForward() {
			a.failFrom(env, s, &Step{Dest: published[i].Cause}, OutcomePending, published[i].Reason)
		}
	}
}
