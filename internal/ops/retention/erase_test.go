package retention_test

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/retention"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

func TestErase_WaitsForHeldEvents(t *testing.T) {
	t.Parallel()
	b := setup(t)
	store := b.openStore()
	e := oldEvent("1", 1, 2)
	e.Body = []byte(`{"customerId":"c-1"}`)
	e.Origin.HoldReason = "order unknown"
	require.NoError(t, store.DeadLetters.Hold(t.Context(), [16]byte{}, []sagastore.Record{{Event: e}}))
	plan, err := retention.Eraser{Env: testkit.Env(b.pool)}.Plan(t.Context(), retention.Selection{Customer: "c-1"})
	require.NoError(t, err)
	require.Contains(t, plan.Aggregates[0].SkipReason, "ebb dlq list")

	held, err := store.DeadLetters.HeldEvents(t.Context(), "order")
	require.NoError(t, err)
	decision := sagastore.HeldDecision{Aggregate: e.Aggregate, Dismiss: []sagastore.HeldID{held[0].HeldID}}
	require.NoError(t, store.DeadLetters.DecideHeld(t.Context(), decision, sagastore.Action{Who: "ops", Reason: "test"}))
	require.Empty(t, b.texts("SELECT type FROM ebb.held_events WHERE content IS NOT NULL OR customer IS NOT NULL"))
}

func TestErase_NamesTheDelayThatPreventsIt(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.exec(`INSERT INTO ebb.destinations (name, version, hash, spec, aggregate, event_types, rules, applied_at)
		VALUES ('billing', 1, '', '', 'order', '{OrderCreated}', '{"Idempotency":"same_response","Delay":{"Path":"$.at"}}', 'epoch')`)
	at := time.Now().AddDate(0, 0, 1).UTC().Format(time.RFC3339)
	e := oldEvent("1", 1, 2)
	e.Body = []byte(`{"customerId":"c-1","at":"` + at + `"}`)
	require.Zero(t, b.read(b.openStore(), e))

	found, err := planAndErase(t.Context(), b.pool, "c-1", sagastore.Action{Who: "ops", Reason: "request 114"})
	require.NoError(t, err)
	require.Contains(t, found[0].SkipReason, "delayed until "+at+"; wait for it, send it now or cancel order/1")
	require.Len(t, b.texts("SELECT type FROM ebb.events WHERE body IS NOT NULL"), 1)
}

// An erasure that is killed between orders resumes on the next run. test/e2e checks all tables.
// The customer's ID is not hexadecimal, so that no UUID in the outbox can contain it.
func TestErase_ResumesAfterKill(t *testing.T) {
	t.Parallel()
	b := setup(t)
	store := b.openStore()
	var events []*sagastore.Event
	for i := 1; i <= 4; i++ {
		e := oldEvent(strconv.Itoa(i), 1, 2)
		e.Body = []byte(`{"customerId":"u-1","totalAmount":1,"currency":"JPY"}`)
		events = append(events, e)
	}
	require.Equal(t, 4, b.read(store, events...))
	for range 2 {
		b.killed("retention.erased=kill", eraseEnv+"=u-1")
	}
	b.exec("INSERT INTO ebb.operations (action, selection, who, reason, rate) VALUES ('cancel', " +
		"'order 1 of customer u-1', 'ops', 'u-1 and u-1 u-1, not u-12', 0)")
	by := sagastore.Action{Who: "ops", Reason: "request 114"}
	left, err := planAndErase(t.Context(), b.pool, "u-1", by)
	require.NoError(t, err)
	require.Len(t, left, 2)
	require.Equal(t, []string{"4"}, b.texts("SELECT count(*)::text FROM ebb.events WHERE customer IS NULL AND body IS NULL AND amount = 1"))
	require.Equal(t, []string{"4"},
		b.texts("SELECT count(*)::text FROM ebb.operator_actions WHERE action = 'erase' AND reason = 'request 114'"))
	require.Zero(t, b.read(store, events...), "redelivery must not restore erased events")
	note := oldEvent("1", 2, 1)
	other := oldEvent("77", 2, 1)
	note.Type = "OrderNoted"
	other.Type = "OrderNoted" // no destination subscribes to it
	missing, err := store.Inbox.MissingEvents(t.Context(), []*sagastore.Event{note, other})
	require.NoError(t, err)
	require.Equal(t, []*sagastore.Event{other}, missing, "a replay from the topic must skip erased events")
	const outbox = `outbox WHERE position('u-1' in payload) > 0
		OR type NOT IN ('DestinationRegistered', 'OperationChanged', 'ActionRecorded', 'AggregateErased')`
	for _, table := range []string{"requests", "calls", outbox} {
		require.Equal(t, []string{"0"}, b.texts("SELECT count(*)::text FROM ebb."+table), table)
	}

	require.Equal(t, []string{"order 1 of customer [erased]: [erased] and [erased] [erased], not u-12"},
		b.texts("SELECT selection || ': ' || reason FROM ebb.operations"))

	_, err = planAndErase(t.Context(), b.pool, "1", by)
	require.NoError(t, err, "114 must not match customer 1")
	_, err = planAndErase(t.Context(), b.pool, "u-1", sagastore.Action{Who: "ops", Reason: "requested by u-1"})
	require.ErrorIs(t, err, retention.ErrReasonMentionsCustomer)
	_, err = planAndErase(t.Context(), b.pool, "u-1", sagastore.Action{Who: "ops"})
	require.ErrorIs(t, err, sagastore.ErrNoReason)
}

func planAndErase(ctx context.Context, pool *pgxpool.Pool, customer string, by sagastore.Action) ([]*retention.Aggregate, error) {
	eraser := retention.Eraser{Env: testkit.Env(pool)}
	plan, err := eraser.Plan(ctx, retention.Selection{Customer: customer})
	if err != nil {
		return nil, err
	}
	return plan.Aggregates, eraser.Erase(ctx, plan, by)
}
