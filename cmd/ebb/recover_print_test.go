package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/recovery"
	"github.com/ebbline/ebb/internal/recovery/republish"
	"github.com/ebbline/ebb/internal/store/dbidentity"
)

func TestRecover_DoesNotRuleOutTheLossOfAFailover(t *testing.T) {
	t.Parallel()
	output := func(failovers ...dbidentity.Failover) string {
		var out strings.Builder
		new(recoverCmd).print(&out, recovery.Result{Report: &recovery.Report{}, Stream: &recovery.StreamResult{}, Failovers: failovers})
		return out.String()
	}
	require.Contains(t, output(), "no data was lost")
	reviewed := output(dbidentity.Failover{})
	require.Contains(t, reviewed, "may be lost")
	require.NotContains(t, reviewed, "no data was lost")
}

func TestRecover_PrintsWhatItCouldNotRestore(t *testing.T) {
	t.Parallel()
	database := &recovery.Report{
		Reason: "restored", Events: map[string]int{"steps": 2}, Losses: []recovery.Loss{{Description: "topic journal was deleted"}},
		Changes: &recovery.Changes{Decisions: []string{"DestinationPaused billing"}},
	}
	source := republish.Report{
		Source: "shop", Reasons: []string{"its slot is lost"}, Planned: true, Events: 5, Outcomes: 3,
		Plan: republish.Plan{
			New: 4, Prior: 2, Expired: 1, HeldCount: 1,
			Held:    []republish.ListedRow{{Source: "shop", ID: "8", AggregateID: "a", Type: "Due", Reason: "waits"}},
			InDoubt: []republish.ListedRow{{Source: "shop", ID: "9", AggregateID: "b", Type: "Due"}},
		},
		Lost: []republish.LostEvent{
			{Source: "shop", ID: "3", AggregateID: "77", Type: "Placed", Amount: "12.50", Currency: "EUR", State: "COMPLETED"},
		},
		HighestAggregateID: 77, SQL: "SELECT setval('ids', 3)", Periods: []republish.Period{{Reason: "the table keeps no rows"}},
	}
	var out strings.Builder
	new(recoverCmd).print(&out, recovery.Result{Report: database, Stream: &recovery.StreamResult{}, Sources: []*recovery.StreamResult{
		{Report: source}, {Report: republish.Report{Source: "trip", Notes: []string{"it is an external topic"}}},
	}})
	for _, line := range []string{
		`events lost unknown \(found in Kafka: 2 in steps\)`,
		"LOSS .* topic journal was deleted",
		"restored +DestinationPaused billing",
		"rows to republish: 5, of which 4 new events that can cause calls; not sent: 2 from before the source, 1 past retention, 1 held",
		"IN DOUBT +shop:9  shop/b  Due",
		"HELD +shop:8  shop/a  Due  waits",
		"LOST .* event 3  shop/77  Placed  shop total 12.50 EUR  completed",
		"highest shop ID: 77",
		`SELECT setval\('ids', 3\)`,
		"LOSS +from an unknown time to .* the table keeps no rows",
		"outcomes resent: 3",
		"source trip: nothing to recover\nnote +it is an external topic",
	} {
		require.Regexp(t, line, out.String())
	}
}
