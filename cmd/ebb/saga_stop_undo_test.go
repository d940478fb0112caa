package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/schemas"
)

// newRefusedVoidFixture returns a canceled order whose ticket cannot be voided. The undo at crm waits for that, and the
// undo at points is due.
func newRefusedVoidFixture(t *testing.T) *whyFixture {
	t.Helper()
	c := newWhyFixture(t)
	c.apply("points", schemas.EventOrderCreated, "", saga.Rules{})
	c.apply("ticket", schemas.EventOrderCreated, "", saga.Rules{After: []string{"crm"}})
	for _, name := range []string{"points", "crm", "ticket"} {
		c.ingest(name, schemas.EventOrderCreated, "1", 1)
		c.call(name, saga.Do, undoableSuccess)
	}
	c.cancel("1", 2)
	c.call("ticket", saga.Undo, saga.Result{Outcome: saga.OutcomeRejected, Status: 409, Reason: "scanned"})
	return c
}

func TestSagaStopUndo(t *testing.T) {
	t.Parallel()
	c := newRefusedVoidFixture(t)
	run := func(want int, args ...string) string {
		t.Helper()
		status, stdout, stderr := ebb(t, append(args, "--dsn", c.dsn, "--registry", c.kafka.Registry())...)
		require.Equal(t, want, status, stderr)
		t.Log(stdout, stderr)
		return stdout + stderr
	}
	why := func() string {
		t.Helper()
		_, stdout, _ := ebb(t, "why", "order/1", "--dsn", c.dsn, "--slot", "none")
		t.Log(stdout)
		return stdout
	}
	require.Regexp(t, `(?s)ebb saga retry .*still succeed\?.*give up on the undo at crm:\s+ebb saga stop-undo order/1 ticket `, why())
	require.Contains(t, run(exitRejected, "saga", "keep", "order/1", "--dry-run"), "ebb saga stop-undo order/1 ticket --dry-run")
	require.Contains(t, run(exitRejected, "saga", "stop-undo", "order/1", "crm", "--dry-run"), saga.ErrUndoNotRejected.Error())

	c.ingest("crm", schemas.EventOrderCreated, "1", 3)
	require.Contains(t, run(exitRejected, "saga", "keep", "order/1", "--dry-run"), "ebb saga stop-undo ")
	for _, selection := range [][]string{{"order/1", "ticket"}, {"--destination", "ticket"}} {
		preview := run(exitOK, append([]string{"saga", "stop-undo", "--dry-run"}, selection...)...)
		require.Regexp(t, `ticket +stays in effect +1 .*the order ends Partly undone`, preview)
		require.Regexp(t, `crm +stays in effect`, preview)
		require.Regexp(t, `points +undo`, preview)
		require.Regexp(t, `crm +manual +1 +the later attempt is not sent`, preview)
	}

	skip := run(exitOK, "saga", "skip", "order/1", "ticket", "undo", "--dry-run")
	require.Regexp(t, `crm +undo +1`, skip)
	require.Regexp(t, `points +undo +1`, skip, "an undo that the skip does not release")

	run(exitOK, "saga", "stop-undo", "order/1", "ticket", "--reason", "the ticket was scanned", "--yes")
	c.call("points", saga.Undo, undoableSuccess)
	require.Regexp(t, `(?s)Created again after a partial undo.*ebb saga undo .*ebb saga retry `, why())
}

func TestSagaStopUndo_SucceedsBesideAnotherRefusedUndo(t *testing.T) {
	t.Parallel()
	c := newRefusedVoidFixture(t)
	c.call("points", saga.Undo, saga.Result{Outcome: saga.OutcomeRejected, Status: 409, Reason: "spent"})

	status, stdout, stderr := ebb(t, "saga", "stop-undo", "order/1", "ticket", "--reason", "scanned", "--yes", "--wait",
		"--dsn", c.dsn, "--registry", c.kafka.Registry())
	require.Equal(t, exitOK, status, stderr)
	require.Contains(t, stdout, "1 succeeded, 0 failed")
	require.Contains(t, stdout, "points undo needs action")
}

func TestSagaCancel_PromisesNoUndoForCallWithoutOne(t *testing.T) {
	t.Parallel()
	c := newWhyFixture(t)
	c.apply("deliver", schemas.EventOrderCreated, "", saga.Rules{UndoNone: true, ParkRejections: true})
	c.ingest("deliver", schemas.EventOrderCreated, "1", 1)
	c.call("deliver", saga.Do, saga.Result{Outcome: saga.OutcomeUnknown})

	status, stdout, stderr := ebb(t, "saga", "cancel", "order/1", "--dry-run", "--dsn", c.dsn)
	require.Equal(t, exitOK, status, stderr)
	require.Regexp(t, `deliver +in doubt, may stay +1 .*stays in effect if it happened`, stdout)
}

func TestSagaShow_NamesUndeliveredEvent(t *testing.T) {
	t.Parallel()
	c := newWhyFixture(t)
	c.apply("billing", "OrderChanged", "", saga.Rules{})
	c.ingest("crm", schemas.EventOrderCreated, "1", 1)
	c.holdEvent("OrderChanged", "1")

	require.Contains(t, c.read("saga", "show", "order/1"), "is dead letter 1")
}
