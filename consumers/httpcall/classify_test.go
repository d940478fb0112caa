package httpcall_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers/httpcall"
	"github.com/ebbline/ebb/consumers/render"
	"github.com/ebbline/ebb/saga"
)

// statuses mirrors the full status table in the reference documentation, for a forward POST.
var statuses = map[saga.Outcome][]int{
	saga.OutcomeSucceeded:     {200, 201, 204, 206, 299},
	saga.OutcomePending:       {202},
	saga.OutcomeRejected:      {400, 402, 404, 409, 410, 422},
	saga.OutcomeRetry:         {423, 425, 429},
	saga.OutcomeUnknown:       {100, 101, 207, 408, 499, 500, 502, 503, 504, 505, 507, 520, 599, 600, 999},
	saga.OutcomeMisconfigured: {300, 301, 302, 303, 304, 307, 308, 401, 403, 405, 406, 407, 411, 412, 413, 414, 415, 418, 421, 426, 428, 431, 451, 501},
}

func isOpen(outcome saga.Outcome, status int) bool {
	return outcome == saga.OutcomeUnknown || outcome == saga.OutcomePending || status == 302 || status == 303
}

func TestClassifyStatus(t *testing.T) {
	t.Parallel()
	for outcome, list := range statuses {
		for _, status := range list {
			for _, direction := range []saga.Direction{saga.Do, saga.Undo} {
				a, x := attemptBy(direction, "POST"), replied(status, "")
				got := httpcall.Classify(a, x)
				require.Equal(t, outcome, got.Outcome, "%s %d", direction, status)
				require.Equal(t, isOpen(outcome, status), got.InDoubt, "%s %d", direction, status)

				x.Complete = false
				got = httpcall.Classify(a, x)
				require.Equal(t, saga.OutcomeUnknown, got.Outcome, "a response that is cut says nothing: %d", status)
				require.True(t, got.InDoubt)
			}
		}
	}
}

func attemptBy(direction saga.Direction, method string) httpcall.Attempt {
	return httpcall.Attempt{Direction: direction, Request: render.Request{Method: method}}
}

// responded returns an Exchange with a complete response.
func replied(status int, body string) httpcall.Exchange {
	return httpcall.Exchange{Sent: true, Status: status, Complete: true, Response: render.NewResponse(nil, []byte(body))}
}

