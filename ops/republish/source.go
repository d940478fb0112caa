package republish

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/internal/failpoint"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/internal/sleep"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/sources"
)

// Source is the recovery of one source. Call Find, and then Preview or Run if
// Report has reasons.
type Source struct {
	Report SourceReport

	cfg    Config
	spec   *sources.Spec
	relay  relay.Config
	conn   *pgx.Conn // to the table's database; nil for an external topic
	outbox cdc.Outbox

	dropSlot bool
	since    time.Time // of the oldest row to republish
	compared *comparison
	lost     losses
}

// OpenSource connects to a source's database. cfg describes Ebb's own stream.
func OpenSource(ctx context.Context, cfg Config, spec *sources.Spec) (s *Source, err error) {
	s = &Source{cfg: cfg, spec: spec, Report: SourceReport{Source: spec.Aggregate, Reasons: []string{}}}
	s.resetReport()
	if !spec.HasStream() {
		return s, nil
	}
	s.relay, err = relay.Config{Env: cfg.Env}.ForSource(spec)
	if err != nil {
		return nil, err
	}
	s.conn, err = pgsession.Connect(ctx, s.relay.DSN, "ebb-recover")
	if err != nil {
		return nil, fmt.Errorf("connect to its database: %w", err)
	}
	return s, nil
}

// Close closes the connections.
func (s *Source) Close() {
	s.closeComparison()
	if s.conn != nil {
		_ = s.conn.Close(context.Background())
	}
}

func (s *Source) closeComparison() {
	if s.compared != nil {
		s.compared.close()
	}
	s.compared = nil
}

func (s *Source) resetReport() {
	s.Report = SourceReport{
		Source: s.Report.Source, Reasons: s.Report.Reasons, Plan: Plan{Held: []HeldRow{}},
		Lost: []LostEvent{}, Periods: []Period{}, Notes: []string{},
	}
}

// Run repairs the source's stream. If the report then lists held rows or unaccepted losses, it
// republishes nothing and returns an error, and the stream stays stopped. stopConnector is called once
// the loss is recorded, and must leave no Debezium connector reading the slot.
func (s *Source) Run(ctx context.Context, stopConnector func() error) error {
	unlock, err := s.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	gaps := s.outbox.Gaps
	if len(gaps.Stopping()) == 0 {
		gaps = append(gaps, cdc.Gap{Source: s.spec.Aggregate, Cause: cdc.Requested, Reason: "a recovery is unfinished"})
	}
	for _, gap := range gaps {
		if err := cdc.RecordGap(ctx, s.cfg.Pool, gap); err != nil {
			return err
		}
	}
	s.closeComparison() // its snapshot holds a lock on the table
	if s.conn != nil {
		if err := stopConnector(); err != nil {
			return err
		}
		if err := s.renew(ctx); err != nil {
			return err
		}
	}
	if err := s.Preview(ctx); err != nil {
		return err
	}
	if err := s.Report.pending(s.cfg.AcceptLoss); err != nil {
		return err
	}
	if err := s.finish(ctx); err != nil {
		return err
	}
	s.Report.Finished = true
	return nil
}

// finish resumes the source's stream. A source without a database has no stream, so finish resets
// its offsets and closes the gap.
func (s *Source) finish(ctx context.Context) error {
	if s.conn != nil {
		return s.resume(ctx)
	}
	if err := s.resetOffsets(ctx); err != nil {
		return err
	}
	return cdc.CloseGapsOf(ctx, s.cfg.Pool, s.spec.Aggregate, cdc.Accepted)
}

// lock excludes a second recovery of the source, which could republish after the stream has resumed.
func (s *Source) lock(ctx context.Context) (unlock func(), err error) {
	conn, err := pgsession.Connect(ctx, s.cfg.DSN, "ebb-recover")
	if err != nil {
		return nil, err
	}
	unlock = func() { _ = conn.Close(context.WithoutCancel(ctx)) }
	var locked bool
	err = conn.QueryRow(ctx, "SELECT pg_try_advisory_lock(hashtextextended('ebb recover ' || $1, 0))", s.spec.Aggregate).Scan(&locked)
	if err == nil && !locked {
		err = errors.New("another recovery of this source is running")
	}
	if err == nil {
		err = s.excludeChanges(ctx, conn)
	}
	if err != nil {
		unlock()
	}
	return unlock, err
}

// excludeChanges blocks `ebb apply` and `ebb source remove` until conn is closed, and verifies
// that neither has changed the source since it was read.
func (s *Source) excludeChanges(ctx context.Context, conn *pgx.Conn) error {
	if err := sources.Lock(ctx, conn, s.spec.Aggregate); err != nil {
		return err
	}
	set, err := sources.Load(ctx, conn)
	if err == nil && !set.Unchanged(s.spec) {
		return errors.New("the source was changed or removed while the recovery was starting; check `ebb source list` and try again")
	}
	return err
}

