package sagastore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
)

// Errors returned by Deliver. Nothing is changed in any case.
var (
	// ErrUnknownKey means that Ebb has not sent the key, or has purged its saga.
	ErrUnknownKey = errors.New("no step of this destination and direction has this idempotency key")
	// ErrAmbiguousID means that the destination has returned the vendor ID for several sagas.
	ErrAmbiguousID = errors.New("the ID belongs to several steps; deliver the result by idempotency key")
	// ErrUnmatchedPayload means that the payload matched no rule.
	ErrUnmatchedPayload = errors.New("the payload matches no rule in callback.result; add a rule and deliver it again")
	// ErrUnverifiable is returned for the rejection of a request that was pending during a restore.
	ErrUnverifiable = errors.New("the request may have been resent before the database was restored, so its rejection is not conclusive; " +
		"check the destination and run `ebb saga record`")
)

var errUnknownVendorID = fmt.Errorf("no response has this ID: %w", saga.ErrTooEarly)

// Callback names the request that a delivered result belongs to.
type Callback struct {
	// Dest may be any name that the destination has had.
	Dest string
	Dir  saga.Direction
	// Either Key, the request's idempotency key, or VendorID must be set.
	Key      saga.ID
	VendorID string
	// Who is the name of the caller, for the audit record.
	Who string
	// Scope lists the destinations for which the caller may deliver results, by any name that they
	// have had. Nil allows all.
	Scope []string
}

// reference returns the key or the vendor ID.
func (c Callback) reference() string {
	if c.VendorID != "" {
		return c.VendorID
	}
	return c.Key.String()
}

// Delivered is the result of Deliver.
type Delivered struct {
	Saga saga.ID
	// Outcome is the classification of the payload.
	Outcome saga.Outcome
	// Effect is zero if Outcome is saga.OutcomePending, which changes nothing.
	Effect saga.Delivery
}

// PayloadClassifier classifies a delivered payload as succeeded, rejected, pending or unmatched.
// step.Stored refers to the response that accepted the request, even if the step has finished.
// The result's VendorID is the ID in the payload, which may be empty only if the call has none.
type PayloadClassifier func(ctx context.Context, step OpenStep) (*AttemptResult, error)

// Deliver applies a result that the destination reported by callback. It is idempotent. A payload
// that has not been stored before opens a conflict if it disagrees with what is recorded about its
// request. A result for a superseded request never finishes the step. Deliveries are audited,
// including refused ones.
//
// The error is saga.ErrTooEarly if the result must be delivered again later, which includes an
// unknown vendor ID. Other errors are ErrNoDestination, ErrErased, ErrOutOfScope,
// ErrForeignPayload, those of classify and those declared above.
//
// A result with an unknown vendor ID is not queued, because Ebb could neither mask nor erase it,
// and vendors retry anyway.
func (s *Steps) Deliver(ctx context.Context, c Callback, classify PayloadClassifier) (Delivered, error) {
	out, err := s.deliver(ctx, c, classify)
	if err != nil {
		return Delivered{}, cmp.Or(s.auditRefusal(ctx, c, out.Saga, err), err)
	}
	return out, nil
}

