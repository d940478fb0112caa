package republish

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/sources"
)

func outbox(start time.Time, idType, timeType string) cdc.Outbox {
	spec := &sources.Spec{Aggregate: "shop", Fields: sources.Fields{ID: sources.Field{Name: "n"}}}
	if timeType != "" {
		spec.Fields.Time.Name = "at"
	}
	return cdc.Outbox{Start: start, Layout: cdc.Layout{
		Spec: spec, Columns: map[string]string{"n": idType, "at": timeType}, Sequenced: []string{"n"}, Clocked: []string{"at"},
	}}
}

type testRow struct {
	id            string
	version       int64
	at, storedAt  time.Time
	stored, prior bool
}

func rowsOf(rows []testRow) (out []row) {
	for _, r := range rows {
		out = append(out, row{
			ID: r.id, Version: r.version, Time: r.at, Prior: r.prior, stored: r.stored, storedAt: r.storedAt,
		})
	}
	return out
}

func idsOf(rows []row, match func(row) bool) (ids string) {
	for _, r := range rows {
		if match(r) {
			ids += r.ID
		}
	}
	return ids
}

func TestPlan_Decide(t *testing.T) {
	t.Parallel()
	day := func(n int) time.Time { return time.Date(2026, 1, n, 0, 0, 0, 0, time.UTC) }
	table := func(id, createdAt string) cdc.Outbox {
		return outbox(day(5), id, createdAt)
	}
	plain := table("uuid", "")
	serial := table("int8", "")
	timed := table("uuid", "timestamptz")
	zoneless := table("uuid", "timestamp")
	transactionTimes := timed
	transactionTimes.Clocked = nil
	cachedIDs := serial
	cachedIDs.Sequenced = nil
	manual := serial
	readded := serial
	manual.Start = time.Time{}
	readded.Gaps = cdc.Gaps{{Cause: cdc.Unpublished}}
	backfilling := func(o cdc.Outbox) cdc.Outbox {
		o.Gaps = cdc.Gaps{{Cause: cdc.Requested, Key: cdc.KeyBackfill}}
		return o
	}
	three := []testRow{{id: "1"}, {id: "2"}, {id: "3"}}
	for name, c := range map[string]struct {
		outbox     cdc.Outbox
		rows       []testRow
		horizon    time.Time
		firstAdded time.Time
		sent, held string
	}{
		"prior rows": {outbox: plain, rows: []testRow{{id: "1", prior: true}, {id: "3"}}, sent: "3"},
		"backfill": {
			outbox: backfilling(timed), rows: []testRow{{id: "1", prior: true, at: day(1)}}, horizon: day(10), sent: "1",
		},
		"backfill of a source that was added again": {
			outbox: backfilling(serial), rows: []testRow{{id: "1", prior: true}}, firstAdded: day(2), horizon: day(1), sent: "1",
		},
		"backfill of rows that may have been delivered and purged": {
			outbox: backfilling(serial), rows: []testRow{{id: "1", prior: true}}, firstAdded: day(2), horizon: day(3), held: "1",
		},
		"older than the source": {outbox: timed, rows: []testRow{{id: "1", at: day(4)}}, held: "1"},
		"past retention":        {outbox: timed, rows: []testRow{{id: "1", at: day(9)}, {id: "2", at: day(11)}}, horizon: day(10), sent: "2"},
		"unknown zone": {
			outbox: zoneless, rows: []testRow{{id: "1", at: day(8)}, {id: "2", at: day(11)}}, horizon: day(10), held: "2",
		},
		"no time, nothing purged":  {outbox: serial, rows: three, horizon: day(4), sent: "123"},
		"no time, possibly purged": {outbox: serial, rows: []testRow{{id: "1", stored: true}, {id: "2"}}, horizon: day(10), sent: "1", held: "2"},
		"published manually":       {outbox: manual, rows: three, held: "123"},
		"no order":                 {outbox: plain, rows: []testRow{{id: "1"}, {id: "3"}}, held: "13"},
		"equal times":              {outbox: timed, rows: []testRow{{id: "1", at: day(6)}, {id: "2", at: day(6)}}, held: "12"},
		"insert times":             {outbox: timed, rows: []testRow{{id: "1", at: day(6)}, {id: "2", at: day(7)}}, sent: "12"},
		"transaction times":        {outbox: transactionTimes, rows: []testRow{{id: "1", at: day(6)}, {id: "2", at: day(7)}}, held: "12"},
		"cached IDs":               {outbox: cachedIDs, rows: three, held: "123"},
		"IDs contradict times": {
			outbox: table("int8", "timestamptz"), rows: []testRow{{id: "2", at: day(6)}, {id: "1", at: day(7)}}, held: "21",
		},
		"versions":  {outbox: plain, rows: []testRow{{id: "2", version: 1}, {id: "1", version: 2}}, sent: "21"},
		"overtaken": {outbox: readded, rows: []testRow{{id: "1"}, {id: "2", stored: true}}, sent: "2", held: "1"},
		"backfill after a processed event": {
			outbox: backfilling(serial), rows: []testRow{{id: "1", prior: true}, {id: "2", stored: true}}, sent: "2", held: "1",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlan(c.outbox, c.horizon)
			p.firstAdded = c.firstAdded
			rows := slices.DeleteFunc(rowsOf(c.rows), p.exclude)
			p.decide(rows)
			require.Equal(t, c.sent, idsOf(rows, func(r row) bool { return r.holdReason == "" }), "sent")
			require.Equal(t, c.held, idsOf(rows, func(r row) bool { return r.holdReason != "" }), "held")
		})
	}
}

