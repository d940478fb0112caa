package saga

import "slices"

// A request can fail after it has succeeded, or succeed after it has ended in another way. A webhook
// that has only its ID therefore causes a recheck, which polls a request that is no longer pending.
// A recheck is no attempt of the step. It is kept until Ebb knows whether the record still holds,
// and a contradiction goes to Deliver.
//
// While a call has a recheck, the order's undos and owed calls wait, because they may pay money
// back. A shop that hears of a failed payment will forward the webhook and cancel the order at once,
// and the refund must not overtake the poll. Other calls go on, because most webhooks only repeat
// what Ebb knows. If the poll cannot tell for long, the sagas that wait need action.

// StepID identifies a step of an aggregate.
type StepID struct {
	Saga ID
	Dest string
	Dir  Direction
}

// OpenRecheck is a recheck whose polls have not told the state of its request yet.
type OpenRecheck struct {
	StepID
	VendorID string
	// Overdue is set once the webhook has waited so long that an operator should look at it.
	Overdue bool
}

// OverdueRecheck returns an overdue recheck that step t of s waits for, or nil.
func (a *Aggregate) OverdueRecheck(s *Saga, t *Step) *OpenRecheck {
	if t.State != Waiting || a.yieldRechecks(s, t, stopAtFirst) {
		return nil
	}
	i := slices.IndexFunc(a.Rechecks, func(r OpenRecheck) bool { return r.Dir == Do && r.Overdue })
	if i < 0 {
		return nil
	}
	return &a.Rechecks[i]
}

// yieldRechecks yields s if its step t has to wait for a recheck.
func (a *Aggregate) yieldRechecks(s *Saga, t *Step, yield func(Wait) bool) bool {
	mayPayBack := t.Dir == Undo || t.isOwed()
	hasUncheckedCall := slices.ContainsFunc(a.Rechecks, func(r OpenRecheck) bool { return r.Dir == Do })
	if !mayPayBack || !hasUncheckedCall || t.hasAttemptInDoubt() {
		return true
	}
	return yield(Wait{Kind: ForRecheck, Saga: s})
}

// NamedRequest is what a step's calls tell about the request that a webhook has named.
type NamedRequest struct {
	// Latest is the latest final result that Ebb has seen, or zero. That of a conflict counts, even
	// if it was dismissed.
	Latest Outcome
	// Stale is set if the step has another request by now.
	Stale bool
}

// Recheck is what the poll of a recheck has found.
type Recheck struct {
	Outcome Outcome
	// Reason explains an outcome that is neither final nor pending.
	Reason string
	// Unmatched is set if the API has answered with a state that matches no rule.
	Unmatched bool
	// Mentions is not needed for an undo, or for a poll that has succeeded.
	Mentions []Mention
	// Epoch is that of the step before the poll.
	Epoch int64
}

// Mention is another step of the aggregate whose request has the vendor ID of a recheck, and that
// may have had an effect.
type Mention struct {
	Saga ID
	Dest string
	Dir  Direction
	// Succeeded is false if the step has no result yet.
	Succeeded bool
	// OnlyID is set if the request has no query, and no field besides the ID, such as an amount.
	OnlyID bool
	// ReturnsRecord is set if its response is the rechecked record. Shows is then the outcome that
	// the poll would give that response, or zero if it has no rules.
	ReturnsRecord bool
	Shows         Outcome
}

// RecheckVerdict is what becomes of a recheck after a poll.
type RecheckVerdict uint8

// Verdicts of JudgeRecheck.
const (
	RecheckEnds     RecheckVerdict = iota + 1 // the record holds, or no longer matters
	RecheckWaits                              // Ebb cannot know, so it polls again
	RecheckDelivers                           // the result is news, and goes to Deliver
)

// NeedsRecheck reports whether a webhook about request r of step t must cause a recheck.
//
// A pending step has polls of its own. Nothing depends on a notice, or on a call without an undo
// that was abandoned. A call that may have been undone looks like one that has failed.
func (s *Saga) NeedsRecheck(t *Step, r NamedRequest) bool {
	hasUndo := t.Dir == Do && !t.Rules.UndoNone
	switch {
	case t.IsNotice():
		return false
	case r.Stale: // a redo has undone the earlier call, unless that has failed
		return !hasUndo || s.Step(t.Dest, Undo) == nil || r.Latest == OutcomeRejected
	case t.Pending(), t.State == Abandoned && t.Rules.UndoNone:
		return false
	}
	return !s.mayBeUndone(t)
}

