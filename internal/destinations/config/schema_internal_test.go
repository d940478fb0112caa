package config

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
)

// TestReference_JSONSchemas generates the JSON Schemas: keys and scalar types from the parsers, and
// descriptions from the reference tables. Package jsonschema checks them against the parsers.
func TestReference_JSONSchemas(t *testing.T) {
	t.Parallel()
	destination := destinationSchema(t)
	all := map[string]schema{"destination": destination, "source": sourceSchema(t, destination), "test": testSchema(t), "flow": flowSchema(t)}
	for name, s := range all {
		s["$schema"] = "http://json-schema.org/draft-07/schema#"
		s["title"] = "Ebb " + name + " file"
		var want strings.Builder
		enc := json.NewEncoder(&want)
		enc.SetEscapeHTML(false)
		enc.SetIndent("", "  ")
		require.NoError(t, enc.Encode(s))
		path := "../../../schemas/jsonschema/" + name + ".json"
		if *update {
			require.NoError(t, os.WriteFile(path, []byte(want.String()), 0o600))
		}
		got, err := os.ReadFile(path)
		require.NoError(t, err)
		require.True(t, string(got) == want.String(), "%s is outdated; run: go test ./internal/destinations/config -run Reference -update", path)
	}
}

type schema = map[string]any

func typed(types ...string) schema {
	if len(types) == 1 {
		return schema{"type": types[0]}
	}
	return schema{"type": types}
}

func objectOf(properties schema, required ...string) schema {
	s := schema{"type": "object", "properties": properties, "additionalProperties": false}
	if len(required) > 0 {
		s["required"] = required
	}
	return s
}

func enum(words ...string) schema  { return schema{"enum": words} }
func anyOf(s ...schema) schema     { return schema{"anyOf": s} }
func listOf(item schema) schema    { return schema{"type": "array", "items": item} }
func mapOf(value schema) schema    { return schema{"type": "object", "additionalProperties": value} }
func oneOrList(item schema) schema { return anyOf(item, listOf(item)) }
func scalarOr(more ...string) schema {
	return typed(append([]string{"string", "number", "boolean"}, more...)...)
}

var expressionSchema = typed("string", "boolean")

var durationSchema = schema{"type": "string", "pattern": `^[0-9.]+(ns|us|µs|ms|s|m|h|d)([0-9.]+(ns|us|µs|ms|s|m|h))*$`}

// suffixes returns a key path and its shorter endings: a.b.c, b.c and c.
func suffixes(path string) (out []string) {
	for found := true; found; _, path, found = strings.Cut(path, ".") {
		out = append(out, path)
	}
	return out
}

// bySuffix returns the entry of the longest ending of path.
func bySuffix[T any](m map[string]T, path string) (v T, ok bool) {
	for _, suffix := range suffixes(path) {
		v, ok = m[suffix]
		if ok {
			break
		}
	}
	return v, ok
}

// generator builds a schema by probing a parser: the catalog shows which keys it takes for a mapping,
// a list of mappings or a typed scalar. Key paths have [0] for a list item.
type generator struct {
	t     *testing.T
	parse func(r *yamlfile.Reader, data []byte)
	// contexts holds documents that between them let the parser reach every key.
	contexts []schema
	meanings map[string]string
	// types holds the types that the catalog does not record, by path ending. The default is string.
	types map[string]schema
	// alternatives holds the scalar forms of keys that are otherwise mappings.
	alternatives map[string]schema
	// required adds to the keys that the catalog records as required.
	required map[string][]string
}

// probe parses documents that have a mapping at path.
func (g *generator) probe(path string) *yamlfile.Catalog {
	c := &yamlfile.Catalog{Keys: map[string][]string{}, Required: maps.Clone(g.required), Values: map[string]string{}}
	var value any = schema{"probe": true}
	for _, segment := range slices.Backward(strings.Split(path, ".")) {
		key, isList := strings.CutSuffix(segment, "[0]")
		if isList {
			value = []any{value}
		}
		value = schema{key: value}
	}
	for _, context := range g.contexts {
		document := maps.Clone(context)
		maps.Copy(document, value.(schema))
		data, err := json.Marshal(document)
		require.NoError(g.t, err)
		g.parse(&yamlfile.Reader{Catalog: c}, data)
	}
	return c
}

func (g *generator) schema(path string) schema {
	c := g.probe(path)
	if s, ok := bySuffix(g.types, path); ok && c.Values[path] == "" {
		return s
	}
	if c.Keys[path] == nil {
		if g.probe(path + "[0]").Keys[path+"[0]"] != nil {
			return listOf(g.schema(path + "[0]"))
		}
		return scalarSchema(c.Values[path])
	}
	properties := schema{}
	for _, key := range c.Keys[path] {
		child := strings.TrimPrefix(path+"."+key, ".")
		s := g.schema(child)
		if size := len(fmt.Sprint(s)); path != "" && size > 300 && slices.Contains(c.Keys[""], key) && reflect.DeepEqual(s, g.schema(key)) {
			s = schema{"allOf": []schema{{"$ref": "#/properties/" + key}}} // draft 7 ignores the siblings of $ref
		}
		properties[key] = describeKey(g.t, s, g.meanings, child)
	}
	s := objectOf(properties, c.Required[path]...)
	if strings.HasSuffix(path, "result[0]") {
		s["minProperties"] = 1
		s["maxProperties"] = 1
	}
	if other, ok := bySuffix(g.alternatives, path); ok {
		return anyOf(other, s)
	}
	return s
}

