package harness

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// Oracle checks I1, I2 and I3, as well as G3 and G4 to the extent that they are observable in
// requests. It reports each violation with the order's history. The pipeline must be running and
// idle (see AwaitAllFinished). Oracle waits for the checks to pass, because the last outbox rows
// reach Kafka after their sagas have finished.
func Oracle(t testing.TB, e *Ebb, s *Sim) {
	t.Helper()
	testkit.Eventually(t, func() (bool, string) {
		found := Violations(t, e, s)
		return len(found) == 0, strings.Join(found, "\n")
	})
}

// Violations runs Oracle's checks once and returns one message per violation, for tests that
// expect violations.
func Violations(t testing.TB, e *Ebb, s *Sim) []string {
	t.Helper()
	j := &checker{t: t, db: e.DB(), ordersDB: e.OrdersDB(), calls: map[string][]simulator.Call{}, effects: s.Effects(simulator.Filter{})}
	calls := s.Calls(simulator.Filter{})
	for _, c := range calls {
		j.calls[c.Aggregate] = append(j.calls[c.Aggregate], c)
	}
	j.loadOrders()
	j.loadSteps()
	j.checkAmounts()
	j.checkOutcomes()
	j.checkStepEffects()
	j.checkRequests(calls)
	j.offsets(e)
	return j.found
}

type checker struct {
	t            testing.TB
	db, ordersDB *pgxpool.Pool
	effects      []simulator.Effect
	calls        map[string][]simulator.Call // by order
	orders       map[string]orderRow
	steps        map[string]stepRow // by Idempotency-Key
	found        []string
}

// orderRow is an order joined with the saga of its create event.
type orderRow struct {
	id, status, amount string
	attention          string
	state              string // saga state, or empty if there is no saga
	reason             string // why the saga needs attention
}

type stepRow struct {
	order, key       string
	destination, dir string
	state, undoMode  string
	sagaState        string
	attention        string
	seq, epoch       int64
	inDoubt          bool
}

func (j *checker) addViolation(format string, args ...any) {
	j.found = append(j.found, fmt.Sprintf(format, args...))
}

// describe records a violation along with the order's history.
func (j *checker) describe(order, format string, args ...any) {
	j.addViolation("order %s: %s\n%s%s", order, fmt.Sprintf(format, args...), j.stepsOf(order), history(j.calls[order]))
}

func (j *checker) stepsOf(order string) string {
	text := ""
	for _, key := range sortedKeys(j.steps) {
		if s := j.steps[key]; s.order == order {
			text += fmt.Sprintf("  step %s %s, key %s: %s, undo %q, seq %d, saga %s\n",
				s.destination, s.dir, key, s.state, s.undoMode, s.seq, s.sagaState)
		}
	}
	return text
}

const (
	oracleOrders = `SELECT id::text, status, trim_scale(total_amount)::text, coalesce(attention, ''), created_event::text FROM orders.orders`
	oracleSagas  = `SELECT id::text, state, CASE WHEN attention = '' AND lacks_call THEN 'a call was given up' ELSE attention END
FROM ebb.sagas WHERE aggregate_type = 'order'`
	oracleSteps = `SELECT s.aggregate_id, t.saga_id, t.destination, t.direction, t.state, t.undo_mode,
	s.state, s.attention, t.seq, t.epoch, t.doubt <> ''
FROM ebb.steps t JOIN ebb.sagas s ON s.id = t.saga_id WHERE s.aggregate_type = 'order'`
)

func (j *checker) loadOrders() {
	ctx := testkit.Context(j.t)
	j.orders = map[string]orderRow{}
	created := map[string]string{} // order IDs by create event
	rows, err := j.ordersDB.Query(ctx, oracleOrders)
	require.NoError(j.t, err)
	var o orderRow
	var event, state, reason string
	_, err = pgx.ForEachRow(rows, []any{&o.id, &o.status, &o.amount, &o.attention, &event}, func() error {
		j.orders[o.id] = o
		created[event] = o.id
		return nil
	})
	require.NoError(j.t, err)
	rows, err = j.db.Query(ctx, oracleSagas)
	require.NoError(j.t, err)
	_, err = pgx.ForEachRow(rows, []any{&event, &state, &reason}, func() error {
		if o, ok := j.orders[created[event]]; ok {
			o.state = state
			o.reason = reason
			j.orders[o.id] = o
		}
		return nil
	})
	require.NoError(j.t, err)
}

func (j *checker) loadSteps() {
	ctx := testkit.Context(j.t)
	j.steps = map[string]stepRow{}
	secret, err := sagastore.ReadKeySecret(ctx, j.db)
	require.NoError(j.t, err)
	rows, err := j.db.Query(ctx, oracleSteps)
	require.NoError(j.t, err)
	var s stepRow
	var id saga.ID
	_, err = pgx.ForEachRow(rows, []any{
		&s.order, (*[16]byte)(&id), &s.destination, &s.dir, &s.state, &s.undoMode, &s.sagaState, &s.attention, &s.seq, &s.epoch,
		&s.inDoubt,
	}, func() error {
		dir, err := saga.ParseDirection(s.dir)
		s.key = secret.Key(id, s.destination, dir, 1)
		j.steps[s.key] = s
		return err
	})
	require.NoError(j.t, err)
}

