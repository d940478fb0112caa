package sagastore

import (
	"context"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/test/testkit"
)

// checkout returns destinations that authorize a payment when an order is created or changed, and capture
// it when the order is shipped.
func checkout() []Destination {
	return []Destination{
		dest("authorize").on("OrderCreated", "OrderChanged"),
		with(dest("capture", "authorize"), isPivot).on("OrderShipped"),
		dest("notify").on("OrderNoted"),
	}
}

// eachLoad runs a test once with aggregates that are loaded in full, and once with partial loads.
func eachLoad(t *testing.T, test func(t *testing.T, b *testBundle)) {
	t.Helper()
	for name, whole := range map[string]int{"full load": 1 << 20, "partial load": 0} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, checkout()...)
			b.histories.whole = whole
			test(t, b)
		})
	}
}

// orderEvent returns event n of order o-1.
func orderEvent(n int, eventType string) *Event { return event(n, eventType, "o-1", int64(n)) }

// addToSource appends keys to the source file.
func (b *testBundle) addToSource(keys string) {
	b.t.Helper()
	b.registerSource(testkit.OrderSourceFile + keys)
}

// registerSource replaces the source file.
func (b *testBundle) registerSource(file string) {
	b.t.Helper()
	spec, err := sources.Parse("order.yaml", []byte(file))
	require.NoError(b.t, err)
	_, err = b.Definitions.RegisterSource(b.t.Context(), spec)
	require.NoError(b.t, err)
}

// authorize runs the step of an event, and stores the given response.
func (b *testBundle) authorize(e *Event, response string) {
	b.t.Helper()
	b.read("authorize", e)
	claimed := b.claim("authorize")
	require.Len(b.t, claimed, 1)
	errs, err := b.Steps.Record(b.t.Context(), []AttemptResult{{
		Claimed: claimed[0], Result: succeeded, Undo: []byte("void"), Exchange: Exchange{Sent: true, Status: 200, Body: []byte(response)},
	}})
	require.NoError(b.t, err)
	require.NoError(b.t, errs[0])
}

// claimCapture claims the capture, and returns the responses that its request can read.
func (b *testBundle) claimCapture() (Claimed, map[string]Response) {
	b.t.Helper()
	var read map[string]Response
	got, err := b.Steps.Claim(b.t.Context(), ClaimRequest{
		Destination: "capture", Direction: saga.Do, Worker: "w1", Limit: 1, Lease: time.Minute,
		Prepare: func(_ context.Context, _ Claimed, responses map[string]Response) Prepared {
			read = responses
			return Prepared{Content: []byte("capture")}
		},
	})
	require.NoError(b.t, err)
	require.Len(b.t, got.Claimed, 1)
	return got.Claimed[0], read
}

func TestClaim_ReadsLatestEarlierSuccess(t *testing.T) {
	t.Parallel()
	eachLoad(t, func(t *testing.T, b *testBundle) {
		b.authorize(orderEvent(1, "OrderCreated"), "first")
		b.authorize(orderEvent(2, "OrderChanged"), "second")
		b.authorize(orderEvent(3, "OrderChanged"), "undone")
		require.NoError(t, b.Operator.CompensateSaga(t.Context(), eventID(3), by))
		b.read("capture", orderEvent(4, "OrderShipped"))
		require.Empty(t, b.claim("capture"), "an earlier event is being compensated")
		b.compensate()
		b.do("authorize", saga.Result{Outcome: saga.OutcomeSucceeded})
		b.authorize(orderEvent(5, "OrderChanged"), "later")

		claimed, read := b.claimCapture()
		want := map[string]Response{"authorize": {Status: 200, Body: []byte("second")}}
		require.Equal(t, want, read)
		forLookup, err := b.Steps.Responses(t.Context(), claimed)
		require.NoError(t, err)
		require.Equal(t, want, forLookup)
	})
}

