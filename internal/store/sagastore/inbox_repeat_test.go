package sagastore

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/testkit"
)

const uniqueByRef = "unique_by: { OrderCreated: $.ref, OrderCanceled: $.ref, OrderNoted: $.ref, OrderShipped: once }\n"

// row returns event n of order o-1 with a payload of its own, and with the given value at $.ref unless that is "".
func row(n int, eventType, ref string) *Event {
	e := orderEvent(n, eventType)
	e.Payload = []byte(e.ID.String())
	if ref != "" {
		e.Body = []byte(`{"ref":"` + ref + `","id":"` + e.ID.String() + `"}`)
	}
	return e
}

func undecodedRow(n int, eventType string) *Event {
	e := row(n, eventType, "")
	e.Body = nil
	return e
}

// decode stores the body of an undecoded row, which has the given value at $.ref.
func (b *testBundle) decode(n int, ref string) {
	b.t.Helper()
	decoded := UndecodedStep{Saga: eventID(n), Aggregate: Key{"order", "o-1"}, Dest: "notify", Body: row(n, "", ref).Body}
	require.NoError(b.t, b.Inbox.StoreDecoded(b.t.Context(), []UndecodedStep{decoded}))
}

func (b *testBundle) kinds() []string {
	b.t.Helper()
	return b.texts("SELECT kind FROM ebb.sagas ORDER BY id")
}

// eachUniqueLoad is eachLoad for a source that compares its events.
func eachUniqueLoad(t *testing.T, test func(t *testing.T, b *testBundle)) {
	t.Helper()
	eachLoad(t, func(t *testing.T, b *testBundle) {
		b.addToSource(uniqueByRef)
		test(t, b)
	})
}

func TestIngest_RepeatMakesNoCalls(t *testing.T) {
	t.Parallel()
	eachUniqueLoad(t, func(t *testing.T, b *testBundle) {
		b.read("authorize", row(1, "OrderCreated", "a"), row(2, "OrderCreated", "a"))
		b.do("authorize", succeeded)
		b.read("notify", row(3, "OrderNoted", "a"))
		b.do("notify", succeeded)
		b.read("notify", row(4, "OrderNoted", "a"), row(5, "OrderNoted", "b"))
		require.Equal(t, eventID(5), b.do("notify", succeeded).Saga)
		otherOrder := row(6, "OrderNoted", "a")
		otherOrder.Aggregate.ID = "o-2"
		b.read("notify", otherOrder)

		require.Equal(t, []string{"create", "repeat", "change", "repeat", "change", "change"}, b.kinds())
		require.Len(t, b.texts("SELECT type FROM ebb.events WHERE is_create"), 1)
		outcomes, err := b.Outcomes.SagaStates(t.Context(), Key{"order", "o-1"})
		require.NoError(t, err)
		require.Len(t, outcomes, 3)
		require.Len(t, b.texts("SELECT type FROM ebb.outbox WHERE type = 'SagaCompleted'"), 3)
	})
}

func TestIngest_RepeatOutlivesCancelAndErasure(t *testing.T) {
	t.Parallel()
	eachUniqueLoad(t, func(t *testing.T, b *testBundle) {
		b.read("authorize", row(1, "OrderCreated", "a"), row(2, "OrderCanceled", "a"))
		b.compensate()
		batch := &pgx.Batch{}
		QueueErase(batch, Erasure{Type: "order", ID: "o-1", Events: []uuid.UUID{uuid.UUID(eventID(1))}, At: time.Now()})
		require.NoError(t, b.pool.SendBatch(t.Context(), batch).Close())

		b.read("authorize", row(3, "OrderCreated", "a"))
		require.Empty(t, b.claim("authorize"))
		require.Equal(t, []string{"create", "repeat"}, b.kinds())
	})
}

