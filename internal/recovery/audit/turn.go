package audit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// expiryNotice is how long [Coverage] mentions records that expired before they were audited.
const expiryNotice = 7 * 24 * time.Hour

// errAwaitsRecovery means that a stream is stopped. Its rows are audited once it has been recovered.
var errAwaitsRecovery = errors.New("the stream is waiting for a recovery")

// turn is one pass of the continuous audit over a stream.
type turn struct {
	*stream
	interval, stallAfter time.Duration

	state *state
	// recoveredAt is when a gap of the stream was last closed, as of the start of the turn.
	recoveredAt time.Time
}

// run audits the new rows, and then rereads older ones. An audit without a cursor starts at since.
func (t *turn) run(ctx context.Context, since time.Time) (err error) {
	t.recoveredAt, err = t.checkStreaming(ctx, t.Pool)
	if err != nil {
		return err
	}
	if err := t.checkAuditable(since); err != nil {
		return err
	}
	t.state, err = t.loadOrStart(ctx, since)
	if err != nil {
		return err
	}
	if err := t.checkCommits(ctx); err != nil {
		return err
	}
	if err := t.rewindToTable(ctx); err != nil {
		return err
	}
	if err := t.auditNewRows(ctx); err != nil {
		return err
	}
	if err := t.advanceConfirmation(ctx); err != nil {
		return err
	}
	return t.rereadRows(ctx)
}

// checkStreaming returns errAwaitsRecovery if the stream is stopped, and otherwise when it was last recovered.
func (s *stream) checkStreaming(ctx context.Context, ebb pgsession.Database) (recoveredAt time.Time, err error) {
	db := s.db
	if s.isOwn() { // ebb may be a transaction that holds the pool's last connection
		db = ebb
	}
	assessment, err := cdc.Check(ctx, ebb, db, s.names, nil)
	if err != nil {
		return time.Time{}, err
	}
	if assessment.Err() != nil {
		return time.Time{}, errAwaitsRecovery
	}
	return cdc.LastClosed(ctx, ebb, s.source)
}

// checkAuditable returns an [*UnauditableError] if no cursor can follow the table.
func (s *stream) checkAuditable(since time.Time) error {
	if s.unordered != nil {
		return s.unordered
	}
	if !s.priorRowsKnown() {
		return &UnauditableError{Reason: "it is unknown which rows predate the source; run " +
			suggest.RecoverSince(s.source, since).Code() + " to decide on them"}
	}
	return nil
}

// loadOrStart returns the stream's stored state. If that is missing or refers to another column or
// table, it returns a state that starts at since.
func (s *stream) loadOrStart(ctx context.Context, since time.Time) (*state, error) {
	st, err := loadState(ctx, s.Pool, s.source)
	if err != nil {
		return nil, err
	}
	basis := s.order.basis(s.outbox)
	if st.Basis == basis {
		return st, nil
	}
	position, err := s.seek(ctx, since)
	if err != nil {
		return nil, err
	}
	start := cursor{Position: position}
	return &state{Basis: basis, Head: start, Tail: start, UnverifiedSince: latest(since, s.outbox.Start), revision: st.revision}, nil
}

// rewindToTable moves back the cursors that are past the table's highest integer ID, because a restored
// or restarted sequence issues those IDs again.
func (t *turn) rewindToTable(ctx context.Context) error {
	if t.order.sqlType != typeInteger {
		return nil
	}
	var highest *int64
	err := t.db.QueryRow(ctx, fmt.Sprintf("SELECT max(%s)::int8 FROM %s", t.order.identifier(), t.identifier)).Scan(&highest)
	if err != nil {
		return fmt.Errorf("read the highest ID of %s: %w", t.tableName, err)
	}
	if highest == nil {
		return nil
	}
	for _, c := range []*cursor{&t.state.Head, &t.state.Mark, &t.state.Tail} {
		if position, err := strconv.ParseInt(c.Position, 10, 64); err == nil && position > *highest {
			c.Position = strconv.FormatInt(*highest, 10)
		}
	}
	return nil
}

