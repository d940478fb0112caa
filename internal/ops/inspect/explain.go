package inspect

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Versions provides registered versions of destinations.
type Versions interface {
	VersionOf(ctx context.Context, name string, version int) (*sagastore.Version, error)
	Versions(ctx context.Context) ([]*sagastore.Version, error)
}

// Explain gives sagas and their steps a headline, and the unfinished ones a suggested command. The number of
// queries does not depend on the number of sagas, except for those with an open conflict or an undo without a request.
func Explain(ctx context.Context, db Database, store *sagastore.Store, sagas []sagastore.SagaView) error {
	if !slices.ContainsFunc(sagas, sagastore.SagaView.Unfinished) {
		return explainWith(ctx, db, store, nil, sagas)
	}
	causes, err := Causes(ctx, db, store.Definitions)
	if err != nil {
		return err
	}
	return explainWith(ctx, db, store, causes, sagas)
}

func explainWith(ctx context.Context, db Database, store *sagastore.Store, causes []Finding, sagas []sagastore.SagaView) error {
	words, err := loadVocabulary(ctx, store.Definitions)
	if err != nil {
		return err
	}
	if err := setAmounts(ctx, db, words.Labels, sagas); err != nil {
		return err
	}
	idle, err := noCompensator(ctx, db, sagas)
	if err != nil {
		return err
	}
	around := explain.Surroundings{
		Words: words, Stalls: stallsOf(causes), NoCompensator: idle, StoredActions: map[saga.ID][]explain.AvailableAction{},
		MissingUndoValues: map[saga.ID]map[string]string{},
	}
	if slices.ContainsFunc(sagas, explain.NeedsAttention) {
		around.Sources, err = store.Definitions.Sources(ctx)
		if err != nil {
			return err
		}
	}
	for _, v := range sagas {
		undos, err := checkParkedUndos(ctx, store, v)
		if err != nil {
			return err
		}
		around.MissingUndoValues[v.ID] = undos.missingValues()
		around.StoredActions[v.ID], err = actionsFromStore(ctx, store, v, undos, words.Labels)
		if err != nil {
			return err
		}
	}
	around.Annotate(sagas)
	return nil
}

// noCompensator reports whether one of the sagas is FAILING while no compensator is running.
func noCompensator(ctx context.Context, db Database, sagas []sagastore.SagaView) (bool, error) {
	if !slices.ContainsFunc(sagas, func(v sagastore.SagaView) bool { return v.State == saga.Failing }) {
		return false, nil
	}
	rows, err := db.Query(ctx, "SELECT NOT EXISTS (SELECT FROM ebb.workers WHERE worker_group LIKE 'undo %' "+
		"AND seen_at > statement_timestamp() - $1::interval)", heartbeatTimeout)
	if err != nil {
		return false, fmt.Errorf("read workers: %w", err)
	}
	return pgx.CollectExactlyOneRow(rows, pgx.RowTo[bool])
}
