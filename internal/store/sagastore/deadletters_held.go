package sagastore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgtype/zeronull"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
)

// A recovery publishes a row that is not safe to send like any other, but with Origin.HoldReason. Such
// an event, and every later one of its aggregate, is stored in ebb.held_events instead of being
// applied. Because the hold is part of the record, reading the topic again after a restore repeats it.
//
// Keeping such rows out of Kafka would not work. The audit would report them, the service could
// prune them, and a release would have to stop the stream.
//
// Held events are listed and decided as dead letters, but have their own table, because ingestion
// looks them up by aggregate. A filter acts on them only if it asks for their code, so the usual
// retry after a corrected file cannot release one.
//
// Ebb proposes no order for events without versions. An operator releases them by naming all of
// them in order, because retrying the first one in a list would be a guess that looks like a
// routine action. Nothing is decided while the source's recovery is unfinished, because the
// aggregate's other rows may not have been published yet.

// Resolutions of a held event, which are those of any dead letter. It is empty until an operator decides.
const (
	heldReleased  = "retried"
	heldDismissed = "dismissed"
)

// WaitingReason stands for the empty Reason of an event that needs no decision of its own.
const WaitingReason = "waits behind the held events of its aggregate"

// HeldID identifies a held event within its aggregate.
type HeldID struct {
	Event saga.ID `json:"event"`
	// Digest tells apart events that reuse an ID.
	Digest [32]byte `json:"digest"`
}

func heldIDOf(e *Event) HeldID { return HeldID{Event: e.ID, Digest: [32]byte(e.digest())} }

// HeldEvent is an event that waits for an operator's decision.
type HeldEvent struct {
	HeldID
	// DeadLetter is the event's ID in the list of dead letters.
	DeadLetter               int64
	Aggregate                Key
	Topic, PublishedID, Type string
	// Version and OccurredAt are the values of the source's fields, or zero.
	Version    int64
	OccurredAt time.Time
	// Reason is why a recovery held the event. It is empty if the event only waits behind such events.
	Reason string
	// MayBeOvertaken is set if the event has no version, and a release may apply it after an event that was
	// committed later. For example, a change that is released after its cancel stays charged.
	//
	// That does not depend on its Reason, because a record carries only one reason, and a row can
	// have several.
	MayBeOvertaken bool
	// NoDestination is set if the event has a Reason, and a release now would send it nowhere. For example, it may be
	// older than every destination of its type.
	NoDestination bool
	// Body is the event as JSON. It is nil if the event is encrypted or has not been decoded.
	Body []byte
}

// NeedDecision returns the events that a recovery has held, without those that only wait behind them.
func NeedDecision(events []HeldEvent) []HeldEvent {
	return slices.DeleteFunc(slices.Clone(events), func(e HeldEvent) bool { return e.Reason == "" })
}

// OrderKnown reports whether an aggregate's held events are known to be in the order of their commits, both among
// themselves and after its other events. Only versions show that. A time or a transaction ID does not: a transaction
// that begins first has the earlier now() and may have the lower ID, but it can still commit last.
func OrderKnown(events []HeldEvent) bool {
	held := NeedDecision(events)
	for i := 1; i < len(held); i++ {
		if held[i-1].Version == 0 || held[i].Version <= held[i-1].Version {
			return false
		}
	}
	return !MayBeOvertaken(events)
}

// MayBeOvertaken reports whether an event that needs a decision has [HeldEvent.MayBeOvertaken] set.
func MayBeOvertaken(events []HeldEvent) bool {
	return slices.ContainsFunc(NeedDecision(events), func(e HeldEvent) bool { return e.MayBeOvertaken })
}

// heldRow is a row of ebb.held_events.
type heldRow struct {
	HeldEvent
	topicID    [16]byte
	partition  int32
	offset     int64
	resolution string
	content    []byte
	encrypted  bool
	// followsRead is the value of followsReadSQL.
	followsRead bool
	// lost covers the restores since the event was held, which may have lost its release.
	lost saga.LostPeriod
}

// heldContent is the content column of ebb.held_events.
type heldContent struct {
	Event Event
	// NoPayload stands for Event.NoPayload, because an error cannot be decoded.
	NoPayload string
}

// heldOrder sorts the rows h of ebb.held_events in the order of their records.
const heldOrder = `min(h.id) OVER (PARTITION BY h.aggregate_type, h.aggregate_id, h.topic_id, h.partition), h.record_offset, h.id`

