package sagastore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
)

// HeldDecision is an operator's decision on the held events of one aggregate. It is the data of a
// HeldEventsDecided entry.
type HeldDecision struct {
	Aggregate Key `json:"aggregate"`
	// Release lists the events to apply, in that order. An event that only waited behind others need not be
	// listed. It keeps its place, and is applied as soon as no undecided event precedes it.
	Release []HeldID `json:"release"`
	// Dismiss lists the events that are never applied, even if they are published again.
	Dismiss []HeldID `json:"dismiss"`
}

// ErrHeldChanged means that a decision names an event that is not held, or releases only some of the events that need
// a decision.
var ErrHeldChanged = errors.New("the decision does not match the aggregate's held events")

// DecideHeld applies a decision atomically. It may return ErrNoReason, ErrHeldChanged, ErrNotComparable or the error of CheckKey.
func (dl *DeadLetters) DecideHeld(ctx context.Context, d HeldDecision, by Action) error {
	if by.Who == "" || by.Reason == "" {
		return ErrNoReason
	}
	if len(d.Release) > 0 {
		if err := dl.keys.CheckKey(ctx); err != nil {
			return err
		}
	}
	data, _ := json.Marshal(d) // all of its fields encode
	return dl.transactAndNotify(ctx, "release", []loadScope{{key: d.Aggregate, from: wholeHistory}}, func(u *unitOfWork) error {
		if err := u.decideHeld(ctx, d, false); err != nil {
			return err
		}
		action := fmt.Sprintf("release %d and dismiss %d held events", len(d.Release), len(d.Dismiss))
		if err := RecordAction(ctx, u.tx, action, d.Aggregate.Type+" "+d.Aggregate.ID, by); err != nil {
			return err
		}
		_, err := u.tx.Exec(ctx, "SELECT ebb.journal($1, $2, $3::text::jsonb)", string(HeldEventsDecided), d.Aggregate.String(), string(data))
		return err
	})
}

// restoreHeldDecision repeats a decision once the topic has been read again. Like that ingestion, it
// leaves cancels to Restore.
func (dl *DeadLetters) restoreHeldDecision(ctx context.Context, data []byte) error {
	var d HeldDecision
	if err := json.Unmarshal(data, &d); err != nil {
		return &UnrestorableError{"invalid data: " + err.Error()}
	}
	err := dl.transact(ctx, "release", []loadScope{{key: d.Aggregate, from: wholeHistory}}, func(u *unitOfWork) error {
		return u.decideHeld(ctx, d, true)
	})
	if errors.Is(err, ErrHeldChanged) {
		return &UnrestorableError{"the held events are missing"}
	}
	return err
}

func (u *unitOfWork) decideHeld(ctx context.Context, d HeldDecision, restoring bool) error {
	u.env.Restoring = restoring
	rows, err := readHeld(ctx, u.tx, "aggregate_type = $1 AND aggregate_id = $2", d.Aggregate.Type, d.Aggregate.ID)
	if err != nil {
		return err
	}
	decided, err := d.selectRows(rows, restoring)
	if err != nil {
		return err
	}
	events, err := u.arrangeHeld(ctx, d, decided)
	if err != nil {
		return err
	}
	b := &pgx.Batch{}
	prior := queuePriorEvents(b, events, []Key{d.Aggregate})
	for _, h := range decided {
		resolution := heldReleased
		if slices.Contains(d.Dismiss, h.HeldID) {
			resolution = heldDismissed
		}
		b.Queue(`UPDATE ebb.held_events SET resolution = $5, content = NULL, customer = NULL, decided_at = clock_timestamp()
			WHERE (aggregate_type, aggregate_id, event_id, digest) = ($1, $2, $3, $4)`,
			d.Aggregate.Type, d.Aggregate.ID, [16]byte(h.Event), h.Digest[:], resolution)
	}
	if err := u.tx.SendBatch(ctx, b).Close(); err != nil {
		return fmt.Errorf("update held events: %w", err)
	}
	horizon, err := readHorizon(ctx, u.tx)
	if err != nil {
		return err
	}
	for _, e := range events {
		if err := u.releaseEvent(ctx, e, prior, horizon); err != nil {
			return err
		}
	}
	return nil
}

