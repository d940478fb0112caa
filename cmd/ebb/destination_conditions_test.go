package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

func TestDestinationConditions_ShowsAndChoosesOnce(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newWhyFixture(t)
	run := func(want int, args ...string) string {
		t.Helper()
		status, stdout, stderr := ebb(t, append([]string{"destination", "conditions", "crm", "--dsn", c.dsn}, args...)...)
		require.Equal(t, want, status, stderr)
		return stdout + stderr
	}
	require.Contains(t, run(exitFailed), "no condition has changed")
	c.ingest("crm", schemas.EventOrderCreated, "1", 1)
	c.exec("DELETE FROM ebb.workers")
	c.apply("crm", schemas.EventOrderCreated, "when: false", saga.Rules{Conditional: true})

	shown := run(exitOK)
	require.Contains(t, shown, "crm, version 2\n  old  when: true\n  new  when: false\n  1 earlier call waiting.")
	require.Contains(t, shown, "  old  crm: sent\n  new  crm: skipped\n")
	require.Contains(t, shown, "ebb destination conditions crm 2 --use old --reason TEXT")

	// The command has no registry, so it must leave a parked step to the compensator.
	c.exec("UPDATE ebb.steps SET state = 'PARKED', next_attempt_at = NULL, reason_code = 'condition_changed', reason_arg = 'crm 2 true 2'")
	run(exitUsage, "--use", "both", "--reason", "test")
	run(exitUsage, "--reason", "test", "--yes")
	run(exitUsage, "--use", "new", "--yes")
	run(exitUsage, "--use", "new", "--reason", "test")
	run(exitOK, "--use", "new", "--dry-run")
	require.Contains(t, run(exitOK, "2", "--use", "old", "--dry-run"), "use --plan ")
	run(exitUsage, "--use", "old", "--plan", "1", "--reason", "test", "--yes")

	var printed string
	for _, line := range testkit.ShellLines(readDoc(t, "guides/changes")) {
		flags, found := strings.CutPrefix(line, "ebb destination conditions billing")
		if !found {
			continue
		}
		args := splitArgs(flags)
		if len(args) > 0 {
			args = append(args, "--yes") // there is no terminal
		}
		printed += run(exitOK, args...)
	}
	require.Contains(t, printed, "chose the old conditions")
	require.Contains(t, run(exitRejected, "--use", "new", "--reason", "test", "--yes"), "cannot be changed")
	require.Contains(t, run(exitOK, "--json"), `"choice":{"conditions":"old"`)
}
