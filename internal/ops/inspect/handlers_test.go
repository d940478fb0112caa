package inspect_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

// freeLocks is a gocall.Locker whose keys are never taken.
type freeLocks struct{ gocall.Locker }

func (freeLocks) Acquire(string) (func(), error) { return func() {}, nil }

// handlerOutage returns the result of a Go handler's Do while its circuit breaker is open.
func (in incident) handlerOutage(call gocall.Call, do func() error) saga.Result {
	method := func(context.Context, gocall.Call) ([]byte, error) { return nil, do() }
	caller := gocall.Caller{Handler: gocall.Handler{Do: method}, Locks: freeLocks{}}
	call.Timeout = time.Hour
	result := caller.Do(in.Context(), call).Result
	result.Outage = true
	return result
}

func exhaustPool() error { return fmt.Errorf("acquire a connection: %w", context.DeadlineExceeded) }

func failWith503() error { return errors.New("status 503") }

func failWithCode() error { return consumers.WithCode("maintenance", failWith503()) }

func crash() error { panic("nil map") }

// The finding, the order's headline and the destination's health all tell the same story.
func TestHandlerFailures_ReadAsWhatTheyAre(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		do                       func() error
		sensitive                bool
		headline, detail, advice string
		health                   wording.Health
	}{
		"timeout": {
			do: exhaustPool, health: wording.Down, headline: "Handler timed out. The Go handler pay did not finish in time.",
			detail: "timed out or canceled: acquire a connection: context deadline exceeded", advice: "connection pool",
		},
		"timeout with redact": {
			do: exhaustPool, sensitive: true, health: wording.Down, headline: "Handler timed out. The Go handler pay did not finish in time.",
			detail: "timed out or canceled: *fmt.wrapError (message withheld by redact.body)", advice: "connection pool",
		},
		"panic": {
			do: crash, health: wording.Up, headline: "Handler panicked. The Go handler pay has a bug.",
			detail: "panic: nil map", advice: "fix the bug",
		},
		"error": {
			do: failWith503, health: wording.Down, headline: "API down. pay returned “status 503”.",
			detail: "status 503", advice: "wait for the destination",
		},
		"code": {
			do: failWithCode, health: wording.Down, headline: "API down. pay returned maintenance.",
			detail: "status 503", advice: "wait for the destination",
		},
		"code with redact": {
			do: failWithCode, sensitive: true, health: wording.Down, headline: "API down. pay returned maintenance.",
			detail: "*gocall.CodedError (message withheld by redact.body)", advice: "wait for the destination",
		},
		"Unavailable": {
			do:     func() error { return consumers.Unavailable(errors.New("connection refused")) },
			health: wording.Down, headline: "API down. pay returned “connection refused”.",
			detail: "connection refused", advice: "wait for the destination",
		},
		"RetryAfter": {
			do:     func() error { return consumers.RetryAfter(time.Minute, errors.New("slow down")) },
			health: wording.Slow, headline: "Retry requested. pay returned “slow down”.",
			detail: "slow down", advice: "wait for the destination",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in := newIncident(t)
			in.write("a", "placed")
			in.finishCall(in.handlerOutage(gocall.Call{Sensitive: tt.sensitive}, tt.do))

			work, err := inspect.ReadWork(t.Context(), in.StatusConfig)
			require.NoError(t, err)
			require.Len(t, work.Blocked, 1)
			require.Equal(t, tt.headline, work.Blocked[0].Headline.String())
			require.Equal(t, tt.detail, work.Blocked[0].Detail())
			require.Contains(t, work.Blocked[0].Fix.Note, tt.advice)
			require.Equal(t, []inspect.DestinationState{{Name: "pay", Health: tt.health, Waiting: 1}}, work.Destinations)

			why, err := inspect.WhySagas(t.Context(), in.StatusConfig, in.sagas("a"))
			require.NoError(t, err)
			require.Equal(t, tt.headline, why.Headline.String())
			require.Equal(t, tt.detail, why.Reason)
			require.Contains(t, why.Next.Note, tt.advice)
		})
	}
}

// rejectOrder places an order, whose charge a Go handler rejects with err.
func (in incident) rejectOrder(order string, err error) {
	in.write(order, "placed")
	result := in.handlerOutage(gocall.Call{}, func() error { return consumers.Reject(err) })
	result.Outage = false
	in.finishCall(result)
}

