package sagastore

import (
	"context"
	"fmt"

	"github.com/ebbline/ebb/internal/saga"
)

// Resolution holds the details that an operator supplies for a step that took effect or was
// performed manually.
type Resolution struct {
	// Response is the destination's response or an equivalent, or nil if unknown. Later steps are
	// rendered from it.
	Response *Response
	// UndoMode and Undo specify how to undo the step; see AttemptResult. Without a response to render
	// the undo request from, a do step has UndoBroken, or UndoNone if there is nothing to undo.
	UndoMode saga.UndoMode
	Undo     []byte
	// MissingValue describes what the undo cannot read from Response, if that is the reason for UndoBroken.
	MissingValue string
	// Route is the route index of the original request.
	Route int
	// Identity is that of Response, and VendorID its value of callback.id. See AttemptResult.
	Identity Identity
	VendorID string
}

// OpenStep is a step loaded for an operator action, with the data needed to render its undo
// request.
type OpenStep struct {
	Claimed
	// Sent reports whether the step has a stored request. If not, Content is empty.
	Sent bool
	// Response is the response body that resolved the step. Only FindSucceededCall sets it.
	Response []byte
	// Latest is the destination's latest file. Only Deliver sets it.
	Latest *Version
}

// openStepSQL selects a step with its latest request. It names its columns after the fields of openStepRow.
const openStepSQL = `SELECT s.aggregate_type, s.aggregate_id, s.event_type, e.body AS event_body, e.encrypted,
	coalesce(e.occurred_at, e.created_at) AS event_time, e.traceparent,
	t.spec_version, t.epoch, t.attempt, t.doubt <> '' AS in_doubt, t.response_kind, t.response_epoch,
	coalesce(r.route, 0) AS route, r.content, count(r) OVER () AS requests,
	(SELECT count(*) FROM ebb.requests WHERE saga_id = s.id AND destination = $2 AND direction = 'undo') AS undo_requests
FROM ebb.sagas s JOIN ebb.events e ON e.id = s.id
JOIN ebb.steps t ON t.saga_id = s.id AND t.destination = $2 AND t.direction = $3
LEFT JOIN ebb.requests r ON r.saga_id = s.id AND r.destination = $2 AND r.direction = $3
WHERE s.id = $1 ORDER BY r.since_epoch DESC, r.spec_version DESC, r.renewed_epoch DESC LIMIT 1`

// openStepRow is a row of openStepSQL. Its own fields are the columns that a Claimed does not hold as they are.
type openStepRow struct {
	Claimed
	AggregateType string
	AggregateID   string
	Encrypted     bool
	ResponseKind  string
	ResponseEpoch int64
	Requests      int
	UndoRequests  int
}

// ResolveHappened resolves a step that an operator has verified took effect. Like the methods that
// follow, it returns ErrNoSaga, ErrNoReason or an error from the corresponding saga.Aggregate
// method. It returns a *ForeignResponseError if the response belongs to another step.
func (o *Operator) ResolveHappened(ctx context.Context, id saga.ID, dest string, dir saga.Direction, p Resolution, by Action) error {
	return o.operate(ctx, id, "record "+dest+" "+dir.String()+" as happened", by,
		func(ctx context.Context, u *unitOfWork, a *saga.Aggregate) error {
			u.saveResolution(a, id, dest, dir, p, by)
			if err := a.ResolveHappened(u.env, id, dest, dir, p.UndoMode); err != nil {
				return err
			}
			return u.requireOwnResponse(ctx, a, stepKey{id, dest, dir}, p.Identity)
		})
}

// ResolveManually resolves a step that an operator performed manually, outside Ebb. reference
// identifies where that work is recorded. Its errors are those of ResolveHappened.
func (o *Operator) ResolveManually(
	ctx context.Context, id saga.ID, dest string, dir saga.Direction, reference string, p Resolution, by Action,
) error {
	p.VendorID = "" // a webhook for the operator's work would pass for a second effect of Ebb's request
	return o.operate(ctx, id, "complete "+dest+" "+dir.String()+" manually, "+reference, by,
		func(ctx context.Context, u *unitOfWork, a *saga.Aggregate) error {
			u.saveResolution(a, id, dest, dir, p, by)
			if err := a.ResolveManually(u.env, id, dest, dir, p.UndoMode, reference); err != nil {
				return err
			}
			return u.requireOwnResponse(ctx, a, stepKey{id, dest, dir}, p.Identity)
		})
}

// ResolveNotHappened resumes or abandons a step that an operator has verified had no effect.
func (o *Operator) ResolveNotHappened(ctx context.Context, id saga.ID, dest string, dir saga.Direction, by Action) error {
	return o.operate(ctx, id, "record "+dest+" "+dir.String()+" as not happened", by,
		func(_ context.Context, u *unitOfWork, a *saga.Aggregate) error {
			return a.ResolveNotHappened(u.env, id, dest, dir)
		})
}

