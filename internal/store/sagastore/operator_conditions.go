package sagastore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
)

// ErrConditionsChosen is returned for a choice that contradicts an earlier one. An order could otherwise get one call under
// the old conditions, and another under the new ones.
var ErrConditionsChosen = errors.New("the choice for this deployment has been made, and cannot be changed")

// ConditionChoice is an operator's choice between the old and the new conditions of a deployment.
type ConditionChoice struct {
	Conditions saga.ConditionChoice `json:"conditions"`
	Who        string               `json:"who"`
	ChosenAt   time.Time            `json:"chosenAt"`
}

// ConditionChoices holds the choices by their deployments' Version.AppliedAt, in Unix microseconds. A deployment is the
// versions that were registered together.
type ConditionChoices map[int64]ConditionChoice

// For returns the choice for the deployment of a version, or the zero value.
func (choices ConditionChoices) For(v *Version) ConditionChoice {
	return choices[v.AppliedAt.UnixMicro()]
}

// ConditionChoices returns all choices.
func (defs *Definitions) ConditionChoices(ctx context.Context) (ConditionChoices, error) {
	return readConditionChoices(ctx, defs.pool)
}

type rowsReader interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

func readConditionChoices(ctx context.Context, db rowsReader) (ConditionChoices, error) {
	choices := ConditionChoices{}
	var appliedAt time.Time
	var choice ConditionChoice
	rows, _ := db.Query(ctx, "SELECT applied_at, conditions, who, chosen_at FROM ebb.condition_choices") // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&appliedAt, &choice.Conditions, &choice.Who, &choice.ChosenAt}, func() error {
		choice.ChosenAt = choice.ChosenAt.UTC()
		choices[appliedAt.UnixMicro()] = choice
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read the choices of conditions: %w", err)
	}
	return choices, nil
}

// ChooseConditions decides which conditions apply to the calls that were waiting when a version of a destination was
// registered. The choice covers every version of that deployment, and the steps that park only later. It releases the
// first steps that have parked already, and Sweep releases the rest. Repeating a choice changes nothing.
//
// The caller must first check that the waiting orders allow the choice; see bulk.CheckConditions.
//
// Errors: ErrUnknownVersion, ErrNoReason, ErrConditionsChosen.
func (o *Operator) ChooseConditions(ctx context.Context, name string, version int, conditions saga.ConditionChoice, by Action) error {
	if err := o.StoreConditionChoice(ctx, name, version, conditions, by); err != nil {
		return err
	}
	if err := o.retestConditions(ctx, 1); err != nil {
		return fmt.Errorf("the choice is stored, and the compensator will release the steps that wait for it: %w", err)
	}
	return nil
}

// StoreConditionChoice is like ChooseConditions, but leaves all parked steps to Sweep. It therefore publishes no event.
func (o *Operator) StoreConditionChoice(ctx context.Context, name string, version int, conditions saga.ConditionChoice, by Action) error {
	v, err := o.definitions.VersionOf(ctx, name, version)
	if err != nil {
		return err
	}
	return pgx.BeginFunc(ctx, o.pool, func(tx pgx.Tx) error { return saveConditionChoice(ctx, tx, v.AppliedAt, conditions, by) })
}

// saveConditionChoice stores the choice for the deployment of a time, and records it in the audit log.
func saveConditionChoice(ctx context.Context, tx pgx.Tx, appliedAt time.Time, conditions saga.ConditionChoice, by Action) error {
	inserted, err := tx.Exec(ctx, `INSERT INTO ebb.condition_choices (applied_at, conditions, who) VALUES ($1, $2, $3)
		ON CONFLICT DO NOTHING`, appliedAt, string(conditions), sanitize(by.Who))
	if err != nil {
		return fmt.Errorf("choose conditions: %w", err)
	}
	var stored ConditionChoice
	var versions []string
	err = tx.QueryRow(ctx, `SELECT conditions, who,
		ARRAY(SELECT name || ' version ' || version FROM ebb.destinations WHERE applied_at = $1 ORDER BY name)
		FROM ebb.condition_choices WHERE applied_at = $1`, appliedAt).Scan(&stored.Conditions, &stored.Who, &versions)
	switch {
	case err != nil:
		return fmt.Errorf("choose conditions: %w", err)
	case stored.Conditions != conditions:
		return fmt.Errorf("%w: %s chose the %s conditions", ErrConditionsChosen, stored.Who, stored.Conditions)
	case inserted.RowsAffected() == 0:
		return nil
	}
	return RecordAction(ctx, tx, "choose "+string(conditions)+" conditions", strings.Join(versions, ", "), by)
}

