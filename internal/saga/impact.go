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
	// Remaining lists all the work that the aggregate has left, whether or not it is new, and the
	// effects that stay. It is nil unless the transition gives up an undo that has had no effect.
	Remaining []Work
	// Consequences lists what becomes of the calls that were already planned, in the order of their
	// events. It assumes that the calls which are sent succeed.
	Consequences []Consequence
	// Fingerprint is equal for two transitions if they add the same work, settle the same attempts,
	// and give up or force the same calls. It is empty if there are none of those. Unblocked undos
	// do not count, because they were already decided and depend on the progress of other steps.
	// Neither do blockers.
	Fingerprint string
	// History is equal for two transitions if the aggregate had the same events and results before
	// them. Attempts without a result do not count, so it stays the same during an outage.
	History string
}

// Work is a call that an aggregate will make, or something that it leaves to an operator.
type Work struct {
	Saga ID
	// Dest and Dir identify the step. They are zero for a decision about the whole saga.
	Dest string
	Dir  Direction
	// InDoubt reports whether the step may already have taken effect. During compensation, such a
	// do step is undone if it has.
	InDoubt bool
	// NoUndo reports whether a call that is in doubt during compensation would stay in effect instead.
	NoUndo bool
	// Manual is the reason that an operator has to act, if any.
	Manual string
	// AwaitsConflict reports whether that reason is a conflict, which the step waits for.
	AwaitsConflict bool
	// Compensating reports whether the saga is being compensated, or has been.
	Compensating bool
	// Blocker is the step that an undo waits for, if that step cannot make progress. A parked do
	// step is its own blocker.
	Blocker Blocker

	since     int64 // tells the successes of a redone step apart
	asleep    bool  // makes a call count as new work when it is sent early
	isCertain bool  // Step.EffectCertain
}

// StaysInEffect reports whether w is a skipped undo whose call is known to be in effect.
func (w Work) StaysInEffect() bool { return w.isCertain }

// heldByConflict returns w as it is while it waits for a conflict.
func (w Work) heldByConflict() Work {
	w.Manual = awaitsConflict
	w.AwaitsConflict = true
	return w
}

// Blocker is a step that holds up compensation. The zero value means that there is none.
type Blocker struct {
	Dest string
	Dir  Direction
	// Parked reports whether it waits for an operator, rather than for its destination.
	Parked bool
}

// ReasonDecisionRequired is the Manual reason of a saga whose compensation waits for an operator.
const ReasonDecisionRequired = "past its pivot: requires an operator decision"

const (
	notUndone       = "any effect remains and will not be undone"
	undoRejected    = "the undo was rejected; retry it or complete it manually"
	awaitsAction    = "it waits for a step that needs action"
	awaitsConflict  = "it waits until you accept or dismiss the conflicting result"
	checkOwnRequest = "Ebb's own request may have taken effect too, or still may; check it, and then dismiss the conflict"
)

// ApplyWithImpact calls transition, which must change only a, and returns its impact. To preview a
// transition, apply it to an aggregate that is then discarded.
func (a *Aggregate) ApplyWithImpact(env Env, transition func() error) (Impact, error) {
	old := a.Clone()
	if err := transition(); err != nil {
		return Impact{}, err
	}
	before, oldBlockers := old.outlook(env)
	known := map[Work]bool{}
	for _, w := range before {
		known[w] = true
	}
	after, blockers := a.outlook(env)
	impact := Impact{Consequences: slices.Concat(a.consequencesSince(env, old), a.attemptsParkedSince(old), a.callsRevivedSince(old))}
	var added []Work
	for _, w := range after {
		isReleasedByAnswer := !w.AwaitsConflict && known[w.heldByConflict()]
		if isReleasedByAnswer && a.waitsForAction(w) { // an accepted failure parks its step
			w.Manual = awaitsAction
		}
		if !known[w] {
			added = append(added, w)
		}
		released := oldBlockers[w] != Blocker{} && blockers[w] == Blocker{}
		if !known[w] || released {
			w.Blocker = blockers[w]
			impact.Work = append(impact.Work, w)
		}
	}
	if slices.ContainsFunc(added, Work.StaysInEffect) {
		impact.Remaining = a.withObstacles(after, blockers)
	}
	settled := a.settledSince(old)
	for _, c := range impact.Consequences {
		// These are the operator's own decisions. The other kinds depend on the progress of other
		// steps.
		if c.Kind == CallGivenUp || c.Kind == CallSentAnyway {
			settled = append(settled, fmt.Sprint(c))
		}
	}
	impact.Fingerprint = fingerprintOf(added, settled)
	impact.History = old.historyDigest()
	return impact, nil
}

// historyDigest returns an Impact's History. Operations store it.
func (a *Aggregate) historyDigest() string {
	facts := []string{fmt.Sprintln("cancel", a.CancelLimit)}
	for _, s := range a.Sagas {
		if s.Kind == Repeat {
			continue
		}
		facts = append(facts, fmt.Sprintln(s.ID))
		for _, t := range s.Steps {
			if result := t.describeResult(); result != "" {
				facts = append(facts, fmt.Sprintln(s.ID, t.Dest, t.Dir, t.Since, result))
			}
		}
	}
	slices.Sort(facts)
	sum := sha256.Sum256(fmt.Append(nil, facts))
	return fmt.Sprintf("%x", sum[:12])
}

// describeResult returns what the destination or an operator has said about the step's request, or
// "" if neither has. An abandoned step has no result, because Ebb has ended it.
func (t *Step) describeResult() string {
	switch {
	case t.Conflict == ConflictOpen:
		return "conflict"
	case t.Pending():
		return "pending"
	case t.hasRejection():
		return Rejected.String()
	case t.State.Terminal() && t.State != Abandoned:
		return t.State.String()
	}
	return ""
}