func TestHandlerErrors_AreGroupedOnlyByCode(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	const file = "{ destination: pay, on: [placed, changed], handler: go, on_rejected: park, %s }"
	in.Apply(flowtest.Files{"consumers/pay.yaml": fmt.Sprintf(file, "timeout: 5s")})
	for _, order := range []string{"a", "b", "c"} {
		in.rejectOrder(order, fmt.Errorf("no account for order %s", order))
		in.Wait(time.Second)
	}
	for _, order := range []string{"d", "e"} {
		in.rejectOrder(order, fmt.Errorf("order %s: %w", order, consumers.WithCode("no_funds", errors.New("top up"))))
	}

	require.ElementsMatch(t, []string{
		"3 Call rejected and still open. pay reported errors such as “no account for order a”.",
		"2 Call rejected and still open. pay reported no_funds.",
	}, in.problems())
	require.Len(t, in.list(inspect.Filter{Error: "handler_error"}), 3)
	require.Len(t, in.list(inspect.Filter{Error: "no_funds"}), 2)
	require.Equal(t, "pay reported “no account for order b”", in.sagas("b")[0].Headline.Clause())

	in.Apply(flowtest.Files{"consumers/pay.yaml": fmt.Sprintf(file, "redact: { body: [$.card] }")})
	require.Equal(t, "pay rejected the request", in.sagas("b")[0].Headline.Clause())
}

func TestHandlerErrors_AreQuotedWhilePausedUnlessRedacted(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	const file = "{ destination: pay, on: [placed, changed], handler: go, on_rejected: park, %s }"
	in.Apply(flowtest.Files{"consumers/pay.yaml": fmt.Sprintf(file, "timeout: 5s")})
	in.write("a", "placed")
	result := in.handlerOutage(gocall.Call{}, func() error { return consumers.Unavailable(errors.New("no route for card 4242")) })
	in.finishCall(result)
	require.NoError(t, in.Store.Operator.Pause(t.Context(), "pay", 0, by))
	require.Contains(t, in.report(), "before the pause, requests failed with “no route for card 4242”")

	in.Apply(flowtest.Files{"consumers/pay.yaml": fmt.Sprintf(file, "redact: { body: [$.card] }")})
	require.Contains(t, in.report(), "before the pause")
	require.NotContains(t, in.report(), "4242")
}

func TestHandlerErrors_StartAHoldWhateverTheirMessages(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.Apply(destinationFile("pay", "compensation_hold: { count: 3 }"))
	in.rejectOrder("a", errors.New("no account for order a"))
	in.rejectOrder("b", consumers.WithCode("no_funds", nil))
	in.rejectOrder("c", errors.New("no account for order c"))
	in.rejectOrder("d", errors.New("no account for order d"))

	held := in.findings()[0]
	require.Equal(t, inspect.DestinationHeld, held.Code)
	require.Equal(t, "pay reported errors such as “no account for order d”", held.Headline.Clause())
}

func (in incident) health() wording.Health {
	states, err := inspect.DestinationStates(in.Context(), in.StatusConfig)
	require.NoError(in, err)
	return states[0].Health
}

func TestHealth_OfAHandlerThatOnlyAsksForRetries(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.write("a", "placed")
	in.finishCall(in.handlerOutage(gocall.Call{}, func() error { return consumers.RetryAfter(time.Hour, failWith503()) }))
	require.Equal(t, wording.Slow, in.health())

	in.Wait(2 * time.Minute)
	require.Equal(t, wording.Down, in.health())

	in.Play("b", wording.Completed, event("placed", charge))
	in.Wait(2 * time.Minute)
	in.exec("UPDATE ebb.steps SET updated_at = statement_timestamp() WHERE outage") // its retry has failed too
	require.Equal(t, wording.Up, in.health(), "only one order fails")
}

func TestHealth_IsDownDespiteAnEarlierRateLimit(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	for i, status := range []int{429, 503} {
		in.write(fmt.Sprint(i), "placed")
		in.finishCall(saga.Result{Outcome: saga.OutcomeRetry, Code: saga.ReasonHTTPStatus, Status: status, RetryAfter: time.Hour, Outage: true})
		in.Wait(time.Second)
	}
	require.Equal(t, wording.Down, in.health())
}

