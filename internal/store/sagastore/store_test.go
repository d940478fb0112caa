package sagastore

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

func TestForwardAndCompensate(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"), dest("b", "a"), dest("c", "b"))
	e := event(1, "OrderCreated", "o-1", 1)
	for _, d := range []string{"c", "a", "b"} {
		require.Equal(t, IngestResult{Events: 1}, b.read(d, e))
	}
	require.Empty(t, b.claim("b"), "b comes after a")
	b.do("a", succeeded)
	b.do("b", succeeded)
	b.do("c", saga.Result{Outcome: saga.OutcomeRejected, Reason: "no such street"})
	require.Equal(t, "FAILING", b.saga(1).State)

	require.NoError(t, b.Compensations.Compensate(t.Context(), Reader{Name: "ebb.compensator"}, []Signal{
		{Position: Position{"comp", 0, 0}, Begin: &Begin{Saga: eventID(1)}},
		{Position: Position{"comp", 0, 1}, Begin: &Begin{Saga: eventID(1)}},
	}))
	require.Empty(t, b.claim("a"), "a is undone after b")
	undo := b.do("b", saga.Result{Outcome: saga.OutcomeSucceeded})
	require.Equal(t, "undo b", string(undo.Content))
	require.Equal(t, "COMPENSATING", b.saga(1).State)
	b.do("a", saga.Result{Outcome: saga.OutcomeSucceeded})
	require.Equal(t, "COMPENSATED", b.saga(1).State)
	require.Equal(t, []string{
		"StepSucceeded", "StepSucceeded", "StepFailed", "CompensationRequested", "StepUndone", "StepUndone", "SagaCompensated",
	}, b.published())
	offsets, err := b.Inbox.Offsets(t.Context(), "ebb.compensator")
	require.NoError(t, err)
	require.Equal(t, int64(2), offsets[topics.TopicPartition{Topic: "comp"}].Next)
}

func TestG11_IngestIsIdempotent(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	e := event(1, "OrderCreated", "o-1", 1)
	b.read("a", e)
	b.read("a", e, e)
	b.do("a", succeeded)
	b.read("a", e)
	require.Empty(t, b.claim("a"))
	require.Equal(t, "COMPLETED", b.saga(1).State)
	require.Equal(t, []string{"StepSucceeded", "SagaCompleted"}, b.published())
}

func TestG04_RetrySendsStoredRequest(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	first := b.do("a", saga.Result{Outcome: saga.OutcomeUnknown, Reason: "cut"})
	got, err := b.Steps.Claim(t.Context(), ClaimRequest{Destination: "a", Direction: saga.Do, Worker: "w2", Limit: 1, Lease: time.Minute,
		Prepare: func(context.Context, Claimed, map[string]Response) Prepared {
			t.Error("a second attempt must not be rendered again")
			return Prepared{Content: []byte("other")}
		}})
	require.NoError(t, err)
	require.Len(t, got.Claimed, 1)
	require.Equal(t, first.Content, got.Claimed[0].Content)
	require.True(t, got.Claimed[0].InDoubt)
	require.Equal(t, 2, got.Claimed[0].Attempt)
}

// Only the claim that renders a request receives Rendered. Later claims get just the stored
// request.
func TestClaim_SetsRenderedOnFirstClaimOnly(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	for _, memo := range []any{"of the endpoint", nil} {
		got, err := b.Steps.Claim(t.Context(), ClaimRequest{Destination: "a", Direction: saga.Do, Worker: "w1", Limit: 1, Lease: time.Minute,
			Prepare: func(context.Context, Claimed, map[string]Response) Prepared {
				return Prepared{Content: []byte("call a"), Rendered: "of the endpoint"}
			}})
		require.NoError(t, err)
		require.Len(t, got.Claimed, 1)
		require.Equal(t, memo, got.Claimed[0].Rendered)
		require.NoError(t, b.finish(got.Claimed[0], saga.Result{Outcome: saga.OutcomeUnknown, Reason: "cut"}))
	}
}

