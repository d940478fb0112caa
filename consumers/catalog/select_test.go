package catalog_test

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers/catalog"
	"github.com/ebbline/ebb/consumers/dryrun"
	"github.com/ebbline/ebb/internal/yamlfile"
)

func TestTemplates_PassTheirTests(t *testing.T) {
	t.Parallel()
	all, err := catalog.Load(catalog.Files)
	require.NoError(t, err)
	for _, template := range all {
		cases, err := dryrun.Run(template.Spec, yamlfile.File{Path: template.Name + ".test.yaml", Data: template.Tests})
		require.NoError(t, err)
		for _, c := range cases {
			require.Empty(t, c.Failures, "run `ebb check consumers/catalog/%s`", c.File)
		}
	}
}

func TestSelect_AdaptsEveryTemplate(t *testing.T) {
	t.Parallel()
	all, err := catalog.Load(catalog.Files)
	require.NoError(t, err)
	require.NotEmpty(t, all)
	for _, template := range all {
		require.Equal(t, "# "+template.Summary, string(template.Spec.Source[:2+len(template.Summary)]), "the first line is the summary")
		selected, err := all.Select(template.Name, catalog.Options{Name: "mine", Aggregate: "booking", EventTypes: []string{"a: b", "c"}})
		require.NoError(t, err)
		require.Len(t, selected, 1+len(template.Spec.Rules.After))
		for i, s := range selected {
			require.Equal(t, i == len(selected)-1, s.Name == "mine" && s.Spec.Name == "mine")
			require.Equal(t, "booking", s.Spec.Aggregate)
			require.Equal(t, []string{"a: b", "c"}, s.Spec.EventTypes)
		}
	}
}

func TestSelect_AddsOnlyMissingDependencies(t *testing.T) {
	t.Parallel()
	files := fstest.MapFS{}
	for name, after := range map[string]string{"a": "[]", "b": "a", "c": "[a, b]"} {
		files[name+".test.yaml"] = &fstest.MapFile{}
		files[name+".yaml"] = &fstest.MapFile{Data: []byte("# Uses ${env:COMMENT}\ndestination: " + name + "\non: E\nafter: " + after +
			"\nbase_url: ${env:URL} # or ${env:OTHER}\nauth: { bearer: '${env:KEY_" + name + "}' }\nrequest: { url: /a }\nundo: none\n" +
			"result: [ { succeeded: status == 200 } ]\n")}
	}
	all, err := catalog.Load(files)
	require.NoError(t, err)
	selected, err := all.Select("c", catalog.Options{})
	require.NoError(t, err)
	require.Equal(t, []string{"URL", "KEY_a", "KEY_b", "KEY_c"}, catalog.Variables(selected))
	require.Len(t, selected, 3)
	selected, err = all.Select("c", catalog.Options{Existing: []string{"a"}})
	require.NoError(t, err)
	require.Equal(t, []string{"URL", "KEY_b", "KEY_c"}, catalog.Variables(selected))
	_, err = all.Select("c", catalog.Options{Existing: []string{"c"}})
	require.ErrorContains(t, err, "destination c already exists")
	_, err = all.Select("c", catalog.Options{Name: "../c"})
	require.ErrorContains(t, err, "invalid name")
}