// ResolveRejected rejects a step that an operator has verified the destination declined.
func (o *Operator) ResolveRejected(ctx context.Context, id saga.ID, dest string, dir saga.Direction, by Action) error {
	return o.operate(ctx, id, "record "+dest+" "+dir.String()+" as rejected", by,
		func(_ context.Context, u *unitOfWork, a *saga.Aggregate) error {
			return a.ResolveRejected(u.env, id, dest, dir, "confirmed by an operator: "+by.Reason)
		})
}

// ResolveNotNeeded records that a call which an operator has given up on is no longer needed.
func (o *Operator) ResolveNotNeeded(ctx context.Context, id saga.ID, dest string, dir saga.Direction, by Action) error {
	return o.operate(ctx, id, "record "+dest+" "+dir.String()+" as not needed", by,
		func(_ context.Context, u *unitOfWork, a *saga.Aggregate) error {
			return a.ResolveNotNeeded(u.env, id, dest, dir)
		})
}

// Skip ends a step without doing or undoing anything at the destination.
func (o *Operator) Skip(ctx context.Context, id saga.ID, dest string, dir saga.Direction, by Action) error {
	return o.operate(ctx, id, "skip "+dest+" "+dir.String(), by, func(_ context.Context, u *unitOfWork, a *saga.Aggregate) error {
		return a.SkipStep(u.env, id, dest, dir, by.Reason)
	})
}

// StopUndo skips a rejected undo, and the undos that wait for it.
func (o *Operator) StopUndo(ctx context.Context, id saga.ID, dest string, by Action) error {
	return o.operate(ctx, id, "stop undoing at "+dest, by, func(_ context.Context, u *unitOfWork, a *saga.Aggregate) error {
		return a.StopUndo(u.env, id, dest, by.Reason)
	})
}

// CompensateSaga compensates a running or completed saga. It returns ErrCancelRejected if the
// source forbids that; see CompensateRejection.
func (o *Operator) CompensateSaga(ctx context.Context, id saga.ID, by Action) error {
	return o.operate(ctx, id, "compensate", by, func(_ context.Context, u *unitOfWork, a *saga.Aggregate) error {
		found := a.Find(id)
		if found == nil {
			return ErrNoSaga
		}
		if reason := CompensateRejection(o.catalog.sourceSet().Get(a.Type), found); reason != "" {
			return fmt.Errorf("%w: %s", ErrCancelRejected, reason)
		}
		return a.Compensate(u.env, id, by.Reason)
	})
}

// KeepPastPivot records the decision not to compensate a saga that is past its pivot, despite a
// cancel. Errors: saga.ErrNoPendingDecision, ErrNoSaga, ErrNoReason.
func (o *Operator) KeepPastPivot(ctx context.Context, id saga.ID, by Action) error {
	return o.operate(ctx, id, "keep", by, func(_ context.Context, u *unitOfWork, a *saga.Aggregate) error {
		return a.Keep(u.env, id)
	})
}

// saveResolution stores an operator-supplied response as if the destination had sent it, along with
// the undo request rendered from it.
func (u *unitOfWork) saveResolution(a *saga.Aggregate, id saga.ID, dest string, dir saga.Direction, p Resolution, by Action) {
	t := step(a, id, dest, dir)
	if t == nil {
		return
	}
	if dir == saga.Do && p.UndoMode == saga.UndoPinned {
		u.saveUndo(id, t, p.Route, p.Undo)
	}
	x := Exchange{Err: "recorded by an operator without a response: " + by.Reason}
	if p.Response != nil {
		x = Exchange{Status: p.Response.Status, Body: p.Response.Body, Err: "supplied by an operator: " + by.Reason}
	}
	u.callData[stepKey{id, dest, dir}] = callData{undo: p.Undo, route: p.Route, status: x.Status, response: x.Body}

	// A restarted step may have the response of an earlier success, such as a charge that a redo has refunded. Later
	// steps and the undo read the latest row, so it takes a row to say that this success has no response.
	mayHaveOlderResponse := dir == saga.Do && t.Since > 0
	if p.Response == nil && !mayHaveOlderResponse {
		return
	}
	u.saveCall(u.env.Now, &AttemptResult{
		Claimed: Claimed{Saga: id, Dest: dest, Dir: dir, Epoch: t.Epoch, Attempt: t.Attempt}, Worker: operatorWorker + by.Who,
		Result: saga.Result{Outcome: saga.OutcomeSucceeded}, Exchange: x, Identity: p.Identity, VendorID: p.VendorID,
	}, true, false)
}
