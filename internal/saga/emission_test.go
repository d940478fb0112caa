package saga_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// An operator's compensation is reported as a cancel only for the saga that the operator chose.
func TestCanceled_ExcludesSagasThatFailWithTheirCreate(t *testing.T) {
	t.Parallel()
	a, create, env := done(t, saga.Rules{})
	earlier := ingestChange(a, env, 1)
	require.NoError(t, a.Compensate(env, create.ID, "fraud"))
	later := ingestChange(a, env, 2)

	for _, s := range a.Sagas {
		s.Reason = "" // as after an erasure
	}
	require.True(t, create.Canceled())
	require.False(t, earlier.Canceled())
	require.False(t, later.Canceled())
}

func TestCanceled_IgnoresOperatorsWords(t *testing.T) {
	t.Parallel()
	a, create, env := done(t, saga.Rules{})
	require.NoError(t, a.Compensate(env, create.ID, "undone along with the aggregate's create event"))
	require.True(t, create.Canceled())
}

// A recovery ingests the change before a checkpoint shows that its create had been compensated.
func TestCanceled_SurvivesRestore(t *testing.T) {
	t.Parallel()
	a, create, env := done(t, saga.Rules{})
	change := ingestChange(a, env, 1)
	create.State = saga.Failing

	a.Restore(env, saga.PublishedHistory{Sagas: []saga.PublishedSaga{{ID: change.ID, Kind: saga.SagaCompensated, Revision: 1}}})
	require.True(t, change.State.BeingCompensated())
	require.False(t, change.Canceled())
}

// ingestChange ingests the change event e, which has one step at A, and returns its saga.
func ingestChange(a *saga.Aggregate, env saga.Env, e int) *saga.Saga {
	plan := []saga.Planned{{Dest: "A", SpecVersion: 1, Rules: &saga.Rules{}}}
	a.Ingest(env, saga.Event{ID: eventID(e), Kind: saga.Change, Version: version(e)}, plan, "A", deadline)
	return a.Find(eventID(e))
}
