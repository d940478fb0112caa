package destinations

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

const withoutAggregate = "destination: billing\non: Placed\nhandler: go\nidempotent: true\n"

// sourceWithRules returns a source that has a rule for each event type of the files in these tests.
func sourceWithRules(name string, createdBy ...string) *sources.Spec {
	rules := map[string]sources.UniqueRule{}
	for _, eventType := range []string{"OrderCreated", "OrderUpdated", "A", "B", "C", "D", "Booked", "Shipped", "Ended"} {
		rules[eventType] = sources.UniqueRule{}
	}
	return &sources.Spec{Aggregate: name, CreatedBy: createdBy, UniqueBy: rules}
}

func activeSources(names ...string) sources.Set {
	var set sources.Set
	for _, name := range names {
		set = append(set, &sources.Version{Spec: sourceWithRules(name), Number: 1})
	}
	return set
}

func billingRegisteredFor(aggregate string) []*sagastore.Version {
	billing := sagastore.Destination{Name: "billing", Aggregate: aggregate, Source: []byte(withoutAggregate)}
	return []*sagastore.Version{{Destination: billing, Version: 1}}
}

func TestResolveAggregates(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		line       string
		sources    []string
		registered []*sagastore.Version
		want       string
		problem    string
	}{
		"one source":           {sources: []string{"booking"}, want: "booking"},
		"still the one source": {sources: []string{"booking"}, registered: billingRegisteredFor("booking"), want: "booking"},
		"named in the file":    {line: "aggregate: invoice", sources: []string{"booking", "invoice"}, want: "invoice"},
		"no source":            {problem: "billing.yaml:1:1: aggregate is required, because there is no source"},
		"several sources":      {sources: []string{"booking", "invoice"}, problem: "with one of booking, invoice"},
		"a source was added": {
			sources: []string{"booking", "invoice"}, registered: billingRegisteredFor("invoice"), problem: "add `aggregate: invoice`",
		},
		"the source was replaced": {
			sources: []string{"booking"}, registered: billingRegisteredFor("invoice"), problem: "add `aggregate: invoice`",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file, err := config.Parse("billing.yaml", []byte(withoutAggregate+tc.line))
			require.NoError(t, err)

			err = ResolveAggregates([]*config.Spec{file}, activeSources(tc.sources...), tc.registered)
			if tc.problem == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, tc.problem)
			}
			require.Equal(t, tc.want, file.Aggregate)
		})
	}
}

func TestActiveSpecs_KeepResolvedAggregate(t *testing.T) {
	t.Parallel()
	specs := ActiveSpecs(billingRegisteredFor("booking"))
	require.Len(t, specs, 1)
	require.Equal(t, "booking", specs[0].Aggregate)
}

func TestCheckSource(t *testing.T) {
	t.Parallel()
	file := &config.Spec{File: "billing.yaml", Aggregate: "bookings"}
	require.NoError(t, CheckSource(file, activeSources("bookings")))
	require.EqualError(t, CheckSource(file, activeSources("booking")),
		`billing.yaml:1:1: no source declares the aggregate bookings (did you mean "booking"?)`)
}

func TestCheckRelations_RefusesMisspelledNotice(t *testing.T) {
	t.Parallel()
	source, err := sources.Parse("order.yaml", []byte(`aggregate: order
topic: orders
created_by: order.placed
unique_by: { order.placed: once, order.shipped: once, order.skipped: id }
ignore: [order.viewed, "audit.*"]
`))
	require.NoError(t, err)
	notice := func(name, on string) *config.Spec {
		text := "destination: " + name + "\naggregate: order\non: " + on + "\nhandler: go\nundo: none\non_rejected: ignore\n"
		s, err := config.Parse(name+".yaml", []byte(text))
		require.NoError(t, err)
		return s
	}
	for on, meant := range map[string]string{
		"order.shiped":                 "order.shipped",
		"OrderShipped":                 "order.shipped",
		"[order.shipped, order.placd]": "order.placed",
		"order.veiwed":                 "order.viewed",
		"order.deliverd":               "order.delivered",
		"order.delivered":              "",
		"order.skipped":                "", // its rule confirms the spelling
		"order.viewed":                 "",
		"order.packed":                 "",
		"audit.x":                      "",
	} {
		set := []*config.Spec{notice("mail", on), notice("survey", "order.delivered")}
		problems := CheckRelations(set[0], set, sources.Set{{Spec: source, Number: 1}})
		if meant == "" {
			require.Empty(t, problems, on)
			continue
		}
		require.Len(t, problems, 1, on)
		require.Contains(t, problems[0].Suggestion, `did you mean "`+meant+`"? If not, add`)
	}
}

func TestCheckRelations_NamesMisspelledCreate(t *testing.T) {
	t.Parallel()
	known := activeSources("order")
	known[0].CreatedBy = []string{"Placed"}
	parse := func(name, keys string) *config.Spec {
		s, err := config.Parse(name+".yaml", []byte("destination: "+name+"\naggregate: order\nhandler: go\n"+keys))
		require.NoError(t, err)
		return s
	}

	set := []*config.Spec{parse("stock", "on: Placed"), parse("billing", "on: Placd\nafter: stock")}
	problems := CheckRelations(set[1], set, known)
	require.NotEmpty(t, problems)
	require.Contains(t, problems[0].Suggestion, `did you mean "Placed"?`)

	set = []*config.Spec{parse("stock", "on: Placd"), parse("billing", "on: Placed\nafter: stock")}
	problems = CheckRelations(set[1], set, known)
	require.Len(t, problems, 1)
	require.Equal(t, `stock.yaml has the unknown event type "Placd"; did you mean "Placed"?`, problems[0].Suggestion)
}
