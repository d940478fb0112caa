package saga

import "errors"

// A step whose response matched no rule is in doubt, and never counts as rejected (G10). It is
// looked up if possible. Without a lookup, or after "not found", it parks. Reclassify applies a
// newer rule to its response.

// StoredResponse refers to the response that an open step's next transition depends on.
type StoredResponse struct {
	Kind ResponseKind
	// Epoch is the epoch of the attempt that received the response.
	Epoch int64
}

// ResponseKind is the reason a step refers to a stored response.
type ResponseKind uint8

// Response kinds. The zero value means that there is no such response.
//
// A response is provisional if a rule that is added later may classify it differently. That does
// not say whether the step has stopped, which only [Step.Unmatched] does. For example, a 503 and a
// 422 that no rule covers are both provisional, but Ebb retries after the former and stops at the
// latter.
const (
	Provisional       ResponseKind = iota + 1 // no other attempt is in doubt
	ProvisionalRepeat                         // another attempt is in doubt
	Polled                                    // pending; Ebb polls for the result
	Awaited                                   // pending; the result arrives only by callback
)

var responseKindNames = [...]string{"", "provisional", "provisional_repeat", "polled", "awaited"}

func (k ResponseKind) String() string { return name(responseKindNames[:], int(k)) }

// ParseResponseKind parses a response kind's name; the empty string is the zero value.
func ParseResponseKind(s string) (ResponseKind, error) {
	if s == "" {
		return 0, nil
	}
	n, err := parse(responseKindNames[:], s, "response kind")
	return ResponseKind(n), err
}

// Reclassifiable reports whether the step has stopped at a response that newer rules may resolve.
func (t *Step) Reclassifiable() bool {
	stopped := t.State == Parked || t.State == Resolving && t.Unmatched()
	return stopped && t.Response.Kind != 0 && t.Response.Kind != Polled
}

// Unmatched reports whether the step has stopped at a response that needs a rule, and no operator
// has retried it since. Such a request is not resent automatically, because it would get the same
// response.
func (t *Step) Unmatched() bool { return t.Code == ReasonUnmatched }

// parkUnmatched parks an unmatched step after its lookup. The reason still describes the response,
// which needs a rule.
func (t *Step) parkUnmatched(lookupResult string) {
	t.park(ReasonUnmatched, t.Reason+"; "+lookupResult)
}

// resolvable reports whether the outcome of the step can be determined without an operator.
func (t *Step) resolvable() bool { return t.Pending() || t.Rules.resolvable(t.Dir) }

// keepResponse records that the step depends on the response that r classifies, if it does.
func (t *Step) keepResponse(env Env, epoch int64, r Result) {
	t.Response = StoredResponse{Epoch: epoch}
	if r.Outcome == OutcomePending {
		t.FirstAttempt = env.Now // an earlier outage must not use up the pending timeout
		t.Lookups = 0
	}
	// A resend that was only turned away must not cast doubt on the known success.
	provisional := r.Outcome == OutcomeUnmatched || r.Unmatched && !t.hasKnownSuccess()
	switch {
	case r.Outcome == OutcomePending && r.Callback:
		t.Response.Kind = Awaited
	case r.Outcome == OutcomePending:
		t.Response.Kind = Polled
	case provisional && t.InDoubt():
		t.Response.Kind = ProvisionalRepeat
	case provisional:
		t.Response.Kind = Provisional
	default:
		t.Response.Epoch = 0
	}
}

// handleUnmatched looks up or parks a step whose response matched no rule. Whatever its status, the
// destination may have done the work.
func (t *Step) handleUnmatched(env Env, r Result) {
	if t.Rules.HasLookup(t.Dir) {
		t.resolve(env, r)
		return
	}
	t.park(r.Code, r.Reason)
}

// ErrNoResponse is returned by Reclassify if the step has not stopped at the given response.
var ErrNoResponse = errors.New("step is not blocked with a response to reclassify")

// Reclassify applies r, a new classification of the response that was received at epoch, as if that
// response had just arrived. Nothing is sent unless r calls for a retry.
func (a *Aggregate) Reclassify(env Env, id ID, dest string, dir Direction, epoch int64, r Result) error {
	s, t := a.findStep(id, dest, dir)
	switch {
	case t == nil:
		return ErrNoStep
	case !t.Reclassifiable() || t.Response.Epoch != epoch:
		return ErrNoResponse
	}
	r = s.distrustAbsence(t, r)
	if r.Outcome != OutcomeSucceeded && r.Outcome != OutcomeRejected && r.Outcome != OutcomePending {
		if t.Pending() { // only a result can end the wait
			r = Result{Outcome: OutcomePending, Callback: true, Reason: r.Reason, Abort: r.Abort}
		} else if err := a.checkResend(s, t); err != nil {
			return err
		}
	}
	if t.Response.Kind == Provisional {
		t.clearDoubt() // any doubt came from this response
	}
	t.Attempt = 1
	t.Requests = 1
	t.Lookups = 0
	t.FirstAttempt = env.Now
	a.applyResponse(env, s, t, epoch, r)
	a.advance(env)
	return nil
}
