package inspect

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/pgsession"
)

// Backlog counts the aggregates that cannot proceed. Each counts once, however many causes it has.
type Backlog struct {
	// NeedsAction holds those that are stopped until an operator decides.
	NeedsAction Population
	// Retrying holds those of the others that wait for a cause which is [Cause.Retrying].
	Retrying Population
	// AtStake is the value of NeedsAction.
	AtStake []Total
}

// Population is a number of aggregates, and their types.
type Population struct {
	Tally
	Sources []string
}

// String returns the number with its noun, such as "30 bookings".
func (p Population) String() string {
	if p.Precision == Exact {
		return Count(int(p.Number), p.Sources)
	}
	return p.Tally.String() + " " + Nouns(p.Sources)
}

// Retrying reports whether Ebb keeps trying, so that the cause can end without an operator.
func (c Cause) Retrying() bool {
	return c.Kind == Failing || c.Kind == Busy || c.Kind == InDoubt || c.delayed
}

// undecidedSQL selects the sagas that give their aggregate the status "needs action".
const undecidedSQL = `SELECT id FROM ebb.sagas WHERE attention <> ''`

// backlogSQL counts a Backlog. $1 lists the destinations at which all steps are delayed,
// and $2 those at which only the steps in doubt are.
const backlogSQL = `WITH undecided AS MATERIALIZED (
	SELECT DISTINCT aggregate_type, aggregate_id FROM ebb.sagas WHERE attention <> ''
), retrying AS MATERIALIZED (
	SELECT aggregate_type, aggregate_id FROM ebb.sagas WHERE id IN (
		SELECT saga_id FROM ebb.steps WHERE destination = ANY ($1) AND state IN ('READY', 'RESOLVING') AND ` + awaitsEbb + `
		UNION SELECT saga_id FROM ebb.steps WHERE destination = ANY ($1) AND state = 'CALLING'
		UNION SELECT saga_id FROM ebb.steps WHERE destination = ANY ($1) AND state = 'EXPECTED'
		UNION SELECT saga_id FROM (` + doubtStepsSQL + `) d WHERE destination = ANY ($2))
	EXCEPT TABLE undecided
)
SELECT * FROM (SELECT count(*), array_agg(DISTINCT aggregate_type) FROM undecided) u,
	(SELECT count(*), array_agg(DISTINCT aggregate_type) FROM retrying) r`

// ReadBacklog counts the aggregates behind the causes of [Work.Blocked].
func ReadBacklog(ctx context.Context, db pgsession.Database, blocked []Cause) (b Backlog, err error) {
	if !slices.ContainsFunc(blocked, func(c Cause) bool { return c.Aggregates > 0 }) {
		return b, nil
	}
	var delayed, inDoubt []string
	largest := Population{Tally: Tally{Precision: AtLeast}} // of the causes that are too large to read
	for _, c := range blocked {
		switch {
		case c.Approximate && c.Retrying():
			largest.Number = max(largest.Number, c.Aggregates)
			largest.Sources = append(largest.Sources, c.Source)
		case c.Kind == Failing || c.Kind == Busy:
			delayed = append(delayed, c.Destination)
		case c.Kind == InDoubt:
			inDoubt = append(inDoubt, c.Destination)
		}
	}
	// The best plan depends on the destinations, so the statement is not prepared.
	err = db.QueryRow(ctx, backlogSQL, pgx.QueryExecModeExec, delayed, inDoubt).
		Scan(&b.NeedsAction.Number, &b.NeedsAction.Sources, &b.Retrying.Number, &b.Retrying.Sources)
	if err != nil {
		return b, fmt.Errorf("count blocked aggregates: %w", err)
	}
	if largest.Number > 0 {
		largest.Sources = slices.Compact(slices.Sorted(slices.Values(append(largest.Sources, b.Retrying.Sources...))))
		b.Retrying = largest
	}
	if b.NeedsAction.Number > 0 {
		b.AtStake, err = Totals(ctx, db, undecidedSQL)
	}
	return b, err
}
