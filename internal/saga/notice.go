package saga

// IsNotice reports whether t is a call, such as an email, whose result does not change the course of its saga.
func (t *Step) IsNotice() bool {
	return t.Dir == Do && t.Rules.UndoNone && t.Rules.IgnoreRejections && !t.Rules.Pivot
}

// isRequired reports whether t is a call other than a notice.
func (t *Step) isRequired() bool { return t.Dir == Do && !t.IsNotice() }

// IsUnsentNotice reports whether t is a notice that ran out of retries without taking effect. Resend sends it.
func (t *Step) IsUnsentNotice() bool { return t.State == Rejected && t.Code == ReasonRetriesExhausted }

// resendNotice restarts an unsent notice, unless it has become obsolete.
func (a *Aggregate) resendNotice(env Env, s *Saga, t *Step) error {
	if !s.isForward() {
		return ErrAlreadyCompensated
	}
	if a.reachedAfter(s, t) {
		return ErrSuperseded
	}
	t.retireKey()
	t.restart(env)
	t.Resolution = ""
	a.advance(env)
	return nil
}

// reachedAfter reports whether a later event may have taken effect at the destination of step t.
func (a *Aggregate) reachedAfter(s *Saga, t *Step) bool {
	for _, x := range a.Sagas {
		later := x.Step(t.Dest, Do)
		if later != nil && before(s, x) && (later.State == Succeeded || later.mayTakeEffect()) {
			return true
		}
	}
	return false
}
