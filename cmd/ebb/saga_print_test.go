package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// The reason for a rejection is in the response body, not the status code.
func TestPrintSagas_ShowsResponses(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 1000)
	rejected := &saga.Step{Dest: "crm", Dir: saga.Do, State: saga.Rejected, Rules: &saga.Rules{}}
	sagas := sagastore.ViewsOf(&saga.Aggregate{Sagas: []*saga.Saga{{State: saga.Compensated, Steps: []*saga.Step{rejected}}}}, saga.Env{})
	sagas[0].Steps[0].StepDetails = &sagastore.StepDetails{
		Request: &sagastore.RequestView{Method: "POST", URL: "/vouchers", Headers: map[string]string{"X-Card": "***"}, Body: `{"order":7}`},
		Attempts: []sagastore.AttemptView{
			{Outcome: "UNKNOWN", Status: 500, Response: long}, {Outcome: "REJECTED", Status: 422, Response: "{\"error\":\"no vouchers\x1b[2J\"}"},
			{Outcome: "SUCCEEDED", Status: 200, Response: `{"id":"v-1"}`},
		},
	}
	var out strings.Builder
	printSagas(&out, sagas)
	require.Contains(t, out.String(), "      request: POST /vouchers {\"order\":7}\n        X-Card: ***\n")
	require.Contains(t, out.String(), `response: {"id":"v-1"}`)
	require.Contains(t, out.String(), "response: "+long+"\n")
}

func TestFormatNextTry_IsNeverInThePast(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 3, 1, 9, 30, 0, 0, time.UTC)
	require.Equal(t, "2026-03-01 09:32:00Z", formatNextTry(now.Add(2*time.Minute), now))
	require.NotContains(t, formatNextTry(now.Add(-2*time.Minute), now), "2026")
}

func TestPrintMatch_NamesAnEventID(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	target := inspect.Target{Key: sagastore.Key{Type: "order", ID: "7"}}
	printMatch(&out, "7", target)
	require.Empty(t, out.String())

	target.Match = inspect.MatchEventID
	printMatch(&out, "26", target)
	require.Equal(t, "26 matched an event ID in order 7\n\n", out.String())
}

func TestPrintSagas_ShowsWhatAHandlerReturned(t *testing.T) {
	t.Parallel()
	for want, attempt := range map[string]sagastore.AttemptView{
		"succeeded":               {Outcome: "SUCCEEDED", Sent: true, Status: 200},
		"result pending":          {Outcome: "PENDING", Sent: true, Status: 202},
		"rejected by the handler": {Outcome: "REJECTED", Sent: true},
		"not sent":                {Outcome: "NOT_SENT"},
		"retry requested":         {Outcome: "RETRY", Sent: true},
		"misconfigured":           {Outcome: "MISCONFIGURED", Sent: true},
		"outcome unknown":         {Outcome: "UNKNOWN", Sent: true},
		"nothing found":           {Outcome: "NOT_FOUND", Sent: true, Queried: true},
		"check inconclusive":      {Outcome: "UNKNOWN", Sent: true, Queried: true},
		"abort accepted":          {Outcome: "ABORT", Sent: true, Queried: true, Status: 200},
		"abort failed":            {Outcome: "ABORT", Sent: true, Queried: true},
	} {
		step := &saga.Step{Dest: "pay", Dir: saga.Do, State: saga.Ready, Rules: &saga.Rules{Handler: true}}
		sagas := sagastore.ViewsOf(&saga.Aggregate{Sagas: []*saga.Saga{{State: saga.Running, Steps: []*saga.Step{step}}}}, saga.Env{})
		sagas[0].Steps[0].StepDetails = &sagastore.StepDetails{Attempts: []sagastore.AttemptView{attempt}}
		var out strings.Builder
		printSagas(&out, sagas)
		require.Contains(t, out.String(), "+0s  "+want+"  took 0s\n")
	}
}
