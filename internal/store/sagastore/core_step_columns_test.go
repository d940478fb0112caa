package sagastore

import (
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// Each field is set alone, so the test fails if a field has no column or shares one.
func TestStepColumns_StoreEveryField(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	conn, err := b.pool.Acquire(t.Context())
	require.NoError(t, err)
	defer conn.Release()
	require.NoError(t, registerTypes(t.Context(), conn.Conn()))

	want := stepsWithOneField(t)
	var packed table
	for i := range want {
		addStepRow(&packed, Key{}, &saga.Saga{Steps: want}, i, delayMarks{})
	}
	rows, err := conn.Query(t.Context(), "SELECT "+stepColumns.sql("%s")+" FROM unnest($1::ebb.step_row_2[])", &packed)
	require.NoError(t, err)
	defer rows.Close()
	var got []*saga.Step
	for rows.Next() {
		in := record{values: rows.RawValues()}
		got = append(got, stepColumns.read(&in))
		require.NoError(t, in.err)
	}
	require.NoError(t, rows.Err())
	require.Equal(t, want, got)
}

// stepsWithOneField returns a valid step for each stored field, in which that field is changed.
func stepsWithOneField(t *testing.T) []*saga.Step {
	var steps []*saga.Step
	for _, index := range leafFields(reflect.TypeFor[saga.Step]()) {
		step := &saga.Step{Dir: saga.Do, State: saga.Expected}
		field := reflect.ValueOf(step).Elem().FieldByIndex(index)
		if field.Type() == reflect.TypeFor[*saga.Rules]() { // stored with the destination's version
			continue
		}
		changeField(t, field)
		steps = append(steps, step)
	}
	return steps
}

// changeField gives a field another valid value.
func changeField(t *testing.T, field reflect.Value) {
	switch {
	case field.Kind() == reflect.Bool:
		field.SetBool(true)
	case field.Kind() == reflect.String:
		field.SetString("x")
	case field.Kind() == reflect.Array:
		changeField(t, field.Index(0))
	case field.CanInt():
		field.SetInt(1)
	case field.CanUint():
		field.SetUint(field.Uint() + 1)
	default:
		t.Fatalf("cannot set a field of type %s", field.Type())
	}
}

// leafFields returns the index paths of a struct's fields, with nested structs replaced by their own fields.
func leafFields(of reflect.Type) [][]int {
	var paths [][]int
	for i := range of.NumField() {
		if of.Field(i).Type.Kind() != reflect.Struct {
			paths = append(paths, []int{i})
			continue
		}
		for _, nested := range leafFields(of.Field(i).Type) {
			paths = append(paths, append([]int{i}, nested...))
		}
	}
	return paths
}

// Rows are packed by position, so PostgreSQL would not notice if two attributes of one type were swapped.
func TestStepColumns_MatchRowType(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	attributes := b.texts("SELECT attname::text FROM pg_attribute WHERE attrelid = 'ebb.step_row_2'::regclass ORDER BY attnum")
	require.Equal(t, strings.Split(stepRowColumns, ", "), attributes)
}

func TestStepColumns_WriteWithoutAllocating(t *testing.T) {
	s := &saga.Saga{Steps: []*saga.Step{{Dest: "billing", Dir: saga.Do, State: saga.Parked, Doubt: saga.AttemptInDoubt, Reason: "timeout"}}}
	var packed table
	allocations := testing.AllocsPerRun(100, func() {
		packed = packed.empty()
		addStepRow(&packed, Key{"order", "1"}, s, 0, delayMarks{})
	})
	require.Zero(t, allocations)
}
