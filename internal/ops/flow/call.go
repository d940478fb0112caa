package flow

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// attempt is an attempt that an endpoint is making.
type attempt struct {
	destination *Destination
	claim       sagastore.Claimed

	// These are set once the endpoint has asked for a response. If the script has none, err says why.
	kind    string
	request *dryrun.Request
	want    config.FlowCall
	err     error
	// returned is set once a real handler has been called.
	returned *returned
}

// newEndpoint returns an endpoint whose requests the player answers. It cannot read the environment or any file.
func (p *player) newEndpoint(d *Destination) (*endpoint.Endpoint, error) {
	env := func(name string) (string, bool) {
		value, ok := map[string]string{keyring.Env: encryptionKey}[name]
		return value, ok
	}
	return endpoint.New(endpoint.Config{
		Live: d.Spec, Store: endpoint.StoreOf(p.Store), Lookup: config.Lookup{Env: env}, Respond: p.respond,
		Handler: &gocall.Caller{Handler: p.handlerFor(d), Locks: gocall.NoLocks{}},
	})
}

// claimDueStep claims the next due step of a queue. The batch has no claim if the step needed no call, and its More field
// reports whether a step was due.
func (p *player) claimDueStep(ctx context.Context, d *Destination, dir saga.Direction) (sagastore.ClaimBatch, error) {
	var prepared sagastore.Prepared
	var preparedFor saga.ID
	batch, err := p.Store.Steps.Claim(ctx, sagastore.ClaimRequest{
		Destination: d.Name, Direction: dir, Worker: worker, Limit: 1, OldestFirst: true, Lease: d.Timeout,
		TestConditions: p.endpoints[d.Name].TestConditions,
		Prepare: func(ctx context.Context, c sagastore.Claimed, responses map[string]sagastore.Response) sagastore.Prepared {
			if !p.flow.Includes(d.Name) {
				return sagastore.Prepared{Outcome: saga.OutcomeSkipped, Reason: "the flow leaves this destination out"}
			}
			preparedFor = c.Saga
			prepared = p.endpoints[d.Name].Prepare(ctx, p.withTestKeys(c), responses)
			if p.script.blocked == (stepID{c.Saga, d.Name}) && dir == saga.Do {
				p.script.improvising = true
				prepared = sagastore.Prepared{Outcome: saga.OutcomeParked, Reason: "this variation blocks the call"}
			}
			return prepared
		},
	})
	if err != nil {
		return batch, err
	}
	p.dueIn[queue{d.Name, dir}] = batch.Next
	switch {
	case prepared.Outcome != 0:
		return batch, p.noteUnsent(d, prepared)
	case preparedFor != saga.ID{} && batch.Settled > 0:
		return batch, p.noteInvalidDelay(ctx, d, preparedFor)
	}
	return batch, nil
}

// noteInvalidDelay lists a saga's request if the store has parked it because its event has no valid time.
func (p *player) noteInvalidDelay(ctx context.Context, d *Destination, id saga.ID) error {
	view, err := p.Store.Views.SagaOf(ctx, id)
	if err != nil {
		return err
	}
	step := view.Step(d.Name, saga.Do)
	if step.Code != saga.ReasonInvalidDelay {
		return nil
	}
	return p.noteUnsent(d, sagastore.Prepared{Outcome: saga.OutcomeParked, Reason: step.Reason})
}

// withTestKeys returns a claim with the keys of a test file. Samples that repeat a key, and expected requests that
// contain one, then mean the same in a flow as in their own file.
//
// A real handler keeps its keys, because it would take a second call with the same key for a retry.
func (p *player) withTestKeys(c sagastore.Claimed) sagastore.Claimed {
	if p.isReal(c.Dest) {
		return c
	}
	c.Key = testKey(c.Dir)
	c.UndoKey = dryrun.UndoKey
	return c
}

func testKey(dir saga.Direction) string {
	if dir == saga.Undo {
		return dryrun.UndoKey
	}
	return dryrun.Key
}

// noteUnsent lists a request that was skipped, parked or rejected without being sent.
func (p *player) noteUnsent(d *Destination, prepared sagastore.Prepared) error {
	got := dryrun.Call{Kind: "request", Result: dryrun.ResultName(prepared.Outcome), Reason: prepared.Reason}
	p.calls = append(p.calls, Call{Destination: d.Name, Call: got, step: p.step})
	return p.script.takeUnsent(d.Name, got)
}

