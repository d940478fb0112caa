package outcomes

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/semaphore"

	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Await polls, because a notification would make every saga's commit take PostgreSQL's global
// NOTIFY lock, whether or not anyone waits. The pause grows by a tenth each time. It therefore adds
// at most minPause plus a tenth to the latency, and a long wait costs four queries a second.
const (
	minPause = 10 * time.Millisecond
	maxPause = 250 * time.Millisecond
	// pausePerWaiter lengthens the pauses when many requests wait, as they do while an API is down. Together, they then
	// poll 500 times a second.
	pausePerWaiter = 2 * time.Millisecond
)

// Querier answers the queries of services with a quarter of a pool's connections. That leaves the rest to operators and
// to the callbacks that end the waits.
type Querier struct {
	pool        *pgxpool.Pool
	store       *sagastore.Store
	connections *semaphore.Weighted
	// waiters has an element for each call of Await that is in progress.
	waiters chan struct{}
}

// TooManyWaitersError is returned by [Querier.Await] if the Querier is at its limit of waiting requests.
type TooManyWaitersError struct {
	Limit int
}

func (e *TooManyWaitersError) Error() string {
	return fmt.Sprintf("%d requests are already waiting for outcomes; ask again, or without wait", e.Limit)
}

// NewQuerier returns a Querier for a store and its pool. At most maxWaiters requests can wait at the same time.
func NewQuerier(pool *pgxpool.Pool, store *sagastore.Store, maxWaiters int) *Querier {
	share := max(1, pool.Config().MaxConns/4)
	return &Querier{pool: pool, store: store, connections: semaphore.NewWeighted(int64(share)), waiters: make(chan struct{}, maxWaiters)}
}

// Waiters returns the number of requests that are waiting in [Querier.Await].
func (q *Querier) Waiters() int { return len(q.waiters) }

// Of is like the function [Of].
func (q *Querier) Of(ctx context.Context, k sagastore.Key) ([]*Outcome, error) {
	if err := q.connections.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer q.connections.Release(1)
	return Of(ctx, q.pool, q.store, k)
}

// OfEvent returns the current outcome of one event, even if its saga is in progress. The error is a
// [*RepeatError] for a repeat, and wraps sagastore.ErrNoSaga if the event has no saga.
func (q *Querier) OfEvent(ctx context.Context, e Event) (*Outcome, error) {
	found, err := q.findSaga(ctx, e)
	if err != nil {
		return nil, err
	}
	list, err := q.Of(ctx, e.Aggregate)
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

// Await is like [Querier.OfEvent], but first waits until the event's saga has finished, requires action or
// has a pending step. The event need not be stored yet. Once stop is closed, Await returns whatever
// OfEvent does. It holds no database connection between its queries. If too many requests are waiting
// already, it returns a [*TooManyWaitersError] at once.
func (q *Querier) Await(ctx context.Context, e Event, stop <-chan struct{}) (*Outcome, error) {
	select {
	case q.waiters <- struct{}{}:
		defer func() { <-q.waiters }()
	default:
		return nil, &TooManyWaitersError{Limit: cap(q.waiters)}
	}
	var seenRevision int64
	for pause := minPause; ; pause = min(pause+pause/10, maxPause) {
		found, err := q.findSaga(ctx, e)
		if err != nil && !errors.Is(err, sagastore.ErrNoSaga) {
			return nil, err
		}
		if found.Revision > seenRevision {
			seenRevision = found.Revision
			o, err := q.OfEvent(ctx, e)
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
			return q.OfEvent(ctx, e)
		case <-time.After(max(pause, time.Duration(q.Waiters())*pausePerWaiter)):
		}
	}
}

func (q *Querier) findSaga(ctx context.Context, e Event) (sagastore.EventSaga, error) {
	if err := q.connections.Acquire(ctx, 1); err != nil {
		return sagastore.EventSaga{}, err
	}
	defer q.connections.Release(1)
	found, err := q.store.Outcomes.FindEventSaga(ctx, e.Aggregate, e.ID)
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
