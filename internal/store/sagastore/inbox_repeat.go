package sagastore

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
)

// A source's unique_by says when two rows of an aggregate and type are the same event. Of such rows, only
// the first one that is stored can cause calls, whatever became of it. The store keeps a keyed hash of each
// row's value, which outlives an erasure and reveals nothing about the payload.
//
// Under the rule once, a later row may be left to an operator instead; see inbox_repeat_once.go. A row can also repeat one
// from before its source; see inbox_declined.go.

// RepeatSQL is the condition that a row of ebb.sagas is a saga.Repeat.
const RepeatSQL = "(kind = 'repeat')"

// ReplayableKindSQL is the condition that a row of ebb.sagas is of a kind that can be replayed. Repeats and extra creates
// cannot, because their calls could duplicate those of another event. They are therefore never reported as missed.
const ReplayableKindSQL = "(kind NOT IN ('repeat', 'extra_create'))"

// unknownValue is hashed in place of a value that could not be read. No rule yields this text.
const unknownValue = "unknown"

// Reasons why a row may or may not be a repeat.
var (
	errFollowsUndecoded = errors.New("unique_by: an earlier event of this type could not be decoded, so this one may repeat it")
	errUncomparedCancel = doubtfulCancel("cancel may repeat an earlier one, but unique_by cannot compare them because one lacks the value; " +
		"dismiss it if it is a repeat, or retry it to cancel the events in between")
)

// comparison is what unique_by makes of a row. The zero value means that the row is not a repeat.
type comparison struct {
	// hash is the value of the row's unique_hash column.
	hash []byte
	// repeats is set if the row is the same event as one that was stored before.
	repeats bool
	// doubt is why it is unknown whether the row is a repeat.
	doubt error
}

// identity is an event that a transaction may store, with the result of identify.
type identity struct {
	comparison
	event *Event
}

// uniqueRuleOf returns the rule that was in effect when the event's record was written, so that reading the
// topic again gives the same result. An event that had no destination then may have had no rule either. If an
// operator delivers it later, the latest rule applies, as it does to an event without an Origin.
func (c *catalog) uniqueRuleOf(e *Event) sources.UniqueRule {
	c.mu.RLock()
	defer c.mu.RUnlock()
	then := c.sourceAt(e.Aggregate.Type, e.Origin)
	if then != nil && !e.retried {
		return then.UniqueBy[e.Type]
	}
	return c.sources.Get(e.Aggregate.Type).UniqueBy[e.Type]
}

// uniqueHash returns the hash of a value among the events of e's aggregate and type.
func (u *unitOfWork) uniqueHash(e *Event, value string) []byte {
	return hashUnique(u.store.keySecret.Load(), e, value)
}

func hashUnique(secret *saga.KeySecret, e *Event, value string) []byte {
	mac := hmac.New(sha256.New, secret[:])
	fmt.Fprintf(mac, "unique_by\x00%s\x00%s\x00%s\x00%s", e.Aggregate.Type, e.Aggregate.ID, e.Type, value)
	return mac.Sum(nil)[:16]
}

// identify returns the hash of an event, or why it has none, without looking for an original. An undecoded
// event has the hash of unknownValue until it is decoded.
func (u *unitOfWork) identify(e *Event) comparison {
	value, err := u.store.catalog.uniqueRuleOf(e).Value(e.Body)
	switch {
	case err != nil && e.Body == nil:
		return comparison{hash: u.uniqueHash(e, unknownValue)}
	case err != nil:
		return comparison{doubt: err}
	case value == "":
		return comparison{}
	}
	return comparison{hash: u.uniqueHash(e, value)}
}

// original is the first stored event with some hash.
type original struct {
	id saga.ID
}

// originalsSQL finds an event for each of the hashes $1, other than the events $2 and other than repeats. An event
// that a replay has stored counts only once it has a saga.
const originalsSQL = `SELECT hash, found.* FROM unnest($1::bytea[]) AS hash CROSS JOIN LATERAL (
	SELECT e.id FROM ebb.events e JOIN ebb.sagas s USING (id)
	WHERE e.unique_hash = hash AND e.id <> ALL ($2::uuid[]) AND NOT ` + RepeatSQL + ` LIMIT 1
) AS found`

// findOriginals returns the stored events that have the hashes, by hash. It disregards the given events.
func (u *unitOfWork) findOriginals(ctx context.Context, hashes [][]byte, except []saga.ID) (map[string]original, error) {
	found := map[string]original{}
	if len(hashes) == 0 {
		return found, nil
	}
	var hash []byte
	var o original
	rows, _ := u.tx.Query(ctx, originalsSQL, hashes, uuidsOf(except)) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&hash, (*[16]byte)(&o.id)}, func() error {
		found[string(hash)] = o
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("find repeated events: %w", err)
	}
	return found, nil
}