func TestG05_LateResults(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	got := b.claim("a")
	_, err := b.pool.Exec(t.Context(), "UPDATE ebb.steps SET lease_until = clock_timestamp() - interval '1 second'")
	require.NoError(t, err)
	lost, err := b.Steps.Expire(t.Context(), "a", saga.Do, 10, time.Minute)
	require.NoError(t, err)
	require.Len(t, lost, 1)
	again := b.claim("a")
	require.Len(t, again, 1)
	require.ErrorIs(t, b.finish(got[0], saga.Result{Outcome: saga.OutcomeRejected}),
		saga.ErrFenced, "a rejection from a stale epoch is ignored")
	require.NoError(t, b.finish(got[0], succeeded), "a success from a stale epoch is accepted")
	require.ErrorIs(t, b.finish(again[0], saga.Result{Outcome: saga.OutcomeUnknown}), saga.ErrFenced)
	require.Equal(t, "COMPLETED", b.saga(1).State)
	var calls int
	require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT count(*) FROM ebb.calls").Scan(&calls))
	require.Equal(t, 4, calls, "every attempt is stored")
}

func TestClaim_ResolvesStepsWithoutRequest(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		outcome saga.Outcome
		saga    string
		step    string
	}{
		{saga.OutcomeSkipped, "COMPLETED", "SKIPPED"},
		{saga.OutcomeRejected, "FAILING", "REJECTED"},
		{saga.OutcomeParked, "RUNNING", "PARKED"},
	} {
		t.Run(tc.outcome.String(), func(t *testing.T) {
			t.Parallel()
			b := setup(t, dest("a"))
			b.read("a", event(1, "OrderCreated", "o-1", 1))
			got, err := b.Steps.Claim(t.Context(), ClaimRequest{Destination: "a", Direction: saga.Do, Worker: "w1", Limit: 1, Lease: time.Minute,
				Prepare: func(context.Context, Claimed, map[string]Response) Prepared {
					return Prepared{Outcome: tc.outcome, Reason: "because"}
				}})
			require.NoError(t, err)
			require.Empty(t, got.Claimed)
			require.Equal(t, 1, got.Settled)
			require.Equal(t, tc.saga, b.saga(1).State)
			require.Equal(t, tc.step, b.saga(1).state("a", "do"))
		})
	}
}

func TestCancel_BeforeDuringAndAfterCall(t *testing.T) {
	t.Parallel()
	cancel := func(b *testBundle, order string) {
		b.cancelBelow(order, 2)
		_, err := b.Compensations.Sweep(b.t.Context(), 0, 10)
		require.NoError(b.t, err)
	}
	t.Run("before", func(t *testing.T) {
		t.Parallel()
		b := setup(t, dest("a"))
		cancel(b, "o-1")
		b.read("a", event(1, "OrderCreated", "o-1", 1))
		require.Empty(t, b.claim("a"))
		require.Equal(t, "COMPENSATED", b.saga(1).State)
		require.Equal(t, []string{"SagaCompensated"}, b.published())
	})
	t.Run("during", func(t *testing.T) {
		t.Parallel()
		b := setup(t, dest("a"), dest("b", "a"))
		b.read("a", event(1, "OrderCreated", "o-1", 1))
		b.read("b", event(1, "OrderCreated", "o-1", 1))
		inFlight := b.claim("a")
		cancel(b, "o-1")
		require.Equal(t, "COMPENSATING", b.saga(1).State)
		require.NoError(t, b.finish(inFlight[0], succeeded))
		b.do("a", saga.Result{Outcome: saga.OutcomeSucceeded})
		require.Equal(t, "COMPENSATED", b.saga(1).State)
		require.Equal(t, "ABANDONED", b.saga(1).state("b", "do"))
	})
	t.Run("after", func(t *testing.T) {
		t.Parallel()
		b := setup(t, dest("a"))
		b.read("a", event(1, "OrderCreated", "o-1", 1))
		b.do("a", succeeded)
		cancel(b, "o-1")
		cancel(b, "o-1")
		b.do("a", saga.Result{Outcome: saga.OutcomeSucceeded})
		require.Equal(t, "COMPENSATED", b.saga(1).State)
		require.Empty(t, b.claim("a"))
	})
}

