package sagastore

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/saga"
)

// namedRequest is what a step's calls tell about the request that has a vendor ID.
type namedRequest struct {
	// accepted is the response that a poll reads, in its stored form.
	accepted Exchange
	// latest is the latest final result that Ebb has seen, or zero. That of a conflict counts, even if it was dismissed.
	latest saga.Outcome
	// stale is set if the step has another request by now.
	stale bool
}

// isKnownSuccess reports whether Ebb believes that the request of step t has succeeded. Only a poll that says otherwise
// is news. Comparing the bodies would not do, because two polls can differ in a timestamp.
func (r namedRequest) isKnownSuccess(t *saga.Step) bool {
	if r.latest != 0 {
		return r.latest == saga.OutcomeSucceeded
	}
	return !r.stale && t.State == saga.Succeeded && !t.CompletedManually // an operator has recorded it without the ID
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
	out := namedRequest{stale: true}
	var found bool
	var owner string     // the ID of the request that the following polls are about
	var pending Exchange // the response to that request, if it was pending

	rows, _ := db.Query(ctx, stepCallsSQL, [16]byte(k.saga), k.dest, k.dir.String()) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&id, &outcome, &queried, &delivered, &x.Status, &x.Header, &x.Body, &x.Err, &isCurrent}, func() error {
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
			out.latest = final
		}
		out.stale = out.stale && !isCurrent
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
	// Content is its latest request.
	Content []byte
	// Succeeded is false if it may have had an effect, but has no result yet. Response is then zero.
	Succeeded bool
	Response  Exchange
	// Replaces is set if its event has also made a successful call to the recheck's destination, as an edit does.
	Replaces bool
}

const otherCallsSQL = `SELECT t.saga_id, t.destination, r.content, t.state = 'SUCCEEDED', coalesce(c.status, 0), c.response_body,
	t.saga_id <> $1 AND t.direction = 'do' AND t.destination <> ALL ($6) AND EXISTS (
		SELECT FROM ebb.steps again
		WHERE again.saga_id = t.saga_id AND again.destination = ANY ($6) AND again.direction = 'do' AND again.state = 'SUCCEEDED')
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
	names := Lineage(Latest(s.catalog.list()), c.Dest)
	// CollectRows returns the error.
	rows, _ := s.pool.Query(ctx, otherCallsSQL, [16]byte(c.Saga), c.Dest, c.Dir.String(), c.Aggregate.Type, c.Aggregate.ID, names)
	calls, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (call OtherCall, err error) {
		err = row.Scan((*[16]byte)(&call.Saga), &call.Dest, &call.Content, &call.Succeeded, &call.Response.Status, &call.Response.Body,
			&call.Replaces)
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
