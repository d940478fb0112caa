package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// OrderHeadline returns the headline of an aggregate. Its sagas must be ordered by version, and must have been
// annotated. If the aggregate has simply finished, Title is that of its status.
func OrderHeadline(sagas []sagastore.SagaView) wording.Headline {
	if len(sagas) == 0 {
		return wording.Headline{}
	}
	v := DecidingSaga(sagas)
	h := headlineAmong(*v, sagas)
	create := CreateOf(*v, sagas)
	status := orderStatus(sagas)
	orderStands := status == wording.Completed || create != nil && create.State == saga.Completed
	kept := slices.IndexFunc(sagas, func(s sagastore.SagaView) bool { return s.Kept() })
	switch {
	case status == wording.PartlyUndone && !IsUndoing(*v):
		return effectWithoutCreateHeadline(*v)
	case status == wording.Waiting && isOnlyAsleep(*v):
		h.Effect = cmp.Or(h.Effect, hiddenEnding(sagas))
	case v.Waits == "" && (hasRemainingEffect(*v) || v.LacksCall()):
		return h
	case v.UndoneChange, IsUndoing(*v) && orderStands:
		if v.Waits == "" {
			h.Title = wording.ChangeUndone.Title()
		}
		h.Effect = cmp.Or(h.Effect, affectedEvents(*v, sagas))
	case v.Waits == "" && kept >= 0 && !IsUndoing(*v):
		h = sagas[kept].Headline
		h.Effect = cmp.Or(h.Effect, pivotInEffect(sagas))
	case v.AwaitsDecision():
		h.Effect = cmp.Or(h.Effect, pivotInEffect(sagas))
	}
	return h
}

// affectedEvents says which events are undone in an order that stands. v is one of them.
func affectedEvents(v sagastore.SagaView, sagas []sagastore.SagaView) string {
	var eventTypes []string
	count := 0
	for _, s := range sagas {
		if s.ID != v.ID && !s.UndoneChange {
			continue
		}
		count++
		if !slices.Contains(eventTypes, s.EventType) {
			eventTypes = append(eventTypes, s.EventType)
		}
	}
	if count == 1 {
		return "Only the " + v.EventType + " event is affected"
	}
	return fmt.Sprintf("Only %d events are affected: %s", count, wording.List(eventTypes))
}

// hiddenEnding returns a sentence about the event that has ended worst, or else about an undo or a cancel. It may return "".
// The status Waiting would otherwise hide these for the length of a delay.
func hiddenEnding(sagas []sagastore.SagaView) string {
	for _, status := range []wording.Status{wording.PartlyUndone, wording.PartlyCompleted, wording.ChangeUndone} {
		v := lastSaga(sagas, func(v sagastore.SagaView) bool { return StatusOf(v) == status })
		if v != nil {
			return fmt.Sprintf("The %s event ended as %q", v.EventType, status.Title())
		}
	}
	create := CreateOf(sagas[len(sagas)-1], sagas)
	if create == nil {
		return ""
	}
	noun := Noun([]string{create.Aggregate.Type})
	switch {
	case create.State == saga.Compensated:
		return "The " + noun + " was undone"
	case create.Kept():
		return "The " + noun + " was kept despite a cancel"
	}
	return ""
}

// effectWithoutCreateHeadline describes an undone aggregate whose saga v has completed nevertheless.
func effectWithoutCreateHeadline(v sagastore.SagaView) wording.Headline {
	var effects []string
	for _, t := range v.Steps {
		switch {
		case IsInEffect(t, v):
			effects = append(effects, t.Dest+" is still in effect")
		case t.EffectRemains:
			effects = append(effects, t.Headline.Effect)
		}
	}
	return wording.Headline{
		Title:  wording.PartlyUndone.Title(),
		Detail: "The " + Noun([]string{v.Aggregate.Type}) + " was undone, but its " + v.EventType + " event stands",
		Effect: strings.Join(effects, effectSeparator),
	}
}

