package sagastore

import (
	"cmp"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Views reads sagas and backlogs without changing them.
type Views struct{ *core }

// SagaView is a saga as the state machine sees it, together with what an operator is told about it. Changes to a
// view are never stored.
type SagaView struct {
	*saga.Saga
	// Aggregate contains the saga. It has all of its sagas if this one is unfinished, lacks a call or has left an
	// effect. Env is as of the same moment, so transitions can be tried on a clone.
	Aggregate *saga.Aggregate
	Env       saga.Env
	// Steps holds the steps of Saga in display order.
	Steps []StepView
	// CancelWaits reports that a cancel of the saga waits for the result of a pivot.
	CancelWaits bool

	// The store sets these fields. UndoneChange is the value of UndoneChangeSQL.
	CreatedAt, UpdatedAt time.Time
	UndoneChange         bool

	// inspect.Explain sets these fields. Headline says what happened to the saga. Waits is its text if the saga is
	// unfinished, and Next suggests a command.
	Headline wording.Headline
	Waits    string
	Next     suggest.Inline
}

// StepView is a step of a SagaView.
type StepView struct {
	*saga.Step
	// Deadline is when a pending step times out or is parked, or nil.
	Deadline *time.Time
	// Debt reports that the step is parked with a rejection that compensation would not settle; see saga.Saga.IsDebt.
	Debt bool
	// Lacking reports that the call was given up and is still missing; see saga.Saga.Lacks.
	Lacking bool

	// The store sets these fields. Key is the Idempotency-Key sent with every attempt. Reported is the outcome of the
	// delivered result while a conflict is open, or zero if that result was erased.
	Key       string
	UpdatedAt time.Time
	Reported  saga.Outcome

	StepExplanation
	// StepDetails is nil until inspect.Details sets it.
	*StepDetails
}

// StepExplanation is what inspect.Explain says about a step.
type StepExplanation struct {
	// Status is empty for a step that has not started, or has finished without an effect.
	Status   wording.Status
	Headline wording.Headline
	// Waits is the text of Headline if the step is unfinished, and Next suggests a command.
	Waits string
	Next  suggest.Inline
	// NextForAll replaces Next if several steps are parked for the same reason. NextIsRetry reports whether it retries them.
	NextForAll  suggest.Fix
	NextIsRetry bool
	// Paused reports that the step is unfinished and its destination is paused.
	Paused bool
	// NextTry is when Ebb will try a failed call again, or nil.
	NextTry *time.Time
	// Error names the step's Failure, such as "409 balance_insufficient" or "timeout". Show it instead of Failure, because
	// it also follows redaction rules that were added later.
	Error string
	// Amount is the value, such as "612.50 EUR", to which the effect label of a do step's destination is known to apply now.
	Amount string
	// MoneyHeld says that a do step with an effect label is in effect, as in "612.50 EUR is still charged". It names the
	// destination instead if the amount is unknown.
	MoneyHeld string
	// Blocks is the type of a later event that waits for a parked or sleeping step.
	Blocks string
}

// ViewsOf returns a view of each saga of an aggregate. It is a pure function, so the views lack the fields that the
// store sets.
func ViewsOf(a *saga.Aggregate, env saga.Env) []SagaView {
	undecided := a.UndecidedSagas()
	views := make([]SagaView, len(a.Sagas))
	for i, s := range a.Sagas {
		views[i] = SagaView{Saga: s, Aggregate: a, Env: env, Steps: stepViewsOf(s), CancelWaits: slices.Contains(undecided, s)}
	}
	return views
}

func stepViewsOf(s *saga.Saga) []StepView {
	views := make([]StepView, len(s.Steps))
	for i, t := range s.Steps {
		views[i].Step = t
		views[i].Lacking = s.Lacks(t)
		if t.State == saga.Parked {
			views[i].Debt = s.IsDebt(t)
		} else {
			views[i].Deadline = timeOrNil(s.Deadline(t))
		}
	}
	sortForDisplay(views)
	return views
}

func timeOrNil(at saga.Instant) *time.Time {
	if at == 0 {
		return nil
	}
	return new(at.Time())
}

// sortForDisplay sorts steps for display. Completed do steps come first, in completion order,
// followed by incomplete ones, with WAITING steps last. Undo steps follow in execution order, which
// is the reverse of completion order.
func sortForDisplay(steps []StepView) {
	completed := map[string]int64{}
	for _, t := range steps {
		if t.Dir == saga.Do {
			completed[t.Dest] = t.Seq
		}
	}
	waits := func(t StepView) int {
		if t.State == saga.Waiting {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(steps, func(x, y StepView) int {
		a := completed[x.Dest]
		b := completed[y.Dest]
		switch {
		case x.Dir != y.Dir:
			return cmp.Compare(x.Dir, y.Dir)
		case x.Dir == saga.Undo:
			return cmp.Compare(b, a)
		case a == 0 && b == 0: // not completed yet
			return cmp.Compare(waits(x), waits(y))
		case a == 0 || b == 0:
			return cmp.Compare(b, a)
		}
		return cmp.Compare(a, b)
	})
}

// Key returns the saga's aggregate.
func (v SagaView) Key() Key { return Key{v.Aggregate.Type, v.Aggregate.Key} }

// FindStep returns the step with the given destination and direction, or nil.
func (v SagaView) FindStep(dest string, dir saga.Direction) *StepView {
	for i, t := range v.Steps {
		if t.Dest == dest && t.Dir == dir {
			return &v.Steps[i]
		}
	}
	return nil
}

// AwaitsDecision reports whether an operator must keep or compensate the saga, after a cancel that followed a pivot.
func (v SagaView) AwaitsDecision() bool { return v.PendingDecision != "" }

// RejectedBy returns the destination whose rejection started compensation, or "".
func (v SagaView) RejectedBy() string {
	if v.TimedOut {
		return ""
	}
	return v.Cause
}

// HasConflict reports whether the step has a conflict that requires operator action.
func (t StepView) HasConflict() bool { return t.Conflict == saga.ConflictOpen }
