package simulation

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/schemas/jsonschema"
	"github.com/ebbline/ebb/test/simulation/story"
)

// irrelevantKeys lists the keys that are not generated, by the reason. An entry covers the keys below it. One that starts
// with a dot applies wherever that key occurs.
var irrelevantKeys = map[string][]string{
	"says how a request is written or sent": {
		".body", ".content_type", ".form", ".form_lists", ".headers", ".method", ".query", ".read_only",
		"destination.auth", "destination.proxy", "destination.tls",
	},
	"applies to a change of credential, which only the checkout plays": {".across_credentials"},
	"says where a value is in a response":                              {".payload_id", ".record"},
	"gives an outcome that the APIs also cause without a rule": {
		".result.misconfigured", ".result.not_found", ".result.retry", ".result.unknown",
	},
	"only delays calls, as the scheduler does": {
		"destination.breaker", "destination.concurrency", "destination.rate_limit", "destination.retry.retry_after", "destination.timeout",
	},
	"gives a route what the generated files set for all routes": {
		"destination.routes.abort", "destination.routes.callback", "destination.routes.poll", "destination.routes.result",
	},
	"is refused, because a Go handler has no routes": {"destination.routes.undo.find"},
	"applies to a change of the set of destinations, which stays the same in a story": {
		"destination.distinct_from", "destination.renamed_from",
	},
	"changes only what people read": {
		"destination.labels", "destination.redact",
		"source.amount", "source.amount_unit", "source.cancel_reason", "source.currency", "source.search",
	},
	"says how a row becomes an event": {
		".const", "source.aggregate_value", "source.format", "source.ignore", "source.topic",
		"source.outbox.database", "source.outbox.failover", "source.outbox.rows",
		"source.fields.aggregate", "source.fields.id", "source.fields.key", "source.fields.payload",
		"source.fields.traceparent", "source.fields.type",
	},
	"applies after an event has ended": {"source.outcomes", "source.retention"},
}

func TestEveryKeyIsGeneratedOrIrrelevant(t *testing.T) {
	generated := map[string]bool{}
	for seed := range uint64(300) {
		p := newDice(seed).drawProject()
		addKeys(generated, "source", p.Source.File())
		for _, d := range p.Destinations {
			addKeys(generated, "destination", d.File())
		}
	}
	keys := slices.Concat(schemaKeys(t, "source"), schemaKeys(t, "destination"))
	missing := slices.DeleteFunc(keys, func(key string) bool { return generated[key] })
	unexplained := slices.Clone(missing)
	for _, entry := range slices.Concat(slices.Collect(maps.Values(irrelevantKeys))...) {
		isCovered := func(key string) bool { return strings.Contains(key+".", entry+".") }
		assert.True(t, slices.ContainsFunc(missing, isCovered), "%s is generated, or is no key", entry)
		unexplained = slices.DeleteFunc(unexplained, isCovered)
	}
	assert.Empty(t, unexplained, "generate these keys, or add them to irrelevantKeys")
}

// addKeys adds the path of each key in a file's value.
func addKeys(keys map[string]bool, path string, value any) {
	keys[path] = true
	switch v := value.(type) {
	case story.Mapping:
		for name, member := range v {
			addKeys(keys, path+"."+name, member)
		}
	case []any:
		for _, item := range v {
			addKeys(keys, path, item)
		}
	}
}

// schema is the part of a JSON Schema that declares keys. References lead to keys that are declared elsewhere.
type schema struct {
	Properties          map[string]schema
	Items               *schema
	AllOf, AnyOf, OneOf []schema
}

func schemaKeys(t *testing.T, kind string) []string {
	text, err := jsonschema.Files.ReadFile(kind + ".json")
	require.NoError(t, err)
	var root schema
	require.NoError(t, json.Unmarshal(text, &root))
	return root.keys(kind)
}

func (s schema) keys(path string) []string {
	keys := []string{path}
	for name, property := range s.Properties {
		keys = append(keys, property.keys(path+"."+name)...)
	}
	for _, part := range slices.Concat(s.AllOf, s.AnyOf, s.OneOf) {
		keys = append(keys, part.keys(path)...)
	}
	if s.Items != nil {
		keys = append(keys, s.Items.keys(path)...)
	}
	return keys
}
