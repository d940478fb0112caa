package sagastore

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/process/pgsession"
)

// acceptLoss is the audit entry of [AcceptLoss]. Retention keeps it, or the problem would return.
const acceptLoss = "accept loss"

// AcceptLoss records that an operator gives up on what a destination, source or operation has left undone so far.
// kind is one of those three words, and name is a name or an ID. The error is ErrNoReason if by is incomplete.
//
// The decision is an entry in the audit log, which is journaled and needs no table of its own.
// Retention keeps these entries.
func AcceptLoss(ctx context.Context, db pgsession.Execer, kind, name string, by Action) error {
	return RecordAction(ctx, db, acceptLoss, kind+" "+name, by)
}

// LossAcceptedAt returns when [AcceptLoss] was last called for any of the names, or the zero time.
func LossAcceptedAt(ctx context.Context, db pgsession.Database, kind string, names ...string) (time.Time, error) {
	var targets []string
	for _, name := range names {
		targets = append(targets, kind+" "+name)
	}
	var at pgtype.Timestamptz
	err := db.QueryRow(ctx, "SELECT max(at) FROM ebb.operator_actions WHERE action = $1 AND target = ANY ($2)", acceptLoss, targets).Scan(&at)
	if err != nil {
		return time.Time{}, fmt.Errorf("read accepted losses: %w", err)
	}
	return at.Time, nil
}

// SkippedCancelsSQL is a FROM and a WHERE clause. They select each item i that an operation o did not cancel.
// Either its aggregate had changed, possibly by a new create event, or the operation stopped before it reached the item.
//
// An item is omitted once its aggregate is no longer in effect, a later operation has taken it over, or an operator has
// accepted the loss.
const SkippedCancelsSQL = `FROM ebb.operations o CROSS JOIN LATERAL ( -- one branch per index
	SELECT * FROM ebb.operation_items WHERE operation = o.id AND state = 'SKIPPED' AND changed
	UNION ALL
	SELECT * FROM ebb.operation_items WHERE operation = o.id AND state = 'SKIPPED' AND response = '' AND o.state = 'STOPPED'
) i
WHERE o.action = 'cancel' AND EXISTS (
	SELECT FROM ebb.sagas s WHERE s.aggregate_type = i.aggregate_type AND s.aggregate_id = i.aggregate_id AND s.kind = 'create'
		AND s.state IN ('RUNNING', 'COMPLETED') AND s.pending_decision = '' AND s.created_at < coalesce(o.finished_at, 'infinity')
		AND NOT EXISTS (SELECT FROM ebb.operation_items later WHERE later.saga_id = s.id AND later.destination = ''
			AND later.operation > o.id AND (later.state <> 'SKIPPED' OR later.response <> ''))
) AND NOT EXISTS (
	SELECT FROM ebb.operator_actions a WHERE a.action = '` + acceptLoss + `' AND a.target = 'operation ' || o.id AND a.at > o.created_at
)`

// OperationEndedSQL is true if an operation o releases no more items. Only then can an operator give up on its
// skipped cancels without abandoning others.
const OperationEndedSQL = "o.state IN ('STOPPED', 'FINISHED')"

// unsettledSQL selects the aggregates that have a skipped cancel or a delayed outcome.
const unsettledSQL = `SELECT convert_to(i.aggregate_id, 'UTF8'), i.aggregate_type ` + SkippedCancelsSQL + `
UNION SELECT key, webhook FROM ebb.dead_letters WHERE ` + isDelayed

// unsettledAggregates returns the aggregates that have an open problem although their sagas may have finished.
// Deleting the sagas would end the problem's report without solving it.
func unsettledAggregates(ctx context.Context, db pgsession.Database) (map[Key]bool, error) {
	unsettled := map[Key]bool{}
	var id []byte
	var source string
	rows, _ := db.Query(ctx, unsettledSQL) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&id, &source}, func() error {
		unsettled[Key{Type: source, ID: string(id)}] = true
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("find skipped cancels and delayed outcomes: %w", err)
	}
	versions, err := readVersions(ctx, db)
	if err != nil {
		return nil, err
	}
	missed, err := findMissed(ctx, db, versions, missedScope{limit: math.MaxInt32})
	if err != nil {
		return nil, err
	}
	for _, m := range missed {
		for _, id := range m.Aggregates {
			unsettled[Key{Type: m.Source, ID: id}] = true
		}
	}
	return unsettled, nil
}
