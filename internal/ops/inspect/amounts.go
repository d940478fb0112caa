package inspect

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// wholeAmountsSQL selects those of the calls, given as sagas $1 and destinations $2, whose effect label applies to the
// whole amount of their event. $3 maps destinations to their effect labels. The amount is not certain if:
//
//   - a later event of the same lifecycle has caused a call, which may have been a partial refund or an additional charge;
//   - another destination with the same label takes part, as when a gift card pays a share; or
//   - a later step has taken over the amount, as a capture does from an authorization.
const wholeAmountsSQL = `SELECT s.id, c.destination, coalesce(e.amount::text, ''), coalesce(e.currency, '')
FROM unnest($1::uuid[], $2::text[]) AS c (saga_id, destination)
JOIN ebb.sagas s ON s.id = c.saga_id JOIN ebb.events e ON e.id = s.id
LEFT JOIN ebb.steps own ON (own.saga_id, own.destination, own.direction) = (s.id, c.destination, 'do')
WHERE s.kind = 'create' AND NOT EXISTS (
	SELECT FROM ebb.sagas o JOIN ebb.steps t ON t.saga_id = o.id
	WHERE ` + sameAggregate + ` AND o.aggregate_version > s.aggregate_version
		AND (t.state IN ('SUCCEEDED', 'CALLING') OR t.doubt <> '' OR t.effect_remains)
		AND NOT EXISTS (SELECT FROM ebb.sagas n WHERE (n.aggregate_type, n.aggregate_id) = (s.aggregate_type, s.aggregate_id)
			AND n.kind = 'create' AND n.aggregate_version > s.aggregate_version AND n.aggregate_version <= o.aggregate_version)
) AND NOT EXISTS (
	SELECT FROM ebb.steps t
	WHERE t.saga_id = s.id AND t.direction = 'do' AND t.destination <> c.destination AND $3::jsonb ->> t.destination <> '' AND (
		$3::jsonb ->> t.destination = $3::jsonb ->> c.destination
			AND (t.state <> 'SKIPPED' OR t.effect_remains)
		OR own.seq > 0 AND t.seq > own.seq))`

// wholeAmounts returns the formatted amounts of the calls that wholeAmountsSQL selects. An unknown amount is "".
func wholeAmounts(ctx context.Context, db Database, labels map[string]wording.Labels, calls []Call) (map[Call]string, error) {
	if len(calls) == 0 {
		return nil, nil
	}
	var sagas []saga.ID
	var destinations []string
	for _, c := range calls {
		sagas = append(sagas, c.Saga)
		destinations = append(destinations, c.Destination)
	}
	effects := map[string]string{}
	for name, l := range labels {
		effects[name] = l.Effect
	}
	amounts := map[Call]string{}
	var c Call
	var amount, currency string
	rows, _ := db.Query(ctx, wholeAmountsSQL, sagas, destinations, effects) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&c.Saga, &c.Destination, &amount, &currency}, func() error {
		amounts[c] = ""
		if amount != "" {
			amounts[c] = wording.Money(amount, currency)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read amounts: %w", err)
	}
	return amounts, nil
}

// MovesWholeAmounts reports whether the destination's calls in all of the sagas move the amounts of their
// events, by the same rule as a headline.
func MovesWholeAmounts(ctx context.Context, db Database, sagas []saga.ID, destination string, labels map[string]wording.Labels,
) (bool, error) {
	var calls []Call
	for _, id := range distinct(slices.Clone(sagas)) {
		calls = append(calls, Call{id, destination})
	}
	amounts, err := wholeAmounts(ctx, db, labels, calls)
	if err != nil {
		return false, err
	}
	return len(amounts) == len(calls), nil
}

// setAmounts sets StepView.Amount.
func setAmounts(ctx context.Context, db Database, labels map[string]wording.Labels, sagas []sagastore.SagaView) error {
	var calls []Call
	for _, v := range sagas {
		for _, t := range v.Steps {
			if labels[t.Dest].Effect != "" && explain.IsInEffect(t, v) {
				calls = append(calls, Call{v.ID, t.Dest})
			}
		}
	}
	amounts, err := wholeAmounts(ctx, db, labels, calls)
	if err != nil {
		return err
	}
	for _, v := range sagas {
		for i, t := range v.Steps {
			if t.Dir == saga.Do {
				v.Steps[i].Amount = amounts[Call{v.ID, t.Dest}]
			}
		}
	}
	return nil
}