// followsReadSQL is true for a row h of ebb.held_events if a record that has been read may be a later event of its
// aggregate. An earlier record that is a dead letter may belong to any aggregate, and may be a cancel.
const followsReadSQL = `(
	EXISTS (SELECT FROM ebb.sagas s WHERE (s.aggregate_type, s.aggregate_id) = (h.aggregate_type, h.aggregate_id))
	OR EXISTS (SELECT FROM ebb.cancels c WHERE (c.aggregate_type, c.aggregate_id) = (h.aggregate_type, h.aggregate_id))
	OR EXISTS (SELECT FROM ebb.dead_letters d WHERE d.resolution = '' AND d.cancel_source = ''
		AND (d.topic, d.partition) = (h.topic, h.partition) AND d.record_offset < h.record_offset))`

// followsUnread reports whether a consumer of the event's source has yet to read an earlier record, which may be
// a later event of its aggregate. offsets holds the stored offsets by group.
func (h heldRow) followsUnread(subs []Subscription, offsets map[string]map[topics.TopicPartition]topics.Position) bool {
	return slices.ContainsFunc(subs, func(sub Subscription) bool {
		first, _ := sub.Range(h.topicID, h.partition)
		stored := offsets[sub.Group][topics.TopicPartition{Topic: h.Topic, Partition: h.partition}]
		return sub.Source == h.Aggregate.Type && sub.Active() && max(first, stored.Next) < h.offset
	})
}

// readHeld returns the rows h that match a condition, in order and grouped by aggregate.
func readHeld(ctx context.Context, db pgsession.Database, condition string, args ...any) ([]heldRow, error) {
	// CollectRows returns the error
	rows, _ := db.Query(ctx, `SELECT id, aggregate_type, aggregate_id, event_id, digest, topic, published_id, type, version, occurred_at,
			topic_id, partition, record_offset, reason, resolution, content, encrypted, `+followsReadSQL+`, restores.*
		FROM ebb.held_events h, LATERAL (SELECT min(lost_from), max(lost_until) FROM ebb.database_identities
			WHERE lost_from IS NOT NULL AND finished_at >= h.held_at) AS restores
		WHERE `+condition+` ORDER BY aggregate_type, aggregate_id, `+heldOrder, args...)
	list, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (heldRow, error) {
		var h heldRow
		var digest []byte
		var occurredAt, from, until pgtype.Timestamptz
		err := row.Scan(&h.DeadLetter, &h.Aggregate.Type, &h.Aggregate.ID, (*[16]byte)(&h.Event), &digest, &h.Topic, &h.PublishedID, &h.Type,
			&h.Version, &occurredAt, &h.topicID, &h.partition, &h.offset, &h.Reason, &h.resolution, &h.content, &h.encrypted,
			&h.followsRead, &from, &until)
		copy(h.Digest[:], digest)
		h.OccurredAt = occurredAt.Time.UTC()
		h.lost = saga.LostPeriod{From: saga.At(from.Time), Until: saga.At(until.Time)}
		return h, err
	})
	if err != nil {
		return nil, fmt.Errorf("read held events: %w", err)
	}
	return list, nil
}

// eventOf decodes the event of an undecided row, as a release would apply it.
func (dl *DeadLetters) eventOf(h heldRow) (*Event, error) {
	plain, err := dl.keys.decryptEvent(h.content, h.encrypted, h.Event)
	if err != nil {
		return nil, err
	}
	var content heldContent
	if err := json.Unmarshal(plain, &content); err != nil {
		return nil, fmt.Errorf("decode held event %s: %w", h.PublishedID, err)
	}
	if content.NoPayload != "" {
		content.Event.NoPayload = errors.New(content.NoPayload)
	}
	e := &content.Event
	label := &Label{EventName: EventName{Type: e.Type}, CreatedAt: e.CreatedAt, Origin: e.Origin}
	e.unmentioned = dl.definitions.IsUnmentioned(e.Aggregate.Type, label, e.Origin.TopicID) // a release applies it under the latest files
	// An event that is dated before its source precedes every destination, so none would receive it. An operator who
	// releases it wants it sent anyway.
	misdated := e.Origin.HoldReason != "" && dl.catalog.datedBeforeSource(e)
	e.retried = e.unmentioned || misdated
	return e, nil
}

// HeldEvents returns the undecided events of a source, grouped by aggregate and in the order of their records.
// See [OrderKnown] for whether that order means anything.
func (dl *DeadLetters) HeldEvents(ctx context.Context, source string) ([]HeldEvent, error) {
	return dl.readUndecided(ctx, "aggregate_type = $1", source)
}

