package sagastore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/failpoint"
	"github.com/ebbline/ebb/saga"
)

// ClaimRequest says which steps of a destination to claim.
type ClaimRequest struct {
	Destination string
	// Direction of the steps; Ingest and RecordAndClaimNext ignore it and claim forward ones.
	Direction saga.Direction
	// Worker identifies the process that will hold the leases.
	Worker string
	// Limit is the maximum number of claims.
	Limit int
	// MaxCandidates is how many due steps may be considered, if that is more than Limit: others may hold some of them, and some cannot be
	// claimed.
	MaxCandidates int
	// Lease is how long a claim is held: the longest a call can take, and a margin.
	Lease time.Duration
	// LookupLease, if longer than the regular lease, replaces it for lookups.
	LookupLease time.Duration
	// Prepare renders the request of a step's first attempt, from its event and the replies of the saga's settled do steps, by destination. It
	// must be quick and not wait for other systems: the aggregate is locked.
	Prepare func(ctx context.Context, c Claimed, replies map[string]Response) Prepared
}

// Response is a destination's reply.
type Response struct {
	Status int
	Body   []byte
}

// Prepared is a rendered request, or why there is none.
type Prepared struct {
	// Content is the request, opaque to the store; it is stored before anything is sent, and every attempt gets these bytes.
	Content []byte
	// Rendered is the request as an endpoint would decode it from Content. It is passed to the attempt that follows and not stored: every
	// other attempt has nil.
	Rendered any
	// Undo is the request that undoes the step by its key, for a destination with tombstones; nil for any other.
	Undo []byte
	// Route is the index of the route in the destination file.
	Route int
	// Class says why there is no request: ClassSkipped, ClassRefused or ClassParked. Zero if there is one.
	Class saga.Class
	// Reason goes with Class.
	Reason string
}

// Claimed is a claimed step, of which one attempt may be made now.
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
	// UndoKey is that of the undo request that a success of a do step gets.
	UndoKey string
	// LookingUp says that the step is to be looked up at its destination; its request must not be sent.
	LookingUp bool
	// Deadline is when, on the monotonic clock, the first byte must have been sent; the process that makes the call sets it.
	Deadline time.Time
	// SinceSent is how long ago the step's last attempt must have ended, by its lease.
	SinceSent   time.Duration
	SpecVersion int
	Route       int
	Content     []byte
	Rendered    any // see Prepared
	EventType   string
	EventBody   []byte
	EventTime   time.Time
	TraceParent string
}

// ClaimBatch is the result of a Claim.
type ClaimBatch struct {
	Claimed []Claimed
	// Busy counts due steps that were left because another process had locked their aggregate, or because rendering took long: claim again at
	// once.
	Busy int
	// Settled counts steps that needed no call.
	Settled int
	// Unread are due steps whose events have no body yet: read it and call StoreRead, or they stay due.
	Unread []Unread
	// More says that Limit was reached, so that more steps may be due.
	More bool
	// Next is how long to wait for the earliest step that is not due yet; negative for none.
	Next time.Duration
}

const (
	candidatesSQL = `WITH due AS MATERIALIZED (
	SELECT saga_id, next_attempt_at FROM ebb.steps
	WHERE destination = $1 AND direction = $2 AND state IN ('READY', 'RESOLVING') AND next_attempt_at <= statement_timestamp()
		AND NOT EXISTS (SELECT FROM ebb.paused_destinations WHERE name = $1)
	ORDER BY next_attempt_at LIMIT $3
), named AS MATERIALIZED (
	SELECT d.saga_id, s.aggregate_type, s.aggregate_id, s.lock_key, d.next_attempt_at
	FROM due d JOIN ebb.sagas s ON s.id = d.saga_id ORDER BY d.next_attempt_at
)
SELECT saga_id, aggregate_type, aggregate_id, pg_try_advisory_xact_lock(lock_key) FROM named`

	nextDueSQL = `SELECT next_attempt_at, statement_timestamp() FROM ebb.steps
WHERE destination = $1 AND direction = $2 AND state IN ('READY', 'RESOLVING') AND next_attempt_at > statement_timestamp()
ORDER BY next_attempt_at LIMIT 1`

	// An event has either a body or a payload that could not be read yet.
	materialEventsSQL = `SELECT id, coalesce(body, payload), body IS NULL, sealed, created_at, traceparent FROM ebb.events WHERE id = ANY ($1::uuid[])`

	// With those of a do step come the requests that undo it, to be counted.
	materialRequestsSQL = `SELECT saga_id, direction <> $3, since_epoch, spec_version, route, content FROM ebb.requests
WHERE saga_id = ANY ($1::uuid[]) AND destination = $2 AND direction IN ($3, 'undo')
ORDER BY since_epoch, spec_version`

	// The bounds tell the planner which partitions to read: a list does not.
	materialResponsesSQL = `SELECT saga_id, destination, status, reply_body FROM ebb.calls
WHERE saga_id = ANY ($1::uuid[]) AND saga_id BETWEEN $2 AND $3 AND direction = 'do' AND settled ORDER BY epoch`
)

