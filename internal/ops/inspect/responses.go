package inspect

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// StepResult identifies a result of a do step.
type StepResult struct {
	Saga        saga.ID
	Destination string
	// State is SUCCEEDED, REJECTED, PENDING or Undone.
	State string
}

// Undone is the StepResult.State of a step whose effect has been undone. Its response is that of the undo.
const Undone = "UNDONE"

// StepResponse is the masked response that gave a do step a result.
type StepResponse struct {
	sagastore.Response
	// Withheld is the reason Body is omitted, or nil. It wraps a *keyring.KeyError if the process lacks the key.
	Withheld error
}

// OFFSET 0 forces one lookup per saga. With a plain join, a plan made for small tables reads every step, and then probes the
// calls of all the sagas for each.
const stepResponsesSQL = `SELECT DISTINCT ON (c.saga_id, c.destination, c.direction, c.outcome) c.saga_id, c.destination,
	CASE c.direction WHEN 'undo' THEN '` + Undone + `' ELSE c.outcome END, t.spec_version, c.status, c.response_body,
	ARRAY(SELECT r.content FROM ebb.requests r
		WHERE r.saga_id = c.saga_id AND r.destination = c.destination AND r.direction IN ('do', c.direction))
FROM unnest($1::uuid[]) AS s (id)
CROSS JOIN LATERAL (SELECT * FROM ebb.steps WHERE saga_id = s.id AND (direction = 'do' OR state = 'SUCCEEDED') OFFSET 0) AS t
CROSS JOIN LATERAL (SELECT * FROM ebb.calls WHERE (saga_id, destination, direction) = (t.saga_id, t.destination, t.direction) OFFSET 0) AS c
WHERE (c.settled OR c.direction = 'do' AND c.outcome IN ('REJECTED', 'PENDING') AND NOT c.fenced)
	AND (c.epoch >= t.since_epoch OR t.state <> 'SUCCEEDED') -- a redo or its undo may have been resolved without a response
ORDER BY c.saga_id, c.destination, c.direction, c.outcome, c.epoch DESC, c.recorded_at DESC`

// storedResponse is a row of stepResponsesSQL.
type storedResponse struct {
	Saga        [16]byte
	Destination string
	State       string
	Version     int
	Status      int
	Body        []byte
	Requests    [][]byte
}

func (r storedResponse) exchange(store *sagastore.Store) *exchange {
	x := &exchange{owner: endpoint.Owner{Saga: r.Saga, Destination: r.Destination}}
	for _, request := range r.Requests {
		x.otherRequests = append(x.otherRequests, x.decrypt(store, request))
	}
	x.responseBodies = []body{{content: x.decrypt(store, r.Body)}}
	return x
}

// StepResponses returns the latest success, rejection and pending response of each do step of the sagas, and the
// success of its undo. Unlike in Details, bodies are not truncated.
func StepResponses(ctx context.Context, db Database, store *sagastore.Store, ids []saga.ID) (map[StepResult]StepResponse, error) {
	rows, _ := db.Query(ctx, stepResponsesSQL, ids) // CollectRows returns the error
	list, err := pgx.CollectRows(rows, pgx.RowToStructByPos[storedResponse])
	if err != nil {
		return nil, fmt.Errorf("read responses: %w", err)
	}
	m, err := loadMasks(ctx, store.Definitions)
	if err != nil {
		return nil, err
	}
	stored := map[StepResult]storedResponse{}
	for _, c := range list {
		stored[StepResult{c.Saga, c.Destination, c.State}] = c
	}
	out := map[StepResult]StepResponse{}
	for key, c := range stored {
		pinned, err := store.Definitions.VersionOf(ctx, c.Destination, c.Version)
		if err != nil {
			return nil, err
		}
		x := c.exchange(store)
		if do, ok := stored[StepResult{c.Saga, c.Destination, saga.Succeeded.String()}]; ok && c.State == Undone {
			x.forward = do.exchange(store)
		}
		r := StepResponse{Response: sagastore.Response{Status: c.Status}}
		if _, err := m.apply(x, pinned, m.latest[c.Destination]); err != nil {
			r.Withheld = err
		} else {
			r.Body = x.responseBodies[0].content
		}
		out[key] = r
	}
	return out, nil
}
