package sagastore

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/saga"
)

// IgnoredRepeatSQL is the condition that a row of ebb.sagas is an ignored repeat. Every other repeat has
// published an outcome. See saga.Saga.IsIgnoredRepeat.
const IgnoredRepeatSQL = "(kind = 'repeat' AND revision = 0)"

// CountRepeats returns the number of repeated creates that were read in the given period up to now, by source.
func (s *Store) CountRepeats(ctx context.Context, period time.Duration) (map[string]int64, error) {
	// ForEachRow returns the error
	rows, _ := s.pool.Query(ctx, `SELECT aggregate, (SELECT count(*) FROM ebb.sagas
	WHERE kind = 'repeat' AND aggregate_type = aggregate AND created_at > statement_timestamp() - $1::interval)
FROM ebb.sources GROUP BY aggregate`, period)
	counts := map[string]int64{}
	var source string
	var n int64
	_, err := pgx.ForEachRow(rows, []any{&source, &n}, func() error {
		counts[source] = n
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("count repeated creates: %w", err)
	}
	return counts, nil
}

// markRepeatsSQL turns the creates $1 into repeats. Their steps join the queues, which omit creates.
const markRepeatsSQL = `WITH repeats AS (
	UPDATE ebb.sagas SET kind = 'repeat' WHERE id = ANY ($1::uuid[]) RETURNING id, aggregate_type, aggregate_id
), events AS (
	UPDATE ebb.events SET is_create = false WHERE id = ANY ($1::uuid[])
) UPDATE ebb.steps t SET queue_type = r.aggregate_type, queue_id = r.aggregate_id
FROM repeats r WHERE t.saga_id = r.id AND t.direction = 'do'`

// markRepeat stores that a create is a repeat. No event says so, and a recovery could not tell from the
// results, so it also publishes a checkpoint.
func (u *unitOfWork) markRepeat(id saga.ID) {
	u.repeats = append(u.repeats, id)
	u.checkpoint(id)
}

// queueRepeats must follow the statements that write the sagas, and precede the checkpoints.
func (u *unitOfWork) queueRepeats(b *pgx.Batch) {
	if len(u.repeats) > 0 {
		b.Queue(markRepeatsSQL, u.repeats)
	}
}

// payloadCheck returns the transaction's saga.Env.SamePayload. Payloads that were erased or cannot be
// decoded are equal only if their bytes are.
func (u *unitOfWork) payloadCheck(ctx context.Context) func(x, y saga.ID) bool {
	return func(x, y saga.ID) bool {
		first := u.payloadOf(ctx, x)
		second := u.payloadOf(ctx, y)
		if first.digest != nil && bytes.Equal(first.digest, second.digest) {
			return true
		}
		same, _ := sameJSON(first.body, second.body) // false after an error
		return same
	}
}

// payload is an event's content. Either part is nil if it is unavailable.
type payload struct{ digest, body []byte }

func (u *unitOfWork) payloadOf(ctx context.Context, id saga.ID) payload {
	if e := u.newCreates[id]; e != nil {
		return payload{e.digest(), e.Body}
	}
	var p payload
	var encrypted bool
	row := u.tx.QueryRow(ctx, "SELECT digest, body, encrypted FROM ebb.events WHERE id = $1", [16]byte(id))
	if err := row.Scan(&p.digest, &p.body, &encrypted); err != nil {
		u.fail(fmt.Errorf("read create event %s: %w", id, err))
		return payload{}
	}
	p.body, _ = u.store.decryptEvent(p.body, encrypted, id) // nil without the key
	return p
}
