package republish

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/debezium/cdc"
)

func TestNewPlan(t *testing.T) {
	t.Parallel()
	day := func(n int) time.Time { return time.Date(2026, 1, n, 0, 0, 0, 0, time.UTC) }
	table := func(id, createdAt string) cdc.Outbox {
		return cdc.Outbox{Name: "s.o", Start: day(5), Columns: map[string]string{"id": id, "created_at": createdAt}}
	}
	plain, serial, timed, zoneless := table("uuid", ""), table("int8", ""), table("uuid", "timestamptz"), table("uuid", "timestamp")
	manual, readded := serial, serial
	manual.Start, readded.Interrupted = time.Time{}, true
	three := []row{{id: "1"}, {id: "2"}, {id: "3"}}
	for name, c := range map[string]struct {
		outbox     cdc.Outbox
		rows       []row
		horizon    time.Time
		decisions  Decisions
		sent, held string
	}{
		"prior and skipped rows": {outbox: plain, rows: []row{{id: "1", prior: true}, {id: "2", skipped: true}, {id: "3"}}, sent: "3"},
		"backfill": {
			outbox: timed, rows: []row{{id: "1", prior: true, at: day(1)}, {id: "2", skipped: true}}, horizon: day(10),
			decisions: Decisions{Backfill: []string{"s.o"}}, sent: "1",
		},
		"past retention":           {outbox: timed, rows: []row{{id: "1", at: day(9)}, {id: "2", at: day(11)}}, horizon: day(10), sent: "2"},
		"unknown zone":             {outbox: zoneless, rows: []row{{id: "1", at: day(8)}, {id: "2", at: day(11)}}, horizon: day(10), held: "2"},
		"no time, nothing purged":  {outbox: serial, rows: three, horizon: day(4), sent: "123"},
		"no time, possibly purged": {outbox: serial, rows: []row{{id: "1", stored: true}, {id: "2"}}, horizon: day(10), sent: "1", held: "2"},
		"published manually":       {outbox: manual, rows: three, held: "123"},
		"no order":                 {outbox: plain, rows: []row{{id: "1"}, {id: "2", aggregate: "b"}, {id: "3"}}, sent: "2", held: "13"},
		"equal times":              {outbox: timed, rows: []row{{id: "1", at: day(6)}, {id: "2", at: day(6)}}, held: "12"},
		"IDs contradict times":     {outbox: table("int8", "timestamptz"), rows: []row{{id: "2", at: day(6)}, {id: "1", at: day(7)}}, held: "21"},
		"versions":                 {outbox: plain, rows: []row{{id: "2", version: "1"}, {id: "1", version: "2"}}, sent: "21"},
		"overtaken":                {outbox: readded, rows: []row{{id: "1"}, {id: "2", stored: true}}, sent: "2", held: "1"},
		"release table":            {outbox: plain, rows: three, decisions: Decisions{Release: []string{"s.o"}}, sent: "123"},
		"release one row":          {outbox: plain, rows: three, decisions: Decisions{Release: []string{"s.o:2"}}, sent: "2", held: "13"},
		"backfill after a processed event": {
			outbox: serial, rows: []row{{id: "1", prior: true}, {id: "2", stored: true}},
			decisions: Decisions{Backfill: []string{"s.o"}}, sent: "2", held: "1",
		},
		"release and skip": {
			outbox: plain, rows: three, decisions: Decisions{Release: []string{"s.o:3", "s.o:1"}, SkipHeld: true}, sent: "31",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var rows []row
			for _, r := range c.rows {
				r.key = []byte(r.id)
				rows = append(rows, r)
			}
			p, err := newPlan(c.outbox, rows, c.horizon, c.decisions)
			require.NoError(t, err)
			var sent, held string
			for _, r := range p.send {
				sent += string(r.Key)
			}
			for _, r := range p.Held {
				held += r.ID
			}
			require.Equal(t, c.sent, sent, "sent")
			require.Equal(t, c.held, held, "held")
		})
	}
}

func TestNewPlan_RejectsUnknownRelease(t *testing.T) {
	t.Parallel()
	_, err := newPlan(cdc.Outbox{Name: "s.o"}, []row{{id: "1"}}, time.Time{}, Decisions{Release: []string{"s.o:11"}, SkipHeld: true})
	require.ErrorContains(t, err, "s.o:11")
}

func TestNewPlan_RecordTimes(t *testing.T) {
	t.Parallel()
	day := func(n int) time.Time { return time.Date(2026, 1, n, 0, 0, 0, 0, time.UTC) }
	outbox := cdc.Outbox{Name: "s.o", Start: day(1), Columns: map[string]string{"id": "int8", "created_at": "timestamptz"}}
	p, err := newPlan(outbox, []row{
		{id: "1", at: day(2), stored: true, storedAt: day(4)},
		{id: "2", at: day(3)}, // written before its predecessor was published
		{id: "3", aggregate: "reused ID", at: day(9), stored: true, storedAt: day(2)},
	}, time.Time{}, Decisions{})
	require.NoError(t, err)
	var times []time.Time
	for _, r := range p.send {
		times = append(times, r.Time)
	}
	require.Equal(t, []time.Time{day(4), day(4), day(9)}, times)
}