// redo has an operator redo the call of event n under a new version of its destination, and confirms
// the undo. The new call is then due.
func (b *testBundle) redo(n int, dest string, versions ...Destination) {
	b.t.Helper()
	b.applyVersions(versions...)
	selected := SelectedStep{Saga: eventID(n), Dest: dest, Dir: saga.Do, Epoch: b.view(n).Step(dest, saga.Do).Epoch}
	err := b.Operator.RedoAll(b.t.Context(), []SelectedStep{selected}, 1, by, func(_ context.Context, _ pgx.Tx, results []Released) error {
		return results[0].Err
	})
	require.NoError(b.t, err)
	require.Equal(b.t, saga.Undo, b.do(dest, succeeded).Dir)
}

// In each case, the order has been created and edited, and is then shipped with version 9. A partial
// load must find the same authorization as a full one.
func TestClaim_ReadsTheAuthorizationThatIsInEffect(t *testing.T) {
	t.Parallel()
	declined := saga.Result{Outcome: saga.OutcomeRejected, Reason: "declined"}
	for name, tc := range map[string]struct {
		then func(b *testBundle)
		want string
	}{
		"the edit is redone": {want: "redone", then: func(b *testBundle) {
			b.redo(2, "authorize", checkout()...)
			b.authorize(orderEvent(2, "OrderChanged"), "redone")
			b.outlastRedos()
		}},
		"a later edit is rejected": {want: "edited", then: func(b *testBundle) {
			b.read("authorize", orderEvent(3, "OrderChanged"))
			b.do("authorize", declined)
			b.compensate()
		}},
		"the undo of a later edit is skipped": {want: "not voided", then: func(b *testBundle) {
			b.authorize(orderEvent(3, "OrderChanged"), "not voided")
			require.NoError(b.t, b.Operator.CompensateSaga(b.t.Context(), eventID(3), by))
			b.compensate()
			b.do("authorize", declined)
			require.NoError(b.t, b.Operator.Skip(b.t.Context(), eventID(3), "authorize", saga.Undo, by))
		}},
		"a later event calls another destination": {want: "edited", then: func(b *testBundle) {
			b.read("notify", orderEvent(3, "OrderNoted"))
			b.do("notify", succeeded)
		}},
		"another order is edited": {want: "edited", then: func(b *testBundle) {
			b.authorize(event(3, "OrderChanged", "o-2", 3), "another order")
		}},
		"later edits share a version": {want: "last", then: func(b *testBundle) {
			b.authorize(event(3, "OrderChanged", "o-1", 3), "first")
			b.authorize(event(4, "OrderChanged", "o-1", 3), "last")
		}},
		"a later edit shares the shipment's version": {want: "same version", then: func(b *testBundle) {
			b.authorize(event(3, "OrderChanged", "o-1", 9), "same version")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			eachLoad(t, func(t *testing.T, b *testBundle) {
				b.authorize(orderEvent(1, "OrderCreated"), "created")
				b.authorize(orderEvent(2, "OrderChanged"), "edited")
				tc.then(b)
				b.read("capture", orderEvent(9, "OrderShipped"))
				_, read := b.claimCapture()
				require.Equal(t, tc.want, string(read["authorize"].Body))
			})
		})
	}
}

func TestRecordAndClaimNext_LeavesEarlierResponsesToClaim(t *testing.T) {
	t.Parallel()
	b := setup(t, checkout()...)
	b.read("authorize", orderEvent(1, "OrderCreated"))
	authorization := b.claim("authorize")[0]
	b.read("capture", orderEvent(2, "OrderShipped"))
	b.recordAndClaim(&fakeReserver{slots: 1}, success(authorization))
	_, read := b.claimCapture()
	require.Equal(t, Response{Status: 200, Body: []byte("response of authorize")}, read["authorize"])
}

