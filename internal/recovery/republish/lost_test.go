package republish

import (
	"cmp"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// fixture is a comparison whose tables a test fills directly. Event and row n were written at second n.
type fixture struct {
	*comparison
	t *testing.T
}

func newFixture(t *testing.T, dsn, idType string) fixture {
	t.Helper()
	db, err := openScratch(t.Context(), dsn, comparisonTables)
	require.NoError(t, err)
	f := fixture{&comparison{db: db, outbox: outbox(time.Unix(0, 0), idType, "timestamptz")}, t}
	t.Cleanup(f.close)
	f.exec("BEGIN; SET LOCAL session_replication_role = replica") // never committed, and needs no record of the source
	return f
}

func (f fixture) exec(sql string, args ...any) {
	f.t.Helper()
	_, err := f.db.Exec(f.t.Context(), sql, args...)
	require.NoError(f.t, err)
}

func (f fixture) addEvent(n int) {
	f.exec(`INSERT INTO sightings (event, aggregate_id, id, type, digest, at, place)
		VALUES (md5($1::int::text)::uuid, 'a', $1, 'Placed', 'payload', to_timestamp($1), 'topic')`, n)
}

func (f fixture) addRow(n int, eventType, payload string) {
	f.exec(`INSERT INTO table_rows
		VALUES ($1::int, $1::text::bytea, '(0,1)', 0, false, md5($1::text)::uuid, 'a', $1, $2, 0, to_timestamp($1), $3)`,
		n, eventType, []byte(payload))
}

// addPriorRow records a row that predates the source, and adds it to the table if kept is set.
func (f fixture) addPriorRow(kept bool) {
	f.exec("INSERT INTO ebb.excluded_rows VALUES ('shop', true, '-1', '{-1}')")
	if kept {
		f.addRow(-1, "Placed", "payload")
	}
}

func TestComparison_FindLosses(t *testing.T) {
	t.Parallel()
	dsn := testkit.DB(t, sagastore.Migrate)
	for name, c := range map[string]struct {
		events          string // oldest first: k is in the table, - is not, a is an accepted loss, and ? has no IDs
		prior, restored bool
		survived        int64 // the number of events whose commits are known to have survived
		lost            string
	}{
		"deleted before a failover":       {events: "k--k-", restored: true, survived: 3, lost: "4"},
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
			f := newFixture(t, dsn, "int8")
			for i, state := range c.events {
				f.addEvent(i)
				switch state {
				case 'k':
					f.addRow(i, "Placed", "payload")
				case 'a':
					f.exec("INSERT INTO ebb.excluded_rows VALUES ('shop', false, '', ARRAY[decode(md5($1), 'hex') || 'payloada'])", strconv.Itoa(i))
				case '?':
					f.exec("UPDATE sightings SET id = '', aggregate_id = '' WHERE id = $1", strconv.Itoa(i))
				}
			}
			if c.prior {
				f.addPriorRow(true)
			}
			f.survivedUntil = time.Unix(c.survived, 0)
			require.NoError(t, f.match(t.Context()))
			found, err := f.findLosses(t.Context(), c.restored)
			require.NoError(t, err)
			require.Equal(t, len(c.lost), found.count)
			if found.count == 0 {
				return
			}
			events, err := f.listLost(t.Context(), found)
			require.NoError(t, err)
			var lost string
			for _, e := range events {
				lost += cmp.Or(e.ID, "?")
			}
			require.Equal(t, c.lost, lost)
		})
	}
}

func TestComparison_FindLossesOfUpdatedRows(t *testing.T) {
	t.Parallel()
	dsn := testkit.DB(t, sagastore.Migrate)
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
			f := newFixture(t, dsn, "int8")
			for i, state := range c.rows {
				f.addEvent(i)
				switch state {
				case 'k':
					f.addRow(i, "Placed", "payload")
				case 'u':
					f.addRow(i, "Placed", "updated")
				case 't':
					f.addRow(i, "Paid", "other")
				}
			}
			require.NoError(t, f.match(t.Context()))
			found, err := f.findLosses(t.Context(), c.restored)
			require.NoError(t, err)
			require.Equal(t, c.lost, found.count)
			var r Report
			r.noteChangedRows(found)
			require.Contains(t, r.Notes[len(r.Notes)-1], c.note)
			plan := newPlan(f.outbox, time.Time{})
			p := planner{Plan: &plan, ebb: f.db.Conn}
			require.NoError(t, p.run(t.Context(), f.comparison))
			require.Equal(t, name == "updated", p.sent == 0)
		})
	}
}

