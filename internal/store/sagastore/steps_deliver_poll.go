package sagastore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/saga"
)

// Polled is the result of PollNow.
type Polled struct {
	// Saga has a step with the vendor ID. If steps are polled, it has one of those.
	Saga saga.ID
	// Steps counts the steps that are polled. It is zero if none with the ID is pending or needs a recheck.
	Steps int
}

// FileReader tells PollNow what a version of a destination declares. The version may be nil.
type FileReader interface {
	// HasCallback reports whether its responses can have a vendor ID.
	HasCallback(v *Version) bool
	// CanPoll reports whether it has a poll or a lookup for a call or an undo.
	CanPoll(v *Version, dir saga.Direction) bool
}

// PollNow handles a webhook that reports only that something has changed. It makes the poll of every
// pending step that has c.VendorID due at once, in either direction, and queues a recheck of the other
// requests that have it. If c.Dest is empty, it does so at all destinations in c.Scope. c.Dir and c.Key
// are not used. PollNow is idempotent, and is audited like Deliver.
//
// The error is saga.ErrTooEarly if the webhook must be delivered again, because Ebb does not know the
// ID or may be about to store a state that precedes the change. The steps that could be polled are
// polled even then.
//
// Other errors are ErrNoDestination, ErrOutOfScope and saga.ErrNoPoll.
func (s *Steps) PollNow(ctx context.Context, c Callback, files FileReader) (Polled, error) {
	c.Dir = 0
	out, err := s.pollNow(ctx, c, files)
	if err != nil {
		return Polled{}, cmp.Or(s.auditRefusal(ctx, c, out.Saga, err), err)
	}
	return out, nil
}

// pollNow returns a saga, if one was found, even with an error.
func (s *Steps) pollNow(ctx context.Context, c Callback, files FileReader) (Polled, error) {
	versions, err := s.definitions.Versions(ctx)
	if err != nil {
		return Polled{}, err
	}
	r := pollRequest{Callback: c}
	r.names, err = c.polledDestinations(Latest(versions))
	if err != nil {
		return Polled{}, err
	}
	r.mayGetID = func(t *saga.Step) bool {
		pinned := s.catalog.find(t.Dest, t.SpecVersion)
		return slices.Contains(r.names, t.Dest) && (files.HasCallback(pinned) || files.HasCallback(LatestFile(versions, t.Dest)))
	}
	r.canPoll = func(t *saga.Step) bool {
		candidates := []*Version{s.catalog.find(t.Dest, t.SpecVersion), LatestFile(versions, t.Dest), s.catalog.successor(t.Dest)}
		return slices.ContainsFunc(candidates, func(v *Version) bool { return files.CanPoll(v, t.Dir) })
	}
	steps, err := r.findSteps(ctx, s.pool)
	if err != nil {
		return Polled{}, err
	}
	if len(steps) == 0 {
		return Polled{}, errUnknownVendorID
	}
	var needs []loadScope
	for _, found := range steps {
		needs = append(needs, loadScope{key: found.aggregate, saga: found.saga, from: wholeHistory})
	}
	var result pollResult
	err = s.transactAndNotify(ctx, "deliver", needs, func(u *unitOfWork) (err error) {
		result, err = u.pollNow(ctx, r)
		return err
	})
	if err != nil {
		return Polled{Saga: steps[0].saga}, err
	}
	return result.Polled, result.refusal
}

// polledDestinations returns the names under which PollNow looks for the vendor ID.
func (c Callback) polledDestinations(latest map[string]*Version) ([]string, error) {
	if c.Dest != "" {
		return c.requireDestinations(latest)
	}
	return c.withinScope(latest, slices.Collect(maps.Keys(latest))), nil
}

// pollRequest is a webhook without a payload.
type pollRequest struct {
	Callback
	// names lists the destinations that the webhook may be about.
	names []string
	// mayGetID reports whether a response to the step could have the vendor ID.
	mayGetID func(*saga.Step) bool
	// canPoll reports whether the step's file has a poll or a lookup.
	canPoll func(*saga.Step) bool
}

