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
			do: exhaustPool, health: wording.Slow, headline: "Handler timed out. The Go handler pay did not finish in time.",
			detail: "timed out or canceled: acquire a connection: context deadline exceeded", advice: "connection pool",
		},
		"timeout with redact": {
			do: exhaustPool, sensitive: true, health: wording.Slow, headline: "Handler timed out. The Go handler pay did not finish in time.",
			detail: "timed out or canceled: *fmt.wrapError (message withheld by redact.body)", advice: "connection pool",
		},
		"panic": {
			do: crash, health: wording.Up, headline: "Handler panicked. The Go handler pay has a bug.",
			detail: "panic: nil map", advice: "fix the bug",
		},
		"error": {
			do: failWith503, health: wording.Down, headline: "API down. pay returned status 503.",
			detail: "status 503", advice: "wait for the destination",
		},
		"Unavailable": {
			do:     func() error { return consumers.Unavailable(errors.New("connection refused")) },
			health: wording.Down, headline: "API down. pay returned connection refused.",
			detail: "connection refused", advice: "wait for the destination",
		},
		"RetryAfter": {
			do:     func() error { return consumers.RetryAfter(time.Minute, errors.New("slow down")) },
			health: wording.Slow, headline: "Retry requested. pay returned slow down.",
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

func TestHandlerFailures_OfARefund(t *testing.T) {
	t.Parallel()
	refuse := func() error { return consumers.Reject(errors.New("merchant balance too low")) }
	for name, tt := range map[string]struct {
		undo      func() error
		sensitive bool
		headline  string
	}{
		"rejection":             {undo: refuse, headline: "Refund blocked. pay reported merchant balance too low."},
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
		retrying = "Retrying. pay returned status 503."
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