// deliver returns the saga, if it was found, even with an error.
func (s *Steps) deliver(ctx context.Context, c Callback, classify PayloadClassifier) (Delivered, error) {
	versions, err := s.definitions.Versions(ctx)
	if err != nil {
		return Delivered{}, err
	}
	target, err := s.findDeliveryTarget(ctx, c, Latest(versions))
	if err != nil {
		return Delivered{}, err
	}
	out := Delivered{Saga: target.saga}
	d := delivery{Callback: c, deliveryTarget: target}
	d.step, err = s.OpenStep(ctx, d.saga, d.dest, c.Dir)
	if err != nil {
		return out, err
	}
	accepted, err := s.withAcceptedResponse(ctx, d.step, c.VendorID)
	if err != nil {
		return out, err
	}
	accepted.Latest = LatestFile(versions, d.dest)
	if c.VendorID == "" {
		accepted.Key = c.Key.String() // it may belong to an earlier request
	}
	d.result, err = classify(ctx, accepted)
	if err != nil {
		return out, err
	}
	if c.VendorID != "" && d.result.VendorID != "" && d.result.VendorID != c.VendorID {
		return out, ErrForeignPayload
	}
	out.Outcome = d.result.Result.Outcome
	if out.Outcome == saga.OutcomePending {
		return out, c.audit(ctx, s.pool, d.saga, "pending: not final")
	}
	needs := []loadScope{{key: d.step.Aggregate, saga: d.saga, from: wholeHistory}}
	err = s.transactAndNotify(ctx, "deliver", needs, func(u *unitOfWork) (err error) {
		out.Effect, err = u.deliver(ctx, &d)
		if err != nil {
			return err
		}
		return c.audit(ctx, u.tx, d.saga, strings.ToLower(out.Outcome.String())+": "+out.Effect.String())
	})
	return out, err
}

// delivery is a classified result with the step as it was before the aggregate was locked.
type delivery struct {
	Callback
	deliveryTarget
	step   OpenStep
	result *AttemptResult
}

func (u *unitOfWork) deliver(ctx context.Context, d *delivery) (saga.Delivery, error) {
	l := u.aggs[d.step.Aggregate]
	t := step(l.agg, d.saga, d.dest, d.Dir)
	switch {
	case l.err != nil:
		return 0, l.err
	case t == nil:
		return 0, saga.ErrNoStep
	case t.State == saga.Calling && !t.LookingUp:
		return 0, saga.ErrTooEarly
	}
	if err := u.attributeKeyedPayload(ctx, d); err != nil {
		return 0, err
	}
	h, err := u.loadDeliveryHistory(ctx, d, t)
	if err != nil {
		return 0, err
	}
	changed := t.Epoch != d.step.Epoch || t.Response != d.step.Stored // the classification may be outdated
	outcome := d.result.Result.Outcome
	switch {
	case outcome != saga.OutcomeSucceeded && outcome != saga.OutcomeRejected && changed:
		return 0, saga.ErrTooEarly
	case outcome != saga.OutcomeSucceeded && outcome != saga.OutcomeRejected:
		return 0, ErrUnmatchedPayload
	case h.Stale && h.Succeeded == (outcome == saga.OutcomeSucceeded):
		return saga.DeliveryDuplicate, nil
	case h.Redelivered && (h.Stale || outcome == saga.OutcomeRejected || t.State.Terminal()):
		return saga.DeliveryDuplicate, nil
	}
	return u.applyDelivery(l.agg, d, t, h, changed)
}

// applyDelivery applies a final result that Ebb has not seen before. changed reports whether step t has changed since
// the result was classified.
func (u *unitOfWork) applyDelivery(a *saga.Aggregate, d *delivery, t *saga.Step, h deliveryHistory, changed bool) (saga.Delivery, error) {
	if h.Stale {
		u.saveConflict(a, d, t, h)
		return saga.DeliveryConflict, nil
	}
	if t.Conflict != saga.ConflictOpen { // Deliver may open one, and publishes its description
		u.reported[stepKey{d.saga, d.dest, d.Dir}] = d.result.Result.Outcome
	}
	was := *t
	effect, err := a.Deliver(u.env, d.saga, d.dest, d.Dir, d.result.describedResult())
	switch {
	case errors.Is(err, saga.ErrTooEarly) && was.Pending():
		return 0, ErrUnverifiable
	case effect == saga.DeliveryApplied && changed:
		return 0, saga.ErrTooEarly
	case effect == saga.DeliveryApplied:
		m := d.record(&was)
		u.callData[stepKey{m.Saga, m.Dest, m.Dir}] = callData{m.SpecHash, m.Exchange.Status, m.Content, m.Exchange.Body, m.Undo, m.Route}
		u.saveResult(m, t, was.State, false)
	case effect == saga.DeliveryConflict:
		u.saveConflict(a, d, t, h)
	}
	return effect, err
}

