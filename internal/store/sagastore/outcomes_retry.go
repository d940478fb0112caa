package sagastore

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"
)

// isDelayed matches the open dead letters that a webhook retries. It is the predicate of their
// indexes.
const isDelayed = "webhook <> '' AND resolution = ''"

// DelayedOutcome is a dead letter that a source's webhook retries.
type DelayedOutcome struct {
	ID int64
	Position
	Headers []kgo.RecordHeader
	Value   []byte
}

// DelayedAggregates returns those of the record keys that have a delayed outcome in a source.
func (outcomes *Outcomes) DelayedAggregates(ctx context.Context, source string, keys [][]byte) ([][]byte, error) {
	// CollectRows returns the error
	rows, _ := outcomes.pool.Query(ctx, "SELECT DISTINCT key FROM ebb.dead_letters WHERE "+isDelayed+" AND webhook = $1 AND key = ANY ($2)",
		source, keys)
	delayed, err := pgx.CollectRows(rows, pgx.RowTo[[]byte])
	if err != nil {
		return nil, fmt.Errorf("find delayed outcomes: %w", err)
	}
	return delayed, nil
}

// ClaimDelayedOutcomes leases up to limit due outcomes of a source, each the oldest of its
// aggregate. An outcome is due again when its lease expires.
func (outcomes *Outcomes) ClaimDelayedOutcomes(
	ctx context.Context, source string, limit int, lease time.Duration,
) ([]DelayedOutcome, error) {
	// CollectRows returns the error
	rows, _ := outcomes.pool.Query(ctx, `WITH due AS MATERIALIZED (
	SELECT id FROM ebb.dead_letters d WHERE `+isDelayed+` AND webhook = $1 AND retry_at <= statement_timestamp()
		AND NOT EXISTS (SELECT FROM ebb.dead_letters WHERE `+isDelayed+` AND webhook = $1 AND key = d.key AND id < d.id)
	ORDER BY retry_at LIMIT $2 FOR UPDATE SKIP LOCKED
)
UPDATE ebb.dead_letters SET retry_at = statement_timestamp() + $3::interval WHERE id IN (SELECT id FROM due)
RETURNING id, topic, partition, record_offset, headers, value`, source, limit, lease)
	claimed, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (o DelayedOutcome, err error) {
		var headers []byte
		if err := row.Scan(&o.ID, &o.Topic, &o.Partition, &o.Offset, &headers, &o.Value); err != nil {
			return o, err
		}
		o.Headers, err = DecodeHeaders(headers)
		return o, err
	})
	if err != nil {
		return nil, fmt.Errorf("claim delayed outcomes: %w", err)
	}
	return claimed, nil
}

// maxOutcomeBackoff is the longest wait between two attempts to deliver an outcome, unless its
// webhook asks for more.
const maxOutcomeBackoff = 30 * time.Second

// RecordDelayedOutcome stores the result of another attempt. If letter is nil, the outcome needs no
// further attempt and is deleted. If it has a Webhook, the outcome is due again after half its age,
// within limits, and not before its RetryAfter. Otherwise it becomes an ordinary dead letter.
func (outcomes *Outcomes) RecordDelayedOutcome(ctx context.Context, id int64, letter *DeadLetter) error {
	var err error
	if letter == nil {
		_, err = outcomes.pool.Exec(ctx, "DELETE FROM ebb.dead_letters WHERE id = $1 AND resolution = ''", id)
	} else {
		_, err = outcomes.pool.Exec(ctx, `UPDATE ebb.dead_letters SET reason = $2, webhook = $3, code = $6,
	retry_at = statement_timestamp() + greatest($4::interval, least((statement_timestamp() - created_at) / 2, $5::interval))
WHERE id = $1 AND resolution = ''`, id, sanitize(letter.Reason), letter.Webhook, letter.RetryAfter, maxOutcomeBackoff, letter.Code)
	}
	if err != nil {
		return fmt.Errorf("store the result of dead letter %d: %w", id, err)
	}
	return nil
}

// RetryDelayedOutcome makes a delayed outcome due now. It keeps its place among those of its
// aggregate. The error is ErrDeadLetterClosed if it is no longer delayed.
func (outcomes *Outcomes) RetryDelayedOutcome(ctx context.Context, id int64, by Action) error {
	return pgx.BeginFunc(ctx, outcomes.pool, func(tx pgx.Tx) error {
		done, err := tx.Exec(ctx, "UPDATE ebb.dead_letters SET retry_at = statement_timestamp() WHERE id = $1 AND "+isDelayed, id)
		if err != nil {
			return fmt.Errorf("retry dead letter %d: %w", id, err)
		}
		if done.RowsAffected() == 0 {
			return ErrDeadLetterClosed
		}
		return RecordAction(ctx, tx, "retried", fmt.Sprint("dead letter ", id), by)
	})
}
