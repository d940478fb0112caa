package republish

import (
	"cmp"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/ops/audit"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/sources"
	"github.com/ebbline/ebb/test/testkit"
)

func TestHistory_Compare(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		events          string // oldest first: k is in the table, - is not, a is an accepted loss, and ? has no IDs
		prior, restored bool
		lost            string
	}{
		"pruned":                          {events: "--kk", restored: true},
		"pruned and restored":             {events: "--kk--", restored: true, lost: "45"},
		"restore without other evidence":  {events: "-kk--", lost: "34"},
		"single rows deleted":             {events: "k-k"},
		"streamed after the restore":      {events: "-k--k", restored: true, lost: "23"},
		"all pruned":                      {events: "---"},
		"all pruned or lost":              {events: "---", restored: true, lost: "012"},
		"only prior rows remain":          {events: "--", prior: true, lost: "01"},
		"prior rows and newly added rows": {events: "--k", prior: true, restored: true, lost: "01"},
		"foreign record":                  {events: "k?k", restored: true},
		"accepted":                        {events: "kaak-", restored: true, lost: "4"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var h history
			for i, state := range c.events {
				h.events = append(h.events, &event{
					Event: audit.Event{ID: strconv.Itoa(i)}, at: time.Unix(int64(i), 0), inTable: state == 'k', accepted: state == 'a',
				})
				if state == '?' {
					h.events[i].ID = ""
				}
			}
			var lost string
			for _, e := range h.compare([]row{{Row: audit.Row{Prior: c.prior}}}, time.Time{}, c.restored).lost {
				lost += cmp.Or(e.ID, "?")
			}
			require.Equal(t, c.lost, lost)
		})
	}
}

func TestHistory_CompareUpdated(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		rows     string // by event: k is kept, u has another payload, t has another type, and - is missing
		restored bool
		lost     int
		note     string
	}{
		"updated":               {rows: "kuu", note: "rows 1, 2 were updated"},
		"restored":              {rows: "ku", restored: true, lost: 1, note: "would repeat its calls"},
		"oldest row, restored":  {rows: "uk", restored: true, note: "would repeat its calls"},
		"another ID is reused":  {rows: "kut", lost: 2, note: "would repeat its calls"},
		"a later event is lost": {rows: "ku-", lost: 2, note: "would repeat its calls"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := history{byID: map[audit.Identity][]*event{}, serial: true}
			var rows []row
			for i, state := range c.rows {
				e := audit.Event{Identity: audit.Identity{Event: saga.ID{byte(i)}}, ID: strconv.Itoa(i), Type: "Placed"}
				h.add(&event{Event: e, at: time.Unix(int64(i), 0), inTable: state == 'k'})
				if state == 't' {
					e.Type = "Paid"
				}
				if state != '-' {
					rows = append(rows, row{Row: audit.Row{Event: e}, stored: state == 'k'})
				}
			}
			got := h.compareUpdated(rows, time.Time{}, c.restored)
			require.Len(t, got.lost, c.lost)
			var r SourceReport
			r.noteChangedRows(got)
			require.Contains(t, r.Notes[len(r.Notes)-1], c.note)
			require.Equal(t, name == "updated", rows[1].published)
		})
	}
}

func TestSource_FindPruned(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	conn, err := pgx.Connect(ctx, testkit.DB(t))
	require.NoError(t, err)
	defer conn.Close(ctx)
	_, err = conn.Exec(ctx, `CREATE TABLE log ("No" int); INSERT INTO log VALUES (1), (4), (6)`)
	require.NoError(t, err)
	spec, err := sources.Parse("trip.yaml", []byte("aggregate: trip\noutbox: {table: public.log}\nfields: {id: No}"))
	require.NoError(t, err)
	lostSlot := cdc.Gap{Cause: cdc.SlotLost, Reason: "the slot is missing"}
	for _, c := range []struct {
		gap   cdc.Gap
		known string
		last  int64
		want  string
	}{
		{lostSlot, "3", 6, "IDs 5 are"},
		{lostSlot, "3", -1, "IDs 5 are"},
		{lostSlot, "3", 9, "IDs 5, 7 to 9 are"},
		{lostSlot, "6", 7, "IDs 7 are"},
		{lostSlot, "5", 6, ""},
		{cdc.Gap{Cause: cdc.Requested, Reason: "a backfill was requested"}, "3", 9, ""},
	} {
		s := Source{conn: conn, spec: spec, compared: comparison{anchored: true}}
		s.lose(c.gap)
		require.NoError(t, s.findPruned(ctx, &history{serial: true, events: []*event{{Event: audit.Event{ID: c.known}}}}, nil, c.last))
		require.NoError(t, s.Report.pending(true))
		if c.want == "" {
			require.Empty(t, s.Report.Periods)
			continue
		}
		require.ErrorContains(t, s.Report.pending(false), "--accept-loss")
		require.Contains(t, s.Report.Periods[0].Reason, c.want)
	}
}
