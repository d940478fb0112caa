package inspect

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// OrderHeadline returns the headline of an aggregate. Its sagas must be ordered by version, and must have been
// passed to Explain. If the aggregate has simply finished, Title is that of its status.
func OrderHeadline(sagas []sagastore.SagaView) wording.Headline {
	if len(sagas) == 0 {
		return wording.Headline{}
	}
	v := DecidingSaga(sagas)
	h := v.Headline
	create := createOf(*v, sagas)
	remaining := slices.IndexFunc(sagas, func(s sagastore.SagaView) bool { return len(s.RemainingEffects) > 0 })
	kept := slices.IndexFunc(sagas, func(s sagastore.SagaView) bool { return s.Kept })
	switch {
	case v.Waits == "" && remaining >= 0:
		return sagas[remaining].Headline
	case isUndoing(*v) && create != nil && create.State == saga.Completed.String():
		if v.Waits == "" {
			h.Title = "Change undone"
		}
		h.Effect = cmp.Or(h.Effect, "Only the "+v.EventType+" event is affected")
	case v.Waits == "" && kept >= 0 && !isUndoing(*v):
		return sagas[kept].Headline
	}
	return h
}

// isUndoing reports whether the saga is being compensated or has been.
func isUndoing(v sagastore.SagaView) bool {
	return v.State != saga.Running.String() && v.State != saga.Completed.String()
}

func isRepeat(v sagastore.SagaView) bool { return v.Kind == saga.Repeat.String() }

// sagaFacts is everything that a saga's headline depends on. Its steps must have their headlines.
type sagaFacts struct {
	sagastore.SagaView
	labels map[string]wording.Labels
	// noCompensator is true if no process is running to compensate a FAILING saga.
	noCompensator bool
}

// decidingStep returns the step that explains best why a saga is unfinished, or nil.
func decidingStep(steps []sagastore.StepView) *sagastore.StepView {
	for _, match := range []func(sagastore.StepView) bool{
		func(t sagastore.StepView) bool { return isParked(t) && t.Code == saga.ReasonHeld },
		isParked,
		func(t sagastore.StepView) bool { return t.Status == wording.NeedsAction },
		func(t sagastore.StepView) bool { return t.Status == wording.Waiting },
		func(t sagastore.StepView) bool { return t.Status == wording.InProgress },
		func(t sagastore.StepView) bool { return t.Waits != "" },
	} {
		if i := slices.IndexFunc(steps, match); i >= 0 {
			return &steps[i]
		}
	}
	return nil
}

func (f sagaFacts) describe() wording.Headline {
	t := decidingStep(f.Steps)
	switch {
	case f.AwaitsDecision:
		h := afterPivotHeadline
		h.Effect = f.amountInEffect()
		return h
	case t != nil:
		return f.waitingFor(*t)
	case f.State == saga.Failing.String() && f.noCompensator:
		return noCompensatorHeadline
	case unfinished(f.SagaView) && isUndoing(f.SagaView):
		return undoTrigger("Undo starting", f.SagaView)
	case unfinished(f.SagaView):
		return wording.Headline{Title: wording.InProgress.Title()}
	}
	return f.finished()
}

var (
	afterPivotHeadline    = wording.Headline{Title: "Decision needed", Detail: "The cancel came after the pivot"}
	noCompensatorHeadline = wording.Headline{Title: "Undo not started", Detail: "No compensator is running"}
)

func (f sagaFacts) waitingFor(t sagastore.StepView) wording.Headline {
	h := t.Headline
	if f.CancelWaits && t.Status != wording.NeedsAction {
		h.Title = "Cancel waiting for " + t.Destination
	}
	if isUndoing(f.SagaView) || t.Code == saga.ReasonHeld {
		h.Effect = cmp.Or(f.amountInEffect(), h.Effect)
	}
	return h
}

func (f sagaFacts) finished() wording.Headline {
	switch {
	case len(f.RemainingEffects) > 0:
		return f.partlyUndone()
	case f.IgnoredRepeat:
		return wording.Headline{Title: titleRepeatIgnored, Detail: "The " + f.EventType + " event had already been received"}
	case isUndoing(f.SagaView):
		return undoTrigger(wording.Undone.Title(), f.SagaView)
	case f.Kept:
		return wording.Headline{Title: "Kept despite a cancel", Detail: afterPivotHeadline.Detail}
	}
	h := wording.Headline{Title: wording.Completed.Title(), Detail: "No calls were needed"}
	var succeeded, unknown []string
	for _, t := range f.Steps {
		switch {
		case isUndo(t):
		case t.State == saga.Succeeded.String():
			succeeded = append(succeeded, t.Destination)
		case t.InDoubt:
			unknown = append(unknown, t.Destination)
		case t.State == saga.Rejected.String(): // its destination has on_rejected: ignore
			h.Detail = t.Headline.Detail
			h.Error = t.Headline.Error
			return h
		}
	}
	switch {
	case len(unknown) > 0:
		h.Detail = "The outcome at " + wording.List(unknown) + " is unknown"
	case len(succeeded) == 1:
		h.Detail = "1 step succeeded"
	case len(succeeded) > 1:
		h.Detail = fmt.Sprintf("%d steps succeeded", len(succeeded))
	}
	return h
}

