package sagastore

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/saga"
)

// namedRequest is the request of a step that has a vendor ID.
type namedRequest struct {
	saga.NamedRequest
	// accepted is the response that a poll reads, in its stored form.
	accepted Exchange
}

// stepCallsSQL omits the calls that neither identify a request nor end one. The last column is set for the calls of the
// step's current request.
const stepCallsSQL = `SELECT coalesce(vendor_id, ''), outcome, queried, delivered, status, response_header, response_body, error,
	NOT fenced AND epoch >= (SELECT greatest(sent_epoch, since_epoch) FROM ebb.steps WHERE ` + ofStep + `)
FROM ebb.calls WHERE ` + ofStep + ` AND (delivered OR NOT fenced) AND outcome <> 'ABORT'
	AND (NOT queried OR vendor_id IS NOT NULL OR outcome IN ('SUCCEEDED', 'REJECTED'))
ORDER BY recorded_at, epoch`

func loadNamedRequest(ctx context.Context, db pgsession.Database, k stepKey, vendorID string) (namedRequest, error) {
	var (
		id, outcome                   string
		queried, delivered, isCurrent bool
		x                             Exchange
	)
	out := namedRequest{NamedRequest: saga.NamedRequest{Stale: true}}
	var found bool
	var owner string     // the ID of the request that the following polls are about
	var pending Exchange // the response to that request, if it was pending

	rows, _ := db.Query(ctx, stepCallsSQL, [16]byte(k.saga), k.dest, k.dir.String()) // ForEachRow returns the error
	columns := []any{&id, &outcome, &queried, &delivered, &x.Status, &x.Header, &x.Body, &x.Err, &isCurrent}
	_, err := pgx.ForEachRow(rows, columns, func() error {
		switch {
		case delivered:
		case queried && id == "":
			id = owner
		case queried:
			owner = id
		case outcome == saga.OutcomePending.String():
			owner = id
			pending = x
		default:
			owner = id
			pending = Exchange{}
		}
		if id != vendorID {
			return nil
		}
		if !found {
			found = true
			out.accepted = x
			if queried && pending.Status != 0 { // only the result of a job had the ID
				out.accepted = pending
			}
		}
		if final := reportedOutcome(outcome); final != 0 {
			out.Latest = final
		}
		out.Stale = out.Stale && !isCurrent
		return nil
	})
	if err != nil {
		return out, fmt.Errorf("load calls: %w", err)
	}
	return out, nil
}

// OtherCall is a call or an undo of the aggregate that a recheck is about.
type OtherCall struct {
	Saga saga.ID
	Dest string
	Dir  saga.Direction
	// Content is its latest request.
	Content []byte
	// Succeeded is false if it may have had an effect, but has no result yet. Response is then zero.
	Succeeded bool
	Response  Exchange
}

const otherCallsSQL = `SELECT t.saga_id, t.destination, t.direction, r.content, t.state = 'SUCCEEDED',
	coalesce(c.status, 0), c.response_body
FROM ebb.sagas s JOIN ebb.steps t ON t.saga_id = s.id
CROSS JOIN LATERAL (
	SELECT content FROM ebb.requests WHERE (saga_id, destination, direction) = (t.saga_id, t.destination, t.direction)
	ORDER BY since_epoch DESC, spec_version DESC, renewed_epoch DESC LIMIT 1
) r
LEFT JOIN LATERAL (
	SELECT status, response_body FROM ebb.calls
	WHERE (saga_id, destination, direction) = (t.saga_id, t.destination, t.direction) AND settled AND t.state = 'SUCCEEDED'
	ORDER BY epoch DESC LIMIT 1
) c ON true
WHERE s.aggregate_type = $4 AND s.aggregate_id = $5 AND (t.saga_id, t.destination, t.direction) <> ($1, $2, $3)
	AND (t.state IN ('SUCCEEDED', 'CALLING') OR t.doubt <> '')`

// OtherCalls returns the other calls and undos of the aggregate of c that have had an effect, or may have.
func (s *Steps) OtherCalls(ctx context.Context, c Claimed) ([]OtherCall, error) {
	// CollectRows returns the error.
	rows, _ := s.pool.Query(ctx, otherCallsSQL, [16]byte(c.Saga), c.Dest, c.Dir.String(), c.Aggregate.Type, c.Aggregate.ID)
	calls, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (call OtherCall, err error) {
		var dir string
		err = row.Scan((*[16]byte)(&call.Saga), &call.Dest, &dir, &call.Content, &call.Succeeded, &call.Response.Status, &call.Response.Body)
		if err != nil {
			return call, err
		}
		call.Dir, err = saga.ParseDirection(dir)
		if err != nil {
			return call, err
		}
		call.Content, err = s.keys.DecryptBody(call.Content, call.Saga)
		if err != nil {
			return call, err
		}
		call.Response, err = s.keys.decryptExchange(call.Response, call.Saga)
		return call, err
	})
	if err != nil {
		return nil, fmt.Errorf("load the aggregate's calls: %w", err)
	}
	return calls, nil
}
