package docs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

// jsonFiles are the files whose types make up the output of --json, the console's API and the
// outcome webhook.
var jsonFiles = []string{
	"cmd/ebb/*.go", "internal/console/*.go", "internal/ops/*/*.go", "internal/outcomes/*.go",
	"internal/recovery/*.go", "internal/recovery/*/*.go",
	"internal/wording/suggest/choice.go", "internal/wording/suggest/fix.go",
	"internal/store/sagastore/views_json.go", "internal/store/sagastore/views_details.go",
	"internal/store/sagastore/operator_conditions.go",
	"internal/store/sagastore/views_conditions.go",
	"internal/saga/conditions_mismatch.go",
}

// storedTypes are encoded only for the database, so their fields are named after its columns.
var storedTypes = []string{"planItem", "savedRecord"}

// preferredNames maps other names of a concept to the one that docs/reference/cli.md lists.
var preferredNames = map[string]string{
	"aggregate": "source and aggregateId", "aggregateType": "source", "sourceName": "source",
	"saga": "sagaId", "type": "eventType", "dest": "destination", "destinationName": "destination", "dir": "direction",
	"from": "since", "to": "until",
}

// typesWithOwnID may have a field named id, because it is not always an aggregate, saga or event.
var typesWithOwnID = []string{"Operation", "DeadLetter", "DeadLetterFilter", "Filter", "selectionInput", "resultInput"}

type jsonField struct{ name, goType string }

// jsonTypes returns the JSON fields of each type in jsonFiles, by "file:type".
func jsonTypes(t *testing.T) map[string][]jsonField {
	t.Helper()
	found := map[string][]jsonField{}
	for _, pattern := range jsonFiles {
		paths, err := filepath.Glob(filepath.Join(root, pattern))
		require.NoError(t, err)
		require.NotEmpty(t, paths, pattern)
		for _, path := range slices.DeleteFunc(paths, func(path string) bool { return strings.HasSuffix(path, "_test.go") }) {
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
			require.NoError(t, err)
			for name, fields := range jsonFieldsOf(file) {
				found[path+":"+name] = fields
			}
		}
	}
	return found
}

// jsonFieldsOf returns the JSON fields of a file by type. Those of an anonymous struct are listed
// under the enclosing declaration.
func jsonFieldsOf(file *ast.File) map[string][]jsonField {
	fields := map[string][]jsonField{}
	var owner string
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.TypeSpec:
			owner = n.Name.Name
		case *ast.FuncDecl:
			owner = n.Name.Name
		case *ast.Field:
			if n.Tag == nil || slices.Contains(storedTypes, owner) {
				break
			}
			name, _, _ := strings.Cut(reflect.StructTag(strings.Trim(n.Tag.Value, "`")).Get("json"), ",")
			if name != "" && name != "-" {
				fields[owner] = append(fields[owner], jsonField{name, strings.TrimPrefix(types.ExprString(n.Type), "*")})
			}
		}
		return true
	})
	return fields
}

func TestJSON_UsesOneNamePerConcept(t *testing.T) {
	t.Parallel()
	for where, fields := range jsonTypes(t) {
		owner := where[strings.LastIndex(where, ":")+1:]
		for _, f := range fields {
			assert.Regexp(t, `^[a-z][a-z0-9]*([A-Z][a-z0-9]+)*$`, f.name, "%s: use camelCase", where)
			assert.NotRegexp(t, `^order|Order`, f.name, "%s: only the sample has orders", where)
			assert.Empty(t, preferredNames[f.name], "%s: rename %s", where, f.name)
			switch {
			case f.name == "id":
				assert.Contains(t, typesWithOwnID, owner, "%s: name the ID aggregateId, sagaId or eventId", where)
			case f.name == "aggregateId":
				assert.Contains(t, fields, jsonField{"source", "string"}, "%s: an aggregate ID needs its source", where)
			case f.name == "status":
				assert.Contains(t, []string{"int", "wording.Status"}, f.goType, "%s: status is an HTTP or an order's status; use state", where)
			case f.goType == "time.Time":
				assert.Regexp(t, `^since$|^until$|At$|Since$|Until$|Before$`, f.name, "%s: name a time since, until or ...At", where)
			}
		}
	}
}

// TestOpenAPI_NamesExistInCode finds fields that were renamed in the code only. Validating
// responses does not, if the field is optional.
func TestOpenAPI_NamesExistInCode(t *testing.T) {
	t.Parallel()
	// These are declared outside jsonFiles, or come from RFC 9457.
	known := map[string]bool{"released": true, "held": true, "type": true, "instance": true, "errors": true}
	for _, fields := range jsonTypes(t) {
		for _, f := range fields {
			known[f.name] = true
		}
	}
	var document yaml.Node
	require.NoError(t, yaml.Unmarshal([]byte(read(t, "internal/console/openapi.yaml")), &document))
	names := propertyNames(&document)
	require.NotEmpty(t, names)
	for _, n := range names {
		assert.True(t, known[n.Value], "internal/console/openapi.yaml:%d: no type has a field %s", n.Line, n.Value)
	}
}

// propertyNames returns the keys of every "properties" mapping below n.
func propertyNames(n *yaml.Node) []*yaml.Node {
	var names []*yaml.Node
	for i, child := range n.Content {
		names = append(names, propertyNames(child)...)
		if n.Kind != yaml.MappingNode || i%2 == 0 || n.Content[i-1].Value != "properties" {
			continue
		}
		for pair := range slices.Chunk(child.Content, 2) {
			names = append(names, pair[0])
		}
	}
	return names
}
