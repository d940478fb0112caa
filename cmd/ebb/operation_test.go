package main

import (
	"context"
	"encoding/json"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

// runOperations runs bulk operations until the test ends. No consumer makes their calls.
func (c *whyFixture) runOperations() {
	ctx, cancel := context.WithCancel(c.Context())
	runner := bulk.New(bulk.Config{
		Env: process.Env{Pool: c.pool, Logger: slog.New(slog.DiscardHandler)}, Store: c.store, PollInterval: 10 * time.Millisecond,
	})
	stopped := make(chan error)
	go func() { stopped <- runner.Run(ctx) }()
	c.Cleanup(func() {
		cancel()
		require.NoError(c, <-stopped)
	})
}

func TestWait_ExitCodeReportsFailedItems(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newWhyFixture(t)
	c.parkOrder("1")
	c.ingest("crm", schemas.EventOrderCreated, "2", 1)
	c.call("crm", saga.Do, saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoBroken}) // its undo will park
	c.runOperations()

	status, stdout, stderr := ebb(t, "saga", "skip", "1", "--yes", "--wait", "--json", "--reason", "test",
		"--dsn", c.dsn, "--registry", c.kafka.Registry())
	require.Equal(t, exitOK, status, stderr)
	var skipped bulk.Progress
	require.NoError(t, json.Unmarshal([]byte(stdout), &skipped), "the output is one document")
	require.Equal(t, 1, skipped.Succeeded)

	canceled := make(chan int, 1)
	go func() {
		status, _, _ := ebb(t, "saga", "cancel", "2", "--yes", "--wait", "--reason", "test", "--dsn", c.dsn)
		canceled <- status
	}()
	testkit.Eventually(t, func() (bool, string) {
		c.sweep()
		return len(canceled) > 0, "the command is still waiting"
	})
	require.Equal(t, exitFailed, <-canceled)

	for id, want := range map[string]int{"1": exitOK, "2": exitFailed, "3": exitNotFound} {
		status, _, stderr := ebb(t, "operation", "wait", id, "--dsn", c.dsn)
		require.Equal(t, want, status, "operation %s: %s", id, stderr)
	}
}

func TestWait_FailsIfDeadLetterRemains(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newWhyFixture(t)
	c.exec("INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, headers) VALUES ('t', 0, 0, 'no id', '[]')")
	flags := []string{"--yes", "--wait", "--reason", "test", "--dsn", c.dsn, "--registry", c.kafka.Registry()}

	status, _, stderr := ebb(t, append([]string{"dlq", "retry"}, flags...)...)
	require.Equal(t, exitFailed, status, stderr)
	require.Contains(t, stderr, "dead letters remaining: 1")
	status, _, stderr = ebb(t, append([]string{"dlq", "dismiss"}, flags...)...)
	require.Equal(t, exitOK, status, stderr)
}
