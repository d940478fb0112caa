//go:build schemathesis

package apifuzz

import (
	"encoding/json"
	"flag"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/ebbline/ebb/test/harness"
)

var (
	seed     = flag.String("seed", "1", "seed for generated requests")
	examples = flag.String("examples", "20", "number of random requests per operation")
)

const checks = "not_a_server_error,status_code_conformance,content_type_conformance,response_headers_conformance," +
	"response_schema_conformance"

// A result for an unknown ID may have arrived before its call was recorded. The documented 503 makes
// the sender deliver it again.
const config = `[[operations]]
include-name = "POST /api/results"
checks.not_a_server_error.expected-statuses = ["2xx", "3xx", "4xx", "503"]
`

type object = map[string]any

func TestMain(m *testing.M) { harness.Main(m) }

func TestConsoleAPI_ConformsToOpenAPI(t *testing.T) {
	p := start(t)
	var document object
	require.NoError(t, yaml.Unmarshal(p.call("GET", "/api/openapi.yaml", ""), &document))
	sagas := p.seedOrders()
	addRequestExamples(document, p.seed(sagas), "Decision", "Action")
	p.addRequests(document["paths"].(object), sagas)
	fuzz(t, p.url, document)
}

func TestOrderAPI_ConformsToOpenAPI(t *testing.T) {
	p := start(t)
	text, err := os.ReadFile("../../producer/sample/httpapi/openapi.yaml")
	require.NoError(t, err)
	var document object
	require.NoError(t, yaml.Unmarshal(text, &document))
	p.seedOrders()
	addRequestExamples(document, map[string][]any{
		"#id": {1, 2, 3, 4, 5, 6, 7}, "customerId": {"ann"}, "currency": {"EUR"}, "totalAmount": {"10.50"}, "price": {"10.50"},
		"reason": {"fuzzing"},
	}, "NewOrder")

	// No other example changes order 9, so it can be shipped.
	status := at(document, "paths", "/api/orders/{id}/status")
	at(status, "put", "requestBody", "content", "application/json")["example"] = object{"status": "SHIPPED"}
	status["parameters"] = []any{
		object{"name": "id", "in": "path", "required": true, "example": 9, "schema": object{"type": "integer", "minimum": 1}},
	}
	fuzz(t, p.API(), document)
}

// fuzz runs Schemathesis against the API at baseURL.
func fuzz(t *testing.T, baseURL string, document object) {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "schemathesis.toml"), []byte(config), 0o600))
	text, err := json.Marshal(document)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "openapi.json"), text, 0o600))

	cmd := exec.CommandContext(t.Context(), "schemathesis", "run", "openapi.json", "--url", baseURL, "--checks", checks,
		"--phases", "examples,coverage,fuzzing", "--seed", *seed, "--max-examples", *examples, "--generation-database", "none",
		"--suppress-health-check", "all", "--warnings", "off", "--request-timeout", "60", "--report-har-path", "calls.har")
	cmd.Dir = dir
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	assert.NoError(t, cmd.Run())
	require.Empty(t, neverSucceeded(t, document, filepath.Join(dir, "calls.har")), "these operations need examples; see pipeline.seed")
}

// at returns the object at a path of keys below node.
func at(node object, keys ...string) object {
	for _, key := range keys {
		node = node[key].(object)
	}
	return node
}

// addRequestExamples applies addExamples to a document's requests, including the named schemas.
func addRequestExamples(document object, values map[string][]any, schemas ...string) {
	components := at(document, "components")
	addExamples([]any{document["paths"], components["parameters"], components["requestBodies"]}, values)
	for _, name := range schemas {
		addExamples(at(components, "schemas", name), values)
	}
}

// addExamples makes the known values likely choices for the parameters and request properties in
// node. Response schemas are unchanged.
func addExamples(node any, values map[string][]any) {
	withExamples := func(name string, schema any) any {
		if schema.(object)["type"] == "integer" {
			name = "#" + name
		}
		if values[name] == nil {
			return schema
		}
		return object{"anyOf": []any{object{"enum": values[name]}, schema}, "examples": values[name]}
	}
	switch n := node.(type) {
	case []any:
		for _, child := range n {
			addExamples(child, values)
		}
	case object:
		for key, child := range n {
			if key != "responses" {
				addExamples(child, values)
			}
		}
		if name, ok := n["name"].(string); ok {
			n["schema"] = withExamples(name, n["schema"])
		}
		properties, _ := n["properties"].(object)
		for name, schema := range properties {
			properties[name] = withExamples(name, schema)
		}
	}
}

// neverSucceeded returns the operations that have no 2xx response in an HTTP archive.
func neverSucceeded(t *testing.T, document object, archive string) (out []string) {
	t.Helper()
	var har struct {
		Log struct {
			Entries []struct {
				Request  struct{ Method, URL string }
				Response struct{ Status int }
			}
		}
	}
	text, err := os.ReadFile(archive)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &har))
	mux := http.NewServeMux()
	succeeded := map[string]bool{}
	for path, methods := range document["paths"].(object) {
		for method := range methods.(object) {
			if pattern := strings.ToUpper(method) + " " + path; method != "parameters" {
				mux.Handle(pattern, http.NotFoundHandler())
				succeeded[pattern] = false
			}
		}
	}
	statuses := map[int]int{}
	for _, e := range har.Log.Entries {
		statuses[e.Response.Status]++
		if u, err := url.Parse(e.Request.URL); err == nil && e.Response.Status/100 == 2 {
			_, pattern := mux.Handler(&http.Request{Method: e.Request.Method, URL: u})
			succeeded[pattern] = true
		}
	}
	t.Log("responses by status:", statuses)
	for pattern, ok := range succeeded {
		if !ok {
			out = append(out, pattern)
		}
	}
	return out
}
