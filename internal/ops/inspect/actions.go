package inspect

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// AvailableActions returns the actions that the saga store currently allows for a saga and its
// steps, with the most useful first and Cancel last. It returns sagastore.ErrNoSaga if the saga
// does not exist.
func AvailableActions(ctx context.Context, cfg StatusConfig, id saga.ID) ([]explain.AvailableAction, error) {
	aggregates, env, err := cfg.Store.Views.Snapshot(ctx, []saga.ID{id})
	if err != nil {
		return nil, err
	}
	a := aggregates[id]
	if a == nil {
		return nil, fmt.Errorf("%w: %s", sagastore.ErrNoSaga, id)
	}
	labels, err := LabelsOf(ctx, cfg.Store.Definitions)
	if err != nil {
		return nil, err
	}
	v := sagastore.SagaView{Saga: a.Find(id), Aggregate: a, Env: env}
	undos, err := checkParkedUndos(ctx, cfg.Store, v)
	if err != nil {
		return nil, err
	}
	stored, err := actionsFromStore(ctx, cfg.Store, v, undos, labels)
	if err != nil {
		return nil, err
	}
	actions := explain.AllowedActions(v, labels, stored)
	s := v.Saga
	set, err := cfg.Store.Definitions.Sources(ctx)
	if err != nil {
		return nil, err
	}
	if sagastore.CompensateRejection(set.Get(a.Type), s) != "" {
		actions = slices.DeleteFunc(actions, func(m explain.AvailableAction) bool { return m.Action == explain.Compensate })
	}
	if s.Kind != saga.Create || s.State != saga.Running && s.State != saga.Completed {
		return actions, nil
	}
	key := v.Key()
	rejection, err := CancelRejection(ctx, cfg, key)
	if rejection == "" && err == nil {
		cancel := explain.CancelAction(key)
		cancel.Saga = id.String()
		actions = append(actions, cancel)
	}
	return actions, err
}

// CancelRejection returns why an operator cannot cancel an aggregate now, or "".
func CancelRejection(ctx context.Context, cfg StatusConfig, key sagastore.Key) (string, error) {
	set, err := cfg.Store.Definitions.Sources(ctx)
	if err != nil {
		return "", err
	}
	source := set.Get(key.Type)
	if reason := sagastore.CancelRejection(source); reason != "" {
		return reason, nil
	}
	var reason string
	err = cfg.Pool.QueryRow(ctx, `SELECT CASE WHEN count(*) = 0 THEN 'no create event is stored for ' || $1 || '/' || $2
		WHEN bool_or(state IN ('RUNNING', 'COMPLETED') AND pending_decision = '') THEN ''
		WHEN bool_or(pending_decision <> '') THEN 'it is past its pivot and requires an operator decision'
		ELSE 'it has already been canceled or rejected' END
		FROM ebb.sagas WHERE aggregate_type = $1 AND aggregate_id = $2 AND kind = 'create'`, key.Type, key.ID).Scan(&reason)
	if err != nil {
		return "", fmt.Errorf("read sagas of %s: %w", key, err)
	}
	return reason, nil
}

// actionsFromStore returns the actions that depend on stored responses, which the aggregate does not have.
func actionsFromStore(ctx context.Context, store *sagastore.Store, v sagastore.SagaView, undos undoChecks, labels map[string]wording.Labels,
) ([]explain.AvailableAction, error) {
	conflicts, err := conflictActions(ctx, store.Operator, v)
	if err != nil {
		return nil, err
	}
	return append(conflicts, correctedUndoActions(v, undos, labels)...), nil
}

// conflictActions returns the actions for the open conflicts of a saga's steps.
func conflictActions(ctx context.Context, operator *sagastore.Operator, view sagastore.SagaView) ([]explain.AvailableAction, error) {
	s := view.Saga
	var out []explain.AvailableAction
	for _, t := range s.Steps {
		if t.Conflict != saga.ConflictOpen {
			continue
		}
		c, err := operator.Conflict(ctx, s.ID, t.Dest, t.Dir)
		erased := errors.Is(err, saga.ErrNoConflict)
		if err != nil && !erased {
			return nil, err
		}
		conflict := &c
		if erased {
			conflict = nil
		}
		out = append(out, explain.ConflictActions(view, t, conflict)...)
	}
	return out, nil
}
