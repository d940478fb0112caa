package bulk

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/ops/export"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// recognizedKeys is the number of a step's successive idempotency keys that are recognized in an export, besides its current one.
const recognizedKeys = 3

// callIdentitySQL selects the ID under which a step's event was published, whether its aggregate may have made
// another call to the same destination in the same direction, and [export.Call.SentAt]. The step's sent_until
// would not do for that, because it is the end of a lease or of a lost period, which may be in the future.
const callIdentitySQL = `SELECT coalesce(e.published_id, ''), EXISTS (
	SELECT FROM ebb.sagas o JOIN ebb.steps t ON t.saga_id = o.id
	WHERE o.aggregate_type = e.aggregate_type AND o.aggregate_id = e.aggregate_id AND o.id <> e.id
		AND t.destination = ANY ($2) AND t.direction = $3 AND (t.first_sent_at IS NOT NULL OR t.state IN ('SUCCEEDED', 'REJECTED'))
), greatest(e.created_at, (
	SELECT max(started_at + duration_us * interval '1 microsecond') FROM ebb.calls
	WHERE saga_id = $1 AND destination = ANY ($2) AND direction = $3 AND (sent OR outcome = 'UNKNOWN') AND NOT queried AND NOT delivered
)) FROM ebb.events e WHERE e.id = $1`

// identifyCall returns the references by which an export may name a step's call.
func (p *planner) identifyCall(ctx context.Context, step sagastore.OpenStep) (export.Call, error) {
	secret, err := p.cfg.Store.Keys.KeySecret(ctx)
	if err != nil {
		return export.Call{}, err
	}
	var publishedID string
	var hasOtherCalls bool
	var sentAt time.Time
	row := p.cfg.Pool.QueryRow(ctx, callIdentitySQL, [16]byte(step.Saga), sagastore.Lineage(p.latest, step.Dest), step.Dir.String())
	if err := row.Scan(&publishedID, &hasOtherCalls, &sentAt); err != nil {
		return export.Call{}, fmt.Errorf("identify the call of saga %s: %w", step.Saga, err)
	}
	aggregateIDs := []string{step.Aggregate.ID, step.Aggregate.String()}
	eventIDs := []string{step.Saga.String()}
	if _, err := uuid.Parse(publishedID); err == nil { // a number could also be the ID of another order
		eventIDs = append(eventIDs, publishedID)
	}
	call := export.Call{Key: step.Key, Undo: step.Dir == saga.Undo, SentAt: sentAt}
	hasEarlierRequest := step.Key != secret.Key(step.Saga, step.Dest, step.Dir, 1)
	switch {
	case hasEarlierRequest:
		call.SharedIDs = slices.Concat(eventIDs, aggregateIDs)
	case hasOtherCalls:
		call.IDs = eventIDs
		call.SharedIDs = aggregateIDs
	default:
		call.IDs = slices.Concat(eventIDs, aggregateIDs)
	}
	for n := 1; n <= recognizedKeys; n++ {
		call.SharedIDs = append(call.SharedIDs, secret.Key(step.Saga, step.Dest, step.Dir, n))
	}
	if !call.Undo { // the row of a refund shows that there was a charge
		call.SharedIDs = append(call.SharedIDs, step.UndoKey)
	}
	return call, nil
}

// knownReferencesSQL selects those of the references $2 that name an aggregate of type $1, and those of $3 whose saga in $4 exists.
const knownReferencesSQL = `SELECT ref FROM unnest($2::text[]) AS ref WHERE EXISTS (SELECT FROM ebb.sagas WHERE aggregate_type = $1
	AND aggregate_id = CASE WHEN starts_with(ref, $1 || '/') THEN substr(ref, length($1) + 2) ELSE ref END)
UNION ALL SELECT ref FROM unnest($3::text[], $4::uuid[]) AS r (ref, id) JOIN ebb.sagas USING (id)`

// knownReferences returns the references of the export that name an aggregate, an event or a call to dest.
func (p *planner) knownReferences(ctx context.Context, dest string) (map[string]bool, error) {
	secret, err := p.cfg.Store.Keys.KeySecret(ctx)
	if err != nil {
		return nil, err
	}
	source := p.latest[dest].Aggregate
	references := p.export.References()
	var uuids []string
	var sagas [][16]byte // each is a saga that the same element of uuids may name
	for _, reference := range references {
		parsed, err := uuid.Parse(reference)
		if err != nil {
			continue
		}
		id := saga.ID(parsed)
		candidates := [][16]byte{id, inbox.EventID(p.cfg.Namespace, source, reference)}
		for n := 1; n <= recognizedKeys; n++ {
			candidates = append(candidates, secret.SagaID(id, dest, saga.Do, n), secret.SagaID(id, dest, saga.Undo, n))
		}
		sagas = append(sagas, candidates...)
		uuids = append(uuids, slices.Repeat([]string{reference}, len(candidates))...)
	}
	known := map[string]bool{}
	var reference string
	rows, _ := p.cfg.Pool.Query(ctx, knownReferencesSQL, source, references, uuids, sagas) // ForEachRow returns the error
	_, err = pgx.ForEachRow(rows, []any{&reference}, func() error {
		known[reference] = true
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("look up the references of the export: %w", err)
	}
	return known, nil
}
