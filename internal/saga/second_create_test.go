package saga_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

func ingestAt(a *saga.Aggregate, ev saga.Event, dest string, rules saga.Rules) {
	a.Ingest(saga.Env{Now: early}, ev, []saga.Planned{{Dest: dest, Rules: &rules}}, dest, deadline)
}

func TestCancelByOperator_OutlivesFirstAttempt(t *testing.T) {
	t.Parallel()
	a := &saga.Aggregate{}
	env := saga.Env{Now: early}
	ingestAt(a, saga.Event{ID: eventID(0), Kind: saga.Create, Version: 1}, "A", after())
	ingestAt(a, saga.Event{ID: eventID(1), Kind: saga.Create, Version: 2}, "A", after())
	ingestAt(a, saga.Event{ID: eventID(2), Kind: saga.Change, Version: 3}, "C", saga.Rules{Pivot: true, PivotEvent: true})
	require.NoError(t, a.CancelByOperator(env, eventID(1), "fraud"))

	epoch, err := a.Claim(env, eventID(0), "A", saga.Do, "w", deadline)
	require.NoError(t, err)
	require.NoError(t, a.Record(env, eventID(0), "A", saga.Do, epoch, saga.Result{Outcome: saga.OutcomeRejected}))
	require.Equal(t, "fraud", a.Find(eventID(1)).PendingDecision)
}

// The model cannot reach this history, because it ingests all earlier events before a cancel.
func TestCreate_ParksAfterCancelThatWasKeptBeforeTheFirstCreateArrived(t *testing.T) {
	t.Parallel()
	a := &saga.Aggregate{}
	env := saga.Env{Now: early}
	ingestAt(a, saga.Event{ID: eventID(1), Kind: saga.Change, Version: 2}, "C", saga.Rules{Pivot: true, PivotEvent: true})
	a.Cancel(env, saga.CancelLimit(3), "canceled")
	ingestAt(a, saga.Event{ID: eventID(0), Kind: saga.Create, Version: 1}, "A", after())
	ingestAt(a, saga.Event{ID: eventID(2), Kind: saga.Create, Version: 4}, "A", after())
	second := a.Find(eventID(2))
	require.Equal(t, saga.Create, second.Kind, "it runs if the operator applies the cancel")

	require.NoError(t, a.Keep(env, eventID(1)))
	require.Equal(t, saga.ExtraCreate, second.Kind)
	require.Equal(t, saga.Parked, second.Step("A", saga.Do).State)
}

func TestJoin_ParksUncomparedEvent(t *testing.T) {
	t.Parallel()
	a := &saga.Aggregate{}
	ingestAt(a, saga.Event{ID: eventID(0), Kind: saga.Change, Version: 1, Uncompared: "no value"}, "A", after())
	require.NoError(t, a.Join(saga.Env{Now: early}, saga.Event{ID: eventID(0)}, saga.Planned{Dest: "B", Rules: &saga.Rules{}}))
	require.Equal(t, saga.ReasonUncompared, a.Find(eventID(0)).Step("B", saga.Do).Code)
}
