package sagastore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/internal/saga"
)

// ClaimRequest specifies which of a destination's steps to claim.
type ClaimRequest struct {
	Destination string
	// Direction selects do or undo steps. Ingest and RecordAndClaimNext ignore it and claim do
	// steps.
	Direction saga.Direction
	// Version is the destination version whose address and credential the caller uses. Nothing is claimed once the store
	// knows a newer file, because that file's request would go to the old address. Zero disables the check.
	Version int
	// Worker identifies the process that will hold the leases.
	Worker string
	// Limit is the maximum number of claims.
	Limit int
	// MaxCandidates, if greater than Limit, is the maximum number of due steps to consider. It
	// allows for steps that are locked by other processes or cannot be claimed.
	MaxCandidates int
	// OldestFirst makes Claim take steps in the order in which they became due. Otherwise, first
	// attempts precede retries, polls and lookups, and the steps that a delay has held back come last.
	// It also leaves half of Limit to due rechecks, which a backlog of steps would otherwise starve.
	OldestFirst bool
	// CatchingUp reports that the cancels of an outage may be unread. Claim then leaves the steps that a delay has held
	// back, and those that may have been sent in a lost period.
	CatchingUp bool
	// Lease is how long a claim is held: the maximum call duration plus a margin.
	Lease time.Duration
	// LookupLease, if longer than the regular lease, replaces it for lookups.
	LookupLease time.Duration
	// Connection is that which the calls will use.
	Connection saga.Connection
	// Prepare renders the request for a step's first attempt from the event and the responses to
	// the steps that it depends on, keyed by destination. It runs with the aggregate locked, so it
	// must be fast and must not block on other systems.
	Prepare func(ctx context.Context, c Claimed, responses map[string]Response) Prepared
	// TestConditions tells whether a deployment has changed the fate of a waiting call. It may be nil only if no version of
	// the destination has a condition.
	TestConditions TestConditionsFunc
}

// Response is a destination's response to a call.
type Response struct {
	Status int
	Body   []byte
	// Missing is why a call that succeeded has no response, or why it is unknown whether a call
	// succeeded. The other fields are then zero.
	Missing string
}

// Prepared is a rendered request, or the reason none was rendered.
type Prepared struct {
	// Content is the encoded request, opaque to the store. It is stored before anything is sent,
	// and every attempt uses the same bytes.
	Content []byte
	// Rendered is the request as an endpoint would decode it from Content. It is not stored, so
	// only the attempt that immediately follows receives it; later attempts get nil.
	Rendered any
	// Undo is the request that undoes the step by key. It is nil unless the destination sets
	// undo.by_key.
	Undo []byte
	// Route is the index of the route in the destination file.
	Route int
	// Outcome is the outcome if no request was rendered: OutcomeSkipped, OutcomeRejected or
	// OutcomeParked. Otherwise it is zero.
	Outcome saga.Outcome
	// Code classifies the reason for Outcome.
	Code saga.ReasonCode
	// CodeArg is the argument of Code.
	CodeArg string
	// Reason explains Outcome.
	Reason string
}

// Claimed is a step that has been claimed for one immediate attempt.
type Claimed struct {
	Saga      saga.ID
	Aggregate Key
	Dest      string
	Dir       saga.Direction
	Epoch     int64
	Attempt   int
	InDoubt   bool
	// Key is the Idempotency-Key of every attempt that sends the same request (G4).
	Key string
	// UndoKey is the Idempotency-Key of the undo request that is stored if a do step succeeds.
	UndoKey string
	// LookingUp indicates that the step must be looked up at its destination. Its request must not
	// be sent.
	LookingUp bool
	// Resent indicates a call that has succeeded before, and that an operator has resent.
	Resent bool
	// Aborting indicates that the step's pending request must be aborted. It implies LookingUp.
	Aborting bool
	// Recheck is set for the poll of a request that is no longer pending. The step itself is not claimed, and the result
	// goes to Steps.RecordRecheck. It implies LookingUp.
	Recheck *Recheck
	// Redo is set for the undo of a redo, which must not be sent before Compensations.AnnounceRedos has succeeded.
	Redo *UndoNotice
	// UndoReason is set for an undo or an abort.
	UndoReason saga.UndoReason
	// Connection is the ClaimRequest's. Neither the request nor a lookup may use another one.
	Connection saga.Connection
	// Stored refers to the step's pending or provisional response. See Steps.StoredResponse.
	Stored saga.StoredResponse
	// Deadline is the monotonic time by which the first byte must be sent. It is set by the process
	// that makes the call.
	Deadline time.Time
	// SinceSent is the minimum time since the step's last attempt finished, based on its lease.
	SinceSent   time.Duration
	SpecVersion int
	// Successor is the latest file under the destination's new name, or nil if it was not renamed.
	Successor   *Version
	Route       int
	Content     []byte
	Rendered    any // see Prepared
	EventType   string
	EventBody   []byte
	EventTime   time.Time
	TraceParent string
}

