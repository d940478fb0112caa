package console_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/outcomes"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

const bookingOutcomes = "/api/aggregates/booking/1"

// checkout is a console whose only destination is pay, and whose only aggregate is booking 1.
type checkout struct {
	fixture
	events int64
}

func newCheckout(t *testing.T) *checkout {
	t.Helper()
	b := withoutSources(t, keyring.Keyring{})
	b.registerSource("booking", "created_by: placed\nunique_by: {placed: $.attempt}\n")
	b.registerFile(callbackFile)
	return &checkout{fixture: b}
}

// place stores a create event.
func (c *checkout) place(eventID, attempt string) {
	c.Helper()
	c.events++
	id, err := uuid.Parse(eventID)
	if err != nil {
		id = uuid.New()
	}
	_, err = c.sagas.Inbox.Ingest(c.Context(), sagastore.Poll{
		Reader: sagastore.Reader{Name: "ebb.pay", Destination: "pay"},
		Records: []sagastore.Record{{Position: sagastore.Position{Topic: bookingTopic, Offset: c.events}, Event: &sagastore.Event{
			ID: saga.ID(id), PublishedID: eventID, Type: "placed", Aggregate: sagastore.Key{Type: "booking", ID: "1"}, Version: c.events,
			Body: fmt.Appendf(nil, `{"attempt":%q}`, attempt), CreatedAt: time.Now(),
		}}},
	})
	require.NoError(c, err)
}

// answer answers the one due call, and starts the compensation that it may cause.
func (c *checkout) answer(outcome saga.Outcome) sagastore.Claimed {
	c.Helper()
	got, err := c.sagas.Steps.Claim(c.Context(), sagastore.ClaimRequest{
		Destination: "pay", Direction: saga.Do, Worker: "w", Limit: 2, Lease: time.Minute,
		Prepare: func(context.Context, sagastore.Claimed, map[string]sagastore.Response) sagastore.Prepared {
			return sagastore.Prepared{Content: []byte(`["POST","","/payments",null,{}]`)}
		},
	})
	require.NoError(c, err)
	require.Len(c, got.Claimed, 1)
	_, err = c.sagas.Steps.Record(c.Context(), []sagastore.AttemptResult{{
		Claimed: got.Claimed[0], Worker: "w",
		Result: saga.Result{
			Outcome: outcome, Reason: "the API says so", UndoMode: saga.UndoNone,
			Callback: outcome == saga.OutcomePending, InDoubt: outcome == saga.OutcomeUnknown,
		},
		Exchange: sagastore.Exchange{Sent: true, Status: http.StatusOK, Body: []byte(`{"id":"psp-1"}`)},
	}})
	require.NoError(c, err)
	_, err = c.sagas.Compensations.Sweep(c.Context(), 0, 10)
	require.NoError(c, err)
	return got.Claimed[0]
}

// startWaiting requests the outcome of an event, and returns once the request is waiting.
func (c *checkout) startWaiting(ctx context.Context, eventID string) <-chan response {
	c.Helper()
	done := make(chan response, 1)
	user := signin.User{Name: "shop", Role: signin.Outcomes, Sources: []string{"booking"}}
	r := httptest.NewRequestWithContext(signin.WithUser(ctx, user), "GET", bookingOutcomes+"?wait=30s&eventId="+eventID, nil)
	go func() {
		w := httptest.NewRecorder()
		c.console.ServeHTTP(w, r)
		done <- response{w.Code, w.Header(), w.Body.String()}
	}()
	c.requireStillWaiting()
	return done
}

// requireStillWaiting returns once one request has looked at the current state, and has gone on waiting.
func (c *checkout) requireStillWaiting() {
	c.Helper()
	const queries = 15 // more than it takes to answer
	before := c.console.Pool.Stat().AcquireCount()
	testkit.Eventually(c, func() (bool, string) {
		return c.console.Pool.Stat().AcquireCount() > before+queries && c.console.Waiting() == 1, "no request is waiting"
	})
}