// longRendering is how long rendering the requests of one transaction may take before the rest is left to the next.
const longRendering = 500 * time.Millisecond

// candidate is a due step whose aggregate this transaction has locked.
type candidate struct {
	saga saga.ID
	key  Key
}

// requestInput is the data of one saga from which requests are rendered and sent.
type requestInput struct {
	body        []byte
	unread      bool // body is still the payload as read from Kafka
	at          time.Time
	traceparent string
	responses   map[string]Response
	request     *request // the newest of the step, nil if it has none yet
	requests    int
	undos       int   // requests that undo a do step
	err         error // why body cannot be read
}

type request struct {
	since   int64 // see saga.Step.Since
	version int   // of the destination's file
	route   int
	content []byte
}

// Claim claims due steps of a destination whose aggregates are not locked, and makes them CALLING. Steps whose first request renders to no
// call are settled or parked at once.
func (s *Store) Claim(ctx context.Context, req ClaimRequest) (ClaimBatch, error) {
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
	queueCandidates(b, req, &found, &out)
	results := conn.SendBatch(ctx, b)
	u.tx = results.Tx()
	if err := results.Close(); err != nil {
		u.rollback(ctx)
		return ClaimBatch{}, fmt.Errorf("claim: candidates: %w", err)
	}
	out.More = len(found)+out.Busy >= req.Limit
	if len(found) == 0 {
		u.rollback(ctx)
		return out, nil
	}
	materials, err := u.loadForClaim(ctx, req, found)
	if err != nil {
		u.rollback(ctx)
		return ClaimBatch{}, fmt.Errorf("claim: load: %w", err)
	}
	for _, c := range found {
		if len(out.Claimed) == req.Limit {
			break
		}
		u.claim(ctx, req, c, materials[c.saga], &out)
	}
	if err := u.commit(ctx, "claim"); err != nil {
		return ClaimBatch{}, err
	}
	return out, nil
}

