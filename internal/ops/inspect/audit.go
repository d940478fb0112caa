package inspect

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/parse/pasted"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// AuditEntry is an operator action with its subject. Its Result is empty.
type AuditEntry struct {
	OperatorAction
	// Operation is the bulk operation that the action started or changed, if any.
	Operation int64
	// At most one of the following is set. Aggregate and ID are those of the only aggregate that the action
	// concerns. Target describes any other subject.
	Aggregate, ID string
	Destination   string
	DeadLetter    int64
	DeletedSaga   string
	Target        string

	Cursor string
}

// AuditFilter selects audit entries. Empty fields match all. The tags define the query parameters of the console.
type AuditFilter struct {
	// Who and Action are case-insensitive substrings. See also AuditActions.
	Who    string `json:"who"`
	Action string `json:"action"`
	// Target is an aggregate as TYPE/ID or as a bare ID, in any spelling that [Why] finds. It matches the operations that
	// included the aggregate, and whole words in an action or its target, such as a destination or "operation 3".
	Target string `json:"target"`
	// Since is inclusive, and Until is exclusive.
	Since time.Time `json:"since"`
	Until time.Time `json:"until"`
	// After is the Cursor of the last entry on the previous page.
	After string `json:"after"`
}

// isOperationItem matches an action a that a bulk operation performed on one of its items. Only a
// cancel can also be performed outside an operation. Resolutions are always listed, because each
// states what happened at a destination.
const isOperationItem = `EXISTS (
	SELECT FROM ebb.operations o WHERE (o.action, o.who, o.reason) = (split_part(a.action, ' ', 1), a.who, a.reason)
		AND o.action IN ('retry', 'replay', 'resend', 'redo', 'cancel')
		AND a.at BETWEEN o.created_at AND coalesce(o.finished_at, 'infinity') AND (o.action <> 'cancel' OR o.id IN (
			SELECT operation FROM ebb.operation_items
			WHERE destination = '' AND saga_id = CASE WHEN length(a.target) = 36 AND strpos(a.target, ' ') = 0 THEN a.target::uuid END)))`

// Operations get negative IDs and recoveries get 0, so that (at, id) is unique across the tables.
// The first identity is the installation, not a recovery. %s holds further conditions.
const auditSQL = `SELECT a.id, at, who, action, a.reason, target, coalesce(aggregate_type, ''), coalesce(aggregate_id, '')
FROM (
	SELECT * FROM (
		SELECT id, at, who, ` + actionWordsSQL + ` AS action, reason, target
			FROM ebb.operator_actions a WHERE NOT ` + isOperationItem + `
		UNION ALL SELECT -id, created_at, who, 'start ' || action, reason, selection FROM ebb.operations
		UNION ALL SELECT 0, started_at, who, 'recover', reason, 'database' FROM ebb.database_identities WHERE number > 1
		UNION ALL SELECT 0, finished_at, accepted_loss->>'by', 'accept loss', accepted_loss->>'reason', 'database'
			FROM ebb.database_identities WHERE accepted_loss ? 'by'
	) actions WHERE (at, id) < (@at, @id) %s ORDER BY at DESC, id DESC LIMIT @limit
) a LEFT JOIN LATERAL (
	SELECT aggregate_type, aggregate_id FROM ebb.sagas
	WHERE a.id > 0 AND id = substring(target FROM '^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$')::uuid
	UNION ALL
	SELECT aggregate_type, aggregate_id FROM ebb.sagas
	WHERE a.id > 0 AND aggregate_type = split_part(target, ' ', 1) AND aggregate_id = substr(target, strpos(target, ' ') + 1)
		AND strpos(target, ' ') > 0 AND action !~ ' operation$'
	UNION ALL
	SELECT aggregate_type, aggregate_id FROM ebb.operation_items i WHERE operation = -a.id AND number = 1 AND NOT EXISTS (
		SELECT FROM ebb.operation_items WHERE operation = -a.id AND (aggregate_type, aggregate_id) <> (i.aggregate_type, i.aggregate_id))
	LIMIT 1
) s ON true ORDER BY at DESC, a.id DESC`

// hasTarget is the condition for AuditFilter.Target. It ignores the customer in an operation's selection,
// because a match would confirm a guess.
const hasTarget = `(strpos(
		lower(concat_ws(' ', '', action, CASE WHEN id < 0 THEN 'operation ' || -id END, split_part(target, '` + customerLabel + `', 1), '')),
		lower(' ' || @target || ' ')) > 0
	OR target IN (SELECT unnest(ARRAY[id::text, aggregate_type || ' ' || aggregate_id]) FROM ebb.sagas WHERE ` + isTargetAggregate + `)
	OR -id IN (SELECT operation FROM ebb.operation_items WHERE ` + isTargetAggregate + `))`

