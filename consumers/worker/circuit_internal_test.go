package worker

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// callerPair returns a destination's callers in a process that runs both directions.
func callerPair() (do, undo *caller) {
	p := NewProcess(ProcessConfig{Env: process.Env{Logger: slog.New(slog.DiscardHandler)}})
	d := Destination{Name: "pay", Limits: config.Limits{Concurrency: 2, BreakerThreshold: 3, ProbeInterval: time.Hour, ProbeMax: time.Hour}}
	return p.caller(d, saga.Do), p.caller(d, saga.Undo)
}

func reportOutcome(t *testing.T, c *caller, claim sagastore.Claimed, outcome saga.Outcome) saga.Result {
	result := sagastore.AttemptResult{Claimed: claim, Result: saga.Result{Outcome: outcome}, Fault: outcome == saga.OutcomeMisconfigured}
	c.reportHealth(t.Context(), &result)
	return result.Result
}

func TestHealth_IgnoresOtherKindsOfRequest(t *testing.T) {
	t.Parallel()
	do, undo := callerPair()
	refund := sagastore.Claimed{Saga: id(1)}
	reportOutcome(t, undo, refund, saga.OutcomeMisconfigured)

	reportOutcome(t, do, sagastore.Claimed{Saga: id(2)}, saga.OutcomeSucceeded)
	require.False(t, reportOutcome(t, undo, refund, saga.OutcomeMisconfigured).Healthy, "a charge has succeeded")
	reportOutcome(t, undo, sagastore.Claimed{Saga: id(3), LookingUp: true}, saga.OutcomeSucceeded)
	require.False(t, reportOutcome(t, undo, refund, saga.OutcomeMisconfigured).Healthy, "a lookup has succeeded")
	reportOutcome(t, undo, sagastore.Claimed{Saga: id(4)}, saga.OutcomeSucceeded)
	require.True(t, reportOutcome(t, undo, refund, saga.OutcomeMisconfigured).Healthy, "another refund has succeeded")
}

func TestBreaker_StopsOnlyTheDirectionThatFails(t *testing.T) {
	t.Parallel()
	do, undo := callerPair()
	for n := range byte(3) {
		reportOutcome(t, undo, sagastore.Claimed{Saga: id(n)}, saga.OutcomeMisconfigured)
		reportOutcome(t, do, sagastore.Claimed{Saga: id(10 + n)}, saga.OutcomeSucceeded)
	}
	refunds, _ := undo.freeSlots(fromUndo, 2)
	require.Zero(t, refunds)
	charges, _ := do.freeSlots(fromQueue, 2)
	require.Equal(t, 2, charges)
}
