package republish

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/sources"
)

func TestPlan_HoldsRowsThatMayHaveBeenIgnored(t *testing.T) {
	t.Parallel()
	day := func(n int) time.Time { return time.Date(2026, 1, n, 0, 0, 0, 0, time.UTC) }
	destination := func(name string, at time.Time, types ...string) *sagastore.Version {
		return &sagastore.Version{Destination: sagastore.Destination{Name: name, Aggregate: "shop", EventTypes: types}, AppliedAt: at}
	}
	source := func(at time.Time, value string, canceledBy ...string) *sources.Version {
		spec := &sources.Spec{Aggregate: "shop", AggregateValue: value, CanceledBy: canceledBy}
		spec.Fields.Aggregate.Name = "entity"
		return &sources.Version{Spec: spec, AppliedAt: at}
	}
	subscribed := destinationWidenings("shop", []*sagastore.Version{
		destination("mail", day(12), "Placed"), destination("psp", day(1), "Placed"), destination("psp", day(10), "Placed", "Renamed"),
	})
	require.Equal(t, []widening{{eventType: "Placed", at: day(1)}, {eventType: "Renamed", at: day(10)}}, subscribed)
	subscribed = subscribed[1:]
	canceling := sourceWidenings("shop", sources.Set{source(day(1), "shop"), source(day(10), "shop", "Voided")})
	owning := sourceWidenings("shop", sources.Set{source(day(1), "shop"), source(day(10), "store")})
	for name, c := range map[string]struct {
		widenings []widening
		timeType  string
		row       row
		held      bool
	}{
		"no time":                  {subscribed, "", row{Type: "Renamed"}, true},
		"always handled":           {subscribed, "", row{Type: "Placed"}, false},
		"backfill":                 {subscribed, "", row{Type: "Renamed", Prior: true}, false},
		"its time has no handlers": {subscribed, "timestamptz", row{Type: "Renamed", Time: day(9)}, false},
		"unknown zone":             {subscribed, "timestamp", row{Type: "Renamed", Time: day(10).Add(-time.Hour)}, true},
		"earlier cancel":           {canceling, "timestamptz", row{Type: "Voided", Time: day(9)}, true},
		"later cancel":             {canceling, "timestamptz", row{Type: "Voided", Time: day(11)}, false},
		"other aggregate value":    {owning, "timestamptz", row{Type: "Placed", Time: day(9)}, true},
	} {
		p := newPlan(outbox(day(1), "int8", c.timeType), time.Time{})
		p.widenings = c.widenings
		require.Equal(t, c.held, p.findHoldReason([]row{c.row}) != "", name)
	}
}
