package flow

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// script decides how each call is answered.
//
// While a flow is followed, every call must be the next one that the current step lists for its destination. Once a
// variation has begun, the script improvises: a listed call keeps its response, and any other call succeeds.
type script struct {
	step config.FlowStep
	// expected holds the calls that are still to come, by destination.
	expected map[string][]config.FlowCall
	// taken counts the calls that were removed from expected.
	taken int
	// changes holds the calls whose results a variation changes.
	changes []change
	// blocked, if not zero, is the request that a variation parks instead of sending it.
	blocked stepID
	// improvising is set once a variation has begun.
	improvising bool
	// ownIDs holds a replacer for each step whose request has a response in the flow. See [Destination.idReplacer].
	ownIDs  map[stepID]*strings.Replacer
	aliases aliases
}

// stepID identifies the request of one event to one destination, along with its polls and its undo.
type stepID struct {
	saga        saga.ID
	destination string
}

// change gives one request or undo another result.
type change struct {
	// index is the number of calls that precede it.
	index int
	// result is "rejected" or "pending".
	result string
}

// question is a call that awaits its response.
type question struct {
	destination *Destination
	kind        string
	claim       sagastore.Claimed
	// index is the number of calls that precede this one.
	index int
}

// call returns an expectation that the question's step makes a call of a kind, with a result.
func (q question) call(kind, result string) config.FlowCall {
	return config.FlowCall{Destination: q.destination.Name, TestCall: config.TestCall{Kind: kind, Result: result}}
}

// isPoll reports whether the question asks for the result of a pending call.
func (q question) isPoll() bool { return q.claim.Polling() && q.kind != "abort" }

// start expects the calls of a step.
func (s *script) start(step config.FlowStep) {
	s.step = step
	s.expected = map[string][]config.FlowCall{}
	for _, call := range step.Calls {
		s.expected[call.Destination] = append(s.expected[call.Destination], call)
	}
}

// finish returns a failure if the step lists a call that was not made.
func (s *script) finish() error {
	missing := s.nextCalls()
	if len(missing) == 0 || s.improvising {
		return nil
	}
	first := slices.MinFunc(missing, func(a, b config.FlowCall) int {
		return cmp.Or(cmp.Compare(a.Pos.Line, b.Pos.Line), cmp.Compare(a.Pos.Column, b.Pos.Column))
	})
	return callFailure(first.Pos, first.Destination, first.Kind, "the call was not made")
}

// next returns the next call that a destination is expected to get, or the zero value.
func (s *script) next(destination string) config.FlowCall {
	if calls := s.expected[destination]; len(calls) > 0 {
		return calls[0]
	}
	return config.FlowCall{}
}

// nextCalls returns the next call of each destination that has one, in the order of their names.
func (s *script) nextCalls() []config.FlowCall {
	var calls []config.FlowCall
	for _, destination := range slices.Sorted(maps.Keys(s.expected)) {
		if len(s.expected[destination]) > 0 {
			calls = append(calls, s.next(destination))
		}
	}
	return calls
}

// take removes and returns the next call of a destination, which must have one.
func (s *script) take(destination string) config.FlowCall {
	call := s.next(destination)
	s.expected[destination] = s.expected[destination][1:]
	s.taken++
	return call
}

// takeUnsent accounts for a request that was not sent. A step may list it, but need not.
func (s *script) takeUnsent(destination string, got dryrun.Call) error {
	next := s.next(destination)
	if next.Kind != got.Kind || next.Result != got.Result || next.Request != nil || next.Response != nil {
		return nil
	}
	return s.compare(s.take(destination), got)
}

// takeAnswer removes and returns what a call is expected to be, with its response if it needs one.
func (s *script) takeAnswer(q question) (config.FlowCall, error) {
	name := q.destination.Name
	if listed := s.next(name); q.kind == "request" && listed.Kind == q.kind && listed.Response != nil {
		s.ownIDs[stepID{q.claim.Saga, name}] = q.destination.idReplacer(*listed.Response, q.claim.Route)
	}
	changed := slices.IndexFunc(s.changes, func(c change) bool { return c.index == q.index })
	switch {
	case changed >= 0:
		s.improvising = true
		s.expectResult(q, s.changes[changed].result)
	case s.next(name).Kind == q.kind: // the call is the listed one
	case q.isPoll():
		// How often Ebb polls depends on its schedule, so a flow lists only the polls that matter.
		poll := q.call(q.kind, "pending")
		poll.Pos = s.step.Pos
		return s.withResponse(q.destination, poll, q.claim.Saga, q.claim.Route)
	case !s.improvising:
		return config.FlowCall{}, s.unexpected(q)
	case q.kind == "abort":
		s.expected[name] = []config.FlowCall{q.call("abort", ""), q.call(q.resultKind(), "rejected")}
	default:
		s.expectResult(q, "succeeded")
	}
	return s.withResponse(q.destination, s.take(name), q.claim.Saga, q.claim.Route)
}

// forces reports whether a variation needs a certain answer to a question, whatever a real handler would say. That is
// either its rejection, or a poll that keeps a call pending.
func (s *script) forces(q question) bool {
	staysPending := s.improvising && q.isPoll() && s.next(q.destination.Name).Kind != q.kind
	return staysPending || slices.Contains(s.changes, change{q.index, "rejected"})
}