func TestPlanner_SendsRowWhoseRecordHadNoKey(t *testing.T) {
	t.Parallel()
	f := newFixture(t, testkit.DB(t, sagastore.Migrate), "int8")
	for n := range 2 {
		f.addEvent(n)
		f.addRow(n, "Placed", "payload")
	}
	f.exec("UPDATE sightings SET aggregate_id = '', type = '', digest = NULL, unmapped = true WHERE id = '1'")
	require.NoError(t, f.match(t.Context()))
	found, err := f.findLosses(t.Context(), false)
	require.NoError(t, err)
	require.Zero(t, found.count+found.reused.total)
	plan := newPlan(f.outbox, time.Time{})
	p := planner{Plan: &plan, usedTypes: []string{"Placed"}, ebb: f.db.Conn}
	require.NoError(t, p.run(t.Context(), f.comparison))
	require.Equal(t, 1, plan.New)
}

func TestPlanner_OrdersByVersionAndDecidesPerAggregate(t *testing.T) {
	t.Parallel()
	f := newFixture(t, testkit.DB(t, sagastore.Migrate), "uuid")
	f.outbox.Spec.Fields.Version.Name = "v"
	for n := 1; n <= 5; n++ {
		f.addRow(n, "Placed", "payload")
	}
	f.exec(`UPDATE table_rows SET version = 10 - n, aggregate_id = 'clock went back' WHERE n IN (1, 3);
		UPDATE table_rows SET written_at = to_timestamp(4), aggregate_id = 'unordered' WHERE n IN (4, 5)`)
	plan := newPlan(f.outbox, time.Time{})
	p := planner{Plan: &plan, usedTypes: []string{"Placed"}, ebb: f.db.Conn}
	require.NoError(t, p.run(t.Context(), f.comparison))
	var sent string
	require.NoError(t, f.db.QueryRow(t.Context(),
		"SELECT string_agg(encode(key, 'escape'), '' ORDER BY position, n) FROM sends WHERE hold_reason = ''").Scan(&sent))
	require.Equal(t, "231", sent)
	require.Equal(t, 2, plan.HeldCount)
}

func TestSource_FindPruned(t *testing.T) {
	t.Parallel()
	dsn := testkit.DB(t, sagastore.Migrate)
	conn, err := pgx.Connect(t.Context(), dsn)
	require.NoError(t, err)
	defer conn.Close(t.Context())
	_, err = conn.Exec(t.Context(), "CREATE TABLE public.log (n int); INSERT INTO public.log VALUES (0), (2)")
	require.NoError(t, err)
	slotLost := cdc.Gap{Cause: cdc.SlotLost}
	expired := cdc.Gap{Cause: cdc.RecordsExpired, From: time.Unix(1, 0)}
	const allPruned = "pruned every row"
	for name, c := range map[string]struct {
		gap    cdc.Gap
		events string // oldest first: k is known and kept, p is known and pruned, n is a new row, and - is a pruned new row
		serial bool   // the table log has the IDs 0 and 2
		last   int64
		prior  string // kept or pruned
		want   string
	}{
		"never pruned":                 {gap: slotLost, events: "kn"},
		"nothing known":                {gap: slotLost, events: "nn"},
		"pruned before the gap":        {gap: slotLost, events: "pkn"},
		"pruned into the gap":          {gap: slotLost, events: "pp-n", want: allPruned},
		"prior row kept":               {gap: slotLost, events: "n", prior: "kept"},
		"prior row pruned":             {gap: slotLost, events: "-n", prior: "pruned", want: allPruned},
		"slot survived":                {gap: cdc.Gap{Cause: cdc.Moved}, events: "pp"},
		"backfill":                     {gap: cdc.Gap{Cause: cdc.Requested}, events: "pp", serial: true, last: 9},
		"expired rows kept":            {gap: expired, events: "pknk"},
		"expired rows pruned":          {gap: expired, events: "pp-k", want: allPruned},
		"missing row deleted":          {gap: cdc.Gap{Cause: cdc.RowsMissing, Aggregates: []string{"a", "b"}}, events: "kn", want: " b were"},
		"ID is missing":                {gap: slotLost, events: "k-n", serial: true, last: 2, want: "IDs 1 are"},
		"latest IDs are missing":       {gap: slotLost, events: "k-n", serial: true, last: 5, want: "IDs 1, 3 to 5 are"},
		"sequence accounts for all":    {gap: slotLost, events: "ppn", serial: true, last: 2},
		"sequence cannot be consulted": {gap: slotLost, events: "ppn", serial: true, last: -1, want: allPruned},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, dsn, map[bool]string{true: "int8", false: "uuid"}[c.serial])
			for i, state := range c.events {
				if state == 'k' || state == 'p' {
					f.addEvent(i)
				}
				if state == 'k' || state == 'n' {
					f.addRow(i, "Placed", "payload")
				}
			}
			if c.prior != "" {
				f.addPriorRow(c.prior == "kept")
			}
			require.NoError(t, f.match(t.Context()))
			f.outbox.Spec.Outbox = &sources.Outbox{Table: "public.log"}
			f.outbox.Gaps = cdc.Gaps{c.gap}
			s := sourceStream{Stream: &Stream{conn: conn, outbox: f.outbox}, spec: f.outbox.Spec}
			require.NoError(t, s.findPruned(t.Context(), f.comparison, c.last))
			require.NoError(t, s.Report.pending(true))
			if c.want == "" {
				require.Empty(t, s.Report.Periods)
				return
			}
			require.ErrorContains(t, s.Report.pending(false), "--accept-loss")
			require.Contains(t, s.Report.Periods[0].Reason, c.want)
		})
	}
}

