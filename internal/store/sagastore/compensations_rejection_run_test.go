package sagastore

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/testkit"
)

// shop sends bookings to the destination pay, which has the default hold policy.
type shop struct {
	*testBundle
	bookings, deploys int
}

func openShop(t *testing.T) *shop {
	t.Helper()
	return &shop{testBundle: setupBookings(t)}
}

var (
	declined = saga.Result{Outcome: saga.OutcomeRejected, Reason: "no"}
	accepted = saga.Result{Outcome: saga.OutcomePending}
)

// deploy registers a new version of pay.
func (s *shop) deploy(edits ...func(*saga.Rules)) {
	s.t.Helper()
	s.deploys++
	pay := dest("pay").on("placed", "moved")
	pay.Aggregate = "booking"
	pay.Hash = fmt.Sprint("deploy ", s.deploys)
	pay.Source = []byte(pay.Hash)
	for _, edit := range edits {
		edit(&pay.Rules)
	}
	_, err := s.replace(s.t.Context(), []Destination{pay})
	require.NoError(s.t, err)
}

// send places n bookings and claims their calls. If guest is "", each booking has its own.
func (s *shop) send(n int, guest string) []Claimed {
	s.t.Helper()
	var events []*Event
	for range n {
		s.bookings++
		id := fmt.Sprint(s.bookings)
		body := fmt.Sprintf(`{"guest":%q}`, guest)
		if guest == "" {
			body = fmt.Sprintf(`{"guest":"guest %s"}`, id)
		}
		events = append(events, bookingEvent(s.bookings, "placed", id, body))
	}
	s.read("pay", events...)
	claims := s.claimCalls()
	require.Len(s.t, claims, n)
	return claims
}

// claimCalls claims the calls that are due. Those of pending requests are never due.
func (s *shop) claimCalls() []Claimed {
	s.t.Helper()
	s.mustExec("UPDATE ebb.steps SET next_attempt_at = now() + interval '1 day' WHERE state = 'RESOLVING'")
	got, err := s.Steps.Claim(s.t.Context(), ClaimRequest{
		Destination: "pay", Direction: saga.Do, Worker: "w1", Limit: 200, Lease: time.Hour,
		Prepare: func(context.Context, Claimed, map[string]Response) Prepared {
			return Prepared{Content: []byte("charge")}
		},
	})
	require.NoError(s.t, err)
	return got.Claimed
}

// answer records the same result for all calls in one transaction.
func (s *shop) answer(calls []Claimed, r saga.Result) {
	s.t.Helper()
	require.NoError(s.t, s.record(calls, func() saga.Result { return r }))
}

func (s *shop) record(calls []Claimed, next func() saga.Result) error {
	var results []AttemptResult
	for _, c := range calls {
		results = append(results, AttemptResult{Claimed: c, Result: next(), Undo: []byte("refund"), Exchange: Exchange{Sent: true}})
	}
	errs, err := s.Steps.Record(s.t.Context(), results)
	if err != nil {
		return err
	}
	return errors.Join(errs...)
}

// book sends n bookings, one after the other, which all get the same result.
func (s *shop) book(n int, r saga.Result) {
	s.t.Helper()
	for range n {
		s.answer(s.send(1, ""), r)
	}
}

// retryHeld retries the held steps as an operator does, and claims their calls.
func (s *shop) retryHeld() []Claimed {
	s.t.Helper()
	for _, held := range s.heldSagas() {
		require.NoError(s.t, s.Retry(s.t.Context(), held.ID, "pay", saga.Do, by))
	}
	return s.claimCalls()
}

func (s *shop) heldSagas() (held []HeldSaga) {
	s.t.Helper()
	for _, id := range s.texts("SELECT saga_id::text FROM (" + HeldStepsSQL + ") AS held") {
		held = append(held, HeldSaga{ID: saga.ID(uuid.MustParse(id))})
	}
	return held
}

// state describes what has become of the rejected bookings, once the compensator has had its turn to end the hold.
func (s *shop) state() string {
	s.t.Helper()
	_, err := s.Compensations.Sweep(s.t.Context(), time.Hour, 1)
	require.NoError(s.t, err)
	return s.texts(`SELECT concat_ws(', ', (SELECT count(*) FROM ebb.sagas WHERE cause <> '') || ' undone',
		(SELECT nullif(count(*), 0) FROM (` + HeldStepsSQL + `) AS held) || ' held',
		(SELECT 'hold on version ' || version FROM ebb.compensation_holds WHERE active))`)[0]
}

func TestHold_NewDestination(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	s.answer(s.send(120, ""), declined)
	require.Equal(t, "5 undone, 115 held, hold on version 1", s.state())
}

func TestHold_BadDeployWithConcurrentWorkers(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	s.answer(s.send(100, ""), succeeded)
	s.deploy()
	for range 8 {
		var workers sync.WaitGroup
		for calls := range slices.Chunk(s.send(16, ""), 4) {
			workers.Go(func() { assert.NoError(t, s.record(calls, func() saga.Result { return declined })) })
		}
		workers.Wait()
	}
	require.Equal(t, "5 undone, 123 held, hold on version 2", s.state())
}

func TestHold_BadDeployIgnoresResultsOfPreviousVersion(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	inFlight := s.send(10, "")
	s.deploy()
	s.answer(inFlight[:3], declined)
	for _, call := range inFlight[3:] {
		s.book(1, declined)
		s.answer([]Claimed{call}, succeeded)
	}
	require.Equal(t, "8 undone, 2 held, hold on version 2", s.state(), "3 ordinary declines of version 1, and 5 of version 2")
}

