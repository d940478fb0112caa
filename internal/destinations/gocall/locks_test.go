package gocall

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

func TestLocks_HeldUntilAbandonedCallReturns(t *testing.T) {
	dsn := testkit.DB(t)
	db := testkit.Pool(t, dsn)
	env := testkit.Env(nil)
	env.DSN = dsn
	own := NewLocks(env)
	other := NewLocks(env)
	defer other.Close()
	ctx, shutdown := context.WithCancel(t.Context())
	defer shutdown()
	finish := make(chan struct{})
	caller := Caller{Locks: own, Handler: Handler{Do: func(context.Context, Call) ([]byte, error) {
		shutdown()
		<-finish
		return nil, nil
	}}}
	call := Call{Key: "k", Timeout: time.Hour, InDoubt: true}
	require.Equal(t, saga.OutcomeUnknown, caller.Do(ctx, call).Outcome)
	require.Equal(t, saga.OutcomeRetry, caller.Do(t.Context(), call).Outcome)
	own.Close()

	const holder = " FROM pg_locks JOIN pg_database d ON d.oid = database WHERE locktype = 'advisory' AND datname = current_database()"
	var pid int
	require.NoError(t, db.QueryRow(t.Context(), "SELECT pid, pg_terminate_backend(pid)"+holder).Scan(&pid, nil))
	testkit.Eventually(t, func() (bool, string) {
		return db.QueryRow(t.Context(), "SELECT"+holder+" AND pid <> $1", pid).Scan() == nil, "the lock was not reacquired"
	})
	_, err := other.Acquire("k")
	require.ErrorIs(t, err, ErrRunning)

	idleSinceAMinute := func(sinceLease time.Duration) bool {
		other.mu.Lock()
		other.idle["k"] = time.Now().Add(-time.Minute)
		other.mu.Unlock()
		return other.Idle("k", sinceLease, time.Second)
	}
	require.False(t, idleSinceAMinute(time.Hour))
	close(finish)
	testkit.Eventually(t, func() (bool, string) { return idleSinceAMinute(time.Hour), "the lock was not released" })
	require.False(t, idleSinceAMinute(time.Second), "the observation predates the last attempt")
	require.False(t, other.Idle("new", time.Hour, 0), "first observation")
}

func TestLocks_GrantEachKeyOnceInABatch(t *testing.T) {
	env := testkit.Env(nil)
	env.DSN = testkit.DB(t)
	own := NewLocks(env)
	defer own.Close()
	other := NewLocks(env)
	defer other.Close()
	releaseTaken, err := other.Acquire("taken")
	require.NoError(t, err)
	defer releaseTaken()
	_, err = own.Acquire("finished")
	require.NoError(t, err)

	batch := []*change{{key: "a"}, {key: "taken"}, {key: "a"}, {key: "finished", unlock: true}, {key: "b"}}
	for _, c := range batch {
		c.done = make(chan struct{})
	}
	own.queue = batch
	own.applyQueue()
	for i, want := range []error{nil, ErrRunning, ErrRunning, nil, nil} {
		require.ErrorIs(t, batch[i].err, want, "change %d", i)
	}

	for _, key := range []string{"a", "b"} {
		_, err := other.Acquire(key)
		require.ErrorIs(t, err, ErrRunning, key)
		require.NoError(t, own.submit(&change{key: key, unlock: true}))
	}
	for _, key := range []string{"a", "b", "finished"} {
		release, err := other.Acquire(key)
		require.NoError(t, err, key)
		release()
	}
}