func TestPlan_MayHaveBeenSent(t *testing.T) {
	t.Parallel()
	end := time.Now().Add(-48 * time.Hour)
	rows := rowsOf([]testRow{
		{id: "1", at: end}, {id: "2", at: end.Add(time.Second)}, {id: "3"}, {id: "4", at: end.AddDate(1, 0, 0)},
		{id: "5", at: end, stored: true}, {id: "6", at: end, prior: true},
	})
	p := newPlan(outbox(time.Time{}, "uuid", "timestamptz"), time.Time{})
	require.Empty(t, idsOf(rows, p.mayHaveBeenSent), "the topic is intact")
	p.lost.To = end
	require.Equal(t, "134", idsOf(rows, p.mayHaveBeenSent))
	p.lost.Republished = true
	require.Equal(t, "1", idsOf(rows, p.mayHaveBeenSent), "a later recovery")
	p.outbox = outbox(time.Time{}, "uuid", "timestamp")
	require.Equal(t, "12", idsOf(rows, p.mayHaveBeenSent), "the time zone is unknown")
}

func TestConfig_ValidateBackfill(t *testing.T) {
	t.Parallel()
	spec, err := sources.Parse("shop.yaml", []byte("aggregate: shop\noutbox: {table: public.outbox, rows: deleted}"))
	require.NoError(t, err)
	specs := []*sources.Spec{spec}
	require.ErrorContains(t, Config{Backfill: []string{"shop"}}.ValidateBackfill(specs), "keeps its rows")
}

func TestRowTimes(t *testing.T) {
	t.Parallel()
	day := func(n int) time.Time { return time.Date(2026, 1, n, 0, 0, 0, 0, time.UTC) }
	p := newPlan(outbox(day(1), "int8", "timestamptz"), time.Time{})
	times := p.rowTimes(rowsOf([]testRow{
		{id: "1", at: day(2), stored: true, storedAt: day(4)},
		{id: "2", at: day(3)}, // written before its predecessor was published
		{id: "3", at: day(9), stored: true, storedAt: day(2)}, // may reuse the ID
	}))
	require.Equal(t, []time.Time{day(4), day(4), day(9)}, times)
}

func TestPlanner_HoldsUnorderedRowsUnlessTheyAreListedUnderIgnore(t *testing.T) {
	t.Parallel()
	o := outbox(time.Now(), "uuid", "")
	o.Spec.Ignore = []string{"Viewed", "Moved"}
	for eventType, want := range map[string]string{"Viewed": "", "Moved": reasonUnordered, "Renamed": reasonUnordered} {
		p := &planner{Plan: new(newPlan(o, time.Time{})), usedTypes: []string{"Moved"}}
		rows := []row{{Type: "Moved"}, {Type: eventType, ignored: p.ignores(eventType)}}
		require.Equal(t, want, p.findHoldReason(rows), eventType)
	}
}