func TestIngest_RepeatedCancelSparesNextAttempt(t *testing.T) {
	t.Parallel()
	eachUniqueLoad(t, func(t *testing.T, b *testBundle) {
		b.read("authorize", row(1, "OrderCreated", "a"), row(2, "OrderCanceled", "a"))
		b.compensate()
		b.authorize(row(3, "OrderCreated", "b"), "second")
		b.read("authorize", row(4, "OrderCanceled", "a"))
		b.read("capture", row(4, "OrderCanceled", "a"))
		require.Equal(t, "COMPLETED", b.saga(3).State)
		open, err := b.Restorer.OpenAggregates(t.Context(), Key{}, 10)
		require.NoError(t, err)
		require.Empty(t, open, "a recovery must not take the repeat for a deferred cancel")

		b.read("authorize", row(5, "OrderCanceled", "b"))
		require.Equal(t, "FAILING", b.saga(3).State)
	})
}

func TestIngest_CancelSparesAttemptsAfterTheOneItNames(t *testing.T) {
	t.Parallel()
	eachUniqueLoad(t, func(t *testing.T, b *testBundle) {
		b.read("authorize", row(1, "OrderCreated", "a"))
		b.do("authorize", saga.Result{Outcome: saga.OutcomeRejected, Reason: "declined"})
		b.compensate()
		b.authorize(row(2, "OrderCreated", "b"), "second")
		b.read("authorize", row(3, "OrderCanceled", "a"))
		b.read("capture", row(3, "OrderCanceled", "a"))
		require.Equal(t, "COMPLETED", b.saga(2).State)
		open, err := b.Restorer.OpenAggregates(t.Context(), Key{}, 10)
		require.NoError(t, err)
		require.Empty(t, open, "a recovery must not take it for a deferred cancel")

		b.read("authorize", row(4, "OrderCanceled", "unknown"))
		require.Equal(t, "FAILING", b.saga(2).State, "a cancel that names no known attempt covers all of them")
	})
}

func TestIngest_UndecodedCancelNeverLiftsItsLimit(t *testing.T) {
	t.Parallel()
	b := setup(t, checkout()...)
	b.addToSource(uniqueByRef)
	b.read("authorize", row(1, "OrderCreated", "a"))
	b.do("authorize", saga.Result{Outcome: saga.OutcomeRejected, Reason: "declined"})
	b.compensate()
	b.authorize(row(2, "OrderCreated", "b"), "second")

	record := Record{Position: Position{"orders", 0, 100}, Event: undecodedRow(3, "OrderCanceled")}
	record.Reject = func(reason string) *DeadLetter { return &DeadLetter{Reason: reason} }
	got, err := b.Inbox.Ingest(t.Context(), Poll{Reader: reader("authorize"), Records: []Record{record}})
	require.NoError(t, err)
	require.Equal(t, 1, got[0].DeadLetters, "the first reader cannot tell which attempt it names")
	require.NoError(t, b.retryOldest(row(3, "OrderCanceled", "a")))
	require.Equal(t, "COMPLETED", b.saga(2).State)

	b.read("capture", undecodedRow(3, "OrderCanceled"))
	require.Equal(t, "COMPLETED", b.saga(2).State, "a later reader uses the stored limit")
}

// The compensator may be the first to read all three rows, even if no destination depends on an earlier event.
func TestIngest_CancelOfFirstAttemptReleasesSecond(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("pay"))
	b.addToSource(uniqueByRef)
	rows := []*Event{row(1, "OrderCreated", "a"), row(2, "OrderCreated", "b"), row(3, "OrderCanceled", "a")}
	poll := Poll{Reader: Reader{Name: "compensator"}}
	for i, e := range rows {
		poll.Records = append(poll.Records, Record{Position: Position{"orders", 0, int64(i)}, Event: e})
	}
	_, err := b.Inbox.Ingest(t.Context(), poll)
	require.NoError(t, err)
	b.compensate()
	b.read("pay", rows...)
	require.Equal(t, eventID(2), b.do("pay", succeeded).Saga)
	require.Equal(t, "COMPENSATED", b.saga(1).State)
	require.Equal(t, "COMPLETED", b.saga(2).State)
}

