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
	saga.OutcomeSucceeded: {200, 201, 204, 206, 299},
	saga.OutcomePending:   {202},
	saga.OutcomeRejected:  {400, 402, 404, 409, 410, 422},
	saga.OutcomeRetry:     {423, 425, 429},
	saga.OutcomeUnknown:   {100, 101, 207, 408, 499, 500, 502, 503, 504, 505, 507, 520, 599, 600, 999},
	saga.OutcomeMisconfigured: {
		300, 301, 302, 303, 304, 307, 308, 401, 403, 405, 406, 407, 411, 412, 413, 414, 415, 418, 421, 426, 428, 431, 451, 501,
	},
}

func isInDoubt(outcome saga.Outcome, status int) bool {
	return outcome == saga.OutcomeUnknown || outcome == saga.OutcomePending || status == 302 || status == 303
}

func TestClassifyStatus(t *testing.T) {
	t.Parallel()
	for outcome, list := range statuses {
		for _, status := range list {
			for _, direction := range []saga.Direction{saga.Do, saga.Undo} {
				a, x := newAttempt(direction, "POST"), completeExchange(status, "")
				got := httpcall.Classify(a, x)
				require.Equal(t, outcome, got.Outcome, "%s %d", direction, status)
				require.Equal(t, isInDoubt(outcome, status), got.InDoubt, "%s %d", direction, status)

				x.Complete = false
				got = httpcall.Classify(a, x)
				require.Equal(t, saga.OutcomeUnknown, got.Outcome, "a truncated response is inconclusive: %d", status)
				require.True(t, got.InDoubt)
			}
		}
	}
}

func newAttempt(direction saga.Direction, method string) httpcall.Attempt {
	return httpcall.Attempt{Direction: direction, Request: render.Request{Method: method}}
}

// completeExchange returns an Exchange with a complete response.
func completeExchange(status int, body string) httpcall.Exchange {
	return httpcall.Exchange{Sent: true, Status: status, Complete: true, Response: render.NewResponse(nil, []byte(body))}
}