func TestSource_CannotRepairGapFromBeforeItsStart(t *testing.T) {
	t.Parallel()
	start := time.Now()
	earlier := cdc.Gap{Cause: cdc.RecordsExpired, Key: "0", FoundAt: start.Add(-time.Hour)}
	later := cdc.Gap{Cause: cdc.RecordsExpired, Key: "1", FoundAt: start.Add(time.Hour)}
	unrecorded := cdc.Gap{Cause: cdc.SlotLost}
	s := sourceStream{Stream: &Stream{outbox: outbox(start, "uuid", "")}}
	s.outbox.Gaps = cdc.Gaps{earlier, later, unrecorded}
	s.findEarlierGaps()
	require.False(t, s.Report.repairs(earlier))
	require.True(t, s.Report.repairs(later))
	require.True(t, s.Report.repairs(unrecorded))
}

// Rows 1 and 2 have the times of their transactions' starts, so row 2 may have been committed first.
func TestPlanner_HoldsRowThatMayPrecedeARecord(t *testing.T) {
	t.Parallel()
	dsn := testkit.DB(t, sagastore.Migrate)
	for name, c := range map[string]struct {
		gap    cdc.Cause
		record string // how the record of row 1 differs from an ordinary one
		held   int
	}{
		"the stream stopped after row 1":   {gap: cdc.SlotLost, record: "at = to_timestamp(3)"},
		"a killed run has held row 1":      {gap: cdc.SlotLost, record: "held = true", held: 1},
		"row 1 was streamed before row 2":  {gap: cdc.Unpublished, record: "at = to_timestamp(1)"},
		"row 1 was streamed after the gap": {gap: cdc.Unpublished, record: "at = to_timestamp(3)", held: 1},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, dsn, "uuid")
			f.outbox.Clocked = nil
			f.outbox.Gaps = cdc.Gaps{{Cause: c.gap}}
			f.addEvent(1)
			f.exec("UPDATE sightings SET " + c.record)
			f.addRow(1, "Placed", "payload")
			f.addRow(2, "Placed", "payload")
			require.NoError(t, f.match(t.Context()))
			plan := newPlan(f.outbox, time.Time{})
			p := planner{Plan: &plan, usedTypes: []string{"Placed"}, ebb: f.db.Conn}
			require.NoError(t, p.run(t.Context(), f.comparison))
			require.Equal(t, c.held, plan.HeldCount)
			require.Equal(t, 1-c.held, plan.New)
		})
	}
}
