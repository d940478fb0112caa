package republish

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// LostEvent is an event that reached Ebb and that the service's table no longer has.
type LostEvent struct {
	ID          string    `json:"eventId"`
	Source      string    `json:"source"`
	AggregateID string    `json:"aggregateId"`
	Type        string    `json:"eventType"`
	Time        time.Time `json:"createdAt"`
	// Amount is in major units. It and Currency are empty if unknown.
	Amount   string `json:"amount,omitempty"`
	Currency string `json:"currency,omitempty"`
	// State is the state of the event's saga, or empty if it has none.
	State string `json:"state,omitempty"`
}

// missingSQL matches the events e that the table should have and does not.
const missingSQL = "e.expected AND NOT EXISTS (SELECT FROM pg_temp.matches WHERE event_n = e.n)"

// unmatchedSQL matches the events e that the table should have, and that no row equals.
const unmatchedSQL = "e.expected AND NOT EXISTS (SELECT FROM pg_temp.matches WHERE event_n = e.n AND exact)"

// olderRowSQL returns a condition that holds if the table still has a row from before the source, or from before a partial window.
func (c *comparison) olderRowSQL() string {
	if c.window.partial() { // such a window is used only if it has one
		return "true"
	}
	return "EXISTS (SELECT FROM pg_temp.table_rows JOIN pg_temp.prior_rows USING (key))"
}

// integerSQL returns an expression for the value of a text column as a bigint, or null if it is none.
func integerSQL(column string) string {
	return fmt.Sprintf("CASE WHEN %s ~ '^[0-9]{1,19}$' THEN CASE WHEN %[1]s::numeric < 2::numeric ^ 63 THEN %[1]s::bigint END END", column)
}

// losses describes the events that a table has lost.
type losses struct {
	// count is the number of lost events. An event without a row is lost if its number, the column
	// n of pg_temp.events, is greater than after. Earlier ones count as pruned.
	count int
	after int64
	// reused lists the rows that differ from the missing event with their ID.
	reused excerpt
	// updated lists the rows that differ from their event only in the payload. They count as that event
	// unless there is evidence of a restore.
	updated excerpt
	// anchored reports whether the table still has a row that Ebb knows. Without one, lost events
	// cannot be told from pruned ones.
	anchored bool
	// intactUntil is the time of the last event before the first lost one, or zero.
	intactUntil time.Time
}

// excerpt is the start of a list that may be long.
type excerpt struct {
	first []string
	total int
}

