package sagastore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/saga"
)

// DeadLetters keeps the records that cannot start a saga until an operator retries or dismisses them.
// That includes the events that a recovery holds.
type DeadLetters struct{ *core }

// DeadLetter is a verbatim copy of a record that cannot be accepted as an event, for example because
// its ID is unreadable or reused. A record yields one dead letter no matter how many consumers read
// it.
//
// It is not encrypted. The same bytes are readable in Kafka, their hash identifies the dead letter,
// and an erasure must search them.
type DeadLetter struct {
	Reason  string // why the record is invalid; contains no record data
	Code    DeadLetterCode
	Key     []byte
	Headers []kgo.RecordHeader
	Value   []byte
	Time    time.Time // record timestamp, or zero
	// AggregateID is the ID of the record's aggregate as its source maps it, or "" if that is unknown.
	AggregateID string
	// Webhook is the source whose webhook retries the record, or "". See [DelayedOutcome].
	Webhook string
	// RetryAfter is the minimum wait before the webhook's next attempt.
	RetryAfter time.Duration

	// source and name are set for the code DeadLetterUnmentioned.
	source string
	name   EventName
}

// DeadLetterCode classifies the reason of a dead letter, so that no decision depends on its wording.
type DeadLetterCode string

// DeadLetterCode values.
const (
	// DeadLetterUnprocessable marks an ordinary dead letter, which is safe to retry once its cause is fixed.
	// This code and the next two are not stored; [DeadLetterCodeSQL] derives them.
	DeadLetterUnprocessable DeadLetterCode = "unprocessable"
	// DeadLetterUnmatchedCancel marks a cancel whose create event is unknown.
	DeadLetterUnmatchedCancel DeadLetterCode = "unmatched_cancel"
	// DeadLetterDelayedOutcome marks a [DelayedOutcome].
	DeadLetterDelayedOutcome DeadLetterCode = "delayed_outcome"
	// DeadLetterReusedID marks an event that has the ID of another. A retry may repeat that event's calls.
	DeadLetterReusedID DeadLetterCode = "reused_id"
	// DeadLetterDoubtfulEvent marks an event that may be history, or out of order. A retry sends it as a new event.
	DeadLetterDoubtfulEvent DeadLetterCode = "doubtful_event"
	// DeadLetterDoubtfulCancel marks a cancel that may not be meant for the events that a retry would undo.
	DeadLetterDoubtfulCancel DeadLetterCode = "doubtful_cancel"
	// DeadLetterUnmentioned marks an event whose name no file mentioned. A retry applies it under the latest files.
	DeadLetterUnmentioned DeadLetterCode = "unmentioned"
	// DeadLetterExpiredOutcome marks an outcome that cannot be sent, because its saga has been deleted.
	DeadLetterExpiredOutcome DeadLetterCode = "expired_outcome"
	// DeadLetterHeld marks a [HeldEvent], which also blocks its aggregate.
	DeadLetterHeld DeadLetterCode = "held"
)

// DeadLetterCodes lists all codes.
var DeadLetterCodes = []DeadLetterCode{
	DeadLetterUnprocessable, DeadLetterUnmatchedCancel, DeadLetterDelayedOutcome, DeadLetterReusedID, DeadLetterDoubtfulEvent,
	DeadLetterDoubtfulCancel, DeadLetterUnmentioned, DeadLetterExpiredOutcome, DeadLetterHeld,
}

// DeadLetterCodeSQL is the [DeadLetterCode] of a row of ebb.dead_letters.
const DeadLetterCodeSQL = `CASE
	WHEN code <> '' THEN code
	WHEN cancel_source <> '' THEN '` + string(DeadLetterUnmatchedCancel) + `'
	WHEN webhook <> '' THEN '` + string(DeadLetterDelayedOutcome) + `'
	ELSE '` + string(DeadLetterUnprocessable) + `'
END`

// DeadLettersSQL is the table expression for the one list of undelivered records: ebb.dead_letters together with
// ebb.held_events. The two share a sequence of IDs. For a held event, held_source and key name its aggregate.
const DeadLettersSQL = `(
	SELECT id, topic, partition, record_offset, reason, resolution, key, headers, value, created_at, webhook, cancel_source,
		'' AS held_source, ` + DeadLetterCodeSQL + ` AS code
	FROM ebb.dead_letters
	UNION ALL
	SELECT id, topic, partition, record_offset, 'held by a recovery: ' || coalesce(nullif(reason, ''), '` + WaitingReason + `'),
		resolution, convert_to(aggregate_id, 'UTF8'), '[]', NULL, held_at, '', '', aggregate_type, '` + string(DeadLetterHeld) + `'
	FROM ebb.held_events
) AS dead_letters`

// codedError is a reason for a dead letter that has a code.
type codedError struct {
	code   DeadLetterCode
	reason string
}

func (e codedError) Error() string { return e.reason }

// withCode returns an error with the given text. A record that is rejected with it becomes a dead letter with the code.
func withCode(code DeadLetterCode, reason string) error { return codedError{code, reason} }

