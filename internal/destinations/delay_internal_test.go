package destinations

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
)

func TestWarnings_CallBehindADelay(t *testing.T) {
	t.Parallel()
	source := &sources.Spec{Aggregate: "order", CreatedBy: []string{"placed"}, CanceledBy: []string{"canceled"}}
	parse := func(name, keys string) *config.Spec {
		s, err := config.Parse(name, []byte("{destination: "+name+", aggregate: order, handler: go, idempotent: true, "+keys+"}"))
		require.NoError(t, err)
		return s
	}
	const week, ignored = "delay: 7d, on: placed", ", on_rejected: ignore"
	for _, c := range []struct {
		survey, capture string
		stock           string // keys of a third destination, which receives the create
		want            string // a regular expression, or "" for no warning
	}{
		{week, "on: shipped, pivot: true", "", "a cancel undoes everything"},
		{week, "on: shipped, pivot: event", "", "add survey to after in capture"},
		{week, "on: shipped, after: stock", "", "add survey to after in capture"},
		{week, "on: shipped, pivot: event, after: survey", "", ""},
		{week, "on: shipped, after: stock", ", after: survey", ""},
		{week, "on: shipped", "", ""},
		{week, "on: placed, pivot: true", "", ""},
		{week + ignored, "on: shipped, pivot: true", "", ""},
		{week + ignored, "on: shipped, pivot: true", ", after: survey", "ignore in stock;"},
		{week + ignored, "on: shipped, pivot: true, after: survey", "", "everything; set pivot: event in capture$"},
		{"delay: 60s, on: canceled", "on: placed, pivot: true", "", ""},
		{"delay: 60s, on: placed", "on: shipped, pivot: event", "", ""},
		{"delay: 7d, on: canceled", "on: placed, pivot: true", "", "a later placed .* ignore in survey$"},
		{"delay: 7d, on: canceled" + ignored, "on: placed, pivot: true", "", ""},
	} {
		set := []*config.Spec{parse("survey", c.survey), parse("capture", c.capture), parse("stock", "on: placed"+c.stock)}
		warnings := delayWarnings(set[0], set, source)
		if c.want == "" {
			require.Empty(t, warnings, c)
			continue
		}
		require.Len(t, warnings, 1, c)
		require.Contains(t, Warnings(set[0], set, sources.Set{{Spec: source, Number: 1}}), warnings[0])
		require.Regexp(t, c.want, warnings[0].Message+"; "+warnings[0].Suggestion)
	}
}

func TestWarnings_DelayedPivotWithoutCancelTime(t *testing.T) {
	t.Parallel()
	const keeps = "cancel_after_pivot: keep"
	for _, c := range []struct {
		source, wait, kitchen string
		warns                 bool
	}{
		{keeps, "delay: 1m, pivot: true", "", true},
		{keeps, "delay: 1m", "after: wait, pivot: true", true},
		{keeps, "delay: 1m", "pivot: true", false},
		{keeps, "pivot: true", "", false},
		{keeps + ", fields: { time: sentAt }", "delay: 1m, pivot: true", "", false},
		{keeps + ", format: cloudevents", "delay: 1m, pivot: true", "", false},
		{"cancel_after_pivot: ask", "delay: 1m, pivot: true", "", false},
	} {
		const lifecycle = "aggregate: order, topic: orders, created_by: placed, canceled_by: canceled, "
		source, err := sources.Parse("order.yaml", []byte("{"+lifecycle+c.source+"}"))
		require.NoError(t, err)
		parse := func(name, keys string) *config.Spec {
			s, err := config.Parse(name, []byte("{destination: "+name+", aggregate: order, on: placed, handler: go, idempotent: true, "+keys+"}"))
			require.NoError(t, err)
			return s
		}
		set := []*config.Spec{parse("wait", c.wait), parse("kitchen", c.kitchen)}
		warnings := Warnings(set[0], set, sources.Set{{Spec: source, Number: 1}})
		suggestsTime := slices.ContainsFunc(warnings, func(w yamlfile.Problem) bool { return w.Suggestion == "map fields.time in order.yaml" })
		require.Equal(t, c.warns, suggestsTime, c)
	}
}