// checkAmounts checks that the simulator's ledger is consistent and has the exact amount for every
// order (I1).
func (j *checker) checkAmounts() {
	want := map[string]string{}
	for id, o := range j.orders {
		want[id] = o.amount
	}
	for _, v := range append(simulator.Check(j.effects), simulator.CheckAmounts(j.effects, want)...) {
		j.describe(v.Aggregate, "I1: %s", v)
	}
	for _, e := range j.effects {
		if _, ok := j.orders[e.Aggregate]; !ok {
			j.addViolation("I1: effect %d belongs to unknown order %s: %s %s", e.Seq, e.Aggregate, e.Kind, e.Resource)
		}
	}
}

// checkOutcomes checks that each order has one outcome and that its status matches its saga's state
// (I2).
func (j *checker) checkOutcomes() {
	fits := map[string][]string{
		"COMPLETED": {"CONFIRMED", "SHIPPED", "DELIVERED"}, "COMPENSATED": {"CANCELED", "REJECTED"},
	}
	for _, id := range sortedKeys(j.orders) {
		o := j.orders[id]
		switch {
		case o.reason != "" && o.attention == "":
			j.describe(id, "I2: the saga requires operator action (%s), but the order (%s) has no attention flag", o.reason, o.status)
		case o.attention != "" && o.reason == "" && o.state != "":
			j.describe(id, "I2: the order has attention %q, but its saga (%s) has none", o.attention, o.state)
		case o.attention != "":
			// Parked with a reason is a valid outcome in any status.
		case !slices.Contains(fits[o.state], o.status):
			j.describe(id, "I2: the order is %s, but its saga is %q", o.status, o.state)
		}
	}
}

// checkStepEffects checks the rest of I2. Every effect must have a step, every successful step must
// have an effect, and the effects that remain must match the saga's outcome.
func (j *checker) checkStepEffects() {
	done := map[string]simulator.Effect{}   // by key
	undone := map[string]simulator.Effect{} // by resource
	for _, e := range j.effects {
		if e.Direction == simulator.Undo {
			undone[e.Resource] = e
		}
		done[e.Key] = e
	}
	for _, e := range j.effects {
		j.checkStepEffect(e, undone)
	}
	for _, key := range sortedKeys(j.steps) {
		s := j.steps[key]
		e, has := done[key]
		switch {
		case s.state == "SUCCEEDED" && !has && s.destination != simulator.FraudCheck && s.destination != HandlerDestination:
			j.describe(s.order, "I2: step %s %s succeeded without an effect", s.destination, s.dir)
		case s.dir == "do" && has && s.state == "SUCCEEDED" && s.sagaState == "COMPENSATED" && s.undoMode != "none":
			if _, gone := undone[e.Resource]; !gone {
				j.describe(s.order, "I2: the saga is COMPENSATED, but %s %s was not undone", e.Kind, e.Resource)
			}
		}
	}
}

// checkStepEffect checks one effect against its step and saga.
func (j *checker) checkStepEffect(e simulator.Effect, undone map[string]simulator.Effect) {
	s, known := j.steps[e.Key]
	switch {
	case !known:
		j.describe(e.Aggregate, "I2: %s %s with key %q has no step in the store", e.Kind, e.Resource, e.Key)
	case s.attention != "":
		// The step and its key are visible to an operator.
	case s.state == "ABANDONED" && s.inDoubt:
		// The step says that it may have taken effect. It has no undo.
	case s.state != "SUCCEEDED":
		j.describe(e.Aggregate, "I2: %s %s took effect, but its step is %s and its saga is %s", e.Kind, e.Resource, s.state, s.sagaState)
	case e.Direction == simulator.Do && s.sagaState == "COMPLETED":
		if by, gone := undone[e.Resource]; gone {
			j.describe(e.Aggregate, "I2: the saga is COMPLETED, but %s %s was undone by effect %d", e.Kind, e.Resource, by.Seq)
		}
	}
}

// checkRequests checks G3 and G4 against the received requests. Every call must have a claimed
// step, each claim may send at most one request, and requests with the same key must be identical.
func (j *checker) checkRequests(calls []simulator.Call) {
	first := map[string]simulator.Call{}
	count := map[string]int64{}
	for _, c := range calls {
		if _, known := j.steps[c.Key]; !known {
			j.describe(c.Aggregate, "G3: call %d with key %q has no step in the store", c.Seq, c.Key)
			continue
		}
		count[c.Key]++
		was, seen := first[c.Key]
		if !seen {
			first[c.Key] = c
			continue
		}
		if was.Method != c.Method || was.Target != c.Target || !bytes.Equal(was.Body, c.Body) {
			j.describe(c.Aggregate, "G4: calls %d and %d share key %s but differ", was.Seq, c.Seq, c.Key)
		}
	}
	for _, key := range sortedKeys(count) {
		if s := j.steps[key]; count[key] > s.epoch {
			j.describe(s.order, "G4: %d requests for %d claims of %s", count[key], s.epoch, key)
		}
	}
}
