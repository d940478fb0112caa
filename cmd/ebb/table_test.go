package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
	"github.com/ebbline/ebb/test/testkit"
)

func requireFits(t *testing.T, table string) {
	t.Helper()
	for line := range strings.SplitSeq(table, "\n") {
		require.LessOrEqual(t, length(line), 120, table)
	}
}

func TestPrintTable_WrapsAllButIDs(t *testing.T) {
	t.Parallel()
	const eventID = "019347a0-6c5e-7c3a-9d55-0f2f4bd1a001"
	longID := "booking/" + strings.Repeat("7", 100)
	cause := strings.Repeat("connection refused ", 12) + "https://" + strings.Repeat("é", 150)
	var out strings.Builder
	printTable(&out, "things", []string{"AGGREGATE", "EVENT ID", "CREATED", "CAUSE"}, [][]string{
		{longID, eventID, "2026-12-24 09:00:00Z", cause},
		{"booking/8", eventID, "2026-12-24 09:00:00Z", "timeout"},
	})
	table := out.String()
	requireFits(t, table)
	require.Contains(t, table, "\n"+longID+"\n")
	require.Regexp(t, `(?m)^booking/8 +`+eventID+`  2026-12-24 09:00:00Z  timeout$`, table)
	require.Equal(t, 12, strings.Count(table, "refused"))
	require.Equal(t, 150, strings.Count(table, "é"))
}

func TestLists_ShortenHugeValues(t *testing.T) {
	t.Parallel()
	huge := strings.Repeat("é", 100_000)
	var out strings.Builder
	printTable(&out, "things", []string{"ID", "REASON"}, [][]string{{huge, huge}})
	require.Equal(t, 2*512, strings.Count(out.String(), "é"))
	require.Contains(t, out.String(), "… (99,488 more characters)")

	f := inspect.Finding{Headline: wording.Headline{Title: "Call blocked", Error: huge}, Message: huge, Fix: suggest.Why(huge).WithNote("")}
	lines := findingLines(f, time.Now())
	require.Less(t, length(lines[0]), 600)
	require.Less(t, length(lines[1]), 2100)
	require.True(t, strings.Contains(lines[2], huge), "a suggested command stays whole")
}

func TestListCommands_FitAndStartWithID(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newWhyFixture(t)
	id := strings.Repeat("1", 90)
	long := strings.TrimSpace(strings.Repeat("the gateway is down ", 15))
	c.parkOrder(id)
	c.exec("UPDATE ebb.steps SET reason = '" + long + "', failure_name = '" + long + "'")
	c.exec(`INSERT INTO ebb.dead_letters (topic, partition, record_offset, key, reason, headers)
		VALUES ('` + strings.Repeat("topic.", 30) + `', 0, 0, '` + id + `', '` + long + `', '[]')`)
	for _, test := range []struct {
		args  []string
		first string // the start of the first row
	}{
		{[]string{"saga", "list"}, "order/" + id},
		{[]string{"saga", "retry", id, "--error", long, "--reason", "test", "--yes"}, "crm"},
		{[]string{"operation", "list"}, "1 "},
		{[]string{"destination", "list"}, "crm"},
		{[]string{"source", "list"}, "order"},
		{[]string{"dlq", "list"}, "1 "},
		{[]string{"dlq", "list", "--groups"}, "1 "},
	} {
		status, stdout, stderr := ebb(t, append(test.args, "--dsn", c.dsn)...)
		require.Equal(t, exitOK, status, stderr)
		table, _, _ := strings.Cut(stdout, "\noperation 1:")
		table, _, _ = strings.Cut(table, "\nnext:") // a command is not wrapped, so that it can be pasted
		requireFits(t, table)
		_, rows, _ := strings.Cut(table, "\n")
		require.True(t, strings.HasPrefix(rows, test.first), stdout)
	}
}

func TestWrapText_KeepsCommandsWhole(t *testing.T) {
	t.Parallel()
	require.Equal(t, []string{"first run", "`ebb recover --source booking`", "and wait"},
		wrapText("first run `ebb recover --source booking` and wait", 12))
	require.Equal(t, []string{"run", "`ebb recover --dry-run`"}, wrapText("run `ebb recover --dry-run`", 12))
	require.Equal(t, []string{"`ebb is not", "closed"}, wrapText("`ebb is not closed", 12))
}
