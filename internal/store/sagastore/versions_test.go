package sagastore

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// applyVersions applies new versions of the destinations.
func (b *testBundle) applyVersions(set ...Destination) {
	b.t.Helper()
	for i := range set {
		set[i].Hash += "-mended"
	}
	_, err := b.replace(b.t.Context(), set)
	require.NoError(b.t, err)
}

// Two aggregate types may share an event type name. Each destination receives only its own
// aggregate's events.
func TestPlan_MatchesAggregateType(t *testing.T) {
	t.Parallel()
	b := setup(t)
	books := dest("books").on("Created")
	books.Aggregate = "invoice"
	_, err := b.replace(t.Context(), []Destination{books})
	require.NoError(t, err, "a pipeline without orders needs no destination for them")
	_, err = b.replace(t.Context(), []Destination{books, dest("mail").on("Created", "OrderCreated")})
	require.NoError(t, err)
	for aggregate, want := range map[string]string{"invoice": "books", "order": "mail"} {
		plan := b.catalog.plan(&Event{Type: "Created", Aggregate: Key{Type: aggregate}})
		require.Len(t, plan, 1)
		require.Equal(t, want, plan[0].Dest)
	}
	_, err = b.replace(t.Context(), []Destination{books})
	require.ErrorIs(t, err, ErrEmptyPlan, "orders would wait forever")
}

// A corrected destination file applies to all orders not yet sent with the faulty one, regardless
// of which process claims them (G10).
func TestClaim_UnsentStepsUseLatestVersion(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"), dest("b", "a"))
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	b.read("b", event(1, "OrderCreated", "o-1", 1))
	sent := b.claim("a")
	require.Equal(t, 1, sent[0].SpecVersion)
	b.applyVersions(dest("a"), dest("b", "a"))

	// A step with a request keeps its version. Its dependents, and unsent steps of events that
	// predate the change, use the new one.
	got, err := b.Steps.RecordAndClaimNext(t.Context(),
		[]AttemptResult{{Claimed: sent[0], Worker: "w1", Result: saga.Result{Outcome: saga.OutcomeSucceeded}}},
		func(d string, n int) ClaimRequest { return offered(d, n) })
	require.NoError(t, err)
	require.Empty(t, got.Claimed, "its responses are read by Claim")
	after := b.claim("b")
	require.Len(t, after, 1)
	require.Equal(t, 2, after[0].SpecVersion)

	late := Record{Position: Position{"orders", 0, b.offset.Add(1)}, Event: event(2, "OrderCreated", "o-2", 1)}
	late.Event.CreatedAt = b.versionOf("a", 1).AppliedAt
	read, err := b.Inbox.Ingest(t.Context(), Poll{Reader: reader("a"), Records: []Record{late}, Claim: offered("a", 1)})
	require.NoError(t, err)
	require.Empty(t, read[0].Claimed)
	fresh := b.claim("a")
	require.Len(t, fresh, 1)
	require.Equal(t, 2, fresh[0].SpecVersion)
}

// A worker learns of a new version a moment after the store does. In between, it would send that version's request to the
// old address, with the old credential.
func TestClaim_RefusesAWorkerOfAnOlderVersion(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	b.applyVersions(dest("a"))
	request := offered("a", 1)
	request.Direction = saga.Do
	request.Version = 1

	record := Record{Position: Position{"orders", 0, b.offset.Add(1)}, Event: event(1, "OrderCreated", "o-1", 1)}
	record.Event.CreatedAt = b.versionOf("a", 2).AppliedAt.Add(time.Second)
	read, err := b.Inbox.Ingest(t.Context(), Poll{Reader: reader("a"), Records: []Record{record}, Claim: request})
	require.NoError(t, err)
	require.Empty(t, read[0].Claimed)
	batch, err := b.Steps.Claim(t.Context(), request)
	require.NoError(t, err)
	require.Empty(t, batch.Claimed)
	require.False(t, batch.More, "the worker must wait to be replaced")

	request.Version = 2
	batch, err = b.Steps.Claim(t.Context(), request)
	require.NoError(t, err)
	require.Len(t, batch.Claimed, 1)
	require.EqualValues(t, 1, batch.Claimed[0].Epoch)
}

func offered(dest string, n int) ClaimRequest {
	return ClaimRequest{Destination: dest, Direction: saga.Do, Worker: "w1", Limit: n, Lease: time.Minute,
		Prepare: func(_ context.Context, c Claimed, _ map[string]Response) Prepared {
			return Prepared{Content: []byte("call " + c.Dest)}
		}}
}

// When two destinations reverse their dependency, a step on the old version and a step on the new
// one must not deadlock.
func TestApply_ReversedDependencyDoesNotDeadlock(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"), dest("b", "a"))
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	b.read("b", event(1, "OrderCreated", "o-1", 1))
	b.applyVersions(dest("a", "b"), dest("b"))
	require.Equal(t, 1, b.do("a", succeeded).SpecVersion)
	require.Equal(t, 2, b.do("b", succeeded).SpecVersion)
	require.Equal(t, "COMPLETED", b.saga(1).State)
}

// A destination that has unsubscribed or been removed still executes its planned steps with its
// last version.
func TestApply_KeepsPlannedSteps(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"), dest("b"))
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	b.read("b", event(1, "OrderCreated", "o-1", 1))
	b.applyVersions(dest("a").on("OrderStatusUpdated"), dest("c"))
	require.Equal(t, 1, b.do("a", succeeded).SpecVersion)
	require.Equal(t, 1, b.do("b", succeeded).SpecVersion)
	require.Equal(t, "COMPLETED", b.saga(1).State)
}