func TestG09_FlagsUnconsumedEvent(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"), dest("b"))
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	b.do("a", succeeded)
	_, err := b.pool.Exec(t.Context(), "UPDATE ebb.steps SET expect_by = clock_timestamp() - interval '1 second' WHERE expect_by IS NOT NULL")
	require.NoError(t, err)
	got, err := b.Compensations.Sweep(t.Context(), time.Minute, 10)
	require.NoError(t, err)
	require.Equal(t, SweepResult{Overdue: 1}, got)
	require.Contains(t, b.saga(1).Attention, "b has not consumed")
	b.read("b", event(1, "OrderCreated", "o-1", 1))
	require.Empty(t, b.saga(1).Attention)
	b.do("b", succeeded)
	require.Equal(t, "COMPLETED", b.saga(1).State)
	require.Equal(t, []string{"StepSucceeded", "SagaParked", "SagaResumed", "StepSucceeded", "SagaCompleted"}, b.published())
}

func TestRetry_PinsUnsentStepToLatestVersion(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	_, err := b.Steps.Claim(t.Context(), ClaimRequest{Destination: "a", Direction: saga.Do, Worker: "w1", Limit: 1, Lease: time.Minute,
		Prepare: func(context.Context, Claimed, map[string]Response) Prepared {
			return Prepared{Outcome: saga.OutcomeParked, Reason: "bad template"}
		}})
	require.NoError(t, err)
	v2 := dest("a")
	v2.Hash = "a-v2"
	_, err = b.replace(t.Context(), []Destination{v2})
	require.NoError(t, err)
	by := Action{Who: "ops", Reason: "template fixed"}
	require.ErrorIs(t, b.Retry(t.Context(), eventID(1), "a", saga.Do, Action{}), ErrNoReason)
	require.ErrorIs(t, b.Retry(t.Context(), eventID(7), "a", saga.Do, by), ErrNoSaga)
	require.NoError(t, b.Retry(t.Context(), eventID(1), "a", saga.Do, by))
	got := b.do("a", succeeded)
	require.Equal(t, 2, got.SpecVersion)
	require.ErrorIs(t, b.Retry(t.Context(), eventID(1), "a", saga.Do, by), saga.ErrNotParked)
	var actions int
	require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT count(*) FROM ebb.operator_actions").Scan(&actions))
	require.Equal(t, 1, actions)
}

func TestRegister_Versions(t *testing.T) {
	t.Parallel()
	b := setup(t)
	_, err := b.replace(t.Context(), []Destination{dest("n").on("OrderStatusUpdated")})
	require.ErrorIs(t, err, ErrEmptyPlan)
	changes, err := b.replace(t.Context(), []Destination{dest("a"), dest("z")})
	require.NoError(t, err)
	require.Equal(t, []Change{{"a", Added, 1}, {"z", Added, 1}}, changes)
	changed := dest("a")
	changed.Hash = "other"
	changes, err = b.replace(t.Context(), []Destination{changed, dest("b")})
	require.NoError(t, err)
	require.Equal(t, []Change{{"a", Changed, 2}, {"b", Added, 1}, {"z", Removed, 2}}, changes)
	first := b.versionOf("a", 1).AppliedAt
	second := b.versionOf("a", 2).AppliedAt
	for at, want := range map[time.Time]string{
		first.Add(-1): "", first: "a1 z1", second.Add(-1): "a1 z1", second.Add(time.Hour): "a2 b1", {}: "a2 b1",
	} {
		got := ""
		for _, p := range b.catalog.plan(&Event{Type: "OrderCreated", Aggregate: Key{Type: "order"}, CreatedAt: at}) {
			got += fmt.Sprintf(" %s%d", p.Dest, p.SpecVersion)
		}
		require.Equal(t, want, trim(got), "plan of an event of %s", at)
	}
	changes, err = b.replace(t.Context(), []Destination{changed, dest("b")})
	require.NoError(t, err)
	require.Empty(t, changes)
}

func trim(s string) string {
	if s == "" {
		return s
	}
	return s[1:]
}

// blockingEncoder blocks the first transaction that publishes an event, between its load and write
// phases.
type blockingEncoder struct {
	typeEncoder
	entered      atomic.Bool
	held, resume chan struct{}
}

func (h *blockingEncoder) Encode(ctx context.Context, v schemas.Event) ([]byte, error) {
	if !h.entered.Swap(true) {
		close(h.held)
		<-h.resume
	}
	return h.typeEncoder.Encode(ctx, v)
}

