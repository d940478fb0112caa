package recovery

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

// run performs space-separated actions. Operator actions apply to billing's forward step, or to its
// undo step once the order is canceled.
func (b *testBundle) run(script string) {
	for action := range strings.FieldsSeq(strings.ReplaceAll(script, "+", " ")) {
		require.NoError(b.t, b.perform(action), action)
	}
}

func (b *testBundle) perform(action string) error {
	dir := saga.Do
	if b.canceled {
		dir = saga.Undo
	}
	switch v1 := "billing " + dir.String() + " v1"; action {
	case "billing", "crm":
		b.register(action, saga.Rules{Idempotency: saga.SameResponse})
	case "pivot":
		b.register("billing", saga.Rules{Idempotency: saga.SameResponse, Pivot: true})
	case "capture":
		b.registerOn("OrderShipped", action, saga.Rules{Idempotency: saga.SameResponse, Pivot: true, After: []string{"billing"}})
	case "unique":
		spec, err := sources.Parse("order.yaml", []byte(testkit.OrderSourceFile+"unique_by: { OrderCreated: $ }"))
		require.NoError(b.t, err)
		_, err = b.store.Definitions.RegisterSource(b.t.Context(), spec)
		return err
	case "repeat":
		b.addEvent("OrderCreated")
	case "recreate":
		b.createAgain()
	case "ship":
		b.addEvent("OrderShipped")
	case "create":
		b.create()
	case "call":
		require.True(b.t, b.call())
	case "cancel":
		b.cancel()
	case "rejected":
		b.results[v1] = saga.Result{Outcome: saga.OutcomeRejected}
		return b.perform("call")
	case "unmatched":
		b.results[v1] = saga.Result{Outcome: saga.OutcomeUnmatched}
		return b.perform("call")
	case "unknown":
		b.results[v1] = saga.Result{Outcome: saga.OutcomeUnmatched, InDoubt: true}
		return b.perform("call")
	default:
		return b.operate(action, dir)
	}
	return nil
}

func (b *testBundle) operate(action string, dir saga.Direction) error {
	ctx := b.t.Context()
	id := b.order.ID
	resolution := sagastore.Resolution{UndoMode: saga.UndoPinned, Undo: []byte("refund resolved")}
	clear(b.results) // a request that the decision should have prevented would now take effect
	switch action {
	case "replay":
		return b.release((*sagastore.Operator).JoinAll, "crm", dir)
	case "resend":
		clear(b.responses) // the destination lost its data
		return b.release((*sagastore.Operator).ResendAll, "billing", dir)
	case "redo":
		return b.release((*sagastore.Operator).RedoAll, "billing", dir)
	case "retry":
		retry := func(s *sagastore.Operator, _ context.Context, steps []sagastore.SelectedStep, limit int, by sagastore.Action,
			f sagastore.BeforeCommitFunc,
		) error {
			return s.RetryAll(ctx, steps, sameFile{}, limit, by, f)
		}
		return b.release(retry, "billing", dir)
	case "happened":
		return b.store.Operator.ResolveHappened(ctx, id, "billing", dir, resolution, by)
	case "not-happened":
		return b.store.Operator.ResolveNotHappened(ctx, id, "billing", dir, by)
	case "manual":
		return b.store.Operator.ResolveManually(ctx, id, "billing", dir, "ticket 1", resolution, by)
	case "skip":
		return b.store.Operator.Skip(ctx, id, "billing", dir, by)
	case "stop-undo":
		return b.store.Operator.StopUndo(ctx, id, "billing", by)
	case "keep":
		return b.store.Operator.KeepPastPivot(ctx, id, by)
	case "compensate":
		return b.store.Operator.CompensateSaga(ctx, id, by)
	}
	panic("unknown action " + action)
}

// sameFile is a sagastore.Reviser that revises nothing.
type sameFile struct{}

func (sameFile) Reclassify(context.Context, sagastore.OpenStep, sagastore.Exchange) (*sagastore.AttemptResult, error) {
	return nil, nil
}

