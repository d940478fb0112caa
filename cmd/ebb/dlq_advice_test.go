package main

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest/suggesttest"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

// pasteableRetry matches a suggested retry, but not a mention of the command.
var pasteableRetry = regexp.MustCompile("dlq retry [^`]")

// read runs a command that only needs the database, and returns its output.
func (c *whyFixture) read(args ...string) string {
	c.Helper()
	status, stdout, stderr := ebb(c.T, append(args, "--dsn", c.dsn)...)
	require.Equal(c, exitOK, status, stderr)
	return stdout
}

// retryDeadLetters runs `ebb dlq retry`, and returns its output.
func (c *whyFixture) retryDeadLetters(want int, args ...string) string {
	c.Helper()
	command := []string{"dlq", "retry", "--dsn", c.dsn, "--registry", c.kafka.Registry(), "--reason", "checked", "--yes"}
	status, stdout, stderr := ebb(c.T, append(command, args...)...)
	require.Equal(c, want, status, stdout+stderr)
	return stdout + stderr
}

// holdEvent stores an event without a version as a recovery does.
func (c *whyFixture) holdEvent(eventType, order string) {
	c.Helper()
	offset := c.n.Add(1)
	e := &sagastore.Event{
		ID: saga.ID(uuid.New()), Type: eventType, Aggregate: sagastore.Key{Type: schemas.AggregateOrder, ID: order},
		Version: offset + 1, Unversioned: true, Body: []byte("{}"), CreatedAt: time.Now(),
	}
	e.Origin.Position = sagastore.Position{Topic: testkit.TopicOrder, Offset: offset}
	e.Origin.HoldReason = "order unknown"
	require.NoError(c, c.store.DeadLetters.Hold(c.Context(), [16]byte{}, []sagastore.Record{{Event: e}}))
}

func TestDLQ_ReleasesAnEventThatMayPrecedeACancelOnlyByID(t *testing.T) {
	t.Parallel()
	c := newWhyFixture(t)
	c.apply("billing", "OrderChanged", "", saga.Rules{})
	c.ingest("crm", "OrderCreated", "1", 1)
	c.ingest("crm", "OrderCanceled", "1", 2)
	c.holdEvent("OrderChanged", "1")

	shown := c.read("dlq", "show", "1")
	require.Contains(t, shown, "ebb why order/1")
	require.NotRegexp(t, pasteableRetry, shown+c.read("dlq", "list"))
	require.Contains(t, c.retryDeadLetters(exitOK, "--cause", "held"), "Nothing to do")
	c.retryDeadLetters(exitOK, "1")
	require.Contains(t, c.read("dlq", "show", "1"), "resolved: retried")
}

func TestDLQ_FailsIfAnEventIsHeldAfterThePreview(t *testing.T) {
	t.Parallel()
	c := newWhyFixture(t)
	c.holdEvent("OrderCreated", "1")
	plan := regexp.MustCompile(`--plan (\S+)`).FindStringSubmatch(c.read("dlq", "retry", "1", "--dry-run", "--registry", c.kafka.Registry()))
	c.holdEvent("OrderCanceled", "1")
	require.Contains(t, c.retryDeadLetters(exitRejected, "--plan", plan[1]), "dead letter 1 stays held")
	c.retryDeadLetters(exitRejected, "--plan", plan[1], "--wait")
}

func TestDLQ_NoCommandLeadsWithADecision(t *testing.T) {
	t.Parallel()
	c := newWhyFixture(t)
	c.exec(`INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, key, headers, source, event_type)
		VALUES ('t', 0, 1, 'some reason', 'invoice-7', '[]', 'order', 'Renamed')`)
	next := regexp.MustCompile(`next: (.*)\n(?: *note: .*\n(?: {6}.*\n)*)? *ask:  .*\?\n`)
	for _, code := range []sagastore.DeadLetterCode{
		sagastore.DeadLetterUnprocessable, sagastore.DeadLetterUnmentioned,
		sagastore.DeadLetterReusedID, sagastore.DeadLetterDoubtfulEvent, sagastore.DeadLetterDoubtfulCancel,
	} {
		c.exec("UPDATE ebb.dead_letters SET code = $1", code)
		work, err := inspect.ReadWork(t.Context(), inspectConfig(testkit.Env(c.pool), c.store))
		require.NoError(t, err)
		status := strings.Join(work.Blocked[0].Fix.Lines(), "\n")
		for _, out := range []string{status, c.read("dlq", "list"), c.read("dlq", "show", "1"), c.read("why", "invoice-7", "--slot", "none")} {
			require.Regexp(t, next, out, code)
			require.False(t, suggesttest.MovesMoney(next.FindStringSubmatch(out)[1]), "%s: %s", code, out)
			require.Contains(t, out, ": ebb dlq dismiss ", code)
		}
	}
}

func TestDLQ_ListSuggestsNothingWiderThanItself(t *testing.T) {
	t.Parallel()
	c := newWhyFixture(t)
	c.exec(`INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, headers) VALUES ('t', 0, 1, 'no header id', '[]')`)
	require.Regexp(t, pasteableRetry, c.read("dlq", "list", "--topic", "t", "--cause", "unprocessable"))
	require.NotRegexp(t, pasteableRetry, c.read("dlq", "list", "--cause", "header id"))
	require.NotRegexp(t, pasteableRetry, c.read("dlq", "list", "--since", "1h"))
}

func TestStatus_PointsOutAHalfCorrectedRename(t *testing.T) {
	t.Parallel()
	c := newWhyFixture(t)
	c.exec(`INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, headers, code, source, event_type)
		VALUES ('t', 0, 1, '', '[]', 'unmentioned', 'order', 'OrderPlaced')`)
	finding := func() inspect.Finding {
		work, err := inspect.ReadWork(t.Context(), inspectConfig(testkit.Env(c.pool), c.store))
		require.NoError(t, err)
		return work.Blocked[0]
	}
	const keys = "`created_by`, `canceled_by` and `unique_by`"
	require.Contains(t, finding().Fix.Note, keys)
	c.apply("pay", "OrderPlaced", "", saga.Rules{})
	require.Contains(t, finding().Message, "now for pay, but not for crm; not under created_by")
	fix := finding().Fix
	require.Contains(t, fix.Note, keys)
	require.Empty(t, fix.Args, "a retry would send a create as a change")
	require.Equal(t, "Was a create or a cancel renamed?", fix.Choice.Question)
}
