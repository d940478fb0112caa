package worker_test

import (
	"context"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// Responses that arrive while the database is frozen for longer than a lease must not be discarded
// (G3, G5). Otherwise, a step that can be neither retried nor looked up would require an operator.
func TestRecorder_KeepsResultsAcrossDatabaseFreeze(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t, func(d *sagastore.Destination) {
		d.Rules.Idempotency = saga.NotIdempotent
		d.Rules.IgnoreRejections = true
	})
	freezeProxy, through := newFreezeProxy(t, b.pool.Config().ConnString())
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(testkit.Pool(t, through)), Encoder: b.kafka.Codec})
	require.NoError(t, err)
	// Extend the leases so that they expire under the test's control, not while calls are being
	// sent.
	_, err = b.pool.Exec(t.Context(), `CREATE FUNCTION prolong() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
	IF TG_OP = 'INSERT' OR OLD.state <> NEW.state THEN NEW.lease_until := NEW.lease_until + interval '1 hour'; END IF;
	RETURN NEW;
END $$; CREATE TRIGGER prolong BEFORE INSERT OR UPDATE ON ebb.steps FOR EACH ROW EXECUTE FUNCTION prolong()`)
	require.NoError(t, err)
	const orders = 60
	// Respond in reverse order, so that the calls whose leases expire first are recorded last.
	answered := make([]chan struct{}, orders+2)
	for i := range answered {
		answered[i] = make(chan struct{})
	}
	close(answered[orders+1])
	b.fakeEndpoint.on(func(ctx context.Context, c sagastore.Claimed, _ int) sagastore.AttemptResult {
		_ = b.fakeEndpoint.block(ctx)
		n, _ := strconv.Atoi(c.Aggregate.ID)
		<-answered[n+1]
		defer close(answered[n])
		return sagastore.AttemptResult{
			Result:   saga.Result{Outcome: saga.OutcomeRejected, Reason: "status 422"},
			Exchange: sagastore.Exchange{Sent: true, Status: 422},
		}
	})
	lease := 2 * time.Second
	start := time.Now()
	b.start(func(c *settings) {
		c.Store = store
		c.Timeout = lease / 2
		c.LeaseMargin = lease / 2
		c.Concurrency = orders
		c.Batch = 10
	})
	// Wait until the process has been connected for a full lease and may expire claims.
	b.until(func() (bool, string) { return time.Since(start) > lease+lease/4, "not connected long enough" })
	b.createOrders(1, orders)
	b.until(func() (bool, string) {
		return b.fakeEndpoint.count() == orders, fmt.Sprintf("%d calls", b.fakeEndpoint.count())
	})
	freezeProxy.Freeze()
	b.fakeEndpoint.unblock()
	_, err = b.pool.Exec(t.Context(), "UPDATE ebb.steps SET lease_until = lease_until - interval '1 hour'")
	require.NoError(t, err)
	b.until(func() (bool, string) {
		n := b.count("SELECT count(*) FROM ebb.steps WHERE state = 'CALLING' AND lease_until < now() - interval '1 s'")
		return n == orders, fmt.Sprintf("%d leases expired", n)
	})
	freezeProxy.Thaw()
	b.until(func() (bool, string) {
		n := b.count("SELECT count(*) FROM ebb.steps WHERE state <> 'CALLING'")
		return n == orders, fmt.Sprintf("%d finished", n)
	})
	require.Equal(t, orders, b.count("SELECT count(*) FROM ebb.steps WHERE state = 'REJECTED'"), "%+v", b.step(1))
	require.Equal(t, orders, b.fakeEndpoint.count())
}

func TestRecorder_ReportsResultsThatCannotBeStored(t *testing.T) {
	t.Parallel()
	b := setup(t)
	_, err := b.pool.Exec(t.Context(), `CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE disk_full; END $$;
		CREATE TRIGGER refuse BEFORE INSERT ON ebb.calls FOR EACH ROW EXECUTE FUNCTION refuse()`)
	require.NoError(t, err)
	b.start()
	b.createOrders(1, 1)
	b.until(func() (bool, string) { return b.logged("failed to store results") > 0, "the failure is not reported" })

	_, err = b.pool.Exec(t.Context(), "CREATE OR REPLACE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NEW; END $$")
	require.NoError(t, err)
	b.awaitCompleted(1)
}