// describeKey adds the description. The reference describes the keys of every call under "request".
func describeKey(t *testing.T, s schema, meanings map[string]string, path string) schema {
	candidates := suffixes(strings.ReplaceAll(path, "[0]", "[]"))
	if last := len(candidates) - 1; last > 0 {
		candidates = slices.Insert(candidates, last, "request."+candidates[last])
	}
	i := slices.IndexFunc(candidates, func(key string) bool { return meanings[key] != "" })
	require.GreaterOrEqual(t, i, 0, "%s has no description in the reference", path)
	s = maps.Clone(s)
	s["description"] = meanings[candidates[i]]
	return s
}

var (
	integerValue = regexp.MustCompile(`^Integer from 1 to (\d+), default (\d+)$`)
	cellBorder   = regexp.MustCompile(` ?\| `)
	codeSpan     = regexp.MustCompile("`([^`]+)`")
	link         = regexp.MustCompile(`\[([^\]]+)\]\(([^)]+)\)`)
)

// scalarSchema converts the catalog's description of a value.
func scalarSchema(value string) schema {
	switch m := integerValue.FindStringSubmatch(value); {
	case m != nil:
		limit, _ := strconv.Atoi(m[1])
		fallback, _ := strconv.Atoi(m[2])
		return schema{"type": "integer", "default": fallback, "minimum": 1, "maximum": limit}
	case strings.HasSuffix(value, ", or `forever`"):
		return anyOf(durationSchema, enum("forever"))
	case strings.HasPrefix(value, "Duration"):
		return durationSchema
	case strings.HasPrefix(value, "Boolean"):
		return typed("boolean")
	case strings.HasPrefix(value, "One of "):
		return enum(codeSpans(value)...)
	}
	return typed("string")
}

func codeSpans(text string) (out []string) {
	for _, m := range codeSpan.FindAllStringSubmatch(text, -1) {
		out = append(out, m[1])
	}
	return out
}

// rowPrefixes gives the mapping that a table's rows belong to, by the title of its first column.
var rowPrefixes = map[string]string{"Field": "fields.", "Outcome": "result[]."}

// withPlainLinks replaces each link of a reference page with its text and its path in the repository.
func withPlainLinks(text, page string) string {
	return link.ReplaceAllStringFunc(strings.ReplaceAll(text, "](#", "]("+filepath.Base(page)+"#"), func(markdown string) string {
		parts := link.FindStringSubmatch(markdown)
		return parts[1] + " (" + filepath.ToSlash(filepath.Join("docs/reference", filepath.Dir(page), parts[2])) + ")"
	})
}

// meanings reads the tables of a reference page that have a "meaning" column, keyed by the names in
// their first column.
func meanings(t *testing.T, page string) map[string]string {
	text, err := os.ReadFile("../../../docs/reference/" + page)
	require.NoError(t, err)
	out := map[string]string{}
	var header []string
	for line := range strings.Lines(string(text)) {
		cells := cellBorder.Split(strings.Trim(line, "| \n"), -1)
		column := slices.IndexFunc(header, func(name string) bool { return strings.EqualFold(name, "meaning") })
		switch {
		case !strings.HasPrefix(line, "|"):
			header = nil
		case header == nil:
			header = cells
		case column >= 0 && column < len(cells):
			for _, key := range codeSpans(cells[0]) {
				key = rowPrefixes[header[0]] + key
				meaning := withPlainLinks(cells[column], page)
				if column == 2 && cells[1] != "" {
					meaning += "\n\n" + header[1] + ": " + cells[1]
				}
				out[key] = cmp.Or(out[key], meaning)
			}
		}
	}
	return out
}

func destinationSchema(t *testing.T) schema {
	names := oneOrList(typed("string"))
	g := &generator{
		t: t, meanings: meanings(t, "destination-files.md"),
		parse: func(r *yamlfile.Reader, data []byte) {
			p := &fileParser{Reader: r, spec: &Spec{}}
			p.document(p.Parse(data))
		},
		contexts: []schema{{"request": schema{}}, {"handler": "go"}},
		required: map[string][]string{"": {"destination", "on"}},
		alternatives: map[string]schema{
			"undo": enum("none"), "abort": anyOf(typed("boolean"), enum("undo_later")),
			"idempotent": typed("boolean"), "find": typed("boolean"), "poll": typed("boolean"),
		},
		types: map[string]schema{
			"on": names, "after": names, "renamed_from": names, "distinct_from": names, "oauth2.scope": names,
			"redact.body": names, "redact.headers": names, "retry_after.body": typed("string"),
			"headers": mapOf(scalarOr()), "query": mapOf(scalarOr()), "body": {}, "input": {}, "form": typed("object", "string"),
			"per_second": {"type": "number", "exclusiveMinimum": 0}, "handler": enum("go"),
			"delay": typed("string"),
			"pivot": anyOf(typed("boolean"), enum("event")),
			"when":  expressionSchema, "record": expressionSchema, "callback.id": expressionSchema,
			"callback.payload_id": expressionSchema,
		},
	}
	for _, outcome := range lookupResults {
		g.types["result[0]."+outcome] = expressionSchema
	}
	g.meanings["not_found"] = cmp.Or(g.meanings["not_found"], "The lookup found no record.")
	return g.schema("")
}

