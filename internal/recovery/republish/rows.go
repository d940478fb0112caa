package republish

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgtype/zeronull"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// row is an outbox row and what Ebb knows about it.
type row struct {
	// ID is the event ID as the service wrote it. Type is empty if the row does not match the mapping.
	ID, AggregateID, Type string
	// Version and Time are the values of the source's fields, or zero.
	Version int64
	Time    time.Time
	// Key is the row's value of [cdc.RowKeySQL].
	Key []byte
	// Prior reports whether the row predates the source.
	Prior bool

	location   string    // ctid in the comparison's snapshot
	position   int64     // in the most likely commit order of the whole table
	oldDefault bool      // it was written before the time column got its current default
	priorID    bool      // it may be a row that was recorded as prior; see cdc.QueuePriorCheck
	leftOut    bool      // it predates the source and the start of a backfill, and is not sent
	stored     bool      // Ebb or the topic has the event, so consumers deduplicate it
	storedAt   time.Time // the stored event's time
	held       bool      // an earlier run has published it with a hold reason, and it is still undecided
	lastStored time.Time // the latest storedAt of this row and of the aggregate's rows before it
	published  bool      // resending it is unnecessary
	pending    bool      // the slot has yet to deliver it
	unmapped   bool      // the row matches the mapping, but its only record does not
	ignored    bool      // its type is listed under ignore, and no destination or cancel rule has it
	inDoubt    bool      // it may have been sent in the lost period
	holdReason string    // why it requires an operator's decision, or ""
}

// rowsSQL returns the query for the rows of each aggregate in their most likely commit order. Rows are
// ordered by time and serial ID, or by ID alone if only that can be trusted, and then by transaction ID.
// A row never precedes a lower version of its aggregate, even if the writer's clock went backward.
func (c *comparison) rowsSQL() string {
	order := "written_at NULLS FIRST, age DESC, location::tid"
	switch {
	case c.outbox.OrderedByID() && !c.outbox.OrderedByTime():
		order = "length(id), id, age DESC, location::tid"
	case c.outbox.OrderedByID():
		order = "written_at NULLS FIRST, length(id), id, age DESC, location::tid"
	}
	position := "rank"
	if c.outbox.Versioned() {
		position = "max(rank) OVER (PARTITION BY aggregate_id, version = 0 ORDER BY version, rank)"
	}
	return `SELECT id, aggregate_id, type, version, written_at, r.key, location, ` + position + ` AS position,
		x.key IS NOT NULL, e.at, coalesce(e.published, false), coalesce(e.unmapped AND NOT r.no_payload, false), p.key IS NOT NULL,
		coalesce(e.held, false), old_default
	FROM (SELECT *, row_number() OVER (ORDER BY ` + order + `) AS rank FROM pg_temp.table_rows) r
	LEFT JOIN (
		SELECT row_n, min(at) AS at, bool_or(in_topic OR NOT exact) AS published, bool_and(unmapped) AS unmapped, bool_or(held) AS held
		FROM pg_temp.matches JOIN pg_temp.events ON n = event_n GROUP BY row_n
	) e ON e.row_n = r.n
	LEFT JOIN pg_temp.prior_rows x ON x.key = r.key
	LEFT JOIN (SELECT DISTINCT key FROM pg_temp.pending) p ON p.key = r.key
	ORDER BY aggregate_id, position, version, rank`
}

func scanRow(from pgx.CollectableRow) (r row, err error) {
	var writtenAt, storedAt pgtype.Timestamptz
	err = from.Scan(&r.ID, &r.AggregateID, &r.Type, &r.Version, &writtenAt, &r.Key, &r.location, &r.position,
		&r.Prior, &storedAt, &r.published, &r.unmapped, &r.pending, &r.held, &r.oldDefault)
	r.Time = writtenAt.Time
	r.storedAt = storedAt.Time
	// If an earlier mapping or the publication left a column out of the record, only the row can supply the event.
	r.unmapped = r.unmapped && r.Type != ""
	r.stored = storedAt.Valid && !r.unmapped
	r.published = r.published && r.stored
	return r, err
}

// planner applies a [Plan] to one aggregate after another, and writes the result to the table sends.
// It holds only the rows of one aggregate, from the last one that needs no decision.
type planner struct {
	*Plan
	since     time.Time // of the oldest row to consider
	usedTypes []string
	ebb       batchSender

	sends     *tableWriter
	sent      int64
	aggregate []row
}

// batchSender is a pool or a connection.
type batchSender interface {
	SendBatch(ctx context.Context, b *pgx.Batch) pgx.BatchResults
}

