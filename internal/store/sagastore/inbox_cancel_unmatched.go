package sagastore

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
)

// A cancel is unmatched if its aggregate has no earlier create, because that predates the source, was deleted by
// retention or has yet to arrive. The cancel is applied like any other, but cannot undo what the create did. It
// therefore also leaves a dead letter, which stays open until the create arrives or an operator dismisses it.
//
// An aggregate has one such dead letter at most. Ebb has seen everything that followed the first cancel, so
// another one reveals no further loss. The dead letter holds only the aggregate's ID, which an erasure keeps too, so
// it can outlast both retention and erasure.
//
// Only a destination's consumer stores the dead letter. The compensator need not store creates, so
// it would report every cancel that it reads first.

// UnmatchedCancelReason is the reason in the dead letter of an unmatched cancel.
const UnmatchedCancelReason = "cancel has no known create event, so Ebb could not undo what that event did"

// OpenUnmatchedCancelSQL is the condition that a row of ebb.dead_letters is an open unmatched cancel.
const OpenUnmatchedCancelSQL = "cancel_source <> '' AND resolution = ''"

const (
	insertUnmatchedCancelSQL = `INSERT INTO ebb.dead_letters
	(cancel_source, key, digest, cancel_limit, topic, partition, record_offset, topic_id, reason, headers)
VALUES ($1, $2, sha256($2), $3, $4, $5, $6, $7, $8, '[]') ON CONFLICT DO NOTHING`

	// matchCancelSQL closes the aggregate's unmatched cancel if its limit is above $3.
	matchCancelSQL = `UPDATE ebb.dead_letters SET resolution = 'matched'
WHERE ` + OpenUnmatchedCancelSQL + ` AND cancel_source = $1 AND digest = sha256($2) AND cancel_limit > $3`
)

// queueUnmatchedCancels stores a dead letter for each of cancelsToMatch that has no create.
func (u *unitOfWork) queueUnmatchedCancels(ctx context.Context, b *pgx.Batch) error {
	for _, c := range u.cancelsToMatch {
		isItsCreate := func(s *saga.Saga) bool { return s.Kind == saga.Create && s.Version < c.Limit }
		if slices.ContainsFunc(u.aggs[c.Aggregate].agg.Sagas, isItsCreate) || !u.store.catalog.deliversCreates(c.Aggregate.Type) {
			continue
		}
		if u.store.catalog.isUnrouted(c) {
			continue
		}
		// Retention may have deleted the create, or the dismissed dead letter, since this record was first read.
		expired, err := u.predatesHorizon(ctx, c.at)
		if err != nil {
			return err
		}
		if expired {
			continue
		}
		o := c.origin
		b.Queue(insertUnmatchedCancelSQL, c.Aggregate.Type, []byte(c.Aggregate.ID), c.Limit,
			o.Topic, o.Partition, o.Offset, [16]byte(o.TopicID), UnmatchedCancelReason)
	}
	return nil
}

// deliversCreates reports whether a destination has ever received the create events of a source. If none has, as
// while a team is still writing its first file, they have no sagas and have had no effect.
func (c *catalog) deliversCreates(source string) bool {
	isCreate := func(eventType string) bool { return c.kind(source, eventType) == saga.Create }
	return slices.ContainsFunc(c.list(), func(v *Version) bool { return v.Aggregate == source && slices.ContainsFunc(v.EventTypes, isCreate) })
}

// isUnrouted reports whether a cancel was written while its source had no destination, because the first files were
// refused or absent. Its create has had no effect either. Their consumers may still read it, because they start a little early.
func (c *catalog) isUnrouted(cancel *Cancel) bool {
	c.mu.RLock()
	at := c.planTime(&Event{Aggregate: cancel.Aggregate, CreatedAt: cancel.at.Time(), Origin: cancel.origin})
	c.mu.RUnlock()
	wasRefused := false
	for _, v := range c.list() {
		if v.Aggregate != cancel.Aggregate.Type {
			continue
		}
		if !v.AppliedAt.After(at) {
			return false
		}
		wasRefused = wasRefused || v.RefusedSince != nil && !at.Before(*v.RefusedSince)
	}
	return wasRefused
}

// queueMatchedCancels closes the dead letters of the cancels whose create this transaction has found.
//
// A create that the cancel covers is its own. One with a higher version may instead be a new order with
// the ID of a deleted one, whose refund is still owed. Its steps park with saga.ReasonCanceledFirst, and it
// matches the cancel only if an operator then decides not to send it.
func (u *unitOfWork) queueMatchedCancels(b *pgx.Batch) {
	for _, k := range u.keys {
		l := u.aggs[k]
		if l.agg.CancelLimit == 0 && !u.env.Restoring { // a restore sets the limit last
			continue
		}
		for _, s := range l.agg.Sagas {
			was, known := l.snapshot(s.ID)
			switch {
			case s.Kind != saga.Create:
			case !known:
				b.Queue(matchCancelSQL, k.Type, []byte(k.ID), s.Version)
			case u.byOperator && isGivenUpForCancel(was, s):
				b.Queue(matchCancelSQL, k.Type, []byte(k.ID), int64(-1))
			}
		}
	}
}

// isGivenUpForCancel reports whether a create that was parked behind an earlier cancel has now been compensated, or
// all of its steps skipped.
func isGivenUpForCancel(was sagaSnapshot, s *saga.Saga) bool {
	if !slices.ContainsFunc(was.steps, func(t saga.Step) bool { return t.Code == saga.ReasonCanceledFirst }) {
		return false
	}
	if s.State.BeingCompensated() || s.State == saga.Compensated {
		return true
	}
	return !slices.ContainsFunc(s.Steps, func(t *saga.Step) bool { return t.State != saga.Skipped })
}
