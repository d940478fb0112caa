package audit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/sources"
)

// Vanished is an event that reached its topic, and whose row the table has lost.
type Vanished struct {
	// ID, AggregateID and Type are empty if the event's record has expired.
	ID          string
	AggregateID string
	Type        string
	// RecordTime is the timestamp of the event's record.
	RecordTime time.Time

	position string
}

// Verification is the result of [Verify].
type Verification struct {
	// Unverified explains why Ebb cannot tell whether the table has lost commits. It is nil if Vanished
	// is complete.
	Unverified *UnauditableError
	// Vanished lists the events whose commits the table has lost.
	Vanished []Vanished
}

// Intact reports whether the table is known to have the row of every event that reached its topic.
func (v Verification) Intact() bool { return v.Unverified == nil && len(v.Vanished) == 0 }

// Verify looks for commits that a source's table has lost. The last audited row, and the row of every
// later record, must still exist. Its cost depends on the records since the audit's cursor, not on the size
// of the table.
//
// Call it after a failover, once the source's stream is stopped. It stores nothing and does not use
// the slot. It returns sagastore.ErrNoSource if the source is not registered.
func Verify(ctx context.Context, cfg Config, source string) (Verification, error) {
	cfg, err := cfg.validate()
	if err != nil {
		return Verification{}, err
	}
	if source == "" {
		return Verification{}, errors.New("audit: missing source")
	}
	v, err := cfg.verify(ctx, source)
	if errors.As(err, &v.Unverified) {
		return v, nil
	}
	return v, err
}

func (c Config) verify(ctx context.Context, source string) (v Verification, err error) {
	spec, mappedAt, err := c.loadSource(ctx, source)
	if err != nil {
		return v, err
	}
	s, err := c.openStream(ctx, spec)
	if err != nil {
		return v, err
	}
	defer s.close(ctx)
	if err := s.checkAuditable(time.Now().Add(-DefaultWindow)); err != nil {
		return v, err
	}
	st, err := s.loadOrStart(ctx, mappedAt)
	if err != nil {
		return v, err
	}
	return s.findVanished(ctx, st)
}

// checkCommits records a gap and returns errAwaitsRecovery if the source's database has lost commits.
//
// A service may delete any row, but only a server that was restarted or replaced can have lost one. On
// the same server, a missing anchor is therefore dropped, so that it is not mistaken for a loss later.
func (t *turn) checkCommits(ctx context.Context) error {
	if t.isOwn() { // the state is in the same database, so it is lost with the commits
		return nil
	}
	st := t.state
	serverStart, err := cdc.ServerStart(ctx, t.db)
	if err != nil {
		return err
	}
	restarted := !st.ServerStart.IsZero() && !st.ServerStart.Equal(serverStart)
	recovered := t.recoveredAt.After(latest(st.RecoveredAt, serverStart)) // a recovery makes the same comparison
	if restarted && !recovered {
		v, err := t.findVanished(ctx, st)
		if err != nil {
			return err
		}
		if len(v.Vanished) > 0 {
			if err := t.commit(ctx, t.vanishedRowsGap(v.Vanished)); err != nil {
				return err
			}
			return errAwaitsRecovery
		}
	}
	if restarted || !t.recoveredAt.Equal(st.RecoveredAt) { // the server may issue their transaction IDs again
		st.Confirmed = nil
		st.Pending = nil
	}
	st.ServerStart = serverStart
	st.RecoveredAt = t.recoveredAt
	if st.Anchor == nil {
		return nil
	}
	exists, err := st.Anchor.exists(ctx, t.db, t.outbox.Spec, t.order)
	if err != nil {
		return err
	}
	if !exists {
		st.Anchor = nil
		st.UnverifiedSince = time.Now()
	}
	return nil
}

func (s *stream) vanishedRowsGap(vanished []Vanished) *cdc.Gap {
	gap := &cdc.Gap{
		Source: s.source, Cause: cdc.RowsVanished, Reason: "table " + s.tableName + " has lost rows that reached Kafka",
	}
	// The period has no start, because the rows before the anchor were not looked up.
	for _, v := range vanished {
		gap.To = latest(gap.To, v.RecordTime)
		if v.AggregateID != "" {
			gap.Aggregates = append(gap.Aggregates, Storable(v.AggregateID))
		}
	}
	return gap
}

// findVanished returns the events whose rows the table has lost. It looks up the anchor and the
// rows of all later records.
//
// An absent row may also have been pruned. Pruning removes the oldest rows, whereas a restore or
// failover removes the latest, so an absent row has vanished only if the table still has an older
// one. For example, suppose that rows 1 to 5 reached Kafka. If the table has 1 to 3, then 4 and 5
// have vanished. If it has 3 to 5, then 1 and 2 were pruned. If it is empty, Ebb cannot tell, and
// the result is unverified.
func (s *stream) findVanished(ctx context.Context, st *state) (v Verification, err error) {
	anchor, since, err := s.unacceptedRange(ctx, st)
	if err != nil {
		return v, err
	}
	absent, present, err := s.findAbsentRows(ctx, since)
	if err != nil {
		return v, err
	}
	anchored := present > 0
	if anchor != nil {
		anchored, err = anchor.exists(ctx, s.db, s.outbox.Spec, s.order)
		if err != nil {
			return v, err
		}
		if !anchored && len(absent) == 0 { // its record has expired
			absent = append(absent, Vanished{RecordTime: since, position: anchor.Position})
		}
	}
	if len(absent) == 0 {
		return v, nil
	}
	v.Vanished, err = s.dropPruned(ctx, absent)
	if err != nil {
		return v, err
	}
	if len(v.Vanished) == 0 && !anchored {
		v.Unverified = &UnauditableError{
			Reason: "table " + s.tableName + " no longer has the last audited row or any older one, so lost rows cannot be told from pruned ones",
		}
	}
	return v, nil
}

