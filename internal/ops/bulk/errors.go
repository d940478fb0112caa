package bulk

import (
	"errors"
	"slices"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// IsNotFound reports whether err, returned by an operator action or a query, means that the named
// object does not exist.
func IsNotFound(err error) bool {
	return isAnyOf(err, sagastore.ErrNoSaga, sagastore.ErrUnknownVersion, saga.ErrNoStep, inspect.ErrNoDeadLetter, ErrNoOperation,
		ErrNoPlan, sagastore.ErrNoDestination, sagastore.ErrUnknownKey, sagastore.ErrNoSource)
}

// IsRejected reports whether err, returned by an operator action, means that the object's state
// does not allow the action.
func IsRejected(err error) bool { return isAnyOf(err, rejections...) }

// rejections are shown in the console, so their texts use its vocabulary.
var rejections = []error{
	saga.ErrNotParked, saga.ErrUnresolved, saga.ErrResendInDoubt, saga.ErrSuperseded, saga.ErrNoUndo,
	saga.ErrInProgress, saga.ErrOutOfOrder, saga.ErrNotInDoubt, saga.ErrNoConflict, saga.ErrOpenConflict,
	saga.ErrNotGivenUp, saga.ErrUnwanted, saga.ErrNoDelay, saga.ErrIrreversible, saga.ErrBeingUndone, saga.ErrRedoInDoubt,
	saga.ErrDebt, saga.ErrOtherSuccess, saga.ErrRepeat, saga.ErrExtraCreate, sagastore.ErrStaleSelection, sagastore.ErrForeignResponse,
	saga.ErrAlreadyCompensated, saga.ErrCompletedManually, saga.ErrNoPendingDecision, saga.ErrNotCreate, sagastore.ErrCancelRejected,
	saga.ErrReplayOutOfOrder, sagastore.ErrAmbiguousID, sagastore.ErrUnverifiable,
	saga.ErrRedoWithoutUndo, saga.ErrBeingRedone, saga.ErrCallMoved,
	saga.ErrUndoNotRejected, saga.ErrUndoInDoubt, saga.ErrDependentInDoubt, saga.ErrUndoStarting,
	saga.ErrConditionChanged, sagastore.ErrConditionsChosen, sagastore.ErrLongerPause, sagastore.ErrOtherPause,
	saga.ErrStillNeeded, saga.ErrEffectUnknown, resolve.ErrNoEffect, ErrBlocked, ErrEmptyPlan, ErrState, ErrStale, ErrChanged,
}

func isAnyOf(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(e error) bool { return errors.Is(err, e) })
}
