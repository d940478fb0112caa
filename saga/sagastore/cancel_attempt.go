package sagastore

import (
	"context"
	"fmt"
	"slices"

	"github.com/ebbline/ebb/saga"
)

// If a cancel and a create have the same path in unique_by, the cancel names the attempt that it is meant for. It
// covers that attempt and the earlier ones, and stops at the next create.
//
// For example, a first card is declined and a second one is authorized. A job that expires unpaid attempts then
// cancels the first. If that cancel covered every earlier event, it would void the second card's payment.

// hashAttempts returns the hashes that the create which a cancel names may have, one for each type of create.
func (u *unitOfWork) hashAttempts(e *Event) [][]byte {
	value, err := u.store.catalog.uniqueRuleOf(e).Value(e.Body)
	if err != nil { // compareCancel has dealt with a cancel that lacks the value
		return nil
	}
	var hashes [][]byte
	for _, createType := range u.store.catalog.sourceSet().Get(e.Aggregate.Type).CreatesNamedBy(e.Type) {
		hashes = append(hashes, u.uniqueHash(&Event{Aggregate: e.Aggregate, Type: createType}, value))
	}
	return hashes
}

// limitToAttempt lowers the version of a cancel to that of the create which follows the attempt that it names, and
// stores that limit for a recovery. It leaves any other cancel as it is. The earlier events must have sagas.
func (u *unitOfWork) limitToAttempt(ctx context.Context, c *Cancel) error {
	stored, err := u.findOriginals(ctx, c.attempts, nil)
	if err != nil {
		return err
	}
	l := u.aggs[c.Aggregate]
	if l.err != nil {
		return l.err
	}
	var named *saga.Saga
	for _, hash := range c.attempts {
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
		return nil
	}
	next := slices.IndexFunc(l.agg.Sagas, func(s *saga.Saga) bool {
		return (s.Kind == saga.Create || s.Kind == saga.ExtraCreate) && s.Version > named.Version
	})
	if next < 0 || l.agg.Sagas[next].Version >= c.Version {
		return nil
	}
	limit := l.agg.Sagas[next].Version
	_, err = u.tx.Exec(ctx, `UPDATE ebb.cancels SET covers_below = $5
WHERE (aggregate_type, aggregate_id, version, event_id) = ($1, $2, $3, $4) AND covers_below <> $5`,
		c.Aggregate.Type, c.Aggregate.ID, c.Version, [16]byte(c.Event), limit)
	if err != nil {
		return fmt.Errorf("limit cancel to its attempt: %w", err)
	}
	c.Version = limit
	return nil
}
