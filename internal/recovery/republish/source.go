package republish

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/sources"
)

// sourceStream is the [kind] of a source's stream.
type sourceStream struct {
	*Stream
	spec *sources.Spec
	lost losses
}

// ForSource returns the repair of a source's stream. The source need not be registered.
func ForSource(cfg Config, source string) *Stream {
	s := newStream(cfg, source)
	spec := cfg.Sources.Get(source).Spec
	s.kind = &sourceStream{Stream: s, spec: spec}
	s.hasTable = s.registered() && spec.HasStream()
	s.foreign = s.hasTable && spec.Outbox.Database != ""
	return s
}

func (s *sourceStream) topic() string { return s.spec.Topic(s.cfg.Namespace) }

func (s *sourceStream) relayConfig() (relay.Config, error) {
	earlier := relay.EarlierSpecs(s.cfg.Sources, s.cfg.Sources.Get(s.spec.Aggregate))
	return relay.Config{Env: s.cfg.Env, Earlier: earlier}.ForSource(s.spec)
}

func (s *sourceStream) readOutbox(ctx context.Context) (cdc.Outbox, error) {
	if s.HasTable() {
		return cdc.ReadOutbox(ctx, s.cfg.Pool, s.conn, s.spec, s.cfg.Slot)
	}
	gaps, err := s.openGaps(ctx)
	return cdc.Outbox{Assessment: cdc.Assessment{Gaps: gaps}}, err
}

func (s *sourceStream) find(ctx context.Context) error {
	if s.registered() {
		reason, err := lostSourceTopic(ctx, s.cfg, s.spec)
		if err != nil {
			return err
		}
		s.lose(cdc.Gap{Cause: cdc.TopicLost, Reason: reason})
	}
	if err := s.findExpiredRecords(ctx); err != nil {
		return err
	}
	if !s.HasTable() {
		return nil
	}
	if !s.outbox.Exists() {
		table := s.spec.Outbox.Table
		return PendingError(fmt.Sprintf("table %s does not exist; %s", table, cdc.MissingTableFix(s.spec.Aggregate, table)))
	}
	routing, err := cdc.ReadRouting(ctx, s.conn, s.spec.Outbox.Table)
	if err != nil {
		return err
	}
	s.diversion = routing.Diversion(s.spec.Outbox.Table)
	return relay.CheckTable(ctx, s.conn, s.spec)
}

func (s *sourceStream) coversTopic(topic string) bool { return topic == s.topic() }

func (s *sourceStream) topicSpecs(context.Context) ([]topics.Spec, error) {
	return []topics.Spec{s.cfg.eventTopic(s.topic())}, nil
}

// compare compares the table with the stored events and the topic, and plans its rows.
func (s *sourceStream) compare(ctx context.Context) error {
	if !s.HasTable() {
		for _, g := range s.outbox.Gaps {
			s.Report.addPeriod("Ebb has no table from which to republish the records of topic "+s.topic(), g)
		}
		return nil
	}
	s.Report.Planned = true
	s.Report.MayBeCopy = s.outbox.MayBeCopy()
	if s.Report.MayBeCopy && s.outbox.Slot.Usable() {
		s.Report.note("the rows that its slot has yet to deliver are not counted, and would be sent too")
	}
	s.findEarlierGaps()
	intact, err := s.survivedFailover(ctx)
	if err != nil {
		return err
	}
	if intact {
		s.lost = losses{intactUntil: s.outbox.Record.StreamedUntil}
		s.Report.note("its slot and its latest rows survived the failover, so older rows were not compared")
		return s.openComparison(ctx, Window{}) // it stays empty
	}
	if err := s.loadNarrowest(ctx); err != nil {
		return err
	}
	c := s.compared
	if err := s.datePriorRows(ctx, c); err != nil {
		return err
	}
	// Read last: retention advances the horizon before it deletes events.
	var horizon time.Time
	if err := s.cfg.Pool.QueryRow(ctx, "SELECT horizon FROM ebb.retention").Scan(&horizon); err != nil {
		return fmt.Errorf("read retention horizon: %w", err)
	}
	if err := s.reportLosses(ctx, c, horizon); err != nil {
		return err
	}
	if err := s.findUnordered(ctx, c); err != nil {
		return err
	}
	if err := s.plan(ctx, c, horizon); err != nil {
		return err
	}
	if err := s.planBacklog(ctx, c); err != nil {
		return err
	}
	for _, g := range s.outbox.Gaps {
		if needsRows(g) && !g.From.IsZero() && !s.Report.lastExpired.Before(g.From) {
			s.Report.addPeriod("possible loss: rows of this period are older than Ebb's retention, so Ebb cannot tell whether it sent them", g)
		}
	}
	return s.findUnrelatedRows(ctx, c)
}

