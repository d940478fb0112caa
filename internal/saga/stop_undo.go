package saga

import (
	"errors"
	"slices"
)

// A rejected undo holds back the undos of the calls that its own call ran after. For example, a
// refund waits for the void of a ticket that has been used. Skipping the void would send that
// refund. StopUndo skips them together, so the shop keeps the money.

// Errors returned by StopUndo.
var (
	// ErrUndoNotRejected is returned for any step other than a rejected undo of a saga that is being
	// compensated.
	ErrUndoNotRejected = errors.New("undoing can be stopped only at an undo that was rejected, in an event that is being undone")
	// ErrUndoInDoubt is returned if the undo may have taken effect despite its rejection.
	ErrUndoInDoubt = errors.New("the undo may have taken effect; check its destination and record what happened first")
	// ErrDependentInDoubt is returned if an undo that would be given up may have been sent, or if the
	// result of its call is unknown.
	ErrDependentInDoubt = errors.New("an undo that would be given up too may already have been sent, or its call has no result yet")
	// ErrUndoStarting is returned until every undo that would be given up has a step.
	ErrUndoStarting = errors.New("the undo of an earlier event is still starting; try again in a moment")
)

// StopUndo skips a rejected undo, and every undo that waits for it, directly or through others.
// Their calls stay in effect, so their sagas end as [PartiallyCompensated]. All other undos go on.
// An unmatched response counts as a rejection if the undo is known to have had no effect.
//
// It skips either all of them or none. StopUndo may return ErrNoStep, ErrUndoNotRejected,
// ErrUndoInDoubt, ErrOpenConflict, ErrDependentInDoubt or ErrUndoStarting.
func (a *Aggregate) StopUndo(env Env, id ID, dest, reason string) error {
	s, u := a.findStep(id, dest, Undo)
	switch {
	case u == nil:
		return ErrNoStep
	case u.InDoubt():
		return ErrUndoInDoubt
	case !u.isRefused() || s.State != Compensating:
		return ErrUndoNotRejected
	case u.Conflict == ConflictOpen:
		return ErrOpenConflict
	}
	dependents := a.unitsWaitingFor(u)
	for _, p := range dependents {
		if err := p.checkStop(); err != nil {
			return err
		}
	}
	s.skipUndo(u, reason)
	for _, p := range dependents {
		p.saga.skipUndo(p.undo, reason)
	}
	a.withdrawApprovalsAfter(s)
	a.advance(env)
	return nil
}

// isRefused reports whether the step is parked with a rejection, or with a response that no rule
// explains.
func (t *Step) isRefused() bool { return t.hasRejection() || t.State == Parked && t.Unmatched() }

// UndosWaitingFor returns the destinations of the other undos that StopUndo would skip with u. Each
// appears once.
func (a *Aggregate) UndosWaitingFor(u *Step) []string {
	var names []string
	for _, p := range a.unitsWaitingFor(u) {
		if !slices.Contains(names, p.do.Dest) {
			names = append(names, p.do.Dest)
		}
	}
	return names
}

// unitsWaitingFor returns the unfinished units that wait for undo step u, directly or through
// others.
func (a *Aggregate) unitsWaitingFor(u *Step) []undoUnit {
	var awaited, others []undoUnit
	for _, p := range a.undoUnits() {
		switch {
		case p.undo == u:
			awaited = append(awaited, p)
		case p.open() || p.pending():
			others = append(others, p)
		}
	}
	waiting, _ := splitWaiting(others, awaited...)
	return waiting
}

// checkStop returns an error unless the unit's call is known to be in effect, and its undo is known
// not to be.
func (p undoUnit) checkStop() error {
	switch {
	case p.do.State != Succeeded:
		return ErrDependentInDoubt
	case p.undo == nil:
		return ErrUndoStarting
	case p.undo.mayTakeEffect() || p.undo.Pending() || p.undo.Conflict == ConflictOpen:
		return ErrDependentInDoubt
	}
	return nil
}
