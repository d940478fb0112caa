package bulk

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

// fakeVendor is a fake destination that repeats its response for a known idempotency key. Its
// ledger records the key of every effect.
type fakeVendor struct {
	mu        sync.Mutex
	responses map[string]string // transaction ID by key
	ledger    []string
}

func (p *fakeVendor) respond(c sagastore.Claimed) (saga.Result, []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.responses[c.Key] == "" {
		p.ledger = append(p.ledger, c.Key)
		p.responses[c.Key] = fmt.Sprintf("TXN-%d", len(p.ledger))
	}
	return saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned}, refund(p.responses[c.Key])
}

// effects returns the number of effects per key.
func (p *fakeVendor) effects() map[string]int {
	p.mu.Lock()
	defer p.mu.Unlock()
	out := map[string]int{}
	for _, key := range p.ledger {
		out[key]++
	}
	return out
}

// charged creates orders 1 to n and waits until the partner has charged them.
func (b *bundle) charged(n int) *fakeVendor {
	b.Helper()
	p := &fakeVendor{responses: map[string]string{}}
	b.respond(p.respond)
	b.read("billing", 1, n+1)
	b.awaitCompleted(n)
	return p
}

// If a partner loses some charges, only those orders are charged again, under the same keys. A
// later cancel refunds the new charge.
func TestResend_RepeatsOnlyLostCharges(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.repeatsResponses()
	const n, lost = 30, 10
	p := b.charged(n)
	p.mu.Lock()
	for i := 1; i <= lost; i++ {
		delete(p.responses, b.key(eventID(i), "billing", saga.Do, 1))
	}
	p.mu.Unlock()

	s := Selection{Action: Resend, Filter: inspect.Filter{Destination: "billing", Since: time.Now().Add(-time.Hour)}}
	plan := b.plan(s)
	require.Equal(t, []PlannedSteps{{Destination: "billing", Effect: InDoubt, Steps: n}}, plan.Steps)
	require.Equal(t, int64(3), plan.Seconds, "10 per second")
	id, err := b.start(s, 0)
	require.NoError(t, err)
	b.killed("bulk.release.after=kill@3")
	b.run()
	require.Equal(t, n, b.await(id, finished).Succeeded)
	effects := p.effects()
	require.Len(t, effects, n)
	for i := 1; i <= n; i++ {
		want := 1
		if i <= lost {
			want = 2
		}
		require.Equal(t, want, effects[b.key(eventID(i), "billing", saga.Do, 1)], "order %d", i)
	}
	undos := undosOf(b.plan(Selection{Action: Cancel, Filter: inspect.Filter{ID: "1"}}))
	require.Equal(t, fmt.Sprintf("refund 9.90 USD (%s)", p.responses[b.key(eventID(1), "billing", saga.Do, 1)]), undos["order/1"][0])
}

// After a wrong request was sent for 20 orders, each is refunded once and charged once more using
// the corrected destination file.
func TestRedo_RefundsAndChargesOnce(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.repeatsResponses()
	const n = 20
	p := b.charged(n)
	s := Selection{Action: Redo, Filter: inspect.Filter{Destination: "billing", Since: time.Now().Add(-time.Hour)}}
	require.Equal(t, []PlannedSteps{{Destination: "billing", Effect: Skip, Reason: sagastore.ErrVersionUnchanged.Error(), Steps: n}},
		b.plan(s).Steps)
	b.applyVersion("2", "billing")
	plan := b.plan(s)
	require.Equal(t, []PlannedSteps{{Destination: "billing", Effect: UndoAndDo, Steps: n}}, plan.Steps)
	require.Len(t, undosOf(plan), n)

	id, err := b.start(s, 0)
	require.NoError(t, err)
	b.killed("bulk.release.before=kill@3")
	b.run()
	require.Equal(t, n, b.await(id, finished).Succeeded)
	want := map[string]int{}
	for i := 1; i <= n; i++ {
		want[b.key(eventID(i), "billing", saga.Do, 1)] = 1
		want[b.key(eventID(i), "billing", saga.Undo, 1)] = 1
		want[b.key(eventID(i), "billing", saga.Do, 2)] = 1
	}
	require.Equal(t, want, p.effects())

	cancel, err := b.start(Selection{Action: Cancel, Filter: inspect.Filter{ID: "1"}}, 0)
	require.NoError(t, err)
	require.Equal(t, 1, b.await(cancel, finished).Succeeded)
	want[b.key(eventID(1), "billing", saga.Undo, 2)] = 1
	require.Equal(t, want, p.effects(), "the second charge is refunded, too")
}

