package republish

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/recovery/audit"
	"github.com/ebbline/ebb/internal/store/inbox"
)

// Window is the part of a source's table that a recovery compares. The counts of a [Plan] cover only that part.
type Window struct {
	// Since is the time after which the compared rows were written. It is zero if all rows are compared.
	Since time.Time `json:"since,omitzero"`
	// Reason is a clause that says why a narrower window would not have been enough. It is empty for the narrowest one.
	Reason string `json:"reason,omitempty"`

	// boundary precedes the rows. It is nil if all rows are compared.
	boundary *cdc.Boundary
	// confirmed is set if boundary is the audit's. The events from long before it are then left out as well.
	confirmed *audit.Confirmation
	// backfills adds the rows before boundary that were written after Since, and the other rows of their aggregates.
	backfills bool
}

func (w Window) partial() bool { return w.boundary != nil }

// eventsSince returns the record time from which the events are read.
func (w Window) eventsSince() time.Time {
	if w.confirmed == nil {
		return time.Time{}
	}
	return w.Since.Add(-audit.MaxClockSkew)
}

// expectedSince returns the record time from which every event belongs to a row of the window.
func (w Window) expectedSince() time.Time {
	if w.confirmed == nil {
		return time.Time{}
	}
	return w.confirmed.ConfirmedAt
}

// tooNarrowError is a clause that says why a window cannot be used.
type tooNarrowError string

func (e tooNarrowError) Error() string { return string(e) }

const (
	errMayHaveLost = tooNarrowError("the table may have lost events")
	errNoPriorRows = tooNarrowError("no row is known to predate the source")
)

// loadNarrowest loads a comparison of the narrowest window that is sure to have all missed rows, and to show all losses.
func (s *sourceStream) loadNarrowest(ctx context.Context) error {
	if w, ok := s.backfillWindow(); ok {
		err := s.loadPartial(ctx, w)
		if reason, tooNarrow := errors.AsType[tooNarrowError](err); tooNarrow {
			return s.loadWindow(ctx, Window{Reason: string(reason)})
		}
		return err
	}
	if reason := s.reasonToCompareAll(); reason != "" {
		return s.loadWindow(ctx, Window{Reason: reason})
	}

	err := s.loadSinceConfirmation(ctx)
	reason, tooNarrow := errors.AsType[tooNarrowError](err)
	if !tooNarrow {
		return err
	}
	if reason == errMayHaveLost { // the next window would lack the same rows
		return s.loadWindow(ctx, Window{Reason: string(reason)})
	}

	err = s.loadSinceStart(ctx, string(reason))
	next, tooNarrow := errors.AsType[tooNarrowError](err)
	if !tooNarrow {
		return err
	}
	if next != errNoPriorRows { // otherwise that window had no rows to skip, and the first reason is the one that matters
		reason = next
	}
	return s.loadWindow(ctx, Window{Reason: string(reason)})
}

// reasonToCompareAll returns a clause that says why no partial window will do, or "" if one may.
func (s *sourceStream) reasonToCompareAll() string {
	o := s.outbox
	requested := slices.ContainsFunc(o.Gaps.With(cdc.Requested), func(g cdc.Gap) bool { return g.Key != "" })
	switch {
	case requested:
		return "that was requested"
	case len(o.Gaps) == 0:
		return "no gap is recorded, so any row may be missing"
	case s.spec.Outbox.RowsDeleted():
		return "the table is meant to be empty"
	case o.Start.IsZero():
		return "Ebb does not know which rows predate the source"
	case o.Gaps.Has(cdc.RowsVanished):
		return string(errMayHaveLost)
	case o.MayBeCopy(), o.Gaps.Has(cdc.Moved) && !o.Server.Succeeds(o.Record.Server):
		return "the database was restored or replaced"
	case o.MayBeSnapshot():
		return "the server has restarted, and may have been restored"
	}
	return ""
}

