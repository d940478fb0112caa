package saga_test

import "github.com/ebbline/ebb/saga"

// Stages of a loss.
const (
	noLoss       = iota
	lossPossible // there is a backup
	lossHappened
)

// What is known of the lost time when the store is set back: the topics may have all, a part, or nothing.
const (
	knowsNothing = iota
	knowsDone
	knowsAll
)

func (w *world) lossMoves(out []move) []move {
	switch {
	case w.b.losses == 0 || w.loss == lossHappened:
	case w.loss == noLoss:
		out = append(out, move{kind: moveBackup})
	case w.resends > 0 && generations(w.met.all[w.kept]) != generations(w.at):
		// Again publishes a checkpoint, which is equivalent to a later backup.
	case w.b.redos+w.b.resends > 0:
		// The store does not remember the operator's wish: an undo that left no trace is a limit.
		if !w.undoing() {
			out = append(out, move{kind: moveRestore, i: knowsAll})
		}
	default:
		out = append(out, move{kind: moveRestore, i: knowsAll})
		if !w.pivots() {
			out = append(out, move{kind: moveRestore, i: knowsDone})
		}
		// A refusal that left no trace may become a success where refusals are not remembered: a limit.
		if w.rules[0].Idempotency != saga.Idempotent {
			out = append(out, move{kind: moveRestore, i: knowsNothing})
		}
	}
	return out
}

// generations returns a number that grows whenever a step of the store begins again.
func generations(j *store) (sum int64) {
	for _, s := range j.sagas {
		for _, t := range s.Steps {
			sum += t.Since
		}
	}
	return sum
}

// undoing reports whether an undo is under way, or has happened without being recorded.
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

// pivots reports whether the order matters in which a pivot and a compensation came: the topics have a part of the WAL from its beginning on,
// not any part.
func (w *world) pivots() bool {
	for d := range w.b.rules {
		if w.rules[d].Pivot {
			return true
		}
	}
	return false
}

// backUp copies the store.
func (w *world) backUp() { w.kept, w.loss = w.at.id, lossPossible }

// restore sets the store back, ends all workers, and recovers: what was read before is read again by all groups, and the store learns
// what is known.
func (w *world) restore(knows uint8) {
	past := w.known(knows)
	w.copyOf(w.met.all[w.kept])
	w.kept, w.loss = 0, lossHappened
	read := -1
	for e := range w.b.plans {
		if w.reads(e) != 0 {
			read = e
		}
		for _, d := range w.b.plans[e] {
			w.endWorkers(e, d)
		}
	}
	for e := range read + 1 {
		for _, d := range w.b.plans[e] {
			if !w.b.never[d] {
				w.read[e][d] = true
				w.ingest(e, d)
			}
		}
	}
	w.agg.Restore(w.env(), past)
	w.agg.ForgetEmissions() // another history
	w.meet()
}

// endWorkers ends all that hold a call of the part. What they had not sent may be under way.
func (w *world) endWorkers(e, d int) {
	for dir := range directions {
		w.dropWorkers(e, d, dir)
	}
	if w.net[e][d][undo] > 0 {
		w.excuse[e][d] = 0xFFFF // in its turn by the order that is lost
	}
}

// known is what the topics tell of the lost time.
func (w *world) known(knows uint8) saga.PublishedHistory {
	out := saga.PublishedHistory{From: early, Until: early}
	if w.cancelled {
		out.Cancels = append(out.Cancels, saga.PublishedCancel{Version: w.b.cancel, Reason: "cancelled"})
	}
	for _, s := range w.agg.Sagas {
		for _, t := range s.Steps {
			p := saga.PublishedStep{Saga: s.ID, Dest: t.Dest, Since: t.Since}
			if t.Dir == saga.Do && t.Since > 0 && t.Seq != 0 && w.resends > 0 {
				stale := p // the success that Again invalidated
				stale.Kind, stale.Since = saga.StepSucceeded, t.Since-generation
				stale.Seq, stale.Revert = t.Seq, w.revert(eventIndex(s), destIndex(t.Dest))
				out.Steps = append(out.Steps, stale)
			}
			switch {
			case t.Dir == saga.Undo && t.State == saga.Succeeded && knows == knowsAll:
				p.Kind, p.Seq, p.Redo = saga.StepUndone, t.Seq, t.Code == saga.ReasonUndoneByRedo
				if p.Redo { // between two successes
					done := saga.PublishedStep{Saga: s.ID, Dest: t.Dest, Kind: saga.StepSucceeded, Seq: t.Seq, Revert: w.revert(eventIndex(s), destIndex(t.Dest))}
					out.Steps = append([]saga.PublishedStep{done, p}, out.Steps...)
					continue
				}
			case t.Dir == saga.Do && t.State == saga.Succeeded && knows >= knowsDone:
				p.Kind, p.Seq, p.Revert = saga.StepSucceeded, t.Seq, w.revert(eventIndex(s), destIndex(t.Dest))
			case t.Dir == saga.Do && t.State == saga.Refused && knows >= knowsDone:
				p.Kind, p.Reason = saga.StepFailed, "no"
			default:
				continue
			}
			out.Steps = append(out.Steps, p)
		}
		if knows != knowsAll {
			continue
		}
		switch s.State {
		case saga.Completed:
			out.Sagas = append(out.Sagas, saga.PublishedSaga{ID: s.ID, Kind: saga.SagaCompleted, Revision: s.Revision})
		case saga.Compensated:
			out.Sagas = append(out.Sagas, saga.PublishedSaga{ID: s.ID, Kind: saga.SagaCompensated, Revision: s.Revision})
		case saga.Failing, saga.Compensating:
			out.Sagas = append(out.Sagas, saga.PublishedSaga{ID: s.ID, Kind: saga.CompensationRequested, Revision: s.Revision, Reason: "no", Cause: s.Cause})
		}
	}
	return out
}
