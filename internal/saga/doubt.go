package saga

// An attempt that may have sent any data and ends without a definitive response leaves its step in
// doubt (G3). Only a definitive result clears the doubt, from the destination or from an operator
// who has verified it there.
//
// A request in doubt is resent only if the destination will recognize its key: within the
// idempotency window, and over the same [Connection]. Otherwise it is looked up, or parks.
//
// A saga does not ask an operator for a result that it can do without; see endUnknownCalls.

// Doubt says which effect of a step may or may not exist at its destination.
//
// For example, a charge that times out has AttemptInDoubt. A charge that succeeded, and that
// [Aggregate.Resend] has reopened, has SuccessInDoubt. If the resend then times out, it has
// ResendInDoubt.
//
// It is one value, because separate flags would allow combinations that mean nothing, such as a
// resent success that is not in doubt.
type Doubt uint8

// Kinds of doubt.
const (
	// NoDoubt means that every finished attempt has a definitive result.
	NoDoubt Doubt = iota
	// AttemptInDoubt means that an attempt may have taken effect without a definitive response.
	AttemptInDoubt
	// SuccessInDoubt means that the destination may have lost the effect of a recorded success. If
	// the effect still exists, the stored undo request covers it.
	SuccessInDoubt
	// ResendInDoubt is like SuccessInDoubt, but a resend may also have had an effect of its own,
	// which the stored undo request does not cover.
	ResendInDoubt
	// HistoryInDoubt means that a do step may have been sent in a [LostPeriod]. No recorded attempt
	// is in doubt, so a request may be the first to reach the destination.
	HistoryInDoubt
)

var doubtNames = [...]string{"", "attempt", "success", "resend", "history"}

func (d Doubt) String() string { return name(doubtNames[:], int(d)) }

// ParseDoubt parses the result of [Doubt.String].
func ParseDoubt(s string) (Doubt, error) {
	if s == "" {
		return NoDoubt, nil
	}
	n, err := parse(doubtNames[:], s, "doubt")
	return Doubt(n), err
}

// InDoubt reports whether the step may have an effect that no definitive response confirms (G3).
func (t *Step) InDoubt() bool { return t.Doubt != NoDoubt }

// hasAttemptInDoubt reports whether the step is in doubt because of a request that is known to have
// been made.
func (t *Step) hasAttemptInDoubt() bool { return t.InDoubt() && t.Doubt != HistoryInDoubt }

// HasPriorSuccess reports whether Resend has reopened the step. That lasts until the step finishes,
// or a lookup or an operator shows that its recorded effect is gone. Such a step is always in
// doubt.
func (t *Step) HasPriorSuccess() bool { return t.Doubt == SuccessInDoubt || t.Doubt == ResendInDoubt }

// setInDoubt records that an attempt may have had an effect, which no stored undo request covers.
func (t *Step) setInDoubt() {
	if t.HasPriorSuccess() {
		t.Doubt = ResendInDoubt
		return
	}
	t.Doubt = AttemptInDoubt
}

// clearDoubt records that no attempt of an unfinished step has had an effect. That says nothing
// about a prior success, so a resent step stays in doubt and cannot end as if it had no effect.
func (t *Step) clearDoubt() {
	if t.HasPriorSuccess() {
		t.Doubt = SuccessInDoubt
		return
	}
	t.Doubt = NoDoubt
}

// UnprovenFactor is the multiple of the consistency delay after which a destination's index is
// assumed to have caught up, even if no later call proves it.
const UnprovenFactor = 10

// deduplicated reports whether the destination is known to recognize a resend of the step's
// request.
func (t *Step) deduplicated(env Env) bool {
	return t.Rules.canResend(t.Dir) && !t.keyWindowElapsed(env) && !t.connectionChanged()
}

// mustLookUp reports whether a lookup has to precede the next resend.
func (t *Step) mustLookUp(env Env) bool {
	return t.InDoubt() && t.Rules.HasLookup(t.Dir) && !t.deduplicated(env)
}

// NextIsLookup reports whether a claim would be for a lookup or poll rather than the step's
// request.
func (t *Step) NextIsLookup(env Env) bool {
	return t.Pending() || t.State == Resolving && t.Rules.HasLookup(t.Dir) || t.mustLookUp(env)
}