func TestIngest_DeferredCancelKeepsItsLimit(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("pay"))
	b.addToSource(uniqueByRef)
	records := []Record{{Event: row(1, "OrderCreated", "a")}, {Event: row(2, "OrderCreated", "b")}, {Event: row(3, "OrderCanceled", "a")}}
	_, err := b.Inbox.Ingest(t.Context(), Poll{Reader: reader("pay"), Records: records, DeferCancels: true})
	require.NoError(t, err)
	_, err = b.Restorer.Restore(t.Context(), Loss{}, []*Lost{{Aggregate: Key{"order", "o-1"}}})
	require.NoError(t, err)
	require.NotEqual(t, "RUNNING", b.saga(1).State)
	require.Equal(t, "RUNNING", b.saga(2).State)
}

func TestIngest_CancelWithoutValue(t *testing.T) {
	t.Parallel()
	b := setup(t, checkout()...)
	b.addToSource(uniqueByRef)
	b.read("authorize", row(1, "OrderCreated", "a"), row(2, "OrderCanceled", ""))
	require.Equal(t, "FAILING", b.saga(1).State, "the first cancel has nothing to repeat")
	b.compensate()
	b.authorize(row(3, "OrderCreated", "b"), "second")

	second := row(4, "OrderCanceled", "")
	record := Record{Position: Position{"orders", 0, 100}, Event: second}
	record.Reject = func(reason string) *DeadLetter { return &DeadLetter{Reason: reason} }
	_, err := b.Inbox.Ingest(t.Context(), Poll{Reader: reader("authorize"), Records: []Record{record}})
	require.NoError(t, err)
	require.Equal(t, "COMPLETED", b.saga(3).State)
	require.NoError(t, b.retryOldest(second))
	require.Equal(t, "FAILING", b.saga(3).State)
}

// An order is canceled and placed again, and the service then writes another cancel.
func TestIngest_AppliesSecondCancelOnlyIfItIsNoRepeat(t *testing.T) {
	t.Parallel()
	const canceled = "OrderCanceled"
	for name, tc := range map[string]struct {
		first, second *Event
		wantLetters   int
		wantState     string // of the second order
	}{
		"same value":             {row(2, canceled, "a"), row(4, canceled, "a"), 0, "COMPLETED"},
		"another value":          {row(2, canceled, "a"), row(4, canceled, "b"), 0, "FAILING"},
		"first lacks the value":  {row(2, canceled, ""), row(4, canceled, "a"), 1, "COMPLETED"},
		"first is undecoded":     {undecodedRow(2, canceled), row(4, canceled, "a"), 1, "COMPLETED"},
		"second lacks the value": {row(2, canceled, "a"), row(4, canceled, ""), 1, "COMPLETED"},
		"second is undecoded":    {row(2, canceled, "a"), undecodedRow(4, canceled), 1, "COMPLETED"},
		"first has another type": {row(2, "OrderExpired", ""), row(4, canceled, ""), 0, "FAILING"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, dest("a"))
			file := strings.Replace(testkit.OrderSourceFile, canceled, "[OrderCanceled, OrderExpired]", 1)
			b.registerSource(file + "unique_by: { OrderCanceled: $.ref, OrderExpired: $.ref }\n")
			require.Zero(t, b.offer(row(1, "OrderCreated", ""), tc.first))
			b.compensate()
			b.offer(row(3, "OrderCreated", ""))
			require.Equal(t, eventID(3), b.do("a", succeeded).Saga)

			letters := b.offer(tc.second)
			require.Equal(t, tc.wantState, b.saga(3).State)
			require.Equal(t, tc.wantLetters, letters)
			if letters > 0 {
				require.NoError(t, b.retryOldest(tc.second))
				require.Equal(t, "FAILING", b.saga(3).State, "an operator has decided that it is no repeat")
			}
		})
	}
}

