package httpcall_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/httpcall"
	"github.com/ebbline/ebb/saga"
)

func classification(t *testing.T, keys string) config.Classification {
	t.Helper()
	s, err := config.Parse("t.yaml",
		[]byte("destination: x\non: E\nbase_url: http://h\nidempotent: true\nrequest: { url: /a }\nundo: none\n"+keys))
	require.NoError(t, err)
	return s.Routes[0].Call.Classification
}

// TestRules checks that configured rules override the status code defaults.
func TestRules(t *testing.T) {
	t.Parallel()
	rules := classification(t, `
success_when: { path: $.ok, op: eq, value: true }
failure_when: { path: $.error, op: exists }
classify:
  - { status: 409, when: { path: $.code, op: eq, value: in_progress }, as: unknown }
  - { status: 409, when: { path: $.code, op: eq, value: already_done }, as: succeeded }
  - { status: ["418", "520-529"], as: retry }
  - { status: 404, as: misconfigured }
  - { when: { path: $.fatal, op: eq, value: true }, as: rejected }
  - { status: 5xx, when: { path: $.stage, op: eq, value: validation }, as: rejected }
`)
	for _, c := range []struct {
		status int
		body   string
		want   saga.Outcome
	}{
		{409, `{"code":"in_progress"}`, saga.OutcomeUnknown},
		{409, `{"code":"already_done"}`, saga.OutcomeSucceeded},
		{409, `{"code":"insufficient_stock"}`, saga.OutcomeRejected},
		{409, `no JSON`, saga.OutcomeRejected},
		{418, ``, saga.OutcomeRetry},
		{520, ``, saga.OutcomeRetry},
		{529, ``, saga.OutcomeRetry},
		{530, ``, saga.OutcomeUnknown},
		{404, ``, saga.OutcomeMisconfigured},
		{400, ``, saga.OutcomeRejected},
		{200, `{"ok":true}`, saga.OutcomeSucceeded},
		{200, `{"ok":false}`, saga.OutcomeRejected},
		{200, `{}`, saga.OutcomeUnknown},
		{201, `{"ok":true,"error":null}`, saga.OutcomeRejected},
		{200, `{"ok":true,"fatal":true}`, saga.OutcomeRejected},
		{200, `<html>`, saga.OutcomeUnknown},
		{204, ``, saga.OutcomeUnknown},
		{500, `{"stage":"validation"}`, saga.OutcomeRejected},
		{500, `{"stage":"capture"}`, saga.OutcomeUnknown},
		{503, ``, saga.OutcomeUnknown},
		{429, ``, saga.OutcomeRetry},
		{307, ``, saga.OutcomeMisconfigured},
	} {
		a, x := newAttempt(saga.Do, "POST"), completeExchange(c.status, c.body)
		a.Classification = rules
		got := httpcall.Classify(a, x)
		require.Equal(t, c.want, got.Outcome, "%d %s", c.status, c.body)
		require.Equal(t, c.want == saga.OutcomeUnknown, got.InDoubt)

		x.Complete = false
		require.Equal(t, saga.OutcomeUnknown, httpcall.Classify(a, x).Outcome, "rules do not apply to a truncated response")
		x.Sent = false
		require.Equal(t, saga.OutcomeNotSent, httpcall.Classify(a, x).Outcome)
	}

	a := newAttempt(saga.Do, "POST")
	a.Classification, a.InDoubt = rules, true
	require.Equal(t, saga.Result{Outcome: saga.OutcomeRetry, InDoubt: true, Code: saga.ReasonHTTPStatus, Reason: "status 418"},
		httpcall.Classify(a, completeExchange(418, "")),
		"an in-doubt step stays in doubt")

	a = newAttempt(saga.Do, "POST")
	a.Classification = classification(t, "failure_when: { path: $.error, op: exists }")
	require.Equal(t, saga.OutcomeSucceeded, httpcall.Classify(a, completeExchange(200, `{}`)).Outcome)

	gone := newAttempt(saga.Undo, "DELETE")
	require.Equal(t, saga.OutcomeSucceeded, httpcall.Classify(gone, completeExchange(404, `{}`)).Outcome)
	gone.Classification = classification(t, "classify: [ { status: 404, as: rejected } ]")
	require.Equal(t, saga.OutcomeRejected, httpcall.Classify(gone, completeExchange(404, `{}`)).Outcome,
		"an undo rule overrides the DELETE default")
}

func TestPendingRules(t *testing.T) {
	t.Parallel()
	rules := classification(t, `
lookup: { url: "/a/{idempotencyKey}" }
pending_when: { path: $.status, op: eq, value: accepted }
classify: [ { status: 409, when: { path: $.code, op: eq, value: in_progress }, as: pending } ]
`)
	for _, c := range []struct {
		status int
		body   string
		want   saga.Outcome
	}{
		{200, `{"status":"accepted"}`, saga.OutcomePending},
		{200, `{"status":"captured"}`, saga.OutcomeSucceeded},
		{202, `{}`, saga.OutcomePending},
		{409, `{"code":"in_progress"}`, saga.OutcomePending},
		{409, `{}`, saga.OutcomeRejected},
		{200, `<html>`, saga.OutcomeUnknown},
	} {
		a := newAttempt(saga.Do, "POST")
		a.Classification = rules
		got := httpcall.Classify(a, completeExchange(c.status, c.body))
		require.Equal(t, c.want, got.Outcome, "%d %s", c.status, c.body)
		require.Equal(t, c.want == saga.OutcomePending || c.want == saga.OutcomeUnknown, got.InDoubt)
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
