package sagastore

import (
	"context"
	"errors"
	"fmt"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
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
		return onlyServiceCancels(source)
	}
	return ""
}

// CancelSaga cancels a create saga and the sagas that follow it; see
// saga.Aggregate.CancelByOperator, whose errors it returns. It also returns ErrNoSaga, ErrNoReason
// and ErrCancelRejected.
func (o *Operator) CancelSaga(ctx context.Context, id saga.ID, by Action) error {
	return o.operate(ctx, id, "cancel", by, func(_ context.Context, u *unitOfWork, a *saga.Aggregate) error {
		if reason := CancelRejection(o.catalog.sourceSet().Get(a.Type)); reason != "" {
			return fmt.Errorf("%w: %s", ErrCancelRejected, reason)
		}
		return a.CancelByOperator(u.env, id, by.Reason)
	})
}

// CompensateRejection returns why operators cannot compensate a saga of the source, or "". A source
// that forbids cancels still lets them decide what a rejection or its service has left to them.
func CompensateRejection(source *sources.Version, s *saga.Saga) string {
	if source.Number == 0 || source.OperatorsCancel || s.AwaitsCompensation() {
		return ""
	}
	return onlyServiceCancels(source)
}

func onlyServiceCancels(source *sources.Version) string {
	return "source " + source.Aggregate + " has operators_cancel: false, so only its service can cancel"
}
