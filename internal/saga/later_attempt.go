package saga

import "slices"

// A new attempt of an order waits until the earlier one has been undone. If an operator skips one of
// those undos, or a call in doubt, the wait ends although an effect may remain. For example, the
// customer is still charged, and the new attempt would charge again.
//
// Such an attempt therefore parks, whenever it arrives and whichever destinations it calls. It
// stays an ordinary create, which an operator retries or compensates. Only a retry sends it, even if
// the effect has been settled since.

const reasonAfterPartialUndo = "creates the aggregate again, although an earlier attempt was only partly undone"

// parkLaterAttempts parks the calls of each create that follows a remaining effect, except for those
// that an operator has sent.
func (a *Aggregate) parkLaterAttempts(Env) (changed bool) {
	for _, s := range a.Sagas {
		if !a.followsPartialUndo(s) {
			continue
		}
		for _, t := range s.Steps {
			if t.State.Terminal() || t.State == Parked || t.SentByOperator {
				continue
			}
			t.parkAfterPartialUndo()
			changed = true
		}
	}
	return changed
}

// followsPartialUndo reports whether s is the create that is next to start, and the compensation of
// an earlier event has left an effect.
func (a *Aggregate) followsPartialUndo(s *Saga) bool {
	if s.Kind != Create || s.State != Running || s.hasStarted() {
		return false
	}
	isPartlyUndone := func(e *Saga) bool { return before(e, s) && !e.isForward() && len(e.RemainingEffects()) > 0 }
	return slices.ContainsFunc(a.Sagas, isPartlyUndone) && a.liveCreateBeside(s) == nil
}

func (t *Step) parkAfterPartialUndo() {
	t.park(ReasonAfterPartialUndo, reasonAfterPartialUndo)
	t.ExpectBy = 0
}

// withdrawApprovalsAfter makes the attempts after s park even if an operator has already sent them.
// Call it when a skip leaves an effect in s, because that operator expected s to be undone first.
func (a *Aggregate) withdrawApprovalsAfter(s *Saga) {
	for _, later := range a.Sagas {
		if !before(s, later) || !a.followsPartialUndo(later) {
			continue
		}
		for _, t := range later.Steps {
			t.SentByOperator = false
		}
	}
}