// Concurrent results for one saga must be serialized. If each saw the other's step as still in
// flight, the saga would never finish.
func TestRecord_SerializesOnAggregateLock(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"), dest("b"))
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	b.read("b", event(1, "OrderCreated", "o-1", 1))
	claims := append(b.claim("a"), b.claim("b")...)
	require.Len(t, claims, 2)
	h := &blockingEncoder{held: make(chan struct{}), resume: make(chan struct{})}
	resume := sync.OnceFunc(func() { close(h.resume) })
	defer resume()
	var err error
	b.Store, err = Open(Config{Env: testkit.Env(b.pool), Encoder: h})
	require.NoError(t, err)
	results := make(chan error, 2)
	record := func(c Claimed) {
		_, err := b.Steps.Record(t.Context(), []AttemptResult{success(c)})
		results <- err
	}
	go record(claims[0])
	testkit.Receive(t, h.held, "the first result")
	go record(claims[1])
	testkit.Eventually(t, func() (bool, string) {
		require.Empty(t, results, "the second result does not wait for the first")
		waits := b.texts(`SELECT pid::text FROM pg_locks WHERE locktype = 'advisory' AND NOT granted
	AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`)
		return len(waits) == 1, "the second result has not requested the lock"
	})
	resume()
	for range claims {
		require.NoError(t, testkit.Receive(t, results, "the results"))
	}
	require.Equal(t, "COMPLETED", b.saga(1).State)
}

// Results for many sagas and destinations are recorded concurrently, each in its own transaction.
func TestRecord_Concurrent(t *testing.T) {
	t.Parallel()
	const orders = 25
	b := setup(t, dest("a"), dest("b"), dest("c"), dest("d"))
	var claims []Claimed
	for _, d := range []string{"a", "b", "c", "d"} {
		for n := range orders {
			b.read(d, event(n+1, "OrderCreated", fmt.Sprint("o-", n+1), 1))
		}
		claims = append(claims, b.claim(d)...)
	}
	require.Len(t, claims, 4*orders)
	errs := make([]error, len(claims))
	testkit.Concurrently(t, len(claims), func(i int) { _, errs[i] = b.Steps.Record(t.Context(), []AttemptResult{success(claims[i])}) })
	require.NoError(t, errors.Join(errs...))
	for n := range orders {
		require.Equal(t, "COMPLETED", b.saga(n+1).State)
	}
	open, parked, err := b.Views.Unfinished(t.Context())
	require.NoError(t, err)
	require.Zero(t, open+parked)
}

func TestIngest_ClaimsDueSteps(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"), dest("b", "a"))
	ingest := func(d string, limit int, n ...int) IngestResult {
		var records []Record
		for _, i := range n {
			records = append(records,
				Record{Position: Position{"orders", 0, b.offset.Add(1)}, Event: event(i, "OrderCreated", fmt.Sprint("o-", i), 1)})
		}
		got, err := b.Inbox.Ingest(t.Context(), Poll{Reader: reader(d), Records: records, Claim: ClaimRequest{
			Destination: d, Worker: "w1", Limit: limit, Lease: time.Minute,
			Prepare: func(_ context.Context, c Claimed, _ map[string]Response) Prepared {
				if c.Aggregate.ID == "o-2" {
					return Prepared{Outcome: saga.OutcomeSkipped, Reason: "no need"}
				}
				return Prepared{Content: c.EventBody}
			},
		}})
		require.NoError(t, err)
		return got[0]
	}
	got := ingest("a", 2, 1, 2, 3, 4)
	require.Len(t, got.Claimed, 2, "claims up to the limit")
	require.Equal(t, "SKIPPED", b.saga(2).state("a", "do"), "a step that needs no call is settled at once")
	require.Equal(t, `{"orderId":"o-1"}`, string(got.Claimed[0].Content))
	require.Empty(t, ingest("b", 10, 1, 2, 3, 4).Claimed, "b comes after a, and loads its response when it is claimed")
	require.Empty(t, ingest("a", 10, 1).Claimed, "redelivery claims nothing")
	require.Len(t, b.claim("a"), 1, "the rest is left to Claim")
	for _, c := range got.Claimed {
		require.NoError(t, b.finish(c, succeeded))
	}
	require.Len(t, b.claim("b"), 3)
}

