package sagastore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

func TestPoll_FindsOnlyQueuesWithWork(t *testing.T) {
	t.Parallel()
	all := []string{"due", "soon", "later", "paused", "calling", "expired"}
	var files []Destination
	for _, name := range all {
		files = append(files, dest(name))
	}
	b := setup(t, files...)
	for _, name := range all {
		b.read(name, event(1, "OrderCreated", "1", 1))
	}
	require.Len(t, append(b.claim("calling"), b.claim("expired")...), 2)
	require.NoError(t, b.Operator.Pause(t.Context(), "paused", 0, Action{Who: "ops", Reason: "test"}))
	b.mustExec(`UPDATE ebb.steps SET next_attempt_at = now() + '30 min' WHERE destination = 'soon';
		UPDATE ebb.steps SET next_attempt_at = now() + '2h' WHERE destination = 'later';
		UPDATE ebb.steps SET lease_until = now() + '1h' WHERE destination = 'calling';
		UPDATE ebb.steps SET lease_until = now() - interval '1h' WHERE destination = 'expired'`)
	wakeups := map[queue]<-chan struct{}{}
	for _, name := range all {
		for _, dir := range []saga.Direction{saga.Do, saga.Undo} {
			wakeups[queue{name, dir}], _ = b.Workers.Subscribe(name, dir)
		}
	}

	require.NoError(t, b.Workers.WakeDue(t.Context(), time.Hour))
	leases, err := b.Workers.CheckLeases(t.Context())
	require.NoError(t, err)
	for q, woken := range wakeups {
		require.Equal(t, q == queue{"due", saga.Do} || q == queue{"soon", saga.Do}, len(woken) == 1, q)
		require.Equal(t, q == queue{"expired", saga.Do}, leases.Expired(q.destination, q.direction), q)
	}
}
