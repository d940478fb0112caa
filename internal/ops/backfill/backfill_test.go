package backfill

import (
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/wording/suggest/suggesttest"
)

func day(n int) time.Time { return time.Date(2026, 1, 1+n, 0, 0, 0, 0, time.UTC) }

// history returns one version for each day. A letter is the version's table, which has rows if the letter is a capital. A
// hyphen is a removal.
func history(days string) (set sources.Set) {
	var spec *sources.Spec
	for i, letter := range days {
		v := &sources.Version{Removed: letter == '-', AppliedAt: day(i)}
		if unicode.IsUpper(letter) {
			v.PriorRows = 1200
		}
		if !v.Removed {
			spec = &sources.Spec{Aggregate: "booking", Outbox: &sources.Outbox{Table: "public." + string(unicode.ToLower(letter))}}
		}
		v.Spec = spec
		set = append(set, v)
	}
	return set
}

func TestFind(t *testing.T) {
	t.Parallel()
	const (
		first = "table public.a already had 1,200 rows when the source was added at 2026-01-01 00:00:00Z, and Ebb has not delivered them"
		again = "it was removed and added again, so rows written until 2026-01-04 00:00:00Z may not have been delivered"

		decided = "an operator decided about the older rows at 2026-01-02 00:00:00Z"
	)
	for name, c := range map[string]struct {
		days       string
		answeredAt time.Time
		want       string
	}{
		"no source":                  {},
		"empty table":                {days: "aa"},
		"table with rows":            {days: "A", want: first},
		"changed since":              {days: "Aaa", want: first},
		"answered":                   {days: "Aaa", answeredAt: day(1)},
		"removed":                    {days: "A-"},
		"replaced by an empty table": {days: "A-b"},
		"added again":                {days: "aa-a", want: again},
		"added again, and answered":  {days: "aa-A", answeredAt: day(4)},
		"answered, and added again":  {days: "Aa-A", answeredAt: day(1), want: again + "; " + decided},
		"added again without answer": {days: "Aa-A", want: first + "; " + again},
	} {
		got := ""
		if q := find(history(c.days), "booking", c.answeredAt); q != nil {
			got = q.String()
		}
		require.Equal(t, c.want, got, name)
	}
}

func TestQuestion_OffersTheAnswersThatTheTableAllows(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		days, timeType, rows string
		want                 []string
	}{
		"time":         {days: "A", timeType: "timestamptz", want: []string{"--none", "--since TIME", "--all"}},
		"no time":      {days: "A", want: []string{"--none", "--all"}},
		"no time zone": {days: "A", timeType: "timestamp", want: []string{"--none", "--all"}},
		"deleted rows": {days: "A", timeType: "timestamptz", rows: "deleted", want: []string{"--none"}},
		"two removals": {days: "aa-a-a", timeType: "timestamptz", want: []string{"--since 2026-01-02T23:00:00Z", "--none"}},
	} {
		set := history(c.days)
		table := cdc.Layout{Spec: set[0].Spec, Columns: map[string]string{"at": c.timeType}}
		table.Spec.Outbox.Rows = c.rows
		if c.timeType != "" {
			table.Spec.Fields.Time.Name = "at"
		}
		fix := find(set, "booking", time.Time{}).Fix(table)
		require.NoError(t, suggesttest.Check(fix), name)
		var flags []string
		for _, answer := range fix.Choice.Answers {
			if command, found := strings.CutPrefix(answer.Command(), "ebb source backfill booking "); found {
				flags = append(flags, strings.TrimSuffix(command, " --reason TEXT"))
			}
		}
		require.Equal(t, c.want, flags, name)
	}
}

func TestQuestion_KnowsWhichBackfillOverrulesADecision(t *testing.T) {
	t.Parallel()
	q := find(history("Aa-A"), "booking", day(1))
	require.True(t, q.Overrules(time.Time{}))
	require.False(t, q.Overrules(q.missedSince()))
	require.False(t, find(history("Aa-A"), "booking", time.Time{}).Overrules(time.Time{}))
}

func TestQuestion_NamesTheSourceThatReadItsTableBefore(t *testing.T) {
	t.Parallel()
	for days, want := range map[string]string{
		"aa-":  "but source nine read that table until 2026-01-03 00:00:00Z, so Ebb may have delivered them",
		"a-a-": "but source nine read that table until 2026-01-04 00:00:00Z, so Ebb may have delivered them",
		"a":    "but source nine also reads that table, so Ebb may have delivered them",
		"b-":   "and Ebb has not delivered them",
	} {
		former := history(days)
		for _, v := range former {
			v.Aggregate = "nine"
		}
		require.Contains(t, find(append(history("A"), former...), "booking", time.Time{}).String(), want, days)
	}
}
