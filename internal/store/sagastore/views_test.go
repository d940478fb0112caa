package sagastore

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

func TestSagaView_MarshalsOutputFormat(t *testing.T) {
	t.Parallel()
	now := saga.At(time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC))
	rules := &saga.Rules{PendingTimeout: time.Hour}
	s := &saga.Saga{
		ID: saga.ID{15: 1}, EventType: "placed", Kind: saga.Create, Version: 7, State: saga.Compensated,
		Reason: "a < b", Cause: "ship", TimedOut: true,
		Steps: []*saga.Step{
			{
				Dest: "ship", Dir: saga.Do, State: saga.Resolving, Doubt: saga.AttemptInDoubt, Attempt: 1, SpecVersion: 2, Rules: rules,
				Response: saga.StoredResponse{Kind: saga.Awaited}, FirstAttempt: now, Due: now,
			},
			{Dest: "pay", Dir: saga.Undo, State: saga.Skipped, Doubt: saga.AttemptInDoubt, Seq: 4, EffectRemains: true, Rules: rules},
			{Dest: "pay", Dir: saga.Do, State: saga.Succeeded, Seq: 4, Conflict: saga.ConflictOpen, Rules: rules},
		},
	}
	views := ViewsOf(&saga.Aggregate{Type: "order", Key: "1", Sagas: []*saga.Saga{s}}, saga.Env{Now: now})

	var out strings.Builder
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	require.NoError(t, encoder.Encode(views[0]))
	require.Contains(t, out.String(), `"a < b"`)
	require.JSONEq(t, strings.ReplaceAll(`{
		"sagaId": "00000000-0000-0000-0000-000000000001", "eventType": "placed", "source": "order", "aggregateId": "1", "version": 7,
		"state": "PARTIALLY_COMPENSATED", "reason": "a < b", "timedOut": true, "remainingEffects": ["pay"],
		"createdAt": ZERO, "updatedAt": ZERO,
		"steps": [
			{"destination": "pay", "direction": "do", "state": "SUCCEEDED", "key": "", "attempt": 0, "seq": 4, "specVersion": 0,
				"conflict": "open", "updatedAt": ZERO},
			{"destination": "ship", "direction": "do", "state": "RESOLVING", "key": "", "attempt": 1, "specVersion": 2, "pending": "awaited",
				"dueAt": "2026-01-02T03:00:00Z", "overdueAt": "2026-01-02T04:00:00Z", "updatedAt": ZERO},
			{"destination": "pay", "direction": "undo", "state": "SKIPPED", "key": "", "attempt": 0, "specVersion": 0, "inDoubt": true,
				"effectRemains": true, "updatedAt": ZERO}
		]}`, "ZERO", `"0001-01-01T00:00:00Z"`), out.String())
}

// A list shows finished sagas, so their views must not cost more for a long history than for a short one.
func TestSagaOf_LoadsLongHistoryOnlyIfUnfinished(t *testing.T) {
	t.Parallel()
	const finished = 3 * longHistory
	b := setup(t, dest("a").on("OrderCreated", updated))
	b.enqueue("a", finished+1)
	for range finished - 1 {
		b.do("a", succeeded)
	}

	require.LessOrEqual(t, len(b.view(finished).Aggregate.Sagas), longHistory)
	require.Len(t, b.view(finished+1).Aggregate.Sagas, finished)
}