// selectRows returns the rows that the decision settles: those that it dismisses, and all that precede the first held
// event that it does not name.
//
// The decision fails if it names an event that is already decided, or releases events while another still needs a
// decision. A restore allows both, because the backup may already have the decision, and because the events that were
// held after it have been read again.
func (d HeldDecision) selectRows(rows []heldRow, restoring bool) ([]heldRow, error) {
	named := slices.Concat(d.Release, d.Dismiss)
	var selected []heldRow
	covered := map[HeldID]bool{}
	blocked := false
	for _, h := range rows {
		if h.resolution != "" {
			covered[h.HeldID] = restoring
			continue
		}
		blocked = blocked || h.Reason != "" && !slices.Contains(named, h.HeldID)
		if !blocked || slices.Contains(d.Dismiss, h.HeldID) {
			covered[h.HeldID] = true
			selected = append(selected, h)
		}
	}
	incomplete := blocked && len(d.Release) > 0 && !restoring
	if incomplete || slices.ContainsFunc(named, func(id HeldID) bool { return !covered[id] }) {
		return nil, ErrHeldChanged
	}
	return selected, nil
}

// arrangeHeld returns the events to apply, in order. The released events swap positions to match d.Release. For
// example, if 7 and 8 are at offsets 40 and 41, releasing 8 and then 7 gives 8 the offset 40. An event that only
// waited keeps its position.
func (u *unitOfWork) arrangeHeld(ctx context.Context, d HeldDecision, rows []heldRow) ([]*Event, error) {
	periods, err := readLostPeriods(ctx, u.tx)
	if err != nil {
		return nil, err
	}
	var records []Event
	byID := map[HeldID]*Event{}
	for _, h := range rows {
		if slices.Contains(d.Dismiss, h.HeldID) {
			continue
		}
		e, err := u.store.deadLetters.eventOf(h)
		if err != nil {
			return nil, err
		}
		e.heldAt = e.Origin
		e.lost = h.lost
		periods.mark(e)
		records = append(records, *e)
		byID[h.HeldID] = e
	}
	queue := slices.DeleteFunc(slices.Clone(d.Release), func(id HeldID) bool { return byID[id] == nil }) // decided before
	events := make([]*Event, len(records))
	for i, record := range records {
		id := heldIDOf(&record)
		if slices.Contains(d.Release, id) {
			id = queue[0]
			queue = queue[1:]
		}
		e := byID[id]
		if e.Unversioned && record.Unversioned {
			e.Version = record.Version
			e.Origin.Position = record.Origin.Position
			e.Origin.TopicID = record.Origin.TopicID
		}
		events[i] = e
	}
	return events, nil
}

// releaseEvent applies a held event for all of its destinations.
func (u *unitOfWork) releaseEvent(ctx context.Context, e *Event, prior priorEvents, horizon time.Time) error {
	if u.store.catalog.lacksPayload(e) { // it had no destination when it was held
		return fmt.Errorf("event %s can only be dismissed: %w", e.PublishedID, e.NoPayload)
	}
	e.renewIfExpired(horizon, u.env.Now.Time())
	if u.store.catalog.kindOf(e) == saga.Canceling {
		if err := u.approveCancel(ctx, e, prior); err != nil {
			return err
		}
	}
	plan := u.store.catalog.plan(e)
	if e.NoPayload != nil || len(plan) == 0 {
		return nil
	}
	return u.startReleased(ctx, e, plan, prior)
}

// startReleased starts the saga of a released event, unless it is a copy of a stored one.
func (u *unitOfWork) startReleased(ctx context.Context, e *Event, plan []saga.Planned, prior priorEvents) error {
	e, admission, err := u.store.deadLetters.readmit(ctx, u.tx, e, u.createdAt(e), prior)
	if err != nil {
		return err
	}
	if admission.Match == Duplicate {
		return nil
	}
	for _, d := range plan {
		reader := d.Dest
		unread, err := u.isUnread(ctx, d.Dest, e.heldAt)
		if err != nil {
			return err
		}
		if unread && admission.Match != ReusedID { // the step stays EXPECTED, so that it cannot overtake earlier records
			reader = ""
		}
		if err := u.applyEvent(ctx, reader, Record{Position: e.Origin.Position, Event: e}, plan); err != nil {
			return err
		}
	}
	return nil
}

// isUnread reports whether a destination's consumer has yet to read a record.
func (u *unitOfWork) isUnread(ctx context.Context, dest string, o Origin) (unread bool, err error) {
	err = u.tx.QueryRow(ctx, `SELECT NOT EXISTS (SELECT FROM ebb.offsets
		WHERE (consumer_group, topic, partition) = ($1, $2, $3) AND (next_offset > $4 OR topic_id <> $5))`,
		u.store.cfg.Namespace.Group(dest), o.Topic, o.Partition, o.Offset, [16]byte(o.TopicID)).Scan(&unread)
	if err != nil {
		return false, fmt.Errorf("read offset of %s: %w", dest, err)
	}
	return unread, nil
}