// unacceptedRange returns what findVanished must look up: the anchor, which may be nil, and the
// rows of the records from since onward.
//
// It leaves out a loss that an operator has accepted, so that the loss is not reported again. For
// example, if a gap was accepted at 10:00, only the records from 10:00 onward need a row. The
// anchor is left out too, unless the audit has checked it since.
func (s *stream) unacceptedRange(ctx context.Context, st *state) (a *anchor, since time.Time, err error) {
	accepted, err := cdc.AcceptedGaps(ctx, s.Pool)
	if err != nil {
		return nil, time.Time{}, err
	}
	a = st.Anchor
	since = st.UnverifiedSince
	for _, g := range accepted.Of(s.source) {
		since = latest(since, g.ClosedAt)
		if g.ClosedAt.After(st.RecoveredAt) {
			a = nil
		}
	}
	return a, since, nil
}

// exists reports whether a source's table in db has the anchor's row. o is the order of the anchor's position.
func (a anchor) exists(ctx context.Context, db pgsession.Database, spec *sources.Spec, o order) (exists bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	sql := fmt.Sprintf("SELECT EXISTS (SELECT FROM %s WHERE %s = $1::text::%s AND %s = $2)",
		spec.Outbox.Identifier(), o.identifier(), o.sqlType, cdc.RowKeySQL(spec))
	if err := db.QueryRow(ctx, sql, a.Position, a.Key).Scan(&exists); err != nil {
		return false, fmt.Errorf("look up the last audited row of %s: %w", spec.Outbox.Table, err)
	}
	return exists, nil
}

// findAbsentRows returns the events from the given record time onward that have no row, and counts the others.
func (s *stream) findAbsentRows(ctx context.Context, since time.Time) (absent []Vanished, present int, err error) {
	events := map[Identity]Vanished{}
	lookUp := func() error {
		n := len(events)
		if err := s.deletePresent(ctx, events); err != nil {
			return err
		}
		present += n - len(events)
		absent = slices.AppendSeq(absent, maps.Values(events))
		clear(events)
		if len(absent) > maxRows {
			return &TooManyRowsError{maxRows}
		}
		return nil
	}
	err = s.readEvents(ctx, s.topics, since, func(e Event, record *kgo.Record) error {
		if position := s.order.positionOf(e); position != "" {
			events[e.Identity] = Vanished{ID: e.ID, AggregateID: e.AggregateID, Type: e.Type, RecordTime: record.Timestamp, position: position}
		}
		if len(events) < s.BatchSize {
			return nil
		}
		return lookUp()
	})
	if err != nil {
		return nil, 0, err
	}
	if err := lookUp(); err != nil {
		return nil, 0, err
	}
	slices.SortFunc(absent, func(a, b Vanished) int { return cmp.Or(a.RecordTime.Compare(b.RecordTime), compareIDs(a.ID, b.ID)) })
	return absent, present, nil
}

// positionOf returns the position of an event's row, or "" if the event has no valid one.
func (o order) positionOf(e Event) string {
	switch o.sqlType {
	case typeInteger:
		if _, err := strconv.ParseInt(e.ID, 10, 64); err != nil {
			return ""
		}
		return e.ID
	case typeUUID:
		id, err := uuid.Parse(e.ID)
		if err != nil {
			return ""
		}
		return id.String()
	}
	if e.Time.IsZero() {
		return ""
	}
	return o.positionAt(e.Time)
}

// deletePresent deletes the events that have a row. It also compares aggregate IDs, because a restored
// sequence gives the ID of a lost row to a new one.
func (s *stream) deletePresent(ctx context.Context, events map[Identity]Vanished) error {
	if len(events) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	var positions []string
	for _, e := range events {
		positions = append(positions, e.position)
	}
	where := fmt.Sprintf("WHERE %s IN (SELECT unnest($1::text[])::%s)", s.order.identifier(), s.order.sqlType)
	if s.order.blockRange { // one scan of the range is cheaper than one of each position's block range
		where += fmt.Sprintf(" AND %s >= (SELECT min(p::%s) FROM unnest($1::text[]) p)", s.order.identifier(), s.order.sqlType)
	}
	return s.readRows(ctx, where, []any{positions}, func(r *row) error {
		delete(events, r.Identity)
		return nil
	})
}

// dropPruned returns those of the events that do not precede the table's first row.
func (s *stream) dropPruned(ctx context.Context, absent []Vanished) ([]Vanished, error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	positions := make([]string, len(absent))
	for i, e := range absent {
		positions[i] = e.position
	}
	// With a BRIN index, finding the first row would read the whole table. Usually any older row will do.
	sql := fmt.Sprintf(`WITH absent AS (SELECT position::%[1]s, n FROM unnest($1::text[]) WITH ORDINALITY AS a (position, n))
		SELECT n - 1 FROM absent WHERE position >= coalesce(
			(SELECT %[2]s FROM %[3]s WHERE %[2]s <= (SELECT position FROM absent ORDER BY 1 LIMIT 1) LIMIT 1),
			(SELECT %[2]s FROM %[3]s WHERE %[2]s <= (SELECT position FROM absent ORDER BY 1 DESC LIMIT 1) ORDER BY 1 LIMIT 1)
		) ORDER BY n`, s.order.sqlType, s.order.identifier(), s.identifier)
	// CollectRows returns the error
	rows, _ := s.db.Query(ctx, sql, positions)
	vanished, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (Vanished, error) {
		i, err := pgx.RowTo[int](row)
		return absent[i], err
	})
	if err != nil {
		return nil, fmt.Errorf("read the first row of %s: %w", s.tableName, err)
	}
	return vanished, nil
}
