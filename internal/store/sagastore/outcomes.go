package sagastore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/schemas"
)

// Outcomes reads the outcomes of sagas for their services, and schedules those that have to be sent again.
type Outcomes struct{ *core }

// SagaStates returns the current state of an aggregate's sagas, in version order, as a saga event
// would report it. The events have no Type. The list is empty for an unknown aggregate.
func (outcomes *Outcomes) SagaStates(ctx context.Context, k Key) ([]schemas.SagaEvent, error) {
	var states []schemas.SagaEvent
	err := outcomes.readSnapshot(ctx, []loadScope{{key: k, from: wholeHistory}}, func(u *unitOfWork) error {
		l := u.aggs[k]
		if l.err != nil {
			return l.err
		}
		for _, x := range l.agg.Sagas {
			if x.Kind != saga.Repeat {
				states = append(states, sagaEvent(k, saga.Emission{Saga: *x}))
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read sagas of %s: %w", k, err)
	}
	return states, nil
}

// findSagas returns a scope for each saga that matches an SQL condition.
func (outcomes *Outcomes) findSagas(ctx context.Context, where string, args ...any) ([]loadScope, error) {
	// CollectRows returns the error
	rows, _ := outcomes.pool.Query(ctx, "SELECT id, aggregate_type, aggregate_id FROM ebb.sagas WHERE "+where, args...)
	needs, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (loadScope, error) {
		var id [16]byte
		var k Key
		err := row.Scan(&id, &k.Type, &k.ID)
		return loadScope{key: k, saga: id, from: wholeHistory}, err
	})
	if err != nil {
		return nil, fmt.Errorf("find sagas: %w", err)
	}
	return needs, nil
}

// AwaitCommits waits for the transactions that are changing the aggregates. PostgreSQL can stream a
// transaction before other sessions see its commit, but it releases the transaction's locks only
// afterward. Once AwaitCommits returns, the rows written with any event already read are visible.
func (outcomes *Outcomes) AwaitCommits(ctx context.Context, keys []Key) error {
	_, locks := lockOrder(keys)
	if _, err := outcomes.pool.Exec(ctx, "SELECT pg_advisory_xact_lock_shared(k) FROM unnest($1::bigint[]) AS k", locks); err != nil {
		return fmt.Errorf("wait for commits: %w", err)
	}
	return nil
}

// resendBatch is the number of sagas that ResendOutcomes locks at a time.
const resendBatch = 100

// resendPage is the number of aggregates whose sagas ResendOutcomes lists at a time.
const resendPage = 10_000

// ResendOutcomes publishes the current outcome of each saga of an aggregate type that has changed
// since the given time, and returns their number. Revisions stay the same, so it is safe to repeat.
// Sagas that are in progress are omitted unless a step is pending, because they publish an outcome when
// they finish.
func (outcomes *Outcomes) ResendOutcomes(ctx context.Context, aggregate string, since time.Time) (n int, err error) {
	for after := ""; ; {
		needs, err := outcomes.findSagas(ctx, `aggregate_type = $1 AND updated_at >= $2 AND aggregate_id IN (
			SELECT DISTINCT aggregate_id FROM ebb.sagas WHERE aggregate_type = $1 AND updated_at >= $2 AND aggregate_id > $3 ORDER BY 1 LIMIT $4
		) ORDER BY aggregate_id, `+SagaOrderSQL, aggregate, since, after, resendPage)
		if err != nil {
			return n, err
		}
		if len(needs) == 0 {
			return n, nil
		}
		sent, err := outcomes.resendOutcomesOf(ctx, needs)
		n += sent
		if err != nil {
			return n, err
		}
		after = needs[len(needs)-1].key.ID
	}
}

func (outcomes *Outcomes) resendOutcomesOf(ctx context.Context, needs []loadScope) (n int, err error) {
	for batch := range slices.Chunk(needs, resendBatch) {
		var sent int
		if err := outcomes.transact(ctx, "resend-outcomes", batch, func(u *unitOfWork) (err error) {
			sent, err = u.reemit(batch)
			return err
		}); err != nil {
			return n, err
		}
		n += sent
	}
	return n, nil
}

// RetryOutcome atomically closes the dead letter of an outcome and publishes the saga's current
// outcome, as ResendOutcomes does. It returns ErrNoSaga if the saga has been deleted.
func (outcomes *Outcomes) RetryOutcome(ctx context.Context, letter int64, k Key, id saga.ID, by Action) error {
	needs := []loadScope{{key: k, saga: id, from: wholeHistory}}
	return outcomes.transact(ctx, "retry-outcome", needs, func(u *unitOfWork) error {
		if _, err := u.reemit(needs); err != nil {
			return err
		}
		if u.aggs[k].agg.Find(id) == nil {
			return ErrNoSaga
		}
		return closeDeadLetter(ctx, u.tx, letter, "retried", by)
	})
}

func (u *unitOfWork) reemit(sagas []loadScope) (n int, err error) {
	for _, s := range sagas {
		l := u.aggs[s.key]
		if l.err != nil {
			return 0, l.err
		}
		if l.agg.Reemit(s.saga) {
			n++
		}
	}
	return n, nil
}
