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
	slotLost bool      // the slot cannot deliver every row
	since    time.Time // of the oldest row to republish
	compared comparison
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

// Close closes the connection to the source's database.
func (s *Source) Close() {
	if s.conn != nil {
		_ = s.conn.Close(context.Background())
	}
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
		r.addPeriod("Ebb cannot republish the records of external topic "+s.spec.ExternalTopic, time.Time{})
		return nil
	}
	h, err := s.readHistory(ctx)
	if err != nil {
		return err
	}
	rows, err := s.readRows(ctx, h)
	if err != nil {
		return err
	}
	// Read last: retention advances the horizon before it deletes events.
	var horizon time.Time
	if err := s.cfg.Pool.QueryRow(ctx, "SELECT horizon FROM ebb.retention").Scan(&horizon); err != nil {
		return fmt.Errorf("read retention horizon: %w", err)
	}
	if s.spec.Outbox.RowsDeleted() {
		s.findDeletedPeriod(h, horizon)
	} else if err := s.findLost(ctx, h, rows); err != nil {
		return err
	}
	rows = slices.DeleteFunc(rows, func(r row) bool { return !r.Time.IsZero() && r.Time.Before(s.since) })
	rows, err = s.omitPending(ctx, rows)
	if err != nil {
		return err
	}
	r.Plan, err = newPlan(s.outbox, rows, horizon, s.cfg.Decisions)
	r.Events = len(r.send)
	return err
}

// omitPending removes the rows that the slot will deliver in commit order, so that rows written during a
// recovery are never held or skipped. It keeps those that a missed row of their aggregate follows.
func (s *Source) omitPending(ctx context.Context, rows []row) ([]row, error) {
	if s.dropSlot || !slices.ContainsFunc(rows, func(r row) bool { return !r.stored }) {
		return rows, nil
	}
	pending, err := cdc.PendingRows(ctx, s.conn, s.spec, s.cfg.Slot)
	if err != nil {
		return nil, err
	}
	var kept []row
	missed := map[string]bool{}
	for _, r := range slices.Backward(rows) {
		if !r.stored && pending[string(r.Key)] && !missed[r.AggregateID] {
			continue
		}
		missed[r.AggregateID] = missed[r.AggregateID] || !r.stored && !r.Prior && !r.Skipped
		kept = append(kept, r)
	}
	slices.Reverse(kept)
	return kept, nil
}

// findDeletedPeriod reports the period whose rows existed only in the WAL or the topic.
func (s *Source) findDeletedPeriod(h *history, horizon time.Time) {
	gaps := s.outbox.Gaps
	from := s.outbox.Start
	if s.cfg.NothingLost && !s.slotLost && !gaps.Unbounded() {
		return
	}
	if horizon.After(from) { // consumers no longer recognize earlier events as duplicates
		from = horizon
	}
	if !gaps.Unbounded() {
		from = h.latest(from)
	}
	s.Report.addPeriod("the table keeps no rows to republish", from)
	if gaps.Restored() {
		s.Report.note("Ebb cannot list the events that the service has lost; compare the sagas since its restore point with its records")
	}
}

// resume republishes the planned rows and lets the stream continue from the slot.
func (s *Source) resume(ctx context.Context) (err error) {
	r := &s.Report
	r.Events, err = relay.Republish(ctx, s.relay, time.Time{}, relay.Selection{Table: s.spec.Outbox.Table, Rows: r.send})
	if err != nil {
		return err
	}
	if err := s.resetOffsets(ctx); err != nil {
		return err
	}
	if len(r.Lost) > 0 || s.outbox.Gaps.Restored() && !s.cfg.NothingLost {
		since := s.compared.intactUntil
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
	excluded := r.skipped
	for _, e := range s.compared.lost {
		excluded = append(excluded, e.key())
	}
	return s.outbox.Recovered(ctx, s.cfg.Pool, excluded, s.backfill())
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
