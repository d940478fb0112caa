package inspect

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// headlineSagasSQL selects a few sagas of each given aggregate that have the same status as all of them, so that a
// list does not read long histories. It divides the sagas by everything on which the status and the headline depend,
// and takes the first and the last of each class.
const headlineSagasSQL = `SELECT id FROM unnest($1::text[], $2::text[]) AS s (aggregate_type, aggregate_id) CROSS JOIN LATERAL (
	SELECT id, aggregate_version, kind, lag(id) OVER class IS NULL OR lead(id) OVER class IS NULL AS is_first_or_last
	FROM ebb.sagas u WHERE u.aggregate_type = s.aggregate_type AND u.aggregate_id = s.aggregate_id
	WINDOW class AS (
		PARTITION BY kind, event_type, state, attention <> '', reopened, lacks_call, ` + sagastore.CompensatedChangeSQL + `,
			` + waitingSaga + `, ` + sagaWithRemainingEffect + `, ` + sagaWithEffectWithoutCreate + `
		ORDER BY ` + sagastore.SagaOrderSQL + `)
) AS o WHERE is_first_or_last ORDER BY ` + sagastore.SagaOrderSQL

// ExplainList sets the headlines and steps of aggregates that List returned.
func ExplainList(ctx context.Context, cfg StatusConfig, list []Summary) error {
	var types, keys []string
	var aggregates []sagastore.Key
	for _, s := range list {
		types = append(types, s.Aggregate)
		keys = append(keys, s.ID)
		aggregates = append(aggregates, s.Key())
	}
	undelivered, err := findUndelivered(ctx, cfg, aggregates)
	if err != nil {
		return err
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
		s.Headline = explain.OrderHeadline(own)
		s.Steps = explain.DecidingSaga(own).Steps
		event, exists := undelivered[s.Key()]
		switch {
		case !exists:
		case s.Status == wording.NeedsAction:
			s.Headline.Effect = strings.TrimPrefix(s.Headline.Effect+". ", ". ") + event.headline().Detail
		default:
			s.Headline = event.headline()
		}
	}
	return nil
}
