package saga

// abandonForUndoByKey abandons a compensating saga's unresolvable in-doubt steps if they can be
// undone by key, which prevents the destination from applying them later. Each such step is placed
// last in the completion order.
func (a *Aggregate) abandonForUndoByKey(s *Saga) bool {
	if !s.State.BeingCompensated() {
		return false
	}
	changed := false
	for _, t := range s.Steps {
		if t.Dir == Do && t.State == Parked && t.InDoubt() && !t.Pending() && t.Rules.UndoByKey {
			t.finish(Abandoned, "in doubt: undone by idempotency key")
			t.UndoByKey = true
			t.Seq = a.nextSeq()
			t.UndoMode = UndoPinned
			changed = true
		}
	}
	return changed
}

// needsUndo reports whether the do step has, or may have, an effect that a compensation undoes.
func (t *Step) needsUndo() bool { return t.State == Succeeded || t.UndoByKey }