// outcomeIn returns the one outcome in a response.
func outcomeIn(t *testing.T, r response) outcomes.Outcome {
	t.Helper()
	require.Equal(t, http.StatusOK, r.status, r.text)
	var body struct{ Outcomes []outcomes.Outcome }
	require.NoError(t, json.Unmarshal([]byte(r.text), &body))
	require.Len(t, body.Outcomes, 1)
	return body.Outcomes[0]
}

// receive returns the outcome with which a request has ended its wait.
func (c *checkout) receive(done <-chan response) outcomes.Outcome {
	c.Helper()
	before := c.console.Pool.Stat().AcquireCount()
	r := testkit.Receive(c, done, "the response")
	require.Less(c, c.console.Pool.Stat().AcquireCount()-before, int64(40), "the request kept polling until its time was up")
	return outcomeIn(c.T, r)
}

func TestWait_EndsWithEachKindOfOutcome(t *testing.T) {
	t.Parallel()
	for result, want := range map[saga.Outcome]string{
		saga.OutcomeSucceeded: "COMPLETED SUCCEEDED",
		saga.OutcomeRejected:  "COMPENSATED REJECTED",
		saga.OutcomePending:   "RUNNING PENDING",
		saga.OutcomeParked:    "RUNNING PARKED",
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			c := newCheckout(t)
			done := c.startWaiting(t.Context(), "7") // before Ebb has the event
			c.place("7", "a")
			c.requireStillWaiting()
			c.answer(result)
			got := c.receive(done)
			require.Equal(t, want, got.State+" "+got.Results["pay"].State)
		})
	}
}

func TestWait_EndsWhenCallIsGivenUp(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	id := uuid.New()
	c.place(id.String(), "a")
	done := c.startWaiting(t.Context(), id.String())
	require.NoError(t, c.sagas.Operator.Skip(t.Context(), saga.ID(id), "pay", saga.Do, sagastore.Action{Who: "kim", Reason: "written off"}))
	got := c.receive(done)
	require.Equal(t, saga.PartiallyCompleted, got.State)
	require.Equal(t, []string{"pay"}, got.GivenUp)
}

func TestWait_IgnoresEarlierAttempt(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.place("7", "a")
	c.answer(saga.OutcomeRejected)
	done := c.startWaiting(t.Context(), "8")
	c.place("8", "b")
	c.answer(saga.OutcomeSucceeded)
	got := c.receive(done)
	require.Equal(t, "8 COMPLETED", got.EventID+" "+got.State)
	require.Equal(t, "COMPENSATED", outcomeIn(t, c.get(bookingOutcomes+"?eventId=7")).State)
}

func TestWait_IgnoresOutcomeThatNoLongerHolds(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.registerFile(strings.Replace(callbackFile, "idempotent: true", "idempotent: false", 1)) // so a lost response parks
	c.place("7", "a")
	parked := c.answer(saga.OutcomeUnknown)
	byKim := sagastore.Action{Who: "kim", Reason: "checked"}
	require.NoError(t, c.sagas.Operator.ResolveNotHappened(t.Context(), parked.Saga, "pay", saga.Do, byKim))
	done := c.startWaiting(t.Context(), "7")
	c.answer(saga.OutcomeSucceeded)
	require.Equal(t, "COMPLETED", c.receive(done).State)
}

func TestWait_NamesOriginalOfRepeat(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.place("7", "a")
	c.answer(saga.OutcomeSucceeded)
	c.place("8", "a")
	for _, query := range []string{"?eventId=8", "?eventId=8&wait=30s"} {
		got := c.get(bookingOutcomes + query)
		require.Equal(t, http.StatusConflict, got.status)
		require.Contains(t, got.text, `"repeatOf":"7"`)
	}
}

func TestWait_ReturnsCurrentStateWhenTimeIsUp(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	id := uuid.NewString()
	require.Equal(t, http.StatusNotFound, c.get(bookingOutcomes+"?wait=1ms&eventId="+id).status)
	c.place(id, "a")
	got := outcomeIn(t, c.get(bookingOutcomes+"?wait=1ms&eventId="+strings.ToUpper(id)))
	require.Equal(t, "RUNNING", got.State)
	require.Zero(t, got.Revision)
	require.Equal(t, http.StatusNotFound, c.get("/api/aggregates/booking/2?wait=1ms&eventId="+id).status, "it belongs to booking 1")
}

