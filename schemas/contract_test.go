package schemas_test

import (
	"math/big"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"
	twmb "github.com/twmb/avro"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/schemas"
)

func TestContract(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("avsc/*.avsc")
	require.NoError(t, err)
	require.Len(t, files, len(schemas.AllEvents().Messages()), "one file per event type")
	for _, m := range schemas.AllEvents().Messages() {
		require.Equal(t, "outbox.event."+m.AggregateType+"-"+m.FullName, m.Subject(names.Default))
		require.Equal(t, "ebb."+m.EventType, m.FullName)
		require.NoError(t, schemas.Validate(schemas.Source{Text: m.Schema}))
		root := twmb.MustParse(m.Schema).Root()
		require.Equal(t, m.EventType, root.Name)
		checkNullable(t, root)
	}
}

// checkNullable checks that every nullable field defaults to null, so that it can be removed and
// re-added.
func checkNullable(t *testing.T, s *twmb.SchemaNode) {
	t.Helper()
	for _, f := range s.Fields {
		require.NotEmpty(t, f.Doc, f.Name)
		if f.Type.Type == "union" {
			require.Len(t, f.Type.Branches, 2, f.Name)
			require.Equal(t, "null", f.Type.Branches[0].Type, f.Name)
			require.True(t, f.HasDefault, f.Name)
			require.Nil(t, f.Default, f.Name)
		}
		if f.Type.Items != nil {
			checkNullable(t, f.Type.Items)
		}
	}
}

// TestContract_GoTypesMatchSchemas fails if an .avsc file changes without its Go type.
func TestContract_GoTypesMatchSchemas(t *testing.T) {
	t.Parallel()
	for name, s := range samples(t) {
		root := twmb.MustParse(message(t, name).Schema).Root()
		checkStruct(t, name, root, reflect.TypeOf(s.value))
	}
}

func checkStruct(t *testing.T, path string, s *twmb.SchemaNode, goType reflect.Type) {
	t.Helper()
	fields := slices.DeleteFunc(reflect.VisibleFields(goType), func(f reflect.StructField) bool { return f.Tag.Get("avro") == "-" })
	require.Len(t, fields, len(s.Fields), path)
	for i, f := range s.Fields {
		schema := &f.Type
		tag := f.Name
		if schema.Type == "union" {
			schema = &schema.Branches[1]
			if schema.Type == "string" {
				tag += ",omitzero" // "" is null
			}
		}
		require.Equal(t, tag, fields[i].Tag.Get("avro"), path)
		checkType(t, path+"."+f.Name, schema, fields[i].Type)
	}
}

func checkType(t *testing.T, path string, s *twmb.SchemaNode, goType reflect.Type) {
	t.Helper()
	want, ok := map[string]reflect.Type{
		"string": reflect.TypeFor[string](), "long": reflect.TypeFor[int64](),
		"int": reflect.TypeFor[int32](), "bytes": reflect.TypeFor[[]byte](),
		"bytes decimal": reflect.TypeFor[*big.Rat](), "long timestamp-micros": reflect.TypeFor[time.Time](),
		"string uuid": reflect.TypeFor[uuid.UUID](),
		"boolean":     reflect.TypeFor[bool](), "map": reflect.TypeFor[map[string]string](),
	}[strings.TrimSpace(s.Type+" "+s.LogicalType)]
	switch s.Type {
	case "array":
		require.Equal(t, reflect.Slice, goType.Kind(), path)
		checkType(t, path, s.Items, goType.Elem())
	case "record":
		checkStruct(t, path, s, goType)
	default:
		require.True(t, ok, path)
		require.Equal(t, want, goType, path)
	}
}

func TestDecimalText(t *testing.T) {
	t.Parallel()
	for code, want := range map[string]int{"USD": 2, "JPY": 0, "KWD": 3, "usd": -1, "": -1, "ZZZ": -1} {
		scale, ok := schemas.CurrencyScale(code)
		require.Equal(t, want >= 0, ok, code)
		require.Equal(t, max(want, 0), scale, code)
	}
	text, err := schemas.FormatDecimal(big.NewRat(1234, 100), 2)
	require.NoError(t, err)
	require.Equal(t, "12.34", text)
	_, err = schemas.FormatDecimal(big.NewRat(1, 3), 4)
	require.Error(t, err)
	_, err = schemas.FormatDecimal(nil, 4)
	require.Error(t, err)
}
