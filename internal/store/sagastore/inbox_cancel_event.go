package sagastore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype/zeronull"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
)

// Reasons why a cancel becomes a dead letter. Applying it could undo work that it was not meant for.
var (
	errReusedCancel = doubtfulCancel("cancel has the ID of an earlier cancel but other content; " +
		"dismiss it if it is a copy, or retry it to cancel the events in between")
	errOldCancel = doubtfulCancel("cancel is older than its source's canceled_by and was published again; " +
		"dismiss it, or retry it to cancel the aggregate")
	errUnorderedCancel = doubtfulCancel("cancel has no version and is older than an event of its aggregate in another partition; " +
		"a retry cancels that event too")
	errMixedCancel = doubtfulCancel("cancel has a version, but earlier events of its aggregate are ordered by offset; " +
		"a retry cancels the events before its record")
	errUnversionedCancel = doubtfulCancel("cancel has no version, but events of its aggregate have one; a retry cancels all of them")
	errUndecodedCancel   = errors.New("cancel names the attempt that it is meant for, but could not be decoded; " +
		"retry it once its schema can be read")
)

func doubtfulCancel(reason string) error { return withCode(DeadLetterDoubtfulCancel, reason) }

// CancelReasonPrefix precedes the reason that a cancel event gives in the Reason of a saga.
const CancelReasonPrefix = "canceled: "

// plainCancelReason stands in for a reason that a cancel event does not give, or that was erased.
const plainCancelReason = "canceled"

// maxCancelReason is the maximum length in bytes of a reason taken from a payload.
const maxCancelReason = 500

// knownCancel is a cancel event that is stored, or that the transaction has stored.
type knownCancel struct {
	event     saga.ID
	eventType string
	digest    []byte
	version   int64
	// uniqueHash and repeats are the result of comparing it with the earlier cancels.
	uniqueHash []byte
	repeats    bool
	// limit is the saga.CancelLimit of version, unless limitToAttempt has lowered it.
	limit int64
}

// knownCancels holds cancels by aggregate.
type knownCancels map[Key][]*knownCancel

// queue queues the statement that loads the cancels of the aggregates.
func (k knownCancels) queue(b *pgx.Batch, keys []Key) {
	if len(keys) == 0 {
		return
	}
	types, ids := columnsOf(keys)
	b.Queue(`SELECT c.aggregate_type, c.aggregate_id, c.event_id, c.type, c.digest, c.version, c.unique_hash, c.repeats, c.cancel_limit
FROM (SELECT DISTINCT * FROM unnest($1::text[], $2::text[])) AS k (t, i)
JOIN ebb.cancels c ON c.aggregate_type = k.t AND c.aggregate_id = k.i ORDER BY c.version`, types, ids).Query(func(rows pgx.Rows) error {
		var key Key
		var c knownCancel
		into := []any{&key.Type, &key.ID, (*[16]byte)(&c.event), &c.eventType, &c.digest, &c.version, &c.uniqueHash, &c.repeats, &c.limit}
		_, err := pgx.ForEachRow(rows, into, func() error {
			row := c
			k[key] = append(k[key], &row)
			return nil
		})
		return err
	})
}

// find returns a placed cancel that is stored.
func (k knownCancels) find(e *Event) *knownCancel {
	known := k[e.Aggregate]
	return known[slices.IndexFunc(known, func(c *knownCancel) bool { return c.event == e.ID && c.version == e.Version })]
}

// placeCancel returns the version of a cancel event and reports whether it is new. A redelivered cancel
// keeps its first position. If the version is doubtful, it also returns the reason.
func (p priorEvents) placeCancel(e *Event, at saga.Instant, sagas []*saga.Saga) (placed *Event, isNew bool, doubt error) {
	line := p.timelines[e.Aggregate]
	out := *e
	if !e.Unversioned && len(line) > 0 && e.Origin.Topic != "" {
		out.Unversioned = true
		out.Version = e.Origin.Offset + 1
		doubt = errMixedCancel
	}
	for _, known := range slices.Backward(p.cancels[e.Aggregate]) {
		if known.event != e.ID || !out.Unversioned && known.version != e.Version {
			continue
		}
		// Without later events, it makes no difference whether this is a copy.
		if !out.Unversioned || bytes.Equal(known.digest, e.digest()) || len(line) == 0 || line[len(line)-1].version <= known.version {
			out.Version = known.version
			return &out, false, nil
		}
		doubt = errReusedCancel
	}
	placed, ordered := p.timelines.place(&out, at)
	if !ordered {
		doubt = errUnorderedCancel
	}
	if placed.Unversioned && len(sagas) > 0 {
		// A saga beyond the timeline has a mapped version, which an offset cannot be compared with.
		if last := sagas[len(sagas)-1].Version; last >= placed.Version && (len(line) == 0 || last > line[len(line)-1].version) {
			placed.Version = (last/baseStep+1)*baseStep + out.Version
			doubt = errUnversionedCancel
		}
	}
	return placed, true, doubt
}