func TestHold_SlowShop(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		successes int
		want      string
	}{
		"new version":    {0, "5 undone, 15 held, hold on version 1"},
		"proven version": {3, "15 undone, 5 held, hold on version 1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := openShop(t)
			s.book(test.successes, succeeded)
			for range 20 {
				s.book(1, declined)
				s.passWeek()
			}
			require.Equal(t, test.want, s.state())
		})
	}
}

// passWeek moves everything that a rejectionRun reads a week into the past.
func (s *shop) passWeek() {
	s.t.Helper()
	s.mustExec(`ALTER TABLE ebb.destinations DISABLE TRIGGER immutable;
		UPDATE ebb.destinations SET applied_at = applied_at - interval '7 days';
		UPDATE ebb.sagas SET failing_since = failing_since - interval '7 days';
		UPDATE ebb.steps SET first_sent_at = first_sent_at - interval '7 days';
		UPDATE ebb.calls SET recorded_at = recorded_at - interval '7 days'`)
}

func TestHold_IgnoresRandomDeclines(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	s := openShop(t)
	s.book(1, succeeded)
	random := rand.New(rand.NewPCG(1, 2))
	declines := 0
	for s.bookings < 3000 {
		require.NoError(t, s.record(s.send(1+random.IntN(16), ""), func() saga.Result {
			if random.IntN(100) >= 30 {
				return succeeded
			}
			declines++
			return declined
		}))
	}
	require.Equal(t, fmt.Sprint(declines, " undone"), s.state())
}

func TestHold_IgnoresShortRunsOfWorkingVersion(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	for range 4 {
		s.book(1, succeeded)
		s.book(6, declined)
	}
	require.Equal(t, "24 undone", s.state())
}

func TestHold_CountsCustomerOnce(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	s.book(1, succeeded)
	s.answer(s.send(40, "ada"), declined)
	require.Equal(t, "40 undone", s.state())

	s.answer(s.send(10, "ada"), declined)
	require.Equal(t, "45 undone, 5 held, hold on version 1", s.state(), "every order may have this customer")
}

func TestHold_IgnoresDeclinesThatArriveLate(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	late := s.send(30, "")
	s.book(1, succeeded)
	s.answer(late, declined)
	require.Equal(t, "30 undone", s.state())
}

func TestHold_CountsSuccessInSameTransaction(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	results := append([]saga.Result{succeeded}, slices.Repeat([]saga.Result{declined}, 9)...)
	require.NoError(t, s.record(s.send(10, ""), func() saga.Result {
		next := results[0]
		results = results[1:]
		return next
	}))
	require.Equal(t, "9 undone", s.state())
}

func TestHold_PendingRequests(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	for range 10 {
		s.book(1, declined)
		s.book(1, accepted)
	}
	require.Equal(t, "10 undone", s.state(), "the provider declines at once, and takes long to succeed")

	s.mustExec("UPDATE ebb.steps SET next_attempt_at = now() WHERE state = 'RESOLVING'")
	polls := s.claim("pay")
	s.book(1, accepted)
	s.answer(polls, declined)
	require.Equal(t, "15 undone, 5 held, hold on version 1", s.state(), "it accepts every request, and fails them later")
}

func TestHold_SkipsIgnoredRejections(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	s.deploy(func(r *saga.Rules) { r.IgnoreRejections = true })
	s.answer(s.send(20, ""), declined)
	require.Equal(t, "0 undone", s.state())
}

func TestHold_SkipsParkedRejections(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	s.deploy(func(r *saga.Rules) { r.ParkRejections = true })
	s.answer(s.send(20, ""), declined)
	require.Equal(t, "0 undone", s.state())
	require.Equal(t, []string{"20"}, s.texts("SELECT count(*)::text FROM ebb.sagas WHERE attention <> ''"), "each needs action")
}

func TestHold_EndsAfterCorrectionAndRetry(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	s.book(8, declined)
	s.deploy()
	retried := s.retryHeld()
	require.Equal(t, "5 undone, hold on version 1", s.state(), "nothing has succeeded yet")
	s.answer(retried, declined)
	s.book(1, declined)
	require.Equal(t, "5 undone, 4 held, hold on version 1", s.state(), "the correction was wrong")

	s.deploy()
	s.book(1, succeeded)
	s.book(1, declined)
	require.Equal(t, "6 undone, 4 held, hold on version 1", s.state(), "the declines of a version that works are ordinary")

	retried = s.retryHeld()
	s.answer(retried[:3], succeeded)
	s.answer(retried[3:], declined)
	require.Equal(t, "6 undone", s.state())
	require.Equal(t, []string{"rejected"}, s.texts("SELECT reason_code FROM ebb.steps WHERE state = 'PARKED'"), "a retry never undoes")
}

func TestHold_EndsAfterRecoveryAndRetry(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	s.book(7, declined)
	s.answer(s.retryHeld(), succeeded)
	require.Equal(t, "5 undone", s.state())
}

func TestHold_UndoStartsNewRun(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	s.answer(s.send(20, ""), declined)
	_, err := s.Compensations.ReleaseHold(t.Context(), "pay", s.heldSagas(), by)
	require.NoError(t, err)
	require.Equal(t, "20 undone", s.state())

	s.book(5, declined)
	require.Equal(t, "25 undone", s.state())
	s.book(1, declined)
	require.Equal(t, "25 undone, 1 held, hold on version 1", s.state())
}