// Polling reports whether the claim is for the result of a pending request.
func (c *Claimed) Polling() bool { return c.LookingUp && c.Stored.Kind == saga.Polled }

// ClaimBatch is the result of a Claim.
type ClaimBatch struct {
	Claimed []Claimed
	// Busy counts due steps that were skipped because another process had locked their aggregate or
	// rendering took too long. If it is nonzero, the caller should claim again immediately.
	Busy int
	// Settled counts steps that needed no call, or fell asleep.
	Settled int
	// Unread lists due steps whose events have not been decoded. They remain due until the caller
	// decodes the events and calls StoreDecoded.
	Unread []UndecodedStep
	// More reports whether Limit was reached, in which case more steps may be due.
	More bool
	// Next is the time until the next step becomes due, or negative if none is scheduled.
	Next time.Duration

	hasDueRecheck bool
}

const (
	isDue = `destination = $1 AND direction = $2 AND next_attempt_at <= statement_timestamp()
		AND next_attempt_at >= least($4, statement_timestamp()) - ` + scanMarginSQL + `
		AND NOT EXISTS (SELECT FROM ebb.paused_destinations WHERE name = $1)`

	// isPreferred matches the index steps_first_attempt.
	isPreferred = `state = 'READY' AND epoch = 0 AND NOT delayed AND NOT $5`

	// awaitsCatchUp matches the lost calls while ClaimRequest.CatchingUp is set. Their lookups wait too, because
	// a call that is not found is sent at once.
	awaitsCatchUp = `($6 AND doubt = 'history')`

	// The lowest rank comes first, and $5 gives all steps the same one. The last column is the head of the queue.
	candidatesSQL = `WITH oldest AS MATERIALIZED (
	(SELECT saga_id, next_attempt_at, CASE WHEN ` + isPreferred + ` THEN 1 ELSE 2 END AS rank FROM ebb.steps
		WHERE ` + RegularQueueSQL + ` AND NOT ` + awaitsCatchUp + ` AND ` + isDue + ` ORDER BY next_attempt_at LIMIT $3)
	UNION ALL
	(SELECT saga_id, next_attempt_at, CASE WHEN $5 THEN 2 ELSE 3 END FROM ebb.steps
		WHERE ` + delayQueueSQL + ` AND NOT $6 AND ` + isDue + ` ORDER BY next_attempt_at LIMIT $3)
), due AS MATERIALIZED (
	(SELECT saga_id, next_attempt_at, 1 AS rank FROM ebb.steps WHERE ` + isPreferred + ` AND NOT ` + awaitsCatchUp + ` AND ` + isDue + `
		ORDER BY next_attempt_at LIMIT $3)
	UNION ALL SELECT * FROM oldest WHERE rank > 1
	ORDER BY rank, next_attempt_at LIMIT $3
), named AS MATERIALIZED (
	SELECT d.saga_id, s.aggregate_type, s.aggregate_id, s.lock_key
	FROM due d JOIN ebb.sagas s ON s.id = d.saga_id ORDER BY d.rank, d.next_attempt_at
)
SELECT saga_id, aggregate_type, aggregate_id, pg_try_advisory_xact_lock(lock_key), (SELECT min(next_attempt_at) FROM oldest) FROM named`
)

// nextDueSQL selects the time of the next step that is not due yet, or of the next recheck, which may be due.
var nextDueSQL = `SELECT least((` + earliestAttemptSQL(`destination = $1 AND direction = $2 AND next_attempt_at > statement_timestamp()`) +
	`), ` + nextRecheckSQL + `), statement_timestamp()`