// call makes the attempt of a claim, records its result and compares it with the script.
func (p *player) call(ctx context.Context, c sagastore.Claimed) error {
	d := p.project.destination(c.Dest)
	a := &attempt{destination: d, claim: c}
	p.attempt = a
	if p.isReal(d.Name) {
		p.script.aliases.addKey(c)
	}
	result := p.endpoints[d.Name].Attempt(ctx, p.withTestKeys(c))
	if result.Released {
		return cmp.Or(ctx.Err(), fmt.Errorf("the call to %s was interrupted", d.Name))
	}
	call := Call{Destination: d.Name, step: p.step, saga: c.Saga, key: c.Key, route: c.Route, real: p.isReal(d.Name)}
	call.first = a.kind == "request" && !slices.ContainsFunc(p.calls, func(earlier Call) bool { return earlier.key == c.Key })
	if call.first && !d.Rules.Delay.IsZero() {
		call.SentAt = p.now.Truncate(time.Second)
	}
	call.Kind = cmp.Or(a.kind, claimedKind(c))
	call.Request = a.request
	if a.err != nil {
		p.calls = append(p.calls, call)
		return a.err
	}
	call.VendorID = result.VendorID
	switch {
	case call.Kind != "abort":
		call.Status = result.Exchange.Status
		call.Result = resultName(result.Result.Outcome)
	case a.request == nil:
		call.Result = dryrun.ResultName(saga.OutcomeParked)
	}
	call.Reason = result.Result.Reason
	if a.returned != nil && a.returned.err != nil {
		call.Reason = a.returned.err.Error() // redact.body withholds it from the result
	}
	p.calls = append(p.calls, call)
	if err := p.record(ctx, c, result); err != nil {
		return err
	}
	if a.request == nil {
		return nil // it could not be rendered, which the order's ending shows
	}
	if err := p.acceptResult(a, call.Call); err != nil {
		return err
	}
	return p.script.checkUndo(a.want, result)
}

// acceptResult returns a failure if an attempt differs from the script. In a variation, the script follows a real handler instead.
func (p *player) acceptResult(a *attempt, got dryrun.Call) error {
	switch {
	case a.returned == nil:
		return p.script.compare(a.want, got)
	case p.script.improvising:
		p.script.followHandler(p.question(a.kind), a.want, got)
		p.script.bindOutput(a.want, a.returned.output)
		return nil
	}
	if err := p.script.compare(a.want, got); err != nil {
		return err
	}
	changes := p.script.bindOutput(a.want, a.returned.output)
	if len(changes) == 0 {
		return nil
	}
	failure := callFailure(a.want.Pos, a.want.Destination, a.want.Kind, "")
	failure.Changes = changes
	return failure
}

// resultName names an outcome as a flow does. A flow does not say whether a call that is retried was sent.
func resultName(outcome saga.Outcome) string {
	if outcome == saga.OutcomeNotSent {
		outcome = saga.OutcomeRetry
	}
	return dryrun.ResultName(outcome)
}

// claimedKind returns the kind of call for which a step was claimed.
func claimedKind(c sagastore.Claimed) string {
	switch {
	case c.Aborting:
		return "abort"
	case c.Polling():
		return config.CallKind(c.Dir, "poll")
	case c.LookingUp:
		return config.CallKind(c.Dir, "lookup")
	}
	return config.CallKind(c.Dir, "request")
}

func (p *player) record(ctx context.Context, c sagastore.Claimed, result sagastore.AttemptResult) error {
	result.Claimed = c
	result.Worker = worker
	dropRealTime(&result)
	if c.Recheck != nil {
		return p.Store.Steps.RecordRecheck(ctx, result)
	}
	errs, err := p.Store.Steps.Record(ctx, []sagastore.AttemptResult{result})
	if err != nil {
		return err
	}
	return errs[0]
}

// dropRealTime removes the timings of an attempt, which the store would combine with its own clock.
func dropRealTime(result *sagastore.AttemptResult) {
	result.Exchange.Started = time.Time{}
	result.Exchange.Duration = 0
}

// takeAnswer takes the response to the current attempt's request from the script, and stores both in the attempt. It
// reports false if there is none.
//
// A lookup sends further requests, to check that the API does not give the same record for every key. Those get no
// response either.
func (p *player) takeAnswer(kind string, request render.Request) (ok bool) {
	a := p.attempt
	if a.request != nil {
		return false
	}
	a.kind = kind
	a.request = &dryrun.Request{Request: request.WithKeysReplaced(p.script.aliases.keys...)}
	a.want, a.err = p.script.takeAnswer(p.question(kind))
	return a.err == nil
}

// question describes the current attempt as a call of the given kind.
func (p *player) question(kind string) question {
	return question{destination: p.attempt.destination, kind: kind, claim: p.attempt.claim, index: len(p.calls)}
}

// respond answers an HTTP request.
func (p *player) respond(kind string, sent httpcall.Attempt) config.SampleResponse {
	request := sent.Request
	if p.attempt.claim.LookingUp {
		request.Header = withOwnKey(request.Header, sent.Key)
	}
	answered := p.takeAnswer(kind, request)
	if !answered {
		return config.SampleResponse{Status: http.StatusNotFound}
	}
	return *cmp.Or(p.attempt.want.Response, &config.SampleResponse{Status: http.StatusOK})
}

// withOwnKey returns the headers of a poll, lookup or abort with the key of a test file in place of its random one.
func withOwnKey(headers []render.Header, key string) []render.Header {
	headers = slices.Clone(headers)
	for i, h := range headers {
		headers[i].Value = strings.ReplaceAll(h.Value, key, dryrun.OwnKey)
	}
	return headers
}
