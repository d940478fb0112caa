package sagastore

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
)

// A declined row predates its source, and an operator has said that it needs no delivery. It has no event, so
// ebb.declined_rows keeps its unique_by value instead. A later row with that value is a repeat.
//
// Each value has one key, which is that of its oldest row. That row is not its own repeat, so an operator can still send it
// in a backfill, and nothing has to be deleted for that. The other rows with its value repeat it, even in a backfill.
//
// The values are keyed hashes, so neither an erasure nor retention deletes them.

// Reasons why a row may or may not repeat a declined one.
var (
	errFollowsUnreadDeclined = errors.New("unique_by: a row of this type from before the source has no value to compare, " +
		"so this one may repeat it")
	errOnceAfterDeclined = errors.New("unique_by is once, but the earlier row of this type predates the source, " +
		"and Ebb does not know what became of it")
	errCancelAfterDeclined = doubtfulCancel("cancel may repeat one from before the source was added; " +
		"dismiss it if it is a repeat, or retry it to cancel the aggregate")
)

// declinedKey is what the store keeps of a declined row. It has three parts.
type declinedKey [16]byte

// valuePart is the beginning of the row's unique hash, by which the key is found.
type valuePart [8]byte

func (k *declinedKey) value() valuePart { return valuePart(k[:8]) }

// event is a hash of the row's event ID, and payload one of its payload. They are short because they are compared only
// among the rows with one value.
func (k *declinedKey) event() []byte   { return k[8:12] }
func (k *declinedKey) payload() []byte { return k[12:] }

// newDeclinedKey returns the key of a row with a unique hash.
func newDeclinedKey(secret *saga.KeySecret, e *Event, hash []byte) (k declinedKey) {
	copy(k[:], hash)
	id := sha256.Sum256(e.ID[:])
	copy(k.event(), id[:])
	copy(k.payload(), hashUnique(secret, e, "payload="+string(e.canonicalPayload())))
	return k
}

// canonicalPayload returns a text that is equal for payloads that differ only as [sameJSON] allows. Stored hashes depend on
// it, so its format must not change.
func (e *Event) canonicalPayload() []byte {
	decoder := json.NewDecoder(bytes.NewReader(e.Body))
	decoder.UseNumber()
	var value any
	if err := decoder.Decode(&value); err != nil {
		return e.Payload
	}
	text, _ := json.Marshal(sources.Canonical(value)) // a decoded value encodes
	return text
}

const (
	// declinedBatchSize is the number of keys that are sorted together. Keys with one prefix share a row of the table, for
	// the same reason as in ebb.excluded_rows.
	declinedBatchSize = 500_000
	// declinedEntrySize is the number of keys in one journal entry. In base64, they fit in an outbox row.
	declinedEntrySize = 10_000
)

// insertDeclinedSQL takes the data of a RowsDeclined entry. It inserts the keys whose values are not stored yet.
var insertDeclinedSQL = `INSERT INTO ebb.declined_rows (prefix, keys)
SELECT prefix, array_agg(key) FROM (
	WITH entry AS MATERIALIZED (SELECT decode($1::jsonb ->> 'keys', 'base64') AS keys)
	SELECT DISTINCT substr(keys, at, 2) AS prefix, substr(keys, at, 16) AS key FROM entry, generate_series(1, length(keys), 16) AS at
) AS k
WHERE (SELECT bool_or(substr(stored, 1, 8) = substr(k.key, 1, 8)) FROM ebb.declined_rows d, unnest(d.keys) AS stored
	WHERE d.prefix = k.prefix) IS NOT TRUE GROUP BY prefix`

// DeclinedWriter stores the unique_by values of a source's declined rows. Adding a row again changes nothing.
type DeclinedWriter struct {
	store  *core
	source *sources.Spec
	secret saga.KeySecret
	// oldest holds the oldest row with each value in the current batch. An earlier batch takes precedence, which spares the
	// service's database from sorting its table.
	oldest map[valuePart]declinedRow
}

type declinedRow struct {
	key       declinedKey
	writtenAt time.Time
}

// NewDeclinedWriter returns a writer for the rules of a source's file. It requires the owner's role.
func (in *Inbox) NewDeclinedWriter(ctx context.Context, source *sources.Spec) (*DeclinedWriter, error) {
	secret, err := in.keys.KeySecret(ctx)
	if err != nil {
		return nil, err
	}
	return &DeclinedWriter{store: in.core, source: source, secret: secret, oldest: map[valuePart]declinedRow{}}, nil
}

// Add adds the event of a row. Its Body is nil if it cannot be decoded.
func (w *DeclinedWriter) Add(ctx context.Context, e *Event) error {
	value, err := w.source.UniqueBy[e.Type].Value(e.Body)
	if err != nil {
		value = unknownValue
	}
	if value == "" {
		return nil
	}
	key := newDeclinedKey(&w.secret, e, hashUnique(&w.secret, e, value))
	if other, exists := w.oldest[key.value()]; !exists || e.OccurredAt.Before(other.writtenAt) {
		w.oldest[key.value()] = declinedRow{key: key, writtenAt: e.OccurredAt}
	}
	if len(w.oldest) < declinedBatchSize {
		return nil
	}
	return w.Flush(ctx)
}