const (
	isTargetAggregate = "aggregate_type = ANY (@types) AND aggregate_id = ANY (@aggregates)"
	customerLabel     = " for" + sagastore.CustomerLabel
)

// MaskSelection masks the customer ID, which may be confidential, in the selection of a bulk
// operation.
func MaskSelection(selection string) string {
	if before, _, found := strings.Cut(selection, customerLabel); found {
		return before + customerLabel + render.Mask
	}
	return selection
}

// Audit returns up to limit matching operator actions and recoveries, latest first. A bulk operation is one
// entry, without its items. Audit may return ErrInvalidFilter.
func Audit(ctx context.Context, cfg StatusConfig, f AuditFilter, limit int) ([]AuditEntry, error) {
	if err := checkTimeRange(f.Since, f.Until); err != nil {
		return nil, err
	}
	at, id, err := parseAuditCursor(f.After)
	if err != nil {
		return nil, err
	}
	target, err := aggregateSpelling(ctx, cfg, f.Target)
	if err != nil {
		return nil, err
	}
	types, aggregate, err := splitReference(ctx, cfg.Store, target)
	if err != nil {
		return nil, err
	}
	closest, err := closestAggregates(ctx, cfg, f.Target)
	if err != nil {
		return nil, err
	}
	aggregates := []string{aggregate} // an operation may outlast its sagas
	for _, t := range closest {
		aggregates = append(aggregates, t.Key.ID)
	}
	conditions := when(f.Who != "", "strpos(lower(who), lower(@who)) > 0") +
		when(f.Action != "", "strpos(lower(action), lower(@action)) > 0") + when(f.Target != "", hasTarget) +
		when(!f.Since.IsZero(), "at >= @since") + when(!f.Until.IsZero(), "at < @until")
	args := pgx.NamedArgs{
		"at": at, "id": id, "limit": limit, "who": pasted.Trim(f.Who), "action": pasted.Trim(f.Action),
		"since": f.Since, "until": f.Until,
		"target": target, "types": types, "aggregates": aggregates,
	}
	rows, _ := cfg.Pool.Query(ctx, fmt.Sprintf(auditSQL, conditions), args) // CollectRows returns the error
	list, err := pgx.CollectRows(rows, scanAuditEntry)
	if err != nil {
		return nil, fmt.Errorf("read the audit log: %w", err)
	}
	return list, nil
}

func parseAuditCursor(cursor string) (at pgtype.Timestamptz, id int64, err error) {
	if cursor == "" {
		return pgtype.Timestamptz{InfinityModifier: pgtype.Infinity, Valid: true}, math.MaxInt64, nil
	}
	timeText, idText, _ := strings.Cut(cursor, "_")
	t, timeErr := time.Parse(time.RFC3339Nano, timeText)
	id, idErr := strconv.ParseInt(idText, 10, 64)
	if timeErr != nil || idErr != nil {
		return at, 0, fmt.Errorf("%w: malformed cursor", ErrInvalidFilter)
	}
	return pgtype.Timestamptz{Time: t, Valid: true}, id, nil
}

func scanAuditEntry(row pgx.CollectableRow) (e AuditEntry, err error) {
	var id int64
	var target string
	err = row.Scan(&id, &e.At, &e.Who, &e.Action, &e.Reason, &target, &e.Aggregate, &e.ID)
	e.At = e.At.UTC()
	e.Operation = max(-id, 0)
	e.Cursor = e.At.Format(time.RFC3339Nano) + "_" + strconv.FormatInt(id, 10)
	if e.Aggregate == "" {
		e.setSubject(target)
	}
	return e, err
}

// setSubject interprets a stored target other than an aggregate.
func (e *AuditEntry) setSubject(target string) {
	operation := numberAfter("operation ", target)
	deadLetter := numberAfter("dead letter ", target)
	switch {
	case strings.HasSuffix(e.Action, " destination"):
		e.Destination = target
	case strings.HasSuffix(e.Action, " operation") && operation > 0:
		e.Operation = operation
	case deadLetter > 0:
		e.DeadLetter = deadLetter
	case uuid.Validate(target) == nil:
		e.DeletedSaga = target
	default:
		e.Target = MaskSelection(target)
	}
}

// numberAfter returns the number that makes up the rest of text after a prefix, or 0.
func numberAfter(prefix, text string) int64 {
	digits, found := strings.CutPrefix(text, prefix)
	if !found {
		return 0
	}
	n, _ := strconv.ParseInt(digits, 10, 64) // 0 if it is not a number
	return n
}