func TestClassify_SpecialCases(t *testing.T) {
	t.Parallel()
	type change func(*httpcall.Attempt, *httpcall.Exchange)
	inDoubt := func(a *httpcall.Attempt, _ *httpcall.Exchange) { a.InDoubt = true }
	last := func(a *httpcall.Attempt, _ *httpcall.Exchange) { a.InDoubt, a.LastAttempt = true, true }
	wait := func(_ *httpcall.Attempt, x *httpcall.Exchange) { x.AsksToWait = true }
	failed := func(kind httpcall.Kind, sent bool) change {
		return func(_ *httpcall.Attempt, x *httpcall.Exchange) {
			x.Err, x.Sent, x.Complete = &httpcall.Error{Kind: kind}, sent, false
		}
	}
	body := func(text string) change {
		return func(_ *httpcall.Attempt, x *httpcall.Exchange) { x.Response = render.NewResponse(nil, []byte(text)) }
	}
	early := func(a *httpcall.Attempt, x *httpcall.Exchange) {
		a.Early, x.Response = true, render.NewResponse(nil, []byte(`{"code":"not_found"}`))
	}
	const page, problem = "<!doctype html><title>Not found</title>", `{"code":"not_found"}`
	for _, c := range []struct {
		name   string
		dir    saga.Direction
		method string
		status int
		change change
		want   saga.Outcome
	}{
		{"nothing sent", saga.Do, "POST", 0, failed(httpcall.KindConnect, false), saga.OutcomeNotSent},
		{"nothing sent, set-up", saga.Do, "POST", 0, failed(httpcall.KindSetup, false), saga.OutcomeMisconfigured},
		{"sent, no response", saga.Do, "POST", 0, nil, saga.OutcomeUnknown},
		{"sent, no response, set-up", saga.Do, "POST", 0, failed(httpcall.KindAddress, true), saga.OutcomeUnknown},
		{"the API has nothing to delete", saga.Undo, "DELETE", 404, body(problem), saga.OutcomeSucceeded},
		{"a copy of the API does not have it yet", saga.Undo, "DELETE", 404, early, saga.OutcomeRetry},
		{"a copy of the API does not have it to refund yet", saga.Undo, "POST", 404, early, saga.OutcomeRetry},
		{"a copy of the API does not have the customer yet", saga.Do, "POST", 404, early, saga.OutcomeRetry},
		{"it is gone", saga.Undo, "DELETE", 410, nil, saga.OutcomeSucceeded},
		{"a page says that it is gone", saga.Undo, "DELETE", 410, body(page), saga.OutcomeMisconfigured},
		{"a gateway has no route to delete it", saga.Undo, "DELETE", 404, body(page), saga.OutcomeMisconfigured},
		{"nothing says who has not found it", saga.Undo, "DELETE", 404, nil, saga.OutcomeRejected},
		{"409 on DELETE undo", saga.Undo, "DELETE", 409, body(problem), saga.OutcomeRejected},
		{"404 on POST undo", saga.Undo, "POST", 404, body(problem), saga.OutcomeRejected},
		{"404 on DELETE do", saga.Do, "DELETE", 404, body(problem), saga.OutcomeRejected},
		{"a gateway has no route", saga.Do, "POST", 404, body(page), saga.OutcomeMisconfigured},
		{"409 in doubt", saga.Do, "POST", 409, inDoubt, saga.OutcomeUnknown},
		{"409 in doubt, once more", saga.Do, "POST", 409, last, saga.OutcomeRejected},
		{"422 in doubt", saga.Do, "POST", 422, inDoubt, saga.OutcomeRejected},
		{"503 with a wait", saga.Do, "POST", 503, wait, saga.OutcomeRetry},
		{"500 with a wait", saga.Do, "POST", 500, wait, saga.OutcomeUnknown},
		{"a login page", saga.Do, "POST", 200, body(page), saga.OutcomeUnknown},
		{"a login page to an undo", saga.Undo, "POST", 200, body(page), saga.OutcomeUnknown},
		{"an error with status 200", saga.Do, "POST", 200, body(`{"error":{"code":"declined"}}`), saga.OutcomeUnknown},
		{"no success with status 200", saga.Do, "POST", 200, body(`{"id":"7","success":false}`), saga.OutcomeUnknown},
		{"an undo that failed with status 200", saga.Undo, "POST", 200, body(`{"id":"7","status":"FAILED"}`), saga.OutcomeUnknown},
		{"an envelope with an error", saga.Do, "POST", 200, body(`{"payment":{"id":"7","status":"failure"}}`), saga.OutcomeUnknown},
		{"a rejection by its code", saga.Do, "POST", 200, body(`{"pspReference":"7","resultCode":"Refused"}`), saga.OutcomeUnknown},
		{"a rejection in a form", saga.Do, "POST", 200, body("response=2&responsetext=DECLINED"), saga.OutcomeUnknown},
		{"XML without an error", saga.Do, "POST", 200, body("<response><id>7</id><errors/></response>"), saga.OutcomeSucceeded},
		{"a part of a refund", saga.Undo, "POST", 200, body(`{"status":"partially_refunded","refunded":"0.40"}`), saga.OutcomeUnknown},
		{"a rejection by an error code", saga.Do, "POST", 200, body(`{"errcode":40013,"errmsg":"invalid"}`), saga.OutcomeUnknown},
		{"a rejection by a result code", saga.Do, "POST", 200, body(`{"return_code":"SUCCESS","result_code":"FAIL"}`), saga.OutcomeUnknown},
		{"an error code that is none", saga.Do, "POST", 200, body(`{"error_code":"0000","id":"7"}`), saga.OutcomeSucceeded},
		{"no error", saga.Do, "POST", 200, body(`{"id":"7","status":"paid","error":null,"errors":[],"success":true}`), saga.OutcomeSucceeded},
		{"a proxy asks to come back", saga.Do, "POST", 503, func(a *httpcall.Attempt, x *httpcall.Exchange) { wait(a, x); body(page)(a, x) }, saga.OutcomeUnknown},
		{"text that nothing reads", saga.Do, "POST", 200, body("OK"), saga.OutcomeSucceeded},
		{"200 in doubt", saga.Do, "POST", 200, inDoubt, saga.OutcomeSucceeded},
	} {
		a, x := attemptBy(c.dir, c.method), replied(c.status, "")
		if c.change != nil {
			c.change(&a, &x)
		}
		got := httpcall.Classify(a, x)
		require.Equal(t, c.want, got.Outcome, c.name)
		require.Equal(t, isOpen(c.want, c.status), got.InDoubt, c.name)
	}
}

// TestClassify_CoversAllStatuses checks that every status has an outcome and that only unresolved
// outcomes are in doubt.
func TestClassify_CoversAllStatuses(t *testing.T) {
	t.Parallel()
	for status := range 1000 {
		for bits := range 16 {
			a, x := attemptBy([]saga.Direction{saga.Do, saga.Undo}[bits&1], []string{"POST", "DELETE"}[bits>>1&1]), replied(status, "")
			x.AsksToWait, a.InDoubt = bits>>2&1 == 1, bits>>3&1 == 1
			got := httpcall.Classify(a, x)
			require.NotEmpty(t, got.Outcome)
			if got.Outcome != saga.OutcomeRetry {
				require.Equal(t, isOpen(got.Outcome, status), got.InDoubt, "%d %d", status, bits)
			}
		}
	}
}
