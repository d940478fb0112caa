package destinations

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/sources"
)

func orderSource(t *testing.T, keys string) sources.Set {
	t.Helper()
	spec, err := sources.Parse("order.yaml", []byte("aggregate: order\ntopic: orders\n"+keys))
	require.NoError(t, err)
	return sources.Set{{Spec: spec, Number: 1}}
}

const (
	lifecycle = "created_by: Placed\ncanceled_by: Canceled\nunique_by: { Placed: once, Canceled: once, Shipped: once, Returned: id }\n"
	parks     = "on_rejected: park\n"
)

func TestPlan_ChecksLifecycle(t *testing.T) {
	t.Parallel()
	on := func(name, eventTypes, keys string) files { return files{fileOn(name, "order", eventTypes, keys)} }
	capture := on("capture", "Shipped", parks+"after: pay")
	for name, c := range map[string]struct {
		files []files
		want  string
	}{
		"complete follow-up":           {[]files{capture}, ""},
		"independent change":           {[]files{on("mail", "Returned", "")}, ""},
		"dependency in the same event": {[]files{on("mail", "Returned", ""), on("text", "Returned", "after: mail")}, ""},

		"no unique_by":                  {[]files{on("refund", "Refunded", parks+"after: pay")}, "needs unique_by for Refunded"},
		"pivot event without unique_by": {[]files{on("capture", "Packed", parks+"pivot: event")}, "needs unique_by for Packed"},
		"pivot event on the create":     {[]files{on("capture", "[Placed, Shipped]", parks+"pivot: event")}, "the create event Placed"},
		"pivot event on the cancel":     {[]files{on("capture", "Canceled", parks+"pivot: event")}, "the cancel event Canceled"},

		"sibling compensates":   {[]files{capture, on("mail", "Shipped", "")}, "park or ignore, or add mail to after in capture.yaml"},
		"sibling follows":       {[]files{capture, on("mail", "Shipped", "after: capture")}, "(set on_rejected to park or ignore)"},
		"sibling ignores":       {[]files{capture, on("mail", "Shipped", "on_rejected: ignore")}, ""},
		"sibling parks":         {[]files{capture, on("mail", "Shipped", parks)}, ""},
		"sibling on the create": {[]files{on("mail", "Placed", parks)}, ""},
		"sibling precedes indirectly": {
			[]files{on("check", "Shipped", ""), on("tax", "Shipped", "after: check"), on("capture", "Shipped", parks+"after: tax")}, "",
		},
		"sibling precedes only through an earlier event": {
			[]files{
				on("check", "[Placed, Shipped]", ""), on("tax", "Placed", "after: check"), on("capture", "Shipped", parks+"after: tax"),
			},
			"a rejection by check would compensate Shipped",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			all := on("pay", "Placed", "")
			for _, more := range c.files {
				all = append(all, more...)
			}
			plan := NewPlan(PlanConfig{Files: all, Sources: orderSource(t, lifecycle)})
			if c.want == "" {
				require.NoError(t, refusals(plan))
				return
			}
			require.ErrorContains(t, refusals(plan), c.want)
		})
	}
}

func TestPlan_PivotEventRequiresCreatedBy(t *testing.T) {
	t.Parallel()
	plan := NewPlan(PlanConfig{Files: files{fileOn("capture", "order", "Shipped", parks+"pivot: event")}, Sources: orderSource(t, "")})
	require.ErrorContains(t, refusals(plan), "pivot: event requires created_by")
}

func TestPlan_RefusesChangeThatInvalidatesAnotherDestination(t *testing.T) {
	t.Parallel()
	cfg := PlanConfig{
		Files: files{
			fileOn("pay", "order", "[Placed, Shipped]", ""),
			fileOn("mail", "order", "Shipped", "after: pay"),
		},
		Sources: orderSource(t, lifecycle),
	}
	cfg.Registered = next(NewPlan(cfg))

	withCapture := cfg
	withCapture.Files = files{cfg.Files[0], cfg.Files[1], fileOn("capture", "order", "Shipped", parks+"after: pay")}
	plan := NewPlan(withCapture)
	require.Equal(t, "capture waits, mail refused", changes(plan))
	require.ErrorContains(t, refusals(plan), "a rejection by mail")
}
