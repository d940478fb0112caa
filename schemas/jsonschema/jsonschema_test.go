package jsonschema_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	validator "github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/schemas/jsonschema"
)

func TestDestination_AgreesWithParser(t *testing.T) {
	t.Parallel()
	files := fixtures(t, false, "consumers/billing.yaml", "consumers/shipping.yaml", "internal/destinations/catalog/*.yaml",
		"internal/destinations/config/testdata/fixed/*.yaml", "schemas/jsonschema/testdata/destination*.yaml")
	checkAgreement(t, "destination", files, func(data []byte) error {
		_, err := config.Parse("a.yaml", data)
		return err
	})
}

func TestSource_AgreesWithParser(t *testing.T) {
	t.Parallel()
	files := fixtures(t, false,
		"sources/orders.yaml", "cmd/internal/project/example/sources/*.yaml", "schemas/jsonschema/testdata/source*.yaml")
	checkAgreement(t, "source", files, func(data []byte) error {
		if _, err := sources.Parse("a.yaml", data); err != nil {
			return err
		}
		_, err := config.ParseWebhook("a.yaml", data)
		return err
	})
}

func TestTestFile_AgreesWithParser(t *testing.T) {
	t.Parallel()
	files := fixtures(t, true, "consumers/billing.test.yaml", "internal/destinations/catalog/*.yaml", "schemas/jsonschema/testdata/*.yaml")
	checkAgreement(t, "test", files, func(data []byte) error {
		_, err := config.ParseTests("a.test.yaml", data)
		return err
	})
}

func TestFlow_AgreesWithParser(t *testing.T) {
	t.Parallel()
	files := fixtures(t, false, "examples/checkout/flows/*.yaml", "schemas/jsonschema/testdata/flow.yaml")
	checkAgreement(t, "flow", files, func(data []byte) error {
		_, err := config.ParseFlow("a.yaml", data)
		return err
	})
}

// fixtures returns the files that match the patterns, smallest first. tests selects test files.
func fixtures(t *testing.T, tests bool, patterns ...string) (files []yamlfile.File) {
	t.Helper()
	for _, pattern := range patterns {
		paths, err := filepath.Glob("../../" + pattern)
		require.NoError(t, err)
		require.NotEmpty(t, paths, pattern)
		for _, path := range slices.DeleteFunc(paths, func(path string) bool { return config.IsTestFile(path) != tests }) {
			data, err := os.ReadFile(path)
			require.NoError(t, err)
			files = append(files, yamlfile.File{Path: path, Data: data})
		}
	}
	require.NotEmpty(t, files)
	slices.SortStableFunc(files, func(a, b yamlfile.File) int { return len(a.Data) - len(b.Data) })
	return files
}

// freeForm matches the paths whose structure is the user's own.
var freeForm = regexp.MustCompile(`\.(body|form|input|event|from|query|headers)\.|\.(body|form|input|query|event)$`)

var lastTwoKeys = regexp.MustCompile(`(\.[^.]+){1,2}$`)

// checkAgreement requires the schema to accept the valid files, and then mutates each of their keys.
// The schema must accept every mutant that the parser accepts, and reject those with an unknown key
// or a wrong structure. Rules between keys are left to the parser.
func checkAgreement(t *testing.T, kind string, files []yamlfile.File, parse func([]byte) error) {
	schema := compile(t, kind)
	mutated := map[string]bool{}
	for _, f := range files {
		require.NoError(t, parse(f.Data), f.Path)
		var root any
		require.NoError(t, yaml.Unmarshal(f.Data, &root))
		check := func(mutation string, structural bool) {
			data, err := json.Marshal(root)
			require.NoError(t, err)
			value, err := validator.UnmarshalJSON(bytes.NewReader(data))
			require.NoError(t, err)
			switch schemaErr := schema.Validate(value); {
			case schemaErr != nil && parse(data) == nil:
				t.Errorf("%s with %s: only the schema rejects it: %v", f.Path, mutation, schemaErr)
			case schemaErr == nil && structural && parse(data) != nil:
				t.Errorf("%s with %s: only the parser rejects it: %v", f.Path, mutation, parse(data))
			}
		}
		check("no change", true)
		if t.Failed() {
			return
		}
		walk(root, "", func(m map[string]any, key, path string) {
			ending := lastTwoKeys.FindString(path) // nested calls repeat the same keys
			if mutated[ending] {
				return
			}
			mutated[ending] = true
			old := m[key]
			structural := !freeForm.MatchString(path)
			for _, value := range []any{map[string]any{"unknown": []any{}}, []any{[]any{}}} {
				m[key] = value
				check(fmt.Sprintf("%s: %v", path, value), structural)
			}
			for _, value := range []any{true, 7, "text", []any{"text"}} {
				m[key] = value
				check(fmt.Sprintf("%s: %v", path, value), false)
			}
			delete(m, key)
			check("no "+path, false)
			m[key] = old
			m[key+"_typo"] = old
			check(path+"_typo", structural)
			delete(m, key+"_typo")
		})
	}
	require.Greater(t, len(mutated), 25)
}

// walk calls visit for every key in v. Paths omit list indexes.
func walk(v any, path string, visit func(m map[string]any, key, path string)) {
	switch v := v.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			visit(v, key, path+"."+key)
			if !freeForm.MatchString(path + "." + key + ".") {
				walk(v[key], path+"."+key, visit)
			}
		}
	case []any:
		for _, item := range v {
			walk(item, strings.TrimSuffix(path, "[]")+"[]", visit)
		}
	}
}

func compile(t *testing.T, kind string) *validator.Schema {
	t.Helper()
	text, err := jsonschema.Files.ReadFile(kind + ".json")
	require.NoError(t, err)
	document, err := validator.UnmarshalJSON(bytes.NewReader(text))
	require.NoError(t, err)
	c := validator.NewCompiler()
	require.NoError(t, c.AddResource(kind+".json", document))
	schema, err := c.Compile(kind + ".json")
	require.NoError(t, err)
	return schema
}