// earliestAttemptSQL returns a query for the earliest next_attempt_at among the steps of both queues that meet a condition.
func earliestAttemptSQL(condition string) string {
	const earliestOnlySQL = " ORDER BY next_attempt_at LIMIT 1"
	headOf := func(queue string) string {
		return "(SELECT next_attempt_at FROM ebb.steps WHERE " + queue + " AND " + condition + earliestOnlySQL + ")"
	}
	return headOf(RegularQueueSQL) + " UNION ALL " + headOf(delayQueueSQL) + earliestOnlySQL
}

// renderBudget is the time budget for rendering requests in one transaction. Remaining steps are
// left for the next.
const renderBudget = 500 * time.Millisecond

// candidate is a due step whose aggregate this transaction has locked.
type candidate struct {
	saga saga.ID
	key  Key
}

// Claim moves a destination's due steps to CALLING, skipping locked aggregates. A step for which
// rendering produces no request is resolved or parked immediately. Due rechecks fill the rest of the limit.
func (s *Steps) Claim(ctx context.Context, req ClaimRequest) (out ClaimBatch, err error) {
	if s.catalog.isOutdated(req) {
		return ClaimBatch{Next: -1}, nil
	}
	err = reloading(func(additional []loadScope) (err error) {
		out, err = s.claim(ctx, req, additional)
		return err
	})
	if err != nil {
		return out, err
	}
	if !out.hasDueRecheck {
		return out, nil
	}
	if err := s.claimRechecks(ctx, req, &out); err != nil { // the steps are claimed, so the caller must get them
		s.log.WarnContext(ctx, "failed to claim rechecks", "destination", req.Destination, "error", err)
	}
	return out, nil
}

// isOutdated reports whether the caller of req has yet to load the destination's latest file.
func (c *catalog) isOutdated(req ClaimRequest) bool {
	return req.Version != 0 && c.latestFile(req.Destination) > req.Version
}

func (s *Steps) claim(ctx context.Context, req ClaimRequest, additional []loadScope) (ClaimBatch, error) {
	conn, err := s.acquire(ctx)
	if err != nil {
		return ClaimBatch{}, fmt.Errorf("claim: %w", err)
	}
	defer conn.Release()
	u := s.newUnitOfWork()
	u.addScope(req.Destination)
	b := &pgx.Batch{}
	b.BeginTx(pgx.TxOptions{})
	out := ClaimBatch{Next: -1}
	var found []candidate
	s.queueCandidates(b, req, &found, &out)
	results := conn.SendBatch(ctx, b)
	u.tx = results.Tx()
	if err := results.Close(); err != nil {
		u.rollback(ctx)
		return ClaimBatch{}, fmt.Errorf("claim: find candidates: %w", err)
	}
	out.More = len(found)+out.Busy >= req.Limit
	if req.OldestFirst && out.hasDueRecheck {
		req.Limit /= 2
	}
	if len(found) == 0 || req.Limit == 0 {
		u.rollback(ctx)
		return out, nil
	}
	inputs, err := u.loadForClaim(ctx, req, found, additional)
	if err != nil {
		u.rollback(ctx)
		return ClaimBatch{}, fmt.Errorf("claim: load aggregates: %w", err)
	}
	for _, c := range found {
		if len(out.Claimed) == req.Limit {
			break
		}
		u.claim(ctx, req, c, inputs[c.saga], &out)
	}
	if err := u.commit(ctx, "claim"); err != nil {
		return ClaimBatch{}, err
	}
	return out, nil
}

func (s *Steps) queueCandidates(b *pgx.Batch, req ClaimRequest, found *[]candidate, out *ClaimBatch) {
	// Query the next due time first. In this order, a step that becomes due between the two queries
	// is seen by both; in the reverse order, both would miss it.
	b.Queue(nextDueSQL, req.Destination, req.Direction.String()).QueryRow(func(row pgx.Row) error {
		var at pgtype.Timestamptz
		var now time.Time
		if err := row.Scan(&at, &now); err != nil {
			return err
		}
		if at.Valid {
			out.Next = at.Time.Sub(now)
			out.hasDueRecheck = out.Next <= 0
		}
		return nil
	})
	q := queue{req.Destination, req.Direction}
	start := s.starts.get(q)
	limit := max(req.Limit, req.MaxCandidates)
	query := b.Queue(candidatesSQL, req.Destination, req.Direction.String(), limit, start, req.OldestFirst, req.CatchingUp)
	query.Query(func(rows pgx.Rows) error {
		var c candidate
		var locked bool
		var due time.Time
		_, err := pgx.ForEachRow(rows, []any{(*[16]byte)(&c.saga), &c.key.Type, &c.key.ID, &locked, &due}, func() error {
			if len(*found)+out.Busy == 0 {
				s.starts.advance(q, start, due)
			}
			if locked {
				*found = append(*found, c)
			} else {
				out.Busy++
			}
			return nil
		})
		return err
	})
}

