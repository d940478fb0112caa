package main

import (
	"encoding/json"
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

func (c *whyFixture) parkOrder(order string) {
	c.Helper()
	c.ingest("crm", schemas.EventOrderCreated, order, 1)
	c.claim("crm", saga.Do, sagastore.Prepared{Outcome: saga.OutcomeParked, Code: saga.ReasonTimeout})
}

func (c *whyFixture) requireOperationItems(want int) {
	c.Helper()
	var got int
	require.NoError(c, c.pool.QueryRow(c.Context(), "SELECT count(*) FROM ebb.operation_items").Scan(&got))
	require.Equal(c, want, got)
}

func TestBulkCommands_WithoutTerminal(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newWhyFixture(t)
	c.parkOrder("1")
	c.exec("INSERT INTO ebb.compensation_holds (destination, active, reason) VALUES ('crm', true, 'test')")
	c.exec("INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, headers) VALUES ('t', 0, 0, 'no id', '[]')")
	exits := func(want int, args ...string) string {
		t.Helper()
		if args[0] == "dlq" || args[1] == "undo-held" {
			args = append(args, "--registry", c.kafka.Registry())
		}
		status, stdout, stderr := ebb(t, append(args, "--dsn", c.dsn)...)
		require.Equal(t, want, status, "%v: %s%s", args, stdout, stderr)
		return stdout + stderr
	}
	for range 2 { // the second pass verifies that the first changed nothing
		for _, args := range [][]string{
			{"saga", "retry", "1"}, {"dlq", "dismiss"},
			{"saga", "undo-held", "--destination", "crm"},
		} {
			require.Regexp(t, "nothing was changed.*--yes", exits(exitUsage, append(args, "--reason", "test")...))
		}
	}
	require.Contains(t, exits(exitOK, "saga", "retry", "--error", "other", "--reason", "test"), "Nothing to do")
	exits(exitNotFound, "saga", "retry", "--destination", "cmr", "--yes", "--reason", "test")
	exits(exitUsage, "saga", "retry", "--destination", "crm", "--customer", "", "--yes", "--reason", "test")
	require.Contains(t, exits(exitUsage, "saga", "retry", "--error", "other", "--error", "timeout", "--dry-run"), "must not be repeated")
	exits(exitUsage, "saga", "retry", "", "--destination", "crm", "--yes", "--reason", "test")
	exits(exitUsage, "saga", "retry", "1", "--yes", "--reason", " ")

	var plan bulk.Header
	require.NoError(t, json.Unmarshal([]byte(exits(exitOK, "saga", "retry", "--destination", "crm", "--dry-run", "--json")), &plan))
	c.parkOrder("2")
	exits(exitUsage, "saga", "cancel", "--plan", plan.ID, "--yes", "--reason", "test")
	exits(exitUsage, "saga", "retry", "2", "--plan", plan.ID, "--yes", "--reason", "test")
	c.requireOperationItems(0)
	for range 2 {
		exits(exitOK, "saga", "retry", "--plan", plan.ID, "--yes", "--reason", "test")
		c.requireOperationItems(1)
	}
}

// readerFunc is a fake terminal that calls the function for its input.
type readerFunc func() string

func (f readerFunc) Read(p []byte) (int, error) { return copy(p, f()), io.EOF }

func TestBulkCommands_Prompt(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newWhyFixture(t)
	c.parkOrder("1")
	retry := func(answer readerFunc) error {
		parser, err := newParser(&cli{}, io.Discard, io.Discard, func(int) {})
		require.NoError(t, err)
		command, err := parser.Parse([]string{"saga", "retry", "--destination", "crm", "--reason", "test", "--dsn", c.dsn})
		require.NoError(t, err)
		var out strings.Builder
		err = command.Run(&env{
			ctx: t.Context(), log: slog.New(slog.DiscardHandler), stdout: &out, stderr: &out, operator: "ops", terminal: answer,
		})
		require.Contains(t, out.String(), "Retry 1 step? [y/N]")
		return err
	}
	for _, answer := range []string{"\n", "no\n", ""} {
		require.ErrorIs(t, retry(func() string { return answer }), errDeclined)
	}
	c.requireOperationItems(0)
	require.NoError(t, retry(func() string {
		c.parkOrder("2") // while the prompt is open
		return "y\n"
	}))
	c.requireOperationItems(1)
}

func TestReason_MayHaveNoBreakSpaces(t *testing.T) {
	t.Parallel()
	command, err := parseArgs(testParser(t), []string{"destination", "pause", "billing", "--reason", "ticket\u00a042 "})
	require.NoError(t, err)
	require.Contains(t, parsedStrings(command), "ticket 42")

	_, err = parseArgs(testParser(t), []string{"destination", "pause", "billing", "--reason", "ticket\u200b42"})
	require.EqualError(t, err, `--reason has an invisible character after "ticket"; remove it`)
}
