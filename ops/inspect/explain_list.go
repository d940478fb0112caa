package inspect

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/store/sagastore"
)

// headlineSagasSQL selects the few sagas on which the headlines of the given aggregates depend. The rest of a
// long history is read only if one of them is unfinished.
const headlineSagasSQL = `SELECT o.id FROM unnest($1::text[], $2::text[]) AS s (aggregate_type, aggregate_id) CROSS JOIN LATERAL (
	(` + ownSagasSQL + ` AND ` + sagastore.UnfinishedSQL + `
		ORDER BY o.attention = '', o.aggregate_version LIMIT 5)
	UNION (` + ownSagasSQL + ` AND o.kind = 'create' ORDER BY o.aggregate_version DESC LIMIT 1)
	UNION (` + ownSagasSQL + ` AND o.kind NOT IN ('repeat', 'extra_create') ORDER BY o.aggregate_version DESC LIMIT 1)
	UNION (` + ownSagasSQL + ` AND ` + sagastore.FailedChangeSQL + ` ORDER BY o.aggregate_version DESC LIMIT 1)
	UNION (` + ownSagasSQL + ` AND EXISTS (SELECT FROM ` + remainingSteps + ` AND t.saga_id = o.id) ORDER BY o.aggregate_version LIMIT 1)
) AS o ORDER BY o.aggregate_version, o.id`

const ownSagasSQL = "SELECT o.id, o.aggregate_version FROM ebb.sagas o WHERE " + sameAggregate

// ExplainList sets the headlines and steps of aggregates that List returned.
func ExplainList(ctx context.Context, cfg StatusConfig, list []Summary) error {
	var types, keys []string
	for _, s := range list {
		types = append(types, s.Aggregate)
		keys = append(keys, s.ID)
	}
	rows, _ := cfg.Pool.Query(ctx, headlineSagasSQL, types, keys) // CollectRows returns the error
	ids, err := pgx.CollectRows(rows, pgx.RowTo[saga.ID])
	if err != nil {
		return fmt.Errorf("select sagas to explain: %w", err)
	}
	sagas, err := explained(ctx, cfg, ids)
	if err != nil {
		return err
	}
	byKey := map[sagastore.Key][]sagastore.SagaView{}
	for _, v := range sagas {
		byKey[v.Key()] = append(byKey[v.Key()], v)
	}
	for i := range list {
		s := &list[i]
		own := byKey[s.Key()]
		if len(own) == 0 { // retention has deleted it
			continue
		}
		s.Headline = OrderHeadline(own)
		s.Steps = DecidingSaga(own).Steps
	}
	return nil
}
