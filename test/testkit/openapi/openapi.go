// Package openapi validates test requests and responses against an OpenAPI document.
//
// This package is not a supported API, and can change in any release.
package openapi

import (
	"encoding/json"
	"fmt"
	"mime"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

// Document is an OpenAPI 3.1 document, whose schemas are JSON Schemas.
type Document struct {
	read func() (*jsonschema.Compiler, map[string]any, error)
	lock *sync.Mutex // guards the compiler
}

const name = "file:///openapi.json"

// At returns the document at path. The file is read on first use.
func At(path string) Document {
	type result struct {
		compiler *jsonschema.Compiler
		root     map[string]any
	}
	once := sync.OnceValues(func() (result, error) {
		r := result{compiler: jsonschema.NewCompiler()}
		text, err := os.ReadFile(path)
		if err == nil {
			err = yaml.Unmarshal(text, &r.root)
		}
		if err == nil {
			text, err = json.Marshal(r.root)
		}
		if err != nil {
			return r, fmt.Errorf("%s: %w", path, err)
		}
		parsed, err := jsonschema.UnmarshalJSON(strings.NewReader(string(text)))
		if err == nil {
			err = r.compiler.AddResource(name, parsed)
		}
		return r, err
	})
	return Document{func() (*jsonschema.Compiler, map[string]any, error) {
		r, err := once()
		return r.compiler, r.root, err
	}, &sync.Mutex{}}
}

// Check fails the test if an API call does not conform to the document. It always validates the
// response, and validates the request body if the request was accepted.
func (d Document) Check(t testing.TB, r *http.Request, body string, w *httptest.ResponseRecorder) {
	t.Helper()
	isForm := strings.HasPrefix(r.Header.Get("Content-Type"), "application/x-www-form-urlencoded") // only HTML pages use forms
	isPage := isForm || strings.Contains(r.Header.Get("Accept"), "application/xhtml+xml")
	if !strings.HasPrefix(r.URL.EscapedPath(), "/api/") || isPage || w.Code == http.StatusNotFound || w.Code == http.StatusMethodNotAllowed {
		return
	}
	compiler, root, err := d.read()
	require.NoError(t, err)
	about := r.Method + " " + r.URL.String()
	path := find(root["paths"].(map[string]any), r.URL.EscapedPath())
	require.NotEmpty(t, path, "%s is not in the OpenAPI document", about)
	at := node{root, []string{"paths", path, strings.ToLower(strings.Replace(r.Method, http.MethodHead, http.MethodGet, 1))}}
	require.NotNil(t, at.value(), "%s is not in the OpenAPI document", about)

	validate := func(what string, content node, kind, text string) {
		t.Helper()
		kind, _, _ = mime.ParseMediaType(kind)
		schema := content.in("content", kind, "schema")
		require.NotNil(t, schema.value(), "%s: undocumented %s of type %q", about, what, kind)
		if kind == "application/yaml" {
			var parsed any
			require.NoError(t, yaml.Unmarshal([]byte(text), &parsed), about)
			encoded, err := json.Marshal(parsed)
			require.NoError(t, err, about)
			text = string(encoded)
		} else if !strings.HasSuffix(kind, "json") {
			return
		}
		d.lock.Lock()
		compiled, err := compiler.Compile(name + "#" + schema.pointer())
		d.lock.Unlock()
		require.NoError(t, err, about)
		v, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
		require.NoError(t, err, "%s: %s", about, text)
		require.NoError(t, compiled.Validate(v), "%s: %s %s", about, what, text)
	}
	if w.Code < http.StatusBadRequest && body != "" {
		validate("request", at.in("requestBody"), r.Header.Get("Content-Type"), body)
	}
	response := at.in("responses", strconv.Itoa(w.Code))
	if response.value() == nil {
		response = at.in("responses", "default")
	}
	require.NotNil(t, response.value(), "%s: undocumented response %d", about, w.Code)
	if w.Body.Len() > 0 {
		validate("response "+strconv.Itoa(w.Code), response, w.Header().Get("Content-Type"), w.Body.String())
	}
}

// find returns the path template that matches path and has the fewest parameters.
func find(paths map[string]any, path string) (best string) {
	wanted := strings.Split(path, "/")
	for candidate := range paths {
		parts := strings.Split(candidate, "/")
		same := len(parts) == len(wanted)
		for i := 0; same && i < len(parts); i++ {
			same = parts[i] == wanted[i] || strings.HasPrefix(parts[i], "{")
		}
		if same && (best == "" || strings.Count(candidate, "{") < strings.Count(best, "{")) {
			best = candidate
		}
	}
	return best
}

// node is a location in a document.
type node struct {
	root map[string]any
	path []string
}

func (n node) value() any {
	var v any = n.root
	for _, key := range n.path {
		fields, _ := v.(map[string]any)
		v = fields[key]
	}
	return v
}

// in returns the descendant of n at keys, following $ref references.
func (n node) in(keys ...string) node {
	for _, key := range keys {
		if fields, ok := n.value().(map[string]any); ok {
			if ref, ok := fields["$ref"].(string); ok {
				n.path = strings.Split(strings.TrimPrefix(ref, "#/"), "/")
			}
		}
		n.path = append(n.path[:len(n.path):len(n.path)], key)
	}
	return n
}

// pointer returns the node's JSON pointer.
func (n node) pointer() string {
	var b strings.Builder
	for _, key := range n.path {
		b.WriteString("/" + strings.NewReplacer("~", "~0", "/", "~1", "{", "%7B", "}", "%7D", "+", "%2B").Replace(key))
	}
	return b.String()
}
