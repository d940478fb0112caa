package sagastore

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// fakeReserver offers the given number of slots at each destination, and records which requests
// were rendered.
type fakeReserver struct {
	slots     int
	rendered  []Claimed
	responses []map[string]Response
	result    Prepared
}

func (o *fakeReserver) reserve(dest string, n int) ClaimRequest {
	return ClaimRequest{
		Destination: dest, Direction: saga.Do, Worker: "w2", Limit: min(n, o.slots), Lease: time.Minute,
		Prepare: func(_ context.Context, c Claimed, responses map[string]Response) Prepared {
			o.rendered = append(o.rendered, c)
			o.responses = append(o.responses, responses)
			if o.result.Outcome != 0 {
				return o.result
			}
			return Prepared{Content: []byte("call " + c.Dest)}
		},
	}
}

func success(c Claimed) AttemptResult {
	return AttemptResult{Claimed: c, Worker: "w1", Result: succeeded, Undo: []byte("undo " + c.Dest),
		Exchange: Exchange{Sent: true, Status: 200, Body: []byte("response of " + c.Dest), Started: time.Now()}}
}

func (b *testBundle) recordAndClaim(o *fakeReserver, members ...AttemptResult) []Claimed {
	b.t.Helper()
	got, err := b.Steps.RecordAndClaimNext(b.t.Context(), members, o.reserve)
	require.NoError(b.t, err)
	for _, err := range got.Errs {
		require.NoError(b.t, err)
	}
	return got.Claimed
}

func chained(t *testing.T) *testBundle {
	t.Helper()
	b := setup(t, dest("a"), dest("b"), dest("c", "a"), dest("d", "b", "c"))
	for _, name := range []string{"a", "b", "c", "d"} {
		b.read(name, event(1, "OrderCreated", "7", 1))
	}
	return b
}

func TestG03_RecordClaimsUnblockedSteps(t *testing.T) {
	t.Parallel()
	b := chained(t)
	o := &fakeReserver{slots: 1}
	require.Empty(t, b.recordAndClaim(o, success(b.claim("b")[0])), "d waits for c as well")
	c := b.recordAndClaim(o, success(b.claim("a")[0]))
	require.Len(t, c, 1)
	require.Equal(t, "c", c[0].Dest)
	require.Equal(t, "CALLING", b.saga(1).state("c", "do"))
	require.Empty(t, b.claim("c"), "already claimed")
	d := b.recordAndClaim(o, success(c[0]))
	require.Len(t, d, 1)
	require.Equal(t, "call d", string(d[0].Content))
	want := map[string]Response{"b": {Status: 200, Body: []byte("response of b")}, "c": {Status: 200, Body: []byte("response of c")}}
	require.Equal(t, want, o.responses[1])

	// The result matches Claim's, and the request is stored before it can be sent.
	var stored string
	require.NoError(t, b.pool.QueryRow(t.Context(), `SELECT convert_from(content, 'UTF8') FROM ebb.requests
		WHERE saga_id = $1 AND destination = 'd' AND direction = 'do'`, eventID(1).String()).Scan(&stored))
	require.Equal(t, "call d", stored)
	require.Empty(t, b.recordAndClaim(o, success(d[0])))
	require.Equal(t, "COMPLETED", b.saga(1).State)
}

func TestRecordAndClaimNext_MatchesClaim(t *testing.T) {
	t.Parallel()
	b := chained(t)
	for _, name := range []string{"a", "b", "c", "d"} {
		b.read(name, event(2, "OrderCreated", "8", 1))
	}
	o := &fakeReserver{slots: 1}
	for _, m := range b.claim("b") {
		require.NoError(t, b.finish(m, succeeded))
	}
	starts := b.claim("a")
	require.Len(t, b.recordAndClaim(o, success(starts[0])), 1)
	require.NoError(t, b.finish(starts[1], succeeded))
	var byClaim []Claimed
	var responses map[string]Response
	_, err := b.Steps.Claim(t.Context(), ClaimRequest{
		Destination: "c", Direction: saga.Do, Worker: "w", Limit: 1, Lease: time.Minute,
		Prepare: func(_ context.Context, c Claimed, of map[string]Response) Prepared {
			byClaim = append(byClaim, c)
			responses = of
			return Prepared{Content: []byte("call c")}
		},
	})
	require.NoError(t, err)
	require.Len(t, byClaim, 1)
	want := byClaim[0]
	got := o.rendered[0]
	// c depends only on a, but Claim also loads b's response.
	delete(responses, "b")
	require.Equal(t, responses, o.responses[0])
	require.Equal(t, starts[0].Saga, got.Saga)
	require.Equal(t, starts[1].Saga, want.Saga)
	want.Saga = got.Saga
	want.Aggregate = got.Aggregate
	want.EventBody = got.EventBody
	want.EventTime = got.EventTime
	want.SinceSent = got.SinceSent
	want.Key = b.keySecret.Load().Key(got.Saga, "c", saga.Do, 1)
	want.UndoKey = b.keySecret.Load().Key(got.Saga, "c", saga.Undo, 1)
	require.Equal(t, want, got)
}

