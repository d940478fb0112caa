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
	// which they run.
	Work []Work
	// Fingerprint is equal for two transitions if they cause the same work and settle the same
	// attempts. It is empty if there are neither.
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

// ApplyWithImpact calls transition, which must change only a, and returns its impact. To preview a
// transition, apply it to an aggregate that is then discarded.
func (a *Aggregate) ApplyWithImpact(env Env, transition func() error) (Impact, error) {
	old := a.Clone()
	if err := transition(); err != nil {
		return Impact{}, err
	}
	known := map[Work]bool{}
	for _, w := range old.outlook(env) {
		known[w] = true
	}
	work := slices.DeleteFunc(a.outlook(env), func(w Work) bool { return known[w] })
	settled := a.settledSince(old)
	if len(work) == 0 && len(settled) == 0 {
		return Impact{}, nil
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%v %q", work, settled))
	return Impact{Work: work, Fingerprint: fmt.Sprintf("%x", sum[:12])}, nil
}

// outlook returns the aggregate's outstanding work, assuming that requested compensations start.
func (a *Aggregate) outlook(env Env) []Work {
	next := a.Clone()
	for _, s := range next.Sagas {
		if s.State == Failing {
			s.State = Compensating
		}
	}
	next.advance(env)

	var work []Work
	seq := map[Work]int64{}
	for _, s := range next.Sagas {
		if s.PendingDecision != "" {
			work = append(work, Work{Saga: s.ID, Manual: ReasonDecisionRequired})
		}
		for _, t := range s.Steps {
			if t.State.Terminal() || t.State == Parked && t.Dir == Do && s.isForward() {
				continue
			}
			w := s.workOf(t)
			work = append(work, w)
			seq[w] = t.Seq
		}
	}
	slices.SortStableFunc(work, func(x, y Work) int { return cmp.Compare(seq[y], seq[x]) })
	return work
}

// workOf describes an unfinished step.
func (s *Saga) workOf(t *Step) Work {
	w := Work{Saga: s.ID, Dest: t.Dest, Dir: t.Dir, InDoubt: t.InDoubt, compensating: !s.isForward()}
	if t.Dir == Do {
		w.InDoubt = t.InDoubt || w.compensating // otherwise it would have been abandoned
		return w
	}
	w.since = s.Step(t.Dest, Do).Since
	if t.State == Parked {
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
			verified := was.InDoubt && !is.InDoubt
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