func TestRedo_HandlerNeedsNoNewVersion(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.isHandler = true
	b.repeatsResponses()
	p := b.charged(1)

	id, err := b.start(Selection{Action: Redo, Filter: inspect.Filter{Destination: "billing", ID: "1"}}, 0)
	require.NoError(t, err)
	b.run()
	require.Equal(t, 1, b.await(id, finished).Succeeded)
	require.Equal(t, map[string]int{
		b.key(eventID(1), "billing", saga.Do, 1):   1,
		b.key(eventID(1), "billing", saga.Undo, 1): 1,
		b.key(eventID(1), "billing", saga.Do, 2):   1,
	}, p.effects())
}

func TestPreview_ListsCallsBeforeRenameAsSkipped(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.eligible(Redo, 2)
	old, err := b.store.Inbox.Latest(t.Context(), "billing")
	require.NoError(t, err)
	renamed := old.Destination
	renamed.Name = "payments"
	renamed.FormerNames = []string{"billing"}
	_, err = storetest.Add(t.Context(), b.store, []sagastore.Destination{renamed})
	require.NoError(t, err)
	want := []PlannedSteps{{Destination: "billing", Effect: Skip, Reason: "the call was made before the rename to payments", Steps: 2}}
	for _, action := range []Action{Resend, Redo} {
		require.Equal(t, want, b.preview(Selection{
			Action: action, Filter: inspect.Filter{Destination: "payments", Since: time.Unix(1, 0)},
		}).Steps)
		require.ErrorIs(t, b.preview(Selection{
			Action: action, Filter: inspect.Filter{Destination: "payments", ID: "1"},
		}).Blocked(), ErrBlocked)
	}
}

func (b *bundle) repeatsResponses() {
	b.idempotency = saga.SameResponse
	b.applyVersion("0", "billing")
}

func (b *bundle) awaitCompleted(n int) {
	b.Helper()
	testkit.Eventually(b, func() (bool, string) {
		done := b.count("SELECT count(*) FROM ebb.sagas WHERE state = 'COMPLETED'")
		return done == n, fmt.Sprintf("%d of %d are completed", done, n)
	})
}

// A restore would lose calls that were made while nothing was streaming to Kafka.
func TestResend_WaitsForChangeStream(t *testing.T) {
	t.Parallel()
	for name, sql := range map[string]string{
		"inactive slot": "SELECT pg_create_logical_replication_slot(current_database(), 'pgoutput')",
		"dropped slot":  "SELECT",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			b.repeatsResponses()
			b.charged(1)
			_, err := b.pool.Exec(t.Context(),
				sql+"; INSERT INTO ebb.streams VALUES ('', 1, current_database(), '1', 1, 1, 1, 1, 1, 1, 0, 0, now())")
			require.NoError(t, err)
			id, err := b.start(Selection{Action: Resend, Filter: inspect.Filter{Destination: "billing", Since: time.Now().Add(-time.Hour)}}, 0)
			require.NoError(t, err)

			advanced, err := New(Config{Env: testkit.Env(b.pool), Store: b.store}).RunOnce(t.Context())
			require.NoError(t, err)
			require.False(t, advanced)
			progress, err := GetProgress(t.Context(), b.pool, b.store, id)
			require.NoError(t, err)
			require.Equal(t, 1, progress.Pending)
			require.Contains(t, progress.WaitingFor, "change stream")
		})
	}
}

// Calls that await confirmation are not failures, which would stop the operation after the third.
func TestResend_AsksAboutEveryUnsafeCall(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.idempotency = saga.NotIdempotent
	b.applyVersion("0", "billing")
	const n = 5
	vendor := b.charged(n)
	plan := b.preview(Selection{Action: Resend, Filter: inspect.Filter{Destination: "billing", Since: time.Unix(1, 0)}})
	require.Equal(t, []PlannedSteps{{Destination: "billing", Effect: Manual, Reason: reasonUnsafeResend, Steps: n}}, plan.Steps)
	require.Equal(t, n, b.finish(plan).Succeeded)
	require.EqualValues(t, n, b.problems(inspect.SagaParked)[0].Impact.Aggregates)

	vendor.mu.Lock()
	clear(vendor.responses) // a sandbox gave them
	vendor.mu.Unlock()
	first := inspect.Filter{ID: "1"}
	b.finish(b.preview(Selection{Action: Resolve, Filter: first, Resolution: resolve.Request{Action: explain.NotHappened}}))
	_, calls := b.called()
	require.Equal(t, n+1, calls)
	require.Equal(t, []string{"refund 9.90 USD (TXN-6)"}, undosOf(b.plan(Selection{Action: Cancel, Filter: first}))["order/1"])
}