func TestHandlerFailures_OfARefund(t *testing.T) {
	t.Parallel()
	refuse := func() error { return consumers.Reject(errors.New("merchant balance too low")) }
	for name, tt := range map[string]struct {
		undo      func() error
		sensitive bool
		headline  string
	}{
		"rejection":             {undo: refuse, headline: "Refund blocked. pay reported “merchant balance too low”."},
		"rejection with redact": {undo: refuse, sensitive: true, headline: "Refund blocked. pay rejected the request."},
		"panic":                 {undo: crash, headline: "Handler panicked. The Go handler pay has a bug."},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in := newIncident(t)
			in.Play("a", wording.Waiting, event("placed", charge), event("canceled", call("pay", "undo", 429, "")))
			in.Wait(90 * time.Minute)

			method := func(context.Context, gocall.Call) ([]byte, error) { return nil, tt.undo() }
			caller := gocall.Caller{Handler: gocall.Handler{Undo: method}, Locks: freeLocks{}}
			result := caller.Undo(t.Context(), gocall.Call{Sensitive: tt.sensitive, Timeout: time.Hour}).Result
			result.Outage = result.Outcome != saga.OutcomeRejected
			attempt := sagastore.AttemptResult{Claimed: in.claimIn(saga.Undo), Worker: "w", Result: result}
			errs, err := in.Store.Steps.Record(t.Context(), []sagastore.AttemptResult{attempt})
			require.NoError(t, errors.Join(append(errs, err)...))

			require.Equal(t, []string{"1 " + tt.headline}, in.problems())
			states, err := inspect.DestinationStates(t.Context(), in.StatusConfig)
			require.NoError(t, err)
			require.Equal(t, wording.Up, states[0].Health)
		})
	}
}

// The step that has failed first names the destination's problem, but does not speak for steps that fail in another way.
func TestHandlerFailures_KeepTheirHeadlinesWhenMixed(t *testing.T) {
	t.Parallel()
	const (
		timedOut = "Handler timed out. The Go handler pay did not finish in time."
		panicked = "Handler panicked. The Go handler pay has a bug."
		retrying = "Retrying. pay returned “status 503”."
	)
	for _, tt := range []struct {
		first, second func() error
		want          string
	}{
		{failWith503, exhaustPool, timedOut},
		{failWith503, crash, panicked},
		{exhaustPool, failWith503, retrying},
		{exhaustPool, crash, panicked},
		{crash, failWith503, retrying},
		{crash, exhaustPool, timedOut},
	} {
		in := newIncident(t)
		in.write("first", "placed")
		in.finishCall(in.handlerOutage(gocall.Call{}, tt.first))
		in.Wait(time.Second)
		in.write("second", "placed")
		in.finishCall(in.handlerOutage(gocall.Call{}, tt.second))
		require.Equal(t, tt.want, in.sagas("second")[0].Headline.String())
	}
}

func TestHandlerFailures_QuoteALookupThatTimesOutOrPanics(t *testing.T) {
	t.Parallel()
	report := reportAfterLookup(t, exhaustPool)
	require.Contains(t, report, "the lookup fails with a timeout of the handler; timed out or canceled: acquire a connection")

	report = reportAfterLookup(t, failWith503)
	require.Contains(t, report, "the lookup fails with an error from the handler; status 503")

	report = reportAfterLookup(t, failWithCode)
	require.Contains(t, report, "the lookup fails with maintenance")

	report = reportAfterLookup(t, crash)
	require.Contains(t, report, "the lookup fails with a panic of the handler; ")
	require.Contains(t, report, "fix the bug")
}

// reportAfterLookup returns the status after a call in doubt has been looked up with find.
func reportAfterLookup(t *testing.T, find func() error) string {
	in := newIncident(t)
	in.Apply(destinationFile("pay", "lookup: { url: '/calls/{{ key }}', result: [succeeded: response.ok, not_found: status == 404] }"))
	in.Play("a", wording.Waiting, event("placed", call("pay", "request", 418, "")))
	in.exec("UPDATE ebb.steps SET response_kind = '', reason_code = ''") // a handler has no unmatched responses
	in.Wait(90 * time.Minute)
	lookup := sagastore.AttemptResult{Claimed: in.claim(), Worker: "w", Result: in.handlerOutage(gocall.Call{}, find)}
	errs, err := in.Store.Steps.Record(in.Context(), []sagastore.AttemptResult{lookup})
	require.NoError(t, errors.Join(append(errs, err)...))

	return in.report()
}

func TestHandlerRejection_IsQuotedBesideItsCode(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.rejectOrder("a", consumers.WithCode("balance_too_low", errors.New("top up 20.00 first")))

	why, err := inspect.WhySagas(t.Context(), in.StatusConfig, in.sagas("a"))
	require.NoError(t, err)
	require.Contains(t, why.Why, "balance_too_low")
	require.Contains(t, why.Why, "The message from pay was “top up 20.00 first”.")
}