// replaysResponse reports whether the response to a resend is also the response to earlier
// attempts.
func (t *Step) replaysResponse() bool {
	return t.Rules.KeyPolicy(t.Dir).Idempotency == SameResponse && !t.connectionChanged()
}

// needsResult reports whether the saga cannot go on without the result of step t. It always needs
// that of a call which may leave a debt, such as a refund.
func (s *Saga) needsResult(t *Step) bool {
	nothingToUndo := t.Dir == Do && t.Rules.UndoNone && !t.Rules.ParkRejections && s.State.BeingCompensated()
	return !t.IsNotice() && !nothingToUndo
}

// endUnknownCalls ends the calls of s whose result is unknown, if the saga can go on without it.
// All others are left to Ebb's lookups or to an operator.
func (a *Aggregate) endUnknownCalls(s *Saga) (changed bool) {
	isCompensating := s.State.BeingCompensated()
	for _, t := range s.Steps {
		if t.Dir != Do {
			continue
		}
		isStuck := t.State == Parked && t.InDoubt()
		noticeDelaysUndo := t.State == Resolving && t.InDoubt() && t.IsNotice() && isCompensating
		switch {
		case isStuck && isCompensating && t.hasKnownSuccess() && !t.AwaitsConfirmation():
			// Only a resend has failed. The earlier success is known, and is undone as usual.
			t.dropResend()

		case isStuck && isCompensating && t.Rules.UndoByKey && !t.Pending():
			// An undo by key is right whether or not the call took effect.
			a.abandonForUndoByKey(t)

		case isStuck && t.AwaitsConfirmation() && s.isForward():
			// An operator has asked for this resend, so even a notice waits for their answer.
			continue

		case isStuck && !s.needsResult(t), noticeDelaysUndo:
			// For example, an email has timed out. Ebb would do the same whether or not it was
			// sent.
			reason := t.Reason
			t.finish(Abandoned, "may have taken effect, and has no undo")
			t.setReason("result unknown: " + reason)
			t.Doubt = AttemptInDoubt

		case s.UndoesLater(t) && t.Rules.UndoNone && t.State != Calling:
			// The pending call may still succeed, but there would be nothing to undo.
			t.finish(Abandoned, "was pending, and has no undo")
			t.Doubt = AttemptInDoubt

		default:
			continue
		}
		changed = true
	}
	return changed
}

// ResultUnknown reports whether the step has finished although it may or may not have taken effect.
func (t *Step) ResultUnknown() bool { return t.State == Abandoned && t.InDoubt() }

// mayTakeEffect reports whether the outcome of a request of the step is still unknown.
func (t *Step) mayTakeEffect() bool { return t.InDoubt() || t.State == Calling }

// keyExpired reports whether a resend could duplicate the effect because the key has expired at the
// destination.
func (t *Step) keyExpired(env Env) bool {
	return t.InDoubt() && t.keyWindowElapsed(env)
}

// keyWindowElapsed reports whether the destination's idempotency window has elapsed.
func (t *Step) keyWindowElapsed(env Env) bool {
	return env.Now >= t.FirstSent.Add(t.Rules.KeyPolicy(t.Dir).Retention())
}

// parkPaused parks in-doubt steps that have exceeded Rules.MaxElapsed at a paused destination (G9).
// No lookups run during a pause, and an outage would have the same result. It also starts the
// timeout of due steps if necessary, because a pause prevents the claim that normally starts it.
func (a *Aggregate) parkPaused(env Env) (changed bool) {
	for _, s := range a.Sagas {
		for _, t := range s.Steps {
			if !t.InDoubt() || t.Asleep || t.State != Ready && t.State != Resolving {
				continue
			}
			if t.FirstAttempt == 0 {
				t.FirstAttempt = env.Now
			}
			if t.maxElapsedExceeded(env) && env.paused(t.Dest) {
				t.park(ReasonUnresolved, "in doubt, and retry.max_elapsed exceeded: destination is paused")
				changed = true
			}
		}
	}
	return changed
}

// abandonForUndoByKey ends a call that is in doubt, and has it undone by its key. That also keeps
// the destination from applying the call later. It is undone first, as if it had been the last to
// succeed.
func (a *Aggregate) abandonForUndoByKey(t *Step) {
	t.finish(Abandoned, "in doubt: undone by idempotency key")
	t.UndoByKey = true
	t.Seq = a.nextSeq()
	t.UndoMode = UndoPinned
}
