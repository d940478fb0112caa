package republish

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/ops/audit"
	"github.com/ebbline/ebb/saga"
)

// row is an outbox row and what Ebb knows about it.
type row struct {
	audit.Row
	stored    bool      // Ebb or the topic has the event, so consumers deduplicate it
	storedAt  time.Time // the stored event's time
	published bool      // resending it is unnecessary
	unmapped  bool      // the row matches the mapping, but its only record is an open dead letter
	ignored   bool      // no destination or cancel rule has its type
	applied   bool      // Ebb has applied the row as a cancel, which it stores apart from other events
}

// event is an event of a source that Ebb has stored or that is in the source's topic.
type event struct {
	audit.Event
	at                      time.Time // record time
	amount, currency, state string
	inTopic                 bool
	accepted                bool // an operator has accepted its loss
	inTable                 bool
	// unmapped is set if the event's only record is an open dead letter that does not match the mapping.
	unmapped bool
}

// key identifies the event in ebb.excluded_rows.
func (e *event) key() []byte {
	return slices.Concat(e.Event.Event[:], []byte(e.Digest), []byte(e.AggregateID))
}

// history holds a source's events. Several share an identity if a serial ID was reused.
type history struct {
	events []*event
	byID   map[audit.Identity][]*event
	serial bool
}

// find returns the event with the same identity and content as e, or nil. Content is compared only
// for serial IDs, since no others are reused.
func (h *history) find(e audit.Event) *event {
	for _, known := range h.byID[e.Identity] {
		if !h.serial || known.Digest == "" || e.Digest == "" || known.Digest == e.Digest {
			return known
		}
	}
	return nil
}

func (h *history) add(e *event) *event {
	h.events = append(h.events, e)
	h.byID[e.Identity] = append(h.byID[e.Identity], e)
	return e
}

