package catalog_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/catalog"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

func TestTemplates_PassTheirTests(t *testing.T) {
	t.Parallel()
	all, err := catalog.Load(catalog.Files)
	require.NoError(t, err)
	for _, template := range all {
		requirePassingTests(t, template)
	}
}

func requirePassingTests(t *testing.T, template catalog.Template) {
	t.Helper()
	cases, err := dryrun.Run(template.Spec, yamlfile.File{Path: template.Name + ".test.yaml", Data: template.Tests})
	require.NoError(t, err)
	for _, c := range cases {
		require.Empty(t, c.Failures, "run `ebb check internal/destinations/catalog/%s`", c.File)
	}
}

func TestSelect_AdaptsEveryTemplate(t *testing.T) {
	t.Parallel()
	all, err := catalog.Load(catalog.Files)
	require.NoError(t, err)
	require.NotEmpty(t, all)
	for _, template := range all {
		require.Equal(t, "# "+template.Summary, string(template.Spec.Source[:2+len(template.Summary)]), "the first line is the summary")
		selected, err := all.Select(template.Name, catalog.Options{
			Name: "mine", Aggregate: "booking", EventTypes: []string{"a: b", "c"}, Existing: existing(template.Spec.Rules.After...),
		})
		require.NoError(t, err)
		require.Len(t, selected, 1)
		require.Equal(t, "mine", selected[0].Name)
		require.Equal(t, "mine", selected[0].Spec.Name)
		require.Equal(t, "booking", selected[0].Spec.Aggregate)
		require.Equal(t, []string{"a: b", "c"}, selected[0].Spec.EventTypes)
	}
}

// existing returns destinations that run on the event "placed".
func existing(names ...string) []*config.Spec {
	var specs []*config.Spec
	for _, name := range names {
		specs = append(specs, &config.Spec{Name: name, EventTypes: []string{"placed"}})
	}
	return specs
}

func TestSelect_ChoosesEvents(t *testing.T) {
	t.Parallel()
	all, err := catalog.Load(catalog.Files)
	require.NoError(t, err)
	const authorize = "stripe-authorize on [placed] after []"
	for name, c := range map[string]struct {
		template, on, createdBy string
		existing                []*config.Spec
		want                    []string
		needsEvent              string
	}{
		"a later capture leaves its authorization on the create": {
			template: "stripe-capture", on: "shipped", createdBy: "placed",
			want: []string{authorize, "stripe-capture on [shipped] after [stripe-authorize] pivot parks"},
		},
		"a later capture leaves an existing authorization alone": {
			template: "stripe-capture", on: "shipped", existing: existing("stripe-authorize"),
			want: []string{"stripe-capture on [shipped] after [stripe-authorize] pivot parks"},
		},
		"the create is the default": {
			template: "stripe-capture", createdBy: "placed",
			want: []string{authorize, "stripe-capture on [placed] after [stripe-authorize]"},
		},
		"a capture defaults to the event of its authorization": {
			template: "stripe-capture", createdBy: "drafted", existing: existing("stripe-authorize"),
			want: []string{"stripe-capture on [placed] after [stripe-authorize]"},
		},
		"a refund follows the capture": {
			template: "stripe-refund", on: "returned", existing: existing("stripe", "stripe-capture"),
			want: []string{"stripe-refund on [returned] after [stripe-capture] parks"},
		},
		"a refund follows the charge if there is no capture": {
			template: "stripe-refund", on: "returned", existing: existing("stripe"),
			want: []string{"stripe-refund on [returned] after [stripe] parks"},
		},
		"the create is unknown":        {template: "stripe-capture", on: "shipped", needsEvent: "stripe-authorize"},
		"a refund has no default":      {template: "stripe-refund", createdBy: "placed", needsEvent: "stripe-refund"},
		"a refund never adds a charge": {template: "stripe-refund", on: "returned", createdBy: "placed", needsEvent: "stripe-capture"},
	} {
		t.Run(name, func(t *testing.T) {
			selected, err := all.Select(c.template, catalog.Options{
				EventTypes: strings.Fields(c.on), CreatedBy: strings.Fields(c.createdBy), Existing: c.existing,
			})
			if c.needsEvent != "" {
				require.Equal(t, &catalog.EventRequiredError{Template: c.needsEvent}, err)
				return
			}
			require.NoError(t, err)
			var got []string
			for _, template := range selected {
				requirePassingTests(t, template)
				summary := fmt.Sprint(template.Name, " on ", template.Spec.EventTypes, " after ", template.Spec.Rules.After)
				if template.Spec.Rules.PivotEvent {
					summary += " pivot"
				}
				if template.Spec.Rules.ParkRejections {
					summary += " parks"
				}
				got = append(got, summary)
			}
			require.Equal(t, c.want, got)
		})
	}
}

func TestSelect_NeverAddsSecondPayment(t *testing.T) {
	t.Parallel()
	all, err := catalog.Load(catalog.Files)
	require.NoError(t, err)
	var project []*config.Spec
	add := func(template, name string, on ...string) error {
		options := catalog.Options{Name: name, Aggregate: "order", EventTypes: on, CreatedBy: []string{"placed"}, Existing: project}
		selected, err := all.Select(template, options)
		for _, added := range selected {
			requirePassingTests(t, added)
			project = append(project, added.Spec)
		}
		return err
	}
	require.NoError(t, add("stripe-authorize", "authorize"))
	require.NoError(t, add("stripe-capture", "capture", "shipped"))
	require.NoError(t, add("stripe-refund", "", "returned"))
	require.Len(t, project, 3)
	require.Equal(t, []string{"authorize"}, project[1].Rules.After)
	require.Equal(t, []string{"capture"}, project[2].Rules.After)

	project = nil
	require.NoError(t, add("stripe", ""))
	require.ErrorContains(t, add("stripe-capture", "", "shipped"), "could repeat the call that stripe makes")
}

func TestSelect_AddsOnlyMissingDependencies(t *testing.T) {
	t.Parallel()
	files := fstest.MapFS{}
	for name, after := range map[string]string{"a": "[]", "b": "a", "c": "[a, b]"} {
		files[name+".test.yaml"] = &fstest.MapFile{}
		files[name+".yaml"] = &fstest.MapFile{Data: []byte("# " + name + " uses ${env:COMMENT}\ndestination: " + name +
			"\non: OrderCreated\nafter: " + after +
			"\nbase_url: ${env:URL} # or ${env:OTHER}\nauth: { bearer: '${env:KEY_" + name + "}' }\nrequest: { url: /a }\nundo: none\n" +
			"result: [ { succeeded: status == 200 } ]\n")}
	}
	all, err := catalog.Load(files)
	require.NoError(t, err)
	selected, err := all.Select("c", catalog.Options{})
	require.NoError(t, err)
	require.Equal(t, []string{"URL", "KEY_a", "KEY_b", "KEY_c"}, catalog.Variables(selected))
	require.Len(t, selected, 3)
	selected, err = all.Select("c", catalog.Options{Existing: existing("a")})
	require.NoError(t, err)
	require.Equal(t, []string{"URL", "KEY_b", "KEY_c"}, catalog.Variables(selected))
	_, err = all.Select("c", catalog.Options{Existing: existing("c")})
	require.ErrorContains(t, err, "destination c already exists")
	_, err = all.Select("c", catalog.Options{Name: "../c"})
	require.ErrorContains(t, err, "invalid name")
}
