package health

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// maxHorizonAge is the number of transactions by which the xmin horizon may lag. A saga takes
// between one and ten, depending on batching.
const maxHorizonAge = 10_000

// holdersSQL lists what keeps VACUUM from removing dead rows in this database, oldest first: write
// transactions in any database, and snapshots in this one or on a standby. Every snapshot is as old
// as the oldest write transaction, so those that only inherit its age are omitted. Plain VACUUM and a
// slot's catalog_xmin do not count. Without pg_read_all_stats, the times of other roles' sessions are
// null.
const holdersSQL = `WITH writers AS (
	SELECT backend_xid AS xid FROM pg_stat_activity UNION ALL SELECT transaction FROM pg_prepared_xacts
)
SELECT kind, name, coalesce(role, ''), coalesce(db, ''), app, coalesce(extract(epoch FROM statement_timestamp() - since)::bigint, -1), lag
FROM (
	SELECT CASE WHEN datid IS NULL THEN 'standby' ELSE 'session' END, pid::text, usename::text, datname::text,
		coalesce(application_name, ''), xact_start, greatest(age(backend_xid), CASE
			WHEN coalesce(datname = current_database(), true) AND NOT EXISTS (SELECT FROM writers WHERE xid = backend_xmin)
			THEN age(backend_xmin) END)
	FROM pg_stat_activity WHERE usesysid IS NOT NULL AND pid <> pg_backend_pid() AND pid NOT IN (SELECT pid FROM pg_stat_progress_vacuum)
	UNION ALL SELECT 'prepared', gid, owner::text, database::text, '', prepared, age(transaction) FROM pg_prepared_xacts
	UNION ALL SELECT 'slot', slot_name::text, '', '', '', NULL, age(xmin) FROM (` + cdc.SlotHorizonsSQL + `) s
		WHERE NOT EXISTS (SELECT FROM writers WHERE xid = s.xmin)
) AS h (kind, name, role, db, app, since, lag) WHERE lag >= $1 ORDER BY lag DESC, name`

// holder is something that holds back the xmin horizon.
type holder struct {
	Kind, Name, Role, Database, App string
	Seconds                         int64 // age of the transaction, or -1 if unknown
	Lag                             int64 // in transactions
}

func checkHorizon(ctx context.Context, p *probe) error {
	found, err := horizonFindings(ctx, p.Pool, maxHorizonAge)
	p.report(found...)
	return err
}

func horizonFindings(ctx context.Context, db pgsession.Database, minLag int) ([]inspect.Finding, error) {
	rows, _ := db.Query(ctx, holdersSQL, minLag) // CollectRows returns the error
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (inspect.Finding, error) {
		h, err := pgx.RowToStructByPos[holder](row)
		return h.finding(), err
	})
}

// finding leaves its statements to the operator, because each discards someone else's work.
func (h holder) finding() inspect.Finding {
	const feedback = "end the long query on the standby, or run there: ALTER SYSTEM SET hot_standby_feedback = off; SELECT pg_reload_conf()"
	age := "open for " + (time.Duration(h.Seconds) * time.Second).String()
	if h.Seconds < 0 {
		age = "age not visible without pg_read_all_stats"
	}
	literal := "'" + strings.ReplaceAll(h.Name, "'", "''") + "'"
	var who, fix string
	switch h.Kind {
	case "session":
		who = fmt.Sprintf("session %s (user %s, application %q, %s)", h.Name, h.Role, h.App, age)
		fix = fmt.Sprintf("let it finish, or run as %s or a superuser: SELECT pg_terminate_backend(%s)", h.Role, h.Name)
	case "prepared":
		who = fmt.Sprintf("prepared transaction %s (user %s, %s)", literal, h.Role, age)
		fix = fmt.Sprintf("have its coordinator finish it, or run in database %s as %s or a superuser: ROLLBACK PREPARED %s",
			h.Database, h.Role, literal)
	case "standby":
		who = fmt.Sprintf("feedback from standby %q (session %s, user %s)", h.App, h.Name, h.Role)
		fix = feedback
	case "slot":
		who = "replication slot " + h.Name
		fix = fmt.Sprintf("%s; if the standby no longer exists, run here: SELECT pg_drop_replication_slot(%s)", feedback, literal)
	}
	return inspect.Finding{Code: DatabaseVacuum, Severity: inspect.Warning, Fix: suggest.Fix{Note: fix}, Message: fmt.Sprintf(
		"%s holds back the xmin horizon by %d transactions, so dead rows accumulate and slow down queries", who, h.Lag)}
}
