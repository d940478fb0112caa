package sagastore

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/saga"
)

const (
	// An event has either a body or a payload that has not been decoded yet.
	inputEventsSQL = `SELECT id, coalesce(body, payload), body IS NULL, encrypted, coalesce(occurred_at, created_at), traceparent
		FROM ebb.events WHERE id = ANY ($1::uuid[])`

	// For a do step, this also selects the undo requests so that they can be counted.
	inputRequestsSQL = `SELECT saga_id, direction <> $3, since_epoch, spec_version, route, content FROM ebb.requests
WHERE saga_id = ANY ($1::uuid[]) AND destination = $2 AND direction IN ($3, 'undo')
ORDER BY since_epoch, spec_version, renewed_epoch`

	// The bounds let the planner prune partitions, which it does not do for a list.
	inputResponsesSQL = `SELECT saga_id, destination, status, response_body FROM ebb.calls
WHERE saga_id = ANY ($1::uuid[]) AND saga_id BETWEEN $2 AND $3 AND direction = 'do' AND settled ORDER BY epoch`
)

// requestInput holds the data needed to render and send a saga's requests.
type requestInput struct {
	body        []byte
	unread      bool // body is the raw Kafka payload
	at          time.Time
	traceparent string
	responses   map[string]Response
	request     *request // the step's latest request, or nil
	requests    int
	undos       int   // number of undo requests for a do step
	err         error // why the event, the request or a response cannot be decrypted

	// hasAllResponses reports whether responses has those of the whole saga, and not only those that the step's version reads.
	hasAllResponses bool
}

// decrypt returns the plaintext of a stored body. A failure is recorded in m.err, because it must delay only this step.
func (m *requestInput) decrypt(s *Steps, stored []byte, id saga.ID) []byte {
	body, err := s.keys.DecryptBody(stored, id)
	if err != nil {
		m.err = err
	}
	return body
}

type request struct {
	since   int64 // see saga.Step.Since
	version int   // destination version
	route   int
	content []byte
}

// supersededFor reports whether a do step needs a new request, because the file was corrected or
// the request was undone or rejected.
func (r *request) supersededFor(t *saga.Step) bool {
	// A step adopts a version only if its old request had no effect, so doubt from a later restore
	// is about the new request. A success that is being resent keeps its request.
	resending := t.InDoubt() && t.Seq != 0
	return r.version != t.SpecVersion && !resending || r.since < t.Since && t.Seq == 0
}

// loadForClaim loads the locked aggregates and the data needed to render the candidates' requests.
func (u *unitOfWork) loadForClaim(
	ctx context.Context, req ClaimRequest, found []candidate, additional []loadScope,
) (map[saga.ID]*requestInput, error) {
	needs := make([]loadScope, len(found))
	inputs := make(map[saga.ID]*requestInput, len(found))
	ids := make([]pgtype.UUID, len(found))
	for i, c := range found {
		needs[i] = scopeForSaga(c.key, c.saga)
		inputs[c.saga] = &requestInput{responses: map[string]Response{}, hasAllResponses: true}
		ids[i] = pgtype.UUID{Bytes: c.saga, Valid: true}
	}
	u.lockKeys(append(needs, additional...))
	b := &pgx.Batch{}
	l := u.queueLoad(b, nowSQL)
	u.store.steps.queueInputs(b, req, ids, inputs)
	if req.Direction == saga.Do { // undo requests are already rendered
		u.store.steps.queueResponses(b, ids, inputs)
	}
	if err := u.tx.SendBatch(ctx, b).Close(); err != nil {
		return nil, err
	}
	return inputs, u.finish(ctx, l)
}

func (s *Steps) queueEvents(b *pgx.Batch, ids []pgtype.UUID, inputs map[saga.ID]*requestInput) {
	b.Queue(inputEventsSQL, ids).Query(func(rows pgx.Rows) error {
		for rows.Next() {
			var sagaID saga.ID
			var m requestInput
			var isEncrypted bool
			if err := rows.Scan((*[16]byte)(&sagaID), &m.body, &m.unread, &isEncrypted, &m.at, &m.traceparent); err != nil {
				return err
			}
			at := inputs[sagaID]
			at.at = m.at.UTC()
			at.traceparent = m.traceparent
			at.unread = m.unread
			at.body, at.err = s.keys.decryptEvent(m.body, isEncrypted, sagaID)
		}
		return rows.Err()
	})
}

func (s *Steps) queueInputs(b *pgx.Batch, req ClaimRequest, ids []pgtype.UUID, inputs map[saga.ID]*requestInput) {
	s.queueEvents(b, ids, inputs)
	b.Queue(inputRequestsSQL, ids, req.Destination, req.Direction.String()).Query(func(rows pgx.Rows) error {
		for rows.Next() {
			var sagaID saga.ID
			var undoes bool
			var r request
			if err := rows.Scan((*[16]byte)(&sagaID), &undoes, &r.since, &r.version, &r.route, &r.content); err != nil {
				return err
			}
			if undoes {
				inputs[sagaID].undos++
				continue
			}
			r.content = inputs[sagaID].decrypt(s, r.content, sagaID)
			inputs[sagaID].request = &r
			inputs[sagaID].requests++
		}
		return rows.Err()
	})
}

func (s *Steps) queueResponses(b *pgx.Batch, ids []pgtype.UUID, inputs map[saga.ID]*requestInput) {
	order := func(x, y pgtype.UUID) int { return bytes.Compare(x.Bytes[:], y.Bytes[:]) }
	b.Queue(inputResponsesSQL, ids, slices.MinFunc(ids, order), slices.MaxFunc(ids, order)).Query(func(rows pgx.Rows) error {
		for rows.Next() {
			var sagaID saga.ID
			var from string
			var r Response
			if err := rows.Scan((*[16]byte)(&sagaID), &from, &r.Status, &r.Body); err != nil {
				return err
			}
			r.Body = inputs[sagaID].decrypt(s, r.Body, sagaID)
			inputs[sagaID].responses[from] = r
		}
		return rows.Err()
	})
}
