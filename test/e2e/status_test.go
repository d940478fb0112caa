package e2e

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/test/harness"
)

// awaitStatus waits until `ebb status` exits with the code and its output matches the pattern. It
// returns that output.
func (s *stack) awaitStatus(code int, pattern string) string {
	s.t.Helper()
	want := regexp.MustCompile(pattern)
	return s.ebb.AwaitCLI(func(out string, got int) bool { return got == code && want.MatchString(out) }, "status")
}

// stalledPattern matches the findings that only show that a busy machine has stalled a process.
var stalledPattern = regexp.MustCompile(`deadline\s+exceeded|no\s+response\s+within|no\s+heartbeat\s+since`)

// requireCleanStatus requires `ebb status` to succeed at once, and returns its output. It tries again only after a timeout.
func (s *stack) requireCleanStatus() (out string) {
	s.t.Helper()
	var code int
	s.until(func() (bool, string) {
		out, code = s.run("status")
		return code == 0 || !stalledPattern.MatchString(out), out
	})
	require.Zero(s.t, code, out)
	return out
}

// awaitFinding waits until `ebb status` fails with a finding that has the given code, and whose
// subject contains the given text.
func (s *stack) awaitFinding(code inspect.Code, subject string) {
	s.t.Helper()
	type finding struct {
		Code    inspect.Code
		Subject string
	}
	matches := func(f finding) bool { return f.Code == code && strings.Contains(f.Subject, subject) }
	s.ebb.AwaitCLI(func(out string, exit int) bool {
		var status struct{ Findings []finding }
		// A failed status may be followed by an error document.
		if err := json.NewDecoder(strings.NewReader(out)).Decode(&status); err != nil {
			return false
		}
		return exit == harness.ExitFailed && slices.ContainsFunc(status.Findings, matches)
	}, "status", "--json", "--log-level", "error")
}

func TestStatus_SeparateServices(t *testing.T) {
	t.Parallel()
	f := flat()
	delete(f.files, "inventory")
	delete(f.files, "shipping")
	a := startSplit(t, f, 1)
	monitor := a.service("monitor")
	replica := a.consumer(simulator.Billing)
	a.await(a.create(), "CONFIRMED")
	a.awaitStatus(0, "  6 services ready")

	require.Zero(t, replica.Stop())
	a.requireCleanStatus() // a scale-down is no failure

	a.relay.Pause()
	monitor.Kill()
	a.compensator.Kill()
	for _, service := range []string{"compensator", "monitor", "relay"} {
		a.awaitFinding(health.ServiceDead, service)
	}
	a.awaitStatus(harness.ExitFailed, `ebb run relay \([^)]+\) is not responding`) // unlike the others, it still has its connection
	a.relay.Resume()
	a.compensator.Restart()
	a.awaitStatus(harness.ExitFailed, "4 of 5 services ready")
	// A busy machine can stall a process or a check, which adds a finding for a moment.
	onlyMonitor := regexp.MustCompile("^Service not running\n\nNeeds action\n.*\n +no monitor is running.*\n +next: ebb run monitor\n" +
		" +note: or run `ebb run all`;\n +with Docker Compose, run `docker compose up --detach --no-deps monitor`;\n" +
		" +if Ebb runs as one program, .*\n +help: .*\n\n")
	a.ebb.AwaitCLI(func(out string, _ int) bool { return onlyMonitor.MatchString(out) }, "status", "--prune")

	a.text("UPDATE ebb.database_identities SET timeline = timeline + 1 RETURNING ''")
	a.awaitFinding(health.DatabaseRejected, "")
	a.text("UPDATE ebb.database_identities SET finished_at = NULL RETURNING ''")
	a.awaitFinding(health.RecoveryUnfinished, "")
}

// Billing's consumer is in an error loop, which its readiness check reports. The compensator's
// consumer hangs, which no readiness check reports.
func TestStatus_StuckConsumers(t *testing.T) {
	t.Parallel()
	s := start(t, flat(), "groupconsumer.before-handle."+harness.CancelGroup+"=pause@1")
	exec := func(sql string) {
		_, err := s.ebb.DB().Exec(t.Context(), sql)
		require.NoError(t, err)
	}
	s.awaitStatus(0, "No problems found")
	exec("ALTER TABLE ebb.offsets ADD CONSTRAINT broken CHECK (consumer_group <> 'ebb.billing') NOT VALID")
	id := s.create()
	s.awaitStatus(harness.ExitFailed, `ebb up .* is not ready: .*records for billing: .*"broken"`)
	s.awaitRows(1, "ebb.consumer_lag WHERE consumer_group = $1", harness.CancelGroup)
	exec("UPDATE ebb.consumer_lag SET since = since - interval '1 min'")
	s.awaitFinding(health.ConsumerStalled, harness.CancelGroup)

	exec("ALTER TABLE ebb.offsets DROP CONSTRAINT broken")
	resume(s.ebb)
	s.await(id, "CONFIRMED")
	s.awaitStatus(0, `Kafka reachable \(0 unread records`)
}
