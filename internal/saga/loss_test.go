package saga_test

import (
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// Stages of data loss.
const (
	noLoss       = iota
	lossPossible // a backup exists
	lossHappened
)

// How much of the lost period the topics contain at restore time: none, some or all of it.
const (
	publishedNone = iota
	publishedSuccesses
	publishedAll
	topicsLost // not even the source's events; they are republished after the recovery
)

// lostPeriod returns the period that a restore loses. Its end matters only to delays.
func (w *world) lostPeriod() saga.LostPeriod {
	if w.b.hasDelay() {
		return saga.LostPeriod{From: early, Until: w.now}
	}
	return saga.LostPeriod{From: early, Until: early}
}

func (w *world) lossActions(out []action) []action {
	switch {
	case w.b.losses == 0 || w.loss == lossHappened:
	case w.loss == noLoss:
		out = append(out, action{kind: actBackup})
	case w.b.losesTopics:
		out = append(out, action{kind: actRestore, i: topicsLost})
	case w.resends+w.retries > 0 && generations(w.visited.all[w.backup]) != generations(w.at):
		// Resend and a retry with a new key publish a checkpoint, which is equivalent to a later
		// backup.
	case w.compensatesTimeout():
		// Known limitation: if the timeout is unrecorded, a success that raced it completes the saga.
		out = append(out, action{kind: actRestore, i: publishedAll})
	case w.b.redos+w.b.resends > 0:
		// Known limitation: the restored store has no record of the operator's request, so it
		// cannot detect an unrecorded undo.
		if !w.undoing() {
			out = append(out, action{kind: actRestore, i: publishedAll})
		}
	default:
		out = append(out, action{kind: actRestore, i: publishedAll})
		if !w.pivots() {
			out = append(out, action{kind: actRestore, i: publishedSuccesses})
		}
		// Known limitation: an unrecorded rejection may turn into a success if the destination does
		// not replay rejections.
		if w.rules[0].Idempotency != saga.Idempotent {
			out = append(out, action{kind: actRestore, i: publishedNone})
		}
	}
	return out
}

// generations returns a number that increases whenever a step in the store is restarted.
func generations(j *store) (sum int64) {
	for _, s := range j.sagas {
		for _, t := range s.Steps {
			sum += t.Since
		}
	}
	return sum
}

// undoing reports whether an undo is in flight or has taken effect without being recorded.
func (w *world) undoing() bool {
	for e := range w.b.plans {
		for _, d := range w.b.plans[e] {
			u := w.step(e, d, undo)
			if w.net[e][d][undo] > 0 || w.calls[e][d][undo] != [2]call{} || w.undid[e][d] > 0 && u.State != saga.Succeeded {
				return true
			}
		}
	}
	return false
}

// pivots reports whether any step is a pivot. If so, the order of pivot and compensation matters,
// and the model must reflect that the topics hold a prefix of the WAL rather than an arbitrary
// subset.
func (w *world) pivots() bool {
	for d := range w.b.rules {
		if w.rules[d].IsPivot() {
			return true
		}
	}
	return false
}

// backUp copies the store.
func (w *world) backUp() {
	w.backup = w.at.id
	w.loss = lossPossible
}

// restore rolls the store back to the backup, stops all workers and runs recovery. All groups
// reread the events consumed so far, and the published history is applied to the store.
func (w *world) restore(level uint8) {
	if level == topicsLost {
		w.restoreWithoutTopics()
		return
	}
	past := w.known(level)
	checkpoints := w.checkpointedKinds(level)
	w.copyOf(w.visited.all[w.backup])
	w.backup = 0
	w.loss = lossHappened
	read := -1
	for e := range w.b.plans {
		if w.reads(e) != 0 {
			read = e
		}
		for _, d := range w.b.plans[e] {
			w.stopWorkers(e, d)
		}
	}
	if w.b.spansEvents && w.canceled {
		read = max(read, min(int(w.b.cancel/10), len(w.b.plans))-1)
	}
	w.restoring = true
	for e := range read + 1 {
		for _, d := range w.b.plans[e] {
			if !w.b.never[d] {
				w.read[e][d] = true
				w.ingest(e, d)
			}
		}
	}
	w.restoring = false
	for _, s := range checkpoints {
		*w.agg.Find(s.ID) = *s
	}
	w.agg.Restore(w.env(), past)
	w.agg.ClearEmissions() // the history has diverged
	w.intern()
}

// restoreWithoutTopics is like restore, but the groups read the lost events only afterward, in any
// order. A lost cancel overtakes them.
func (w *world) restoreWithoutTopics() {
	w.copyOf(w.visited.all[w.backup])
	w.backup = 0
	w.loss = lossHappened
	for e := range w.b.plans {
		w.lostEvents |= bit(w.reads(e) != 0, e)
		for _, d := range w.b.plans[e] {
			w.stopWorkers(e, d)
			t := w.step(e, d, do)
			w.read[e][d] = w.read[e][d] && t != nil && t.State != saga.Expected
		}
	}
	// Without published results, a recovery visits only the aggregates that are open.
	if slices.ContainsFunc(w.agg.Sagas, func(s *saga.Saga) bool { return s.State.Open() }) {
		w.agg.Restore(w.env(), saga.PublishedHistory{Lost: w.lostPeriod()})
	}
	if w.canceled {
		w.agg.CancelInDoubt(w.env(), w.b.cancel, "canceled", w.lostPeriod())
	}
	w.agg.ClearEmissions() // the history has diverged
	w.intern()
}

// lostPeriodOf returns the lost period in which event e was written, if any.
func (w *world) lostPeriodOf(e int) saga.LostPeriod {
	if w.lostEvents>>e&1 == 0 {
		return saga.LostPeriod{}
	}
	return w.lostPeriod()
}

// stopWorkers stops all workers with a call for event e at destination d. Undelivered requests may
// still be in flight.
func (w *world) stopWorkers(e, d int) {
	for dir := range directions {
		w.dropWorkers(e, d, dir)
	}
	if w.net[e][d][undo] > 0 {
		w.exemptions[e][d] = 0xFFFF // was in order in the lost history
	}
}

// known returns the history that the topics hold for the lost period.
func (w *world) known(level uint8) saga.PublishedHistory {
	out := saga.PublishedHistory{Lost: w.lostPeriod()}
	if w.canceled {
		out.Cancels = append(out.Cancels, saga.PublishedCancel{Limit: w.b.cancel, Reason: "canceled"})
	}
	for _, s := range w.agg.Sagas {
		for _, t := range s.Steps {
			p := saga.PublishedStep{Saga: s.ID, Dest: t.Dest, Since: t.Since}
			if t.Dir == saga.Do && t.Since > 0 && t.Seq != 0 && w.resends > 0 {
				stale := p // the success that Resend invalidated
				stale.Kind = saga.StepSucceeded
				stale.Since = t.Since - generation
				stale.Seq = t.Seq
				stale.UndoMode = w.undoMode(eventIndex(s), destIndex(t.Dest))
				out.Steps = append(out.Steps, stale)
			}
			switch {
			case t.Dir == saga.Undo && t.State == saga.Succeeded && level == publishedAll:
				p.Kind = saga.StepUndone
				p.Seq = t.Seq
				p.Redo = t.UndoneByRedo
				if p.Redo { // between two successes
					done := saga.PublishedStep{
						Saga: s.ID, Dest: t.Dest, Kind: saga.StepSucceeded, Seq: t.Seq, UndoMode: w.undoMode(eventIndex(s), destIndex(t.Dest)),
					}
					out.Steps = append([]saga.PublishedStep{done, p}, out.Steps...)
					continue
				}
			case t.Dir == saga.Do && t.State == saga.Succeeded && level >= publishedSuccesses:
				p.Kind = saga.StepSucceeded
				p.Seq = t.Seq
				p.UndoMode = w.undoMode(eventIndex(s), destIndex(t.Dest))
			case t.Dir == saga.Do && t.State == saga.Rejected && level >= publishedSuccesses:
				p.Kind = saga.StepFailed
				p.Reason = "no"
			default:
				continue
			}
			out.Steps = append(out.Steps, p)
		}
		if level != publishedAll {
			continue
		}
		switch s.State {
		case saga.Completed:
			if s.Kind == saga.Repeat {
				continue
			}
			out.Sagas = append(out.Sagas, saga.PublishedSaga{ID: s.ID, Kind: saga.SagaCompleted, Revision: s.Revision, GivenUp: s.GivenUp()})
		case saga.Compensated:
			out.Sagas = append(out.Sagas, saga.PublishedSaga{ID: s.ID, Kind: saga.SagaCompensated, Revision: s.Revision, TimedOut: s.TimedOut})
		case saga.Failing, saga.Compensating:
			out.Sagas = append(out.Sagas, saga.PublishedSaga{
				ID: s.ID, Kind: saga.CompensationRequested, Revision: s.Revision, Reason: "no", Cause: s.Cause, TimedOut: s.TimedOut,
			})
		}
	}
	return out
}

// awaitsLostCall reports whether a step of s waits for a result that saga x has lost.
func (w *world) awaitsLostCall(s, x *saga.Saga) bool {
	for _, t := range s.Steps {
		for _, lost := range x.Steps {
			if t.State == saga.Waiting && w.isDecidedByLostCall(s, t, x, lost) {
				return true
			}
		}
	}
	return false
}

// isDecidedByLostCall reports whether the unknown result of a step of x decides if step t of s was sent, or may be.
func (w *world) isDecidedByLostCall(s *saga.Saga, t *saga.Step, x *saga.Saga, lost *saga.Step) bool {
	if w.loss != lossHappened || t.Dir != saga.Do || lost.State.Terminal() || !lost.InDoubt() && lost.State != saga.Calling {
		return false
	}
	decidesCancel := isForward(s) && w.cancels(x) && lost.Rules.IsPivot()
	precedes := x.Version < s.Version || x == s && w.comesAfter(eventIndex(s), destIndex(t.Dest), destIndex(lost.Dest))
	return decidesCancel || t.InDoubt() && precedes
}

// isExcludedByLoss reports whether an operator's resolution lies outside the bounds of a world with a restore.
//
// Known limitation: an undo that neither the store nor the topics have recorded stays unknown if an operator makes its
// saga succeed after all. The operator therefore only reports the API's exact result.
func (w *world) isExcludedByLoss(m action) bool {
	if w.loss != lossHappened {
		return w.b.resolvesAfterLoss
	}
	if w.net[m.e][m.d][m.dir] > 0 { // as for any other step, the operator waits for the requests in flight
		return true
	}
	hasUnknownUndo := slices.ContainsFunc(w.agg.Sagas, func(s *saga.Saga) bool {
		e := eventIndex(s)
		return isForward(s) && slices.ContainsFunc(w.b.plans[e], func(d int) bool { return w.undid[e][d]+w.net[e][d][undo] > 0 })
	})
	hidesRejection := m.kind == actNotHappened && w.effect[m.e][m.d] == keyRejected
	return hasUnknownUndo && (hidesRejection || m.kind == actManual || m.kind == actOperatorSkip)
}