func TestRecordAndClaimNext_SkipsStepOnCacheMiss(t *testing.T) {
	t.Parallel()
	b := chained(t)
	o := &fakeReserver{slots: 1}
	require.NoError(t, b.finish(b.claim("b")[0], succeeded)) // by another process
	c := b.recordAndClaim(o, success(b.claim("a")[0]))
	require.Empty(t, b.recordAndClaim(o, success(c[0])), "b's response is not cached")
	require.Equal(t, "READY", b.saga(1).state("d", "do"))
	require.Len(t, b.claim("d"), 1)
}

func TestRecordAndClaimNext_NoSlots(t *testing.T) {
	t.Parallel()
	b := chained(t)
	require.Empty(t, b.recordAndClaim(&fakeReserver{}, success(b.claim("a")[0])))
	require.Len(t, b.claim("c"), 1)
}

func TestRecordAndClaimNext_BatchesResultsOfOneSaga(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"), dest("b"), dest("c", "a", "b"))
	for _, name := range []string{"a", "b", "c"} {
		b.read(name, event(1, "OrderCreated", "7", 1))
	}
	o := &fakeReserver{slots: 5}
	got := b.recordAndClaim(o, success(b.claim("a")[0]), success(b.claim("b")[0]))
	require.Len(t, got, 1, "c is claimed once")
	require.Len(t, o.responses[0], 2)
	s := b.saga(1)
	require.Equal(t, []string{"SUCCEEDED", "SUCCEEDED", "CALLING"}, []string{s.state("a", "do"), s.state("b", "do"), s.state("c", "do")})
	require.Equal(t, []string{"StepSucceeded", "StepSucceeded"}, b.published())
}

func TestRecordAndClaimNext_ResolvesSkippedStep(t *testing.T) {
	t.Parallel()
	b := chained(t)
	o := &fakeReserver{slots: 1, result: Prepared{Outcome: saga.OutcomeSkipped, Reason: "not for this order"}}
	require.Empty(t, b.recordAndClaim(o, success(b.claim("a")[0])))
	require.Equal(t, "SKIPPED", b.saga(1).state("c", "do"))
	require.Len(t, b.claim("b"), 1)
}

func TestG08_RecordClaimsNextEvent(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a").on("OrderCreated", "OrderStatusUpdated"))
	for n := 1; n <= 3; n++ {
		b.read("a", event(n, "OrderStatusUpdated", "7", int64(n)))
	}
	o := &fakeReserver{slots: 9}
	second := b.recordAndClaim(o, success(b.claim("a")[0]))
	require.Len(t, second, 1, "events are claimed one at a time, in order")
	require.Equal(t, eventID(2), second[0].Saga)
	require.JSONEq(t, `{"orderId":"7"}`, string(o.rendered[0].EventBody))
	require.Equal(t, "WAITING", b.saga(3).state("a", "do"))
	third := b.recordAndClaim(o, success(second[0]))
	require.Equal(t, eventID(3), third[0].Saga)
}

func TestRecentCache_EvictsByCountAndSize(t *testing.T) {
	t.Parallel()
	r := newRecent[responseKey, Response]()
	key := func(n int) responseKey { return responseKey{saga: eventID(n), dest: "a"} }
	for i := range maxRecent + 3 {
		r.add(map[responseKey]Response{key(i): {Body: []byte("x")}})
	}
	_, ok := r.find(key(2))
	require.False(t, ok)
	_, ok = r.find(key(3))
	require.True(t, ok)
	require.Len(t, r.order, maxRecent)
	big := make([]byte, maxRecentLength)
	for i := range maxRecentBytes/maxRecentLength + 1 {
		r.add(map[responseKey]Response{key(100_000 + i): {Body: big}})
	}
	require.LessOrEqual(t, r.bytes, maxRecentBytes)
	require.Len(t, r.known, len(r.order))
	r.add(map[responseKey]Response{key(-1): {Body: append(big, 'x')}})
	_, ok = r.find(key(-1))
	require.False(t, ok)
}
