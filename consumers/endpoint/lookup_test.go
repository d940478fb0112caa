package endpoint

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/httpcall"
	"github.com/ebbline/ebb/consumers/render"
	"github.com/ebbline/ebb/saga"
)

func lookupOf(t *testing.T, keys string) *config.LookupCall {
	t.Helper()
	s, err := config.Parse("t.yaml",
		[]byte("destination: x\non: E\nbase_url: http://h\nrequest: { url: /a }\nundo: none\nlookup: { url: /a/b"+keys+" }\n"))
	require.NoError(t, err)
	return s.Lookup
}

func TestLookupResult(t *testing.T) {
	t.Parallel()
	plain := lookupOf(t, "")
	full := lookupOf(t, `, found_when: { path: $.s, op: eq, value: done }, rejected_when: { path: $.s, op: eq, value: no },
  not_found_when: { path: $.s, op: eq, value: none }, pending_when: { path: $.s, op: eq, value: soon }`)
	for _, c := range []struct {
		l      *config.LookupCall
		status int
		body   string
		want   saga.Outcome
	}{
		{plain, 200, `{"id":"7","refunds":[]}`, saga.OutcomeSucceeded},
		{plain, 200, `{}`, saga.OutcomeUnknown},
		{plain, 200, `[]`, saga.OutcomeUnknown},
		{plain, 200, `{"total":0,"items":[]}`, saga.OutcomeUnknown},
		{plain, 200, `{"id":"7","status":"failed"}`, saga.OutcomeUnknown},
		{plain, 200, `{"payment":{"id":"7","status":"IN_PROGRESS"}}`, saga.OutcomeUnknown},
		{plain, 200, `<html>`, saga.OutcomeUnknown},
		{plain, 200, `OK`, saga.OutcomeUnknown},
		{plain, 200, `null`, saga.OutcomeUnknown},
		{plain, 204, ``, saga.OutcomeUnknown},
		{plain, 404, `{}`, saga.OutcomeNotFound},
		{plain, 410, ``, saga.OutcomeNotFound},
		{plain, 404, `<html><h1>404`, saga.OutcomeUnknown},
		{plain, 401, ``, saga.OutcomeUnknown},
		{plain, 302, ``, saga.OutcomeUnknown},
		{plain, 500, ``, saga.OutcomeUnknown},
		{plain, 0, ``, saga.OutcomeUnknown},
		{full, 200, `{"s":"done"}`, saga.OutcomeSucceeded},
		{full, 200, `{"s":"no"}`, saga.OutcomeRejected},
		{full, 200, `{"s":"none"}`, saga.OutcomeNotFound},
		{full, 200, `{"s":"soon"}`, saga.OutcomeUnknown},
		{full, 200, `{"s":"what"}`, saga.OutcomeUnknown},
		{full, 200, `not JSON`, saga.OutcomeUnknown},
		{full, 404, `{"s":"none"}`, saga.OutcomeNotFound},
		{full, 404, `{"s":"no route"}`, saga.OutcomeUnknown},
		{full, 404, ``, saga.OutcomeUnknown},
	} {
		got := lookupResult(c.l, httpcall.Exchange{Status: c.status, Response: render.NewResponse(nil, []byte(c.body))})
		require.Equal(t, c.want, got.Outcome, "%d %s", c.status, c.body)
		require.Equal(t, c.want == saga.OutcomeSucceeded, got.Reason == "")
	}
	later := httpcall.Exchange{Status: 429, Result: saga.Result{Outcome: saga.OutcomeRetry, RetryAfter: time.Minute}}
	require.Equal(t, time.Minute, lookupResult(plain, later).RetryAfter, "a lookup honors Retry-After")
	got := lookupResult(plain, httpcall.Exchange{Status: 200, Err: errors.New("cut"), Result: saga.Result{Reason: "cut"}})
	require.Equal(t, saga.Result{Outcome: saga.OutcomeUnknown, Reason: "lookup: cut"}, got)
}
