package inspect_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// Lists and counts select in SQL, and explanations are made in Go. If the two disagreed, a list would show an order
// that its own page contradicts.
func TestSQL_AgreesWithGo(t *testing.T) {
	t.Parallel()
	h := newHistory(t)
	seen := map[string]map[any]bool{}

	h.leaveEffect()
	h.createTwice()
	for h.order = 2; h.order < 12; h.order++ {
		h.read(1, destinations...)
		for range 3 {
			for range 4 {
				h.randomEvent()
			}
			h.compareTwins(inspect.SagaTwins, seen)
		}
	}
	h.giveUp()
	h.order++
	h.repeatCreate()
	h.compareTwins(inspect.SagaTwins, seen)

	// A code, a state and a response are independent columns, so a few updates yield combinations that take long to reach.
	codes := append([]saga.ReasonCode{""}, saga.ReasonCodes...)
	for round := range 12 {
		_, err := h.pool.Exec(t.Context(), scrambleStepsSQL, codes, round)
		require.NoError(t, err)
		h.compareTwins(inspect.StepTwins, seen)
	}
	_, err := h.pool.Exec(t.Context(), "UPDATE ebb.steps SET state = 'REJECTED'")
	require.NoError(t, err)
	h.compareTwins(inspect.StepTwins, seen)

	for name, values := range seen {
		assert.Greater(t, len(values), 1, "%s has the same value in every state", name)
	}
}

// scrambleStepsSQL gives each step another combination of values in each round $2. $1 lists the codes.
const scrambleStepsSQL = `UPDATE ebb.steps t SET
	reason_code = ($1::text[])[1 + (n + $2::int) % cardinality($1::text[])],
	failure_code = ($1::text[])[1 + (n / 2 + $2::int) % cardinality($1::text[])],
	state = (ARRAY['PARKED', 'RESOLVING', 'SKIPPED'])[1 + n % 3],
	response_kind = (ARRAY['', 'provisional', 'provisional_repeat', 'polled', 'awaited'])[1 + n % 5],
	next_attempt_at = now() + interval '1 day' * (ARRAY[-1, 1])[1 + n / 5 % 2],
	effect_remains = (n + $2::int) % 7 = 0,
	failure_status = (ARRAY[0, 409])[1 + n % 2],
	failure_name = (ARRAY['', 'low'])[1 + n / 3 % 2]
FROM (SELECT saga_id, destination, direction, (row_number() OVER (ORDER BY saga_id, destination, direction))::int AS n FROM ebb.steps) AS x
WHERE (t.saga_id, t.destination, t.direction) = (x.saga_id, x.destination, x.direction)`

// leaveEffect makes order 0 partly undone.
func (h *history) leaveEffect() {
	h.Helper()
	h.order = 0
	h.read(1, destinations...)
	h.call("once", saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoBroken})
	h.cancel(2)
	require.NoError(h, h.store.Operator.Skip(h.Context(), eventID(1), "once", saga.Undo, by))
}

// giveUp makes the current order partly completed.
func (h *history) giveUp() {
	h.Helper()
	h.read(1, destinations...)
	for _, name := range []string{"once", "twice", "pivot"} {
		require.NoError(h, h.store.Operator.Skip(h.Context(), eventID(10*h.order+1), name, saga.Do, by))
	}
}

// createTwice completes order 1, and gives it an extra create.
func (h *history) createTwice() {
	h.Helper()
	h.order = 1
	h.read(1, destinations...)
	for _, name := range []string{"once", "twice", "pivot"} {
		h.call(name, results[0])
	}
	event := sagastore.Event{ID: eventID(12), Type: "OrderCreated", Aggregate: h.key(), Version: 2, Body: []byte("{}")}
	h.ingest(event, destinations...)
}

// repeatCreate gives the current order a create and a repeat of it. Later creates need a reference too.
func (h *history) repeatCreate() {
	h.Helper()
	spec, err := sources.Parse("order.yaml", []byte(testkit.OrderSourceFile+"unique_by: { OrderCreated: $.reference }"))
	require.NoError(h, err)
	_, err = h.store.Definitions.RegisterSource(h.Context(), spec)
	require.NoError(h, err)
	for version := int64(1); version <= 2; version++ {
		h.ingest(sagastore.Event{
			ID: eventID(10*h.order + version), Type: "OrderCreated", Aggregate: h.key(), Version: version, Body: []byte(`{"reference":"r"}`),
		}, destinations...)
	}
}

// compareTwins evaluates each twin for every stored step, and adds the values to seen.
func (h *history) compareTwins(twins map[string]inspect.Twin, seen map[string]map[any]bool) {
	h.Helper()
	names := slices.Sorted(maps.Keys(twins))
	columns := []string{"s.id", "t.destination", "t.direction"}
	for _, name := range names {
		columns = append(columns, twins[name].SQL)
	}
	sql := "SELECT " + strings.Join(columns, ", ") + " FROM ebb.sagas s JOIN ebb.steps t ON t.saga_id = s.id"
	rows, err := h.pool.Query(h.Context(), sql, inspect.TwinArgs)
	require.NoError(h, err)
	defer rows.Close()
	bySaga := map[saga.ID][][]any{}
	for rows.Next() {
		values, err := rows.Values()
		require.NoError(h, err)
		id := saga.ID(values[0].([16]byte))
		bySaga[id] = append(bySaga[id], values[1:])
	}
	require.NoError(h, rows.Err())

	views, err := h.store.Views.SagasByID(h.Context(), slices.Collect(maps.Keys(bySaga)))
	require.NoError(h, err)
	require.Len(h, views, len(bySaga))
	for _, v := range views {
		for _, row := range bySaga[v.ID] {
			dir, err := saga.ParseDirection(row[1].(string))
			require.NoError(h, err)
			step := *v.FindStep(row[0].(string), dir)
			for i, name := range names {
				want := twins[name].Go(v, step)
				if got := row[2+i]; got != want {
					h.Fatalf("%s is %v in SQL and %v in Go, for %+v of %+v", name, got, want, *step.Step, *v.Saga)
				}
				if seen[name] == nil {
					seen[name] = map[any]bool{}
				}
				seen[name][want] = true
			}
		}
	}
}
