package worker

import (
	"context"
	"errors"
	"log/slog"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// logResult logs the stored result of an attempt that did not succeed.
func logResult(ctx context.Context, log *slog.Logger, m *sagastore.AttemptResult, step sagastore.StepAfter, err error) {
	if m.Released || m.Result.Outcome == saga.OutcomeSucceeded || err != nil && !errors.Is(err, saga.ErrFenced) {
		return // storage errors are logged by onStored
	}
	logAttempt(ctx, log.With("destination", m.Dest), m, step)
}

// logLost logs an attempt that was not made or whose result is unknown to this process. The step
// resumes afterward.
func logLost(ctx context.Context, log *slog.Logger, m *sagastore.Claimed, reason string) {
	logAttempt(ctx, log, &sagastore.AttemptResult{Claimed: *m, Result: saga.Result{Outcome: saga.OutcomeUnknown, Reason: reason}},
		sagastore.StepAfter{})
}

// logAttempt logs an attempt. It omits the request and response, which are available, masked, in
// the saga store. log must already have the destination attribute.
func logAttempt(ctx context.Context, log *slog.Logger, m *sagastore.AttemptResult, step sagastore.StepAfter) {
	log.Log(ctx, levelOf(m.Result.Outcome, step.State), "attempt finished", "saga", m.Saga.String(),
		"aggregate", m.Aggregate.ID, "direction", m.Dir.String(),
		"attempt", m.Epoch, "lookup", m.LookingUp, "outcome", m.Result.Outcome.String(),
		"status", m.Exchange.Status, "state", step.State.String(),
		"wait", step.Wait, "reason", m.Result.Reason)
}

// levelOf returns Error if operator action is required, Warn for a possibly transient failure, and
// Info for a normal response.
func levelOf(c saga.Outcome, step saga.StepState) slog.Level {
	switch {
	case step == saga.Parked:
		return slog.LevelError
	case c == saga.OutcomeRejected, c == saga.OutcomeSkipped, c == saga.OutcomePending:
		return slog.LevelInfo
	}
	return slog.LevelWarn
}
