package sagastore

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
)

// Reasons why an event with a known ID becomes a dead letter. The ID determines the idempotency
// keys, so the event cannot be sent under it. An outbox can reuse IDs after a restore, so an event
// is a duplicate only if its aggregate, type and payload match too.
var (
	// ErrReusedID reports an event that is either new or an updated copy of a stored one.
	ErrReusedID = withCode(DeadLetterReusedID, "event ID is already used by an event with other content; "+
		"a retry sends this one as a new event, which repeats the calls if it is the same event with an updated payload")
	// ErrNotComparable reports an event that may or may not be a copy of a stored one.
	ErrNotComparable = errors.New("event ID is already used, and the two payloads cannot be compared until both can be decoded")
)

// Match is the relation between an event and the stored events that were published with its ID.
type Match uint8

// Match values.
const (
	NewID     Match = iota // no stored event has the ID
	Duplicate              // a stored event has the same aggregate, type and payload
	ReusedID               // every stored event with the ID has other content
)

// knownEvent is an event that is stored, or that the transaction is about to store.
type knownEvent struct {
	id        saga.ID
	aggregate Key
	eventType string
	digest    []byte
	version   int64
	erased    bool   // its payload is gone, so every copy counts as a duplicate
	undecoded bool   // it has no body yet
	pending   *Event // set if the event is not stored yet
}

// resolve returns the event to apply for a duplicate of k. It returns nil if a retry has already
// ingested k for all destinations, under a new ID, or if k was erased.
func (k knownEvent) resolve(duplicate *Event) *Event {
	if k.id != duplicate.ID || k.erased {
		return nil
	}
	if k.pending != nil {
		return k.pending
	}
	e := *duplicate
	e.Version = k.version
	if k.undecoded { // no call may be made before StoreDecoded has checked whether the event is a repeat
		e.Body = nil
	}
	return &e
}

// knownEvents holds events by the ID they were published with.
type knownEvents map[saga.ID][]knownEvent

// An erased event has no row in ebb.events if a restore lost it. Its type is then unknown.
const knownEventsSQL = `SELECT coalesce(reused_id, id), id, aggregate_type, aggregate_id, type, digest, aggregate_version,
	digest IS NULL AND EXISTS (SELECT FROM ebb.erased_payloads x WHERE x.id = e.id), body IS NULL
FROM ebb.events e WHERE id = ANY ($1::uuid[]) OR reused_id = ANY ($1::uuid[])
UNION ALL SELECT id, id, aggregate_type, aggregate_id, '', NULL, 0, true, true
FROM ebb.erased_payloads x WHERE id = ANY ($1::uuid[]) AND NOT EXISTS (SELECT FROM ebb.events e WHERE e.id = x.id)`

// queue queues the statement that loads the stored events with the IDs of events.
func (k knownEvents) queue(b *pgx.Batch, events []*Event) {
	if len(events) == 0 {
		return
	}
	ids := make([][16]byte, len(events))
	for i, e := range events {
		ids[i] = e.ID
	}
	b.Queue(knownEventsSQL, ids).Query(func(rows pgx.Rows) error {
		var published [16]byte
		var e knownEvent
		into := []any{
			&published, (*[16]byte)(&e.id), &e.aggregate.Type, &e.aggregate.ID, &e.eventType, &e.digest, &e.version, &e.erased, &e.undecoded,
		}
		_, err := pgx.ForEachRow(rows, into, func() error { k[published] = append(k[published], e); return nil })
		return err
	})
}

func (k knownEvents) add(e *Event) {
	k[e.ID] = append(k[e.ID], knownEvent{
		id: e.ID, aggregate: e.Aggregate, eventType: e.Type, digest: e.digest(), version: e.Version, pending: e,
	})
}

// digest identifies byte-identical copies, even if they cannot be decoded.
func (e *Event) digest() []byte {
	sum := sha256.Sum256(e.Payload)
	return sum[:]
}

// eventReader is a pool or a transaction.
type eventReader interface {
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
	SendBatch(ctx context.Context, b *pgx.Batch) pgx.BatchResults
}

// match compares e with the known events. For a Duplicate, it also returns the stored event.
// It may return ErrNotComparable.
func (in *Inbox) match(ctx context.Context, db eventReader, known []knownEvent, e *Event) (Match, knownEvent, error) {
	if len(known) == 0 {
		return NewID, knownEvent{}, nil
	}
	var undecided error
	for _, k := range known {
		if k.aggregate != e.Aggregate || k.eventType != e.Type && k.eventType != "" {
			continue
		}
		switch same, err := in.samePayload(ctx, db, k, e); {
		case errors.Is(err, ErrNotComparable):
			undecided = err
		case err != nil:
			return Duplicate, k, err
		case same:
			return Duplicate, k, nil
		}
	}
	return ReusedID, knownEvent{}, undecided
}

func (in *Inbox) samePayload(ctx context.Context, db eventReader, k knownEvent, e *Event) (bool, error) {
	if k.erased || bytes.Equal(k.digest, e.digest()) {
		return true, nil
	}
	if k.pending != nil {
		return sameJSON(k.pending.Body, e.Body)
	}
	var body []byte
	var encrypted bool
	err := db.QueryRow(ctx, "SELECT body, encrypted FROM ebb.events WHERE id = $1", [16]byte(k.id)).Scan(&body, &encrypted)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return false, fmt.Errorf("read stored event: %w", err)
	}
	body, err = in.keys.decryptEvent(body, encrypted, k.id)
	if err != nil {
		return false, ErrNotComparable
	}
	return sameJSON(body, e.Body)
}

// sameJSON reports whether two documents differ only in ways that converters introduce: white
// space, escapes, member order, number notation and omitted null members. It returns
// ErrNotComparable if either is missing or invalid.
func sameJSON(x, y []byte) (bool, error) {
	var values [2]any
	for i, text := range [][]byte{x, y} {
		d := json.NewDecoder(bytes.NewReader(text))
		d.UseNumber()
		if d.Decode(&values[i]) != nil {
			return false, ErrNotComparable
		}
	}
	return reflect.DeepEqual(sources.Canonical(values[0]), sources.Canonical(values[1])), nil
}

// withNewID returns a copy of an event that reuses an ID, with an ID of its own. The ID is derived
// from the content, so that the idempotency keys are the same if a restore loses the dead letter's retry.
func (e *Event) withNewID() *Event {
	hash := sha256.Sum256(fmt.Appendf(nil, "%s\x00%s\x00%s\x00%s\x00%x", e.ID, e.Aggregate.Type, e.Aggregate.ID, e.Type, e.digest()))
	out := *e
	out.ID = HashID(hash)
	out.reusedID = e.ID
	return &out
}

// HashID returns the saga ID for a hash.
func HashID(hash [sha256.Size]byte) saga.ID {
	id := saga.ID(hash[:16])
	id[0] |= 0x80             // sorts after current UUIDv7s, outside the daily partitions
	id[6] = id[6]&0x0f | 0x80 // version 8, custom
	id[8] = id[8]&0x3f | 0x80
	return id
}

// lostIDRace reports whether a concurrent transaction, which locked another aggregate, stored a
// saga with the same ID first.
func lostIDRace(err error) bool {
	pg, ok := errors.AsType[*pgconn.PgError](err)
	return ok && pg.ConstraintName == "sagas_pkey"
}
