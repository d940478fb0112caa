package sagastore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/saga"
)

// Resolution is what an operator knows of a step that happened or was done by hand.
type Resolution struct {
	// Reply is the destination's reply, or its equivalent; nil if it is not known. Later steps are rendered from it.
	Reply *Response
	// Revert and Undo say how the step is undone, see AttemptResult. Without a reply from which the undo request can be rendered, a do step
	// has RevertBroken, or RevertNone where there is nothing to undo.
	Revert saga.Revert
	Undo   []byte
	// Route is the route of the request that Undo undoes.
	Route int
}

// OpenStep is a step for an operator's action, with the data from which its undo request is rendered.
type OpenStep struct {
	Claimed
	// Sent says that the step has a request; otherwise Content is empty.
	Sent bool
	// Reply is what has settled the step. Only KnownDone sets it.
	Reply []byte
}

// OpenStep returns a step for an operator's action. Errors: ErrNoSaga, saga.ErrNoStep.
func (s *Store) OpenStep(ctx context.Context, id saga.ID, dest string, dir saga.Direction) (OpenStep, error) {
	out := OpenStep{Claimed: Claimed{Saga: id, Dest: dest, Dir: dir}}
	var route *int
	var requests, undos int
	var isSealed bool
	err := s.pool.QueryRow(ctx, `SELECT s.aggregate_type, s.aggregate_id, s.event_type, e.body, e.sealed, e.created_at, e.traceparent,
	t.spec_version, t.epoch, t.attempt, t.in_doubt, r.route, r.content, count(r) OVER (),
	(SELECT count(*) FROM ebb.requests WHERE saga_id = s.id AND destination = $2 AND direction = 'undo')
FROM ebb.sagas s JOIN ebb.events e ON e.id = s.id
JOIN ebb.steps t ON t.saga_id = s.id AND t.destination = $2 AND t.direction = $3
LEFT JOIN ebb.requests r ON r.saga_id = s.id AND r.destination = $2 AND r.direction = $3
WHERE s.id = $1 ORDER BY r.since_epoch DESC, r.spec_version DESC LIMIT 1`, [16]byte(id), dest, dir.String()).Scan(&out.Aggregate.Type, &out.Aggregate.ID,
		&out.EventType, &out.EventBody, &isSealed, &out.EventTime, &out.TraceParent, &out.SpecVersion, &out.Epoch, &out.Attempt, &out.InDoubt, &route,
		&out.Content, &requests, &undos)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return out, fmt.Errorf("saga %s: %w: %s %s", id, saga.ErrNoStep, dest, dir)
	case err != nil:
		return out, fmt.Errorf("saga %s: %w", id, err)
	}
	out.Key, out.UndoKey = saga.Key(id, dest, dir, requests), saga.Key(id, dest, saga.Undo, undos+1)
	if out.Sent = route != nil; out.Sent {
		out.Route = *route
	}
	out.EventBody, err = s.opened(out.EventBody, isSealed, id)
	return out, err
}

// KnownDone returns a call of a destination that is known to be done and has not been undone: the first that was made in the period up to
// now, with later set, or else the newest one. It returns saga.ErrNoStep where there is none.
func (s *Store) KnownDone(ctx context.Context, dest string, dir saga.Direction, period time.Duration) (step OpenStep, later bool, err error) {
	// The direction is literal so that each has its own index.
	from := `FROM ebb.calls c JOIN ebb.steps t USING (saga_id, destination, direction)
	WHERE destination = $1 AND direction = '` + dir.String() + `' AND c.class = 'SUCCEEDED' AND c.settled AND t.state = 'SUCCEEDED' AND t.first_sent_at IS NOT NULL
	AND (direction = 'undo' OR NOT EXISTS (SELECT FROM ebb.steps u WHERE u.saga_id = c.saga_id AND u.destination = $1 AND u.direction = 'undo'))`
	var id saga.ID
	var reply []byte
	err = s.pool.QueryRow(ctx, `(SELECT saga_id, c.reply_body, true AS later `+from+` AND c.recorded_at > statement_timestamp() - $2::interval
	AND t.first_sent_at > statement_timestamp() - $2::interval ORDER BY c.recorded_at LIMIT 1)
UNION ALL (SELECT saga_id, c.reply_body, false `+from+` ORDER BY c.recorded_at DESC LIMIT 1) ORDER BY later DESC LIMIT 1`, dest, period).Scan((*[16]byte)(&id), &reply, &later)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return OpenStep{}, false, saga.ErrNoStep
	case err != nil:
		return OpenStep{}, false, fmt.Errorf("read a call of %s that is done: %w", dest, err)
	}
	step, err = s.OpenStep(ctx, id, dest, dir)
	step.Reply = reply
	return step, later, err
}