func TestResponses_DoesNotLoadHistory(t *testing.T) {
	t.Parallel()
	b := setup(t, checkout()...)
	b.authorize(orderEvent(1, "OrderCreated"), "first")
	for n := 2; n < 20; n++ {
		b.read("notify", orderEvent(n, "OrderNoted"))
		b.do("notify", succeeded)
	}
	b.read("capture", orderEvent(20, "OrderShipped"))
	claimed, _ := b.claimCapture()
	before := b.loadedRows.Load()
	read, err := b.Steps.Responses(t.Context(), claimed)
	require.NoError(t, err)
	require.Equal(t, "first", string(read["authorize"].Body))
	require.Less(t, b.loadedRows.Load()-before, int64(5))
}

func TestClaim_EarlierSuccessFollowsRename(t *testing.T) {
	t.Parallel()
	eachLoad(t, func(t *testing.T, b *testBundle) {
		b.authorize(orderEvent(1, "OrderCreated"), "first")
		b.authorize(orderEvent(2, "OrderChanged"), "second")
		renamed := dest("reserve").on("OrderCreated", "OrderChanged")
		renamed.FormerNames = []string{"authorize"}
		capture := dest("capture", "reserve").on("OrderShipped")
		capture.Hash = "capture-v2"
		b.applyVersions(renamed, capture)
		b.read("capture", orderEvent(3, "OrderShipped"))
		_, read := b.claimCapture()
		require.Equal(t, "second", string(read["reserve"].Body))
	})
}

func TestClaim_EarlierSuccessIsUnknown(t *testing.T) {
	t.Parallel()
	t.Run("no create", func(t *testing.T) {
		t.Parallel()
		b := setup(t, checkout()...)
		b.read("capture", orderEvent(2, "OrderShipped"))
		_, read := b.claimCapture()
		require.Equal(t, saga.ErrUnknownCreate.Error(), read["authorize"].Missing)
	})
	t.Run("erased", func(t *testing.T) {
		t.Parallel()
		b := setup(t, checkout()...)
		b.authorize(orderEvent(1, "OrderCreated"), "first")
		batch := &pgx.Batch{}
		QueueErase(batch, Erasure{Type: "order", ID: "o-1", Events: []uuid.UUID{uuid.UUID(eventID(1))}, At: time.Now()})
		require.NoError(t, b.pool.SendBatch(t.Context(), batch).Close())
		b.read("capture", orderEvent(2, "OrderShipped"))
		_, read := b.claimCapture()
		require.Contains(t, read["authorize"].Missing, "erased")
	})
}

func TestClaim_EarlierSuccessIsLoadedByKey(t *testing.T) {
	t.Parallel()
	b := setup(t, checkout()...)
	b.authorize(orderEvent(1, "OrderCreated"), "first")
	const history = 40
	for n := 2; n < history; n++ {
		b.read("notify", orderEvent(n, "OrderNoted"))
		b.do("notify", succeeded)
	}
	before := b.loadedRows.Load()
	b.read("capture", orderEvent(history, "OrderShipped"))
	_, read := b.claimCapture()
	require.Equal(t, "first", string(read["authorize"].Body))
	require.Less(t, b.loadedRows.Load()-before, int64(5))
}

