package sagastore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
)

func TestErrorClassification(t *testing.T) {
	t.Parallel()
	type fault struct{ unstorable, retryable, passes bool }
	for err, want := range map[error]fault{
		&pgconn.PgError{Code: "23514"}: {unstorable: true},              // check violation
		&pgconn.PgError{Code: "22021"}: {unstorable: true},              // invalid encoding
		&pgconn.PgError{Code: "55P03"}: {retryable: true, passes: true}, // lock timeout
		&pgconn.PgError{Code: "25P03"}: {retryable: true, passes: true}, // idle transaction timeout
		&pgconn.PgError{Code: "57P01"}: {retryable: true, passes: true}, // shutdown
		&pgconn.PgError{Code: "28000"}: {passes: true},                  // login denied
		&pgconn.PgError{Code: "42501"}: {passes: true},                  // insufficient privilege
		io.ErrUnexpectedEOF:            {retryable: true, passes: true}, //
		errors.New("no schema"):        {},                              // encoder error
		context.Canceled:               {},                              //
		context.DeadlineExceeded:       {retryable: true, passes: true}, //
	} {
		wrapped := fmt.Errorf("record: %w", err)
		require.Equal(t, want, fault{IsDataError(wrapped), Retryable(wrapped), IsTransient(wrapped)}, "%v", err)
	}
}

// A recovering destination is probed with a single call. Claiming it must not fail just because
// another transaction has locked a step.
func TestClaim_SkipsLockedAggregates(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	b.read("a", event(2, "OrderCreated", "o-2", 1))
	holder, err := b.pool.Acquire(t.Context())
	require.NoError(t, err)
	defer holder.Release()
	_, err = holder.Exec(t.Context(), "SELECT pg_advisory_lock(lock_key) FROM ebb.sagas WHERE aggregate_id = 'o-1'")
	require.NoError(t, err)
	one := offered("a", 1)
	got, err := b.Steps.Claim(t.Context(), one)
	require.NoError(t, err)
	require.Empty(t, got.Claimed)
	require.True(t, got.More)
	one.MaxCandidates = 8
	got, err = b.Steps.Claim(t.Context(), one)
	require.NoError(t, err)
	require.Len(t, got.Claimed, 1)
	require.Equal(t, eventID(2), got.Claimed[0].Saga)
	_, err = holder.Exec(t.Context(), "SELECT pg_advisory_unlock_all()")
	require.NoError(t, err)
}

// A step that becomes due during Claim must be either claimed or reported in Next. Otherwise it
// would wait until the next poll.
func TestClaim_StepBecomesDueMidQuery(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	b.read("a", event(1, "OrderCreated", "7", 1))
	// The query for due steps reads ebb.paused_destinations. Make that read block until the step is
	// due.
	_, err := b.pool.Exec(t.Context(), `ALTER TABLE ebb.paused_destinations RENAME TO paused;
CREATE FUNCTION ebb.paused_once_due() RETURNS SETOF ebb.paused LANGUAGE plpgsql AS $$
BEGIN
	WHILE (SELECT next_attempt_at > clock_timestamp() FROM ebb.steps) LOOP
		PERFORM pg_sleep(0.01);
	END LOOP;
END $$;
CREATE VIEW ebb.paused_destinations AS SELECT * FROM ebb.paused_once_due();
UPDATE ebb.steps SET next_attempt_at = clock_timestamp() + interval '1 s'`)
	require.NoError(t, err)
	got, err := b.Steps.Claim(t.Context(), offered("a", 1))
	require.NoError(t, err)
	require.True(t, len(got.Claimed) == 1 || got.Next >= 0, "%+v", got)
}
