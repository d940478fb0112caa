package sagastore

import (
	"context"
	"errors"
	"fmt"

	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/sources"
)

// ErrCancelRejected is returned if an aggregate's source does not let the store cancel it.
var ErrCancelRejected = errors.New("cannot cancel")

// CancelRejection returns why operators cannot cancel the aggregates of a source, or "".
func CancelRejection(source *sources.Version) string {
	switch {
	case source.Number == 0:
		return source.Aggregate + " has no source file with created_by, so its create events are unknown"
	case source.Removed:
		return "source " + source.Aggregate + " has been removed"
	case len(source.CreatedBy) == 0:
		return "source " + source.Aggregate + " has no created_by, so its create events are unknown"
	case !source.OperatorsCancel:
		return "source " + source.Aggregate + " has operators_cancel: false, so only its service can cancel"
	}
	return ""
}

// CancelSaga cancels a create saga and the sagas that follow it; see
// saga.Aggregate.CancelByOperator, whose errors it returns. It also returns ErrNoSaga, ErrNoReason
// and ErrCancelRejected, which includes the sample's orders: their service must cancel them.
func (s *Store) CancelSaga(ctx context.Context, id saga.ID, by Action) error {
	set, err := s.Sources(ctx)
	if err != nil {
		return err
	}
	return s.operate(ctx, id, "cancel", by, func(_ context.Context, u *unitOfWork, a *saga.Aggregate) error {
		if err := checkCancel(set.Get(a.Type)); err != nil {
			return err
		}
		return a.CancelByOperator(u.env, id, by.Reason)
	})
}

// CancelAggregate calls CancelSaga for an aggregate's running and completed create sagas. If there
// are none, it returns ErrNoSaga or saga.ErrAlreadyCompensated.
func (s *Store) CancelAggregate(ctx context.Context, key Key, by Action) error {
	set, err := s.Sources(ctx)
	if err == nil {
		err = checkCancel(set.Get(key.Type))
	}
	if err != nil {
		return err
	}
	creates, err := s.sagaIDs(ctx, `SELECT id FROM ebb.sagas WHERE aggregate_type = $1 AND aggregate_id = $2 AND kind = 'create'
		ORDER BY aggregate_version DESC`, key.Type, key.ID)
	if err != nil {
		return fmt.Errorf("cancel %s: %w", key, err)
	}
	if len(creates) == 0 {
		return fmt.Errorf("%w for a create event of %s", ErrNoSaga, key)
	}
	result := saga.ErrAlreadyCompensated
	for _, id := range creates {
		switch err := s.CancelSaga(ctx, id, by); {
		case err == nil:
			result = nil
		case !errors.Is(err, saga.ErrAlreadyCompensated):
			return err
		}
	}
	return result
}

func checkCancel(source *sources.Version) error {
	if reason := CancelRejection(source); reason != "" {
		return fmt.Errorf("%w: %s", ErrCancelRejected, reason)
	}
	if source.Sample {
		return fmt.Errorf("%w: the order service cancels its own orders", ErrCancelRejected)
	}
	return nil
}
