package sagastore

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

const notedOnce = "unique_by: { OrderCreated: $.ref, OrderNoted: once }\n"

var declinedCard = saga.Result{Outcome: saga.OutcomeRejected, Reason: "declined"}

// placeTwice plays a declined attempt with its note, and then an attempt that is authorized. They are events 1 to 3.
func (b *testBundle) placeTwice() {
	b.t.Helper()
	b.read("authorize", row(1, "OrderCreated", "a"))
	b.do("authorize", declinedCard)
	b.compensate()
	b.read("notify", row(2, "OrderNoted", ""))
	b.authorize(row(3, "OrderCreated", "b"), "second")
}

// rejectNote plays an authorized attempt, and a note that is rejected. They are events 1 and 2.
func (b *testBundle) rejectNote() {
	b.t.Helper()
	b.authorize(row(1, "OrderCreated", "a"), "first")
	b.read("notify", row(2, "OrderNoted", ""))
	b.do("notify", declinedCard)
	b.compensate()
}

func (b *testBundle) requirePossibleRepeat(n int) {
	b.t.Helper()
	require.Equal(b.t, saga.Change, b.view(n).Kind)
	require.Equal(b.t, saga.Parked, b.view(n).Steps[0].State)
	require.Equal(b.t, saga.ReasonUncompared, b.view(n).Steps[0].Code)
	require.Empty(b.t, b.claim("notify"))
}

func TestOnce_AsksAboutRowOfAnotherAttempt(t *testing.T) {
	t.Parallel()
	eachLoad(t, func(t *testing.T, b *testBundle) {
		b.addToSource(notedOnce)
		b.placeTwice()
		b.read("notify", row(4, "OrderNoted", ""), row(5, "OrderNoted", ""))
		b.requirePossibleRepeat(4)
		require.Contains(t, b.saga(4).Attention, "$.attemptId")

		require.NoError(t, b.Retry(t.Context(), eventID(4), "notify", saga.Do, by))
		require.Equal(t, eventID(4), b.do("notify", succeeded).Saga)
		b.read("notify", row(6, "OrderNoted", ""))
		require.Equal(t, []string{"create", "change", "create", "change", "repeat", "repeat"}, b.kinds())
	})
}

func TestOnce_AsksAboutRowAfterExtraCreate(t *testing.T) {
	t.Parallel()
	eachLoad(t, func(t *testing.T, b *testBundle) {
		b.addToSource(notedOnce)
		b.authorize(row(1, "OrderCreated", "a"), "first")
		b.read("notify", row(2, "OrderNoted", ""))
		b.do("notify", succeeded)
		b.read("authorize", row(3, "OrderCreated", "b"))
		require.NoError(t, b.Retry(t.Context(), eventID(3), "authorize", saga.Do, by))
		b.do("authorize", succeeded)

		b.read("notify", row(4, "OrderNoted", ""))
		b.requirePossibleRepeat(4)
	})
}

func TestOnce_AsksAboutRowWhoseOriginalWasUndoneAlone(t *testing.T) {
	t.Parallel()
	eachLoad(t, func(t *testing.T, b *testBundle) {
		b.addToSource(notedOnce)
		b.rejectNote()
		b.read("notify", row(3, "OrderNoted", ""))
		b.requirePossibleRepeat(3)

		require.NoError(t, b.Operator.Skip(t.Context(), eventID(3), "notify", saga.Do, by))
		require.Equal(t, []string{"create", "change", "repeat"}, b.kinds())
	})
}

func TestOnce_AsksAboutRowWhoseOriginalOvertookItsCreate(t *testing.T) {
	t.Parallel()
	eachLoad(t, func(t *testing.T, b *testBundle) {
		b.addToSource(notedOnce)
		b.read("authorize", row(1, "OrderCreated", "a"))
		b.do("authorize", declinedCard)
		b.compensate()
		b.read("notify", row(3, "OrderNoted", ""))
		b.authorize(row(2, "OrderCreated", "b"), "second")

		b.read("notify", row(4, "OrderNoted", ""))
		b.requirePossibleRepeat(4)
	})
}