func (e excerpt) String() string {
	text := strings.Join(e.first, ", ")
	if more := e.total - len(e.first); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// readExcerpt runs a query with the columns item and n, and returns the first items in the order of n.
func readExcerpt(ctx context.Context, conn *pgx.Conn, query string, args ...any) (e excerpt, err error) {
	// ForEachRow returns the error
	rows, _ := conn.Query(ctx, "SELECT item, count(*) OVER () FROM ("+query+") items ORDER BY n LIMIT 10", args...)
	var item string
	_, err = pgx.ForEachRow(rows, []any{&item, &e.total}, func() error {
		e.first = append(e.first, item)
		return nil
	})
	return e, err
}

// findLosses finds the events that the table has lost.
//
// An inexact match is a row that has the ID of an event, but another payload. Usually the service
// has updated the row, and it counts as that event. After a restore, it may instead be a new event
// to which the sequence has given the ID of a lost one. Inexact matches are therefore dropped if
// there is evidence of a restore, which includes any other lost event or reused ID.
func (c *comparison) findLosses(ctx context.Context, restored bool) (l losses, err error) {
	updated, err := readExcerpt(ctx, c.db.Conn,
		"SELECT id AS item, n FROM pg_temp.table_rows WHERE n IN (SELECT row_n FROM pg_temp.matches WHERE NOT exact)")
	if err != nil {
		return l, err
	}
	if !restored {
		l, err = c.countLosses(ctx, false)
		if err != nil {
			return l, err
		}
	}
	if restored || updated.total > 0 && l.count+l.reused.total > 0 {
		if _, err := c.db.Exec(ctx, "DELETE FROM pg_temp.matches WHERE NOT exact"); err != nil {
			return l, err
		}
		l, err = c.countLosses(ctx, restored)
	}
	l.updated = updated
	return l, err
}

// countLosses tells lost events from pruned ones. Pruning removes the oldest rows and a restore the
// latest.
//
// For example, suppose that Ebb knows the events 1 to 6, and the table has the rows 2, 3 and 5.
// Event 1 was pruned, because no earlier row remains. Event 6 is lost, because no later row does.
// Event 4 depends on restored. If that is set, 4 is lost too, because 5 may have been written after
// the restore. Otherwise the service is assumed to have deleted that single row.
func (c *comparison) countLosses(ctx context.Context, restored bool) (l losses, err error) {
	if c.outbox.Serial() {
		l.reused, err = readExcerpt(ctx, c.db.Conn, `SELECT id AS item, n FROM pg_temp.table_rows r
			WHERE NOT EXISTS (SELECT FROM pg_temp.matches WHERE row_n = r.n)
				AND EXISTS (SELECT FROM pg_temp.events e WHERE e.event = r.event AND `+missingSQL+")")
		if err != nil {
			return l, err
		}
	}
	restored = restored || l.reused.total > 0
	var hasOlder bool
	var firstKept, lastKept, lastSurvived int64
	err = c.db.QueryRow(ctx, "SELECT "+c.olderRowSQL()+`, coalesce(min(event_n), 0), coalesce(max(event_n), 0),
		(SELECT coalesce(max(n), 0) FROM pg_temp.events WHERE at < $1) FROM pg_temp.matches`,
		c.survivedUntil).Scan(&hasOlder, &firstKept, &lastKept, &lastSurvived)
	if err != nil {
		return l, err
	}
	l.anchored = hasOlder || lastKept > 0
	switch {
	case !restored && !l.anchored:
		return l, nil
	case !restored:
		l.after = lastKept
	case !hasOlder:
		l.after = firstKept
	}
	l.after = max(l.after, lastSurvived)
	var intactUntil pgtype.Timestamptz
	err = c.db.QueryRow(ctx, `WITH lost AS (SELECT count(*), min(n) AS first FROM pg_temp.events e WHERE n > $1 AND `+missingSQL+`)
		SELECT count, (SELECT max(at) FROM pg_temp.events JOIN pg_temp.matches ON event_n = n WHERE coalesce(n < first, true)) FROM lost`,
		l.after).Scan(&l.count, &intactUntil)
	l.intactUntil = cmp.Or(intactUntil.Time, c.window.Since)
	return l, err
}

// listLost returns the first [MaxListed] lost events, and adds all of them to the table exclusions.
func (c *comparison) listLost(ctx context.Context, l losses) ([]LostEvent, error) {
	_, err := c.db.Exec(ctx, "INSERT INTO pg_temp.exclusions SELECT key FROM pg_temp.events e WHERE n > $1 AND "+missingSQL, l.after)
	if err != nil {
		return nil, err
	}
	// CollectRows returns the error
	rows, _ := c.db.Query(ctx, `SELECT lost.id, $2::text, lost.aggregate_id, lost.type, lost.at,
			coalesce(stored.amount::text, ''), coalesce(stored.currency, ''), coalesce(stored.state, '')
		FROM (SELECT * FROM pg_temp.events e WHERE n > $1 AND `+missingSQL+` ORDER BY n LIMIT $3) lost
		LEFT JOIN LATERAL (
			SELECT v.amount, v.currency, (SELECT state FROM ebb.sagas WHERE id = v.id) FROM ebb.events v
			WHERE (v.id = lost.event OR v.reused_id = lost.event) AND v.aggregate_id = lost.aggregate_id COLLATE "default"
			ORDER BY v.digest IS NOT DISTINCT FROM lost.digest DESC LIMIT 1
		) stored ON true ORDER BY lost.n`, l.after, c.outbox.Spec.Aggregate, MaxListed)
	return pgx.CollectRows(rows, pgx.RowToStructByPos[LostEvent])
}

// idSequence is the sequence of a table's ID column.
type idSequence struct {
	// name is quoted. It is empty if the column has no sequence.
	name string
	// last is the latest value, or -1 if there is no sequence or this role cannot read it.
	last int64
}

func (s *sourceStream) readSequence(ctx context.Context) (idSequence, error) {
	if !s.outbox.Serial() {
		return idSequence{last: -1}, nil
	}
	var sequence idSequence
	err := s.conn.QueryRow(ctx, `SELECT coalesce(name, ''), CASE WHEN has_sequence_privilege(name, 'SELECT, USAGE')
			THEN coalesce(pg_sequence_last_value(name::regclass), 0) ELSE -1 END FROM pg_get_serial_sequence($1, $2) name`,
		s.spec.Outbox.Identifier(), s.spec.Fields.ID.Name).Scan(&sequence.name, &sequence.last)
	if err != nil {
		return idSequence{}, fmt.Errorf("read the ID sequence: %w", err)
	}
	return sequence, nil
}

// advanceSQL returns a statement that moves the sequence past an ID, or "" if there is no sequence.
func (seq idSequence) advanceSQL(id int64) string {
	if seq.name == "" {
		return ""
	}
	literal := "'" + strings.ReplaceAll(seq.name, "'", "''") + "'"
	return fmt.Sprintf("SELECT setval(%s, greatest(nextval(%[1]s), %d));", literal, id)
}

// isRewound reports whether a sequence is behind the ID of an event that has no row. That shows a restore of the table.
func (c *comparison) isRewound(ctx context.Context, sequence idSequence) (rewound bool, err error) {
	if sequence.last < 0 {
		return false, nil
	}
	query := "SELECT EXISTS (SELECT FROM pg_temp.events e WHERE " + integerSQL("id") + " > $1 AND " + unmatchedSQL + ")"
	err = c.db.QueryRow(ctx, query, sequence.last).Scan(&rewound)
	return rewound, err
}

// highestIDs returns the highest numeric event ID and aggregate ID that Ebb knows, or 0.
func (c *comparison) highestIDs(ctx context.Context) (event, aggregate int64, err error) {
	query := fmt.Sprintf("SELECT coalesce(max(%s), 0), coalesce(max(%s), 0) FROM pg_temp.events", integerSQL("id"), integerSQL("aggregate_id"))
	err = c.db.QueryRow(ctx, query).Scan(&event, &aggregate)
	return event, aggregate, err
}

// mayBeRestored reports whether the stream's state shows a restore, and the operator has not ruled out a loss.
func (s *sourceStream) mayBeRestored() bool {
	if s.cfg.NothingLost {
		return false
	}
	return s.outbox.Gaps.Restored() || s.outbox.PublicationReplaced()
}

// findLost adds the events that the table has lost to the report.
func (s *sourceStream) findLost(ctx context.Context, c *comparison, sequence idSequence) error {
	rewound, err := c.isRewound(ctx, sequence)
	if err != nil {
		return err
	}
	s.lost, err = c.findLosses(ctx, rewound || s.mayBeRestored())
	if err != nil {
		return err
	}
	s.Report.noteChangedRows(s.lost)
	s.Report.LostCount = s.lost.count
	if s.lost.count == 0 {
		return nil
	}
	if s.cfg.NothingLost {
		return fmt.Errorf("the table has lost %d events; run %s without --nothing-lost", s.lost.count, suggest.Recover(s.Report.Source).Code())
	}
	return s.describeLost(ctx, c, sequence)
}

// describeLost lists the lost events in the report, and says how the service can avoid using their IDs again.
func (s *sourceStream) describeLost(ctx context.Context, c *comparison, sequence idSequence) (err error) {
	r := &s.Report
	r.Lost, err = c.listLost(ctx, s.lost)
	if err != nil {
		return err
	}
	if !s.lost.anchored {
		r.note("the table has none of the rows that Ebb knows, so the list may include events that the service pruned")
	}
	r.HighestEventID, r.HighestAggregateID, err = c.highestIDs(ctx)
	if err != nil {
		return err
	}
	r.SQL = sequence.advanceSQL(r.HighestEventID)
	return nil
}

func (r *Report) noteChangedRows(l losses) {
	if l.reused.total > 0 {
		list := suggest.ListDeadLetters().WithCause(string(sagastore.DeadLetterReusedID))
		r.note("rows %s reuse the IDs of lost events and become dead letters; %s shows how to decide on them", l.reused, list.Code())
	}
	switch {
	case l.updated.total == 0:
	case l.reused.total == 0:
		r.note("rows %s were updated after they were streamed, and are not sent again", l.updated)
	default:
		r.note("rows %s have the ID, aggregate and type of a known event, so each may be the same event with an updated payload; "+
			"a retry would repeat its calls, so dismiss its dead letter unless the service confirms that it is new",
			l.updated)
	}
}