// record returns the result as it is stored.
func (d *delivery) record(t *saga.Step) *AttemptResult {
	m := *d.result
	m.Claimed = d.step.Claimed
	m.Worker = "callback " + d.Who
	m.VendorID = d.reference()
	m.delivered = true
	m.Epoch = t.Epoch
	m.Exchange.Sent = false
	return &m
}

// saveConflict stores a contradicting result and alerts an operator, unless it is a redelivery.
func (u *unitOfWork) saveConflict(a *saga.Aggregate, d *delivery, t *saga.Step, h deliveryHistory) {
	if h.conflictStored {
		return
	}
	m := d.record(t)
	if h.Stale && m.Result.Outcome == saga.OutcomeRejected {
		m.Epoch = max(t.Since-1, 0) // so that it cannot be accepted as the failure of a later request
	}
	u.saveCall(u.env.Now, m, false, true)
	u.reported[stepKey{d.saga, d.dest, d.Dir}] = m.Result.Outcome
	a.OpenConflict(u.env, d.saga, d.dest, d.Dir)
	u.checkpoint(d.saga)
}

// MaxVendorID is the maximum length of a vendor ID in bytes. A longer ID is not indexed.
const MaxVendorID = 1024

// validVendorID reports whether the ID can be indexed. Any other must not fail the transaction that
// records its response.
func validVendorID(id string) bool { return id != "" && len(id) <= MaxVendorID && sanitize(id) == id }

// deliveryTarget is the step that a Callback names.
type deliveryTarget struct {
	saga saga.ID
	dest string // the destination's name in that saga
	// request is the number of the step's request that has the key, or zero for a vendor ID.
	request int
}

// maxKeyedRequests limits the requests of one step that are found by key. A step gets another
// request only from a new version of its destination or from an operator.
const maxKeyedRequests = 100

func (s *Steps) findDeliveryTarget(ctx context.Context, c Callback, latest map[string]*Version) (deliveryTarget, error) {
	names, err := c.requireDestinations(latest)
	if err != nil {
		return deliveryTarget{}, err
	}
	find := s.findByKey
	missing := ErrUnknownKey
	if c.VendorID != "" {
		find = s.findByVendorID
		missing = errUnknownVendorID
	}
	found, err := find(ctx, c, names)
	switch {
	case err != nil:
		return deliveryTarget{}, fmt.Errorf("find step: %w", err)
	case len(found) == 0:
		return deliveryTarget{}, missing
	case len(found) > 1:
		return deliveryTarget{}, fmt.Errorf("%w: sagas %s and %s", ErrAmbiguousID, found[0].saga, found[1].saga)
	}
	return found[0], nil
}

func (s *Steps) findByVendorID(ctx context.Context, c Callback, names []string) ([]deliveryTarget, error) {
	// CollectRows returns the error. The join skips calls that outlive their purged saga.
	rows, _ := s.pool.Query(ctx, `SELECT DISTINCT saga_id, destination FROM ebb.calls JOIN ebb.steps USING (saga_id, destination, direction)
WHERE vendor_id = $1 AND NOT delivered AND destination = ANY ($2) AND direction = $3 LIMIT 2`, c.VendorID, names, c.Dir.String())
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (t deliveryTarget, err error) {
		err = row.Scan((*[16]byte)(&t.saga), &t.dest)
		return t, err
	})
}