// renew recreates the topic, the publication and the slot as needed. From then on every row is in the
// slot or visible in the table.
func (s *Source) renew(ctx context.Context) error {
	if err := s.releaseSlot(ctx); err != nil {
		return err
	}
	topic := s.cfg.eventTopic(s.spec.Topic(s.relay.Namespace))
	if _, err := topics.Ensure(ctx, s.relay.Kafka, []topics.Spec{topic}); err != nil {
		return err
	}
	if s.dropSlot {
		if err := cdc.DropSlot(ctx, s.conn, s.relay.Slot); err != nil {
			return err
		}
	}
	if err := s.outbox.RepairPublication(ctx, s.conn); err != nil {
		return err
	}
	if err := s.ensureSlot(ctx); err != nil {
		return err
	}
	s.dropSlot = false
	gaps := s.outbox.Gaps
	var err error
	s.outbox, err = cdc.ReadOutbox(ctx, s.cfg.Pool, s.conn, s.spec, s.cfg.Slot)
	s.outbox.Gaps = gaps
	if reason := s.outbox.Publication.Defect.Reason; err == nil && reason != "" {
		err = errors.New(reason + "; repeat the command")
	}
	return errors.Join(err, failpoint.Hit("republish.slot"))
}

func (s *Source) ensureSlot(ctx context.Context) error {
	table := s.spec.Outbox.Table
	_, err := cdc.Setup(ctx, s.conn, cdc.Config{
		Slot: s.relay.Slot, Publication: s.relay.Publication, Table: table, NoGrants: s.spec.Outbox.Database != "",
	})
	if !isDenied(err) || s.outbox.Publication.Includes() {
		return err
	}
	sql := cdc.CreatePublicationSQL(s.relay.Publication, table)
	if s.outbox.Publication.Exists() {
		sql = "ALTER PUBLICATION " + pgx.Identifier{s.relay.Publication}.Sanitize() + " ADD TABLE " + s.spec.Outbox.Identifier()
	}
	return fmt.Errorf("%w; have the table's owner run this, then repeat the command: %s", err, sql)
}

// releaseSlot disconnects the slot's reader. The relay does not reconnect while the gap is recorded.
func (s *Source) releaseSlot(ctx context.Context) error {
	waiting, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for {
		found, err := cdc.DisconnectReader(ctx, s.conn, s.relay.Slot)
		switch {
		case err != nil && !isDenied(err):
			return err
		case err == nil && !found:
			return nil
		case !sleep.For(waiting, 100*time.Millisecond):
			return fmt.Errorf("slot %s is still in use; stop the relay, or pass --connect if Debezium reads it", s.relay.Slot)
		}
	}
}

// Preview fills in what Run would republish, hold and list as lost. It changes nothing.
func (s *Source) Preview(ctx context.Context) error {
	s.resetReport()
	r := &s.Report
	if s.conn == nil {
		r.addPeriod("Ebb cannot republish the records of external topic "+s.spec.ExternalTopic, time.Time{}, time.Time{})
		return nil
	}
	s.closeComparison()
	db, err := openScratch(ctx, s.cfg.DSN, comparisonTables)
	if err != nil {
		return err
	}
	c := &comparison{db: db, outbox: s.outbox}
	s.compared = c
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
	return s.plan(ctx, c, horizon)
}

// findLosses adds what cannot be republished to the report.
func (s *Source) findLosses(ctx context.Context, c *comparison, horizon time.Time) error {
	if s.spec.Outbox.RowsDeleted() {
		return s.findDeletedPeriod(ctx, c, horizon)
	}
	sequence, last, err := s.sequence(ctx)
	if err != nil {
		return err
	}
	if err := s.findLost(ctx, c, sequence, last); err != nil {
		return err
	}
	return s.findPruned(ctx, c, last)
}

// resume republishes the planned rows and lets the stream continue from the slot.
func (s *Source) resume(ctx context.Context) (err error) {
	r := &s.Report
	if err := s.compared.send(ctx, s.relay); err != nil {
		return err
	}
	if err := s.resetOffsets(ctx); err != nil {
		return err
	}
	if len(r.Lost) > 0 || s.outbox.Gaps.Restored() && !s.cfg.NothingLost {
		since := s.lost.intactUntil
		if !since.IsZero() {
			since = since.Add(-commitMargin)
		}
		r.Outcomes, err = s.cfg.Store.ResendOutcomes(ctx, s.spec.Aggregate, since)
		if err != nil {
			return err
		}
	}
	if err := failpoint.Hit("republish.sent"); err != nil {
		return err
	}
	if err := relay.Accept(ctx, s.relay); err != nil {
		return err
	}
	return s.outbox.Recovered(ctx, s.compared.db, "SELECT key FROM pg_temp.exclusions", s.backfill())
}

func (s *Source) backfill() bool { return slices.Contains(s.cfg.Backfill, s.spec.Aggregate) }

func (s *Source) resetOffsets(ctx context.Context) error {
	return resetOffsets(ctx, s.cfg, func(topic string) bool { return topic == s.spec.Topic(s.relay.Namespace) })
}

// Validate returns an error if a decision names a source that is not among specs or keeps no rows.
func (d Decisions) Validate(specs []*sources.Spec) error {
	for _, arg := range slices.Concat(d.Backfill, d.Release) {
		name := arg
		if !slices.Contains(d.Backfill, arg) {
			name, _, _ = strings.Cut(arg, ":")
		}
		if !slices.ContainsFunc(specs, func(s *sources.Spec) bool { return s.Aggregate == name && s.HasStream() && !s.Outbox.RowsDeleted() }) {
			return fmt.Errorf("cannot send the rows of %s: it is not a recovered source whose table keeps its rows", name)
		}
	}
	return nil
}