// The compensator reads all three events before the capture's consumer reads any.
func TestCancel_WaitsForPivotOfUnreadEvent(t *testing.T) {
	t.Parallel()
	start := func(b *testBundle) Claimed {
		b.authorize(orderEvent(1, "OrderCreated"), "first")
		b.read("", orderEvent(2, "OrderNoted"), orderEvent(3, "OrderShipped"), orderEvent(4, "OrderCanceled"))
		require.Equal(b.t, "COMPLETED", b.saga(1).State)
		require.Empty(b.t, b.saga(1).Attention)
		b.read("capture", orderEvent(3, "OrderShipped"))
		b.read("notify", orderEvent(2, "OrderNoted"))
		b.do("notify", succeeded)
		claimed, _ := b.claimCapture()
		return claimed
	}
	states := func(b *testBundle) []string { return b.texts("SELECT state FROM ebb.sagas ORDER BY aggregate_version") }
	t.Run("ask", func(t *testing.T) {
		eachLoad(t, func(t *testing.T, b *testBundle) {
			require.NoError(t, b.finish(start(b), succeeded))
			require.Equal(t, []string{"COMPLETED", "COMPLETED", "COMPLETED"}, states(b))
			require.Equal(t, []string{"canceled, after the pivot"}, b.texts("SELECT attention FROM ebb.sagas WHERE attention <> ''"))
			require.NoError(t, b.Operator.CompensateSaga(t.Context(), eventID(1), by))
			require.Equal(t, []string{"FAILING", "FAILING", "FAILING"}, states(b))
		})
	})
	t.Run("keep", func(t *testing.T) {
		eachLoad(t, func(t *testing.T, b *testBundle) {
			b.addToSource("cancel_after_pivot: keep\n")
			require.NoError(t, b.finish(start(b), succeeded))
			require.Equal(t, []string{"COMPLETED", "COMPLETED", "COMPLETED"}, states(b))
			require.Contains(t, b.published(), "SagaKept")
			require.NotContains(t, b.published(), "SagaParked")
			b.read("authorize", orderEvent(5, "OrderCreated"))
			require.Contains(t, b.saga(5).Attention, "it was kept")
		})
	})
	t.Run("the pivot is rejected", func(t *testing.T) {
		eachLoad(t, func(t *testing.T, b *testBundle) {
			require.NoError(t, b.finish(start(b), saga.Result{Outcome: saga.OutcomeRejected, Reason: "expired"}))
			require.Equal(t, []string{"FAILING", "FAILING", "FAILING"}, states(b))
		})
	})
}

func TestIngest_StartsOnlyOwnEventsWithoutPivotOrEarlierDependency(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("stock"), dest("pay", "stock"), dest("notify").on("OrderNoted"))
	require.Equal(t, 1, b.read("pay", orderEvent(2, "OrderNoted")).Skipped)
	b.applyVersions(dest("stock"), dest("pay", "stock"), dest("notify").on("OrderNoted"), dest("receipt", "pay").on("OrderShipped"))
	require.Equal(t, 0, b.read("pay", orderEvent(3, "OrderNoted")).Skipped)
}

func TestIngest_RejectsOmittedTypeOfNewSubscription(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("stock"), dest("notify").on("OrderNoted"))
	poll := Poll{Reader: Reader{Name: "ebb.notify", Destination: "notify"}, OmittedTypes: []string{"OrderCreated"}}
	_, err := b.Store.Inbox.Ingest(t.Context(), poll)
	require.NoError(t, err)
	b.applyVersions(dest("stock"), dest("notify").on("OrderCreated"))
	_, err = b.Store.Inbox.Ingest(t.Context(), poll)
	require.ErrorIs(t, err, ErrBodyOmitted)
}

func TestIngest_ExtraCreateParks(t *testing.T) {
	t.Parallel()
	eachLoad(t, func(t *testing.T, b *testBundle) {
		b.authorize(orderEvent(1, "OrderCreated"), "first")
		b.read("authorize", orderEvent(2, "OrderCreated"))
		require.Equal(t, saga.ReasonExtraCreate, b.saga(2).Steps[0].Code)
		require.Empty(t, b.claim("authorize"))

		require.NoError(t, b.Retry(t.Context(), eventID(2), "authorize", saga.Do, by))
		b.read("capture", orderEvent(3, "OrderShipped"))
		require.Empty(t, b.claim("capture"), "a retried extra create is an earlier event like any other")
		b.do("authorize", succeeded)
		b.read("authorize", orderEvent(4, "OrderCreated"))
		_, read := b.claimCapture()
		require.Equal(t, "response of authorize", string(read["authorize"].Body))
	})
}