func TestIngest_RowWithoutValueParks(t *testing.T) {
	t.Parallel()
	eachUniqueLoad(t, func(t *testing.T, b *testBundle) {
		b.read("notify", row(1, "OrderNoted", ""), row(2, "OrderNoted", ""), row(3, "OrderNoted", "a"))
		require.Equal(t, saga.ReasonUncompared, b.saga(1).Steps[0].Code)
		require.Empty(t, b.claim("notify"))

		require.NoError(t, b.Retry(t.Context(), eventID(1), "notify", saga.Do, by))
		require.Equal(t, eventID(1), b.do("notify", succeeded).Saga)
		require.NoError(t, b.Operator.Skip(t.Context(), eventID(2), "notify", saga.Do, by))
		require.Equal(t, eventID(3), b.do("notify", succeeded).Saga)
		require.Equal(t, []string{"change", "repeat", "change"}, b.kinds())
		require.Empty(t, b.saga(2).Attention)
	})
}

func TestStoreDecoded_ComparesEvent(t *testing.T) {
	t.Parallel()
	eachUniqueLoad(t, func(t *testing.T, b *testBundle) {
		b.read("notify", undecodedRow(1, "OrderNoted"), row(2, "OrderNoted", "a"), undecodedRow(3, "OrderNoted"), undecodedRow(4, "OrderNoted"))
		b.decode(1, "a")
		require.Equal(t, eventID(1), b.do("notify", succeeded).Saga)
		b.decode(3, "a")
		b.decode(4, "")
		require.Empty(t, b.claim("notify"))
		require.Equal(t, []string{"change", "repeat", "repeat", "change"}, b.kinds())
		require.Equal(t, saga.ReasonUncompared, b.saga(4).Steps[0].Code)
	})
}

func TestIngest_ParksWhatMayRepeatAnUndecodedRow(t *testing.T) {
	t.Parallel()
	eachUniqueLoad(t, func(t *testing.T, b *testBundle) {
		b.read("authorize", undecodedRow(1, "OrderCreated"), row(2, "OrderCanceled", "a"), row(3, "OrderCreated", "a"))
		b.compensate()
		require.Empty(t, b.claim("authorize"))
		require.Equal(t, saga.ReasonUncompared, b.saga(3).Steps[0].Code)
	})
}

func TestIngest_AsksAboutTheCorrectionOfAnUndecodedRow(t *testing.T) {
	t.Parallel()
	eachUniqueLoad(t, func(t *testing.T, b *testBundle) {
		broken := undecodedRow(1, "OrderNoted")
		b.read("notify", broken)
		failure := UndecodedStep{Saga: broken.ID, Aggregate: broken.Aggregate, Dest: "notify", Failure: InvalidBody}
		require.NoError(t, b.Inbox.StoreDecoded(t.Context(), []UndecodedStep{failure}))
		b.read("notify", row(2, "OrderNoted", "a"), undecodedRow(3, "OrderNoted"))
		b.decode(3, "b")

		require.NoError(t, b.Operator.Skip(t.Context(), broken.ID, "notify", saga.Do, by))
		require.Empty(t, b.claim("notify"))
		b.requireUncompared(2)
		b.requireUncompared(3)

		require.NoError(t, b.Retry(t.Context(), eventID(2), "notify", saga.Do, by))
		require.Equal(t, eventID(2), b.do("notify", succeeded).Saga)
	})
}

func TestRetryDeadLetters_RecognizesRepeats(t *testing.T) {
	t.Parallel()
	b := setup(t, checkout()...)
	b.addToSource(uniqueByRef)
	b.read("authorize", row(1, "OrderCreated", "a"), row(2, "OrderCanceled", "a"))
	b.compensate()
	b.authorize(row(3, "OrderCreated", "b"), "second")
	for i, e := range []*Event{row(4, "OrderCanceled", "a"), row(5, "OrderCreated", "a")} {
		letter := Record{Position: Position{"orders", 0, int64(100 + i)}, DeadLetter: &DeadLetter{Reason: "unreadable"}}
		_, err := b.Inbox.Ingest(t.Context(), Poll{Reader: reader("authorize"), Records: []Record{letter}})
		require.NoError(t, err)
		require.NoError(t, b.retryOldest(e))
	}
	require.Equal(t, "COMPLETED", b.saga(3).State)
	require.Equal(t, []string{"create", "create", "repeat"}, b.kinds())
}

