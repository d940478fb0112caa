package health

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/ops/inspect"
)

// Codes of the findings about aggregates that cannot proceed.
const (
	DestinationPaused        Code = "destination.paused"
	DestinationMisconfigured Code = "destination.misconfigured"
	DestinationFailing       Code = "destination.failing"
	DestinationBlocked       Code = "destination.blocked"
	DestinationBehind        Code = "destination.behind"
	DestinationHeld          Code = "destination.held"
	SagaUnattended           Code = "saga.unattended"
	SagaInDoubt              Code = "saga.in-doubt"
	SagaParked               Code = "saga.parked"
	CancelSkipped            Code = "cancel.skipped"
	CancelUnmatched          Code = "cancel.unmatched"
	DeadLetters              Code = "dlq.open"
)

var causeCodes = map[inspect.Kind]Code{
	inspect.Paused:        DestinationPaused,
	inspect.Misconfigured: DestinationMisconfigured,
	inspect.Failing:       DestinationFailing,
	inspect.Blocked:       DestinationBlocked,
	inspect.Busy:          DestinationBehind,
	inspect.Held:          DestinationHeld,
	inspect.Unattended:    SagaUnattended,
	inspect.InDoubt:       SagaInDoubt,
	inspect.Decision:      SagaParked,
	inspect.NotCanceled:   CancelSkipped,
	inspect.Unreadable:    DeadLetters,
}

// checkSteps reports why aggregates are blocked, in the words of `ebb why`.
func checkSteps(_ context.Context, p *probe) error {
	work, err := p.work()
	if err != nil {
		return err
	}
	for _, c := range work.Blocked {
		f := Finding{Code: causeCodes[c.Kind], Message: c.What, Fix: parseFix(c.Next), Since: c.Since}
		if c.Alternative != "" {
			f.Alternative = new(parseFix(c.Alternative))
		}
		if c.Destination != "" {
			f.Subject = "destination " + c.Destination
		}
		f.Impact = &Impact{
			Destination: c.Destination, Aggregates: c.Aggregates, Approximate: c.Approximate,
			Amounts: c.Amounts, UnknownAmounts: c.UnknownAmounts, OldestSource: c.OldestAggregate, OldestID: c.Oldest,
			Hold: c.Hold, Cause: c,
		}
		p.report(f)
	}
	return nil
}

// unmatchedCancelsSQL omits a recent cancel, which may have overtaken its create event, and an old
// one, because undoing effects manually leaves no record. An aggregate type whose create events have
// no destination has no create sagas.
const unmatchedCancelsSQL = `SELECT aggregate_type, count(*), (array_agg(aggregate_id ORDER BY created_at DESC))[:5]
FROM ebb.cancel_markers m
WHERE created_at BETWEEN statement_timestamp() - interval '7 days' AND statement_timestamp() - interval '10 minutes'
	AND NOT EXISTS (SELECT FROM ebb.sagas s WHERE (s.aggregate_type, s.aggregate_id) = (m.aggregate_type, m.aggregate_id)
		AND (s.kind = 'create' OR NOT EXISTS (SELECT FROM ebb.events WHERE aggregate_type = m.aggregate_type AND is_create)))
GROUP BY 1 ORDER BY 1`

// checkCancels reports cancels of aggregates that retention has deleted or that predate their source.
func checkCancels(ctx context.Context, p *probe) error {
	rows, _ := p.Pool.Query(ctx, unmatchedCancelsSQL) // ForEachRow returns the error
	var source string
	var n int
	var latest []string
	_, err := pgx.ForEachRow(rows, []any{&source, &n, &latest}, func() error {
		fix := Fix{Note: "undo any effects at the destinations manually; to keep aggregates longer, set `retention` in the source file"}
		p.warn(CancelUnmatched, fix,
			"%d cancels of %s found no create event to undo, because it has expired or predates the source; latest IDs: %s",
			n, source, strings.Join(latest, ", "))
		return nil
	})
	return err
}
