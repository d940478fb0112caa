package sagastore

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
)

// Conflict is the latest delivered result that contradicts what was recorded for a step.
type Conflict struct {
	// Outcome is saga.OutcomeSucceeded or saga.OutcomeRejected.
	Outcome saga.Outcome

	step stepKey
	// reference is the vendor ID or the key with which the result was delivered.
	reference string
	// payload is in its stored form, so that a conflict can be explained without the encryption key.
	payload Exchange
	// otherSuccess is set if another request of the step has a success that was never recorded, or
	// if the result is the failure of a request that has been superseded.
	otherSuccess bool
}

const conflictSQL = `WITH c AS MATERIALIZED (SELECT * FROM ebb.calls WHERE ` + ofStep + ` AND delivered)
SELECT outcome = 'SUCCEEDED', coalesce(vendor_id, ''), status, response_body, EXISTS (
	SELECT FROM c other WHERE other.fenced AND other.outcome = 'SUCCEEDED' AND other.vendor_id <> latest.vendor_id
		AND NOT EXISTS (SELECT FROM c WHERE c.settled AND c.vendor_id = other.vendor_id AND c.recorded_at > other.recorded_at))
	OR outcome = 'REJECTED' AND epoch < (SELECT since_epoch FROM ebb.steps WHERE ` + ofStep + `)
FROM (SELECT * FROM c WHERE fenced ORDER BY recorded_at DESC LIMIT 1) latest
WHERE NOT EXISTS (
	SELECT FROM c WHERE NOT fenced AND (vendor_id, outcome) = (latest.vendor_id, latest.outcome) AND recorded_at > latest.recorded_at)`

// Conflict returns a step's latest conflicting result, or saga.ErrNoConflict if none is stored or
// it has been accepted.
func (o *Operator) Conflict(ctx context.Context, id saga.ID, dest string, dir saga.Direction) (Conflict, error) {
	return scanConflict(o.pool.QueryRow(ctx, conflictSQL, [16]byte(id), dest, dir.String()), stepKey{id, dest, dir})
}

func scanConflict(row pgx.Row, k stepKey) (Conflict, error) {
	c := Conflict{Outcome: saga.OutcomeRejected, step: k}
	var succeeded bool
	err := row.Scan(&succeeded, &c.reference, &c.payload.Status, &c.payload.Body, &c.otherSuccess)
	if errors.Is(err, pgx.ErrNoRows) {
		return c, saga.ErrNoConflict
	}
	if err != nil {
		return c, fmt.Errorf("load conflicting result: %w", err)
	}
	if succeeded {
		c.Outcome = saga.OutcomeSucceeded
	}
	return c, nil
}

// Accept applies the result to its step in a, without storing anything. undoMode applies to the
// success of a do step. Accept returns the errors of saga.Aggregate.AcceptSuccess and
// AcceptFailure.
func (c Conflict) Accept(a *saga.Aggregate, env saga.Env, undoMode saga.UndoMode) error {
	switch {
	case c.otherSuccess:
		return saga.ErrOtherSuccess
	case c.Outcome == saga.OutcomeSucceeded:
		return a.AcceptSuccess(env, c.step.saga, c.step.dest, c.step.dir, undoMode)
	}
	return a.AcceptFailure(env, c.step.saga, c.step.dest, c.step.dir, "reported as failed after it had succeeded")
}

// UndoRenderer renders the undo request that accepting a conflict calls for.
type UndoRenderer interface {
	// RenderUndo renders the undo of do from a stored response. The request is nil unless the mode
	// is saga.UndoPinned.
	RenderUndo(ctx context.Context, do OpenStep, response Exchange) (saga.UndoMode, []byte, error)
	// RenewUndo is the method of a [Reviser].
	RenewUndo(ctx context.Context, undo, do OpenStep, response Exchange) (*CorrectedUndo, error)
}

// AcceptConflict replaces a step's recorded result with the conflicting one that was delivered. It
// returns ErrNoSaga, ErrNoReason, an error of [Conflict.Accept], or ErrStaleSelection if the step
// changed during the call.
func (o *Operator) AcceptConflict(
	ctx context.Context, id saga.ID, dest string, dir saga.Direction, renderer UndoRenderer, by Action,
) error {
	open, err := o.steps.OpenStep(ctx, id, dest, dir)
	if err != nil {
		return err
	}
	c, err := o.Conflict(ctx, id, dest, dir)
	if err != nil {
		return err
	}
	x := acceptance{Conflict: c, open: open}
	if err := o.renderAcceptance(ctx, &x, renderer); err != nil {
		return err
	}
	what := "accept late failure of "
	if c.Outcome == saga.OutcomeSucceeded {
		what = "accept late success of "
	}
	return o.operate(ctx, id, what+dest+" "+dir.String(), by, func(ctx context.Context, u *unitOfWork, a *saga.Aggregate) error {
		return u.accept(ctx, a, x, by)
	})
}

// acceptance is a conflict with its payload decrypted, and with what was rendered for it before its aggregate was locked.
type acceptance struct {
	Conflict
	// open is the step. For the success of a do step, it has the request that succeeded.
	open OpenStep
	// undoMode and undo are set for the success of a do step, and renewed for the failure of an
	// undo.
	undoMode saga.UndoMode
	undo     []byte
	renewed  *CorrectedUndo
}

