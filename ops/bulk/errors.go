package bulk

import (
	"errors"
	"slices"

	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// IsMissing reports whether err, returned by an operator action or a query, means that the named
// object does not exist.
func IsMissing(err error) bool {
	return isOf(err, sagastore.ErrNoSaga, sagastore.ErrUnknownVersion, saga.ErrNoStep, inspect.ErrNoDeadLetter, ErrNoOperation,
		ErrNoPlan, ErrNoDestination)
}

// IsRejected reports whether err, returned by an operator action, means that the object's state does
// not allow the action.
func IsRejected(err error) bool {
	return isOf(err, saga.ErrNotParked, saga.ErrUnresolved, saga.ErrSuperseded, saga.ErrNoUndo, saga.ErrInProgress, saga.ErrOutOfOrder, saga.ErrNotInDoubt,
		saga.ErrAlreadyCompensated, saga.ErrNoPendingDecision, ErrBlocked, ErrNothing, ErrState, ErrStale)
}

func isOf(err error, any ...error) bool {
	return slices.ContainsFunc(any, func(e error) bool { return errors.Is(err, e) })
}