func hasSucceeded(t sagastore.StepView) bool {
	return t.State == saga.Succeeded && !t.HasConflict()
}

func isPivot(t sagastore.StepView) bool { return !isUndo(t) && t.Rules.IsPivot() }

func compensatesOnTimeout(t sagastore.StepView) bool {
	return !isUndo(t) && t.Rules.CompensateOnTimeout
}

// pivots returns the destinations of the pivots that match, in the sagas that are not being undone.
func pivots(sagas []sagastore.SagaView, match func(sagastore.StepView) bool) []string {
	var names []string
	for _, v := range sagas {
		for _, t := range v.Steps {
			if isPivot(t) && !IsUndoing(v) && match(t) && !slices.Contains(names, t.Dest) {
				names = append(names, t.Dest)
			}
		}
	}
	return names
}

// pivotInEffect returns a sentence such as "capture is still in effect" for the latest pivot that has succeeded, or "".
func pivotInEffect(sagas []sagastore.SagaView) string {
	names := pivots(sagas, hasSucceeded)
	if len(names) == 0 {
		return ""
	}
	return names[len(names)-1] + " is still in effect"
}

// IsUndoing reports whether the saga is being compensated or has been.
func IsUndoing(v sagastore.SagaView) bool {
	return v.State != saga.Running && v.State != saga.Completed
}

// isSurplus reports whether the saga is a repeat or an extra create, which says little about its aggregate.
func isSurplus(v sagastore.SagaView) bool { return v.Kind == saga.Repeat || v.Kind == saga.ExtraCreate }

// sagaFacts is everything that a saga's headline depends on. Its steps must have their headlines.
type sagaFacts struct {
	sagastore.SagaView
	labels map[string]wording.Labels
	// noCompensator is true if no process is running to compensate a FAILING saga.
	noCompensator bool
}

// MostUrgentStep returns the step that explains best why a saga is unfinished, or nil.
func MostUrgentStep(steps []sagastore.StepView) *sagastore.StepView {
	for _, match := range []func(sagastore.StepView) bool{
		func(t sagastore.StepView) bool { return IsParked(t) && t.Code == saga.ReasonHeld },
		func(t sagastore.StepView) bool { return IsParked(t) && !t.Next.Choice.IsZero() }, // the others wait for such a step
		IsParked,
		func(t sagastore.StepView) bool { return t.Status == wording.NeedsAction },
		func(t sagastore.StepView) bool { return t.Status == wording.Waiting && !t.Asleep },
		func(t sagastore.StepView) bool { return wakesFirst(t, steps) },
		func(t sagastore.StepView) bool { return t.Status == wording.InProgress },
		func(t sagastore.StepView) bool { return t.Waits != "" },
	} {
		if i := slices.IndexFunc(steps, match); i >= 0 {
			return &steps[i]
		}
	}
	return nil
}

// wakesFirst reports whether t has the earliest time among the sleeping steps.
func wakesFirst(t sagastore.StepView, steps []sagastore.StepView) bool {
	return t.Asleep && !slices.ContainsFunc(steps, func(other sagastore.StepView) bool { return other.Asleep && other.Due < t.Due })
}

func (f sagaFacts) describe() wording.Headline {
	t := MostUrgentStep(f.Steps)
	switch {
	case f.AwaitsDecision():
		return wording.Headline{Title: AfterPivotHeadline.Title, Detail: f.cancelTiming(), Effect: f.amountInEffect()}
	case t != nil:
		return f.waitingFor(*t)
	case f.State == saga.Failing && f.noCompensator:
		return NoCompensatorHeadline
	case f.Unfinished() && IsUndoing(f.SagaView):
		return undoTrigger("Undo starting", f.SagaView)
	case f.Unfinished():
		return wording.Headline{Title: wording.InProgress.Title()}
	}
	return f.finished()
}

// AfterPivotHeadline describes a cancel that awaits a decision.
var AfterPivotHeadline = wording.Headline{Title: "Decision needed", Detail: "The cancel reached Ebb after the pivot"}

