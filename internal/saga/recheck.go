package saga

// A request can fail after it has succeeded, or succeed after it has ended in another way. A webhook
// that has only its ID therefore causes a recheck, which is one poll of a request that is no longer
// pending. A recheck is no attempt of the step, and delays nothing. Its result goes to Deliver.

// NeedsRecheck reports whether a webhook about the latest request of step t must cause a recheck.
//
// A pending step has polls of its own. Nothing depends on a notice, or on a call without an undo
// that was abandoned. Once its undo has begun, a call that was voided looks like one that has failed.
func (s *Saga) NeedsRecheck(t *Step) bool {
	isAbandonedForGood := t.State == Abandoned && t.Rules.UndoNone
	return !t.Pending() && !t.IsNotice() && !isAbandonedForGood && !s.undoHasBegun(t)
}

// undoHasBegun reports whether t is a call whose undo has been claimed, or ended by an operator. A call
// without an undo gets a skipped undo step, which does not count.
func (s *Saga) undoHasBegun(t *Step) bool {
	u := s.undoOf(t)
	return t.Dir == Do && t.UndoMode != UndoNone && u != nil && (u.Epoch > 0 || u.State.Terminal())
}