// readHistory reads the source's stored events and its topic.
func (s *Source) readHistory(ctx context.Context) (*history, error) {
	h := &history{byID: map[audit.Identity][]*event{}, serial: s.outbox.Serial()}
	// ForEachRow returns the error
	rows, _ := s.cfg.Pool.Query(ctx,
		`SELECT coalesce(e.reused_id, e.id), e.aggregate_id, coalesce(nullif(e.published_id, ''), e.id::text), e.type,
			e.digest, e.created_at, coalesce(e.amount::text, ''), coalesce(e.currency, ''), coalesce(s.state, '')
		FROM ebb.events e LEFT JOIN ebb.sagas s ON s.id = e.id WHERE e.aggregate_type = $1`, s.spec.Aggregate)
	var next event
	var id [16]byte
	var digest []byte
	targets := []any{&id, &next.AggregateID, &next.ID, &next.Type, &digest, &next.at, &next.amount, &next.currency, &next.state}
	_, err := pgx.ForEachRow(rows, targets, func() error {
		e := next
		e.Event.Event = saga.ID(id)
		e.Digest = string(digest)
		h.add(&e)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read stored events: %w", err)
	}
	open, err := s.openDeadLetters(ctx)
	if err != nil {
		return nil, err
	}
	err = s.reader().ReadTopic(ctx, s.outbox.Layout, time.Time{}, func(e audit.Event, r *kgo.Record) {
		known := h.find(e)
		unmapped := e.Type == "" && open[position{r.Partition, r.Offset}]
		if known == nil {
			known = h.add(&event{Event: e, at: r.Timestamp, unmapped: unmapped})
		}
		known.unmapped = known.unmapped && unmapped
		known.inTopic = true
		known.Time = e.Time
	})
	if err != nil {
		return nil, err
	}
	return h, s.markAccepted(ctx, h)
}

// readCancels reads the source's applied cancels. Only their identities and digests are set.
func (s *Source) readCancels(ctx context.Context) (*history, error) {
	h := &history{byID: map[audit.Identity][]*event{}, serial: s.outbox.Serial()}
	// ForEachRow returns the error
	rows, _ := s.cfg.Pool.Query(ctx, "SELECT event_id, aggregate_id, digest FROM ebb.cancels WHERE aggregate_type = $1", s.spec.Aggregate)
	var identity audit.Identity
	var digest []byte
	_, err := pgx.ForEachRow(rows, []any{(*[16]byte)(&identity.Event), &identity.AggregateID, &digest}, func() error {
		h.add(&event{Event: audit.Event{Identity: identity, Digest: string(digest)}})
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read stored cancels: %w", err)
	}
	return h, nil
}

type position struct {
	partition int32
	offset    int64
}

// openDeadLetters returns the positions of the source's dead letters that are neither redriven nor
// dismissed. A recreated topic reuses offsets, so a position can have several.
func (s *Source) openDeadLetters(ctx context.Context) (map[position]bool, error) {
	rows, _ := s.cfg.Pool.Query(ctx, `SELECT partition, record_offset FROM ebb.dead_letters WHERE topic = $1
		GROUP BY 1, 2 HAVING bool_and(resolution = '')`, s.spec.Topic(s.relay.Namespace))
	open := map[position]bool{}
	var p position
	if _, err := pgx.ForEachRow(rows, []any{&p.partition, &p.offset}, func() error { open[p] = true; return nil }); err != nil {
		return nil, fmt.Errorf("read dead letters: %w", err)
	}
	return open, nil
}

func (s *Source) markAccepted(ctx context.Context, h *history) error {
	rows, _ := s.cfg.Pool.Query(ctx, "SELECT key FROM ebb.excluded_rows WHERE aggregate = $1 AND NOT prior", s.spec.Aggregate)
	accepted := map[string]bool{}
	var key []byte
	if _, err := pgx.ForEachRow(rows, []any{&key}, func() error { accepted[string(key)] = true; return nil }); err != nil {
		return fmt.Errorf("read accepted losses: %w", err)
	}
	for _, e := range h.events {
		e.accepted = accepted[string(e.key())]
	}
	return nil
}

// readRows returns the table's rows in their most likely commit order, and marks their events in h.
// h must have been read first, so that each of its events was committed before the rows are read.
func (s *Source) readRows(ctx context.Context, h *history) ([]row, error) {
	found, err := s.reader().ReadRows(ctx, s.conn, s.outbox.Layout, time.Time{})
	if err != nil {
		return nil, err
	}
	versions, err := s.cfg.Store.Versions(ctx)
	if err != nil {
		return nil, err
	}
	used := slices.Concat(s.spec.CreatedBy, s.spec.CanceledBy)
	for _, v := range versions {
		if v.Aggregate == s.spec.Aggregate {
			used = append(used, v.EventTypes...)
		}
	}
	cancels, err := s.readCancels(ctx)
	if err != nil {
		return nil, err
	}
	rows := make([]row, len(found))
	for i, r := range found {
		rows[i] = row{Row: r, ignored: !slices.Contains(used, r.Type), applied: cancels.find(r.Event) != nil}
		if e := h.find(r.Event); e != nil {
			e.inTable = true
			rows[i].unmapped = e.unmapped && r.Type != ""
			if rows[i].unmapped {
				continue // an earlier mapping left a column out of the record, so only the row can supply the event
			}
			rows[i].stored = true
			rows[i].storedAt = e.at
			rows[i].published = e.inTopic || !s.outbox.Gaps.Unbounded()
		}
	}
	return rows, nil
}

func (s *Source) reader() audit.Config {
	return audit.Config{
		Env: s.cfg.Env, Decoder: s.cfg.Decoder, Source: s.spec.Aggregate,
	}
}

// follows reports whether the table's columns show that r was written after prev, the preceding
// row of its aggregate.
func (r row) follows(prev row, o cdc.Outbox) bool {
	if r.Version != prev.Version {
		return true
	}
	if o.OrderedByID() { // false if the IDs contradict the times
		return audit.CompareIDs(r.ID, prev.ID) > 0
	}
	return o.OrderedByTime() && !prev.Time.IsZero() && r.Time.After(prev.Time)
}

// timeBounds returns the earliest and latest time at which the row may have been written, or zero
// times if it has none.
func (r row) timeBounds(o cdc.Outbox) (earliest, latest time.Time) {
	if r.Time.IsZero() || !o.Zoneless() {
		return r.Time, r.Time
	}
	return r.Time.Add(-cdc.MaxZoneOffset), r.Time.Add(cdc.MaxZoneOffset)
}
