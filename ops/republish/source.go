package republish

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/sources"
)

// compareSource compares a source's table with the stored events and the topic, and plans its rows.
func (s *Stream) compareSource(ctx context.Context) error {
	s.Report.Planned = true
	s.findEarlierGaps()
	db, err := openScratch(ctx, s.cfg.DSN, comparisonTables)
	if err != nil {
		return err
	}
	c := &comparison{db: db, outbox: s.outbox}
	s.compared = c
	intact, err := s.survivedFailover(ctx)
	if err != nil {
		return err
	}
	if intact {
		s.lost = losses{intactUntil: s.outbox.Record.StreamedUntil}
		s.Report.note("its slot and its latest rows survived the failover, so older rows were not compared")
		return nil
	}
	if err := s.load(ctx, c); err != nil {
		return err
	}
	// Read last: retention advances the horizon before it deletes events.
	var horizon time.Time
	if err := s.cfg.Pool.QueryRow(ctx, "SELECT horizon FROM ebb.retention").Scan(&horizon); err != nil {
		return fmt.Errorf("read retention horizon: %w", err)
	}
	if err := s.findLosses(ctx, c, horizon); err != nil {
		return err
	}
	if err := s.plan(ctx, c, horizon); err != nil {
		return err
	}
	for _, g := range s.outbox.Gaps {
		if needsRows(g) && !g.From.IsZero() && !s.Report.lastExpired.Before(g.From) {
			s.Report.addPeriod("possible loss: rows of this period are older than Ebb's retention, so Ebb cannot tell whether it sent them", g)
		}
	}
	return nil
}

// findEarlierGaps lists the gaps that were found before the source's stream began. Any rows that the table
// has for them predate the source, and are not sent.
func (s *Stream) findEarlierGaps() {
	for _, g := range s.outbox.Gaps {
		if g.Cause != cdc.Requested && !g.FoundAt.IsZero() && g.FoundAt.Before(s.outbox.Start) {
			s.Report.addPeriod("the events of this period predate the source, so Ebb cannot republish them", g)
		}
	}
}

// findLosses adds what cannot be republished to the report.
func (s *Stream) findLosses(ctx context.Context, c *comparison, horizon time.Time) error {
	if s.spec.Outbox.RowsDeleted() {
		return s.findDeletedPeriods(ctx, c, horizon)
	}
	c.survivedUntil = s.survivedUntil(ctx)
	sequence, last, err := s.sequence(ctx)
	if err != nil {
		return err
	}
	if err := s.findLost(ctx, c, sequence, last); err != nil {
		return err
	}
	return s.findPruned(ctx, c, last)
}

// resendSource sends the planned rows, and the outcomes that a restored service may have lost.
func (s *Stream) resendSource(ctx context.Context) (err error) {
	r := &s.Report
	if err := s.compared.send(ctx, s.cfg, s.relay, &r.Plan); err != nil {
		return err
	}
	if r.LostCount == 0 && (s.cfg.NothingLost || !s.outbox.Gaps.Restored()) {
		return nil
	}
	since := s.lost.intactUntil
	if !since.IsZero() {
		since = since.Add(-commitMargin)
	}
	r.Outcomes, err = s.cfg.Store.ResendOutcomes(ctx, s.spec.Aggregate, since)
	return err
}

// since returns the time of the oldest row to consider, or zero for all rows.
func (s *Stream) since() time.Time {
	gaps := s.outbox.Gaps
	if len(gaps) > 1 || s.outbox.Start.IsZero() { // every row may then require a decision
		return time.Time{}
	}
	return requestedSince(gaps)
}

// Validate returns an error if a decision names a source that is not among specs, or if it backfills one
// that keeps no rows.
func (d Decisions) Validate(specs []*sources.Spec) error {
	for _, name := range d.Backfill {
		if !slices.ContainsFunc(specs, func(s *sources.Spec) bool { return s.Aggregate == name && s.HasStream() && !s.Outbox.RowsDeleted() }) {
			return fmt.Errorf("cannot send the rows of %s: it is not a recovered source whose table keeps its rows", name)
		}
	}
	return nil
}
