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

// Operations get negative IDs, so that (at, id) is unique across both tables.
const auditSQL = `SELECT a.id, at, who, action, a.reason, target, before, after, coalesce(aggregate_type, ''), coalesce(aggregate_id, '')
FROM (
	SELECT * FROM (
		SELECT id, at, who, action, reason, target, before, after FROM ebb.operator_actions
		UNION ALL SELECT -id, created_at, who, 'start ' || action, reason, selection, NULL, NULL FROM ebb.operations
	) actions WHERE (at, id) < ($1, $2) ORDER BY at DESC, id DESC LIMIT $3
) a LEFT JOIN LATERAL (
	SELECT aggregate_type, aggregate_id FROM ebb.sagas WHERE id = substring(target FROM '^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$')::uuid
	UNION ALL
	SELECT aggregate_type, aggregate_id FROM ebb.sagas
	WHERE aggregate_type = split_part(target, ' ', 1) AND aggregate_id = substr(target, strpos(target, ' ') + 1) AND strpos(target, ' ') > 0
		AND action NOT LIKE '% operation'
	LIMIT 1
) s ON a.id > 0 ORDER BY at DESC, a.id DESC`

// Audit returns up to limit operator actions, latest first. after is the Cursor of the last entry on
// the previous page, or "". It returns ErrInvalidFilter if after is malformed.
func Audit(ctx context.Context, db Database, after string, limit int) ([]AuditEntry, error) {
	at, id := pgtype.Timestamptz{InfinityModifier: pgtype.Infinity, Valid: true}, int64(math.MaxInt64)
	if after != "" {
		timeText, idText, _ := strings.Cut(after, "_")
		t, timeErr := time.Parse(time.RFC3339Nano, timeText)
		n, idErr := strconv.ParseInt(idText, 10, 64)
		if timeErr != nil || idErr != nil {
			return nil, fmt.Errorf("%w: malformed cursor", ErrInvalidFilter)
		}
		at, id = pgtype.Timestamptz{Time: t, Valid: true}, n
	}
	rows, _ := db.Query(ctx, auditSQL, at, id, limit) // CollectRows returns the error
	list, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (e AuditEntry, err error) {
		var id int64
		var was, is []byte
		err = row.Scan(&id, &e.At, &e.Who, &e.Action, &e.Reason, &e.Target, &was, &is, &e.Aggregate, &e.ID)
		e.At, e.Result, e.Operation = e.At.UTC(), changes(was, is), max(-id, 0)
		if before, _, found := strings.Cut(e.Target, sagastore.CustomerLabel); found { // the ID may be confidential
			e.Target = before + sagastore.CustomerLabel + render.Mask
		}
		e.Cursor = e.At.Format(time.RFC3339Nano) + "_" + strconv.FormatInt(id, 10)
		return e, err
	})
	if err != nil {
		return nil, fmt.Errorf("read the audit log: %w", err)
	}
	return list, nil
}
