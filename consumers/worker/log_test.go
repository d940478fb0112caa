package worker_test

import (
	"context"
	"encoding/json"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// attemptLogs lists the log records of attempts that did not succeed.
func (b *fixture) attemptLogs() (out []map[string]any) {
	b.t.Helper()
	for line := range strings.Lines(b.logs.String()) {
		record := map[string]any{}
		require.NoError(b.t, json.Unmarshal([]byte(line), &record), line)
		if record["msg"] == "attempt finished" {
			delete(record, "time")
			out = append(out, record)
		}
	}
	return out
}

// Each failed attempt produces one log record, with a fixed set of keys and no request or response
// data.
func TestConsumer_LogsEachFailedAttempt(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const canary = "canary-4711"
	b := setup(t)
	no := func(outcome saga.Outcome, status int) sagastore.AttemptResult {
		return sagastore.AttemptResult{
			Result: saga.Result{Outcome: outcome, Reason: "status"},
			Exchange: sagastore.Exchange{
				Sent: true, Status: status, Header: []byte(`{"X":"` + canary + `"}`), Body: []byte(canary),
			},
		}
	}
	b.fakeEndpoint.on(func(_ context.Context, c sagastore.Claimed, nth int) sagastore.AttemptResult {
		switch {
		case c.Aggregate.ID == "2":
			return b.fakeEndpoint.succeed(c)
		case nth == 1:
			return no(saga.OutcomeRetry, 429)
		case nth == 2:
			return no(saga.OutcomeUnknown, 500)
		}
		return no(saga.OutcomeUnmatched, 422)
	})
	b.start(func(cfg *settings) {
		cfg.Logger = slog.New(slog.NewJSONHandler(b.logs, nil))
		cfg.Endpoint = &secretEndpoint{b.fakeEndpoint, canary}
	})
	b.createOrders(1, 1)
	b.until(func() (bool, string) { return len(b.attemptLogs()) == 3, b.logs.String() })
	b.createOrders(2, 2)
	b.awaitCompleted(1)
	for i, want := range []map[string]any{
		{"level": "WARN", "outcome": "RETRY", "status": 429., "state": "READY"},
		{"level": "WARN", "outcome": "UNKNOWN", "status": 500., "state": "READY"},
		{"level": "ERROR", "outcome": "UNMATCHED", "status": 422., "state": "PARKED", "wait": 0.},
	} {
		got := b.attemptLogs()[i]
		if want["wait"] == nil {
			require.Positive(t, got["wait"])
			want["wait"] = got["wait"]
		}
		want["msg"] = "attempt finished"
		want["destination"] = destination
		want["saga"] = stream.EventID(1)
		want["aggregate"] = "1"
		want["direction"] = "do"
		want["attempt"] = float64(i + 1)
		want["lookup"] = false
		want["reason"] = "status"
		require.Equal(t, want, got)
	}
	require.Len(t, b.attemptLogs(), 3, "a success is not logged")
	require.NotContains(t, b.logs.String(), canary)
}

// secretEndpoint renders requests with secret data.
type secretEndpoint struct {
	*fakeEndpoint
	secret string
}

// Prepare implements worker.Endpoint.
func (s *secretEndpoint) Prepare(context.Context, sagastore.Claimed, map[string]sagastore.Response) sagastore.Prepared {
	return sagastore.Prepared{Content: []byte(s.secret)}
}