// awaitsConditionsSQL matches the steps that have parked with a saga.ConditionQuestion.
const awaitsConditionsSQL = `state = 'PARKED' AND reason_code = '` + string(saga.ReasonConditionChanged) + `'`

// endedQuestionsSQL selects the questions that have an answer, or whose destination has another version since. The words of
// reason_arg are the fields of saga.ConditionQuestion.
const endedQuestionsSQL = `WITH questions AS MATERIALIZED (
	SELECT DISTINCT destination, reason_arg FROM ebb.steps WHERE ` + awaitsConditionsSQL + `
)
SELECT destination, reason_arg FROM questions q, string_to_array(reason_arg, ' ') AS fields
WHERE fields[4] <> (SELECT count(*)::text FROM ebb.destinations WHERE name = q.destination OR q.destination = ANY (former_names))
	OR EXISTS (SELECT FROM ebb.destinations d JOIN ebb.condition_choices USING (applied_at)
		WHERE d.name = fields[1] AND d.version::text = fields[2])`

// endedQuestion is a row of endedQuestionsSQL.
type endedQuestion struct{ Destination, CodeArg string }

const askingStepsSQL = `SELECT saga_id FROM ebb.steps WHERE destination = $1 AND reason_arg = $2 AND ` + awaitsConditionsSQL + `
ORDER BY updated_at LIMIT $3`

// retestBatch is how many steps retestConditions restarts in one transaction.
const retestBatch = 256

// retestBatchesPerSweep keeps a large release from delaying the other work of Sweep for long.
const retestBatchesPerSweep = 64

// retestConditions restarts the steps whose questions have ended, in at most maxBatches transactions for each question.
func (o *Operator) retestConditions(ctx context.Context, maxBatches int) error {
	rows, _ := o.pool.Query(ctx, endedQuestionsSQL) // CollectRows returns the error
	questions, err := pgx.CollectRows(rows, pgx.RowToStructByPos[endedQuestion])
	if err != nil {
		return err
	}
	for _, q := range questions {
		for range maxBatches {
			restarted, err := o.retestSteps(ctx, q)
			if err != nil {
				return err
			}
			if restarted == 0 {
				break
			}
		}
	}
	return nil
}

// retestSteps restarts one batch of the steps that ask q.
func (o *Operator) retestSteps(ctx context.Context, q endedQuestion) (restarted int, err error) {
	rows, _ := o.pool.Query(ctx, askingStepsSQL, q.Destination, q.CodeArg, retestBatch) // CollectRows returns the error
	sagas, err := pgx.CollectRows(rows, pgx.RowTo[saga.ID])
	if err != nil {
		return 0, err
	}
	if len(sagas) == 0 {
		return 0, nil
	}
	owners, err := o.views.AggregatesOf(ctx, sagas)
	if err != nil {
		return 0, err
	}
	var needs []loadScope
	for id, k := range owners {
		needs = append(needs, scopeForSaga(k, id))
	}
	err = o.transactAndNotify(ctx, "operate", needs, func(u *unitOfWork) error {
		restarted = 0
		for _, id := range sagas {
			l := u.aggs[owners[id]]
			if l == nil || l.err != nil {
				continue
			}
			isRestarted := l.agg.RetestConditions(u.env, id, q.Destination)
			if isRestarted {
				restarted++
			}
		}
		return nil
	})
	return restarted, err
}
