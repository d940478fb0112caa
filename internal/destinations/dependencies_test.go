package destinations

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
)

// fileOn returns a file with the keys in extra. It states the default of on_rejected, unless extra has that key.
func fileOn(name, source, eventTypes, extra string) yamlfile.File {
	if !strings.Contains(extra, "on_rejected") {
		extra += "\non_rejected: compensate"
	}
	return bareFileOn(name, source, eventTypes, extra)
}

func bareFileOn(name, source, eventTypes, extra string) yamlfile.File {
	return edited(destinationFile(name, "/"+name, extra), "aggregate: order\non: OrderCreated", "aggregate: "+source+"\non: "+eventTypes)
}

func TestPlan_DependenciesAcrossEvents(t *testing.T) {
	t.Parallel()
	known := orderSource(t, "created_by: Placed\ncanceled_by: Canceled\nunique_by: { Canceled: id, Shipped: id, Returned: id }")
	known = append(known, &sources.Version{Spec: sourceWithRules("trip"), Number: 1})
	for name, c := range map[string]struct {
		first, second yamlfile.File
		want          string
	}{
		"earlier create":     {fileOn("a", "order", "Placed", ""), fileOn("b", "order", "Shipped", parks+"when: has(from.a.id)"), ""},
		"earlier change":     {fileOn("a", "order", "Shipped", ""), fileOn("b", "order", "[Placed, Returned]", parks+"after: a"), ""},
		"same cancel":        {fileOn("a", "order", "Canceled", ""), fileOn("b", "order", "Canceled", "after: a"), ""},
		"before the create":  {fileOn("a", "order", "Shipped", ""), fileOn("b", "order", "Placed", "after: a"), "no event precedes"},
		"earlier cancel":     {fileOn("a", "order", "Canceled", ""), fileOn("b", "order", "Shipped", "after: a"), "only on cancel events"},
		"other source":       {fileOn("a", "trip", "Shipped", ""), fileOn("b", "order", "Shipped", "after: a"), "belongs to the source trip"},
		"without created_by": {fileOn("a", "trip", "Booked", ""), fileOn("b", "trip", "Ended", "when: has(from.a.id)"), "without created_by"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			plan := NewPlan(PlanConfig{Files: files{c.first, c.second, fileOn("stock", "order", "Placed", "")}, Sources: known})
			if c.want == "" {
				require.NoError(t, refusals(plan))
				return
			}
			require.Regexp(t, "^a (added 1|waits), b refused, stock (added 1|waits)$", changes(plan))
			require.ErrorContains(t, refusals(plan), c.want)
		})
	}
}

func TestPlan_WarnsIfSourceBreaksDependency(t *testing.T) {
	t.Parallel()
	cfg := PlanConfig{
		Files:   files{fileOn("a", "order", "Placed", ""), fileOn("b", "order", "Shipped", parks+"after: a")},
		Sources: orderSource(t, lifecycle),
	}
	cfg.Registered = next(NewPlan(cfg))
	cfg.Sources = orderSource(t, "unique_by: { Placed: id, Shipped: id }")
	cfg.Files = append(cfg.Files, fileOn("c", "order", "Placed", ""))

	plan := NewPlan(cfg)
	require.Equal(t, "c added 1", changes(plan))
	require.Len(t, plan.Entries[1].Warnings, 1)
	require.Contains(t, plan.Entries[1].Warnings[0].Message, "without created_by")
}