func (r *rows) deadLetter(p Position, topicID [16]byte, d *DeadLetter) {
	w := r.deadLetters.row(newDeadLetter)
	w.name(p.Topic)
	w.int32(p.Partition)
	w.int64(p.Offset)
	w.text(d.Reason)
	w.bytes(d.Key)
	w.bytes(encodeHeaders(d.Headers))
	w.bytes(d.Value)
	w.time(saga.At(d.Time))
	w.uuid(topicID)
	w.text(d.Webhook)
	w.int64(d.RetryAfter.Microseconds())
	w.text(string(d.Code))
	w.text(d.source)
	w.text(d.name.Aggregate)
	w.text(d.name.Type)
	r.deadLetterAggregates = append(r.deadLetterAggregates, d.AggregateID)
}

// encodeHeaders encodes headers as JSON. It preserves order, duplicates and arbitrary bytes, which
// encoding/json represents as base64.
func encodeHeaders(headers []kgo.RecordHeader) []byte {
	list := make([][2][]byte, len(headers))
	for i, h := range headers {
		list[i] = [2][]byte{[]byte(h.Key), h.Value}
	}
	out, err := json.Marshal(list)
	if err != nil {
		panic("sagastore: failed to marshal headers: " + err.Error())
	}
	return out
}

// DecodeHeaders decodes the headers column of ebb.dead_letters.
func DecodeHeaders(column []byte) ([]kgo.RecordHeader, error) {
	var list [][2][]byte
	if err := json.Unmarshal(column, &list); err != nil {
		return nil, fmt.Errorf("decode dead letter headers: %w", err)
	}
	out := make([]kgo.RecordHeader, len(list))
	for i, pair := range list {
		out[i] = kgo.RecordHeader{Key: string(pair[0]), Value: pair[1]}
	}
	return out, nil
}

// ErrDeadLetterClosed is returned for a dead letter that does not exist or is already closed.
var ErrDeadLetterClosed = errors.New("no such open dead letter")

// CloseDeadLetter closes a dead letter. action is a human-readable resolution, such as "dismissed".
func (dl *DeadLetters) CloseDeadLetter(ctx context.Context, id int64, action string, by Action) error {
	return pgx.BeginFunc(ctx, dl.pool, func(tx pgx.Tx) error { return closeDeadLetter(ctx, tx, id, action, by) })
}

func closeDeadLetter(ctx context.Context, tx pgx.Tx, id int64, action string, by Action) error {
	done, err := tx.Exec(ctx, "UPDATE ebb.dead_letters SET resolution = $2 WHERE id = $1 AND resolution = ''", id, action)
	if err != nil {
		return fmt.Errorf("close dead letter %d: %w", id, err)
	}
	if done.RowsAffected() == 0 {
		return ErrDeadLetterClosed
	}
	return RecordAction(ctx, tx, action, fmt.Sprint("dead letter ", id), by)
}

// asRetried returns a copy of a dead letter's event.
func (c *catalog) asRetried(e *Event) *Event {
	out := *e
	out.retried = true
	out.unmentioned = c.passesOver(e, EventName{Type: e.Type})
	return &out
}

// RetryCancels reports whether Retry would apply an event as a cancel.
func (dl *DeadLetters) RetryCancels(e *Event) bool {
	return dl.catalog.kindOf(dl.catalog.asRetried(e)) == saga.Canceling
}

// LacksPayload reports whether an event cannot be retried, because it needs a payload and has none.
func (dl *DeadLetters) LacksPayload(e *Event) bool {
	return dl.catalog.lacksPayload(dl.catalog.asRetried(e))
}

// ErrPastRetention is returned for the retry of an event that predates the retention horizon.
var ErrPastRetention = errors.New("the event is older than the retention period, so Ebb cannot tell whether it was sent or canceled " +
	"since; settle it at the destinations, then dismiss it")

// CheckRetention returns ErrPastRetention if Retry would.
func (dl *DeadLetters) CheckRetention(ctx context.Context, e *Event) error {
	return checkRetention(ctx, dl.pool, e)
}

func checkRetention(ctx context.Context, db eventReader, e *Event) error {
	horizon, err := readHorizon(ctx, db)
	if err != nil {
		return err
	}
	if e.predates(horizon) {
		return ErrPastRetention
	}
	return nil
}

// RetriedLetter is a dead letter whose record has been read again.
type RetriedLetter struct {
	ID int64
	Position
	// Events has the record's event for each source that owns it.
	Events []*Event
}