func TestCancel_LateCancelParksTheNextCreate(t *testing.T) {
	t.Parallel()
	eachLoad(t, func(t *testing.T, b *testBundle) {
		b.authorize(orderEvent(1, "OrderCreated"), "first")
		b.read("authorize", orderEvent(3, "OrderCreated"))
		b.read("", orderEvent(2, "OrderCanceled"))
		b.compensate()
		b.do("authorize", succeeded)
		require.Equal(t, "COMPENSATED", b.saga(1).State)
		require.Equal(t, "RUNNING", b.saga(3).State)
		require.Contains(t, b.saga(3).Attention, "after a cancel that arrived late")

		b.read("capture", orderEvent(5, "OrderShipped"))
		require.Empty(t, b.claim("capture"), "the second order is not authorized yet")
		require.NoError(t, b.Retry(t.Context(), eventID(3), "authorize", saga.Do, by))
		b.do("authorize", succeeded)
		_, read := b.claimCapture()
		require.Equal(t, "response of authorize", string(read["authorize"].Body))
		require.Equal(t, "COMPLETED", b.saga(3).State)
	})
}

// A recovery reads both creates while the first is running, and learns only afterward how that ended.
func TestRestore_TellsExtraCreatesFromSecondAttempts(t *testing.T) {
	t.Parallel()
	for want, result := range map[string]saga.EmissionKind{"create": saga.StepFailed, "extra_create": saga.StepSucceeded} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			b := setup(t, checkout()...)
			records := []Record{{Event: orderEvent(1, "OrderCreated")}, {Event: orderEvent(2, "OrderCreated")}}
			_, err := b.Inbox.Ingest(t.Context(), Poll{Reader: reader("authorize"), Records: records, DeferCancels: true})
			require.NoError(t, err)
			published := saga.PublishedStep{Saga: eventID(1), Dest: "authorize", Kind: result, Seq: 1, UndoMode: saga.UndoNone}
			lost := &Lost{Aggregate: Key{"order", "o-1"}, Steps: []LostStep{{PublishedStep: published}}}
			_, err = b.Restorer.Restore(t.Context(), Loss{From: time.Now().Add(-time.Hour), Until: time.Now()}, []*Lost{lost})
			require.NoError(t, err)
			require.Equal(t, want, b.view(2).Kind.String())
		})
	}
}

func TestRecord_SecondAttemptRunsIfFirstFails(t *testing.T) {
	t.Parallel()
	eachLoad(t, func(t *testing.T, b *testBundle) {
		b.read("authorize", orderEvent(1, "OrderCreated"), orderEvent(2, "OrderCreated"))
		b.read("capture", orderEvent(3, "OrderShipped"))
		b.do("authorize", saga.Result{Outcome: saga.OutcomeRejected, Reason: "declined"})
		b.compensate()
		require.Equal(t, eventID(2), b.do("authorize", succeeded).Saga)
		claimed, _ := b.claimCapture()
		require.Equal(t, eventID(3), claimed.Saga)
	})
}

// The parcel has left, so neither the shipment nor a return after it may be dropped with the create.
func TestIngest_PivotEventOutlivesRejectedCreate(t *testing.T) {
	t.Parallel()
	for name, whole := range map[string]int{"full load": 1 << 20, "partial load": 0} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, dest("authorize"), with(dest("capture", "authorize"), isPivotEvent).on("OrderShipped"),
				dest("refund", "capture").on("ItemReturned"))
			b.histories.whole = whole
			b.read("authorize", orderEvent(1, "OrderCreated"))
			b.do("authorize", saga.Result{Outcome: saga.OutcomeRejected, Reason: "declined"})
			b.compensate()
			b.read("capture", orderEvent(2, "OrderShipped"))
			require.Contains(t, b.saga(2).Attention, "capture do needs action")
			require.Empty(t, b.claim("capture"))

			b.read("refund", orderEvent(3, "ItemReturned"))
			require.Equal(t, "RUNNING", b.saga(3).State)
			require.Empty(t, b.claim("refund"))
		})
	}
}