func TestClassify_SpecialCases(t *testing.T) {
	t.Parallel()
	type change func(*httpcall.Attempt, *httpcall.Exchange)
	inDoubt := func(a *httpcall.Attempt, _ *httpcall.Exchange) { a.InDoubt = true }
	last := func(a *httpcall.Attempt, _ *httpcall.Exchange) { a.InDoubt, a.LastAttempt = true, true }
	wait := func(_ *httpcall.Attempt, x *httpcall.Exchange) { x.HasRetryAfter = true }
	failed := func(kind httpcall.Kind, sent bool) change {
		return func(_ *httpcall.Attempt, x *httpcall.Exchange) {
			x.Err, x.Sent, x.Complete = &httpcall.Error{Kind: kind}, sent, false
		}
	}
	body := func(text string) change {
		return func(_ *httpcall.Attempt, x *httpcall.Exchange) { x.Response = render.NewResponse(nil, []byte(text)) }
	}
	early := func(a *httpcall.Attempt, x *httpcall.Exchange) {
		a.RetryNotFound, x.Response = true, render.NewResponse(nil, []byte(`{"code":"not_found"}`))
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
		{"nothing sent, setup error", saga.Do, "POST", 0, failed(httpcall.KindSetup, false), saga.OutcomeMisconfigured},
		{"sent, no response", saga.Do, "POST", 0, nil, saga.OutcomeUnknown},
		{"sent, no response, setup error", saga.Do, "POST", 0, failed(httpcall.KindAddress, true), saga.OutcomeUnknown},
		{"resource already deleted", saga.Undo, "DELETE", 404, body(problem), saga.OutcomeSucceeded},
		{"lagging replica on DELETE undo", saga.Undo, "DELETE", 404, early, saga.OutcomeRetry},
		{"lagging replica on POST undo", saga.Undo, "POST", 404, early, saga.OutcomeRetry},
		{"lagging replica on do", saga.Do, "POST", 404, early, saga.OutcomeRetry},
		{"410 on DELETE undo", saga.Undo, "DELETE", 410, nil, saga.OutcomeSucceeded},
		{"HTML 410 on DELETE undo", saga.Undo, "DELETE", 410, body(page), saga.OutcomeMisconfigured},
		{"gateway 404 on DELETE undo", saga.Undo, "DELETE", 404, body(page), saga.OutcomeMisconfigured},
		{"404 of unknown origin", saga.Undo, "DELETE", 404, nil, saga.OutcomeRejected},
		{"409 on DELETE undo", saga.Undo, "DELETE", 409, body(problem), saga.OutcomeRejected},
		{"404 on POST undo", saga.Undo, "POST", 404, body(problem), saga.OutcomeRejected},
		{"404 on DELETE do", saga.Do, "DELETE", 404, body(problem), saga.OutcomeRejected},
		{"gateway 404", saga.Do, "POST", 404, body(page), saga.OutcomeMisconfigured},
		{"409 in doubt", saga.Do, "POST", 409, inDoubt, saga.OutcomeUnknown},
		{"409 in doubt on the last attempt", saga.Do, "POST", 409, last, saga.OutcomeRejected},
		{"422 in doubt", saga.Do, "POST", 422, inDoubt, saga.OutcomeRejected},
		{"503 with Retry-After", saga.Do, "POST", 503, wait, saga.OutcomeRetry},
		{"500 with Retry-After", saga.Do, "POST", 500, wait, saga.OutcomeUnknown},
		{"login page", saga.Do, "POST", 200, body(page), saga.OutcomeUnknown},
		{"login page on undo", saga.Undo, "POST", 200, body(page), saga.OutcomeUnknown},
		{"200 with an error", saga.Do, "POST", 200, body(`{"error":{"code":"declined"}}`), saga.OutcomeUnknown},
		{"200 with success false", saga.Do, "POST", 200, body(`{"id":"7","success":false}`), saga.OutcomeUnknown},
		{"200 with a failed undo", saga.Undo, "POST", 200, body(`{"id":"7","status":"FAILED"}`), saga.OutcomeUnknown},
		{"error in an envelope", saga.Do, "POST", 200, body(`{"payment":{"id":"7","status":"failure"}}`), saga.OutcomeUnknown},
		{"rejection code", saga.Do, "POST", 200, body(`{"pspReference":"7","resultCode":"Refused"}`), saga.OutcomeUnknown},
		{"form-encoded rejection", saga.Do, "POST", 200, body("response=2&responsetext=DECLINED"), saga.OutcomeUnknown},
		{"XML without an error", saga.Do, "POST", 200, body("<response><id>7</id><errors/></response>"), saga.OutcomeSucceeded},
		{"partial refund", saga.Undo, "POST", 200, body(`{"status":"partially_refunded","refunded":"0.40"}`), saga.OutcomeUnknown},
		{"nonzero error code", saga.Do, "POST", 200, body(`{"errcode":40013,"errmsg":"invalid"}`), saga.OutcomeUnknown},
		{"failure result code", saga.Do, "POST", 200, body(`{"return_code":"SUCCESS","result_code":"FAIL"}`), saga.OutcomeUnknown},
		{"zero error code", saga.Do, "POST", 200, body(`{"error_code":"0000","id":"7"}`), saga.OutcomeSucceeded},
		{"no error", saga.Do, "POST", 200, body(`{"id":"7","status":"paid","error":null,"errors":[],"success":true}`), saga.OutcomeSucceeded},
		{"proxy page with Retry-After", saga.Do, "POST", 503, func(a *httpcall.Attempt, x *httpcall.Exchange) {
			wait(a, x)
			body(page)(a, x)
		}, saga.OutcomeUnknown},
		{"plain text without conditions", saga.Do, "POST", 200, body("OK"), saga.OutcomeSucceeded},
		{"200 in doubt", saga.Do, "POST", 200, inDoubt, saga.OutcomeSucceeded},
	} {
		a, x := newAttempt(c.dir, c.method), completeExchange(c.status, "")
		if c.change != nil {
			c.change(&a, &x)
		}
		got := httpcall.Classify(a, x)
		require.Equal(t, c.want, got.Outcome, c.name)
		require.Equal(t, isInDoubt(c.want, c.status), got.InDoubt, c.name)
	}
}

// TestClassify_CoversAllStatuses checks that every status has an outcome and that only unresolved
// outcomes are in doubt.
func TestClassify_CoversAllStatuses(t *testing.T) {
	t.Parallel()
	for status := range 1000 {
		for bits := range 16 {
			a, x := newAttempt([]saga.Direction{saga.Do, saga.Undo}[bits&1], []string{"POST", "DELETE"}[bits>>1&1]), completeExchange(status, "")
			x.HasRetryAfter, a.InDoubt = bits>>2&1 == 1, bits>>3&1 == 1
			got := httpcall.Classify(a, x)
			require.NotEmpty(t, got.Outcome)
			if got.Outcome != saga.OutcomeRetry {
				require.Equal(t, isInDoubt(got.Outcome, status), got.InDoubt, "%d %d", status, bits)
			}
		}
	}
}