func TestJoinAll_RecognizesRepeats(t *testing.T) {
	t.Parallel()
	b := setup(t, checkout()...)
	b.addToSource(uniqueByRef)
	events := []*Event{row(1, "OrderNoted", "a"), row(2, "OrderNoted", "a"), row(3, "OrderNoted", "")}
	var steps []SelectedStep
	for _, e := range events {
		e.CreatedAt = time.Now()
		steps = append(steps, SelectedStep{Saga: e.ID, Dest: "notify", Dir: saga.Do})
	}
	require.NoError(t, b.Inbox.StoreEvents(t.Context(), events))
	require.NoError(t, b.Operator.JoinAll(t.Context(), steps, len(steps), by, func(_ context.Context, _ pgx.Tx, results []Released) error {
		require.NoError(t, results[0].Err)
		require.ErrorIs(t, results[1].Err, saga.ErrRepeat)
		require.Equal(t, saga.Parked, results[2].State)
		return nil
	}))
}

// A recovery may store the two rows in the other order, for example if the original was a dead letter at first.
func TestRestore_RepeatStaysOne(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("pay"))
	b.addToSource(uniqueByRef)
	b.read("pay", row(1, "OrderCreated", "a"), row(2, "OrderCreated", "a"))

	backup := setup(t, dest("pay"))
	backup.addToSource(uniqueByRef)
	records := []Record{{Event: row(2, "OrderCreated", "a")}}
	_, err := backup.Inbox.Ingest(t.Context(), Poll{Reader: reader("pay"), Records: records, DeferCancels: true})
	require.NoError(t, err)
	backup.restoreCheckpoints(b)

	require.Equal(t, saga.Repeat, backup.view(2).Kind)
	require.Empty(t, backup.claim("pay"))
	require.Empty(t, backup.texts("SELECT type FROM ebb.events WHERE is_create"))
}

// One consumer may fail to decode an event that the next one can.
func TestIngest_DoesNotClaimEventBeforeItIsCompared(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("pay"), dest("stock"))
	b.addToSource(uniqueByRef)
	b.read("pay", undecodedRow(1, "OrderCreated"))
	claim := ClaimRequest{Destination: "stock", Worker: "w1", Limit: 1, Lease: time.Minute}
	claim.Prepare = func(context.Context, Claimed, map[string]Response) Prepared {
		return Prepared{Content: []byte("reserve")}
	}
	claiming := Poll{Reader: reader("stock"), Records: []Record{{Event: row(1, "OrderCreated", "a")}}, Claim: claim}
	got, err := b.Inbox.Ingest(t.Context(), claiming)
	require.NoError(t, err)
	require.Empty(t, got[0].Claimed)
}

func TestRetryDeadLetters_RunsOneOfTwoStoredCopies(t *testing.T) {
	t.Parallel()
	b := setup(t, checkout()...)
	b.addToSource(uniqueByRef)
	events := []*Event{row(1, "OrderNoted", "a"), row(2, "OrderNoted", "a")}
	for _, e := range events {
		e.CreatedAt = time.Now()
	}
	require.NoError(t, b.Inbox.StoreEvents(t.Context(), events))
	for i, e := range events {
		at := Position{Topic: "orders", Offset: int64(i)}
		_, err := b.Inbox.Ingest(t.Context(), Poll{Reader: reader("stock"), Records: []Record{{Position: at, DeadLetter: &DeadLetter{}}}})
		require.NoError(t, err)
		letter := RetriedLetter{int64(i + 1), at, []*Event{e}}
		require.NoError(t, b.DeadLetters.Retry(t.Context(), Action{Who: "test", Reason: "corrected"}, letter))
	}
	require.Equal(t, []string{"change", "repeat"}, b.kinds())
}