func TestEventIDs_OrderedByDatabaseTime(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	b.do("a", succeeded)
	var right int
	require.NoError(t, b.pool.QueryRow(t.Context(), `SELECT count(*) FROM ebb.outbox o, ebb.sagas s
WHERE abs(('x' || replace(left(o.id::text, 13), '-', ''))::bit(48)::bigint - extract(epoch FROM s.updated_at) * 1000) < 60000
	AND substring(o.id::text, 15, 1) = '7' AND substring(o.id::text, 20, 1) IN ('8', '9', 'a', 'b')`).Scan(&right))
	require.Equal(t, 3, right, "two events and the journal entry of the destination")
	require.Equal(t, []string{"StepSucceeded", "SagaCompleted"}, b.published(), "ordered by ID")
}

// failingEncoder fails for one type of event.
type failingEncoder struct {
	typeEncoder
	fails string
}

func (b *failingEncoder) Encode(ctx context.Context, v schemas.Event) ([]byte, error) {
	if v.EventType() == b.fails {
		return nil, errors.New("cannot encode " + b.fails)
	}
	return b.typeEncoder.Encode(ctx, v)
}

// A transition commits atomically with its events (G1) and, on success, its undo request (G6).
func TestG06_CommitsUndoAndEventsAtomically(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	encoder := &failingEncoder{fails: schemas.EventSagaCompleted}
	var err error
	b.Store, err = Open(Config{Env: testkit.Env(b.pool), Encoder: encoder})
	require.NoError(t, err)
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	got := b.claim("a")
	success := []AttemptResult{{Claimed: got[0], Worker: "w1", Result: succeeded, Undo: []byte("undo a")}}
	kept := func() (undo, calls int) {
		require.NoError(t,
			b.pool.QueryRow(t.Context(), `SELECT (SELECT count(*) FROM ebb.requests WHERE direction = 'undo' AND content = 'undo a'),
	(SELECT count(*) FROM ebb.calls)`).Scan(&undo, &calls))
		return undo, calls
	}

	_, err = b.Steps.Record(t.Context(), success)
	require.ErrorContains(t, err, "cannot encode")
	undo, calls := kept()
	require.Zero(t, undo+calls)
	require.Empty(t, b.published())
	require.Equal(t, "CALLING", b.saga(1).state("a", "do"))

	encoder.fails = ""
	_, err = b.Steps.Record(t.Context(), success)
	require.NoError(t, err)
	undo, calls = kept()
	require.Equal(t, 1, undo)
	require.Equal(t, 1, calls)
	require.Equal(t, []string{"StepSucceeded", "SagaCompleted"}, b.published())
}

func TestCompensate_FreshRequestWaitsForSaga(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	ask := func(fresh bool, offset int64) error {
		return b.Compensations.Compensate(t.Context(), Reader{Name: "ebb.compensator"}, []Signal{
			{Position: Position{"comp", 0, offset}, Begin: &Begin{Saga: eventID(1), Fresh: fresh}},
		})
	}
	require.ErrorIs(t, ask(true, 0), ErrNotVisible)
	offsets, err := b.Inbox.Offsets(t.Context(), "ebb.compensator")
	require.NoError(t, err)
	require.Empty(t, offsets, "the offset does not advance")
	require.NoError(t, ask(false, 0), "an old request for a missing saga is skipped")
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	require.NoError(t, ask(true, 1))
}

func TestIngest_BatchesConsumers(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"), dest("b", "a"))
	var records []Record
	for n := 1; n <= 3; n++ {
		records = append(records,
			Record{Position: Position{"orders", 0, b.offset.Add(1)}, Event: event(n, "OrderCreated", fmt.Sprint("o-", n), 1)})
	}
	poll := func(d string) Poll {
		return Poll{Reader: reader(d), Records: records, Claim: ClaimRequest{
			Destination: d, Worker: "w1", Limit: 10, Lease: time.Minute,
			Prepare: func(_ context.Context, c Claimed, _ map[string]Response) Prepared {
				return Prepared{Content: []byte("call " + c.Dest)}
			},
		}}
	}
	got, err := b.Inbox.Ingest(t.Context(), poll("b"), poll("a"))
	require.NoError(t, err)
	require.Equal(t, 3, got[0].Events)
	require.Empty(t, got[0].Claimed)
	require.Len(t, got[1].Claimed, 3)
	for _, d := range []string{"a", "b"} {
		offsets, err := b.Inbox.Offsets(t.Context(), "ebb."+d)
		require.NoError(t, err)
		require.Equal(t, int64(4), offsets[topics.TopicPartition{Topic: "orders"}].Next)
	}
	require.Equal(t, "WAITING", b.saga(1).state("b", "do"))
}