// fingerprintOf returns an Impact's Fingerprint. Operations store it, so it lists the fields of
// Work one by one: a new field must not make their items look changed after an upgrade.
func fingerprintOf(added []Work, settled []string) string {
	if len(added) == 0 && len(settled) == 0 {
		return ""
	}
	work := make([]string, len(added))
	for i, w := range added {
		work[i] = fmt.Sprintf("{%v %v %v %v %v %v %v %v %v}",
			w.Saga, w.Dest, w.Dir, w.InDoubt, w.Manual, w.Compensating, w.Blocker, w.since, w.asleep)
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%v %q", work, settled))
	return fmt.Sprintf("%x", sum[:12])
}

// withObstacles returns a copy of an outlook that says what keeps each part of it from being sent.
func (a *Aggregate) withObstacles(outlook []Work, blockers map[Work]Blocker) []Work {
	work := slices.Clone(outlook)
	for i, w := range outlook {
		work[i].Blocker = blockers[w]
		if a.waitsForAction(w) {
			work[i].Manual = awaitsAction
		}
	}
	return work
}

// waitsForAction reports whether w is a call that waits, in a saga that cannot finish without an
// operator.
func (a *Aggregate) waitsForAction(w Work) bool {
	s, t := a.findStep(w.Saga, w.Dest, Do)
	return w.Dir == Do && !w.Compensating && t != nil && t.State == Waiting && a.AwaitedAttention(s) != nil
}

// outlook returns the aggregate's outstanding work, assuming that requested compensations start.
// The blockers are returned separately, so that they are not part of the work's identity.
func (a *Aggregate) outlook(env Env) (work []Work, blockers map[Work]Blocker) {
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
			if t.EffectRemains {
				work = append(work, Work{
					Saga: s.ID, Dest: t.Dest, Dir: t.Dir, Manual: notUndone, Compensating: !s.isForward(), isCertain: t.EffectCertain,
				})
			}
			if t.CompletedBesideOwnRequest() {
				work = append(work, Work{Saga: s.ID, Dest: t.Dest, Dir: t.Dir, Manual: checkOwnRequest, Compensating: !s.isForward()})
			}
			isLeftToOperator := t.State == Parked && t.Dir == Do && s.isForward() || s.AsksAboutOwnCall(t)
			if t.State.Terminal() || isLeftToOperator {
				continue
			}
			w := next.workOf(s, t)
			work = append(work, w)
			seq[w] = t.Seq
		}
	}
	slices.SortStableFunc(work, func(x, y Work) int { return cmp.Compare(seq[y], seq[x]) })
	return work, next.blockers()
}

// blockers maps the work that waits for a stuck unit to that unit's step. If there are several, it
// prefers one that is parked.
func (a *Aggregate) blockers() map[Work]Blocker {
	blockers := map[Work]Blocker{}
	units := a.undoUnits()
	free := slices.DeleteFunc(slices.Clone(units), func(p undoUnit) bool { return p.stuck() || !p.pending() })
	for _, parked := range []bool{true, false} {
		for _, root := range units {
			if !root.stuck() || root.blocker().Parked != parked {
				continue
			}
			if root.do.State == Parked {
				blockers[a.workOf(root.saga, root.do)] = root.blocker()
			}
			var waiting []undoUnit
			waiting, free = splitWaiting(free, root)
			for _, p := range waiting {
				if p.undo != nil && p.undo.State == Waiting {
					blockers[a.workOf(p.saga, p.undo)] = root.blocker()
				}
			}
		}
	}
	return blockers
}

// blocker describes the step that makes a unit stuck.
func (p undoUnit) blocker() Blocker {
	t := p.undo
	if p.open() {
		t = p.do
	}
	return Blocker{Dest: t.Dest, Dir: t.Dir, Parked: t.State == Parked}
}

// workOf describes an unfinished step.
func (a *Aggregate) workOf(s *Saga, t *Step) Work {
	w := Work{Saga: s.ID, Dest: t.Dest, Dir: t.Dir, InDoubt: t.InDoubt(), Compensating: !s.isForward(), asleep: t.Asleep}
	if (t.State == Ready || t.awaitsTurn()) && a.awaitsConflict(t) {
		w = w.heldByConflict()
	}
	if t.Dir == Do {
		w.InDoubt = t.InDoubt() || w.Compensating // otherwise it would have been abandoned
		w.NoUndo = w.Compensating && t.Rules.UndoNone
		return w
	}
	w.since = s.Step(t.Dest, Do).Since
	switch {
	case t.hasRejection(): // its Reason may quote the operator, who gives one only after the preview
		w.Manual = undoRejected
	case t.State == Parked:
		w.Manual = t.Reason
	case t.State == Waiting && s.State == Compensating && !w.AwaitsConflict:
		w.Manual = a.whyUndoWillAsk(s, t)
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
			verified := was.InDoubt() && !is.InDoubt() || was.Doubt == ResendInDoubt && is.Doubt != ResendInDoubt
			if !finished && !verified {
				continue
			}
			attempt := "none"
			switch {
			case was.State == Parked: // an attempt that a failover has lost changes only SentUntil
				attempt = fmt.Sprint("epoch ", was.Epoch, ", sent until ", was.SentUntil)
			case was.InDoubt(): // polls and lookups change the epoch
				attempt = fmt.Sprint("sent until ", was.SentUntil)
			}
			settled = append(settled, fmt.Sprintln(s.ID, was.Dest, was.Dir, attempt, is.State == Succeeded))
		}
	}
	return settled
}