// findByKey tries each name and request number, because the saga ID follows from them and the key.
func (s *Steps) findByKey(ctx context.Context, c Callback, names []string) ([]deliveryTarget, error) {
	secret, err := s.keys.KeySecret(ctx)
	if err != nil {
		return nil, err
	}
	var ids [][16]byte
	var dests []string
	var numbers []int
	for _, name := range names {
		for n := 1; n <= maxKeyedRequests; n++ {
			id := secret.SagaID(c.Key, name, c.Dir, n)
			ids = append(ids, id)
			dests = append(dests, name)
			numbers = append(numbers, n)
		}
	}
	// CollectRows returns the error. A restore may have lost the first request.
	rows, _ := s.pool.Query(ctx, `SELECT saga_id, destination, n
FROM unnest($1::uuid[], $2::text[], $3::int[]) AS k (saga_id, destination, n) JOIN ebb.steps t USING (saga_id, destination)
WHERE t.direction = $4 AND (n = 1 OR n <= (
	SELECT count(*) FROM ebb.requests r WHERE (r.saga_id, r.destination, r.direction) = (t.saga_id, t.destination, t.direction)))`,
		ids, dests, numbers, c.Dir.String())
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (t deliveryTarget, err error) {
		err = row.Scan((*[16]byte)(&t.saga), &t.dest, &t.request)
		return t, err
	})
}

const ofStep = "saga_id = $1 AND destination = $2 AND direction = $3"

// withAcceptedResponse points Stored at the response that returned the vendor ID, or else at the
// latest pending one. Rules that read it then classify a redelivery as they did the first delivery.
func (s *Steps) withAcceptedResponse(ctx context.Context, step OpenStep, vendorID string) (OpenStep, error) {
	var epoch *int64
	err := s.pool.QueryRow(ctx, `SELECT coalesce(min(epoch) FILTER (WHERE vendor_id = $4), nullif($5::bigint, 0),
	min(epoch) FILTER (WHERE outcome = 'PENDING' AND epoch >= (SELECT sent_epoch FROM ebb.steps WHERE `+ofStep+`)))
FROM ebb.calls WHERE `+ofStep+` AND NOT delivered AND NOT fenced`,
		[16]byte(step.Saga), step.Dest, step.Dir.String(), vendorID, step.Stored.Epoch).Scan(&epoch)
	if err != nil {
		return step, fmt.Errorf("find pending response: %w", err)
	}
	if epoch != nil && *epoch != step.Stored.Epoch {
		step.Stored = saga.StoredResponse{Kind: saga.Awaited, Epoch: *epoch}
	}
	return step, nil
}

// deliveryHistory is what a step's requests and calls tell about a delivered result.
type deliveryHistory struct {
	// Stale indicates that the result belongs to a superseded attempt or key. Succeeded indicates
	// that the success of that attempt or key was recorded, and no failure was accepted since.
	Stale, Succeeded bool
	// Redelivered indicates that the same payload has been applied before. An operator may have
	// retried the step or accepted the opposite result since.
	Redelivered bool `db:"-"`
	// conflictStored indicates that the same payload has opened a conflict before.
	conflictStored bool
}

const deliveryHistorySQL = `WITH c AS MATERIALIZED (SELECT * FROM ebb.calls WHERE ` + ofStep + `),
	r AS MATERIALIZED (SELECT * FROM ebb.requests WHERE ` + ofStep + `),
	seen AS (SELECT epoch FROM c WHERE vendor_id = $4 AND NOT delivered),
	same AS (SELECT array_agg(response_body) AS payloads, array_agg(fenced) AS fenced, array_agg(epoch) AS epochs
		FROM c WHERE delivered AND outcome = $5 AND vendor_id = $4 AND response_body IS NOT NULL)
SELECT coalesce((SELECT max(epoch) FROM seen) < greatest(sent_epoch, since_epoch), true) AS stale,
	EXISTS (SELECT FROM c WHERE settled AND (vendor_id = $4 OR epoch IN (SELECT epoch FROM seen))) AS succeeded,
	same.payloads, same.fenced, same.epochs,
	coalesce((SELECT outcome = 'REJECTED' FROM c WHERE delivered AND NOT fenced AND vendor_id = $4 ORDER BY recorded_at DESC LIMIT 1), false)
		AS failed,
	(SELECT max(vendor_id) FROM c WHERE settled AND delivered AND epoch >= since_epoch
		AND vendor_id IN (SELECT vendor_id FROM c WHERE delivered AND fenced AND outcome = 'SUCCEEDED')) AS accepted,
	ARRAY(SELECT since_epoch FROM r ORDER BY since_epoch, spec_version, renewed_epoch) AS since,
	ARRAY(SELECT renewed_epoch FROM r ORDER BY since_epoch, spec_version, renewed_epoch) AS renewed,
	ARRAY(SELECT epoch FROM c WHERE settled) AS settled,
	(SELECT max(spec_version) FROM r) AS version,
	EXISTS (SELECT FROM ebb.erased_payloads WHERE id = $1) AS erased
FROM ebb.steps, same WHERE ` + ofStep