// plan decides on the compared rows.
func (s *sourceStream) plan(ctx context.Context, c *comparison, horizon time.Time) error {
	used, err := s.usedTypes(ctx)
	if err != nil {
		return err
	}
	s.Report.Plan = newPlan(s.outbox, horizon)
	s.Report.unordered = c.unordered
	s.Report.firstAdded = s.firstAdded()
	backfills, err := cdc.Backfills(ctx, s.cfg.Pool)
	if err != nil {
		return err
	}
	s.Report.earlierBackfills = backfills.Of(s.spec.Aggregate)
	s.Report.predecessors, err = s.findPredecessors(ctx)
	if err != nil {
		return err
	}
	s.Report.lost, err = s.cfg.lostPeriod(ctx, s.spec.Aggregate)
	if err != nil {
		return err
	}
	if err := s.loadBoundaries(ctx); err != nil {
		return err
	}
	p := &planner{Plan: &s.Report.Plan, since: s.since(), usedTypes: used, ebb: s.cfg.Pool}
	err = p.run(ctx, c)
	s.Report.Events = int(p.sent)
	return err
}

// lostPeriod returns a source's lost period, which is zero if it has none.
func (c Config) lostPeriod(ctx context.Context, source string) (sagastore.LostPeriod, error) {
	if period, found := c.LostPeriods[source]; found {
		return period, nil
	}
	return c.Store.Restorer.LostPeriod(ctx, source)
}

// usedTypes returns the event types that a destination or a rule of the source names.
func (s *sourceStream) usedTypes(ctx context.Context) ([]string, error) {
	versions, err := s.cfg.Store.Definitions.Versions(ctx)
	if err != nil {
		return nil, err
	}
	used := slices.Concat(s.spec.CreatedBy, s.spec.CanceledBy)
	for _, v := range versions {
		if v.Aggregate == s.spec.Aggregate {
			used = append(used, v.EventTypes...)
		}
	}
	return used, nil
}

