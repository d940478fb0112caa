package sagastore

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
)

// Identity tells which object at the destination a response is about. It has one set of values for each
// reader of the response, such as the undo or a later step. If another response has all the values of a
// set, that reader would act on the same object for both. A response that nothing reads has no sets.
//
// The values are not masked, so only their keyed hashes are stored.
//
// An identity keeps an operator from supplying another order's response, with which the undo would
// act on that order. Comparing whole responses would not detect that, because a dashboard shows the
// same object with other fields, and {"ok": true} is rightly the same for every call. Undo requests
// cannot be compared either, because they may contain their own key or be encrypted.
//
// Files do not declare which values are IDs, so amounts, dates and statuses are left out by their
// names and forms. A value that the destination itself has returned for two orders is evidently no
// ID, and never causes a refusal.
//
// A reader that is added to the files later has no hashes for the earlier calls. A call that a
// recovery restores from its step event has none for its redacted IDs.
type Identity [][]string

// Values returns the values of all sets, each once.
func (i Identity) Values() []string {
	values := slices.Concat(i...)
	slices.Sort(values)
	return slices.Compact(values)
}

// hashIdentifiers returns the stored form of an identity's values.
func (u *unitOfWork) hashIdentifiers(values []string) []int64 {
	var hashes []int64
	for _, value := range values {
		mac := hmac.New(sha256.New, u.store.keySecret.Load()[:])
		mac.Write([]byte("identifier " + value))
		hashes = append(hashes, int64(binary.BigEndian.Uint64(mac.Sum(nil))))
	}
	return hashes
}

// ErrForeignResponse is matched by every *ForeignResponseError.
var ErrForeignResponse = errors.New("the response is already recorded for another step")

// ForeignResponseError is returned if an operator supplies a response that identifies the same object as
// the response of another step. Nothing is changed.
type ForeignResponseError struct {
	// Aggregate, EventType and Dest name the step that has the response.
	Aggregate Key
	EventType string
	Dest      string
}

func (e *ForeignResponseError) Error() string {
	return fmt.Sprintf("the response is already recorded for %s (%s at %s), so nothing was changed; "+
		"look up this call by its own idempotency key", e.Aggregate, e.EventType, e.Dest)
}

// Is reports whether target is ErrForeignResponse.
func (e *ForeignResponseError) Is(target error) bool { return target == ErrForeignResponse }

// responseOwner is a step whose response has a set of values.
type responseOwner struct {
	ForeignResponseError
	// supplied is set if an operator supplied the response.
	supplied bool
}

// responseOwnersSQL selects the steps of other sagas whose responses have the hashes in $1. The fence
// keeps the planner on the index of identifiers. The join skips calls that outlive their purged saga.
const responseOwnersSQL = `WITH found AS MATERIALIZED (
	SELECT saga_id, destination, direction, worker FROM ebb.calls WHERE identifiers @> $1::bigint[]
), owners AS (
	SELECT s.id, s.aggregate_type, s.aggregate_id, s.event_type, destination, worker FROM found JOIN ebb.sagas s ON s.id = saga_id
	WHERE destination = ANY ($2) AND direction = $3 AND saga_id <> $4 LIMIT 1000
)
SELECT aggregate_type, aggregate_id, event_type, destination, bool_and(starts_with(worker, '` + operatorWorker + `'))
FROM owners GROUP BY id, aggregate_type, aggregate_id, event_type, destination ORDER BY id`

// operatorWorker precedes the operator's name in the worker of a call.
const operatorWorker = "operator "

// lockSuppliedResponsesSQL serializes the operators who supply responses, until their transactions end.
// The locks of two aggregates would not keep them from supplying the same one.
const lockSuppliedResponsesSQL = "SELECT pg_advisory_xact_lock(hashtext('ebb.calls identifiers'), 0)"

// requireOwnResponse returns a *ForeignResponseError if a response that an operator supplies for step k
// belongs to another step.
func (u *unitOfWork) requireOwnResponse(ctx context.Context, a *saga.Aggregate, k stepKey, identity Identity) error {
	if len(identity) == 0 {
		return nil
	}
	if _, err := u.tx.Exec(ctx, lockSuppliedResponsesSQL); err != nil {
		return fmt.Errorf("lock responses: %w", err)
	}
	names := Lineage(Latest(u.store.catalog.list()), k.dest)
	for _, set := range identity {
		// CollectRows returns the error.
		rows, _ := u.tx.Query(ctx, responseOwnersSQL, u.hashIdentifiers(set), names, k.dir.String(), [16]byte(k.saga))
		owners, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (o responseOwner, err error) {
			err = row.Scan(&o.Aggregate.Type, &o.Aggregate.ID, &o.EventType, &o.Dest, &o.supplied)
			return o, err
		})
		if err != nil {
			return fmt.Errorf("find the owner of a response: %w", err)
		}
		if owner := foreignOwner(owners, Key{Type: a.Type, ID: a.Key}, a.Find(k.saga).EventType); owner != nil {
			return owner
		}
	}
	return nil
}

// foreignOwner returns the step, among those that have a set of values, that keeps an event of the given
// aggregate and type from having them too. It returns nil if there is none.
func foreignOwner(owners []responseOwner, aggregate Key, eventType string) *ForeignResponseError {
	receivers := map[Key]int{} // counts the steps to which the destination itself returned the values
	for _, o := range owners {
		if !o.supplied {
			receivers[o.Aggregate]++
		}
	}
	if len(owners) == 0 || len(receivers) > 1 { // values that orders share, such as a warehouse's ID, identify nothing
		return nil
	}
	if i := slices.IndexFunc(owners, func(o responseOwner) bool { return o.Aggregate != aggregate }); i >= 0 {
		return &owners[i].ForeignResponseError
	}
	// An edit may update the booking that the create has made, but two returns need two refunds.
	updatesOneObject := receivers[aggregate] > 1 || slices.ContainsFunc(owners, func(o responseOwner) bool { return o.EventType != eventType })
	if updatesOneObject {
		return nil
	}
	return &owners[0].ForeignResponseError
}
