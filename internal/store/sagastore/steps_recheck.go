package sagastore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/saga"
)

// A webhook about a request that is no longer pending is stored as a row of ebb.rechecks, because the
// vendor does not repeat what was acknowledged. Claim hands that row to a worker like a poll, and
// RecordRecheck deletes it together with the effect of the answer. A poll without an answer is repeated
// until an operator dismisses the webhook, and retention keeps the saga meanwhile.
//
// The row is not part of its step, so that a failing poll cannot park a sound order.

// Recheck is the part of a claim that only a recheck has.
type Recheck struct {
	// VendorID is the ID that the webhook has named.
	VendorID string
	// Accepted is the response that the poll reads, as it would read a pending one.
	Accepted Exchange
	// Stale is set if the step has sent another request since.
	Stale bool

	claim [16]byte
	who   string
}

const (
	queueRecheckSQL = `INSERT INTO ebb.rechecks (saga_id, destination, direction, vendor_id, who, due_at)
VALUES ($1, $2, $3, $4, $5, statement_timestamp())
ON CONFLICT (saga_id, destination, direction, vendor_id) DO UPDATE SET due_at = excluded.due_at, claim = NULL`

	// nextRecheckSQL is an expression for the time at which the queue $1, $2 has a recheck to claim.
	nextRecheckSQL = `(SELECT min(due_at) FROM ebb.rechecks WHERE destination = $1 AND direction = $2
	AND NOT EXISTS (SELECT FROM ebb.paused_destinations WHERE name = $1))`

	// A row that still has a claim has lost its worker.
	claimRechecksSQL = `WITH due AS MATERIALIZED (
	SELECT saga_id, destination, direction, vendor_id FROM ebb.rechecks
	WHERE destination = $1 AND direction = $2 AND due_at <= statement_timestamp() ORDER BY due_at LIMIT $3 FOR UPDATE SKIP LOCKED
)
UPDATE ebb.rechecks r SET claim = gen_random_uuid(), due_at = statement_timestamp() + $4::interval,
	failures = failures + (claim IS NOT NULL)::int
FROM due WHERE (r.saga_id, r.destination, r.direction, r.vendor_id) = (due.saga_id, due.destination, due.direction, due.vendor_id)
RETURNING r.saga_id, r.vendor_id, r.claim, r.who`

	ofRecheckClaim = ofStep + " AND claim = $4"

	// isOverdueRecheck also matches a recheck that no process claims.
	isOverdueRecheck = "reported_at < statement_timestamp() - interval '15 minutes'"

	rechecksOfAggregatesSQL = `SELECT k.t, k.i, r.saga_id, r.destination, r.direction, r.vendor_id, ` + isOverdueRecheck + `
FROM unnest($1::text[], $2::text[]) AS k (t, i)
JOIN ebb.sagas s ON (s.aggregate_type, s.aggregate_id) = (k.t, k.i) JOIN ebb.rechecks r ON r.saga_id = s.id
ORDER BY r.reported_at`
)

// loadRechecks sets the Rechecks of the unit's aggregates.
func (u *unitOfWork) loadRechecks(ctx context.Context) error {
	for _, l := range u.aggs {
		l.agg.Rechecks = nil
	}
	var k Key
	var r saga.OpenRecheck
	var dir string
	types, ids := columnsOf(u.keys)
	rows, _ := u.tx.Query(ctx, rechecksOfAggregatesSQL, types, ids) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&k.Type, &k.ID, (*[16]byte)(&r.Saga), &r.Dest, &dir, &r.VendorID, &r.Overdue}, func() (err error) {
		r.Dir, err = saga.ParseDirection(dir)
		a := u.aggs[k].agg
		a.Rechecks = append(a.Rechecks, r)
		return err
	})
	if err != nil {
		return fmt.Errorf("load rechecks: %w", err)
	}
	return nil
}

// releaseWaitingSteps starts the steps of a that have waited for a recheck which this transaction has deleted.
func (u *unitOfWork) releaseWaitingSteps(ctx context.Context, a *saga.Aggregate) error {
	if err := u.loadRechecks(ctx); err != nil {
		return err
	}
	a.Advance(u.env)
	return nil
}

// queueRecheck makes a recheck due at once. A poll in progress is fenced, because it may have read the earlier state.
func (u *unitOfWork) queueRecheck(ctx context.Context, k stepKey, c Callback) error {
	_, err := u.tx.Exec(ctx, queueRecheckSQL, [16]byte(k.saga), k.dest, k.dir.String(), c.VendorID, sanitize(c.Who))
	if err != nil {
		return fmt.Errorf("store recheck: %w", err)
	}
	u.ready[queue{k.dest, k.dir}] = true
	return nil
}