func TestOnce_AsksAboutRepeatOnceItsCreateArrives(t *testing.T) {
	t.Parallel()
	eachLoad(t, func(t *testing.T, b *testBundle) {
		b.addToSource(notedOnce)
		b.read("authorize", row(1, "OrderCreated", "a"))
		b.do("authorize", declinedCard)
		b.compensate()
		letter := Record{Position: Position{"orders", 0, 100}, DeadLetter: &DeadLetter{Reason: "unreadable"}}
		_, err := b.Inbox.Ingest(t.Context(), Poll{Reader: reader("authorize"), Records: []Record{letter}})
		require.NoError(t, err)
		b.read("notify", row(2, "OrderNoted", ""), row(4, "OrderNoted", ""), row(5, "OrderNoted", ""))
		require.Equal(t, []string{"create", "change", "repeat", "repeat"}, b.kinds())

		require.NoError(t, b.retryOldest(row(3, "OrderCreated", "b")))
		b.do("authorize", succeeded)
		b.requirePossibleRepeat(4)
		require.NoError(t, b.Retry(t.Context(), eventID(4), "notify", saga.Do, by))
		require.Equal(t, eventID(4), b.do("notify", succeeded).Saga)
		require.Equal(t, "COMPLETED", b.saga(4).State)
		require.Equal(t, []string{"create", "change", "create", "change", "repeat"}, b.kinds())
	})
}

func TestOnce_IgnoresRepeatWithinAnAttempt(t *testing.T) {
	t.Parallel()
	eachLoad(t, func(t *testing.T, b *testBundle) {
		b.addToSource(notedOnce)
		b.read("authorize", row(1, "OrderCreated", "a"))
		b.do("authorize", declinedCard)
		b.compensate()
		b.read("notify", row(2, "OrderNoted", ""))
		b.read("authorize", row(3, "OrderCreated", "a"))
		b.read("notify", row(4, "OrderNoted", ""))
		require.Equal(t, []string{"create", "change", "repeat", "repeat"}, b.kinds(), "a repeated create begins no attempt")

		b.authorize(row(6, "OrderCreated", "b"), "second")
		b.read("notify", row(7, "OrderNoted", ""))
		b.read("notify", row(5, "OrderNoted", ""))
		require.Equal(t, saga.Repeat, b.view(5).Kind, "a late row is compared with its own attempt")
	})
}

func TestOnce_AsksAboutRetriedDeadLetter(t *testing.T) {
	t.Parallel()
	eachLoad(t, func(t *testing.T, b *testBundle) {
		b.addToSource(notedOnce)
		b.placeTwice()
		letter := Record{Position: Position{"orders", 0, 100}, DeadLetter: &DeadLetter{Reason: "unreadable"}}
		_, err := b.Inbox.Ingest(t.Context(), Poll{Reader: reader("notify"), Records: []Record{letter}})
		require.NoError(t, err)
		require.NoError(t, b.retryOldest(row(4, "OrderNoted", "")))
		b.requirePossibleRepeat(4)
	})
}

func TestOnce_AsksAboutReplayedRow(t *testing.T) {
	t.Parallel()
	eachLoad(t, func(t *testing.T, b *testBundle) {
		b.addToSource(notedOnce)
		b.placeTwice()
		e := row(4, "OrderNoted", "")
		e.CreatedAt = time.Now()
		require.NoError(t, b.Inbox.StoreEvents(t.Context(), []*Event{e}))
		steps := []SelectedStep{{Saga: e.ID, Dest: "notify", Dir: saga.Do}}
		require.NoError(t, b.Operator.JoinAll(t.Context(), steps, 1, by, func(_ context.Context, _ pgx.Tx, results []Released) error {
			return results[0].Err
		}))
		b.requirePossibleRepeat(4)
	})
}

// A recovery reads the rows before it restores their results, so it does not yet know that the original was undone.
func TestRestore_PossibleRepeatStaysParked(t *testing.T) {
	t.Parallel()
	b := setup(t, checkout()...)
	b.addToSource(notedOnce)
	b.rejectNote()
	b.read("notify", row(3, "OrderNoted", ""))

	backup := setup(t, checkout()...)
	backup.addToSource(notedOnce)
	backup.authorize(row(1, "OrderCreated", "a"), "first")
	records := []Record{{Event: row(2, "OrderNoted", "")}, {Event: row(3, "OrderNoted", "")}}
	_, err := backup.Inbox.Ingest(t.Context(), Poll{Reader: reader("notify"), Records: records, DeferCancels: true})
	require.NoError(t, err)
	backup.restoreCheckpoints(b)
	rejection := LostStep{PublishedStep: saga.PublishedStep{Saga: eventID(2), Dest: "notify", Kind: saga.StepFailed}}
	loss := Loss{From: time.Now().Add(-time.Hour), Until: time.Now()}
	_, err = backup.Restorer.Restore(t.Context(), loss, []*Lost{{Aggregate: Key{"order", "o-1"}, Steps: []LostStep{rejection}}})
	require.NoError(t, err)
	backup.compensate()
	backup.requirePossibleRepeat(3)
}
