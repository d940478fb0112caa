package republish

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

func TestPlan_HoldsRowsThatMayHaveBeenIgnored(t *testing.T) {
	t.Parallel()
	day := func(n int) time.Time { return time.Date(2026, 1, n, 0, 0, 0, 0, time.UTC) }
	source := func(at time.Time, column, value string) *sources.Version {
		spec := &sources.Spec{Aggregate: "shop", AggregateValue: value}
		spec.Fields.Aggregate.Name = column
		return &sources.Version{Spec: spec, AppliedAt: at}
	}
	first := source(day(1), "entity", "shop")
	same := source(day(10), "entity", "shop")
	renamed := source(day(10), "entity", "store")
	remapped := source(day(10), "owner", "shop")
	unfiltered := source(day(10), "", "shop")
	late := &sagastore.Version{Destination: sagastore.Destination{Aggregate: "shop", EventTypes: []string{"Viewed"}}, AppliedAt: day(10)}
	for name, c := range map[string]struct {
		latest *sources.Version
		row    row
		held   bool
	}{
		"same aggregate value":           {same, row{Type: "Placed", Time: day(9)}, false},
		"late type without a time":       {same, row{Type: "Viewed"}, true},
		"late type with an earlier time": {same, row{Type: "Viewed", Time: day(9)}, false},
		"before the value changed":       {renamed, row{Type: "Placed", Time: day(9)}, true},
		"changed value without a time":   {renamed, row{Type: "Placed"}, true},
		"after the value changed":        {renamed, row{Type: "Placed", Time: day(11)}, false},
		"before the column changed":      {remapped, row{Type: "Placed", Time: day(9)}, true},
		"after the column changed":       {remapped, row{Type: "Placed", Time: day(11)}, false},
		"backfill":                       {renamed, row{Type: "Placed", Prior: true}, false},
		"the source now takes all rows":  {unfiltered, row{Type: "Placed", Time: day(9)}, true},
	} {
		p := newPlan(outbox(day(1), "int8", "timestamptz"), time.Time{})
		p.setBoundaries(boundariesOf("shop", []*sagastore.Version{late}, sources.Set{first, c.latest}), topics.Topic{})
		require.Equal(t, c.held, p.findHoldReason([]row{c.row}) != "", name)
	}
}

func subscription(name string, at time.Time, eventTypes ...string) *sagastore.Version {
	return &sagastore.Version{
		Destination: sagastore.Destination{Name: name, Aggregate: "shop", EventTypes: eventTypes},
		AppliedAt:   at,
		Watermark:   &sagastore.Watermark{Ends: map[int32]int64{0: 1}},
	}
}

func TestPlan_HoldsRowsNearAChangeOfTheirDestinations(t *testing.T) {
	t.Parallel()
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	first := start.Add(3 * time.Second)
	second := start.AddDate(0, 0, 10)
	edited := start.AddDate(0, 0, 20)
	unsubscribed := start.AddDate(0, 0, 30)
	versions := []*sagastore.Version{
		subscription("crm", second, "Placed"),
		subscription("crm", unsubscribed, "Viewed"),
		subscription("pay", first, "Placed"),
		subscription("pay", edited, "Placed"),
	}
	versions[2].Watermark.Ends = nil // it starts with the source
	intact := topics.Topic{Exists: true, Partitions: map[int32]topics.Bounds{0: {End: 1}}}
	for name, c := range map[string]struct {
		column               string
		written, missedSince time.Time
		topic                topics.Topic
		held                 bool
		sentAs               time.Time // if that is not the row's latest time
	}{
		"between the source and its destination": {column: "timestamptz", written: start.Add(time.Second), held: true, sentAs: first},
		"just before a destination":              {column: "timestamptz", written: second.Add(-time.Minute), held: true, sentAs: second},
		"just before it, and never published": {
			column: "timestamptz", written: second.Add(-time.Minute), topic: intact, held: true, sentAs: second,
		},
		"long before a destination":       {column: "timestamptz", written: second.Add(-10 * time.Minute)},
		"just after a destination":        {column: "timestamptz", written: second.Add(time.Second)},
		"just before another edit":        {column: "timestamptz", written: edited.Add(-time.Minute)},
		"just before a destination left":  {column: "timestamptz", written: unsubscribed.Add(-time.Minute), held: true, sentAs: unsubscribed},
		"no zone, on the same day":        {column: "timestamp", written: second.Add(-time.Hour), held: true},
		"no zone, days later":             {column: "timestamp", written: second.AddDate(0, 0, 2)},
		"no time":                         {held: true},
		"no time, never published":        {topic: intact},
		"no time, missed after the files": {missedSince: unsubscribed.Add(time.Hour)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlan(outbox(start, "int8", c.column), time.Time{})
			p.missedSince = c.missedSince
			p.setBoundaries(boundariesOf("shop", versions, nil), c.topic)
			rows := []row{{Type: "Placed", Time: c.written}}
			require.Equal(t, c.held, p.findHoldReason(rows) != "")
			_, want := rows[0].timeBounds(p.outbox)
			if !c.sentAs.IsZero() {
				want = c.sentAs
			}
			require.Equal(t, want, p.rowTimes(rows)[0])
		})
	}
}

func TestPlan_BackfillReachesANewDestinationIfTheClockIsBehind(t *testing.T) {
	t.Parallel()
	added := time.Now().Add(4 * time.Minute)
	p := newPlan(outbox(added, "int8", ""), time.Time{})
	p.setBoundaries(boundariesOf("shop", []*sagastore.Version{subscription("pay", added, "Placed")}, nil), topics.Topic{})
	rows := []row{{Type: "Placed", Prior: true}}
	require.Empty(t, p.findHoldReason(rows))
	require.Equal(t, []time.Time{added}, p.rowTimes(rows))
}
