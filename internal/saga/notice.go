package saga

import "slices"

// IsNotice reports whether t is a call, such as an email, whose result does not change the course
// of its saga.
func (t *Step) IsNotice() bool { return t.Dir == Do && t.Rules.IsNotice() }

// IsNotice reports whether the calls with these rules are notices. See [Step.IsNotice].
func (r *Rules) IsNotice() bool { return r.UndoNone && r.IgnoreRejections && !r.Pivot }

// isRequired reports whether t is a call other than a notice.
func (t *Step) isRequired() bool { return t.Dir == Do && !t.IsNotice() }

// hasRequiredCall reports whether the saga has a call other than a notice.
func (s *Saga) hasRequiredCall() bool { return slices.ContainsFunc(s.Steps, (*Step).isRequired) }

// IsUnsentNotice reports whether t is a notice that ran out of retries without taking effect.
// Resend sends it.
func (t *Step) IsUnsentNotice() bool { return t.State == Rejected && t.Code == ReasonRetriesExhausted }

// resendNotice restarts an unsent notice, unless it has become obsolete.
func (a *Aggregate) resendNotice(env Env, s *Saga, t *Step) error {
	if !s.isForward() {
		return ErrAlreadyCompensated
	}
	// "Your order has shipped" must not follow "Your order has arrived".
	for _, x := range a.Sagas {
		later := x.Step(t.Dest, Do)
		if later != nil && before(s, x) && (later.State == Succeeded || later.mayTakeEffect()) {
			return ErrSuperseded
		}
	}
	t.retireKey()
	t.restart(env)
	t.Resolution = ""
	a.advance(env)
	return nil
}
