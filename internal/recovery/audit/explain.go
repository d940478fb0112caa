package audit

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/wording"
)

const (
	// explainTimeout limits the queries that only add detail to a finding.
	explainTimeout = 15 * time.Second
	// maxLocated is the number of missing rows whose table is looked up.
	maxLocated = 100
	// maxNamed is the number of objects of one kind that an explanation names.
	maxNamed = 3
)

// explainLoss returns what the database shows about why rows of a source bypass its stream, as clauses that follow
// the reason of a gap. It returns "" if that cannot be read, because the gap must be stored regardless.
func (s *stream) explainLoss(ctx context.Context, rows []*row, missing []Missing) string {
	if s.isOwn() {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, explainTimeout)
	defer cancel()
	// A canceled query closes its connection, and the turn still needs its own.
	conn, err := s.outbox.Spec.Outbox.Connect(ctx, s.DSN, "ebb-audit")
	if err != nil {
		s.Logger.WarnContext(ctx, "audit: failed to look for the cause of a loss", "error", err)
		return ""
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	routing, err := s.readRouting(ctx, conn, positionsOf(rows, missing))
	if err != nil {
		s.Logger.WarnContext(ctx, "audit: failed to look for the cause of a loss", "error", err)
		return ""
	}
	return routing.describe(s.names.Publication)
}

// positionsOf returns the positions of the first missing rows.
func positionsOf(rows []*row, missing []Missing) (positions []string) {
	missing = missing[:min(len(missing), maxLocated)]
	for _, r := range rows {
		if slices.ContainsFunc(missing, func(m Missing) bool { return m.ID == r.ID && !m.Expired }) {
			positions = append(positions, r.position)
		}
	}
	return positions
}

// routing is what the database shows about where the missing rows went.
type routing struct {
	cdc.Routing
	// Holders holds the tables, other than the outbox table itself, in which the missing rows are stored.
	Holders []string
	// Published holds the tables of the stream's publication.
	Published []string
}

func (s *stream) readRouting(ctx context.Context, db pgsession.Database, positions []string) (found routing, err error) {
	found.Routing, err = cdc.ReadRouting(ctx, db, s.names.Table)
	if err != nil {
		return routing{}, err
	}
	located := fmt.Sprintf("SELECT tableoid FROM %s WHERE %s = ANY ($2::text[]::%s[])", s.identifier, s.order.identifier(), s.order.sqlType)
	err = db.QueryRow(ctx, `SELECT ARRAY(SELECT format('%s.%I', relnamespace::regnamespace, relname) FROM pg_class
		WHERE oid <> $1::text::regclass::oid AND oid IN (`+located+`) ORDER BY 1)`, s.identifier, positions).Scan(&found.Holders)
	if err != nil {
		return routing{}, err
	}
	tables, err := cdc.PublishedTables(ctx, db, s.names.Publication)
	if err != nil {
		return routing{}, err
	}
	for _, table := range tables {
		found.Published = append(found.Published, table.Schema+"."+table.Name)
	}
	return found, nil
}

func (r routing) describe(publication string) string {
	var clauses, objects []string
	if len(r.Holders) > 0 {
		clauses = append(clauses, "they are stored in "+nameObjects("table", r.Holders))
	}
	for _, named := range []string{nameObjects("child table", r.Children), nameObjects("trigger", r.Triggers), nameObjects("rule", r.Rules)} {
		if named != "" {
			objects = append(objects, named)
		}
	}
	if len(objects) == 0 {
		objects = []string{"no child table, and no trigger or rule on inserts"}
	}
	clauses = append(clauses, "the outbox table has "+strings.Join(objects, ", "))
	if len(r.Published) > 0 {
		clauses = append(clauses, "publication "+publication+" includes "+nameObjects("table", r.Published))
	}
	if len(r.Children) > 0 {
		clauses = append(clauses, "rows of a child table are never streamed, so keep new rows in the outbox table or use declarative partitions")
	}
	return "; " + strings.Join(clauses, "; ")
}

// nameObjects returns a phrase such as "triggers a and b", or "" if there are no names.
func nameObjects(kind string, names []string) string {
	if len(names) == 0 {
		return ""
	}
	if more := len(names) - maxNamed; more > 1 {
		names = append(names[:maxNamed:maxNamed], fmt.Sprint(more, " more"))
	}
	return wording.Agree(len(names), kind, kind+"s") + " " + wording.List(names)
}

// countWaiting returns the number of rows after the head that have reached neither Kafka nor the store. It is a
// lower bound, because it reads one batch, and a restored table may have written new rows behind the head.
func (t *turn) countWaiting(ctx context.Context, since time.Time) (int, error) {
	if t.checkAuditable(since) != nil {
		return 0, nil
	}
	ctx, cancel := context.WithTimeout(ctx, explainTimeout)
	defer cancel()
	st, err := t.loadOrStart(ctx, since)
	if err != nil {
		return 0, err
	}
	b, err := t.readBatch(ctx, st.Head.Position, "")
	if err != nil {
		return 0, err
	}
	if len(b.rows) == 0 {
		return 0, nil
	}
	q := t.newSearch(b.rows)
	if err := q.readRecords(ctx, t.expectedRecordTime(b.rows[0], st.Head)); err != nil {
		return 0, err
	}
	if err := q.readStore(ctx); err != nil {
		return 0, err
	}
	return len(q.pending), nil
}

// stoppedError is errAwaitsRecovery with the value of [Coverage.Waiting].
type stoppedError struct{ waiting int }

func (stoppedError) Error() string { return errAwaitsRecovery.Error() }
