package inspect_test

import (
	"fmt"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/store/sagastore"
)

// incident is a store with one destination, pay, whose sagas are written directly.
type incident struct {
	*testing.T
	cfg inspect.StatusConfig
}

func newIncident(t *testing.T) incident {
	in := incident{t, emptyStore(t)}
	in.register(1, "labels: { do: charge, undo: refund, effect: charged }")
	in.exec("INSERT INTO ebb.workers (id, worker_group, host, pid) VALUES ('a', 'do pay', '', 1), ('b', 'undo pay', '', 1)")
	return in
}

func (in incident) exec(sql string, args ...any) {
	in.Helper()
	_, err := in.cfg.Pool.Exec(in.Context(), sql, args...)
	require.NoError(in, err)
}

func (in incident) register(version int, keys string) {
	in.Helper()
	in.registerAs("pay", version, keys)
}

func (in incident) registerAs(name string, version int, keys string) {
	in.Helper()
	file := `{destination: ` + name + `, on: OrderCreated, base_url: "http://x", request: {url: /x}, result: [{succeeded: status == 200}],
  undo: none, ` + keys + "}"
	in.exec(`INSERT INTO ebb.destinations (name, version, hash, spec, aggregate, event_types, rules)
		VALUES ($3, $1, 'x', $2, 'order', '{OrderCreated}', '{}')`, version, []byte(file), name)
}

// saga adds a running saga with a step at pay, and applies the assignments to that step. Version 1 is the create.
func (in incident) saga(order string, version int, assignments string) uuid.UUID {
	in.Helper()
	id := uuid.New()
	in.exec(`INSERT INTO ebb.events (id, type, aggregate_type, aggregate_id, aggregate_version, schema_id, encrypted, is_create,
		amount, currency) VALUES ($1, 'OrderCreated', 'order', $2, $3::int, 0, false, $3 = 1, 1250.50, 'EUR')`, id, order, version)
	in.exec(`INSERT INTO ebb.sagas (id, event_type, kind, aggregate_type, aggregate_id, aggregate_version, state, revision, lock_key,
		topic, partition, record_offset) VALUES ($1, 'OrderCreated', CASE $3::int WHEN 1 THEN 'create' ELSE 'change' END, 'order', $2, $3,
		'RUNNING', 1, 1, 't', 0, 0)`, id, order, version)
	in.exec(`INSERT INTO ebb.steps (saga_id, destination, direction, plan_position, state, spec_version)
		VALUES ($1, 'pay', 'do', 0, 'PARKED', 1)`, id)
	in.exec("UPDATE ebb.steps SET "+assignments+" WHERE saga_id = $1", id)
	in.exec("UPDATE ebb.sagas SET attention = 'x' WHERE id IN (SELECT saga_id FROM ebb.steps WHERE state = 'PARKED')")
	return id
}

func failedWith(code string, status int, name string) string {
	return fmt.Sprintf("reason_code = '%s', failure_status = %d, failure_name = '%s'", code, status, name)
}

func (in incident) list(f inspect.Filter) []inspect.Summary {
	in.Helper()
	list, err := inspect.List(in.Context(), in.cfg, inspect.ListFilter{Filter: f, Limit: 100})
	require.NoError(in, err)
	require.NoError(in, inspect.ExplainList(in.Context(), in.cfg, list))
	return list
}

// problems returns the count and headline of each cause, and checks that its filter selects that many orders.
func (in incident) problems() (out []string) {
	in.Helper()
	work, err := inspect.ReadWork(in.Context(), in.cfg)
	require.NoError(in, err)
	for _, c := range work.Blocked {
		require.Len(in, in.list(c.Impact.Filter), int(c.Impact.Aggregates), c.Message)
		out = append(out, fmt.Sprint(c.Impact.Aggregates, " ", c.Headline))
	}
	return out
}