// claimRechecks fills the rest of a batch with due rechecks. One that cannot be loaded is tried again when its lease expires.
func (s *Steps) claimRechecks(ctx context.Context, req ClaimRequest, out *ClaimBatch) error {
	out.More = true // the next claim finds out when more work is due
	limit := req.Limit - len(out.Claimed)
	if limit == 0 {
		return nil
	}
	lease := max(req.Lease, req.LookupLease)
	rows, _ := s.pool.Query(ctx, claimRechecksSQL, req.Destination, req.Direction.String(), limit, lease) // CollectRows returns the error
	claims, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (Claimed, error) {
		c := Claimed{Dest: req.Destination, Dir: req.Direction, Recheck: &Recheck{}}
		err := row.Scan((*[16]byte)(&c.Saga), &c.Recheck.VendorID, &c.Recheck.claim, &c.Recheck.who)
		return c, err
	})
	if err != nil {
		return fmt.Errorf("claim rechecks: %w", err)
	}
	if len(claims) == 0 {
		out.Busy++
	}
	for _, c := range claims {
		loaded, err := s.loadRecheck(ctx, c)
		if err == nil {
			loaded.Connection = req.Connection
			out.Claimed = append(out.Claimed, loaded)
			continue
		}
		if errors.Is(err, saga.ErrNoStep) { // the previous release has purged the saga
			err = deleteRecheck(ctx, s.pool, c)
		}
		if err != nil {
			s.log.ErrorContext(ctx, "failed to load recheck", "saga", c.Saga.String(), "destination", c.Dest, "error", err)
		}
		out.Settled++
	}
	return nil
}

// loadRecheck completes a claim, so that it describes a poll.
func (s *Steps) loadRecheck(ctx context.Context, c Claimed) (Claimed, error) {
	open, err := s.OpenStep(ctx, c.Saga, c.Dest, c.Dir)
	if err != nil {
		return c, err
	}
	request, err := loadNamedRequest(ctx, s.pool, stepKey{c.Saga, c.Dest, c.Dir}, c.Recheck.VendorID)
	if err != nil {
		return c, err
	}
	open.LookingUp = true
	open.Stored = saga.StoredResponse{Kind: saga.Polled}
	open.Recheck = c.Recheck
	open.Recheck.Stale = request.Stale
	open.Recheck.Accepted, err = s.keys.decryptExchange(request.accepted, c.Saga)
	return open.Claimed, err
}

// RecordRecheck applies the result of a claim that has a Recheck, as [saga.Aggregate.JudgeRecheck] decides.
//
// The error is saga.ErrFenced if a later poll has replaced this one.
func (s *Steps) RecordRecheck(ctx context.Context, m AttemptResult) error {
	needs := []loadScope{{key: m.Aggregate, saga: m.Saga, from: wholeHistory}}
	return s.transactAndNotify(ctx, "recheck", needs, func(u *unitOfWork) error {
		var failures int
		const sql = "SELECT failures FROM ebb.rechecks WHERE " + ofRecheckClaim + " FOR UPDATE"
		err := u.tx.QueryRow(ctx, sql, m.recheckClaim()...).Scan(&failures)
		if errors.Is(err, pgx.ErrNoRows) {
			return saga.ErrFenced
		}
		if err != nil {
			return err
		}
		if m.Released {
			return u.postponeRecheck(ctx, m, failures, "its poll was interrupted")
		}
		effect, err := u.applyRecheck(ctx, m)
		switch {
		case errors.Is(err, saga.ErrTooEarly):
			u.aggs[m.Aggregate].agg.Advance(u.env) // the recheck may be overdue by now
			return u.postponeRecheck(ctx, m, failures, effect)
		case err != nil:
			return err
		}
		if err := deleteRecheck(ctx, u.tx, m.Claimed); err != nil {
			return err
		}
		if err := u.releaseWaitingSteps(ctx, u.aggs[m.Aggregate].agg); err != nil {
			return err
		}
		return m.webhook().audit(ctx, u.tx, m.Saga, "polled: "+effect)
	})
}

