package outcomes

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/store/sagastore"
)

// Await polls, because a notification would make every saga's commit take PostgreSQL's global
// NOTIFY lock, whether or not anyone waits. The pause grows by a tenth each time. It therefore adds
// at most minPause plus a tenth to the latency, and a long wait costs four queries a second.
const (
	minPause = 10 * time.Millisecond
	maxPause = 250 * time.Millisecond
)

// RepeatError reports that an event is a repeat, and so will never have an outcome.
type RepeatError struct {
	EventID string
	// RepeatOf is the ID of the event that it repeats, or empty if that is unknown.
	RepeatOf string
}

func (e *RepeatError) Error() string {
	original := "an earlier event"
	if e.RepeatOf != "" {
		original = "event " + e.RepeatOf
	}
	return fmt.Sprintf("event %s repeats %s according to unique_by, so it makes no calls and has no outcome", e.EventID, original)
}

// Event names one event of an aggregate.
type Event struct {
	Aggregate sagastore.Key
	// ID is the ID with which the service published the event.
	ID string
}

// OfEvent returns the current outcome of one event, even if its saga is in progress. The error is a
// [*RepeatError] for a repeat, and wraps sagastore.ErrNoSaga if the event has no saga.
func OfEvent(ctx context.Context, pool *pgxpool.Pool, store *sagastore.Store, e Event) (*Outcome, error) {
	found, err := findSaga(ctx, store.Outcomes, e)
	if err != nil {
		return nil, err
	}
	list, err := Of(ctx, pool, store, e.Aggregate)
	if err != nil {
		return nil, err
	}
	for _, o := range list {
		if o.SagaID == found.ID.String() {
			return o, nil
		}
	}
	return nil, noSagaError(e) // it has just been deleted, or has proved to be a repeat
}

// Await is like [OfEvent], but first waits until the event's saga has finished, requires action or
// has a pending step. The event need not be stored yet. Once stop is closed, Await returns whatever
// OfEvent does. It holds no database connection between its queries.
func Await(ctx context.Context, pool *pgxpool.Pool, store *sagastore.Store, e Event, stop <-chan struct{}) (*Outcome, error) {
	var seenRevision int64
	for pause := minPause; ; pause = min(pause+pause/10, maxPause) {
		found, err := findSaga(ctx, store.Outcomes, e)
		if err != nil && !errors.Is(err, sagastore.ErrNoSaga) {
			return nil, err
		}
		if found.Revision > seenRevision {
			seenRevision = found.Revision
			o, err := OfEvent(ctx, pool, store, e)
			if err != nil {
				return nil, err
			}
			if o.endsWait() {
				return o, nil
			}
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-stop:
			return OfEvent(ctx, pool, store, e)
		case <-time.After(pause):
		}
	}
}

// endsWait reports whether the saga has finished, or now depends on an operator or on the result of
// a pending step. A revision above zero does not tell: a saga that continues after 3-D Secure still
// has the revision of its pending outcome.
func (o *Outcome) endsWait() bool {
	switch o.State {
	case saga.Completed.String(), saga.PartiallyCompleted, saga.Compensated.String(), saga.PartiallyCompensated:
		return true
	}
	for _, r := range o.Results {
		if r.State == saga.OutcomePending.String() {
			return true
		}
	}
	return o.RequiresAction
}

func findSaga(ctx context.Context, outcomes *sagastore.Outcomes, e Event) (sagastore.EventSaga, error) {
	found, err := outcomes.FindEventSaga(ctx, e.Aggregate, e.ID)
	if errors.Is(err, sagastore.ErrNoSaga) {
		return found, noSagaError(e)
	}
	if err != nil {
		return found, err
	}
	if found.IsRepeat {
		return found, &RepeatError{EventID: e.ID, RepeatOf: found.RepeatOf}
	}
	return found, nil
}

func noSagaError(e Event) error {
	return fmt.Errorf("%w for event %s of %s: it has not been consumed yet, is a dead letter, has no destination, or was deleted",
		sagastore.ErrNoSaga, e.ID, e.Aggregate)
}
