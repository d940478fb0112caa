package sagastore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/saga"
)

// Errors with which Deliver refuses a result that it cannot attribute to the request.
var (
	// ErrOutOfScope means that the destination is not among Callback.Scope.
	ErrOutOfScope = errors.New("the token may not deliver results for this destination")
	// ErrForeignPayload means that the ID in the payload is not the vendor ID of the request.
	ErrForeignPayload = errors.New("the ID in the payload belongs to another request")
	// ErrUnusablePayload is wrapped by the errors of a PayloadClassifier that a corrected destination
	// file can resolve.
	ErrUnusablePayload = errors.New("cannot apply the payload")
)

// requireDestinations returns the names of c.Dest under which the caller may deliver results. It
// returns ErrOutOfScope or ErrNoDestination if there are none.
func (c Callback) requireDestinations(latest map[string]*Version) ([]string, error) {
	names := c.withinScope(latest, Lineage(latest, c.Dest))
	if len(names) == 0 {
		return nil, ErrOutOfScope
	}
	if latest[c.Dest] == nil {
		return nil, fmt.Errorf("%w: %s", ErrNoDestination, c.Dest)
	}
	return names, nil
}

// withinScope removes the destinations from names for which the caller may not deliver results.
func (c Callback) withinScope(latest map[string]*Version, names []string) []string {
	if c.Scope == nil {
		return names
	}
	var allowed []string
	for _, name := range c.Scope {
		allowed = append(allowed, Lineage(latest, name)...)
	}
	return slices.DeleteFunc(names, func(name string) bool { return !slices.Contains(allowed, name) })
}

const payloadOwnerSQL = `WITH known AS (
	SELECT vendor_id, epoch >= (SELECT sent_epoch FROM ebb.steps WHERE ` + ofStep + `) AS latest
	FROM ebb.calls WHERE ` + ofStep + ` AND vendor_id IS NOT NULL AND NOT delivered
)
SELECT EXISTS (SELECT FROM known WHERE vendor_id = $4), EXISTS (SELECT FROM known WHERE vendor_id = $4 AND latest),
	EXISTS (SELECT FROM known WHERE latest),
	EXISTS (SELECT FROM ebb.calls WHERE vendor_id = $4 AND destination = $2 AND saga_id <> $1)`

// attributeKeyedPayload checks the vendor ID in a payload that was delivered by key, and points d
// at the attempt that the ID belongs to. If the request's response had no ID or was lost, any ID is
// accepted that no other saga has.
func (u *unitOfWork) attributeKeyedPayload(ctx context.Context, d *delivery) error {
	if d.VendorID != "" || d.result.VendorID == "" {
		return nil
	}
	if !validVendorID(d.result.VendorID) {
		return ErrForeignPayload
	}
	var ofThisStep, ofLatestAttempt, latestHasID, ofOtherSaga bool
	err := u.tx.QueryRow(ctx, payloadOwnerSQL, [16]byte(d.saga), d.dest, d.Dir.String(), d.result.VendorID).
		Scan(&ofThisStep, &ofLatestAttempt, &latestHasID, &ofOtherSaga)
	if err != nil {
		return fmt.Errorf("find the request of a payload: %w", err)
	}
	ofOtherAttempt := latestHasID && !ofLatestAttempt && d.Key.String() == d.step.Key
	if !ofThisStep && (ofOtherAttempt || ofOtherSaga) {
		return ErrForeignPayload
	}
	if ofOtherAttempt {
		d.request = 0
	}
	d.VendorID = d.result.VendorID
	return nil
}

// refusals are the errors of Deliver that describe the delivery, rather than a failure of Ebb.
var refusals = []error{
	ErrOutOfScope, ErrForeignPayload, ErrUnusablePayload, ErrUnmatchedPayload, ErrUnknownKey, ErrAmbiguousID, ErrUnverifiable,
	ErrNoDestination, ErrErased, saga.ErrTooEarly, saga.ErrNoPoll,
}

// IsRefusal reports whether an error of Deliver or PollNow describes the delivery, rather than a failure of Ebb.
func IsRefusal(err error) bool { return refusalIn(err) != nil }

// refusalIn returns the one of refusals that err wraps, or nil.
func refusalIn(err error) error {
	for _, refusal := range refusals {
		if errors.Is(err, refusal) {
			return refusal
		}
	}
	return nil
}

// auditRefusal records a delivery that Deliver refused with cause. It ignores other errors. The
// entry has only the kind of refusal, because the details may quote the payload.
func (s *Steps) auditRefusal(ctx context.Context, c Callback, id saga.ID, cause error) error {
	if refusal := refusalIn(cause); refusal != nil {
		return c.audit(ctx, s.pool, id, "refused: "+refusal.Error())
	}
	return nil
}

// maxAuditedName bounds the length of a destination name in the audit log, in characters.
const maxAuditedName = 100

// audit records the result of a delivery to a saga, whose ID is zero if it is unknown. Vendors
// retry for days, so an entry that already exists is not repeated.
func (c Callback) audit(ctx context.Context, db pgsession.Execer, id saga.ID, result string) error {
	target := id.String()
	if id.IsZero() {
		target = "callback " + c.reference()
	}
	action := fmt.Sprintf("deliver %.*s %s", maxAuditedName, c.Dest, c.Dir)
	if c.Dir == 0 { // see PollNow
		action = fmt.Sprintf("deliver ID to %.*s", maxAuditedName, cmp.Or(c.Dest, "any destination"))
	}
	_, err := db.Exec(ctx, `INSERT INTO ebb.operator_actions (who, action, target, reason) SELECT $1, $2, $3, $4
WHERE NOT EXISTS (SELECT FROM ebb.operator_actions WHERE who = $1 AND action = $2 AND target = $3 AND reason = $4)`,
		sanitize(c.Who), sanitize(action), sanitize(target), sanitize(c.reference()+" "+result))
	if err != nil {
		return fmt.Errorf("audit delivery: %w", err)
	}
	return nil
}