func queueCandidates(b *pgx.Batch, req ClaimRequest, found *[]candidate, out *ClaimBatch) {
	// First what is due next: a step that becomes due between the two queries is found by both, and by none the other way round.
	b.Queue(nextDueSQL, req.Destination, req.Direction.String()).QueryRow(func(row pgx.Row) error {
		var at, now time.Time
		switch err := row.Scan(&at, &now); {
		case errors.Is(err, pgx.ErrNoRows):
			return nil
		case err != nil:
			return err
		}
		out.Next = at.Sub(now)
		return nil
	})
	b.Queue(candidatesSQL, req.Destination, req.Direction.String(), max(req.Limit, req.MaxCandidates)).Query(func(rows pgx.Rows) error {
		var c candidate
		var locked bool
		_, err := pgx.ForEachRow(rows, []any{(*[16]byte)(&c.saga), &c.key.Type, &c.key.ID, &locked}, func() error {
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

// loadForClaim loads the locked aggregates and the data from which their candidates' requests are rendered.
func (u *unitOfWork) loadForClaim(ctx context.Context, req ClaimRequest, found []candidate) (map[saga.ID]*requestInput, error) {
	needs := make([]need, len(found))
	materials := make(map[saga.ID]*requestInput, len(found))
	ids := make([]pgtype.UUID, len(found))
	for i, c := range found {
		needs[i] = about(c.key, c.saga)
		materials[c.saga] = &requestInput{responses: map[string]Response{}}
		ids[i] = pgtype.UUID{Bytes: c.saga, Valid: true}
	}
	u.lockKeys(needs)
	b := &pgx.Batch{}
	l := u.queueLoad(b, nowSQL)
	u.store.queueMaterials(b, req, ids, materials)
	if req.Direction == saga.Do { // the requests of undo steps are rendered
		queueResponses(b, ids, materials)
	}
	if err := u.tx.SendBatch(ctx, b).Close(); err != nil {
		return nil, err
	}
	return materials, u.finish(ctx, l)
}

func (s *Store) queueMaterials(b *pgx.Batch, req ClaimRequest, ids []pgtype.UUID, materials map[saga.ID]*requestInput) {
	b.Queue(materialEventsSQL, ids).Query(func(rows pgx.Rows) error {
		for rows.Next() {
			var sagaID saga.ID
			var m requestInput
			var isSealed bool
			if err := rows.Scan((*[16]byte)(&sagaID), &m.body, &m.unread, &isSealed, &m.at, &m.traceparent); err != nil {
				return err
			}
			at := materials[sagaID]
			at.at, at.traceparent, at.unread = m.at.UTC(), m.traceparent, m.unread
			at.body, at.err = s.opened(m.body, isSealed, sagaID)
		}
		return rows.Err()
	})
	b.Queue(materialRequestsSQL, ids, req.Destination, req.Direction.String()).Query(func(rows pgx.Rows) error {
		for rows.Next() {
			var sagaID saga.ID
			var undoes bool
			var r request
			if err := rows.Scan((*[16]byte)(&sagaID), &undoes, &r.since, &r.version, &r.route, &r.content); err != nil {
				return err
			}
			if undoes {
				materials[sagaID].undos++
				continue
			}
			materials[sagaID].request = &r
			materials[sagaID].requests++
		}
		return rows.Err()
	})
}

func queueResponses(b *pgx.Batch, ids []pgtype.UUID, materials map[saga.ID]*requestInput) {
	order := func(x, y pgtype.UUID) int { return bytes.Compare(x.Bytes[:], y.Bytes[:]) }
	b.Queue(materialResponsesSQL, ids, slices.MinFunc(ids, order), slices.MaxFunc(ids, order)).Query(func(rows pgx.Rows) error {
		for rows.Next() {
			var sagaID saga.ID
			var from string
			var r Response
			if err := rows.Scan((*[16]byte)(&sagaID), &from, &r.Status, &r.Body); err != nil {
				return err
			}
			materials[sagaID].responses[from] = r
		}
		return rows.Err()
	})
}

// claim makes one candidate CALLING, if that is still allowed, and renders its request if it has none.
func (u *unitOfWork) claim(ctx context.Context, req ClaimRequest, c candidate, m *requestInput, out *ClaimBatch) {
	if u.paused[req.Destination] {
		return
	}
	if u.rendering > longRendering {
		out.Busy++ // others wait for the locks, and the lease of the first rendered step is running
		return
	}
	l := u.aggs[c.key]
	if l.err != nil {
		u.store.log.ErrorContext(ctx, "step cannot be claimed", "saga", c.saga.String(), "destination", req.Destination, "error", l.err)
		return
	}
	s, t := l.agg.Find(c.saga), step(l.agg, c.saga, req.Destination, req.Direction)
	if t == nil {
		return
	}
	if m.unread && m.err == nil && t.Dir == saga.Do {
		out.Unread = append(out.Unread, Unread{Saga: c.saga, Aggregate: c.key, Dest: t.Dest, Payload: m.body})
		return
	}
	u.pin(l.agg, s, t)
	stored := m.request
	// A step adopts a version only if its old request had no effect, so doubt from a later restore is
	// about the new request. A success that is being resent keeps its request.
	resending := t.InDoubt && t.Seq != 0
	if stored != nil && t.Dir == saga.Do && (stored.version != t.SpecVersion && !resending || stored.since < t.Since && t.Seq == 0) {
		stored = nil // that of a corrected file replaces it, or its effect has been undone
	}
	lease := u.env.Now.Add(req.leaseFor(t))
	epoch, err := l.agg.Claim(u.env, c.saga, req.Destination, req.Direction, req.Worker, lease)
	if err != nil {
		return // another process has claimed it, or it has to wait
	}
	if m.err != nil { // a fault of this process's configuration: the step is tried again later
		out.Settled++
		_ = l.agg.Record(u.env, c.saga, req.Destination, req.Direction, epoch, saga.Result{Class: saga.ClassMisconfigured, Reason: m.err.Error(), Outage: true})
		return
	}
	claimed := Claimed{
		Saga: c.saga, Aggregate: c.key, Dest: req.Destination, Dir: req.Direction, Epoch: epoch, Attempt: t.Attempt, InDoubt: t.InDoubt,
		LookingUp: t.LookingUp, SinceSent: time.Duration(u.env.Now-t.SentUntil) * time.Microsecond, SpecVersion: t.SpecVersion,
		EventType: s.EventType, EventBody: m.body, EventTime: m.at, TraceParent: m.traceparent,
	}
	if stored == nil {
		m.requests++
	}
	claimed.Key, claimed.UndoKey = saga.Key(c.saga, t.Dest, t.Dir, m.requests), saga.Key(c.saga, t.Dest, saga.Undo, m.undos+1)
	if stored == nil {
		p := u.prepare(ctx, req, claimed, m.responses)
		if p.Class != 0 {
			out.Settled++
			_ = l.agg.Record(u.env, c.saga, req.Destination, req.Direction, epoch, saga.Result{Class: p.Class, Reason: p.Reason})
			return
		}
		stored, claimed.Rendered = &request{t.Since, t.SpecVersion, p.Route, p.Content}, p.Rendered
		u.rows.request(c.saga, t, t.Dir, p.Route, p.Content)
		if m.requests > 1 || t.Since > 0 || len(p.Content) > maxEventBody {
			u.checkpoint(c.saga) // the step event alone cannot restore this request under its key
		}
		if p.Undo != nil {
			u.rows.request(c.saga, t, saga.Undo, p.Route, p.Undo)
		}
	}
	claimed.Route, claimed.Content = stored.route, stored.content
	out.Claimed = append(out.Claimed, claimed)
}

// prepare renders the request of a first attempt. An undo step always has one (G6).
func (u *unitOfWork) prepare(ctx context.Context, req ClaimRequest, c Claimed, replies map[string]Response) Prepared {
	if c.Dir == saga.Undo {
		return Prepared{Class: saga.ClassParked, Reason: "its undo request is not in ebb.requests"}
	}
	if err := failpoint.Hit("sagastore.claim.prepare"); err != nil {
		return Prepared{Class: saga.ClassParked, Reason: err.Error()}
	}
	begun := time.Now()
	p := req.Prepare(ctx, c, replies)
	u.rendering += time.Since(begun)
	if p.Class == 0 && p.Content == nil {
		return Prepared{Class: saga.ClassParked, Reason: "the destination rendered no request"}
	}
	return p
}

// request adds the row of a step's request in one direction: its own, or the one that undoes it.
func (r *rows) request(sagaID saga.ID, t *saga.Step, dir saga.Direction, route int, content []byte) {
	w := r.requests.row(newRequest)
	w.uuid(sagaID)
	w.name(t.Dest)
	w.name(dir.String())
	w.int64(t.Since)
	w.int32(int32(t.SpecVersion)) //nolint:gosec // versions are counted from 1
	w.int32(int32(route))         //nolint:gosec // a file has few routes
	w.bytes(content)
}

// leaseFor returns the lease of the step's next claim.
func (r ClaimRequest) leaseFor(t *saga.Step) time.Duration {
	if t.State == saga.Resolving && t.Rules.HasLookup(t.Dir) {
		return max(r.Lease, r.LookupLease)
	}
	return r.Lease
}
