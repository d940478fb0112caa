package republish

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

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
		p.lateTypes, _ = firstUses("shop", []*sagastore.Version{late}, sources.Set{first, c.latest})
		require.Equal(t, c.held, p.findHoldReason([]row{c.row}) != "", name)
	}
}