// deliveryHistoryRow is a row of deliveryHistorySQL.
type deliveryHistoryRow struct {
	deliveryHistory
	requestHistory
	Accepted       *string // the reference of the late success that an operator has accepted
	Failed, Erased bool
	// These describe the earlier deliveries with the same reference and outcome.
	Payloads [][]byte // in their stored forms
	Fenced   []bool
	Epochs   []int64
}

func (u *unitOfWork) loadDeliveryHistory(ctx context.Context, d *delivery, t *saga.Step) (deliveryHistory, error) {
	rows, _ := u.tx.Query(ctx, deliveryHistorySQL, [16]byte(d.saga), d.dest, d.Dir.String(), d.reference(),
		d.result.Result.Outcome.String()) // CollectOneRow returns the error
	row, err := pgx.CollectOneRow(rows, pgx.RowToStructByName[deliveryHistoryRow])
	h := row.deliveryHistory
	switch {
	case err != nil:
		return h, fmt.Errorf("load calls: %w", err)
	case row.Erased:
		return h, ErrErased
	}
	if d.request != 0 {
		row.addUnrendered(t)
		h.Stale = d.request < len(row.Since)
		h.Succeeded = h.Succeeded || h.Stale && row.succeeded(d.Dir, d.request)
	}
	if row.Accepted != nil {
		h.Stale = *row.Accepted != d.reference()
	}
	h.Succeeded = h.Succeeded && !row.Failed
	for i, stored := range row.Payloads { // the database cannot compare them, because their ciphertexts differ
		payload, err := u.store.keys.DecryptBody(stored, d.saga)
		if err != nil {
			return h, err
		}
		switch {
		case !bytes.Equal(payload, d.result.Exchange.Body):
		case !row.Fenced[i]:
			h.Redelivered = true
		// A request that was sent again under the same reference can fail again with the same payload.
		case h.Stale || d.result.Result.Outcome == saga.OutcomeSucceeded || row.Epochs[i] >= t.Since:
			h.conflictStored = true
		}
	}
	return h, nil
}

// requestHistory holds the since_epoch and renewed_epoch of each request of a step, the version of
// the latest one, and the epochs of the step's recorded successes.
type requestHistory struct {
	Since, Renewed, Settled []int64
	Version                 *int
}

// addUnrendered adds the request that the next claim of a do step renders, if there is one.
func (r *requestHistory) addUnrendered(t *saga.Step) {
	if len(r.Since) == 0 || t.Dir != saga.Do || t.State.Terminal() {
		return
	}
	latest := request{since: r.Since[len(r.Since)-1], version: *r.Version}
	if latest.supersededFor(t) {
		r.Since = append(r.Since, t.Since)
	}
}

// succeeded reports whether a success was recorded for the nth request, which is not the latest.
func (r *requestHistory) succeeded(dir saga.Direction, n int) bool {
	starts := r.Since
	if dir == saga.Undo {
		if r.Since[n] > r.Since[n-1] { // the do step has run again
			return true
		}
		starts = r.Renewed
	}
	return slices.ContainsFunc(r.Settled, func(epoch int64) bool { return starts[n-1] <= epoch && epoch < starts[n] })
}
