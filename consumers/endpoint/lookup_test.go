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
	s, err := config.Parse("t.yaml", []byte("destination: x\non: E\nbase_url: http://h\nrequest: { url: /a }\nrevert: none\nlookup: { url: /a/b"+keys+" }\n"))
	require.NoError(t, err)
	return s.Lookup
}

func TestLookupResult(t *testing.T) {
	t.Parallel()
	plain := lookupOf(t, "")
	full := lookupOf(t, `, found_when: { path: $.s, op: eq, value: done }, refused_when: { path: $.s, op: eq, value: no },
  not_found_when: { path: $.s, op: eq, value: none }, pending_when: { path: $.s, op: eq, value: soon }`)
	for _, c := range []struct {
		l      *config.LookupCall
		status int
		body   string
		want   saga.Class
	}{
		{plain, 200, `{"id":"7","refunds":[]}`, saga.ClassSucceeded},
		{plain, 200, `{}`, saga.ClassUnknown},
		{plain, 200, `[]`, saga.ClassUnknown},
		{plain, 200, `{"total":0,"items":[]}`, saga.ClassUnknown},
		{plain, 200, `{"id":"7","status":"failed"}`, saga.ClassUnknown},
		{plain, 200, `{"payment":{"id":"7","status":"IN_PROGRESS"}}`, saga.ClassUnknown},
		{plain, 200, `<html>`, saga.ClassUnknown},
		{plain, 200, `OK`, saga.ClassUnknown},
		{plain, 200, `null`, saga.ClassUnknown},
		{plain, 204, ``, saga.ClassUnknown},
		{plain, 404, `{}`, saga.ClassNotFound},
		{plain, 410, ``, saga.ClassNotFound},
		{plain, 404, `<html><h1>404`, saga.ClassUnknown},
		{plain, 401, ``, saga.ClassUnknown},
		{plain, 302, ``, saga.ClassUnknown},
		{plain, 500, ``, saga.ClassUnknown},
		{plain, 0, ``, saga.ClassUnknown},
		{full, 200, `{"s":"done"}`, saga.ClassSucceeded},
		{full, 200, `{"s":"no"}`, saga.ClassRefused},
		{full, 200, `{"s":"none"}`, saga.ClassNotFound},
		{full, 200, `{"s":"soon"}`, saga.ClassUnknown},
		{full, 200, `{"s":"what"}`, saga.ClassUnknown},
		{full, 200, `not JSON`, saga.ClassUnknown},
		{full, 404, `{"s":"none"}`, saga.ClassNotFound},
		{full, 404, `{"s":"no route"}`, saga.ClassUnknown},
		{full, 404, ``, saga.ClassUnknown},
	} {
		got := lookupResult(c.l, httpcall.Exchange{Status: c.status, Reply: render.NewReply(nil, []byte(c.body))})
		require.Equal(t, c.want, got.Class, "%d %s", c.status, c.body)
		require.Equal(t, c.want == saga.ClassSucceeded, got.Reason == "")
	}
	later := httpcall.Exchange{Status: 429, Result: saga.Result{Class: saga.ClassRetry, RetryAfter: time.Minute}}
	require.Equal(t, time.Minute, lookupResult(plain, later).RetryAfter, "a lookup waits as long as it is asked to")
	got := lookupResult(plain, httpcall.Exchange{Status: 200, Err: errors.New("cut"), Result: saga.Result{Reason: "cut"}})
	require.Equal(t, saga.Result{Class: saga.ClassUnknown, Reason: "lookup: cut"}, got)
}