// cancelTiming says whose cancel has missed the pivot, and how. Ebb does not always know when the
// service's cancel was written, so the usual words speak only of its arrival.
func (f sagaFacts) cancelTiming() string {
	switch {
	case f.PivotCancelByOperator && f.CanceledBeforePivotDue:
		return "An operator's cancel came after the pivot, but your service's was written before the pivot was due"
	case f.PivotCancelByOperator:
		return "An operator's cancel came after the pivot"
	case f.CanceledBeforePivotDue:
		return "The cancel was written before the pivot was due, but reached Ebb too late"
	}
	return AfterPivotHeadline.Detail
}

// NoCompensatorHeadline describes the sagas that wait for a compensator to start.
var NoCompensatorHeadline = wording.Headline{Title: "Undo not started", Detail: "No compensator is running"}

func (f sagaFacts) waitingFor(t sagastore.StepView) wording.Headline {
	h := t.Headline
	if delaysCancel(f.SagaView, t) {
		h.Title = "Cancel waiting for " + t.Dest
	}
	if IsUndoing(f.SagaView) {
		h.Effect = f.withMoneyHeld(h.Effect)
	}
	if IsUndoing(f.SagaView) || f.CancelWaits || withholdsUndo(t) {
		h.Effect = cmp.Or(f.amountInEffect(), h.Effect)
	}
	return h
}

// delaysCancel reports whether a cancel of v waits for its deciding step t, which needs no operator.
func delaysCancel(v sagastore.SagaView, t sagastore.StepView) bool {
	return v.CancelWaits && t.Status != wording.NeedsAction
}

// withholdsUndo reports whether a step has failed in a way that normally undoes its saga, but is left to an operator.
func withholdsUndo(t sagastore.StepView) bool {
	return IsParked(t) && !isUndo(t) && (t.Code == saga.ReasonHeld || t.Code == saga.ReasonRejected)
}