// followHandler expects a successful poll if a real handler has only accepted a call that a variation expected to succeed.
func (s *script) followHandler(q question, want config.FlowCall, got dryrun.Call) {
	if want.Result == "succeeded" && got.Result == "pending" && !q.isPoll() && !config.IsCallback(q.resultKind()) {
		s.expected[q.destination.Name] = []config.FlowCall{q.call(q.resultKind(), "succeeded")}
	}
}

func (s *script) unexpected(q question) *Failure {
	next := s.next(q.destination.Name)
	if next.Kind == "" {
		return callFailure(s.step.Pos, q.destination.Name, q.kind, "the step does not list this call")
	}
	failure := callFailure(next.Pos, next.Destination, next.Kind, "")
	failure.Changes = []dryrun.Change{{Field: "call", Old: &next.Kind, New: &q.kind}}
	return failure
}

// expectResult replaces the calls that are expected at a destination with those that give the question's call a result.
// Some APIs never give that result in their response. They accept the request, and report the result later.
func (s *script) expectResult(q question, result string) {
	d := q.destination
	listed := s.next(d.Name)
	accepted := q.call(q.kind, "pending")
	if listed.Kind == accepted.Kind && listed.Result == accepted.Result {
		accepted = listed
	}
	if d.Handler && listed.Kind == accepted.Kind { // unlike an HTTP response, an output does not decide the result
		accepted.Response = listed.Response
	}
	canAccept := accepted.Response != nil || d.hasSample(q.kind, "pending", q.claim.Route)
	switch {
	case result == "pending":
		s.expected[d.Name] = []config.FlowCall{accepted}
	case q.kind == "undo" && result == "rejected" && !q.hasSampleFor(result):
		// Few test files have this sample. The file's rules decide what a bare refusal means, so any result is expected.
		refused := q.call(q.kind, "")
		refused.Response = &config.SampleResponse{Status: http.StatusUnprocessableEntity, Body: []byte("{}")}
		s.expected[d.Name] = []config.FlowCall{refused}
	case canAccept && !d.hasSample(q.kind, result, q.claim.Route):
		s.expected[d.Name] = []config.FlowCall{accepted, q.call(q.resultKind(), result)}
	default:
		s.expected[d.Name] = []config.FlowCall{q.call(q.kind, result)}
	}
}

// hasSampleFor reports whether the question's call can be given a result, at once or after it was pending.
func (q question) hasSampleFor(result string) bool {
	d := q.destination
	return d.hasSample(q.kind, result, q.claim.Route) || d.hasSample(q.resultKind(), result, q.claim.Route)
}

// resultKind returns the kind of the call that reports the result of the question's step once it is pending.
func (q question) resultKind() string {
	call := q.destination.Call(q.claim.Dir, q.claim.Route)
	switch {
	case call.Poll != nil:
		return config.CallKind(q.claim.Dir, "poll")
	case call.Lookup != nil:
		return config.CallKind(q.claim.Dir, "lookup")
	}
	return config.CallKind(q.claim.Dir, "callback")
}

// withResponse returns a call of a saga's step with a sample as its response, if it needs one and has none.
func (s *script) withResponse(d *Destination, call config.FlowCall, id saga.ID, route int) (config.FlowCall, error) {
	if call.Response != nil || !d.needsResponse(call.Kind, route) {
		return call, nil
	}
	sample := d.sample(call.Kind, call.Result, route)
	if sample == nil {
		return call, callFailure(call.Pos, d.Name, call.Kind, d.missingSample(call.Kind, call.Result))
	}
	call.Response = new(*sample)
	if replacer := s.ownIDs[stepID{id, d.Name}]; replacer != nil {
		call.Response.Body = []byte(replacer.Replace(string(sample.Body)))
	}
	return call, nil
}

// compare returns a failure if a call differs from what was expected. In a variation, only its result must match.
func (s *script) compare(want config.FlowCall, got dryrun.Call) error {
	if s.improvising {
		want.TestCall = config.TestCall{Result: want.Result}
	}
	changes := slices.DeleteFunc(dryrun.Compare(want.TestCall, got), s.aliases.explains)
	if len(changes) == 0 {
		return nil
	}
	if s.improvising {
		note := fmt.Sprintf("its sample for %s has the result %s in this flow (%s)", want.Result, got.Result, got.Reason)
		return callFailure(want.Pos, want.Destination, got.Kind, note)
	}
	failure := callFailure(want.Pos, want.Destination, got.Kind, "")
	failure.Changes = changes
	if got.Result != want.Result {
		failure.Note = got.Reason
	}
	return failure
}

// bindOutput gives the placeholders in an expected output their values. It returns the differences that remain.
func (s *script) bindOutput(want config.FlowCall, output []byte) []dryrun.Change {
	if want.Response == nil {
		return nil
	}
	changes := dryrun.CompareOutput(want.Response.Body, []byte(s.aliases.hideKeys(string(output))))
	for _, change := range changes {
		s.aliases.bind(change)
	}
	return slices.DeleteFunc(changes, s.aliases.explains)
}

// checkUndo returns a failure if a call has succeeded, but cannot be undone because its undo fails to render. Nothing
// else would show that unless the flow goes on to undo it.
func (s *script) checkUndo(want config.FlowCall, result sagastore.AttemptResult) error {
	if s.improvising || result.Result.UndoMode != saga.UndoBroken {
		return nil
	}
	return callFailure(want.Pos, want.Destination, want.Kind, "the call succeeds, but Ebb "+result.Exchange.Err)
}