// Flush stores the rows that have been added, and publishes them to the journal.
func (w *DeclinedWriter) Flush(ctx context.Context) error {
	rows := slices.SortedFunc(maps.Values(w.oldest), func(x, y declinedRow) int { return bytes.Compare(x.key[:], y.key[:]) })
	for chunk := range slices.Chunk(rows, declinedEntrySize) {
		var entry struct {
			Keys []byte `json:"keys"`
		}
		for _, row := range chunk {
			entry.Keys = append(entry.Keys, row.key[:]...)
		}
		data, _ := json.Marshal(entry) // bytes encode
		_, err := w.store.pool.Exec(ctx, `WITH inserted AS (`+insertDeclinedSQL+` RETURNING prefix)
SELECT ebb.journal($2, $3, $1::jsonb) WHERE EXISTS (SELECT FROM inserted)`, string(data), string(RowsDeclined), w.source.Aggregate)
		if err != nil {
			return fmt.Errorf("store the values of declined rows: %w", err)
		}
	}
	clear(w.oldest)
	return nil
}

// findDeclinedSQL probes the index once for each value in $1.
const findDeclinedSQL = `SELECT found.key FROM unnest($1::bytea[]) AS value CROSS JOIN LATERAL (
	SELECT key FROM ebb.declined_rows, unnest(keys) AS key WHERE prefix = substr(value, 1, 2) AND substr(key, 1, 8) = value OFFSET 0
) AS found`

// mayHaveDeclinedRows reports whether a source may have declined rows. Ingestion spares the others the lookup.
func (c *catalog) mayHaveDeclinedRows(source string) bool {
	return c.sourceSet().MayHaveEarlierRows(source)
}

// loadDeclined adds the keys with the given hashes to u.declined. It skips the hashes that it has seen, and needs at most
// one query.
func (u *unitOfWork) loadDeclined(ctx context.Context, hashes ...[]byte) error {
	var values [][]byte
	for _, hash := range hashes {
		value := valuePart(hash)
		if _, seen := u.declined[value]; seen {
			continue
		}
		if u.declined == nil {
			u.declined = map[valuePart][]declinedKey{}
		}
		u.declined[value] = nil
		values = append(values, value[:])
	}
	if len(values) == 0 {
		return nil
	}
	var stored []byte
	rows, _ := u.tx.Query(ctx, findDeclinedSQL, values) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&stored}, func() error {
		key := declinedKey(stored)
		u.declined[key.value()] = append(u.declined[key.value()], key)
		return nil
	})
	if err != nil {
		return fmt.Errorf("find declined rows: %w", err)
	}
	return nil
}

// compareWithDeclined compares an event that has a hash, and repeats no stored one, with the declined rows.
func (u *unitOfWork) compareWithDeclined(ctx context.Context, e *Event, hash []byte) (comparison, error) {
	c := comparison{hash: hash}
	if !u.store.catalog.mayHaveDeclinedRows(e.Aggregate.Type) {
		return c, nil
	}
	unknown := u.uniqueHash(e, unknownValue)
	if err := u.loadDeclined(ctx, hash, unknown); err != nil {
		return c, err
	}
	unread := u.declined[valuePart(unknown)]
	same := u.declined[valuePart(hash)]
	if len(same) == 0 && len(unread) == 0 {
		return c, nil
	}
	own := newDeclinedKey(u.store.keySecret.Load(), e, hash)
	isOwnRow := func(k declinedKey) bool { return bytes.Equal(k.event(), own.event()) }
	switch {
	case slices.ContainsFunc(slices.Concat(same, unread), isOwnRow):
	case len(same) == 0:
		c.doubt = errFollowsUnreadDeclined
	case !u.store.catalog.uniqueRuleOf(e).Once:
		c.repeats = true
	default:
		hasPayload := func(k declinedKey) bool { return bytes.Equal(k.payload(), own.payload()) }
		return u.compareOnceWithDeclined(ctx, e, hash, slices.ContainsFunc(same, hasPayload))
	}
	return c, nil
}

// compareOnceWithDeclined compares an event whose rule is once with a declined row of its type. The service's own code may
// have rejected that row, so another payload may be a new event.
func (u *unitOfWork) compareOnceWithDeclined(ctx context.Context, e *Event, hash []byte, hasSamePayload bool) (comparison, error) {
	agg, err := u.loadOnceRows(ctx, e)
	if err != nil {
		return comparison{}, err
	}
	mayBeInLaterAttempt := u.store.catalog.kindOf(e) != saga.Create && agg.HasAttemptFrom(wholeHistory)
	if !hasSamePayload || mayBeInLaterAttempt {
		return comparison{hash: hash, doubt: errOnceAfterDeclined}, nil
	}
	return comparison{hash: hash, repeats: true}, nil
}