// stepWithID is a step that has received a vendor ID.
type stepWithID struct {
	stepKey
	aggregate Key
}

func (r pollRequest) findSteps(ctx context.Context, db pgsession.Database) ([]stepWithID, error) {
	// CollectRows returns the error. The join skips calls that outlive their purged saga.
	rows, _ := db.Query(ctx, `SELECT DISTINCT saga_id, destination, direction, aggregate_type, aggregate_id
FROM ebb.calls JOIN ebb.sagas ON id = saga_id WHERE vendor_id = $1 AND destination = ANY ($2) ORDER BY saga_id`, r.VendorID, r.names)
	steps, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (found stepWithID, err error) {
		var dir string
		err = row.Scan((*[16]byte)(&found.saga), &found.dest, &dir, &found.aggregate.Type, &found.aggregate.ID)
		if err != nil {
			return found, err
		}
		found.dir, err = saga.ParseDirection(dir)
		return found, err
	})
	if err != nil {
		return nil, fmt.Errorf("find steps: %w", err)
	}
	return steps, nil
}

// pollResult is the effect of a pollRequest. A refusal does not roll back the polls of other steps.
type pollResult struct {
	Polled
	refusal error
}

var errCallInProgress = fmt.Errorf("a call that may have this ID is in progress: %w", saga.ErrTooEarly)

func (u *unitOfWork) pollNow(ctx context.Context, r pollRequest) (pollResult, error) {
	var out pollResult
	steps, err := r.findSteps(ctx, u.tx) // a response may have been stored before the aggregates were locked
	if err != nil {
		return out, err
	}
	if len(steps) == 0 {
		return out, errUnknownVendorID
	}
	out.Saga = steps[0].saga
	lacksPoll := false
	for _, found := range steps {
		l := u.aggs[found.aggregate]
		if l == nil {
			return out, errCallInProgress
		}
		if l.err != nil {
			return out, l.err
		}
		if awaitsResponse(l.agg, r.mayGetID) {
			out.refusal = errCallInProgress
		}
		polled, err := l.agg.PollNow(u.env, found.saga, found.dest, found.dir)
		switch {
		case errors.Is(err, saga.ErrTooEarly):
			out.refusal = err
		case errors.Is(err, saga.ErrNoPoll):
			out.refusal = cmp.Or(out.refusal, err) // a refusal that asks for a retry takes precedence
		case err != nil:
			return out, err
		case polled:
			out.Saga = found.saga
			out.Steps++
		}

		request, err := loadNamedRequest(ctx, u.tx, found.stepKey, r.VendorID)
		if err != nil {
			return out, err
		}
		s := l.agg.Find(found.saga)
		t := s.Step(found.dest, found.dir)
		switch {
		case !s.NeedsRecheck(t, request.NamedRequest):
		case !r.canPoll(t):
			lacksPoll = true
		default:
			if err := u.queueRecheck(ctx, found.stepKey, r.Callback); err != nil {
				return out, err
			}
			out.Saga = found.saga
			out.Steps++
		}
	}
	if out.Steps > 0 {
		return out, r.audit(ctx, u.tx, out.Saga, "polling")
	}
	if lacksPoll { // acknowledging the webhook would lose its report
		out.refusal = cmp.Or(out.refusal, saga.ErrNoPoll)
	}
	return out, nil
}

// awaitsResponse reports whether a step of the aggregate may still become pending with the vendor ID.
// For example, a refund often has the ID of its payment, and its webhook can overtake its response.
func awaitsResponse(a *saga.Aggregate, mayGetID func(*saga.Step) bool) bool {
	for _, s := range a.Sagas {
		for _, t := range s.Steps {
			if t.AwaitsResponse() && mayGetID(t) {
				return true
			}
		}
	}
	return false
}