func (f sagaFacts) finished() wording.Headline {
	switch {
	case f.LacksCall():
		return f.partlyCompleted()
	case hasRemainingEffect(f.SagaView):
		return f.partlyUndone()
	case f.Kind == saga.Repeat:
		return RepeatHeadline(f.EventType)
	case f.UndoneChange && f.UndoneWithCreate():
		return wording.Headline{
			Title: wording.ChangeUndone.Title(), Detail: "The event arrived before its own create, and was undone with the previous one",
		}
	case f.UndoneChange:
		return undoTrigger(wording.ChangeUndone.Title(), f.SagaView)
	case IsUndoing(f.SagaView):
		return undoTrigger(wording.Undone.Title(), f.SagaView)
	case f.Kept():
		return wording.Headline{Title: "Kept despite a cancel", Detail: f.cancelTiming(), Effect: f.amountInEffect()}
	}
	h := wording.Headline{Title: wording.Completed.Title(), Detail: "No calls were made"}
	var succeeded, unknown []string
	for _, t := range f.Steps {
		switch {
		case isUndo(t):
		case t.State == saga.Succeeded:
			succeeded = append(succeeded, t.Dest)
		case t.InDoubt():
			unknown = append(unknown, t.Dest)
		case t.State == saga.Rejected: // its destination has on_rejected: ignore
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
	if f.Kind == saga.Change && f.EventType != "" { // the order has had other steps
		h.Detail += " for " + f.EventType
	}
	return h
}

func (f sagaFacts) partlyCompleted() wording.Headline {
	var calls, effects []string
	for _, t := range f.Steps {
		if t.Lacking {
			calls = append(calls, callName(f.labels[t.Dest], t.Dest))
		}
		if t.EffectRemains {
			effects = append(effects, t.Headline.Effect)
		}
	}
	return wording.Headline{
		Title: wording.PartlyCompleted.Title(), Detail: "An operator gave up on " + wording.List(calls),
		Effect: strings.Join(effects, effectSeparator),
	}
}

// callName names a destination's call among others, as in "the capture" or "the call to billing".
func callName(labels wording.Labels, destination string) string {
	return "the " + cmp.Or(labels.Do, "call to "+destination)
}

func (f sagaFacts) partlyUndone() wording.Headline {
	h := wording.Headline{Title: wording.PartlyUndone.Title()}
	if !IsUndoing(f.SagaView) {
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
			h.Effect += effectSeparator + t.Headline.Effect
		}
	}
	return h
}

// undoTrigger says why a saga is compensated.
func undoTrigger(title string, v sagastore.SagaView) wording.Headline {
	h := wording.Headline{Title: title}
	rejected := v.FindStep(v.Cause, saga.Do)
	switch {
	case v.TimedOut:
		h.Detail = timeoutDetail(v.Steps)
	case rejected != nil && rejected.State == saga.Rejected && !rejected.HasConflict():
		h.Detail = rejected.Headline.Detail
		h.Error = rejected.Headline.Error
	case v.Cause != "":
		h.Detail = v.Cause + " rejected the request"
	case v.CanceledByOperator:
		h.Detail = "Canceled by an operator"
	case v.CancelLimit != 0:
		h.Detail = "Canceled by your service"
	case v.FailedWithCreate:
		h.Detail = "The event that it builds on was undone"
	default:
		h.Detail = "An operator requested the undo"
	}
	return h
}

// timeoutDetail names the step that has timed out if only one can have, because the saga does not record it.
func timeoutDetail(steps []sagastore.StepView) string {
	candidates := slices.DeleteFunc(slices.Clone(steps), func(t sagastore.StepView) bool { return !compensatesOnTimeout(t) })
	if len(candidates) != 1 {
		return "A result did not arrive in time"
	}
	return candidates[0].Dest + " did not report a result in time"
}

// amountInEffect returns a sentence such as "612.50 EUR is still charged" for the step that completed last among
// those with a known amount. It returns "" if there is none, or if an unconfirmed call may have moved the amount.
func (f sagaFacts) amountInEffect() string {
	mayHaveMoved := func(t sagastore.StepView) bool {
		return !isUndo(t) && f.labels[t.Dest].Effect != "" && mayTakeEffect(t)
	}
	if slices.ContainsFunc(f.Steps, mayHaveMoved) {
		return ""
	}
	for _, t := range slices.Backward(f.Steps) {
		if t.Amount != "" {
			return t.MoneyHeld
		}
	}
	return ""
}

// effectOf says what remains at the destination of step t of v while t is unfinished or skipped, or returns "".
func effectOf(t sagastore.StepView, v sagastore.SagaView, labels wording.Labels) string {
	do := v.FindStep(t.Dest, saga.Do)
	switch {
	case !isUndo(t) && t.EffectRemains:
		return t.Dest + " may still be in effect"
	case !isUndo(t) || do == nil || !t.EffectRemains && t.State.Terminal():
		return ""
	case do.Amount != "":
		return do.Amount + " is still " + labels.Effect
	case IsInEffect(*do, v):
		return t.Dest + " is still in effect"
	}
	return t.Dest + " may still be in effect"
}

// IsInEffect reports whether a do step of v is certain to have an effect that an undo would remove.
func IsInEffect(do sagastore.StepView, v sagastore.SagaView) bool {
	if isUndo(do) || !hasSucceeded(do) || do.UndoMode == 0 || do.UndoMode == saga.UndoNone {
		return false
	}
	undo := v.FindStep(do.Dest, saga.Undo)
	switch {
	case undo == nil, undo.UndoneByRedo:
		return true
	case undo.InDoubt(), undo.Pending(), undo.HasConflict(), undo.State == saga.Calling:
		return false
	}
	return undo.EffectCertain || !undo.State.Terminal()
}

// RepeatHeadline returns the headline of an event that is the same as an earlier one.
func RepeatHeadline(eventType string) wording.Headline {
	return wording.Headline{Title: titleRepeatIgnored, Detail: "The " + eventType + " event had already been received"}
}
