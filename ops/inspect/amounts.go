package inspect

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// amountsSQL returns the amounts of the given creates, unless they may have changed.
const amountsSQL = `SELECT s.id::text, e.amount::text, e.currency FROM ebb.sagas s JOIN ebb.events e USING (id)
WHERE s.id = ANY ($1::text[]::uuid[]) AND e.amount IS NOT NULL AND ` + amountUnchangedSQL

// amountUnchangedSQL is false if an event after the create s has caused a call, which may have been a partial refund
// or an additional charge.
const amountUnchangedSQL = `NOT EXISTS (
	SELECT FROM ebb.sagas o JOIN ebb.steps t ON t.saga_id = o.id
	WHERE ` + sameAggregate + ` AND o.aggregate_version > s.aggregate_version
		AND (t.state IN ('SUCCEEDED', 'CALLING') OR t.in_doubt OR t.reason_code = '` + string(saga.ReasonEffectRemains) + `'))`

// MovesWholeAmounts reports whether the destination's calls in all of the sagas move the amounts of their
// events, by the same rules as a headline.
func MovesWholeAmounts(ctx context.Context, db Database, sagas [][16]byte, destination string, labels map[string]wording.Labels,
) (bool, error) {
	sharing := []string{}
	for name, l := range labels {
		if name != destination && l.Effect == labels[destination].Effect {
			sharing = append(sharing, name)
		}
	}
	// CollectExactlyOneRow returns the error
	rows, _ := db.Query(ctx, `SELECT coalesce(bool_and(s.kind = 'create' AND `+amountUnchangedSQL+` AND NOT EXISTS (
		SELECT FROM ebb.steps t WHERE t.saga_id = s.id AND t.direction = 'do' AND t.destination = ANY ($2)
			AND (t.state <> 'SKIPPED' OR t.reason_code = '`+string(saga.ReasonEffectRemains)+`'))), false)
	FROM ebb.sagas s WHERE s.id = ANY ($1::uuid[])`, sagas, sharing)
	whole, err := pgx.CollectExactlyOneRow(rows, pgx.RowTo[bool])
	if err != nil {
		return false, fmt.Errorf("read amounts: %w", err)
	}
	return whole, nil
}

// setAmounts sets StepView.Amount.
func setAmounts(ctx context.Context, db Database, labels map[string]wording.Labels, sagas []sagastore.SagaView) error {
	var ids []string
	for _, v := range sagas {
		if slices.ContainsFunc(v.Steps, func(t sagastore.StepView) bool { return holdsAmount(v, t, labels) }) {
			ids = append(ids, v.ID)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	amounts := map[string]string{}
	var id, amount, currency string
	rows, _ := db.Query(ctx, amountsSQL, ids) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&id, &amount, &currency}, func() error {
		amounts[id] = wording.Money(amount, currency)
		return nil
	})
	if err != nil {
		return fmt.Errorf("read amounts: %w", err)
	}
	for _, v := range sagas {
		for i, t := range v.Steps {
			if holdsAmount(v, t, labels) {
				v.Steps[i].Amount = amounts[v.ID]
			}
		}
	}
	return nil
}

// holdsAmount reports whether the effect label of step t applies to the whole amount of its saga. It does not if
// another destination with the same label was called, as when a gift card pays a part. Nor does it once a later
// step has taken over the amount, as a capture does from an authorization.
func holdsAmount(v sagastore.SagaView, t sagastore.StepView, labels map[string]wording.Labels) bool {
	effect := labels[t.Destination].Effect
	if v.Kind != saga.Create.String() || effect == "" || !isInEffect(t, v.Steps) {
		return false
	}
	return !slices.ContainsFunc(v.Steps, func(other sagastore.StepView) bool {
		otherEffect := labels[other.Destination].Effect
		if isUndo(other) || other.Destination == t.Destination || otherEffect == "" {
			return false
		}
		skipped := other.State == saga.Skipped.String() && !other.EffectRemains
		return otherEffect == effect && !skipped || other.Seq > t.Seq
	})
}