func (sameFile) CorrectUndo(_ context.Context, _, _ sagastore.OpenStep, _ sagastore.Exchange) (*sagastore.CorrectedUndo, error) {
	return nil, nil
}

func (sameFile) RenewUndo(_ context.Context, undo, _ sagastore.OpenStep, _ sagastore.Exchange) (*sagastore.CorrectedUndo, error) {
	return &sagastore.CorrectedUndo{Version: undo.SpecVersion, Route: undo.Route, Content: undo.Content}, nil
}

// finish replays, resends and cancels the order, and returns the ledger and the saga's state.
func (b *testBundle) finish() []string {
	b.drain()
	for _, dest := range b.destinations() {
		_ = b.release((*sagastore.Operator).JoinAll, dest, saga.Do)
		_ = b.release((*sagastore.Operator).ResendAll, dest, saga.Do)
		b.drain()
	}
	b.cancel()
	b.drain()
	// An unmatched response to a resend proves nothing about a call that was lost in the restore, so an
	// operator must confirm that it had no effect.
	if b.results["billing do v1"] == (saga.Result{Outcome: saga.OutcomeUnmatched}) &&
		len(b.query("SELECT destination FROM ebb.steps WHERE state = 'PARKED' AND doubt <> ''")) > 0 {
		require.NoError(b.t, b.operate("not-happened", saga.Do))
		b.drain()
	}
	return append(b.query("SELECT kind || ' ' || state || pending_decision FROM ebb.sagas ORDER BY aggregate_version"), b.ledger...)
}

// For every pair of backup and crash points, the ledger must end as it would have without a
// restore. There is no such point between actions joined by "+".
func TestRecovery_PreservesLedgerAcrossOperatorActions(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, script := range []string{
		"billing crm create call call",
		"billing create call crm replay call",
		"billing create billing+call", // before the call, the step would stay in doubt under version 1
		"billing create call resend call resend call",
		"billing create call resend call billing redo call call cancel call",
		"billing create call billing redo call call billing redo call call",
		"billing create call billing redo cancel call",
		"billing create call cancel call resend call",
		"billing create unmatched billing retry call",
		"billing create unmatched billing not-happened+call",
		"billing create unmatched skip",
		"billing create unmatched manual",
		"billing create unknown happened",
		"billing create unknown not-happened call",
		"billing create call cancel rejected skip",
		"billing create call cancel rejected manual",
		"billing create call cancel rejected retry call",
		"billing create call compensate call",
		"pivot create call cancel keep",
		"unique+billing+capture create call repeat ship+cancel call keep",
		"pivot create call cancel compensate call",
	} {
		t.Run(script, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			actions := strings.Fields(script)
			var points []snapshot
			for _, action := range actions {
				b.run(action)
				points = append(points, b.snapshot())
			}
			for i := slices.Index(actions, "create"); i < len(points); i++ {
				b.restore(points[i], points[i])
				want := b.finish()
				for j, backup := range points[:i] {
					require.Empty(t, b.recover(b.restore(backup, points[i])).Losses)
					require.Equal(t, want, b.finish(), "backup after %v, lost %v", actions[:j+1], actions[j+1:i+1])
				}
			}
		})
	}
}

func TestRecovery_RestoresGivenUpCall(t *testing.T) {
	t.Parallel()
	const state = "SELECT concat_ws(' ', state, lacks_call, revision) FROM ebb.sagas"
	b := setup(t)
	b.run("billing create")
	backup := b.snapshot()
	b.run("unmatched skip")
	crash := b.snapshot()
	want := b.query(state)
	require.Contains(t, want[0], "COMPLETED t")

	require.Empty(t, b.recover(b.restore(backup, crash)).Losses)
	require.Equal(t, want, b.query(state), "from a checkpoint")

	b.recover(withoutTopic(b.restore(backup, crash), testkit.TopicJournal))
	require.Contains(t, b.query(state)[0], "COMPLETED t", "from the outcome")
}