// auditNewRows advances the head to the end of the table.
func (t *turn) auditNewRows(ctx context.Context) error {
	st := t.state
	if time.Since(st.expiredBefore) > expiryNotice {
		st.expiredBefore = time.Time{}
	}
	for {
		readAt, err := t.now(ctx)
		if err != nil {
			return err
		}
		present, err := t.presentPosition(ctx)
		if err != nil {
			return err
		}
		b, err := t.readBatch(ctx, st.Head.Position, present)
		if err != nil {
			return err
		}
		missing, err := t.findMissing(ctx, b.rows, st.Head, t.awaitSlot)
		if err != nil {
			return err
		}
		st.Head.advance(b, readAt)
		st.noteHead(b, missing, readAt.Through)
		if err := t.commit(ctx, t.missingRowsGap(ctx, b, missing, readAt.Through)); err != nil {
			return err
		}
		if !b.more {
			return nil
		}
	}
}

// noteHead updates what depends on the head, after that has advanced past a batch.
func (st *state) noteHead(b batch, missing []Missing, readAt time.Time) {
	st.through = st.Head.Through
	if b.more {
		st.through = latest(st.Head.Through, st.Head.RecordTime)
	}
	if r := b.lastFound(); r != nil && r.key != nil {
		st.Anchor = &anchor{Position: r.position, Key: r.key}
		st.UnverifiedSince = r.recordTime
	}
	if slices.ContainsFunc(missing, func(m Missing) bool { return m.Expired }) {
		st.expiredBefore = readAt
	}
	if !b.more && st.Mark.Through.IsZero() {
		st.Mark = st.Head
	}
}

// rereadRows advances the tail to the mark, to find the rows of transactions that committed after
// the head had passed them. It stops after one interval, so that new rows do not wait.
func (t *turn) rereadRows(ctx context.Context) error {
	st := t.state
	if time.Since(st.Mark.Through) < rereadIntervals*t.interval {
		return nil
	}
	if st.Mark.Position == st.Tail.Position { // the head had passed no rows
		st.Tail.moment = st.Mark.moment
		st.Mark = st.Head
		return t.commit(ctx, nil)
	}
	deadline := time.Now().Add(t.interval)
	for {
		b, err := t.readBatch(ctx, st.Tail.Position, st.Mark.Position)
		if err != nil {
			return err
		}
		missing, err := t.findMissing(ctx, b.rows, st.Tail, t.awaitSlot)
		if err != nil {
			return err
		}
		gap := t.missingRowsGap(ctx, b, missing, time.Now())
		st.Tail.advance(b, st.Mark.moment)
		if !b.more {
			st.Tail.Position = st.Mark.Position
			st.Mark = st.Head
		}
		if err := t.commit(ctx, gap); err != nil {
			return err
		}
		if !b.more || time.Now().After(deadline) {
			return nil
		}
	}
}

// missingRowsGap returns the gap of the rows of a batch that are known to be lost, or nil if there are none.
func (s *stream) missingRowsGap(ctx context.Context, b batch, missing []Missing, readAt time.Time) *cdc.Gap {
	var gap *cdc.Gap
	for _, m := range missing {
		if m.Expired {
			continue
		}
		from := m.CreatedAt
		to := m.CreatedAt
		if m.CreatedAt.IsZero() {
			from = m.earliest
			to = readAt
		}
		if gap == nil {
			reason := "rows of table " + s.tableName + " are missing from Kafka" + s.explainLoss(ctx, b.rows, missing)
			gap = &cdc.Gap{Source: s.source, Cause: cdc.RowsMissing, Reason: reason, From: from}
		}
		if from.Before(gap.From) {
			gap.From = from
		}
		gap.To = latest(gap.To, to)
		gap.Aggregates = append(gap.Aggregates, m.AggregateID)
	}
	return gap
}

// commit stores the state together with a gap, which may be nil.
//
// It refuses a gap if a recovery has run during the turn, and returns errSuperseded. The rows that
// the turn did not find may be those that the recovery has sent since, so the next turn looks for
// them again.
func (t *turn) commit(ctx context.Context, gap *cdc.Gap) error {
	if gap == nil {
		return t.state.save(ctx, t.Pool, t.source, t.stallAfter)
	}
	err := pgx.BeginFunc(ctx, t.Pool, func(tx pgx.Tx) error {
		recoveredAt, err := t.checkStreaming(ctx, tx)
		if err != nil {
			return err
		}
		if !recoveredAt.Equal(t.recoveredAt) {
			return errSuperseded
		}
		if err := t.state.save(ctx, tx, t.source, t.stallAfter); err != nil {
			return err
		}
		return cdc.RecordGap(ctx, tx, *gap)
	})
	if err != nil {
		return err
	}
	t.Logger.ErrorContext(ctx, "audit: "+gap.Reason, "stream", StreamName(t.source), "events", len(gap.Aggregates),
		"next", suggest.Recover(t.source).String())
	return nil
}
