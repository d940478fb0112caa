package saga

// UndoCause says what made Ebb undo or abort a step.
type UndoCause string

// Causes of an undo.
const (
	CauseCanceled     UndoCause = "canceled"
	CauseRejected     UndoCause = "rejected"
	CauseTimedOut     UndoCause = "timed_out"
	CauseCreateUndone UndoCause = "create_undone"
	CauseRedo         UndoCause = "redo"
)

// UndoReason explains why a step is undone or aborted.
type UndoReason struct {
	Cause UndoCause
	// RejectedBy is the destination whose rejection started the compensation, if any.
	RejectedBy string
	// Message is the saga's Reason.
	Message string
}

// UndoReasonFor explains a claim of step t. It returns the zero value unless t is an undo or is
// about to be aborted.
func (s *Saga) UndoReasonFor(t *Step) UndoReason {
	switch {
	case t.Dir == Do && !s.NextIsAbort(t):
		return UndoReason{}
	case s.isForward():
		return UndoReason{Cause: CauseRedo}
	case s.TimedOut:
		return UndoReason{Cause: CauseTimedOut, Message: s.Reason}
	case s.Cause != "":
		return UndoReason{Cause: CauseRejected, RejectedBy: s.Cause, Message: s.Reason}
	case s.Canceled():
		return UndoReason{Cause: CauseCanceled, Message: s.Reason}
	}
	return UndoReason{Cause: CauseCreateUndone, Message: s.Reason}
}