// HeldWith takes the IDs of dead letters, and returns the undecided events of their aggregates in the order of
// [DeadLetters.HeldEvents]. It ignores an ID that is not that of an undecided event.
func (dl *DeadLetters) HeldWith(ctx context.Context, deadLetters ...int64) ([]HeldEvent, error) {
	return dl.readUndecided(ctx, `(aggregate_type, aggregate_id) IN
		(SELECT aggregate_type, aggregate_id FROM ebb.held_events WHERE id = ANY ($1) AND resolution = '')`, deadLetters)
}

func (dl *DeadLetters) readUndecided(ctx context.Context, condition string, arg any) ([]HeldEvent, error) {
	subs, err := dl.definitions.Subscriptions(ctx)
	if err != nil {
		return nil, err
	}
	offsets, err := AllOffsets(ctx, dl.pool) // before the rows, so that a record that is read in between counts as unread
	if err != nil {
		return nil, err
	}
	rows, err := readHeld(ctx, dl.pool, condition+" AND resolution = ''", arg)
	if err != nil {
		return nil, err
	}
	horizon, err := readHorizon(ctx, dl.pool)
	if err != nil {
		return nil, err
	}
	out := make([]HeldEvent, len(rows))
	for i, h := range rows {
		out[i] = h.HeldEvent
		out[i].MayBeOvertaken = h.Version == 0 && (h.followsRead || h.followsUnread(subs, offsets))
		e, err := dl.eventOf(h)
		if _, lacksKey := errors.AsType[*keyring.KeyError](err); lacksKey { // only a release requires the key
			continue
		}
		if err != nil {
			return nil, err
		}
		e.renewIfExpired(horizon, time.Now())
		out[i].NoDestination = h.Reason != "" && dl.catalog.kindOf(e) != saga.Canceling && len(dl.catalog.plan(e)) == 0
		if !h.encrypted {
			out[i].Body = e.Body
		}
	}
	return out, nil
}

// renewIfExpired gives a released event the present time if it predates the retention horizon. It has waited that long,
// and was never sent.
func (e *Event) renewIfExpired(horizon, now time.Time) {
	if e.predates(horizon) {
		e.CreatedAt = now
		e.renewed = true
	}
}

// Hold stores the events among records that have a hold reason, and ignores the rest. Consumers do
// the same once they read the records. Hold is idempotent.
func (dl *DeadLetters) Hold(ctx context.Context, topicID [16]byte, records []Record) error {
	var events []Event
	var needs []loadScope
	for _, rec := range records {
		if rec.Event == nil || rec.Event.Origin.HoldReason == "" {
			continue
		}
		e := *rec.Event
		e.Origin.TopicID = topicID
		events = append(events, e)
		needs = append(needs, scopeForSaga(e.Aggregate, e.ID))
	}
	if len(events) == 0 {
		return nil
	}
	return dl.transact(ctx, "hold", needs, func(u *unitOfWork) error {
		for _, e := range events {
			if dl.catalog.lacksPayload(&e) {
				continue // it becomes a dead letter
			}
			if err := u.saveHeld(ctx, &e); err != nil {
				return err
			}
		}
		return nil
	})
}

// lacksPayload reports whether an event cannot be applied because it needs a payload.
func (c *catalog) lacksPayload(e *Event) bool {
	if c.kindOf(e) == saga.Canceling {
		return c.cancelNeedsPayload(e)
	}
	return e.NoPayload != nil && len(c.plan(e)) > 0
}

// admitHeld stores a held event that its reader has no other use for, and skips the record. No file may mention the
// event yet, but it must take part in the decision on its aggregate's order.
func (u *unitOfWork) admitHeld(ctx context.Context, rec *Record, holds knownHolds) error {
	purged, err := u.predatesHorizon(ctx, u.createdAt(rec.Event))
	if err != nil {
		return err
	}
	if purged || u.store.catalog.lacksPayload(rec.Event) || !holds.mustHold(rec.Event) {
		rec.skip()
		return nil
	}
	return u.holdRecord(ctx, rec, holds)
}