// claim moves a candidate to CALLING if it is still claimable, and renders its request if needed.
func (u *unitOfWork) claim(ctx context.Context, req ClaimRequest, c candidate, m *requestInput, out *ClaimBatch) {
	if u.paused[req.Destination] {
		return
	}
	if u.rendering > renderBudget {
		out.Busy++ // locks are held and the first step's lease is already running
		return
	}
	l := u.aggs[c.key]
	if l.err != nil {
		u.store.log.ErrorContext(ctx, "step cannot be claimed", "saga", c.saga.String(), "destination", req.Destination, "error", l.err)
		return
	}
	s := l.agg.Find(c.saga)
	t := step(l.agg, c.saga, req.Destination, req.Direction)
	if t == nil {
		return
	}
	if req.CatchingUp && t.Doubt == saga.HistoryInDoubt {
		return // a new event or a result has made it a candidate
	}
	if m.unread && m.err == nil && t.Dir == saga.Do {
		out.Unread = append(out.Unread, UndecodedStep{Saga: c.saga, Aggregate: c.key, Dest: t.Dest, Payload: m.body})
		return
	}
	mayClaim := u.chooseVersion(ctx, req, c.key, s, t, m)
	if !mayClaim {
		out.Settled++
		return
	}
	// Another goroutine can refresh the catalog at any time, so only a check after chooseVersion covers the version that it chose.
	if u.store.catalog.isOutdated(req) {
		return
	}
	if m.request != nil && t.Dir == saga.Do && m.request.supersededFor(t) {
		m.request = nil
		s.MarkKeyUnused(t)
	}
	timeErr := setMissingNotBefore(l.agg, c.saga, t, m)
	env := u.env
	env.Connection = req.Connection
	lease := env.Now.Add(req.leaseFor(env, t))
	epoch, err := l.agg.Claim(env, c.saga, req.Destination, req.Direction, req.Worker, lease)
	isEarly := errors.Is(err, saga.ErrEarly)
	if err != nil && !isEarly {
		return // claimed by another process, or not ready
	}
	if m.request == nil && m.err == nil {
		if err := u.addDependencyResponses(ctx, c.key, s, t, m); err != nil {
			u.fail(err)
			return
		}
	}
	claimed := u.describeClaim(req, c.key, s, t, m)
	p, unsent := u.requestFor(ctx, req, claimed, m)
	if unsent.Outcome == 0 && timeErr != nil && !t.LookingUp {
		unsent = saga.Result{Outcome: saga.OutcomeParked, Code: saga.ReasonInvalidDelay, Reason: timeErr.Error()}
	}
	switch {
	case isEarly && unsent.Outcome != 0:
		l.agg.RecordUnsent(u.env, c.saga, t.Dest, unsent)
	case isEarly: // the request is discarded, because the file may change before the step wakes
		l.agg.Sleep(u.env, c.saga, t.Dest)
	case unsent.Outcome != 0:
		_ = l.agg.Record(u.env, c.saga, t.Dest, t.Dir, epoch, unsent)
	default:
		if m.request == nil {
			u.savePrepared(c.saga, t, p, m.requests)
		}
		claimed.Route = p.Route
		claimed.Content = p.Content
		claimed.Rendered = p.Rendered
		out.Claimed = append(out.Claimed, claimed)
		return
	}
	out.Settled++
}

