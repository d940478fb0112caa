package sagastore

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// If a cancel and a create have the same path in unique_by, the cancel names the attempt that it is meant for. It
// covers that attempt and the earlier ones, and stops at the next attempt.
//
// For example, a first card is declined and a second one is authorized. A job that expires unpaid attempts then
// cancels the first. If that cancel covered every earlier event, it would void the second card's payment.

// hidesItsAttempt reports whether a cancel may name an attempt, but could not be decoded. A cancel without a
// payload is left to cancelNeedsPayload.
func (c *catalog) hidesItsAttempt(e *Event) bool {
	return e.Body == nil && e.NoPayload == nil && len(c.sourceSet().Get(e.Aggregate.Type).CreatesNamedBy(e.Type)) > 0
}

// cancelNeedsPayload reports whether a cancel lacks a payload that it needs. Its publication may have omitted the
// column, so it waits until a recovery sends the row in its place.
func (c *catalog) cancelNeedsPayload(e *Event) bool {
	return e.NoPayload != nil && c.sourceSet().Get(e.Aggregate.Type).CancelNeedsPayload(e.Type, len(c.plan(e)) > 0)
}

// hashAttempts returns the hash of a cancel's value under each type of create that it can name.
func (u *unitOfWork) hashAttempts(e *Event) map[string][]byte {
	value, err := u.store.catalog.uniqueRuleOf(e).Value(e.Body)
	if err != nil { // a cancel without the value names no attempt
		return nil
	}
	hashes := map[string][]byte{}
	for _, createType := range u.store.catalog.sourceSet().Get(e.Aggregate.Type).CreatesNamedBy(e.Type) {
		hashes[createType] = u.uniqueHash(&Event{Aggregate: e.Aggregate, Type: createType}, value)
	}
	return hashes
}

// limitToAttempt keeps a cancel from covering the attempts that follow the one it names. A cancel covers the events
// below c.Limit, so limitToAttempt lowers c.Limit to the version of the next attempt, if there is one.
//
// For example, a first card is charged at version 1 and a second at version 2. A cancel at version 3 names the first
// card. Its version becomes 2, which leaves the second card's payment alone.
//
// The limit is stored with the cancel, and never rises again. The next attempt is found among the aggregate's sagas, so
// the caller must first create the sagas of the events that precede the cancel.
func (u *unitOfWork) limitToAttempt(ctx context.Context, c *Cancel) error {
	next, err := u.findNextAttempt(ctx, c)
	if err != nil {
		return err
	}
	if next != nil && next.Version < c.stored.limit {
		_, err = u.tx.Exec(ctx, `UPDATE ebb.cancels SET cancel_limit = $5
WHERE (aggregate_type, aggregate_id, version, event_id) = ($1, $2, $3, $4)`,
			c.Aggregate.Type, c.Aggregate.ID, c.stored.version, [16]byte(c.Event), next.Version)
		if err != nil {
			return fmt.Errorf("limit cancel to its attempt: %w", err)
		}
		c.stored.limit = next.Version
	}
	c.Limit = c.stored.limit
	return nil
}

// findNextAttempt returns the attempt that follows the one which a cancel names, or nil. Only a create of a type that
// the cancel can name counts. Otherwise the service would have no way to cancel it.
func (u *unitOfWork) findNextAttempt(ctx context.Context, c *Cancel) (*saga.Saga, error) {
	hashes := slices.Collect(maps.Values(c.attempts))
	stored, err := u.findOriginals(ctx, hashes, nil)
	if err != nil {
		return nil, err
	}
	l := u.aggs[c.Aggregate]
	if l.err != nil {
		return nil, l.err
	}
	var named *saga.Saga
	for _, hash := range hashes {
		attempt, found := u.originals[string(hash)] // those of this transaction are not stored yet
		if !found {
			attempt = stored[string(hash)]
		}
		s := l.agg.Find(attempt.id)
		if s != nil && (named == nil || named.Version < s.Version) {
			named = s
		}
	}
	if named == nil {
		return nil, nil
	}
	return l.agg.NextAttempt(named, c.stored.limit, slices.Collect(maps.Keys(c.attempts))), nil
}