func TestReadWork_GroupsOrdersByError(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	for _, order := range []string{"a", "b", "c"} {
		in.saga(order, 1, failedWith("rejected", 409, "low"))
	}
	in.saga("a", 2, failedWith("rejected", 409, "low"))
	in.saga("held-1", 1, failedWith("held", 422, "retired"))
	in.saga("held-2", 1, failedWith("held", 422, "retired"))
	in.exec("INSERT INTO ebb.compensation_holds (destination, active, reason) VALUES ('pay', true, 'too many')")
	in.saga("late", 1, "reason_code = 'superseded'")
	in.saga("callback", 1, "state = 'RESOLVING', doubt = 'attempt', response_kind = 'awaited', "+
		"first_attempt_at = now() - interval '1 h', next_attempt_at = now() + interval '1 h'")
	for i := range 8 {
		in.saga(fmt.Sprint("other-", i), 1, failedWith("rejected", 409, fmt.Sprint("error", i)))
	}

	problems := in.problems()
	require.Len(t, problems, 11)
	require.Equal(t, []string{"3 Charge blocked. pay returned 409 low.", "2 Undo on hold. pay returned 422 retired."}, problems[:2])
	require.Contains(t, problems, "1 Event out of order. pay has already received a later event.")
	for text, want := range map[string]int{"low": 3, "409": 11, "409 low": 3, "lo": 0} {
		require.Len(t, in.list(inspect.Filter{Error: text}), want, text)
	}
}

func TestReadWork_GroupsDoNotOverlap(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.saga("unnamed", 1, failedWith("rejected", 409, ""))
	in.saga("named", 1, failedWith("rejected", 409, "low"))
	in.saga("other status", 1, failedWith("rejected", 422, "low"))

	require.Len(t, in.problems(), 3)
	for text, want := range map[string]int{"409": 1, "409 low": 1, "low": 0} {
		require.Len(t, in.list(inspect.Filter{Code: "rejected", Error: text}), want, text)
	}
}

func TestReadWork_SuggestsRetryOfWhatItCounts(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	unmatched := failedWith("unmatched", 418, "teapot")
	in.saga("a", 1, unmatched)
	in.saga("b", 1, unmatched)
	in.saga("looked up", 1, unmatched+", state = 'RESOLVING', next_attempt_at = now()")

	causes, err := inspect.StoppedCauses(t.Context(), in.cfg)
	require.NoError(t, err)
	require.Len(t, causes, 1)
	require.EqualValues(t, 2, causes[0].Impact.Aggregates)
	require.Contains(t, causes[0].Fix.String(),
		"ebb saga retry --destination pay --direction do --step PARKED --code unmatched --error '418 teapot'")
}

func TestAPIError_FollowsRedactionAndErasure(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.saga("parked", 1, failedWith("rejected", 409, "secret"))
	declined := in.saga("declined", 1, "state = 'REJECTED', "+failedWith("", 402, "card_declined"))
	in.exec("UPDATE ebb.sagas SET state = 'COMPENSATED', cause = 'pay', failing_since = now() WHERE id = $1", declined)
	in.register(2, "labels: { do: payment }")
	require.Equal(t, []string{"1 Payment blocked. pay returned 409 secret."}, in.problems())
	require.Equal(t, "Undone. pay returned 402 card_declined.", in.list(inspect.Filter{Error: "card_declined"})[0].Headline.String())

	batch := &pgx.Batch{}
	sagastore.QueueErase(batch, sagastore.Erasure{Type: "order", ID: "declined", Events: []uuid.UUID{declined}})
	require.NoError(t, in.cfg.Pool.SendBatch(t.Context(), batch).Close())
	require.Equal(t, "Undone. pay returned 402.", in.list(inspect.Filter{Error: "402"})[0].Headline.String())

	in.register(3, "redact: { body: $.code }")
	require.Equal(t, []string{"1 Call blocked. pay returned 409."}, in.problems())
	require.Empty(t, in.list(inspect.Filter{Error: "secret"}), "a match would confirm a guess")
}

func TestExplain_OmitsAmountAfterLaterCall(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	id := in.saga("a", 1, "state = 'SUCCEEDED', undo_mode = 'pinned', seq = 1")
	in.exec("UPDATE ebb.sagas SET state = 'COMPENSATING', attention = 'x'")
	in.exec(`INSERT INTO ebb.steps (saga_id, destination, direction, plan_position, state, spec_version, seq, reason_code)
		VALUES ($1, 'pay', 'undo', 1, 'PARKED', 1, 1, 'rejected')`, id)
	require.Equal(t, "1,250.50 EUR is still charged", in.list(inspect.Filter{})[0].Headline.Effect)

	in.saga("a", 2, "state = 'SUCCEEDED', undo_mode = 'none', seq = 2") // such as a partial refund
	require.Equal(t, "pay is still in effect", in.list(inspect.Filter{})[0].Headline.Effect)
}
