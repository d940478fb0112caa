package saga

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
)

// Impact describes the consequences of a transition, for an operator to confirm.
type Impact struct {
	// Work lists what the aggregate will do because of the transition, with undos in the order in
	// which they run. It includes the undos that the transition unblocks.
	Work []Work
	// Fingerprint is equal for two transitions if they add the same work and settle the same
	// attempts. It is empty if there are neither. Unblocked undos do not count, because they were
	// already decided and depend on the progress of other steps.
	Fingerprint string
}

// Work is a call that an aggregate will make, or something that it leaves to an operator.
type Work struct {
	Saga ID
	// Dest and Dir identify the step. They are zero for a decision about the whole saga.
	Dest string
	Dir  Direction
	// InDoubt reports whether the step may already have taken effect. During compensation, such a do
	// step is undone if it has.
	InDoubt bool
	// Manual is the reason that an operator has to act, if any.
	Manual string

	compensating bool
	since        int64 // tells the successes of a redone step apart
}

// ReasonDecisionRequired is the Manual reason of a saga whose compensation waits for an operator.
const ReasonDecisionRequired = "past its pivot: requires an operator decision"

const (
	notUndone    = "any effect remains and will not be undone"
	undoRejected = "the undo was rejected; retry it or complete it manually"
)

// ApplyWithImpact calls transition, which must change only a, and returns its impact. To preview a
// transition, apply it to an aggregate that is then discarded.
func (a *Aggregate) ApplyWithImpact(env Env, transition func() error) (Impact, error) {
	old := a.Clone()
	if err := transition(); err != nil {
		return Impact{}, err
	}
	before, wasBlocked := old.outlook(env)
	known := map[Work]bool{}
	for _, w := range before {
		known[w] = true
	}
	after, isBlocked := a.outlook(env)
	var impact Impact
	var added []Work
	for _, w := range after {
		if !known[w] {
			added = append(added, w)
		}
		if !known[w] || wasBlocked[w] && !isBlocked[w] {
			impact.Work = append(impact.Work, w)
		}
	}
	settled := a.settledSince(old)
	if len(added) > 0 || len(settled) > 0 {
		sum := sha256.Sum256(fmt.Appendf(nil, "%v %q", added, settled))
		impact.Fingerprint = fmt.Sprintf("%x", sum[:12])
	}
	return impact, nil
}

// outlook returns the aggregate's outstanding work, assuming that requested compensations start.
// blocked holds the undos that wait for a step that cannot make progress.
func (a *Aggregate) outlook(env Env) (work []Work, blocked map[Work]bool) {
	next := a.Clone()
	for _, s := range next.Sagas {
		if s.State == Failing {
			s.State = Compensating
		}
	}
	next.advance(env)

	seq := map[Work]int64{}
	for _, s := range next.Sagas {
		if s.PendingDecision != "" {
			work = append(work, Work{Saga: s.ID, Manual: ReasonDecisionRequired})
		}
		for _, t := range s.Steps {
			if t.EffectRemains() {
				work = append(work, Work{Saga: s.ID, Dest: t.Dest, Dir: t.Dir, Manual: notUndone, compensating: !s.isForward()})
			}
			if t.State.Terminal() || t.State == Parked && t.Dir == Do && s.isForward() {
				continue
			}
			w := s.workOf(t)
			work = append(work, w)
			seq[w] = t.Seq
		}
	}
	slices.SortStableFunc(work, func(x, y Work) int { return cmp.Compare(seq[y], seq[x]) })
	return work, next.blockedUndos()
}

func (a *Aggregate) blockedUndos() map[Work]bool {
	blocked := map[Work]bool{}
	units := a.undoUnits()
	for _, p := range units {
		if p.undo != nil && p.undo.State == Waiting {
			blocked[p.saga.workOf(p.undo)] = true
		}
	}
	for _, p := range unblocked(units) {
		if p.undo != nil {
			delete(blocked, p.saga.workOf(p.undo))
		}
	}
	return blocked
}

// workOf describes an unfinished step.
func (s *Saga) workOf(t *Step) Work {
	w := Work{Saga: s.ID, Dest: t.Dest, Dir: t.Dir, InDoubt: t.InDoubt, compensating: !s.isForward()}
	if t.Dir == Do {
		w.InDoubt = t.InDoubt || w.compensating // otherwise it would have been abandoned
		return w
	}
	w.since = s.Step(t.Dest, Do).Since
	switch {
	case t.hasRejection(): // its Reason may quote the operator, who gives one only after the preview
		w.Manual = undoRejected
	case t.State == Parked:
		w.Manual = t.Reason
	}
	return w
}

// settledSince describes the steps whose outcome has been decided since old, each with the attempt
// that the decision is about. What an operator has verified says nothing about a later attempt.
func (a *Aggregate) settledSince(old *Aggregate) []string {
	sagas := make(map[ID]*Saga, len(a.Sagas))
	for _, s := range a.Sagas {
		sagas[s.ID] = s
	}
	var settled []string
	for _, s := range old.Sagas {
		for _, was := range s.Steps {
			is := sagas[s.ID].Step(was.Dest, was.Dir)
			finished := is.State != was.State && (is.State == Succeeded || is.State == Skipped)
			verified := was.InDoubt && !is.InDoubt || was.ResendInDoubt && !is.ResendInDoubt
			if !finished && !verified {
				continue
			}
			attempt := "none"
			switch {
			case was.State == Parked:
				attempt = fmt.Sprint("epoch ", was.Epoch)
			case was.InDoubt: // polls and lookups change the epoch
				attempt = fmt.Sprint("sent until ", was.SentUntil)
			}
			settled = append(settled, fmt.Sprintln(s.ID, was.Dest, was.Dir, attempt, is.State == Succeeded))
		}
	}
	return settled
}
