package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/cmd/internal/project"
	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/recovery"
	"github.com/ebbline/ebb/test/testkit"
)

// lateSource is an installation whose service has written three rows before its source booking was added. Debezium streams it.
type lateSource struct {
	*recoveryFixture
	sources string
}

func newLateSource(t *testing.T, timeType string) lateSource {
	t.Helper()
	testkit.Slow(t)
	s := lateSource{recoveryFixture: newRecoveryFixture(t)}
	s.requireRecovery(exitOK)
	dsn := testkit.DB(t)
	execSQL(t, testkit.Pool(t, dsn), `CREATE TABLE outbox (id serial PRIMARY KEY, aggregateid text, type text, payload json, at `+timeType+`);
		INSERT INTO outbox (aggregateid, type, payload, at) VALUES
			('1', 'placed', '{}', '2026-01-01 09:00Z'), ('2', 'placed', '{}', '2026-01-01 10:00Z'), ('1', 'moved', '{}', '2026-01-01 11:00Z')`)
	s.sources = dirWith(t, "aggregate: booking\noutbox: {table: public.outbox, database: '${file:"+writeTemp(t, dsn)+"}'}\n"+
		"fields: {time: at}\ncreated_by: placed\nunique_by: {placed: once}\n")
	return s
}

// run returns all output of a command that must exit with a status.
func (s lateSource) run(status int, args ...string) string {
	s.t.Helper()
	got, stdout, stderr := ebb(s.t, slices.Concat(args, []string{"--connect", s.connect.URL}, s.args)...)
	require.Equal(s.t, status, got, stdout+stderr)
	return stdout + stderr
}

func (s lateSource) backfill(status int, args ...string) string {
	s.t.Helper()
	return s.run(status, append([]string{"source", "backfill", "booking"}, args...)...)
}

func (s lateSource) applyDestination() {
	s.t.Helper()
	s.applyEcho("https://api.example.com")
}

// applyEcho applies the file of a trial destination, with a base_url.
func (s lateSource) applyEcho(baseURL string) {
	s.t.Helper()
	file := strings.Replace(string(project.EchoDestination("echo", "booking", "placed")), trialURL, baseURL, 1)
	s.run(exitOK, "apply", "--sources", s.sources, "--destinations", dirWith(s.t, file))
}

const trialURL = "http://echo.invalid"

func TestSourceBackfill_SendsRowsSinceATime(t *testing.T) {
	t.Parallel()
	s := newLateSource(t, "timestamptz")
	const count = "table public.outbox already had 3 rows"
	require.Contains(t, s.run(exitOK, "apply", "--sources", s.sources, "--dry-run"), "already has rows")
	for range 2 {
		require.Contains(t, s.run(exitOK, "apply", "--sources", s.sources), count)
	}
	status := s.run(exitFailed, "status")
	require.Contains(t, status, "Earlier rows not delivered")
	require.Contains(t, status, "ebb source backfill booking --since TIME")
	require.Contains(t, s.backfill(exitUsage, "--all", "--dry-run"), "has no destination")
	s.applyEcho(trialURL)
	require.Contains(t, s.backfill(exitUsage, "--all", "--reason", "only a trial", "--yes"), "has no destination")
	s.applyDestination()

	const since = "--since=2026-01-01T10:00:00Z"
	s.backfill(exitUsage, "--reason", "no answer", "--yes")
	s.backfill(exitUsage, since, "--none", "--reason", "two answers", "--yes")
	s.backfill(exitUsage, "--since", time.Now().Add(time.Hour).Format(time.RFC3339), "--dry-run")
	const preview = "destinations: echo\nrows to send: 2, of 2 bookings\n  moved: 1\n  placed: 1\n" +
		"written: from 2026-01-01 10:00:00Z to 2026-01-01 11:00:00Z\nbookings whose earlier rows stay unsent: 1\n"
	require.Contains(t, s.backfill(exitOK, since, "--dry-run"), preview)
	require.Contains(t, s.backfill(exitUsage, since, "--reason", "not confirmed"), preview)

	sent := s.backfill(exitOK, since, "--reason", "started early", "--yes")
	require.Contains(t, sent, "rows sent: 2,")
	require.NotContains(t, sent, "are made twice")
	require.Contains(t, sent, "was restarted from its slot")
	require.Equal(t, connector.Running, s.stateOf("booking"))
	require.NotContains(t, s.run(exitOK, "apply", "--sources", s.sources), count)
	require.NotContains(t, s.run(exitFailed, "status"), "Earlier rows") // no service is running
	require.Contains(t, s.backfill(exitOK, since, "--reason", "repeated", "--yes"), "rows sent: 0,")
	require.Regexp(t, `(?s)rows to send: 0,.*held for your decision: 1\n.*are made twice`, s.backfill(exitOK, "--all", "--dry-run"))
}

func TestSourceBackfill_OffersAllOrNoneWithoutATimeZone(t *testing.T) {
	t.Parallel()
	s := newLateSource(t, "timestamp")
	s.applyDestination()
	require.NotContains(t, s.run(exitFailed, "status"), "--since")
	require.Contains(t, s.backfill(exitFailed, "--since", "1h", "--reason", "recent", "--yes"), "send all rows or none")
	require.Contains(t, s.backfill(exitOK, "--all", "--dry-run"), "rows to send: 3, of 2 bookings")
	require.Contains(t, s.backfill(exitOK, "--none", "--dry-run"), "already had 3 rows")
	require.Contains(t, s.backfill(exitOK, "--none", "--reason", "handled", "--yes"), "stay unsent")
	require.Contains(t, s.backfill(exitOK, "--none", "--reason", "repeated", "--yes"), "no rows wait")
	require.NotContains(t, s.run(exitFailed, "status"), "Earlier rows")
	s.run(exitNotFound, "source", "backfill", "trip", "--none", "--dry-run")
	require.Regexp(t, "already decided .* are made twice", s.backfill(exitOK, "--all", "--reason", "overridden", "--yes"))
}

// A source from before Ebb counted earlier rows has neither a question nor an answer.
func TestSourceBackfill_WarnsIfNothingWasAsked(t *testing.T) {
	t.Parallel()
	plan := backfillPlan{Source: "booking", Result: &recovery.StreamResult{}}
	var out strings.Builder
	printBackfillPlan(&out, plan)
	require.Regexp(t, "warning: no rows of source booking wait for a decision; .* are made twice", out.String())
}