func (f sagaFacts) partlyUndone() wording.Headline {
	h := wording.Headline{Title: wording.PartlyUndone.Title()}
	if !isUndoing(f.SagaView) {
		h.Title = "Completed with a skipped step"
	}
	for _, t := range f.Steps {
		switch {
		case !t.EffectRemains:
		case h.Detail == "":
			h.Detail = t.Headline.Detail
			h.Effect = t.Headline.Effect
		default:
			h.Detail = "An operator skipped several steps"
			h.Effect += ", and " + t.Headline.Effect
		}
	}
	return h
}

// undoTrigger says why a saga is compensated.
func undoTrigger(title string, v sagastore.SagaView) wording.Headline {
	h := wording.Headline{Title: title}
	rejected := findStep(v.Steps, v.Cause, saga.Do)
	switch {
	case v.TimedOut:
		h.Detail = "A result did not arrive in time"
	case rejected != nil && rejected.State == saga.Rejected.String() && !rejected.HasConflict():
		h.Detail = rejected.Headline.Detail
		h.Error = rejected.Headline.Error
	case v.Cause != "":
		h.Detail = v.Cause + " rejected the request"
	case v.CancelVersion == saga.OperatorCancel:
		h.Detail = "Canceled by an operator"
	case v.CancelVersion != 0:
		h.Detail = "Canceled by your service"
	case v.Reason == saga.CreateCompensated:
		h.Detail = "The event that it builds on was undone"
	default:
		h.Detail = "An operator requested the undo"
	}
	return h
}

func findStep(steps []sagastore.StepView, destination string, dir saga.Direction) *sagastore.StepView {
	for i, t := range steps {
		if t.Destination == destination && t.Direction == dir.String() {
			return &steps[i]
		}
	}
	return nil
}

// amountInEffect returns a sentence such as "612.50 EUR is still charged" for the step that completed last among
// those with a known amount, or "".
func (f sagaFacts) amountInEffect() string {
	for _, t := range slices.Backward(f.Steps) {
		if t.Amount != "" {
			return t.Amount + " is still " + f.labels[t.Destination].Effect
		}
	}
	return ""
}

// effectOf says what remains at the destination of step t while t is unfinished or skipped, or returns "".
func effectOf(t sagastore.StepView, steps []sagastore.StepView, labels wording.Labels) string {
	do := findStep(steps, t.Destination, saga.Do)
	switch {
	case !isUndo(t) && t.EffectRemains:
		return t.Destination + " may still be in effect"
	case !isUndo(t) || do == nil || !t.EffectRemains && isTerminal(t):
		return ""
	case do.Amount != "":
		return do.Amount + " is still " + labels.Effect
	case isInEffect(*do, steps):
		return t.Destination + " is still in effect"
	}
	return t.Destination + " may still be in effect"
}

// isInEffect reports whether a do step is certain to have an effect that an undo would remove.
func isInEffect(do sagastore.StepView, steps []sagastore.StepView) bool {
	if isUndo(do) || !do.Undoable || do.HasConflict() {
		return false
	}
	undo := findStep(steps, do.Destination, saga.Undo)
	switch {
	case undo == nil, undo.Code == saga.ReasonUndoneByRedo:
		return true
	case undo.InDoubt, undo.Pending != "", undo.HasConflict(), undo.State == saga.Calling.String():
		return false
	}
	return undo.EffectRemains && undo.EffectCertain || !isTerminal(*undo)
}

func isTerminal(t sagastore.StepView) bool {
	state, err := saga.ParseStepState(t.State)
	return err == nil && state.Terminal()
}

// Notes returns the sentences that complete the OrderHeadline of the same sagas: why an undo began, a cancel
// that waits, and ignored repeats. They have no periods.
func Notes(sagas ...sagastore.SagaView) []string {
	var notes []string
	v := *DecidingSaga(sagas)
	trigger := undoTrigger("", v)
	if isUndoing(v) && trigger.Clause() != v.Headline.Clause() {
		notes = append(notes, trigger.Clause())
	}
	if slices.ContainsFunc(sagas, func(s sagastore.SagaView) bool { return s.CancelWaits }) {
		notes = append(notes, "A cancel is waiting for the result of the pivot")
	}
	for _, t := range v.Steps {
		if t.Blocks != "" {
			notes = append(notes, "The later "+t.Blocks+" event is blocked behind "+t.Destination)
		}
	}
	repeats := 0
	for _, s := range sagas {
		if s.IgnoredRepeat && s.ID != v.ID {
			repeats++
		}
	}
	switch {
	case repeats == 1:
		notes = append(notes, "A repeated create event was ignored")
	case repeats > 1:
		notes = append(notes, fmt.Sprintf("%d repeated create events were ignored", repeats))
	}
	return notes
}
