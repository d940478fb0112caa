package recovery

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/store/dbidentity"
	"github.com/ebbline/ebb/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// A copy registers a destination of its own, and charges the order at a sandbox.
func TestForeign_DoubtKeepsOnlyRevisions(t *testing.T) {
	t.Parallel()
	const revisionSQL = "SELECT revision::text FROM ebb.sagas"
	ctx := t.Context()
	b := setup(t)
	b.run("billing create")
	production := b.snapshot()
	b.run("call crm")
	published := b.query(revisionSQL)
	records := b.restore(production, b.snapshot())

	r := &Recovery{cfg: Config{Env: testkit.Env(b.pool), Store: b.store, Codec: b.codec}}
	out := &Report{lost: newHistory(), Changes: &Changes{}}
	for _, rec := range records {
		require.NoError(t, r.addRecord(ctx, out.lost, rec))
	}
	calls := out.lost.calls()
	require.Len(t, calls, 1)
	require.Equal(t, "billing", calls[0].Destination)
	require.NotEqual(t, published, b.query(revisionSQL))

	out.discard(out.lost.period())
	id := &dbidentity.Identity{From: time.Now().Add(-time.Hour), Until: time.Now()}
	require.NoError(t, r.restoreDestinations(ctx, out, id))
	b.ingest(sagastore.Poll{DeferCancels: true})
	require.NoError(t, r.restoreDecisions(ctx, out, id))
	require.NoError(t, r.restoreResults(ctx, out, id))

	require.Empty(t, out.lost.takeLosses())
	require.Contains(t, fmt.Sprint(out.Losses), "DestinationRegistered not applied: crm version 1")
	require.Len(t, out.lost.doubtedIDs(), len(out.lost.all))
	require.Equal(t, 1, out.Changes.InDoubt)
	require.Equal(t, []string{"billing"}, b.destinations())
	require.Equal(t, []string{"RUNNING"}, b.query("SELECT state FROM ebb.sagas"))
	require.Equal(t, published, b.query(revisionSQL), "the service must not ignore the real outcome")
}

// A backup from before an earlier doubt lacks both the copy's result and the real one.
func TestForeign_DiscardSparesLaterResults(t *testing.T) {
	t.Parallel()
	out := &Report{lost: newHistory()}
	sagaID := uuid.New()
	addResult := func(millisecond byte, attempt int32) {
		e := &lostEvent{id: saga.ID{0: 1, 5: millisecond, 6: 0x70, 8: 0x80}}
		out.lost.all = append(out.lost.all, e)
		out.lost.byID[e.id] = e
		out.lost.addStep(e, &schemas.StepEvent{Type: schemas.EventStepSucceeded, SagaID: sagaID, Destination: "billing", Attempt: attempt})
	}
	addResult(1, 1)
	doubted := out.lost.period()
	addResult(2, 2)

	out.discard(doubted)
	steps := out.lost.steps[saga.ID(sagaID)]
	require.Len(t, steps, 1)
	require.Equal(t, 2, steps[0].Attempt)
}

func TestLossError_RepeatsTheTakeover(t *testing.T) {
	t.Parallel()
	err := (&Report{Losses: []Loss{{}}, takeover: true}).Err()
	require.ErrorContains(t, err, "`ebb recover --accept-loss --takeover`")
	require.ErrorContains(t, err, "`ebb recover --nothing-lost --takeover`")
}

func TestForeign_ChoiceIsRejectedWithoutAForeignIdentity(t *testing.T) {
	t.Parallel()
	r := setup(t).openRecovery()
	r.cfg.ForeignResults = DoubtForeign
	_, err := r.Plan(t.Context())
	require.ErrorIs(t, err, ErrInvalid)
}

func TestForeignError_SuggestsDoubtFirstAndRepeatsTheTakeover(t *testing.T) {
	t.Parallel()
	require.Regexp(t, "^[^`]*`ebb recover --foreign-results doubt --takeover`[^`]*`ebb recover --foreign-results import --takeover`",
		(&ForeignError{Takeover: true}).Error())
	require.NotContains(t, (&ForeignError{}).Error(), "--takeover")
}