func TestRecovery_RestoresReasonCodes(t *testing.T) {
	t.Parallel()
	const codes = "SELECT concat_ws(' ', destination, direction, reason_code, failure_name) FROM ebb.steps WHERE reason_code <> ''"
	t.Run("from a step event", func(t *testing.T) {
		t.Parallel()
		b := setup(t)
		b.run("billing create call billing redo")
		backup := b.snapshot()
		b.run("call")
		b.recover(withoutTopic(b.restore(backup, b.snapshot()), testkit.TopicJournal))
		require.Equal(t, []string{"billing undo"}, b.query("SELECT destination || ' ' || direction FROM ebb.steps WHERE undone_by_redo"))
	})
	t.Run("the API's error", func(t *testing.T) {
		t.Parallel()
		b := setup(t)
		b.run("billing create")
		backup := b.snapshot()
		b.results["billing do v1"] = saga.Result{Outcome: saga.OutcomeRejected, Status: 402, CodeArg: "card_declined"}
		b.run("call")
		b.recover(withoutTopic(b.restore(backup, b.snapshot()), testkit.TopicJournal))
		require.Equal(t, []string{"402 card_declined"}, b.query("SELECT failure_status || ' ' || failure_name FROM ebb.steps"))
	})
	t.Run("from a checkpoint", func(t *testing.T) {
		t.Parallel()
		b := setup(t)
		b.run("billing create")
		backup := b.snapshot()
		b.results["billing do v1"] = saga.Result{Outcome: saga.OutcomeParked, Code: saga.ReasonInvalidEnv, CodeArg: "URL"}
		b.run("call")
		b.checkpointAll()
		b.recover(b.restore(backup, b.snapshot()))
		require.Equal(t, []string{"billing do invalid_env URL"}, b.query(codes))
	})
}

func withoutTopic(records []*kgo.Record, topic string) []*kgo.Record {
	return slices.DeleteFunc(records, func(r *kgo.Record) bool { return r.Topic == topic })
}

func requireLosses(t *testing.T, r *Report, patterns ...string) {
	t.Helper()
	require.Len(t, r.Losses, len(patterns))
	for i, pattern := range patterns {
		require.Regexp(t, pattern, r.Losses[i].Description)
		require.NotZero(t, r.Losses[i].From)
	}
}

func TestRecovery_ListsUnappliedEvents(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.run("billing")
	backup := b.snapshot()
	b.run("create call")
	charged := b.snapshot()
	id := b.order.ID.String()
	b.run("crm replay call")
	replayed := b.snapshot()

	lost := b.restore(backup, charged)
	b.order = nil // the order event is gone
	requireLosses(t, b.recover(lost), "StepSucceeded .*order 1, destination billing, saga "+id, "SagaCompleted .*"+id)

	lost = withoutTopic(b.restore(backup, replayed), testkit.TopicJournal)
	requireLosses(t, b.recover(lost), "StepSucceeded .*destination crm", "SagaCompleted .*crm")

	lost = b.restore(charged, replayed)
	b.run("crm") // conflicts with the lost version
	requireLosses(t, b.recover(lost), "DestinationRegistered .*crm version 1")

	lost = b.restore(backup, charged)
	lost[0].Value = []byte("corrupt")
	requireLosses(t, b.recover(lost), "StepSucceeded .*key 1 .*cannot decode")
	b.run("call cancel call")
	require.Len(t, b.ledger, 2, "the charge stays in doubt although its saga completed")
	require.Contains(t, b.ledger[1], "refund #0")
}

func TestRecovery_ListsOversizedCheckpoint(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.run("billing create call")
	b.query("UPDATE ebb.requests SET content = repeat('x', 17 << 20)::bytea")
	backup := b.snapshot()
	b.run("resend")
	requireLosses(t, b.recover(b.restore(backup, b.snapshot())), "SagaCheckpoint .*order 1.*too large")
}