func (p *planner) run(ctx context.Context, c *comparison) error {
	p.sends = c.db.writer("sends", "position", "n", "key", "location", "row_time", "in_doubt", "hold_reason")
	err := eachBatch(ctx, c.db, c.rowsSQL(), scanRow, func(rows []row) error {
		if err := p.markPriorIDs(ctx, rows); err != nil {
			return err
		}
		for _, r := range rows {
			if err := p.add(ctx, r); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("plan the rows: %w", err)
	}
	if err := p.settle(ctx); err != nil {
		return err
	}
	return p.sends.finish(ctx)
}

// markPriorIDs sets priorID in the rows that appear to be new.
func (p *planner) markPriorIDs(ctx context.Context, rows []row) error {
	var unknown []*row
	var candidates []cdc.Candidate
	for i, r := range rows {
		if !r.stored && !r.Prior {
			earliest, _ := r.timeBounds(p.outbox)
			unknown = append(unknown, &rows[i])
			candidates = append(candidates, cdc.Candidate{Source: p.outbox.Spec.Aggregate, Key: r.Key, WrittenAt: earliest})
		}
	}
	var b pgx.Batch
	cdc.QueuePriorCheck(&b, candidates, func(i int) { unknown[i].priorID = true })
	if err := p.ebb.SendBatch(ctx, &b).Close(); err != nil {
		return fmt.Errorf("read excluded rows: %w", err)
	}
	return nil
}

// add takes the next row. It first settles the buffered rows if no later row can affect them. That
// is so if the row belongs to another aggregate, or if it and the only buffered row are both stored
// events and that one is not held.
func (p *planner) add(ctx context.Context, r row) error {
	if !r.Time.IsZero() && r.Time.Before(p.since) {
		return nil
	}
	r.ignored = p.ignores(r.Type)
	r.published = r.published || r.stored && !mayBeUnread(p.outbox.Gaps, r.storedAt)
	isExcluded := p.exclude(r)
	r.leftOut = isExcluded && r.Prior && p.Backfill != nil && !r.ignored
	if isExcluded && !r.leftOut {
		return nil
	}
	r.inDoubt = !r.leftOut && p.mayHaveBeenSent(r)
	p.countInDoubt(r)
	if r.inDoubt && (r.Time.IsZero() || !p.lost.Covers(r.Time)) {
		r.pending = false // consumers would not recognize the slot's copy as being in doubt
	}
	earlier := p.aggregate
	continues := len(earlier) > 0 && earlier[0].AggregateID == r.AggregateID
	r.lastStored = r.storedAt
	if continues && earlier[len(earlier)-1].lastStored.After(r.lastStored) {
		r.lastStored = earlier[len(earlier)-1].lastStored
	}
	if !continues || len(earlier) == 1 && earlier[0].stored && !earlier[0].held && r.stored {
		if err := p.settle(ctx); err != nil {
			return err
		}
	}
	p.aggregate = append(p.aggregate, r)
	return nil
}

// ignores reports whether rows of a type can never cause calls. That is not so for a type that no file mentions,
// because an operator may retry its dead letters. For example, it may be a cancel that was renamed.
func (p *planner) ignores(eventType string) bool {
	return p.outbox.Spec.Ignores(eventType) && !slices.Contains(p.usedTypes, eventType)
}

// mayBeUnread reports whether a consumer may have missed a stored event whose record is gone.
func mayBeUnread(gaps cdc.Gaps, storedAt time.Time) bool {
	return slices.ContainsFunc(gaps, func(g cdc.Gap) bool {
		return g.Cause == cdc.TopicLost || (g.Cause == cdc.RecordsExpired || g.Key == keySince) && storedAt.After(g.From.Add(-commitMargin))
	})
}

// settle decides on the rows that were added since the last call.
func (p *planner) settle(ctx context.Context) error {
	rows := omitPending(p.aggregate)
	p.aggregate = p.aggregate[:0]
	p.decide(rows)
	if p.Backfill != nil {
		p.Backfill.count(rows)
		rows = slices.DeleteFunc(rows, row.isLeftOut)
	}
	for i, at := range p.rowTimes(rows) {
		r := rows[i]
		p.count(r)
		if r.published {
			continue
		}
		p.sent++
		if err := p.sends.add(ctx, r.position, p.sent, r.Key, r.location, zeronull.Timestamptz(at), r.inDoubt, r.holdReason); err != nil {
			return err
		}
	}
	return nil
}

// omitPending removes the rows of an aggregate that can be left to the slot. The slot delivers them
// in commit order, so rows that are written during a recovery are never held or skipped.
//
// A pending row is kept if a missed row follows it. For example, if the slot has row A but not the
// later row B, the recovery sends both. If it sent only B, then B would reach Kafka before A.
func omitPending(rows []row) []row {
	var kept []row
	missed := false
	for _, r := range slices.Backward(rows) {
		if !r.stored && r.pending && !missed {
			continue
		}
		missed = missed || !r.stored && !r.Prior
		kept = append(kept, r)
	}
	slices.Reverse(kept)
	return kept
}

// send publishes the planned rows in order, and stores those that are held.
func (c *comparison) send(ctx context.Context, cfg Config, stream relay.Config, plan *Plan) error {
	began := time.Now()
	if err := c.publish(ctx, stream); err != nil {
		return err
	}
	if plan.HeldCount > 0 {
		if err := c.storeHeld(ctx, cfg, began); err != nil {
			return err
		}
	}
	return cfg.Store.Restorer.MarkRepublished(ctx, c.outbox.Spec.Aggregate)
}

func (c *comparison) publish(ctx context.Context, stream relay.Config) error {
	publisher, err := relay.NewRepublisher(stream, c.snapshot)
	if err != nil {
		return err
	}
	defer publisher.Close()
	scan := func(from pgx.CollectableRow) (r relay.SelectedRow, err error) {
		err = from.Scan(&r.Key, &r.Location, (*zeronull.Timestamptz)(&r.Time), &r.InDoubt, &r.HoldReason)
		return r, err
	}
	return eachBatch(ctx, c.db, "SELECT key, location, row_time, in_doubt, hold_reason FROM pg_temp.sends ORDER BY position, n", scan,
		func(rows []relay.SelectedRow) error { return publisher.SendRows(ctx, rows) })
}

// follows reports whether the table's columns show that r was written after prev, the preceding
// row of its aggregate.
func (r row) follows(prev row, o cdc.Outbox) bool {
	if r.Version != prev.Version {
		return true
	}
	if o.OrderedByID() { // false if the IDs contradict the times
		return len(r.ID) > len(prev.ID) || len(r.ID) == len(prev.ID) && r.ID > prev.ID
	}
	return o.OrderedByTime() && !r.oldDefault && !prev.Time.IsZero() && r.Time.After(prev.Time)
}

// mayPredate reports whether a row that was not recorded as prior may be older than the source anyway,
// because it was updated, or was in a partition that has been attached since.
func (r row) mayPredate(o cdc.Outbox) bool {
	if r.Prior {
		return false
	}
	if r.priorID {
		return true
	}
	_, latest := r.timeBounds(o)
	return !latest.IsZero() && latest.Before(o.Start.Add(-time.Second)) // the column may hold whole seconds
}

// timeBounds returns the earliest and latest time at which the row may have been written, or zero
// times if it has none.
func (r row) timeBounds(o cdc.Outbox) (earliest, latest time.Time) {
	if r.Time.IsZero() || !o.Zoneless() {
		return r.Time, r.Time
	}
	return r.Time.Add(-cdc.MaxZoneOffset), r.Time.Add(cdc.MaxZoneOffset)
}