func TestWait_RejectsInvalidParameters(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	for query, want := range map[string]string{
		"wait=10s":                  "requires eventId",
		"eventId=7&wait=10":         "such as 10s",
		"eventId=7&wait=31s":        "at most 30s",
		"eventId=7&wait=0s":         "more than 0s",
		"eventId=7&wait=-1s":        "more than 0s",
		"eventId=7&wait=":           "must not be empty",
		"eventId=":                  "must not be empty",
		"event=7&wait=1s":           "unknown field",
		"eventId=7&wait=1s&wait=2s": "repeated field",
	} {
		got := c.get(bookingOutcomes + "?" + query)
		require.Equal(t, http.StatusBadRequest, got.status, query)
		require.Contains(t, got.text, want)
	}
	require.Equal(t, http.StatusForbidden, c.sendScoped("guest", "GET", bookingOutcomes+"?eventId=7&wait=30s").status)
}

func TestWait_LimitsRequestsAndReleasesThoseThatDisconnect(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.console.LimitWaiting(1)
	ctx, disconnect := context.WithCancel(t.Context())
	defer disconnect()
	done := c.startWaiting(ctx, "7")
	testkit.Eventually(t, func() (bool, string) {
		return c.console.Pool.Stat().AcquiredConns() == 0, "the request holds a connection"
	})
	require.Equal(t, http.StatusTooManyRequests, c.get(bookingOutcomes+"?eventId=8&wait=1ms").status)
	require.Equal(t, http.StatusNotFound, c.get(bookingOutcomes+"?eventId=8").status)

	disconnect()
	require.Empty(t, testkit.Receive(t, done, "the end of the request").text)
	require.Equal(t, http.StatusNotFound, c.get(bookingOutcomes+"?eventId=8&wait=1ms").status)
}

func TestWait_LeavesConnectionsToOperators(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	// Every poll hangs on this lock, as it would on an overloaded server.
	lock, err := c.pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { require.NoError(t, lock.Rollback(t.Context())) }()
	_, err = lock.Exec(t.Context(), "SET LOCAL idle_in_transaction_session_timeout = 0; LOCK ebb.events")
	require.NoError(t, err)

	const waiting = 50
	var services sync.WaitGroup
	t.Cleanup(services.Wait)
	for range waiting {
		services.Go(func() { c.sendScoped("booking", "GET", bookingOutcomes+"?eventId=7&wait=30s") })
	}
	testkit.Eventually(t, func() (bool, string) { return c.console.Waiting() == waiting, "some requests are not waiting" })
	require.Equal(t, http.StatusOK, c.get("/api/operations").status)
	require.Equal(t, waiting, c.console.Waiting(), "the operator was served only after the requests had given up")
}

func TestWait_AnswersWhenServerShutsDown(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.place("7", "a")
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	asViewer := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.console.ServeHTTP(w, r.WithContext(signin.WithUser(r.Context(), signin.User{Role: signin.Viewer})))
	})
	ctx, shutDown := context.WithCancel(t.Context())
	defer shutDown()
	served := make(chan error, 1)
	const grace = 20 * time.Second // ends before the wait, and then closes the connection
	go func() { served <- lifecycle.Serve(ctx, ln, asViewer, grace) }()
	status := make(chan string, 1)
	go func() {
		got, err := http.Get("http://" + ln.Addr().String() + bookingOutcomes + "?eventId=7&wait=30s")
		if err != nil {
			status <- err.Error()
			return
		}
		defer got.Body.Close()
		status <- got.Status
	}()
	c.requireStillWaiting()

	shutDown()
	require.Equal(t, "200 OK", testkit.Receive(t, status, "the response"))
	require.NoError(t, testkit.Receive(t, served, "the end of the server"))
}