func (o *Operator) renderAcceptance(ctx context.Context, x *acceptance, renderer UndoRenderer) (err error) {
	x.payload, err = o.keys.decryptExchange(x.payload, x.step.saga)
	if err != nil {
		return err
	}
	switch {
	case x.Outcome == saga.OutcomeRejected && x.step.dir == saga.Undo:
		x.renewed, err = o.renderUndo(ctx, SelectedStep{Saga: x.step.saga, Dest: x.step.dest}, renderer.RenewUndo)
	case x.Outcome == saga.OutcomeSucceeded && x.step.dir == saga.Do:
		x.open, err = o.withRequestOf(ctx, x.open, x.reference)
		if err != nil {
			return err
		}
		x.undoMode, x.undo, err = renderer.RenderUndo(ctx, x.open, x.payload)
	}
	return err
}

// requestsBeforeSQL selects a step's requests in order, and whether each was stored before the
// first response with the vendor ID $4.
const requestsBeforeSQL = `SELECT spec_version, route, content, EXISTS (
	SELECT FROM (SELECT epoch, recorded_at FROM ebb.calls WHERE ` + ofStep + ` AND vendor_id = $4 AND NOT delivered ORDER BY epoch LIMIT 1) c
	WHERE c.epoch >= r.since_epoch AND c.recorded_at >= r.created_at)
FROM ebb.requests r WHERE ` + ofStep + ` ORDER BY since_epoch, spec_version`

// withRequestOf returns a do step with the request that a key or vendor ID refers to. An undo that
// reads the request must not name a later one.
func (o *Operator) withRequestOf(ctx context.Context, do OpenStep, reference string) (OpenStep, error) {
	secret, err := o.keys.KeySecret(ctx)
	if err != nil {
		return do, err
	}
	// ForEachRow returns the error.
	rows, _ := o.pool.Query(ctx, requestsBeforeSQL, [16]byte(do.Saga), do.Dest, saga.Do.String(), reference)
	var r request
	var precedes bool
	n := 0
	_, err = pgx.ForEachRow(rows, []any{&r.version, &r.route, &r.content, &precedes}, func() error {
		n++
		key := secret.Key(do.Saga, do.Dest, saga.Do, n)
		if !precedes && key != reference {
			return nil
		}
		content, err := o.keys.DecryptBody(r.content, do.Saga)
		if err != nil {
			return err
		}
		do.Key = key
		do.SpecVersion = r.version
		do.Route = r.route
		do.Content = content
		return nil
	})
	if err != nil {
		return do, fmt.Errorf("load requests: %w", err)
	}
	return do, nil
}

func (u *unitOfWork) accept(ctx context.Context, a *saga.Aggregate, x acceptance, by Action) error {
	k := x.step
	latest, err := scanConflict(u.tx.QueryRow(ctx, conflictSQL, [16]byte(k.saga), k.dest, k.dir.String()), k)
	if err != nil {
		return err
	}
	t := step(a, k.saga, k.dest, k.dir)
	switch {
	case t == nil:
		return saga.ErrNoStep
	case t.Epoch != x.open.Epoch, latest.reference != x.reference, latest.Outcome != x.Outcome:
		return ErrStaleSelection
	}
	if err := u.pinVersion(a, k, x.open.SpecVersion); err != nil {
		return err
	}
	was := t.State
	if err := latest.Accept(a, u.env, x.undoMode); err != nil {
		return err
	}
	if x.renewed != nil {
		u.saveNewUndo(a, k.saga, k.dest, x.renewed)
	}
	if x.Outcome == saga.OutcomeSucceeded {
		u.saveAcceptedSuccess(x, t, was, by)
	} else {
		u.saveAcceptedFailure(x, t, by)
	}
	return nil
}

// saveAcceptedFailure records that the request's success no longer stands, so that a later report of
// its success is a conflict.
func (u *unitOfWork) saveAcceptedFailure(x acceptance, t *saga.Step, by Action) {
	m := &AttemptResult{
		Claimed: x.open.Claimed, Worker: operatorWorker + by.Who, Result: saga.Result{Outcome: saga.OutcomeRejected},
		Exchange: Exchange{Status: x.payload.Status, Err: "accepted by an operator"}, VendorID: x.reference, delivered: true,
	}
	m.Epoch = t.Epoch
	u.saveCall(u.env.Now, m, false, false)
}

// pinVersion returns a step to the version of an earlier request, which its undo was rendered from.
func (u *unitOfWork) pinVersion(a *saga.Aggregate, k stepKey, version int) error {
	if step(a, k.saga, k.dest, k.dir).SpecVersion == version {
		return nil
	}
	v := u.store.catalog.find(k.dest, version)
	if v == nil {
		return unknownVersion(k.dest, version)
	}
	if !a.Adopt(u.env, k.saga, k.dest, version, &v.Rules) {
		return saga.ErrOutOfOrder
	}
	return nil
}

// saveAcceptedSuccess stores the conflicting payload as the response that finished the step.
func (u *unitOfWork) saveAcceptedSuccess(x acceptance, t *saga.Step, was saga.StepState, by Action) {
	m := &AttemptResult{
		Claimed: x.open.Claimed, Worker: operatorWorker + by.Who, Result: saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: x.undoMode},
		Exchange: x.payload, Undo: x.undo, VendorID: x.reference, delivered: true,
	}
	m.Epoch = t.Epoch
	u.callData[x.step] = callData{status: m.Exchange.Status, request: m.Content, response: m.Exchange.Body, undo: m.Undo, route: m.Route}
	u.saveResult(m, t, was, false)
}

// DismissConflict records that an operator has dealt with a step's conflicting result. It returns
// ErrNoSaga, ErrNoReason, saga.ErrNoStep or saga.ErrNoConflict.
func (o *Operator) DismissConflict(ctx context.Context, id saga.ID, dest string, dir saga.Direction, by Action) error {
	return o.operate(ctx, id, "dismiss conflict of "+dest+" "+dir.String(), by,
		func(_ context.Context, u *unitOfWork, a *saga.Aggregate) error {
			return a.DismissConflict(u.env, id, dest, dir)
		})
}