// applyRecheck returns the effect of a result, for the audit log. The error is saga.ErrTooEarly if it takes another poll,
// and the effect then says why.
func (u *unitOfWork) applyRecheck(ctx context.Context, m AttemptResult) (effect string, err error) {
	l := u.aggs[m.Aggregate]
	if l.err != nil {
		return "", l.err
	}
	t := step(l.agg, m.Saga, m.Dest, m.Dir)
	if t == nil {
		return "", saga.ErrNoStep
	}
	request, err := loadNamedRequest(ctx, u.tx, stepKey{m.Saga, m.Dest, m.Dir}, m.Recheck.VendorID)
	if err != nil {
		return "", err
	}
	poll := saga.Recheck{Outcome: m.Result.Outcome, Reason: m.Result.Reason, Unmatched: m.Unmatched, Mentions: m.Mentions, Epoch: m.Epoch}
	verdict, reason := l.agg.JudgeRecheck(l.agg.Find(m.Saga), t, request.NamedRequest, poll)
	if verdict == saga.RecheckEnds {
		return reason, nil
	}
	if verdict == saga.RecheckWaits {
		return reason, saga.ErrTooEarly
	}
	d := delivery{Callback: m.webhook(), deliveryTarget: deliveryTarget{saga: m.Saga, dest: m.Dest}, result: &m}
	d.Dir = m.Dir
	d.step.Claimed = m.Claimed
	d.step.Stored = saga.StoredResponse{} // the step is not pending
	delivered, err := u.applyDelivery(l.agg, &d, t, deliveryHistory{Stale: request.Stale}, false)
	switch {
	case errors.Is(err, ErrUnverifiable):
		return "left to the step's own poll", nil
	case err != nil:
		return err.Error(), err
	case delivered == saga.DeliveryDuplicate: // the API has withdrawn a contradiction, so another one would be news
		u.saveCall(u.env.Now, d.record(t), false, false)
	case delivered == saga.DeliveryConflict:
		if err := u.shareFailure(ctx, l.agg, d, l.agg.CallsThatShareFailure(t, request.NamedRequest, poll)); err != nil {
			return "", err
		}
	}
	return strings.ToLower(m.Result.Outcome.String()) + ": " + delivered.String(), nil
}

// shareFailure opens a conflict with the failure d for each of the calls that does not know of it yet.
func (u *unitOfWork) shareFailure(ctx context.Context, a *saga.Aggregate, d delivery, calls []saga.StepID) error {
	for _, call := range calls {
		request, err := loadNamedRequest(ctx, u.tx, stepKey{call.Saga, call.Dest, call.Dir}, d.VendorID)
		if err != nil {
			return err
		}
		if request.Latest == saga.OutcomeRejected {
			continue
		}
		d.deliveryTarget = deliveryTarget{saga: call.Saga, dest: call.Dest}
		d.step.Saga = call.Saga
		d.step.Dest = call.Dest
		u.saveConflict(a, &d, step(a, call.Saga, call.Dest, call.Dir), deliveryHistory{})
	}
	return nil
}

// maxRecheckBackoff limits the time between two polls of a recheck. The backoff is not that of the file, whose
// polls may be rare because they only make up for lost webhooks.
const maxRecheckBackoff = 10 * time.Minute

func (u *unitOfWork) postponeRecheck(ctx context.Context, m AttemptResult, failures int, reason string) error {
	backoff := min(time.Second<<min(failures, 10), maxRecheckBackoff)
	if !m.Released {
		failures++
	}
	const sql = "UPDATE ebb.rechecks SET claim = NULL, failures = $5, due_at = statement_timestamp() + $6::interval, reason = $7 WHERE " +
		ofRecheckClaim
	_, err := u.tx.Exec(ctx, sql, append(m.recheckClaim(), failures, max(backoff, m.Result.RetryAfter), sanitize(reason))...)
	u.ready[queue{m.Dest, m.Dir}] = true // so that its worker sets a timer
	return err
}

func deleteRecheck(ctx context.Context, db pgsession.Execer, c Claimed) error {
	_, err := db.Exec(ctx, "DELETE FROM ebb.rechecks WHERE "+ofRecheckClaim, c.recheckClaim()...)
	return err
}

// recheckClaim returns the parameters of ofRecheckClaim.
func (c *Claimed) recheckClaim() []any {
	return []any{[16]byte(c.Saga), c.Dest, c.Dir.String(), c.Recheck.claim}
}

// webhook returns the delivery that has caused a recheck.
func (c *Claimed) webhook() Callback {
	return Callback{Dest: c.Dest, VendorID: c.Recheck.VendorID, Who: c.Recheck.who}
}