// prepareComparisons identifies events that are about to be stored, and loads the stored events and the declined rows that
// they may repeat. It skips the events that it has seen, and needs at most one query for each of the two.
func (u *unitOfWork) prepareComparisons(ctx context.Context, events ...*Event) error {
	var hashes, mayBeDeclined [][]byte
	var ids []saga.ID
	for _, e := range events {
		if _, seen := u.identities[e.ID]; seen {
			continue
		}
		c := u.identify(e)
		u.identities[e.ID] = identity{c, e}
		if c.hash == nil {
			continue
		}
		unknown := u.uniqueHash(e, unknownValue)
		hashes = append(hashes, c.hash, unknown)
		ids = append(ids, e.ID)
		if u.store.catalog.mayHaveDeclinedRows(e.Aggregate.Type) {
			mayBeDeclined = append(mayBeDeclined, c.hash, unknown)
		}
	}
	stored, err := u.findOriginals(ctx, hashes, ids)
	if err != nil {
		return err
	}
	maps.Copy(u.originals, stored)
	return u.loadDeclined(ctx, mayBeDeclined...)
}

// compareNew compares an event that is about to be stored with the stored ones, including those of this transaction, and
// with the declined rows. Unless it is a repeat, it becomes the original of later ones.
func (u *unitOfWork) compareNew(ctx context.Context, e *Event) (comparison, error) {
	if err := u.prepareComparisons(ctx, e); err != nil {
		return comparison{}, err
	}
	c := u.identities[e.ID].comparison
	if c.hash == nil {
		return c, nil
	}
	unknown := u.uniqueHash(e, unknownValue)
	_, followsUndecoded := u.originals[string(unknown)]
	_, isKnown := u.originals[string(c.hash)]
	switch {
	case bytes.Equal(c.hash, unknown): // compareDecoded takes over
	case isKnown:
		return u.compareWithKnown(ctx, e, c.hash)
	default:
		var err error
		c, err = u.compareWithDeclined(ctx, e, c.hash)
		if err != nil {
			return comparison{}, err
		}
		if c.repeats {
			return c, nil
		}
		if followsUndecoded { // an operator may settle that event by hand, and its value then stays unknown
			c.doubt = errFollowsUndecoded
		}
	}
	if !isKnown {
		u.originals[string(c.hash)] = original{id: e.ID}
	}
	return c, nil
}

// compareWithKnown compares an event that has the hash of a stored one. That makes it a repeat, unless its rule is once.
func (u *unitOfWork) compareWithKnown(ctx context.Context, e *Event, hash []byte) (comparison, error) {
	if u.store.catalog.uniqueRuleOf(e).Once {
		return u.compareOnce(ctx, e, hash)
	}
	return comparison{hash: hash, repeats: true}, nil
}

// apply marks a saga's event as a repeat, or as one that could not be compared.
func (c comparison) apply(ev *saga.Event) {
	if c.repeats {
		ev.Kind = saga.Repeat
	}
	if c.doubt != nil {
		ev.Uncompared = c.doubt.Error()
	}
}

// compareDecoded compares an event that could not be compared at ingestion, now that it has a body. It does nothing
// for any other event. The rule is the latest one, because the record's position is not stored.
func (u *unitOfWork) compareDecoded(ctx context.Context, k Key, id saga.ID, body []byte) error {
	l := u.aggs[k]
	if l.err != nil || l.agg.Find(id) == nil {
		return nil
	}
	s := l.agg.Find(id)
	e := &Event{ID: id, Aggregate: k, Type: s.EventType, Version: s.Version, Body: body}
	c := u.identify(e)
	updated, err := u.tx.Exec(ctx, "UPDATE ebb.events SET unique_hash = $2 WHERE id = $1 AND unique_hash = $3",
		[16]byte(id), c.hash, u.uniqueHash(e, unknownValue))
	if err != nil {
		return fmt.Errorf("store the hash of event %s: %w", id, err)
	}
	if updated.RowsAffected() == 0 {
		return nil
	}
	if c.doubt != nil {
		l.agg.ParkUncompared(u.env, id, c.doubt.Error())
		return nil
	}
	if c.hash == nil { // the rule has changed to id
		return nil
	}
	originals, err := u.findOriginals(ctx, [][]byte{c.hash}, []saga.ID{id})
	if err != nil {
		return err
	}
	same, found := originals[string(c.hash)]
	if found {
		c, err = u.compareWithKnown(ctx, e, c.hash)
	} else {
		c, err = u.compareWithDeclined(ctx, e, c.hash)
	}
	switch {
	case err != nil:
		return err
	case c.doubt != nil:
		l.agg.ParkUncompared(u.env, id, c.doubt.Error())
	case c.repeats:
		l.agg.MarkRepeat(u.env, id, same.id)
	default:
		return u.parkIfAfterUndecoded(ctx, l.agg, e)
	}
	return nil
}