// loadSinceConfirmation loads only the rows that the audit has not confirmed. It returns a [tooNarrowError] if an earlier
// row may be affected too.
//
// Usually none is. The audit stops confirming rows as soon as the slot or the publication shows a gap, so the rows of
// such a gap come after its last confirmation.
func (s *sourceStream) loadSinceConfirmation(ctx context.Context) error {
	if s.outbox.Gaps.Has(cdc.RowsMissing, cdc.TopicLost, cdc.RecordsExpired) { // these can affect a row of any age
		return tooNarrowError("rows that the audit has passed may be missing")
	}
	confirmed, err := audit.ReadConfirmation(ctx, s.cfg.Pool, s.outbox)
	if err != nil {
		return err
	}
	if confirmed == nil {
		return tooNarrowError("the audit has not confirmed the earlier rows")
	}
	if err := s.checkFailover(ctx); err != nil {
		return err
	}
	return s.loadPartial(ctx, Window{Since: confirmed.Since, boundary: &confirmed.Boundary, confirmed: confirmed})
}

// checkFailover returns a [tooNarrowError] if the database has failed over, and may have lost commits.
//
// The audit's window could hide such a loss. If an event near its start has no row in it, that row may be lost, or may
// merely come before the window.
func (s *sourceStream) checkFailover(ctx context.Context) error {
	if !s.outbox.Gaps.Has(cdc.Moved) {
		return nil
	}
	intact, err := s.keptAllCommits(ctx)
	if err != nil {
		return err
	}
	if !intact {
		return tooNarrowError("the failover may have lost events")
	}
	return nil
}

// loadSinceStart loads the rows that do not predate the source. reason is why the audit's confirmation was not enough.
func (s *sourceStream) loadSinceStart(ctx context.Context, reason string) error {
	o := s.outbox
	if o.StartBoundary == nil {
		return tooNarrowError("an earlier recovery has sent a backfill, or found that the server had restarted")
	}
	return s.loadPartial(ctx, Window{Since: o.Start, Reason: reason, boundary: o.StartBoundary})
}

// loadPartial loads the comparison of a partial window. It returns a [tooNarrowError] if that may give another result than
// a full comparison.
func (s *sourceStream) loadPartial(ctx context.Context, w Window) error {
	if err := s.checkBoundary(ctx, *w.boundary); err != nil {
		return err
	}
	// Only the check in the comparison's snapshot counts. This one spares loading most of the table twice.
	err := pgx.BeginFunc(ctx, s.conn, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, "SET LOCAL statement_timeout = 0"); err != nil {
			return err
		}
		return s.checkOlderRow(ctx, tx.Conn(), w)
	})
	if err != nil {
		return err
	}
	if err := s.loadWindow(ctx, w); err != nil {
		return err
	}
	c := s.compared
	if err := s.checkOlderRow(ctx, c.snapshot, w); err != nil {
		return err
	}
	if err := c.checkUnmatched(ctx); err != nil {
		return err
	}
	return c.excuseOlderEvents(ctx)
}

// loadWindow replaces the stream's comparison with one of a window.
func (s *sourceStream) loadWindow(ctx context.Context, w Window) error {
	s.Report.Window = &w
	if !w.partial() {
		s.cfg.Logger.InfoContext(ctx, "comparing all rows of the table, which takes about two minutes per million",
			"source", s.spec.Aggregate, "reason", w.Reason)
	}
	if err := s.openComparison(ctx, w); err != nil {
		return err
	}
	return s.load(ctx, s.compared)
}

// checkBoundary returns a [tooNarrowError] if a boundary does not apply to the table as it is now.
func (s *sourceStream) checkBoundary(ctx context.Context, b cdc.Boundary) error {
	now, err := cdc.TakeBoundary(ctx, s.conn, s.spec.Outbox.Table)
	if err != nil {
		return err
	}
	if now.Table != b.Table {
		return tooNarrowError("the table was replaced")
	}
	history, err := cdc.ReadHistory(ctx, s.relay.DSN, now.Server)
	if err != nil { // a full comparison works without it
		return tooNarrowError(fmt.Sprintf("the server's history is unknown (%s)", err))
	}
	if !now.Continues(b, history) {
		return tooNarrowError("the server's transaction IDs cannot be compared with the recorded ones")
	}
	return nil
}

