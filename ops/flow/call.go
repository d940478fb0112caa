package flow

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/dryrun"
	"github.com/ebbline/ebb/consumers/endpoint"
	"github.com/ebbline/ebb/consumers/gocall"
	"github.com/ebbline/ebb/consumers/httpcall"
	"github.com/ebbline/ebb/consumers/render"
	"github.com/ebbline/ebb/internal/keyring"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/store/sagastore"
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
}

// newEndpoint returns an endpoint whose requests the player answers. It cannot read the environment or any file.
func (p *player) newEndpoint(d *Destination) (*endpoint.HTTP, error) {
	env := func(name string) (string, bool) {
		value, ok := map[string]string{keyring.Env: encryptionKey}[name]
		return value, ok
	}
	handler := gocall.Handler{Do: p.handlerFunc("request"), Undo: p.handlerFunc("undo"), Find: p.handlerFunc("lookup")}
	return endpoint.New(endpoint.Config{
		Live: d.Spec, Store: endpoint.StoreOf(p.Store), Lookup: config.Lookup{Env: env}, Respond: p.respond,
		Handler: &gocall.Caller{Handler: handler, Locks: noLocks{}},
	})
}

// claimDueStep claims the next due step of a queue. The batch has no claim if the step needed no call, and its More field
// reports whether a step was due.
func (p *player) claimDueStep(ctx context.Context, d *Destination, dir saga.Direction) (sagastore.ClaimBatch, error) {
	var prepared sagastore.Prepared
	batch, err := p.Store.Steps.Claim(ctx, sagastore.ClaimRequest{
		Destination: d.Name, Direction: dir, Worker: worker, Limit: 1, OldestFirst: true, Lease: d.Timeout,
		Prepare: func(ctx context.Context, c sagastore.Claimed, responses map[string]sagastore.Response) sagastore.Prepared {
			prepared = p.endpoints[d.Name].Prepare(ctx, withTestKeys(c), responses)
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
	if prepared.Outcome != 0 {
		return batch, p.noteUnsent(d, prepared)
	}
	return batch, nil
}

// withTestKeys returns a claim with the keys of a test file. Samples that repeat a key, and expected requests that
// contain one, then mean the same in a flow as in their own file.
func withTestKeys(c sagastore.Claimed) sagastore.Claimed {
	c.Key = dryrun.Key
	if c.Dir == saga.Undo {
		c.Key = dryrun.UndoKey
	}
	c.UndoKey = dryrun.UndoKey
	return c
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
	result := p.endpoints[d.Name].Attempt(ctx, withTestKeys(c))
	if result.Released {
		return cmp.Or(ctx.Err(), fmt.Errorf("the call to %s was interrupted", d.Name))
	}
	call := Call{Destination: d.Name, step: p.step, saga: c.Saga, key: c.Key, route: c.Route}
	call.first = a.kind == "request" && !slices.ContainsFunc(p.calls, func(earlier Call) bool { return earlier.key == c.Key })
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
		call.Result = dryrun.ResultName(result.Result.Outcome)
	case a.request == nil:
		call.Result = dryrun.ResultName(saga.OutcomeParked)
	}
	call.Reason = result.Result.Reason
	p.calls = append(p.calls, call)
	if err := p.record(ctx, c, result); err != nil {
		return err
	}
	if a.request == nil {
		return nil // it could not be rendered, which the order's ending shows
	}
	if err := p.script.compare(a.want, call.Call); err != nil {
		return err
	}
	return p.script.checkUndo(a.want, result)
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
	a.request = &dryrun.Request{Request: request}
	a.want, a.err = p.script.takeAnswer(question{destination: a.destination, kind: kind, claim: a.claim, index: len(p.calls)})
	return a.err == nil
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

// handlerOutcome returns the outcome that a result names. It reports false if a Go handler cannot have it.
func handlerOutcome(result string) (outcome saga.Outcome, ok bool) {
	possible := []saga.Outcome{saga.OutcomeSucceeded, saga.OutcomeRejected, saga.OutcomeRetry, saga.OutcomeUnknown, saga.OutcomeNotFound}
	for _, o := range possible {
		if dryrun.ResultName(o) == result {
			return o, true
		}
	}
	return 0, false
}

// handlerFunc returns a method of a Go handler that has the expected result. Its output is the body of the expected
// response, or an empty object.
func (p *player) handlerFunc(kind string) gocall.Func {
	return func(_ context.Context, call gocall.Call) ([]byte, error) {
		request := render.Request{Method: config.MethodDo, Body: call.Input}
		switch kind {
		case "undo":
			request = render.Request{Method: config.MethodUndo, Body: render.UndoBody(call.Input, call.Output)}
		case "lookup":
			request = render.Request{Method: "Find"}
		}
		notFound := &gocall.Error{Outcome: saga.OutcomeNotFound, Summary: "not found"}
		if call.Key != withTestKeys(p.attempt.claim).Key {
			return nil, notFound
		}
		answered := p.takeAnswer(kind, request)
		if !answered {
			return nil, notFound
		}
		want := p.attempt.want
		outcome, _ := handlerOutcome(want.Result) // Validate has checked it
		switch {
		case outcome != saga.OutcomeSucceeded:
			return nil, &gocall.Error{Outcome: outcome, Summary: cmp.Or(want.Reason, want.Result)}
		case want.Response == nil || want.Response.Body == nil:
			return []byte("{}"), nil
		}
		return want.Response.Body, nil
	}
}

// noLocks is the [gocall.Locker] of handlers that never run concurrently.
type noLocks struct{}

func (noLocks) Acquire(string) (release func(), err error) { return func() {}, nil }

func (noLocks) Idle(_ string, sinceLease, period time.Duration) bool { return sinceLease >= period }