// parkIfAfterUndecoded parks an event that has just been decoded, if an earlier one of its type is still undecoded. The
// aggregate must hold all of its sagas.
func (u *unitOfWork) parkIfAfterUndecoded(ctx context.Context, agg *saga.Aggregate, e *Event) error {
	var earlier []saga.ID
	for _, s := range agg.Sagas[:slices.Index(agg.Sagas, agg.Find(e.ID))] {
		if s.Kind != saga.Repeat {
			earlier = append(earlier, s.ID)
		}
	}
	var followsUndecoded bool
	err := u.tx.QueryRow(ctx, "SELECT EXISTS (SELECT FROM ebb.events WHERE id = ANY ($1::uuid[]) AND unique_hash = $2)",
		uuidsOf(earlier), u.uniqueHash(e, unknownValue)).Scan(&followsUndecoded)
	if err != nil {
		return fmt.Errorf("find undecoded events: %w", err)
	}
	if followsUndecoded {
		agg.ParkUncompared(u.env, e.ID, errFollowsUndecoded.Error())
	}
	return nil
}

// compareCancel compares a new cancel with the aggregate's stored ones, and with the declined rows. A cancel cannot wait to
// be decoded, so the first one of its type is applied even without the value: it has nothing to repeat.
func (u *unitOfWork) compareCancel(ctx context.Context, e *Event, stored []*knownCancel) (comparison, error) {
	c := u.identify(e)
	unknown := u.uniqueHash(e, unknownValue)
	if c.doubt != nil {
		c = comparison{hash: unknown}
	}
	original := findCancel(stored, c.hash)
	switch {
	case c.hash == nil:
	case bytes.Equal(c.hash, unknown):
		if slices.ContainsFunc(stored, func(k *knownCancel) bool { return k.eventType == e.Type }) {
			c.doubt = errUncomparedCancel
		}
	case original != nil && u.store.catalog.uniqueRuleOf(e).Once && u.aggs[e.Aggregate].agg.HasAttemptFrom(original.limit):
		c.doubt = errCancelOfLaterAttempt
	case original != nil:
		c.repeats = true
	case findCancel(stored, unknown) != nil:
		c.doubt = errUncomparedCancel
	default:
		declined, err := u.compareWithDeclined(ctx, e, c.hash)
		if declined.doubt != nil {
			declined.doubt = errCancelAfterDeclined
		}
		return declined, err
	}
	return c, nil
}

// findCancel returns the latest of the cancels that has a hash and is no repeat, or nil.
func findCancel(cancels []*knownCancel, hash []byte) *knownCancel {
	for _, c := range slices.Backward(cancels) {
		if !c.repeats && bytes.Equal(c.uniqueHash, hash) {
			return c
		}
	}
	return nil
}

// CountRepeats returns the number of repeats that were read in the given period up to now, by source. It does not
// count repeated cancels, which have no saga.
func (in *Inbox) CountRepeats(ctx context.Context, period time.Duration) (map[string]int64, error) {
	// ForEachRow returns the error
	rows, _ := in.pool.Query(ctx, `SELECT aggregate, (SELECT count(*) FROM ebb.sagas
	WHERE `+RepeatSQL+` AND aggregate_type = aggregate AND created_at > statement_timestamp() - $1::interval)
FROM ebb.sources GROUP BY aggregate`, period)
	counts := map[string]int64{}
	var source string
	var n int64
	_, err := pgx.ForEachRow(rows, []any{&source, &n}, func() error {
		counts[source] = n
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("count repeats: %w", err)
	}
	return counts, nil
}

// setKindsSQL gives the sagas $1 the kinds $2. It also updates the queues, which omit the steps of creates.
const setKindsSQL = `WITH changed AS (
	UPDATE ebb.sagas s SET kind = d.kind FROM unnest($1::uuid[], $2::text[]) AS d (id, kind) WHERE s.id = d.id
	RETURNING s.id, aggregate_type, aggregate_id, d.kind = 'create' AS is_create
), events AS (
	UPDATE ebb.events e SET is_create = c.is_create FROM changed c
	WHERE e.id = ANY ($1::uuid[]) AND e.id = c.id AND e.is_create <> c.is_create
) UPDATE ebb.steps t SET
	queue_type = CASE WHEN c.is_create THEN '' ELSE c.aggregate_type END,
	queue_id = CASE WHEN c.is_create THEN '' ELSE c.aggregate_id END
FROM changed c WHERE t.saga_id = c.id AND t.direction = 'do'`

// kindChanges holds the sagas whose kind a transaction has decided, with those kinds.
type kindChanges struct {
	ids   [][16]byte
	kinds []string
}

// saveKind stores that a saga is a repeat, an extra create, or a create after all. No event says so, and a recovery could
// not always tell from the results, so it also publishes a checkpoint.
func (u *unitOfWork) saveKind(s *saga.Saga) {
	u.newKinds.ids = append(u.newKinds.ids, s.ID)
	u.newKinds.kinds = append(u.newKinds.kinds, s.Kind.String())
	u.checkpoint(s.ID)
}

// queueKindChanges must follow the statements that write the sagas, and precede the checkpoints.
func (u *unitOfWork) queueKindChanges(b *pgx.Batch) {
	if len(u.newKinds.ids) > 0 {
		b.Queue(setKindsSQL, u.newKinds.ids, u.newKinds.kinds)
	}
}