// testCallTypes returns the types of the keys that test files and flows share.
func testCallTypes() map[string]schema {
	object := typed("object")
	return map[string]schema{
		"query": object, "form": object, "body": {},
		"request.headers": mapOf(scalarOr("null")), "response.headers": mapOf(scalarOr()),
		"method": scalarOr(), "url": scalarOr(), "id": scalarOr(), "text": scalarOr(),
		"response.status": {"type": "integer", "minimum": 200, "maximum": 599},
	}
}

func testSchema(t *testing.T) schema {
	g := &generator{
		t: t, meanings: meanings(t, "testing.md"), contexts: []schema{{}},
		parse:    func(r *yamlfile.Reader, data []byte) { testReader{r}.testFile(data) },
		required: map[string][]string{"": {"cases"}, "cases[0]": {"name", "calls"}},
		types:    testCallTypes(),
	}
	g.types["event"] = typed("object")
	g.types["from"] = typed("object")
	return g.schema("")
}

func flowSchema(t *testing.T) schema {
	g := &generator{
		t: t, meanings: meanings(t, "testing.md"), contexts: []schema{{}},
		parse:        func(r *yamlfile.Reader, data []byte) { testReader{r}.flowFile(data) },
		required:     map[string][]string{"": {"steps", "status"}, "steps[0].calls[0]": {"destination"}, "steps[0].callback": {"destination"}},
		alternatives: map[string]schema{"calls[0]": typed("string"), "callback": typed("string")},
		types:        testCallTypes(),
	}
	g.types["payload"] = typed("object")
	g.types["only"] = anyOf(typed("string"), schema{"type": "array", "items": typed("string")})
	g.types["after"] = g.types["only"]
	for _, key := range testCallKeys {
		g.meanings["callback."+key] = g.meanings["calls[]."+key]
	}
	return g.schema("")
}

func sourceSchema(t *testing.T, destination schema) schema {
	described := meanings(t, "source-files.md")
	webhook := schema{}
	for _, key := range webhookKeys {
		webhook[key] = destination["properties"].(schema)[key]
	}
	webhook["url"] = schema{"type": "string", "description": "Path below base_url."}
	types := map[string]schema{
		"outcomes": anyOf(objectOf(webhook, "base_url"), enum("none")), "format": enum(string(sources.CloudEvents)),
		"amount_unit": enum(string(sources.Major), string(sources.Minor)), "outbox.rows": enum("kept", "deleted"),
		"outbox.failover": enum("lossy", "lossless"), "cancel_after_pivot": enum("ask", "keep"),
		"unique_by": mapOf(anyOf(enum(sources.UniqueOnce, sources.UniqueID), schema{"type": "string", "pattern": `^\$`})),
	}
	var build func(typ reflect.Type, path string) schema
	build = func(typ reflect.Type, path string) schema {
		switch {
		case types[path] != nil:
			return types[path]
		case typ == reflect.TypeFor[sources.Field]():
			return anyOf(typed("string"), objectOf(schema{"const": scalarOr()}, "const"))
		case typ == reflect.TypeFor[time.Duration]():
			return durationSchema
		case typ.Kind() == reflect.Pointer:
			return build(typ.Elem(), path)
		case typ.Kind() == reflect.Slice:
			return oneOrList(build(typ.Elem(), path))
		case typ.Kind() == reflect.Bool:
			return typed("boolean")
		case typ.Kind() == reflect.String:
			return scalarOr() // the parser converts scalars
		}
		properties := schema{}
		for field := range typ.Fields() {
			if key := sourceKey(field.Name); key != "" && field.IsExported() {
				child := strings.TrimPrefix(path+"."+key, ".")
				properties[key] = describeKey(t, build(field.Type, child), described, child)
			}
		}
		return objectOf(properties, map[string][]string{"": {"aggregate"}, "outbox": {"table"}}[path]...)
	}
	return build(reflect.TypeFor[sources.Spec](), "")
}

var wordStart = regexp.MustCompile(`([a-z])([A-Z])`)

// sourceKey returns the key that sets a field of a source, or "" if there is none.
func sourceKey(field string) string {
	irregular := map[string]string{
		"File": "", "Text": "", "Sample": "", "DeclinesOutcomes": "", "OwnedAllRows": "",
		"ExternalTopic": "topic", "TraceParent": "traceparent",
	}
	if key, ok := irregular[field]; ok {
		return key
	}
	return strings.ToLower(wordStart.ReplaceAllString(field, "${1}_$2"))
}