// checkOlderRow returns a [tooNarrowError] unless the table has a row from before a window. Pruning removes the oldest rows
// first, so such a row shows that none of the window's rows was pruned.
//
// Some services spare a few old rows, such as those that failed. Their pruning shows in the events that have lost their rows,
// but the audit's window leaves those events out. It therefore requires the last audited rows, rather than any.
func (s *sourceStream) checkOlderRow(ctx context.Context, conn *pgx.Conn, w Window) error {
	if w.confirmed == nil {
		return s.checkPriorRow(ctx, conn, *w.boundary)
	}
	exists, err := w.confirmed.HasAnchors(ctx, conn, s.spec)
	if err != nil {
		return cdc.ExplainDenied(ctx, conn, s.spec.Outbox, err)
	}
	if !exists {
		return tooNarrowError("the service has deleted rows that the audit had just confirmed")
	}
	return nil
}

// priorRowsProbed is the number of rows among which checkPriorRow looks for one of the source. Others may share the table.
const priorRowsProbed = 10_000

// checkPriorRow returns errNoPriorRows unless the table has a row of the source from before its start boundary.
func (s *sourceStream) checkPriorRow(ctx context.Context, conn *pgx.Conn, start cdc.Boundary) error {
	mapping := inbox.NewMapping(s.cfg.Namespace, s.spec, s.cfg.Decoder)
	q := relay.Query{Tail: fmt.Sprintf("WHERE NOT %s LIMIT %d", start.AfterSQL(), priorRowsProbed)}
	found := false
	err := relay.ReadRecords(ctx, conn, s.cfg.Namespace, s.spec, q, func(r *kgo.Record, _ []pgtype.Text) error {
		if found {
			return nil
		}
		_, err := audit.EventOf(ctx, mapping, r)
		if errors.Is(err, inbox.ErrNoEvent) {
			return nil
		}
		if err != nil {
			return err
		}
		found = true
		return nil
	})
	if err != nil {
		return fmt.Errorf("read rows of %s: %w", s.spec.Outbox.Table, err)
	}
	if !found {
		return errNoPriorRows
	}
	return nil
}

// checkUnmatched returns a [tooNarrowError] if a partial comparison cannot explain a row or an event:
//
//   - A recent event has no row. Only a full comparison can tell what was lost.
//   - An unknown row is behind the audit's head. It may be an old row that was updated, and whose event was left out.
//   - In the audit's window, a row differs from its event. It may be a new row with the ID of a lost one.
func (c *comparison) checkUnmatched(ctx context.Context) error {
	var lacksRow, lacksEvent, differs bool
	err := c.db.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_temp.events e WHERE at >= $1 AND `+unmatchedSQL+`),
		EXISTS (SELECT FROM pg_temp.table_rows r WHERE behind_head
			AND NOT EXISTS (SELECT FROM pg_temp.matches WHERE row_n = r.n) AND NOT EXISTS (SELECT FROM pg_temp.prior_rows WHERE key = r.key)),
		EXISTS (SELECT FROM pg_temp.matches WHERE NOT exact)`,
		c.window.expectedSince()).Scan(&lacksRow, &lacksEvent, &differs)
	if err != nil {
		return fmt.Errorf("look for unmatched rows and events: %w", err)
	}
	if lacksRow {
		return errMayHaveLost
	}
	if lacksEvent {
		return tooNarrowError("the service has updated old rows, or backdated new ones")
	}
	if differs && c.window.confirmed != nil {
		return tooNarrowError("the service has changed the payloads of rows, or reused their IDs")
	}
	return nil
}

// excuseOlderEvents stops expecting rows for the events that checkUnmatched has allowed to lack one. Their rows are before
// the window.
func (c *comparison) excuseOlderEvents(ctx context.Context) error {
	_, err := c.db.Exec(ctx, "UPDATE pg_temp.events e SET expected = false WHERE "+unmatchedSQL)
	if err != nil {
		return fmt.Errorf("excuse the events of older rows: %w", err)
	}
	return nil
}
