package inspect

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Details adds attempts, with masked requests and responses, to the sagas' steps. If brief is set,
// it omits the requests and responses that do not explain a failure.
func Details(ctx context.Context, db Database, store *sagastore.Store, brief bool, sagas []sagastore.SagaView) error {
	ids := make([]saga.ID, len(sagas))
	for i, v := range sagas {
		ids[i] = v.ID
	}
	stored, err := exchanges(ctx, db, store, ids)
	if err != nil {
		return err
	}
	masked, err := loadMasks(ctx, store.Definitions)
	if err != nil {
		return err
	}
	for _, v := range sagas {
		for i := range v.Steps {
			t := &v.Steps[i]
			version, err := store.Definitions.VersionOf(ctx, t.Dest, t.SpecVersion)
			t.StepDetails = masked.show(stored[stepKey{v.ID, t.Dest, t.Dir.String()}], t.Dest, version)
			if err == nil {
				t.MaxAttempts = version.Rules.MaxAttempts
			}
			if brief {
				shorten(t.StepDetails)
			}
		}
	}
	return nil
}

// exchange holds the stored request and attempts of a step.
type exchange struct {
	owner          endpoint.Owner
	request        body
	otherRequests  [][]byte // of a step that was redone or resent
	attempts       []sagastore.AttemptView
	responseBodies []body    // one per attempt
	forward        *exchange // for an undo, a copy of the forward step
	err            error     // why a body cannot be decrypted; nothing is shown if it is set
}

// decrypt returns the plaintext of one of the step's stored bodies, and records a failure in x.err.
func (x *exchange) decrypt(store *sagastore.Store, stored []byte) []byte {
	content, err := store.Keys.DecryptBody(stored, x.owner.Saga)
	if err != nil {
		x.err = err
	}
	return content
}

// body is a stored request or response body. If it is too large to show, only size is set.
type body struct {
	content []byte
	size    int
}

type stepKey struct {
	saga      saga.ID
	dest, dir string
}

// attemptRow is a row of attemptsSQL.
type attemptRow struct {
	sagastore.AttemptView
	Saga                   [16]byte
	Destination, Direction string
	Body                   []byte
	BodySize               int
}

const attemptsSQL = `SELECT saga_id AS saga, destination, direction, epoch, attempt, outcome, status, sent, fenced, settled,
	delivered, queried, error, worker, duration_us AS micros,
	recorded_at - duration_us * interval '1 microsecond' AS started_at, -- database time, like all other timestamps
	CASE WHEN nth <= $2 AND length(response_body) <= $3 THEN response_body END AS body,
	CASE WHEN nth <= $2 THEN coalesce(length(response_body), 0) ELSE 0 END AS body_size
FROM (
	SELECT *, row_number() OVER (PARTITION BY saga_id, destination, direction ORDER BY epoch DESC, recorded_at DESC) AS nth
	FROM ebb.calls WHERE saga_id = ANY ($1::uuid[])
) c ORDER BY saga_id, destination, direction, epoch, recorded_at`

// requestsSQL puts last the request that a step's latest attempt has sent. That is the newest one, except after a redo: the
// new call then has an undo request of its own, but the undo step still describes the undo of the old call.
const requestsSQL = `SELECT saga_id, destination, direction, CASE WHEN length(content) <= $2 THEN content END, length(content)
FROM ebb.requests r WHERE saga_id = ANY ($1::uuid[])
ORDER BY direction = 'undo' AND EXISTS (
	SELECT FROM ebb.steps undo JOIN ebb.steps forward USING (saga_id, destination)
	WHERE (saga_id, destination, undo.direction, forward.direction) = (r.saga_id, r.destination, 'undo', 'do')
		AND undo.state = 'SUCCEEDED' AND undo.seq <> forward.seq AND r.since_epoch >= forward.since_epoch
) DESC, since_epoch, spec_version, renewed_epoch`

// exchanges reads the sagas' requests and responses, with attempts in claim order.
func exchanges(ctx context.Context, db Database, store *sagastore.Store, ids []saga.ID) (map[stepKey]*exchange, error) {
	out := map[stepKey]*exchange{}
	exchangeOf := func(key stepKey) *exchange {
		if out[key] == nil {
			out[key] = &exchange{owner: endpoint.Owner{Saga: key.saga, Destination: key.dest}}
		}
		return out[key]
	}
	rows, _ := db.Query(ctx, attemptsSQL, ids, maxResponses, maxBodySize) // CollectRows returns the error
	attempts, err := pgx.CollectRows(rows, pgx.RowToStructByNameLax[attemptRow])
	if err != nil {
		return nil, fmt.Errorf("read attempts: %w", err)
	}
	for _, a := range attempts {
		a.StartedAt = a.StartedAt.UTC()
		x := exchangeOf(stepKey{a.Saga, a.Destination, a.Direction})
		x.attempts = append(x.attempts, a.AttemptView)
		x.responseBodies = append(x.responseBodies, body{content: x.decrypt(store, a.Body), size: a.BodySize})
	}
	var step stepKey
	var request body
	rows, _ = db.Query(ctx, requestsSQL, ids, maxBodySize) // ForEachRow returns the error
	_, err = pgx.ForEachRow(rows, []any{(*[16]byte)(&step.saga), &step.dest, &step.dir, &request.content, &request.size}, func() error {
		x := exchangeOf(step)
		if x.request.content != nil {
			x.otherRequests = append(x.otherRequests, x.request.content)
		}
		x.request = body{content: x.decrypt(store, request.content), size: request.size}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read requests: %w", err)
	}
	for key, x := range out {
		if do := out[stepKey{key.saga, key.dest, saga.Do.String()}]; do != nil && do != x {
			x.forward = &exchange{
				owner: do.owner, request: do.request, otherRequests: do.otherRequests,
				responseBodies: slices.Clone(do.responseBodies), err: do.err,
			}
		}
	}
	return out, nil
}

// maxBriefResponse is the length to which shorten truncates a failure response.
const maxBriefResponse = 500

// shorten removes the request and successful responses, and truncates all other responses.
func shorten(d *sagastore.StepDetails) {
	d.Request = nil
	for i := range d.Attempts {
		a := &d.Attempts[i]
		a.Response = truncate(a.Response, maxBriefResponse)
		if a.Outcome == saga.OutcomeSucceeded.String() && !a.Conflict() {
			a.Response = ""
		}
	}
}
