package fakeapi

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// bank has an idempotent route for charges, and one for refunds that ignores keys. A response
// holds the number of the aggregate's effects.
type bank struct {
	API
	url     string
	ledger  Ledger
	results Results
}

func startBank(t *testing.T) *bank {
	b := &bank{}
	book := func(r Request) Response {
		b.ledger.Add(r.Aggregate, r.Segment(0))
		return JSON(201, fmt.Sprint(len(b.ledger.Effects(r.Aggregate))))
	}
	b.Handler = Routes{"POST /charge": b.results.Idempotent(book), "POST /refund/*": book}.Serve
	b.RecordCalls = true
	b.url = b.Start(t)
	return b
}

// post returns the status and the body of the response, or "lost".
func (b *bank) post(target, aggregate, key string) string {
	r, _ := http.NewRequest(http.MethodPost, b.url+target, strings.NewReader("{}"))
	r.Header = http.Header{"X-Aggregate-Id": {aggregate}, "Idempotency-Key": {key}}
	r.Close = true // the client would repeat a request that fails on a reused connection
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return "lost"
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return fmt.Sprint(response.StatusCode, " ", string(body))
}

func TestLedger_ShowsEveryEffect(t *testing.T) {
	t.Parallel()
	b := startBank(t)
	b.post("/charge?v=2", "a", "1")
	b.post("/charge", "b", "2")
	b.post("/refund/1", "a", "3")
	b.post("/refund/1", "a", "3")
	require.Equal(t, "404 ", b.post("/refund/1/2", "a", "3"))
	require.True(t, b.ledger.Updated("a").After(b.ledger.Updated("b")))
	require.Equal(t, map[string][]string{"a": {"charge", "refund", "refund"}, "b": {"charge"}}, b.ledger.Accounts())
	require.Equal(t, 2, b.ledger.Count("a", "refund"))
	require.Len(t, b.Calls("a", ""), 4)
	require.Equal(t, 3, b.Calls("a", "")[3].Nth)
}

func TestResults_KeyTakesEffectOnce(t *testing.T) {
	t.Parallel()
	b := startBank(t)
	var callers sync.WaitGroup
	for range 20 {
		callers.Go(func() { b.post("/charge", "a", "1") })
	}
	callers.Wait()
	require.Equal(t, "201 2", b.post("/charge", "a", ""))
	require.Equal(t, "201 3", b.post("/charge", "a", ""))
	require.Equal(t, "201 1", b.post("/charge", "a", "1"))
	b.results.Forget("1")
	require.Equal(t, "201 4", b.post("/charge", "a", "1"))
}

func TestInject_LatestFaultAppliesUntilHealed(t *testing.T) {
	t.Parallel()
	b := startBank(t)
	b.Inject("a", "POST /charge", Respond(JSON(503, "{}")))
	b.InjectOnce("a", "POST /charge", LoseRequest)
	b.Inject("b", "POST /charge", LoseResponse)
	require.Equal(t, "lost", b.post("/charge", "a", "1"))
	require.Equal(t, "503 {}", b.post("/charge", "a", "1"))
	require.Equal(t, "201 1", b.post("/refund/1", "a", "2"))
	b.Heal("a")
	require.Equal(t, "201 2", b.post("/charge", "a", "1"))
	require.Equal(t, "lost", b.post("/charge", "b", "3"))
	require.Equal(t, []string{"charge"}, b.ledger.Effects("b"))
}

func TestHoldResponse_FollowsTheEffect(t *testing.T) {
	t.Parallel()
	b := startBank(t)
	release := make(chan struct{})
	b.Inject("a", "POST /charge", HoldResponse(release))
	b.Inject("b", "POST /charge", HoldResponse(make(chan struct{}))) // must not keep the test from finishing
	require.Equal(t, []string{"a POST /charge", "b POST /charge"}, b.Unapplied())
	responses := make(chan string, 1)
	go func() { responses <- b.post("/charge", "a", "1") }()
	go b.post("/charge", "b", "2")
	require.Eventually(t, func() bool { return len(b.Unapplied()) == 0 }, time.Minute, time.Millisecond)
	require.Len(t, b.ledger.Accounts(), 2)
	require.Equal(t, "201 1", b.post("/charge", "c", "3"))
	require.Empty(t, responses)
	close(release)
	require.Equal(t, "201 1", <-responses)
}

func TestOutcomes_KeepHighestRevision(t *testing.T) {
	t.Parallel()
	for acceptRepeats, want := range map[bool]string{false: "first", true: "repeat"} {
		outcomes := Outcomes{AcceptRepeats: acceptRepeats}
		require.True(t, outcomes.Receive("a", Outcome{Revision: 2, State: "first"}))
		require.Equal(t, acceptRepeats, outcomes.Receive("a", Outcome{Revision: 2, State: "repeat"}))
		require.False(t, outcomes.Receive("a", Outcome{Revision: 1, State: "late"}))
		require.Equal(t, want, outcomes.Latest("a").State)
	}
}

// recorder keeps the errors of a test instead of failing it.
type recorder struct {
	testing.TB
	errors chan string
}

func (r recorder) Errorf(format string, args ...any) { r.errors <- fmt.Sprintf(format, args...) }

func TestStart_ReportsMistakes(t *testing.T) {
	t.Parallel()
	errors := make(chan string, 2)
	t.Run("mistaken test", func(t *testing.T) {
		accept := func(Request) Response { return Response{} }
		b := &bank{}
		b.Handler = Routes{"POST /refund/*": accept, "POST /refund/all": accept}.Serve
		b.url = b.Start(recorder{t, errors})
		b.InjectOnce("b", "POST /charge", LoseRequest)
		require.Equal(t, "lost", b.post("/refund/all", "a", "1"))
	})
	require.Len(t, errors, 2)
	require.Contains(t, <-errors, "overlap")
	require.Contains(t, <-errors, `no request met the fault for aggregate "b" on POST /charge`)
}
