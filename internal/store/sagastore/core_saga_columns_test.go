package sagastore

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// sagaWith returns a valid saga, in which the named fields are changed.
func sagaWith(t *testing.T, fields ...string) *saga.Saga {
	s := &saga.Saga{Kind: saga.Create, State: saga.Running}
	for _, name := range fields {
		changeField(t, reflect.ValueOf(s).Elem().FieldByName(name))
	}
	return s
}

// storedSagaFields returns the names of the fields that belong in ebb.sagas.
func storedSagaFields() []string {
	var names []string
	for field := range reflect.TypeFor[saga.Saga]().Fields() {
		if field.Name != "Steps" {
			names = append(names, field.Name)
		}
	}
	return names
}

// Each field is set alone, so the test fails if a field has no column or shares one.
func TestSagaColumns_StoreEveryField(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	conn, err := b.pool.Acquire(t.Context())
	require.NoError(t, err)
	defer conn.Release()
	require.NoError(t, registerTypes(t.Context(), conn.Conn()))

	var want []*saga.Saga
	var packed table
	for _, name := range storedSagaFields() {
		s := sagaWith(t, name)
		want = append(want, s)
		addSagaRow(&packed, Key{}, Position{}, s, delayMarks{})
	}
	rows, err := conn.Query(t.Context(), "SELECT "+sagaColumns.sql("%s")+" FROM unnest($1::ebb.saga_row[])", &packed)
	require.NoError(t, err)
	defer rows.Close()
	var got []*saga.Saga
	for rows.Next() {
		in := record{values: rows.RawValues()}
		got = append(got, sagaColumns.read(&in))
		require.NoError(t, in.err)
	}
	require.NoError(t, rows.Err())
	require.Equal(t, want, got)

	// Rows are packed by position, so PostgreSQL would not notice if two attributes of one type were swapped.
	attributes := b.texts("SELECT attname::text FROM pg_attribute WHERE attrelid = 'ebb.saga_row'::regclass ORDER BY attnum")
	require.Equal(t, strings.Split(sagaRowColumns, ", "), attributes)
}

func TestSagaColumns_UpdateAllButTheEvent(t *testing.T) {
	t.Parallel()
	for _, name := range storedSagaFields() {
		describesEvent := slices.Contains([]string{"ID", "EventType", "Kind", "Version"}, name)
		require.Equal(t, describesEvent, mutableSagaColumns.equal(sagaWith(t), sagaWith(t, name)), name)
	}
}

func TestSagaColumns_WriteWithoutAllocating(t *testing.T) {
	s := sagaWith(t, storedSagaFields()...)
	var packed table
	allocations := testing.AllocsPerRun(100, func() {
		packed = packed.empty()
		addSagaRow(&packed, Key{"order", "1"}, Position{Topic: "orders"}, s, delayMarks{})
	})
	require.Zero(t, allocations)
}
