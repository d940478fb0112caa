package inspect

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/consumers/render"
	"github.com/ebbline/ebb/saga/sagastore"
)

// AuditEntry is an operator action with its subject.
type AuditEntry struct {
	OperatorAction
	// Target describes the subject. Aggregate and ID are set if it is a stored aggregate or one of its
	// sagas, and Operation is set if the action started a bulk operation.
	Target        string
	Aggregate, ID string
	Operation     int64
	Cursor        string
}

// isOperationItem matches an action a that a bulk operation performed on one of its items. Only a
// cancel can also be performed outside an operation. Resolutions are always listed, because each
// states what happened at a destination.
const isOperationItem = `EXISTS (
	SELECT FROM ebb.operations o WHERE (o.action, o.who, o.reason) = (split_part(a.action, ' ', 1), a.who, a.reason) AND o.action <> 'resolve'
		AND a.at BETWEEN o.created_at AND coalesce(o.finished_at, 'infinity') AND (o.action <> 'cancel' OR o.id IN (
			SELECT operation FROM ebb.operation_items
			WHERE destination = '' AND saga_id = CASE WHEN length(a.target) = 36 AND strpos(a.target, ' ') = 0 THEN a.target::uuid END)))`

// Operations get negative IDs and recoveries get 0, so that (at, id) is unique across the tables.
// The first identity is the installation, not a recovery.
const auditSQL = `SELECT a.id, at, who, action, a.reason, target, before, after, coalesce(aggregate_type, ''), coalesce(aggregate_id, '')
FROM (
	SELECT * FROM (
		SELECT id, at, who, action, reason, target, before, after FROM ebb.operator_actions a WHERE NOT ` + isOperationItem + `
		UNION ALL SELECT -id, created_at, who, 'start ' || action, reason, selection, NULL, NULL FROM ebb.operations
		UNION ALL SELECT 0, started_at, who, 'recover', reason, 'database', NULL, NULL FROM ebb.database_identities WHERE number > 1
		UNION ALL SELECT 0, finished_at, accepted_loss->>'by', 'accept loss', accepted_loss->>'reason', 'database', NULL, NULL
			FROM ebb.database_identities WHERE accepted_loss ? 'by'
	) actions WHERE (at, id) < ($1, $2) ORDER BY at DESC, id DESC LIMIT $3
) a LEFT JOIN LATERAL (
	SELECT aggregate_type, aggregate_id FROM ebb.sagas WHERE id = substring(target FROM '^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$')::uuid
	UNION ALL
	SELECT aggregate_type, aggregate_id FROM ebb.sagas
	WHERE aggregate_type = split_part(target, ' ', 1) AND aggregate_id = substr(target, strpos(target, ' ') + 1) AND strpos(target, ' ') > 0
		AND action NOT LIKE '% operation'
	LIMIT 1
) s ON a.id > 0 ORDER BY at DESC, a.id DESC`

// MaskSelection masks the customer ID, which may be confidential, in the selection of a bulk
// operation.
func MaskSelection(selection string) string {
	const label = " for" + sagastore.CustomerLabel
	if before, _, found := strings.Cut(selection, label); found {
		return before + label + render.Mask
	}
	return selection
}

// Audit returns up to limit operator actions and recoveries, latest first. A bulk operation is one
// entry, without its items. after is the Cursor of the last entry on the previous page, or "". Audit
// returns ErrInvalidFilter if after is malformed.
func Audit(ctx context.Context, db Database, after string, limit int) ([]AuditEntry, error) {
	at := pgtype.Timestamptz{InfinityModifier: pgtype.Infinity, Valid: true}
	id := int64(math.MaxInt64)
	if after != "" {
		timeText, idText, _ := strings.Cut(after, "_")
		t, timeErr := time.Parse(time.RFC3339Nano, timeText)
		n, idErr := strconv.ParseInt(idText, 10, 64)
		if timeErr != nil || idErr != nil {
			return nil, fmt.Errorf("%w: malformed cursor", ErrInvalidFilter)
		}
		at = pgtype.Timestamptz{Time: t, Valid: true}
		id = n
	}
	rows, _ := db.Query(ctx, auditSQL, at, id, limit) // CollectRows returns the error
	list, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (e AuditEntry, err error) {
		var id int64
		var was, is []byte
		err = row.Scan(&id, &e.At, &e.Who, &e.Action, &e.Reason, &e.Target, &was, &is, &e.Aggregate, &e.ID)
		e.At = e.At.UTC()
		e.Result = changes(was, is)
		e.Operation = max(-id, 0)
		e.Target = MaskSelection(e.Target)
		e.Cursor = e.At.Format(time.RFC3339Nano) + "_" + strconv.FormatInt(id, 10)
		return e, err
	})
	if err != nil {
		return nil, fmt.Errorf("read the audit log: %w", err)
	}
	return list, nil
}
