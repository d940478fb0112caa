package inspect

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/saga"
)

// doubtThreshold is how long after its first attempt a call in doubt is reported. A resend or
// lookup normally resolves it within seconds.
const doubtThreshold = time.Minute

// doubtStepsSQL selects the steps that Ebb has been trying to resolve for longer than $1. It has
// one branch per partial index.
const doubtStepsSQL = `SELECT * FROM (
	SELECT * FROM ebb.steps WHERE state IN ('READY', 'RESOLVING') UNION ALL SELECT * FROM ebb.steps WHERE state = 'CALLING'
) t WHERE in_doubt AND response_kind NOT IN ('polled', 'awaited') AND first_attempt_at < statement_timestamp() - $1::interval`

// doubtSQL returns the number of sagas with such steps at each destination, and the oldest step.
const doubtSQL = `WITH doubt AS MATERIALIZED (` + doubtStepsSQL + `)
SELECT DISTINCT ON (d.destination) d.destination, n.sagas, d.first_attempt_at, d.reason, d.reason_code,
	s.id, s.aggregate_type, s.aggregate_id
FROM doubt d JOIN ebb.sagas s ON s.id = d.saga_id
JOIN (SELECT destination, count(DISTINCT saga_id) AS sagas FROM doubt GROUP BY destination) n USING (destination)
ORDER BY d.destination, d.first_attempt_at`

// callsInDoubt reports the calls that stay in doubt although their destination is working.
func callsInDoubt(ctx context.Context, cfg StatusConfig, causes []Cause) ([]Cause, error) {
	rows, err := cfg.Pool.Query(ctx, doubtSQL, doubtThreshold)
	if err != nil {
		return nil, fmt.Errorf("read calls in doubt: %w", err)
	}
	found, err := pgx.CollectRows(rows, scanDoubt)
	if err != nil {
		return nil, fmt.Errorf("read calls in doubt: %w", err)
	}
	found = slices.DeleteFunc(found, func(doubt Cause) bool {
		return slices.ContainsFunc(causes, func(c Cause) bool {
			return c.Destination == doubt.Destination && (c.Kind == Paused || c.Kind == Misconfigured || c.Kind == Failing)
		})
	})
	const sagas = "SELECT saga_id FROM (" + doubtStepsSQL + ") d WHERE destination = $2"
	for i := range found {
		if err := found[i].setAmounts(ctx, cfg.Pool, sagas, doubtThreshold, found[i].Destination); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// scanDoubt reads a row of doubtSQL.
func scanDoubt(row pgx.CollectableRow) (Cause, error) {
	c := Cause{Kind: InDoubt}
	var code saga.ReasonCode
	err := row.Scan(&c.Destination, &c.Aggregates, &c.Since, &c.Reason, &code, (*[16]byte)(&c.oldestSaga), &c.OldestAggregate, &c.Oldest)
	if err != nil {
		return Cause{}, err
	}
	c.Since = c.Since.UTC()
	c.describe(fmt.Sprintf("a call to %s has been in doubt since %s%s", c.Destination, formatTime(&c.Since), reasonSuffix(c.Reason)),
		countWaiting(c.Aggregates, c.OldestAggregate))
	c.Next = suggest.Why(c.oldestSaga.String()).String() + " # Ebb keeps trying, and parks the step if that does not help"
	if code == saga.ReasonUnmatched {
		c.Next = suggest.Retry(c.oldestSaga.String(), c.Destination).String() + afterRuleHint
	}
	return c, nil
}