func (u *unitOfWork) saveHeld(ctx context.Context, e *Event) error {
	content := heldContent{Event: *e}
	if e.NoPayload != nil {
		content.NoPayload = e.NoPayload.Error()
		content.Event.NoPayload = nil
	}
	plain, err := json.Marshal(content)
	if err != nil {
		return fmt.Errorf("encode held event: %w", err)
	}
	version := e.Version
	if e.Unversioned {
		version = 0
	}
	keys := u.store.cfg.Keyring
	_, err = u.tx.Exec(ctx, `INSERT INTO ebb.held_events (aggregate_type, aggregate_id, event_id, digest, published_id, type, reason,
			content, encrypted, customer, topic_id, partition, record_offset, topic, version, occurred_at)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16) ON CONFLICT DO NOTHING`,
		e.Aggregate.Type, e.Aggregate.ID, [16]byte(e.ID), e.digest(), sanitize(e.PublishedID), e.Type, sanitize(e.Origin.HoldReason),
		encryptEvent(keys, plain, e.ID), !keys.IsZero(), u.store.inbox.factsOf(e.Aggregate.Type, e.Body).customer,
		[16]byte(e.Origin.TopicID), e.Origin.Partition, e.Origin.Offset, e.Origin.Topic, version, zeronull.Timestamptz(e.OccurredAt))
	if err != nil {
		return fmt.Errorf("save held event: %w", err)
	}
	return nil
}

// knownHold is what ingestion needs to know about a row of ebb.held_events.
type knownHold struct {
	HeldID
	resolution string
	position   slot // its version is the offset
}

// knownHolds holds the held events of aggregates, including those that were decided.
type knownHolds map[Key][]knownHold

// queue queues the statement that loads the held events of the aggregates.
func (k knownHolds) queue(b *pgx.Batch, needs []loadScope) {
	keys := make([]Key, len(needs))
	for i, n := range needs {
		keys[i] = n.key
	}
	types, ids := columnsOf(keys)
	b.Queue(`SELECT aggregate_type, aggregate_id, event_id, digest, resolution, topic_id, partition, record_offset
FROM (SELECT DISTINCT * FROM unnest($1::text[], $2::text[])) AS k (t, i)
JOIN ebb.held_events ON aggregate_type = k.t AND aggregate_id = k.i`, types, ids).Query(func(rows pgx.Rows) error {
		var key Key
		var h knownHold
		var digest []byte
		at := &h.position
		into := []any{&key.Type, &key.ID, (*[16]byte)(&h.Event), &digest, &h.resolution, (*[16]byte)(&at.topicID), &at.partition, &at.version}
		_, err := pgx.ForEachRow(rows, into, func() error {
			copy(h.Digest[:], digest)
			k[key] = append(k[key], h)
			return nil
		})
		return err
	})
}

// find returns the row of an event, or nil.
func (k knownHolds) find(e *Event) *knownHold {
	holds := k[e.Aggregate]
	for i := range holds {
		if holds[i].Event == e.ID && holds[i].HeldID == heldIDOf(e) {
			return &holds[i]
		}
	}
	return nil
}

// withholds reports whether the event is held already, or was dismissed.
func (k knownHolds) withholds(e *Event) bool {
	h := k.find(e)
	return h != nil && h.resolution != heldReleased
}

func positionOf(e *Event) slot {
	return slot{version: e.Origin.Offset, topicID: e.Origin.TopicID, partition: e.Origin.Partition}
}

// mustHold reports whether a new event has a hold reason, or may follow an event that is held.
func (k knownHolds) mustHold(e *Event) bool {
	if k.find(e) != nil {
		return false
	}
	at := positionOf(e)
	return e.Origin.HoldReason != "" || slices.ContainsFunc(k[e.Aggregate], func(h knownHold) bool {
		return h.resolution == "" && (!h.position.samePartition(at) || h.position.version < at.version)
	})
}

// holdRecord stores the record's event as held, and skips the record.
func (u *unitOfWork) holdRecord(ctx context.Context, rec *Record, holds knownHolds) error {
	e := rec.Event
	holds[e.Aggregate] = append(holds[e.Aggregate], knownHold{HeldID: heldIDOf(e), position: positionOf(e)})
	rec.skip()
	return u.saveHeld(ctx, e)
}

// HeldCount summarizes the undecided events of a source.
type HeldCount struct {
	Source string
	Events int
	// Aggregates holds the IDs of up to 20 of the aggregates that wait.
	Aggregates []string
	Since      time.Time
}

// CountHeld returns a summary for each source that has undecided events.
func CountHeld(ctx context.Context, db pgsession.Database) ([]HeldCount, error) {
	// CollectRows returns the error
	rows, _ := db.Query(ctx, `SELECT aggregate_type, count(*), (array_agg(DISTINCT aggregate_id))[:20], min(held_at)
		FROM ebb.held_events WHERE resolution = '' GROUP BY 1 ORDER BY 1`)
	counts, err := pgx.CollectRows(rows, pgx.RowToStructByPos[HeldCount])
	if err != nil {
		return nil, fmt.Errorf("count held events: %w", err)
	}
	return counts, nil
}
