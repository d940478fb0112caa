package httpcall_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/httpcall"
	"github.com/ebbline/ebb/saga"
)

func answer(t *testing.T, keys string) config.Answer {
	t.Helper()
	s, err := config.Parse("t.yaml", []byte("destination: x\non: E\nbase_url: http://h\nidempotent: true\nrequest: { url: /a }\nrevert: none\n"+keys))
	require.NoError(t, err)
	return s.Routes[0].Call.Answer
}

// TestRules checks that configured rules override the status code defaults.
func TestRules(t *testing.T) {
	t.Parallel()
	rules := answer(t, `
success_when: { path: $.ok, op: eq, value: true }
failure_when: { path: $.error, op: exists }
classify:
  - { status: 409, when: { path: $.code, op: eq, value: in_progress }, as: unknown }
  - { status: 409, when: { path: $.code, op: eq, value: already_done }, as: succeeded }
  - { status: ["418", "520-529"], as: retry }
  - { status: 404, as: misconfigured }
  - { when: { path: $.fatal, op: eq, value: true }, as: refused }
  - { status: 5xx, when: { path: $.stage, op: eq, value: validation }, as: refused }
`)
	for _, c := range []struct {
		status int
		body   string
		want   saga.Class
	}{
		{409, `{"code":"in_progress"}`, saga.ClassUnknown},
		{409, `{"code":"already_done"}`, saga.ClassSucceeded},
		{409, `{"code":"insufficient_stock"}`, saga.ClassRefused},
		{409, `no JSON`, saga.ClassRefused},
		{418, ``, saga.ClassRetry},
		{520, ``, saga.ClassRetry},
		{529, ``, saga.ClassRetry},
		{530, ``, saga.ClassUnknown},
		{404, ``, saga.ClassMisconfigured},
		{400, ``, saga.ClassRefused},
		{200, `{"ok":true}`, saga.ClassSucceeded},
		{200, `{"ok":false}`, saga.ClassRefused},
		{200, `{}`, saga.ClassUnknown},
		{201, `{"ok":true,"error":null}`, saga.ClassRefused},
		{200, `{"ok":true,"fatal":true}`, saga.ClassRefused},
		{200, `<html>`, saga.ClassUnknown},
		{204, ``, saga.ClassUnknown},
		{500, `{"stage":"validation"}`, saga.ClassRefused},
		{500, `{"stage":"capture"}`, saga.ClassUnknown},
		{503, ``, saga.ClassUnknown},
		{429, ``, saga.ClassRetry},
		{307, ``, saga.ClassMisconfigured},
	} {
		a, x := attemptBy(saga.Do, "POST"), replied(c.status, c.body)
		a.Answer = rules
		got := httpcall.Classify(a, x)
		require.Equal(t, c.want, got.Class, "%d %s", c.status, c.body)
		require.Equal(t, c.want == saga.ClassUnknown, got.InDoubt)

		x.Complete = false
		require.Equal(t, saga.ClassUnknown, httpcall.Classify(a, x).Class, "no rule reads half a reply")
		x.Sent = false
		require.Equal(t, saga.ClassNotSent, httpcall.Classify(a, x).Class)
	}

	a := attemptBy(saga.Do, "POST")
	a.Answer, a.InDoubt = rules, true
	require.Equal(t, saga.Result{Class: saga.ClassRetry, InDoubt: true, Code: saga.ReasonHTTPStatus, Reason: "status 418"}, httpcall.Classify(a, replied(418, "")),
		"what may have happened before stays open")

	a = attemptBy(saga.Do, "POST")
	a.Answer = answer(t, "failure_when: { path: $.error, op: exists }")
	require.Equal(t, saga.ClassSucceeded, httpcall.Classify(a, replied(200, `{}`)).Class)

	gone := attemptBy(saga.Undo, "DELETE")
	require.Equal(t, saga.ClassSucceeded, httpcall.Classify(gone, replied(404, `{}`)).Class)
	gone.Answer = answer(t, "classify: [ { status: 404, as: refused } ]")
	require.Equal(t, saga.ClassRefused, httpcall.Classify(gone, replied(404, `{}`)).Class, "a rule of the undo comes before the default of a DELETE")
}

func TestPendingRules(t *testing.T) {
	t.Parallel()
	rules := answer(t, `
lookup: { url: "/a/{idempotencyKey}" }
pending_when: { path: $.status, op: eq, value: accepted }
classify: [ { status: 409, when: { path: $.code, op: eq, value: in_progress }, as: pending } ]
`)
	for _, c := range []struct {
		status int
		body   string
		want   saga.Class
	}{
		{200, `{"status":"accepted"}`, saga.ClassPending},
		{200, `{"status":"captured"}`, saga.ClassSucceeded},
		{202, `{}`, saga.ClassPending},
		{409, `{"code":"in_progress"}`, saga.ClassPending},
		{409, `{}`, saga.ClassRefused},
		{200, `<html>`, saga.ClassUnknown},
	} {
		a := attemptBy(saga.Do, "POST")
		a.Answer = rules
		got := httpcall.Classify(a, replied(c.status, c.body))
		require.Equal(t, c.want, got.Class, "%d %s", c.status, c.body)
		require.Equal(t, c.want == saga.ClassPending || c.want == saga.ClassUnknown, got.InDoubt)
	}
}

func TestClassify_SetsReasonCode(t *testing.T) {
	t.Parallel()
	for status, want := range map[int]saga.ReasonCode{401: saga.ReasonUnauthorized, 403: saga.ReasonUnauthorized, 503: saga.ReasonHTTPStatus} {
		got := httpcall.Classify(httpcall.Attempt{Direction: saga.Do}, httpcall.Exchange{Sent: true, Complete: true, Status: status})
		require.Equal(t, want, got.Code, status)
	}
	got := httpcall.Classify(httpcall.Attempt{}, httpcall.Exchange{Err: &config.ResolveError{Reference: "https://${env:HOST}/v1"}})
	require.Equal(t, saga.ReasonInvalidEnv, got.Code)
	require.Equal(t, "HOST", got.CodeArg)
	require.Empty(t, httpcall.Classify(httpcall.Attempt{}, httpcall.Exchange{Err: &config.ResolveError{Reference: "${file:token}"}}).Code)
}
