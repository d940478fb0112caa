package sagastore

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
)

// WaitingCalls counts the unsent calls of a destination that were planned before one of its versions.
type WaitingCalls struct {
	// Unsent counts those that Ebb has yet to send or skip. Parked counts the ones among them that wait for the choice of
	// conditions for that version's deployment.
	Unsent int64 `json:"unsent"`
	Parked int64 `json:"parked"`
}

// plannedBeforeSQL selects the unfinished calls t that were planned before version $2 of destination $1, whose former
// names are $3.
const plannedBeforeSQL = ` FROM ebb.sagas s JOIN ebb.steps t ON t.saga_id = s.id
WHERE (s.state = 'RUNNING' OR s.reopened) AND t.direction = 'do'
	AND t.state IN ('EXPECTED', 'WAITING', 'READY', 'CALLING', 'RESOLVING', 'PARKED')
	AND (t.destination = ANY ($3) OR t.destination = $1 AND coalesce(nullif(t.condition_version, 0), t.spec_version) < $2::int)`

const waitingCallsSQL = `SELECT count(*), count(*) FILTER (WHERE t.reason_code = '` + string(saga.ReasonConditionChanged) + `'
	AND starts_with(t.reason_arg, $1 || ' ' || $2::int || ' '))` + plannedBeforeSQL + `
	AND t.state NOT IN ('CALLING', 'RESOLVING') AND t.doubt IN ('', 'history')`

// CallsWaitingBefore counts the calls to which the choice of conditions for the deployment of v may apply. It omits the
// events that Ebb has not read yet.
func (vs *Views) CallsWaitingBefore(ctx context.Context, v *Version) (WaitingCalls, error) {
	var calls WaitingCalls
	if err := vs.pool.QueryRow(ctx, waitingCallsSQL, v.Name, v.Version, v.FormerNames).Scan(&calls.Unsent, &calls.Parked); err != nil {
		return calls, fmt.Errorf("count the waiting calls of %s: %w", v.Name, err)
	}
	return calls, nil
}

// AggregatesWaitingBefore returns the aggregates that have an unfinished call which was planned before v, oldest first.
func (vs *Views) AggregatesWaitingBefore(ctx context.Context, v *Version) ([]Key, error) {
	const sql = "SELECT s.aggregate_type, s.aggregate_id" + plannedBeforeSQL + " GROUP BY 1, 2 ORDER BY min(s.created_at), 1, 2"
	rows, _ := vs.pool.Query(ctx, sql, v.Name, v.Version, v.FormerNames) // CollectRows returns the error
	keys, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Key])
	if err != nil {
		return nil, fmt.Errorf("find the waiting calls of %s: %w", v.Name, err)
	}
	return keys, nil
}

// TestedCall is an unfinished call, with what the versions of its destination say about it now.
type TestedCall struct {
	Saga    *saga.Saga
	Step    *saga.Step
	History saga.ConditionHistory
}

// TestedAggregate is a snapshot of a whole aggregate, with its calls for which saga.Saga.AwaitsConditions is true.
type TestedAggregate struct {
	*saga.Aggregate
	Env   saga.Env
	Calls []TestedCall
}

// TestConditions tests the conditions of the aggregates' unfinished calls, as a claim would. It changes nothing.
func (vs *Views) TestConditions(ctx context.Context, keys []Key, test TestConditionsFunc) ([]TestedAggregate, error) {
	if _, err := vs.keys.KeySecret(ctx); err != nil { // a condition can read the idempotency key
		return nil, err
	}
	needs := make([]loadScope, len(keys))
	for i, k := range keys {
		needs[i] = loadScope{key: k, from: wholeHistory}
	}
	var tested []TestedAggregate
	err := vs.readSnapshot(ctx, needs, func(u *unitOfWork) error {
		inputs, err := u.loadInputsOfUnfinished(ctx)
		if err != nil {
			return err
		}
		for _, k := range keys {
			calls, err := u.testUnfinishedCalls(ctx, k, inputs, test)
			if err != nil {
				return err
			}
			tested = append(tested, TestedAggregate{u.aggs[k].agg, u.detachedEnv(), calls})
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("test the conditions of waiting calls: %w", err)
	}
	return tested, nil
}

// loadInputsOfUnfinished returns the events and the responses of the loaded sagas that have an unfinished call.
func (u *unitOfWork) loadInputsOfUnfinished(ctx context.Context) (map[saga.ID]*requestInput, error) {
	inputs := map[saga.ID]*requestInput{}
	var ids []saga.ID
	for _, l := range u.aggs {
		for _, s := range l.agg.Sagas {
			if slices.ContainsFunc(s.Steps, s.AwaitsConditions) {
				inputs[s.ID] = &requestInput{responses: map[string]Response{}}
				ids = append(ids, s.ID)
			}
		}
	}
	if len(ids) == 0 {
		return inputs, nil
	}
	b := &pgx.Batch{}
	u.store.steps.queueEvents(b, uuidsOf(ids), inputs)
	u.store.steps.queueResponses(b, uuidsOf(ids), inputs)
	return inputs, u.tx.SendBatch(ctx, b).Close()
}

func (u *unitOfWork) testUnfinishedCalls(
	ctx context.Context, k Key, inputs map[saga.ID]*requestInput, test TestConditionsFunc,
) ([]TestedCall, error) {
	l := u.aggs[k]
	if l.err != nil {
		return nil, l.err
	}
	var calls []TestedCall
	for _, s := range l.agg.Sagas {
		for _, t := range s.Steps {
			if !s.AwaitsConditions(t) {
				continue
			}
			input := inputs[s.ID]
			if input.err != nil {
				return nil, fmt.Errorf("%s: %w", k, input.err)
			}
			history, err := u.testConditions(ctx, ClaimRequest{TestConditions: test}, k, s, t, input)
			if err != nil {
				return nil, err
			}
			calls = append(calls, TestedCall{s, t, history})
		}
	}
	return calls, nil
}