// admitCancel sets the record's cancel, unless the record is skipped or becomes a dead letter.
func (u *unitOfWork) admitCancel(ctx context.Context, rec *Record, prior priorEvents) error {
	at := u.createdAt(rec.Event)
	e, isNew, doubt := prior.placeCancel(rec.Event, at, u.aggs[rec.Event.Aggregate].agg.Sagas)
	if isNew {
		purged, err := u.ignoreIfPurged(ctx, at)
		if err != nil {
			return err
		}
		if purged {
			rec.skip()
			return nil
		}
		compared, err := u.compareCancel(ctx, e, prior.cancels[e.Aggregate])
		if err != nil {
			return err
		}
		switch rejected, err := u.wasUnordered(ctx, e); {
		case err != nil:
			return fmt.Errorf("find dead letter: %w", err)
		case prior.rows.has(e):
			return rec.reject(errPriorCancel)
		case u.store.catalog.cancelNeedsPayload(e):
			return rec.reject(e.NoPayload)
		case doubt != nil:
			return rec.reject(doubt)
		case rejected:
			return rec.reject(errUnorderedCancel)
		case u.store.catalog.isOldCancel(e):
			return rec.reject(errOldCancel)
		case prior.holds.mustHold(rec.Event):
			return u.holdRecord(ctx, rec, prior.holds)
		case compared.doubt != nil:
			return rec.reject(compared.doubt)
		case u.store.catalog.hidesItsAttempt(e):
			return rec.reject(errUndecodedCancel)
		}
		if err := u.saveCancel(ctx, e, compared, prior); err != nil {
			return err
		}
	}
	stored := prior.cancels.find(e)
	if stored.repeats { // applying it would cancel the customer's next attempt
		rec.skip()
		return nil
	}
	rec.cancel = u.cancelOf(e, stored, isNew)
	return nil
}

// isOldCancel reports whether a cancel was written before its type was listed in canceled_by, even
// though its record was published afterward.
func (c *catalog) isOldCancel(e *Event) bool {
	first := c.sourceSet().First(e.Aggregate.Type, func(s *sources.Spec) bool { return slices.Contains(s.CanceledBy, e.Type) })
	if first == nil {
		return false
	}
	if written := e.Origin.RowTime; !written.IsZero() {
		return written.Before(first.AppliedAt)
	}
	return e.republished() && e.CreatedAt.Before(first.AppliedAt) || e.occurredBefore(first.AppliedAt)
}

func (u *unitOfWork) saveCancel(ctx context.Context, e *Event, compared comparison, prior priorEvents) error {
	at := u.createdAt(e)
	prior.cancels[e.Aggregate] = append(prior.cancels[e.Aggregate], &knownCancel{
		event: e.ID, eventType: e.Type, digest: e.digest(), version: e.Version, limit: saga.CancelLimit(e.Version),
		uniqueHash: compared.hash, repeats: compared.repeats,
	})
	prior.timelines.add(e, at)
	_, err := u.tx.Exec(ctx, `INSERT INTO ebb.cancels (aggregate_type, aggregate_id, version, event_id, digest, unversioned, topic_id,
	partition, created_at, published_id, type, unique_hash, repeats, reason, cancel_limit, occurred_at)
VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16) ON CONFLICT DO NOTHING`,
		e.Aggregate.Type, e.Aggregate.ID, e.Version, [16]byte(e.ID), e.digest(), e.Unversioned, [16]byte(e.Origin.TopicID),
		e.Origin.Partition, at.Time(), sanitize(e.PublishedID), sanitize(e.Type), compared.hash, compared.repeats,
		sanitize(u.cancelReason(e)), saga.CancelLimit(e.Version), zeronull.Timestamptz(e.OccurredAt))
	if err != nil {
		return fmt.Errorf("save cancel: %w", err)
	}
	return nil
}