// ResolveHappened settles a step that happened, as an operator has verified. Its errors, and those of the following methods, are those of
// the method of saga.Aggregate, ErrNoSaga and ErrNoReason.
func (s *Store) ResolveHappened(ctx context.Context, id saga.ID, dest string, dir saga.Direction, p Resolution, by Action) error {
	return s.operate(ctx, id, "resolve "+dest+" "+dir.String()+" as happened", by, func(_ context.Context, u *unitOfWork, a *saga.Aggregate) error {
		u.evidenceOf(a, id, dest, dir, p, by)
		return a.ResolveHappened(u.env, id, dest, dir, p.Revert)
	})
}

// ResolveByHand settles a step that an operator has done outside of Ebb; reference says where that is recorded.
func (s *Store) ResolveByHand(ctx context.Context, id saga.ID, dest string, dir saga.Direction, reference string, p Resolution, by Action) error {
	return s.operate(ctx, id, "done "+dest+" "+dir.String()+" by hand, "+reference, by, func(_ context.Context, u *unitOfWork, a *saga.Aggregate) error {
		u.evidenceOf(a, id, dest, dir, p, by)
		return a.ResolveByHand(u.env, id, dest, dir, p.Revert, reference)
	})
}

// ResolveNotHappened continues or gives up a step that did not happen, as an operator has verified.
func (s *Store) ResolveNotHappened(ctx context.Context, id saga.ID, dest string, dir saga.Direction, by Action) error {
	return s.operate(ctx, id, "resolve "+dest+" "+dir.String()+" as not happened", by, func(_ context.Context, u *unitOfWork, a *saga.Aggregate) error {
		return a.ResolveNotHappened(u.env, id, dest, dir)
	})
}

// Waive settles a step as not needed; what it should have done or undone stays as it is.
func (s *Store) Waive(ctx context.Context, id saga.ID, dest string, dir saga.Direction, by Action) error {
	return s.operate(ctx, id, "waive "+dest+" "+dir.String(), by, func(_ context.Context, u *unitOfWork, a *saga.Aggregate) error {
		return a.Waive(u.env, id, dest, dir, by.Reason)
	})
}

// CompensateSaga compensates a saga that runs or is completed.
func (s *Store) CompensateSaga(ctx context.Context, id saga.ID, by Action) error {
	return s.operate(ctx, id, "compensate", by, func(_ context.Context, u *unitOfWork, a *saga.Aggregate) error {
		return a.Compensate(u.env, id, by.Reason)
	})
}

// KeepPastPivot decides that a saga past its pivot is not compensated, although a cancel or a refusal asks for it. Errors:
// saga.ErrNoPendingDecision, ErrNoSaga, ErrNoReason.
func (s *Store) KeepPastPivot(ctx context.Context, id saga.ID, by Action) error {
	return s.operate(ctx, id, "keep", by, func(_ context.Context, u *unitOfWork, a *saga.Aggregate) error {
		return a.Keep(u.env, id)
	})
}

// evidenceOf stores the reply that an operator has given as if it came from the destination, and the undo request that was rendered from
// it.
func (u *unitOfWork) evidenceOf(a *saga.Aggregate, id saga.ID, dest string, dir saga.Direction, p Resolution, by Action) {
	t := step(a, id, dest, dir)
	if t == nil {
		return
	}
	if dir == saga.Do && p.Revert == saga.RevertPinned {
		u.rows.request(id, t, saga.Undo, p.Route, p.Undo)
	}
	ev := evidence{undo: p.Undo, route: p.Route}
	if p.Reply != nil {
		ev.status, ev.response = p.Reply.Status, p.Reply.Body
		u.rows.call(u.env, &AttemptResult{
			Claimed: Claimed{Saga: id, Dest: dest, Dir: dir, Epoch: t.Epoch, Attempt: t.Attempt}, Worker: "operator " + by.Who,
			Result:   saga.Result{Class: saga.ClassSucceeded},
			Exchange: Exchange{Status: p.Reply.Status, Body: p.Reply.Body, Err: "brought by an operator: " + by.Reason},
		}, true, false)
	}
	u.evidence[stepKey{id, dest, dir}] = ev
}