// openComparison replaces the stream's comparison with an empty one.
func (s *sourceStream) openComparison(ctx context.Context, w Window) error {
	s.closeComparison()
	db, err := openScratch(ctx, s.cfg.DSN, comparisonTables)
	if err != nil {
		return err
	}
	s.compared = &comparison{db: db, outbox: s.outbox, window: w}
	return nil
}

// findUnrelatedRows keeps the stream stopped if nothing shows that the new rows of a replaced database belong to this
// installation. Usually the events that the table has lost do that, but a staging installation may have had none.
func (s *sourceStream) findUnrelatedRows(ctx context.Context, c *comparison) error {
	r := &s.Report
	was := s.outbox.Record
	moved := s.outbox.Gaps.With(cdc.Moved)
	replaced := s.foreign && len(moved) > 0 && was.Exists() && !was.Server.SharesCatalog(s.outbox.Server)
	if !replaced || s.cfg.NothingLost || r.New == 0 {
		return nil
	}
	if err := c.db.QueryRow(ctx, "SELECT NOT EXISTS (SELECT FROM pg_temp.matches)").Scan(&r.unrelated); err != nil {
		return fmt.Errorf("look for known rows: %w", err)
	}
	if r.unrelated && r.LostCount == 0 {
		r.addPeriod("the table is in another database, and has none of the events that Ebb knows", moved[0])
	}
	return nil
}

// findEarlierGaps lists the gaps that were found before the source's stream began. Any rows that the table
// has for them predate the source, and are not sent.
func (s *sourceStream) findEarlierGaps() {
	for _, g := range s.outbox.Gaps {
		if g.Cause != cdc.Requested && !g.FoundAt.IsZero() && g.FoundAt.Before(s.outbox.Start) {
			s.Report.addPeriod("the events of this period predate the source, so Ebb cannot republish them", g)
		}
	}
}

// reportLosses adds what cannot be republished to the report.
func (s *sourceStream) reportLosses(ctx context.Context, c *comparison, horizon time.Time) error {
	if s.spec.Outbox.RowsDeleted() {
		return s.findDeletedPeriods(ctx, c, horizon)
	}
	c.survivedUntil = s.survivedUntil(ctx)
	sequence, err := s.readSequence(ctx)
	if err != nil {
		return err
	}
	if err := s.findLost(ctx, c, sequence); err != nil {
		return err
	}
	return s.findPruned(ctx, c, sequence.last)
}

// resend sends the planned rows, and the outcomes that a restored service may have lost.
func (s *sourceStream) resend(ctx context.Context) (err error) {
	if !s.HasTable() {
		return nil
	}
	r := &s.Report
	if err := s.publishBacklog(ctx, s.compared.fromSlot); err != nil {
		return err
	}
	if err := s.compared.send(ctx, s.cfg, s.relay, &r.Plan); err != nil {
		return err
	}
	if s.outbox.Gaps.Has(cdc.RowsMissing) && !s.spec.Outbox.RowsDeleted() {
		r.note("resent rows do not pass through the stream, so the repair is not confirmed until a new event arrives; see `ebb status`")
	}
	if r.LostCount == 0 && (s.cfg.NothingLost || !s.outbox.Gaps.Restored()) {
		return nil
	}
	since := s.lost.intactUntil
	if !since.IsZero() {
		since = since.Add(-commitMargin)
	}
	r.Outcomes, err = s.cfg.Store.Outcomes.ResendOutcomes(ctx, s.spec.Aggregate, since)
	return err
}

func (s *sourceStream) saveRecord(ctx context.Context, tx pgx.Tx) error {
	if !s.HasTable() {
		return nil
	}
	backfill := requestedBackfill(s.outbox.Gaps)
	if backfill != nil {
		s.outbox.StartBoundary = nil // the backfilled rows are before it
	}
	if err := s.outbox.Recovered(ctx, tx, s.Report.resolution(), "SELECT key FROM pg_temp.exclusions"); err != nil {
		return err
	}
	if backfill == nil {
		return nil
	}
	return s.saveBackfill(ctx, tx, backfill)
}

// since returns the time of the oldest row to consider, or zero for all rows.
func (s *sourceStream) since() time.Time {
	gaps := s.outbox.Gaps
	if len(gaps) > 1 || s.outbox.Start.IsZero() { // every row may then require a decision
		return time.Time{}
	}
	return requestedSince(gaps)
}