// describeClaim returns the claim of step t, without its request.
func (u *unitOfWork) describeClaim(req ClaimRequest, k Key, s *saga.Saga, t *saga.Step, m *requestInput) Claimed {
	number := m.requests
	if m.request == nil {
		number++
	}
	secret := u.store.keySecret.Load()
	return Claimed{
		Saga: s.ID, Aggregate: k, Dest: t.Dest, Dir: t.Dir, Epoch: t.Epoch, Attempt: t.Attempt, InDoubt: t.InDoubt(),
		Key: secret.Key(s.ID, t.Dest, t.Dir, number), UndoKey: secret.Key(s.ID, t.Dest, saga.Undo, m.undos+1),
		LookingUp: t.LookingUp, SinceSent: u.env.Now.Sub(t.SentUntil), SpecVersion: t.SpecVersion,
		EventType: s.EventType, EventBody: m.body, EventTime: m.at, TraceParent: m.traceparent, Stored: t.Response,
		Connection: req.Connection, Successor: u.store.catalog.successor(t.Dest),
		Aborting: s.NextIsAbort(t), Redo: redoNotice(s, t), UndoReason: s.UndoReasonFor(t), Resent: t.IsResent(),
	}
}

// requestFor returns the step's stored request, or else renders one. If there is nothing to send, unsent has an outcome.
func (u *unitOfWork) requestFor(ctx context.Context, req ClaimRequest, c Claimed, m *requestInput) (p Prepared, unsent saga.Result) {
	if m.err != nil { // this process is misconfigured; retry the step later
		return Prepared{}, DecryptionFailure(m.err)
	}
	if m.request != nil {
		return Prepared{Route: m.request.route, Content: m.request.content}, saga.Result{}
	}
	p = u.prepare(ctx, req, c, m.responses)
	return p, saga.Result{Outcome: p.Outcome, Reason: p.Reason, Code: p.Code, CodeArg: p.CodeArg}
}

// savePrepared stores a new request of do step t, which has the given number of earlier ones.
func (u *unitOfWork) savePrepared(id saga.ID, t *saga.Step, p Prepared, earlier int) {
	u.saveRequest(id, t, t.Dir, p.Route, p.Content)
	if earlier > 0 || t.Since > 0 || len(p.Content) > maxEventBody {
		u.checkpoint(id) // the step event alone cannot restore this request under its key
	}
	if p.Undo != nil {
		u.saveRequest(id, t, saga.Undo, p.Route, p.Undo)
	}
}

// prepare renders the request for a first attempt. An undo step always has a stored request (G6).
func (u *unitOfWork) prepare(ctx context.Context, req ClaimRequest, c Claimed, responses map[string]Response) Prepared {
	if c.Dir == saga.Undo {
		return Prepared{Outcome: saga.OutcomeParked, Code: saga.ReasonNoRequest, Reason: "undo request is missing from ebb.requests"}
	}
	if err := failpoint.Hit("sagastore.claim.prepare"); err != nil {
		return Prepared{Outcome: saga.OutcomeParked, Reason: err.Error()}
	}
	start := time.Now()
	p := req.Prepare(ctx, c, responses)
	u.rendering += time.Since(start)
	if p.Outcome == 0 && p.Content == nil {
		return Prepared{Outcome: saga.OutcomeParked, Code: saga.ReasonNoRequest, Reason: "no request was rendered"}
	}
	return p
}

// saveRequest adds a row for a step's own request or for the request that undoes it.
func (u *unitOfWork) saveRequest(sagaID saga.ID, t *saga.Step, dir saga.Direction, route int, content []byte) {
	u.addRequest(stepKey{sagaID, t.Dest, dir}, request{t.Since, t.SpecVersion, route, content}, 0)
}

// addRequest adds a row to ebb.requests. renewed is the value of renewed_epoch.
func (u *unitOfWork) addRequest(k stepKey, req request, renewed int64) {
	if len(req.content) > maxEventUndo && !u.rows.restored {
		u.checkpoint(k.saga) // no step event can carry it
	}
	w := u.rows.requests.row(newRequest)
	w.uuid(k.saga)
	w.name(k.dest)
	w.name(k.dir.String())
	w.int64(req.since)
	w.int32(int32(req.version))
	w.int64(renewed)
	w.int32(int32(req.route))
	w.bytes(u.encryptBody(req.content, k.saga))
}

// leaseFor returns the lease of the step's next claim.
func (r ClaimRequest) leaseFor(env saga.Env, t *saga.Step) time.Duration {
	if t.NextIsLookup(env) {
		return max(r.Lease, r.LookupLease)
	}
	return r.Lease
}