func TestRecovery_ReportsUndosThatNeedAnOperator(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.register("billing", saga.Rules{})
	b.run("crm")
	backup := b.snapshot()
	b.run("create call call")
	completed := b.snapshot()
	b.cancel()
	for _, crash := range []snapshot{completed, b.snapshot()} {
		manual := b.recover(b.restore(backup, crash)).Changes.Manual
		require.Len(t, manual, 1)
		require.Equal(t, !crash.canceled, manual[0].IfCanceled)
		b.cancel()
		b.drain()
		require.Equal(t, []string{manual[0].Destination + manual[0].Direction},
			b.query("SELECT destination || direction FROM ebb.steps WHERE state = 'PARKED'"))
	}
}

func TestRecovery_RestoresPauses(t *testing.T) {
	t.Parallel()
	b := setup(t)
	ctx := t.Context()
	b.run("billing crm")
	require.NoError(t, b.store.Operator.Pause(ctx, "crm", 0, by))
	backup := b.snapshot()
	require.NoError(t, b.store.Operator.Pause(ctx, "billing", 0, by))
	require.NoError(t, b.store.Operator.Resume(ctx, "crm", by))
	paused := b.snapshot()
	require.NoError(t, b.store.Operator.Resume(ctx, "billing", by))
	resumed := b.snapshot()

	requireLosses(t, b.recover(b.restore(backup, paused)))
	require.Equal(t, []string{"billing"}, b.query("SELECT name FROM ebb.paused_destinations"))
	require.Equal(t, []string{"crm", "billing", "crm"}, b.query("SELECT target FROM ebb.operator_actions ORDER BY id"))

	lost := b.restore(backup, resumed)
	require.NoError(t, b.store.Operator.Pause(ctx, "billing", 0, by))
	requireLosses(t, b.recover(lost))
	require.Equal(t, []string{"billing"}, b.query("SELECT name FROM ebb.paused_destinations"), "a pause made after the restore is kept")

	for indefinite, crash := range map[string]snapshot{"true": paused, "false": resumed} {
		lost = b.restore(backup, crash)
		require.NoError(t, b.store.Operator.Pause(ctx, "billing", time.Hour, by))
		requireLosses(t, b.recover(lost))
		require.Equal(t, []string{indefinite}, b.query("SELECT (until IS NULL)::text FROM ebb.paused_destinations"))
	}
}

func TestRecovery_RestoresHolds(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.run("billing crm")
	backup := b.snapshot()
	b.query("INSERT INTO ebb.compensation_holds (destination, active, reason) VALUES ('crm', true, 'too many failures')")
	b.results["crm do v1"] = saga.Result{Outcome: saga.OutcomeRejected}
	b.create()
	b.drain()
	held := b.snapshot()
	preview, err := b.store.Compensations.PreviewRelease(t.Context(), "crm", []sagastore.SelectedStep{{Saga: b.order.ID}})
	require.NoError(t, err)
	previewed := []sagastore.HeldSaga{{ID: b.order.ID, Fingerprint: preview[0].Impact.Fingerprint}}
	_, err = b.store.Compensations.ReleaseHold(t.Context(), "crm", previewed, by)
	require.NoError(t, err)
	released := b.snapshot()

	requireLosses(t, b.recover(b.restore(backup, held)))
	b.drain()
	require.Len(t, b.ledger, 1, "no refund during the hold")
	requireLosses(t, b.recover(b.restore(held, released)))
	require.Equal(t, []string{"crm"}, b.query("SELECT cause FROM ebb.sagas"))
	b.drain()
	require.Len(t, b.ledger, 2)
}

func TestRecovery_KeepsSessionsRevoked(t *testing.T) {
	t.Parallel()
	b := setup(t)
	backup := b.snapshot()
	b.query("INSERT INTO ebb.revoked_sessions (id) VALUES ('s1')")
	requireLosses(t, b.recover(b.restore(backup, b.snapshot())))
	require.Equal(t, []string{"s1"}, b.query("SELECT id FROM ebb.revoked_sessions"))
}

