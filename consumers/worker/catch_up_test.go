package worker_test

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// withoutKafka keeps a consumer from catching up, so that it waits for the given time.
func withoutKafka(maxCatchUp time.Duration) func(*settings) {
	refuse := func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("no broker is running")
	}
	return func(s *settings) {
		s.Kafka.Options = []kgo.Opt{kgo.Dialer(refuse)}
		s.MaxCatchUp = maxCatchUp
	}
}

// setupSleepingOrders leaves the orders 1 to n asleep, and no consumer running.
func setupSleepingOrders(t *testing.T, n int) *fixture {
	t.Helper()
	b := setup(t, func(d *sagastore.Destination) { d.Rules.Delay = saga.Delay{Duration: saga.MaxDelay} })
	run := b.start()
	b.createOrders(1, int64(n))
	b.until(func() (bool, string) {
		return b.count("SELECT count(*) FROM ebb.sagas WHERE asleep") == n, "not asleep"
	})
	run.end()
	return b
}

func TestCatchUp_HoldsOnlyDelayedStepsAndOnlyUntilItsDeadline(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setupSleepingOrders(t, 2)
	_, err := b.pool.Exec(t.Context(), "UPDATE ebb.steps SET not_before = now(), next_attempt_at = now()")
	require.NoError(t, err)
	var urgent saga.ID
	require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT id FROM ebb.sagas LIMIT 1").Scan((*[16]byte)(&urgent)))
	require.NoError(t, b.store.Operator.SendNow(t.Context(), urgent, destination, sagastore.Action{Who: "ops", Reason: "urgent"}))

	run := b.start(withoutKafka(time.Hour))
	b.awaitCompleted(1)
	run.end()
	require.Equal(t, 1, b.fakeEndpoint.count())

	b.start(withoutKafka(time.Second))
	b.awaitCompleted(2)
	b.until(func() (bool, string) { return b.logged("cancels may be unread") == 1, "no warning" })
}

// A step that is asleep when the consumer starts may fall due before its cancel has been read.
func TestCatchUp_HoldsStepsThatFallDueBeforeItsDeadline(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		dueIn     time.Duration
		wantCalls int
	}{
		"due before the deadline": {50 * time.Minute, 2},
		"due after the deadline":  {70 * time.Minute, 3},
	} {
		t.Run(name, func(t *testing.T) {
			b := setupSleepingOrders(t, 3)
			endDelayIn := func(order int64, d time.Duration) {
				const sql = "UPDATE ebb.steps SET not_before = now() + $2::interval, next_attempt_at = now() + $2::interval WHERE saga_id = $1"
				_, err := b.pool.Exec(t.Context(), sql, stream.EventID(order), d)
				require.NoError(t, err)
			}
			sendNow := func(order int64) {
				by := sagastore.Action{Who: "ops", Reason: "urgent"}
				require.NoError(t, b.store.Operator.SendNow(t.Context(), sagaOf(order), destination, by))
			}
			endDelayIn(3, c.dueIn)

			// The first urgent call shows that the consumer has started, and the second that it has
			// looked for work since the delay of order 3 ended.
			run := b.start(withoutKafka(time.Hour))
			sendNow(1)
			b.awaitCompleted(1)
			endDelayIn(3, 0)
			sendNow(2)
			b.until(func() (bool, string) { return b.sagas(saga.Completed) >= c.wantCalls, "calls are missing" })
			run.end()

			require.Equal(t, c.wantCalls, b.count("SELECT count(*) FROM ebb.steps WHERE epoch > 0"))
		})
	}
}

// A recovery or a restart may take any amount of time, so the lost call is already due when the consumer starts.
func TestCatchUp_HoldsLostCalls(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, state := range []string{"READY", "RESOLVING"} {
		t.Run(state, func(t *testing.T) { testLostCallIsHeld(t, state) })
	}
}

func testLostCallIsHeld(t *testing.T, state string) {
	b := setupSleepingOrders(t, 2)
	// Remove both delays. Then mark one call as lost, and put it first in the queue.
	_, err := b.pool.Exec(t.Context(), `UPDATE ebb.steps SET delayed = false, asleep = false, not_before = now(), next_attempt_at = now();
		UPDATE ebb.sagas SET lost_from = created_at, lost_until = now() WHERE id = (SELECT id FROM ebb.sagas LIMIT 1);
		UPDATE ebb.steps SET doubt = 'history', state = '`+state+`',
			first_sent_at = lost_from, sent_until = lost_until, next_attempt_at = lost_from
		FROM ebb.sagas s WHERE s.id = saga_id AND lost_until IS NOT NULL`)
	require.NoError(t, err)

	run := b.start(withoutKafka(time.Hour))
	b.awaitCompleted(1)
	run.end()
	const claimed = "SELECT count(*) FROM ebb.steps WHERE epoch > 0"
	require.Equal(t, 1, b.fakeEndpoint.count())
	require.Equal(t, 1, b.count(claimed))

	b.start(withoutKafka(time.Second))
	b.until(func() (bool, string) { return b.count(claimed) == 2, "the lost call is still held" })
}