// Retry ingests the events of dead letters in order and closes them, all in one transaction. As in
// one poll of a consumer, an event therefore causes no call if a later one cancels it. Applying the
// cancels first would do the same, but would overlook a pivot event between the two.
//
// Offsets are unchanged; a consumer that reaches a record later treats it as a duplicate. An event that reuses an ID gets a
// new one, and an unversioned event that fits nowhere else becomes its aggregate's latest. Retry may return
// ErrNotComparable, ErrPastRetention, ErrDeadLetterClosed or the error of CheckKey.
func (dl *DeadLetters) Retry(ctx context.Context, by Action, letters ...RetriedLetter) error {
	if err := dl.keys.CheckKey(ctx); err != nil {
		return err
	}
	var events []*Event
	var keys []Key
	var needs []loadScope
	for _, letter := range letters {
		for _, e := range letter.Events {
			events = append(events, e)
			keys = append(keys, e.Aggregate)
			needs = append(needs, loadScope{key: e.Aggregate, saga: e.ID, from: wholeHistory})
		}
	}
	return dl.transactAndNotify(ctx, "retry", needs, func(u *unitOfWork) error {
		u.byOperator = true
		b := &pgx.Batch{}
		prior := queuePriorEvents(b, events, keys)
		prior.holds.queue(b, needs)
		prior.lost.queue(b)
		if err := u.tx.SendBatch(ctx, b).Close(); err != nil {
			return fmt.Errorf("find events: %w", err)
		}
		for _, letter := range letters {
			if err := u.retryLetter(ctx, letter, prior); err != nil {
				return err
			}
			if err := closeDeadLetter(ctx, u.tx, letter.ID, "retried", by); err != nil {
				return err
			}
		}
		return nil
	})
}

func (u *unitOfWork) retryLetter(ctx context.Context, letter RetriedLetter, prior priorEvents) error {
	var unmentioned bool // the event alone does not show this if the cause was its aggregate value
	err := u.tx.QueryRow(ctx, "SELECT EXISTS (SELECT FROM ebb.dead_letters WHERE id = $1 AND "+openUnmentionedSQL+")", letter.ID).
		Scan(&unmentioned)
	if err != nil {
		return fmt.Errorf("read dead letter %d: %w", letter.ID, err)
	}
	for _, e := range letter.Events {
		if err := checkRetention(ctx, u.tx, e); err != nil {
			return err
		}
		e = u.store.catalog.asRetried(e)
		e.unmentioned = e.unmentioned || unmentioned
		prior.lost.mark(e)
		if err := u.retry(ctx, letter.Position, e, prior); err != nil {
			return err
		}
	}
	return nil
}

// Admission describes how Retry treats an event.
type Admission struct {
	Match Match
	// Reordered is set if an unversioned event is sent after newer events from another partition.
	Reordered bool
}

// PreviewRetry reports how Retry would treat an event. It may return ErrNotComparable, or
// saga.ErrReplayOutOfOrder if the event should stay a dead letter.
func (dl *DeadLetters) PreviewRetry(ctx context.Context, e *Event) (Admission, error) {
	b := &pgx.Batch{}
	prior := queuePriorEvents(b, []*Event{e}, nil)
	if err := dl.pool.SendBatch(ctx, b).Close(); err != nil {
		return Admission{}, fmt.Errorf("find events: %w", err)
	}
	placed, a, err := dl.readmit(ctx, dl.pool, e, saga.At(e.CreatedAt), prior)
	if err != nil {
		return Admission{}, err
	}
	if placed == nil {
		return a, nil
	}
	return a, dl.checkRetryOrder(ctx, placed)
}

// readmit returns the event to apply for a dead letter or a held event, or nil if there is none. It adds a new event to prior.
func (dl *DeadLetters) readmit(
	ctx context.Context, db eventReader, e *Event, at saga.Instant, prior priorEvents,
) (*Event, Admission, error) {
	m, stored, err := dl.inbox.match(ctx, db, prior.byID[e.ID], e)
	switch {
	case err != nil:
		return nil, Admission{}, err
	case m == Duplicate:
		return stored.resolve(e), Admission{Match: m}, nil
	case m == ReusedID:
		e = e.withNewID()
	}
	e, ordered := prior.timelines.place(e, at)
	prior.byID.add(e)
	prior.timelines.add(e, at)
	return e, Admission{Match: m, Reordered: !ordered}, nil
}

func (u *unitOfWork) retry(ctx context.Context, p Position, e *Event, prior priorEvents) error {
	if e.unmentioned || e.Origin.HoldReason != "" {
		admitted, err := u.holdOrAdmit(ctx, e, prior.holds)
		if !admitted {
			return err
		}
	}
	if u.store.catalog.kindOf(e) == saga.Canceling {
		if err := u.approveCancel(ctx, e, prior); err != nil {
			return err
		}
	}
	if e.NoPayload != nil || len(u.store.catalog.plan(e)) == 0 {
		return nil
	}
	e, _, err := u.store.deadLetters.readmit(ctx, u.tx, e, u.createdAt(e), prior)
	if e == nil {
		return err
	}
	plan := u.store.catalog.plan(e)
	for _, d := range plan {
		if err := u.applyEvent(ctx, d.Dest, Record{Position: p, Event: e}, plan); err != nil {
			return err
		}
	}
	if e.unmentioned {
		return u.joinPlan(ctx, e, plan)
	}
	return nil
}

// CountDeadLetters counts the dead letters that were neither retried nor dismissed.
func (dl *DeadLetters) CountDeadLetters(ctx context.Context) (n int64, err error) {
	if err := dl.pool.QueryRow(ctx, "SELECT count(*) FROM "+DeadLettersSQL+" WHERE resolution = ''").Scan(&n); err != nil {
		return 0, fmt.Errorf("count dead letters: %w", err)
	}
	return n, nil
}
