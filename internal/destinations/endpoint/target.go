package endpoint

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/destinations/classify"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// target is a step with its request, and the call that describes it in two versions of the file.
type target struct {
	sagastore.Claimed
	request render.Request
	// spec and pinned are of the step's version. pinned is nil if that version has no such call.
	spec   *config.Spec
	pinned *config.Call
	// latest is the same call in the latest version, or pinned if that version has none.
	latest *config.Call
}

func newTarget(s, latest *config.Spec, c sagastore.Claimed, request render.Request) target {
	t := target{Claimed: c, request: request, spec: s, pinned: s.Call(c.Dir, c.Route)}
	t.latest = t.pinned
	if latest.Hash != s.Hash { // the same file has the same call, so it needs no comparison
		t.latest = cmp.Or(latest.SameCall(s, c.Dir, c.Route), t.pinned)
	}
	return t
}

// followRename takes the latest call from the file that replaced a renamed destination. A call to
// another endpoint is ignored, because that file may have replaced several destinations.
func (e *Endpoint) followRename(t *target) error {
	if t.Successor == nil || t.pinned == nil {
		return nil
	}
	successor, err := e.parse(t.Successor)
	if err != nil {
		return err
	}
	call := successor.SameCall(t.spec, t.Dir, t.Route)
	if call == nil {
		return nil
	}
	isSame := call.SameEndpoint(t.pinned)
	if t.spec.Handler { // it has no endpoint to compare
		isSame = len(successor.RenamedFrom) <= 1
	}
	if isSame {
		t.latest = call
	}
	return nil
}

func (t target) poll() *config.Query   { return cmp.Or(t.latest.Poll, t.pinned.Poll) }
func (t target) lookup() *config.Query { return cmp.Or(t.latest.Lookup, t.pinned.Lookup) }

func (t target) callback() *config.Callback {
	if t.pinned == nil {
		return nil
	}
	return cmp.Or(t.latest.Callback, t.pinned.Callback)
}

// payloadCallback returns the callback that classifies payloads, or nil. A step that awaits a payload
// keeps its rules if the latest version has replaced them with a poll.
func (t target) payloadCallback() *config.Callback {
	switch {
	case t.pinned == nil:
		return nil
	case t.latest.Callback.HasResult():
		return t.latest.Callback
	case t.pinned.Callback.HasResult():
		return t.pinned.Callback
	}
	return nil
}

func (t target) scope(response render.Response) render.Scope {
	return render.Scope{Destination: t.spec.Name, Input: input(t.Claimed), Request: t.request, Response: response, Undo: t.Dir == saga.Undo}
}

func (t target) attempt() classify.Attempt {
	return classify.Attempt{Direction: t.Dir, Rules: t.spec.Rules, Number: t.Attempt, InDoubt: t.InDoubt}
}

// classify classifies the response to the request. The latest rules replace the pinned ones if they
// describe the same request. Otherwise neither is known to be right, so the two must agree.
func (t target) classify(response render.Response, hasRetryAfter bool) classify.Verdict {
	latest := t.classifyBy(t.latest, response, hasRetryAfter)
	if t.latest.SameRequest(t.pinned) {
		return latest
	}
	pinned := t.classifyBy(t.pinned, response, hasRetryAfter)
	if pinned.Outcome == latest.Outcome && pinned.InDoubt == latest.InDoubt {
		return latest
	}
	return t.disagreement(pinned, latest)
}

func (t target) classifyBy(call *config.Call, response render.Response, hasRetryAfter bool) classify.Verdict {
	a := t.attempt()
	a.HasRetryAfter = hasRetryAfter
	v := classify.Response(call, a, t.scope(response))
	v.Callback = v.Outcome == saga.OutcomePending && t.poll() == nil && t.lookup() == nil
	return v
}

// disagreement returns the verdict for a response that two versions classify differently.
//
// If the latest version has a rule for the response, no further rule can settle it, so the step does not wait for one.
// It is in doubt like a call that timed out: a lookup decides, and without a lookup the step is parked.
func (t target) disagreement(pinned, latest classify.Verdict) classify.Verdict {
	v := classify.Verdict{Record: latest.Record}
	v.Result = saga.Result{Outcome: saga.OutcomeUnmatched, InDoubt: true, Code: saga.ReasonHTTPStatus}
	if latest.Rule == nil {
		v.Code = saga.ReasonUnmatched // a new rule can make them agree
	}
	v.Reason = fmt.Sprintf("status %d: the request has changed since version %d, which %s, while the latest version %s",
		latest.Record.Status(), t.SpecVersion, describeVerdict(pinned), describeVerdict(latest))
	return v
}

func describeVerdict(v classify.Verdict) string {
	if v.Rule == nil {
		return "has no matching rule"
	}
	return "says " + strings.ToLower(v.Outcome.String()) + " (" + v.Rule.Name + ")"
}

// isOutdatedUndo reports whether the API has turned away an undo that the latest file has
// changed. Repeating the stored request would not help, and only an operator can replace it (G6).
// A credential is not part of that request.
func (t target) isOutdatedUndo(x httpcall.Exchange) bool {
	turnedAway := x.Outcome == saga.OutcomeMisconfigured && x.Status != 0 && !x.InDoubt && x.Code != saga.ReasonUnauthorized
	return t.Dir == saga.Undo && turnedAway && !t.latest.SameRequest(t.pinned)
}

// vendorID returns the ID by which results are delivered, or "" if x has none.
func (t target) vendorID(x httpcall.Exchange) string {
	callback := t.callback()
	if callback == nil || callback.ID == nil || !x.Complete || t.LookingUp && x.Outcome == saga.OutcomeUnknown {
		return ""
	}
	id, _ := t.scope(x.Response).Text(callback.ID) // error responses usually have no ID
	return id
}

// missingVendorID describes the callback's ID if a step awaits a callback, and x lacks that ID. It
// returns "" otherwise.
func (t target) missingVendorID(x httpcall.Exchange) string {
	if x.Outcome != saga.OutcomePending || !x.Callback {
		return ""
	}
	callback := t.callback()
	if callback == nil || callback.ID == nil {
		return ""
	}
	_, err := t.scope(x.Response).Text(callback.ID)
	return render.MissingValue(err)
}

// sameRules reports whether the responses to two calls are classified alike, so that the rules that a
// step is pinned to also fit the other call.
func sameRules(a, b *config.Call) bool {
	return a != nil && b != nil && a.Method == b.Method &&
		slices.EqualFunc(a.Result, b.Result, func(x, y config.Rule) bool { return x.String() == y.String() })
}
