package main

import (
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"
)

var suggestedCommand = regexp.MustCompile("`ebb ([^`]*)`")

func TestCheckOffsets_SuggestsADryRunForEachZone(t *testing.T) {
	t.Parallel()
	parser, err := newParser(&cli{}, io.Discard, io.Discard, func(int) {})
	require.NoError(t, err)
	newYork, err := time.LoadLocation("America/New_York")
	require.NoError(t, err)
	now := time.Date(2027, 1, 10, 2, 0, 0, 0, time.UTC) // January 9 in New York

	for line, want := range map[string][]string{
		"source backfill shop --since '2027-01-09 09:00' --yes --reason 'late start'": {
			"source backfill shop --since 2027-01-09T09:00:00-05:00 --reason 'late start' --dry-run",
			"source backfill shop --since 2027-01-09T09:00:00Z --reason 'late start' --dry-run",
		},
		"saga cancel --since=2026-07-01 --until 01:00 -y --wait -- -7": {
			"saga cancel --since 2026-07-01T00:00:00-04:00 --until 2027-01-09T01:00:00-05:00 --dry-run -- -7",
			"saga cancel --since 2026-07-01T00:00:00Z --until 2027-01-10T01:00:00Z --dry-run -- -7",
		},
		"recover --accept-loss --since 2027-01-09 --dsn postgres://ebb:s3cret@db/ebb": {
			"recover --since 2027-01-09T00:00:00-05:00 --dsn DSN --dry-run",
			"recover --since 2027-01-09T00:00:00Z --dsn DSN --dry-run",
		},
		"dlq retry --dry-run --cause 09:00 --since 2h --until 2027-01-09": {
			"dlq retry --cause 09:00 --since 2h --until 2027-01-09T00:00:00-05:00 --dry-run",
			"dlq retry --cause 09:00 --since 2h --until 2027-01-09T00:00:00Z --dry-run",
		},
	} {
		command, _ := parseArgs(parser, splitWords(line)) // its error is the refusal
		require.NotNil(t, command, line)
		refusal := checkOffsets(command, now, newYork)
		require.Error(t, refusal, line)
		require.NotContains(t, refusal.Error(), "s3cret")
		require.Len(t, suggestedCommand.FindAllString(checkOffsets(command, now, time.UTC).Error(), -1), 1)

		var suggested []string
		for _, match := range suggestedCommand.FindAllStringSubmatch(refusal.Error(), -1) {
			suggested = append(suggested, match[1])
			_, err := parseArgs(parser, splitWords(strings.Replace(match[1], "DSN", "dbname=ebb", 1)))
			require.NoError(t, err, match[1])
		}
		require.Equal(t, want, suggested)
	}
}

func TestCheckOffsets_CoversEveryCommandButTheLists(t *testing.T) {
	t.Parallel()
	parser, err := newParser(&cli{}, io.Discard, io.Discard, func(int) {})
	require.NoError(t, err)
	var accepting []string
	for _, node := range parser.Model.Leaves(false) {
		for _, flag := range node.Flags {
			if _, isTime := flag.Target.Interface().(time.Time); !isTime {
				continue
			}
			args := strings.Fields(node.Path())
			command, err := kong.Trace(parser, append(args, "--"+flag.Name, "2027-01-09")) // unlike Parse, it requires nothing
			require.NoError(t, err)
			require.NoError(t, command.Error)
			if checkOffsets(command, time.Now(), time.UTC) == nil {
				accepting = append(accepting, node.Path())
			}
		}
	}
	require.ElementsMatch(t, []string{"saga list", "saga sheet", "dlq list"}, slices.Compact(accepting))
}

func TestRun_RefusesATimeWithoutOffsetBeforeConnecting(t *testing.T) {
	t.Parallel()
	status, _, stderr := ebb(t, "source", "backfill", "shop", "--since", "2027-01-09 09:00", "--yes", "--reason", "late start")
	require.Equal(t, exitUsage, status)
	require.Contains(t, stderr, "add an offset from UTC to --since '2027-01-09 09:00'")
}

func TestPreview_ShowsThePeriod(t *testing.T) {
	t.Parallel()
	parser, err := newParser(&cli{}, io.Discard, io.Discard, func(int) {})
	require.NoError(t, err)
	command, err := parseArgs(parser, splitWords("saga retry --since 2027-01-09T09:00-05:00 --rejected-until 2027-01-09T13:00Z"))
	require.NoError(t, err)
	period := describePeriod(command, time.Date(2027, 1, 9, 16, 0, 0, 0, time.UTC))

	plan := preview{print: func(io.Writer) {}}
	for name, show := range map[string]func(*env) error{
		"dry run": plan.show,
		"yes":     func(e *env) error { return confirmFlags{Yes: true}.requireConfirmation(e, plan) },
		"prompt":  func(e *env) error { return confirmFlags{}.requireConfirmation(e, plan) },
	} {
		var out strings.Builder
		e := &env{ctx: t.Context(), stdout: &out, stderr: &out, terminal: strings.NewReader("y\n"), period: period}
		require.NoError(t, show(e), name)
		require.Contains(t, out.String(), "period: since 2027-01-09 14:00:00Z (2 h ago), rejected until 2027-01-09 13:00:00Z (3 h ago)\n", name)
	}
}