// mayBeUndone reports whether t is a call whose undo has ended, or may take effect. An undo that only
// waits, or that was refused, has changed nothing. A call without an undo gets a skipped undo step,
// which does not count.
func (s *Saga) mayBeUndone(t *Step) bool {
	u := s.undoOf(t)
	return t.Dir == Do && t.UndoMode != UndoNone && u != nil && (u.mayTakeEffect() || u.State.Terminal())
}

// JudgeRecheck decides what a poll means for request r of step t, and says why. It changes nothing.
func (a *Aggregate) JudgeRecheck(s *Saga, t *Step, r NamedRequest, poll Recheck) (RecheckVerdict, string) {
	if !s.NeedsRecheck(t, r) { // for example, an operator has undone the call manually
		return RecheckEnds, "no longer needed"
	}

	// Ebb's own calls change a record too. A capture leads to a state that the poll need not list,
	// and an API reports a voided authorization like a declined one.
	unfinished := ""
	for _, m := range poll.Mentions {
		e, other := a.findStep(m.Saga, m.Dest, m.Dir)
		switch {
		case t.Dir == Undo, other == nil:
		case !r.Stale && other.Seq != 0 && other.Seq < t.Seq: // it came first, so the ID is a reference of the order
		case !m.Succeeded:
			unfinished = m.Dest
		case poll.Unmatched && !other.IsNotice():
			return RecheckEnds, "the state matches no rule, but follows a call to " + m.Dest
		case poll.Outcome == OutcomePending && m.Shows == OutcomePending:
			return RecheckEnds, "a call to " + m.Dest + " has left it in this state"
		case poll.Outcome == OutcomeRejected && m.Shows == OutcomeRejected,
			poll.Outcome == OutcomeRejected && m.OnlyID && e != s && e.replaces(t, other):
			return RecheckEnds, "a call to " + m.Dest + " has voided it"
		}
	}

	succeeded := poll.Outcome == OutcomeSucceeded
	switch {
	case poll.Outcome == OutcomePending: // it may yet fail, without another webhook
		return RecheckWaits, "the API reports it as pending"
	case !succeeded && poll.Outcome != OutcomeRejected:
		return RecheckWaits, poll.Reason
	case !t.State.Terminal() && t.Epoch != poll.Epoch: // the result could finish the step
		return RecheckWaits, "the step was attempted during the poll"
	case succeeded == r.isKnownSuccess(t):
		return RecheckEnds, "the result is already known"
	case !succeeded && unfinished != "":
		return RecheckWaits, "the call is reported as failed, but an unfinished call to " + unfinished + " may have voided it"
	}
	return RecheckDelivers, ""
}

// CallsThatShareFailure returns the later calls that have returned the record of call t, which the
// poll reports as failed. For example, a capture returns the payment of its authorization. If only
// the authorization were made again, the order would read Completed with nothing captured.
func (a *Aggregate) CallsThatShareFailure(t *Step, r NamedRequest, poll Recheck) []StepID {
	if t.Dir != Do || r.Stale || poll.Outcome != OutcomeRejected {
		return nil
	}
	var calls []StepID
	for _, m := range poll.Mentions {
		e, other := a.findStep(m.Saga, m.Dest, m.Dir)
		if other != nil && m.ReturnsRecord && other.isRequired() && other.State == Succeeded && other.Seq > t.Seq && !e.mayBeUndone(other) {
			calls = append(calls, StepID{m.Saga, m.Dest, m.Dir})
		}
	}
	return calls
}

// replaces reports whether s looks like an edit that replaces call t. Such an edit calls the
// destination of t again, and void is its owed call to another destination.
func (s *Saga) replaces(t, void *Step) bool {
	if !void.isOwed() {
		return false
	}
	return slices.ContainsFunc(s.Steps, func(again *Step) bool {
		return t.isNamed(again.Dest) && again != void && again.Dir == Do && again.State == Succeeded
	})
}

// isKnownSuccess reports whether Ebb believes that request r of step t has succeeded. Only a poll
// that says otherwise is news. Comparing the bodies would not do, because two polls can differ in a
// timestamp.
func (r NamedRequest) isKnownSuccess(t *Step) bool {
	if r.Latest != 0 {
		return r.Latest == OutcomeSucceeded
	}
	return !r.Stale && t.State == Succeeded && !t.CompletedManually // an operator has recorded it without the ID
}
