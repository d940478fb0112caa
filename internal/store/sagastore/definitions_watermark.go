package sagastore

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
)

// MaxSkew is how much older than its record an event may be before it counts as republished.
const MaxSkew = time.Hour

// watermarkTimeout bounds how long a registration blocks ingestion while it waits for Kafka. It
// must be below pgsession.IdleInTransaction.
const watermarkTimeout = 5 * time.Second

// Watermark holds a topic's end offsets at the time a version was registered. It orders records
// relative to the registration without comparing the publisher's clock with the database's.
//
// If it compared timestamps, orders would skip a new destination whenever their publisher's clock
// was slow.
type Watermark struct {
	// TopicID is zero if the topic did not exist yet.
	TopicID uuid.UUID `json:"topicId"`
	// Ends has the next offset of each partition. Partitions added later start at zero.
	Ends map[int32]int64 `json:"ends"`
	// MaxTimestamp is the highest record timestamp in Unix milliseconds, or zero if unknown. It
	// identifies new records that reuse offsets after a partition was truncated.
	MaxTimestamp int64 `json:"maxTimestamp"`
	// Outcomes is the watermark of the saga topic. Only a source with an outcome webhook has one.
	Outcomes *Watermark `json:"outcomes,omitempty"`
}

// Covers reports whether the offsets apply to the topic with the given ID. A zero ID matches any
// topic. A nil Watermark matches none.
func (w *Watermark) Covers(topicID uuid.UUID) bool {
	return w != nil && (w.TopicID == topicID || w.TopicID == uuid.Nil || topicID == uuid.Nil)
}

// Origin identifies the Kafka record of an event.
type Origin struct {
	Position
	// Timestamp comes from the publisher's clock.
	Timestamp time.Time
	// TopicID is zero if unknown. Ingest takes it from the Reader.
	TopicID uuid.UUID
	// RowTime is set if `ebb recover` published the record, having checked the age of its row.
	RowTime time.Time
	// InDoubt is set if that recovery found that the row may have been sent; see [LostPeriod].
	InDoubt bool
	// HoldReason is set if that recovery found that the row requires an operator's decision.
	HoldReason string

	recent bool // the event is at most MaxSkew old by the database's clock
}

// republished reports whether the event is much older than its record.
func (e *Event) republished() bool {
	return !e.CreatedAt.IsZero() && !e.Origin.recent && e.Origin.Timestamp.Sub(e.CreatedAt) > MaxSkew
}

// watermarks returns the watermarks of new versions by aggregate type. The caller holds configLock,
// so no record beyond them is ingested under the old versions.
func (defs *Definitions) watermarks(ctx context.Context, registered sources.Set, next []*Version) map[string]*Watermark {
	ctx, cancel := context.WithTimeout(ctx, watermarkTimeout)
	defer cancel()
	marks := map[string]*Watermark{}
	for _, v := range next {
		if _, done := marks[v.Aggregate]; done || defs.cfg.Watermark == nil {
			continue
		}
		var err error
		marks[v.Aggregate], err = defs.cfg.Watermark(ctx, registered.Get(v.Aggregate).Topic(defs.cfg.Namespace))
		if err != nil {
			defs.log.WarnContext(ctx, "failed to read end offsets; falling back to event timestamps", "aggregate", v.Aggregate, "error", err)
		}
	}
	return marks
}

// firstWatermark returns the watermark to store with a new version, given the present one of its topic.
func (v *Version) firstWatermark(registered sources.Set, present *Watermark) *Watermark {
	source := WatermarkOf(registered.Get(v.Aggregate))
	if !v.StartsWithSource || source == nil {
		return present
	}
	source.Outcomes = nil
	return source
}

// planTime returns the event's time, adjusted to fall on the same side of each registration as its
// record's offset. Using one time for all destinations keeps a rename atomic. The caller must hold
// c.mu.
//
// The offset of a record from a recovery says nothing about its row, so the row's time counts instead. The
// recovery has held the rows whose time is in doubt.
func (c *catalog) planTime(e *Event) time.Time {
	at := e.CreatedAt
	o := e.Origin
	hasPastRowTime := !o.RowTime.IsZero() && !o.RowTime.After(at)
	if hasPastRowTime && !e.renewed {
		return o.RowTime
	}
	if o.Topic == "" || at.IsZero() || e.republished() {
		return at
	}
	// A destination's watermark may be that of another topic if it was registered before the source.
	var floor time.Time
	for _, v := range c.sourceVersions[sourceTopic{e.Aggregate.Type, o.Topic}] {
		if v.mark.Covers(o.TopicID) && v.precedes(o) {
			floor = v.AppliedAt
		}
	}
	for _, versions := range c.versions {
		for _, v := range versions {
			switch w := v.Watermark; {
			case v.Aggregate != e.Aggregate.Type || !w.Covers(o.TopicID):
			case o.Offset >= w.Ends[o.Partition]:
				if v.AppliedAt.After(floor) {
					floor = v.AppliedAt
				}
			case o.Timestamp.UnixMilli() <= w.MaxTimestamp && !at.Before(v.AppliedAt):
				at = v.AppliedAt.Add(-time.Microsecond)
			}
		}
	}
	if floor.After(at) {
		return floor
	}
	return at
}

// planAll returns each record's plan, or nil for a record without an event.
func (defs *Definitions) planAll(ctx context.Context, conn *pgxpool.Conn, p Poll) ([][]saga.Planned, error) {
	plans := make([][]saga.Planned, len(p.Records))
	var now time.Time
	for i, rec := range p.Records {
		if rec.Event == nil {
			continue
		}
		e := *rec.Event
		e.Origin.TopicID = p.Reader.TopicIDs[rec.Topic]
		if e.republished() { // or the database clock, the source of event IDs, is far behind
			if now.IsZero() {
				if err := conn.QueryRow(ctx, clockSQL).Scan(&now); err != nil {
					return nil, err
				}
			}
			e.Origin.recent = now.Sub(e.CreatedAt) <= MaxSkew
		}
		plans[i] = defs.catalog.plan(&e)
	}
	return plans, defs.keepStoredPlans(ctx, conn, p, plans)
}

// keepStoredPlans adds the consumer's destination to the plans of events whose sagas already expect
// it. Another copy of the event, with a different timestamp and offset, may have created the saga.
func (defs *Definitions) keepStoredPlans(ctx context.Context, conn *pgxpool.Conn, p Poll, plans [][]saga.Planned) error {
	dest := p.Reader.Destination
	skipped := map[[16]byte]int{}
	for i, rec := range p.Records {
		if rec.Event != nil && !planned(plans[i], dest) && defs.MaySubscribe(dest, rec.Event.Type) {
			skipped[rec.Event.ID] = i
		}
	}
	if len(skipped) == 0 {
		return nil
	}
	rows, _ := conn.Query(ctx, `SELECT saga_id, spec_version FROM ebb.steps
WHERE saga_id = ANY ($1::uuid[]) AND destination = $2 AND state = 'EXPECTED'`, slices.Collect(maps.Keys(skipped)), dest)
	var id [16]byte
	var version int
	_, err := pgx.ForEachRow(rows, []any{&id, &version}, func() error {
		if v := defs.catalog.find(dest, version); v != nil {
			plans[skipped[id]] = []saga.Planned{{Dest: dest, SpecVersion: version, Rules: &v.Rules}}
		}
		return nil
	})
	return err
}