// cancelOf returns the cancel of a placed event. Only a new one is searched for the attempt that it names, so
// that every consumer applies the limit that the first one has stored.
func (u *unitOfWork) cancelOf(e *Event, stored *knownCancel, isNew bool) *Cancel {
	out := &Cancel{
		Event: e.ID, Aggregate: e.Aggregate, Limit: stored.limit, Reason: u.cancelReason(e), OccurredAt: saga.At(e.OccurredAt),
		stored: stored, lost: e.lost, origin: e.Origin, at: saga.At(e.CreatedAt),
	}
	if isNew {
		out.attempts = u.hashAttempts(e)
	}
	return out
}

// cancelReason returns the Reason of the sagas that a cancel event compensates, such as "canceled: out of stock".
func (u *unitOfWork) cancelReason(e *Event) string {
	body, _ := sources.ParseDocument(e.Body)
	given, _ := u.store.catalog.sourceSet().Get(e.Aggregate.Type).CancelReason.Text(body)
	if given == "" {
		return plainCancelReason
	}
	return CancelReasonPrefix + strings.ToValidUTF8(given[:min(len(given), maxCancelReason)], "")
}

// applyCancel compensates the sagas that a cancel covers, and leaves a marker for later events.
func (u *unitOfWork) applyCancel(c *Cancel) error {
	l := u.aggs[c.Aggregate]
	if l.err != nil {
		return l.err
	}
	u.addScope("cancel")
	l.agg.CompareCancelTime(c.Limit, c.OccurredAt)
	if c.lost.IsZero() {
		l.agg.Cancel(u.env, c.Limit, c.Reason)
	} else {
		l.agg.CancelInDoubt(u.env, c.Limit, c.Reason, c.lost)
	}
	u.saveCancelMarker(c)
	return nil
}

// approveCancel stores and applies a cancel that an operator has approved, even if its version is doubtful. It does not
// apply a repeat. During a recovery, it leaves the application to Restore.
func (u *unitOfWork) approveCancel(ctx context.Context, e *Event, prior priorEvents) error {
	e, isNew, _ := prior.placeCancel(e, u.createdAt(e), u.aggs[e.Aggregate].agg.Sagas)
	if isNew {
		compared, err := u.compareCancel(ctx, e, prior.cancels[e.Aggregate])
		if err != nil {
			return err
		}
		if err := u.saveCancel(ctx, e, compared, prior); err != nil {
			return err
		}
	}
	stored := prior.cancels.find(e)
	if stored.repeats {
		return nil
	}
	cancel := u.cancelOf(e, stored, isNew)
	if err := u.limitToAttempt(ctx, cancel); err != nil {
		return err
	}
	u.cancelsToMatch = append(u.cancelsToMatch, cancel)
	if u.env.Restoring {
		return nil
	}
	return u.applyCancel(cancel)
}

// deferredCancelSQL matches the rows of ebb.cancels that were stored with Poll.DeferCancels and have
// not been applied.
const deferredCancelSQL = `NOT c.repeats AND NOT EXISTS (SELECT FROM ebb.cancel_markers m
	WHERE (m.aggregate_type, m.aggregate_id) = (c.aggregate_type, c.aggregate_id) AND m.version >= c.cancel_limit)`

// deferredCancels returns the aggregate's deferred cancels.
func (u *unitOfWork) deferredCancels(ctx context.Context, k Key) ([]Cancel, error) {
	var out []Cancel
	c := Cancel{Aggregate: k}
	var occurredAt zeronull.Timestamptz
	// ForEachRow returns the error
	rows, _ := u.tx.Query(ctx, `SELECT event_id, cancel_limit, reason, occurred_at FROM ebb.cancels c
WHERE aggregate_type = $1 AND aggregate_id = $2 AND `+deferredCancelSQL+` ORDER BY cancel_limit`, k.Type, k.ID)
	if _, err := pgx.ForEachRow(rows, []any{(*[16]byte)(&c.Event), &c.Limit, &c.Reason, &occurredAt}, func() error {
		c.OccurredAt = saga.At(time.Time(occurredAt))
		c.Reason = cmp.Or(c.Reason, plainCancelReason)
		out = append(out, c)
		return nil
	}); err != nil {
		return nil, fmt.Errorf("read cancels: %w", err)
	}
	return out, nil
}
