package explain

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// editDuringRedo returns an edit with the given plan, which has arrived after the order's charge was redone.
func editDuringRedo(t *testing.T, plan ...saga.Planned) sagastore.SagaView {
	t.Helper()
	o := newOrder(t, saga.Rules{})
	succeeded := saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned}
	o.call(saga.Do, succeeded)
	require.NoError(t, o.aggregate.Redo(testEnv, createID, saga.Planned{Dest: "pay", SpecVersion: 2, Rules: &saga.Rules{MaxAttempts: 3}}))
	o.call(saga.Undo, succeeded)
	o.call(saga.Do, succeeded)
	edit := saga.Event{ID: saga.ID{2}, Type: "edited", Kind: saga.Change, Version: 99, OutcomesUntil: testEnv.Now}
	o.aggregate.Ingest(testEnv, edit, plan, plan[0].Dest, 0)
	return advised(o.aggregate)[1]
}

func TestAdvice_OffersToUndoAnEventThatWasWrittenDuringARedo(t *testing.T) {
	t.Parallel()
	v := editDuringRedo(t,
		saga.Planned{Dest: "label", Rules: &saga.Rules{}},
		saga.Planned{Dest: "void", Rules: &saga.Rules{After: []string{"label"}, UndoNone: true, ParkRejections: true}})

	require.Equal(t, "Written during a redo", v.Steps[0].Headline.Title)
	require.Equal(t, "Does the edited event name an ID from before the redo at pay?", v.Next.Choice.Question)
	require.Equal(t, []Action{Compensate, Retry}, answersOf(v))
	require.False(t, v.Steps[0].NextIsRetry)
	require.Contains(t, v.Steps[0].NextForAll.String(), "ebb saga retry --step PARKED --code written_during_redo")

	actions := AllowedActions(v, payLabels, nil)
	require.Equal(t, "Send the event", actions[Recommend(v, actions)].Title)
}

// Undoing the event would hide that its refund is owed.
func TestAdvice_OffersManualWorkForAnOwedCallThatWasWrittenDuringARedo(t *testing.T) {
	t.Parallel()
	v := editDuringRedo(t, saga.Planned{Dest: "return", Rules: &saga.Rules{UndoNone: true, ParkRejections: true}})
	require.Equal(t, []Action{Manual, Retry}, answersOf(v))
}