func TestRecovery_KeepsTheChoiceOfConditions(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.run("billing")
	backup := b.snapshot()
	require.NoError(t, b.store.Operator.ChooseConditions(t.Context(), "billing", 1, saga.OldConditions, by))
	requireLosses(t, b.recover(b.restore(backup, b.snapshot())))
	require.Equal(t, []string{"old"},
		b.query("SELECT conditions FROM ebb.condition_choices JOIN ebb.destinations USING (applied_at) WHERE name = 'billing'"))
}

func TestRecovery_KeepsDeadLettersClosed(t *testing.T) {
	t.Parallel()
	b := setup(t)
	ctx := t.Context()
	b.run("billing")
	read := func() {
		for offset := range int64(3) {
			storetest.SaveDeadLetter(t, b.store, sagastore.Position{Offset: offset}, &sagastore.DeadLetter{Value: []byte("x")})
		}
	}
	unread := b.snapshot()
	read()
	open := b.snapshot()
	event := &sagastore.Event{ID: saga.ID{1}, Type: "OrderCreated", Aggregate: orderKey, Version: 1, Body: []byte("{}")}
	require.NoError(t, b.store.DeadLetters.CloseDeadLetter(ctx, 1, "dismissed", by))
	letter := sagastore.RetriedLetter{ID: 2, Position: sagastore.Position{Offset: 1}, Events: []*sagastore.Event{event}}
	require.NoError(t, b.store.DeadLetters.Retry(ctx, by, letter))
	crash := b.snapshot()
	for _, backup := range []snapshot{unread, open} {
		requireLosses(t, b.recover(b.restore(backup, crash)))
		read()
		require.Equal(t, []string{"dismissed", "retried", ""}, b.query("SELECT resolution FROM ebb.dead_letters ORDER BY record_offset"))
		b.order = event
		b.drain()
		require.Len(t, b.ledger, 1)
	}
}

func TestRecovery_RestoresBulkOperations(t *testing.T) {
	t.Parallel()
	b := setup(t)
	before := b.snapshot()
	b.query(`WITH o AS (INSERT INTO ebb.operations (action, selection, who, reason, rate) VALUES ('cancel', '', 'ops', '', 0) RETURNING id)
		INSERT INTO ebb.operation_items (operation, number, saga_id, destination, direction, epoch) SELECT id, 1, ebb.uuid7(), '', '', 0 FROM o`)
	running := b.snapshot()
	require.NoError(t, bulk.Pause(t.Context(), b.pool, 1, by))
	paused := b.snapshot()
	require.NoError(t, bulk.Stop(t.Context(), b.pool, 1, by))
	stopped := b.snapshot()

	for want, crash := range map[string]snapshot{"PAUSED PENDING": paused, "STOPPED SKIPPED": stopped} {
		requireLosses(t, b.recover(b.restore(running, crash)))
		require.Equal(t, []string{want}, b.query("SELECT o.state || ' ' || i.state FROM ebb.operations o, ebb.operation_items i"))
	}
	requireLosses(t, b.recover(b.restore(before, running)), `operation 1 \(cancel, by ops\).*unfinished`)
	requireLosses(t, b.recover(b.restore(before, stopped)))
}

// The first call comes back from its step event, and the resend also from a checkpoint.
func TestRecovery_RestoresEncryptedBodies(t *testing.T) {
	t.Parallel()
	keys, err := keyring.Parse(strings.Repeat("A", 43) + "=")
	require.NoError(t, err)
	b := setup(t)
	b.keys = keys
	b.open()
	b.run("billing create")
	backup := b.snapshot()
	var crashes []snapshot
	for _, script := range []string{"call", "resend call"} {
		b.run(script)
		crashes = append(crashes, b.snapshot())
	}
	for _, crash := range crashes {
		b.restore(crash, crash)
		want := b.finish()
		require.Empty(t, b.recover(b.restore(backup, crash)).Losses)
		require.Equal(t, []string{"true"}, b.query("SELECT DISTINCT (get_byte(content, 0) = 0)::text FROM ebb.requests"), "encrypted")
		require.Equal(t, want, b.finish())
	}
}
