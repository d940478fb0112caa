package explain

import (
	"slices"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Action is the kind of an AvailableAction.
type Action string

// Action values. Those before Keep apply to a step, and the rest to a saga. Retry and Skip also apply to the
// whole saga of an extra create or an uncompared event, and Retry to that of an event written during a redo or an
// attempt that follows a partial undo.
const (
	Retry           Action = "retry"
	SendNow         Action = "send-now"
	Happened        Action = "happened"
	NotHappened     Action = "not-happened"
	Rejected        Action = "rejected"
	Manual          Action = "manual"
	Skip            Action = "skip"
	StopUndo        Action = "stop-undo"
	NotNeeded       Action = "not-needed"
	AcceptConflict  Action = "accept-conflict"
	DismissConflict Action = "dismiss-conflict"
	Keep            Action = "keep"
	Compensate      Action = "compensate"
	Cancel          Action = "cancel"
)

// AvailableAction is an operator action currently available for a saga or one of its steps.
type AvailableAction struct {
	Action Action `json:"action"`
	Saga   string `json:"sagaId"`
	// Destination and Direction identify the step. They are empty for an action on the whole saga.
	Destination string `json:"destination,omitempty"`
	Direction   string `json:"direction,omitempty"`
	// Title is a short label, and Description says what the action does. Both use the destination's labels.
	Title       string `json:"title"`
	Description string `json:"description"`
	// Resends is the noun for the call that a retry of one step sends, such as "refund". It is empty unless Title ends
	// with it, which is not so for a retry that only keeps waiting or that sends a call anyway.
	Resends string `json:"-"`
	// Command performs the action. Package suggest describes its placeholders.
	Command suggest.Command `json:"command"`
}

// AllowedActions finds the allowed actions by trying each on a copy of the aggregate. stored holds those
// that depend on stored responses.
func AllowedActions(v sagastore.SagaView, labels map[string]wording.Labels, stored []AvailableAction) []AvailableAction {
	a := v.Aggregate
	s := v.Saga
	var parked, others []AvailableAction
	for _, t := range s.Steps {
		if t.State == saga.Parked {
			parked = append(parked, stepActions(a, v.Env, s, t, labels[t.Dest])...)
		} else if !t.State.Terminal() || t.EffectRemains || s.Lacks(t) {
			others = append(others, stepActions(a, v.Env, s, t, labels[t.Dest])...)
		}
	}
	var keep, undo []AvailableAction
	if a.Clone().Keep(v.Env, s.ID) == nil {
		keep = append(keep, keepAction(a, s))
	}
	if !isStoppedOnlyByNotices(s) && a.Clone().Compensate(v.Env, s.ID, "") == nil {
		undo = append(undo, compensateAction(a, s))
	}
	if s.PendingDecision != "" {
		return slices.Concat(keep, undo, stored, parked, others)
	}
	onWholeEvent := slices.Concat(wholeEventActions(a, s, parked), sendDespiteRedoActions(s, parked), sendLaterAttemptActions(s, parked))
	return slices.Concat(stored, onWholeEvent, parked, others, undo)
}

// isStoppedOnlyByNotices reports whether the saga has parked steps, none of which is a reason to undo it (T6).
func isStoppedOnlyByNotices(s *saga.Saga) bool {
	parked := slices.DeleteFunc(slices.Clone(s.Steps), func(t *saga.Step) bool { return t.State != saga.Parked })
	return s.PendingDecision == "" && len(parked) > 0 && !slices.ContainsFunc(parked, mayJustifyUndo)
}

// mayJustifyUndo reports whether a parked step can be a reason to undo its saga. A notice is none, unless a cancel
// or an earlier attempt has parked it.
func mayJustifyUndo(t *saga.Step) bool {
	return !t.IsNotice() || t.Code == saga.ReasonCanceledFirst || t.Code == saga.ReasonAfterPartialUndo
}

// wholeEventActions returns the actions on all parked steps of an event that may have to make no calls, most useful first.
// ofSteps holds the actions that those steps allow.
func wholeEventActions(a *saga.Aggregate, s *saga.Saga, ofSteps []AvailableAction) []AvailableAction {
	parked := slices.DeleteFunc(slices.Clone(s.Steps), func(t *saga.Step) bool { return t.State != saga.Parked })
	if len(parked) == 0 || slices.ContainsFunc(parked, func(t *saga.Step) bool { return !s.MayBeDuplicate(t) }) {
		return nil
	}
	send := sendEventAction(s.ID.String(), parked[0].Code)
	skip := skipEventAction(s.ID.String(), parked[0].Code)
	if !slices.ContainsFunc(ofSteps, func(m AvailableAction) bool { return m.Action == Retry }) {
		return []AvailableAction{skip}
	}
	if isProbablyNew(a, s, parked[0]) {
		return []AvailableAction{send, skip}
	}
	return []AvailableAction{skip, send}
}

// isProbablyNew reports whether the event of a step whose code parks the whole event should probably be sent. An extra
// create that is not set aside follows a cancel. An uncompared event that is the first of its type has nothing to repeat.
func isProbablyNew(a *saga.Aggregate, s *saga.Saga, t *saga.Step) bool {
	if t.Code == saga.ReasonExtraCreate {
		return !t.SetAside
	}
	return !slices.ContainsFunc(a.Sagas, func(other *saga.Saga) bool { return other.Version < s.Version && other.EventType == s.EventType })
}

// retriedUnderOtherTitle lists further codes for which the title of a retry does not end with the call's noun.
var retriedUnderOtherTitle = []saga.ReasonCode{saga.ReasonWrittenDuringRedo, saga.ReasonMayBeRepaid, saga.ReasonOtherDestinations}

// stepActions returns the actions that a step allows, most useful first.
func stepActions(a *saga.Aggregate, env saga.Env, s *saga.Saga, t *saga.Step, labels wording.Labels) []AvailableAction {
	if t.AsksIfStillNeeded() && t.Conflict != saga.ConflictOpen {
		return stillNeededActions(a, s, t, labels)
	}
	ref := stepReference(a, s, t.Dest)
	resolve := func(v suggest.Verdict) suggest.Command {
		return suggest.Resolve(ref, t.Dest, t.Dir.String(), v)
	}
	words := stepWords{saga: s, step: t, labels: labels}
	var out []AvailableAction
	add := func(action Action, command suggest.Command, err error) {
		if err == nil {
			title, description := words.describe(action)
			out = append(out, AvailableAction{
				Action: action, Saga: s.ID.String(), Destination: t.Dest, Direction: t.Dir.String(),
				Title: title, Description: description, Command: command,
			})
		}
	}
	err := a.Clone().RetryAndPark(env, s.ID, t.Dest, t.Dir)
	if isReclassifiable(t) && !t.Pending() {
		err = nil
	}
	add(Retry, retryCommand(a, s, t), err)
	if err == nil && !t.Pending() && !t.Code.LacksBasis() && !slices.Contains(retriedUnderOtherTitle, t.Code) {
		out[0].Resends = words.noun()
	}
	if t.Dir == saga.Undo && t.State == saga.Parked {
		words.waitingUndos = a.UndosWaitingFor(t)
	}
	if len(words.waitingUndos) > 0 { // otherwise a skip does the same
		add(StopUndo, suggest.StopUndo(ref, t.Dest), a.Clone().StopUndo(env, s.ID, t.Dest, ""))
	}
	if t.CanSendNow() {
		add(SendNow, resolve(suggest.SendNow), a.Clone().SendNow(env, s.ID, t.Dest))
	}
	if t.InDoubt() || t.LeftRequest || t.Dir == saga.Do && t.EffectRemains { // otherwise it definitely had no effect
		add(Happened, resolve(suggest.Happened), a.Clone().ResolveHappened(env, s.ID, t.Dest, t.Dir, saga.UndoBroken))
		after := a.Clone()
		err = after.ResolveNotHappened(env, s.ID, t.Dest, t.Dir)
		words.ifNotHappened = after.Find(s.ID).Step(t.Dest, t.Dir).State
		add(NotHappened, resolve(suggest.NotHappened), err)
	}
	add(Rejected, resolve(suggest.Rejected), a.Clone().ResolveRejected(env, s.ID, t.Dest, t.Dir, ""))
	add(Manual, resolve(suggest.Manual), a.Clone().ResolveManually(env, s.ID, t.Dest, t.Dir, saga.UndoBroken, ""))
	add(Skip, resolve(suggest.Skip), a.Clone().SkipStep(env, s.ID, t.Dest, t.Dir, ""))
	add(NotNeeded, resolve(suggest.NotNeeded), a.Clone().ResolveNotNeeded(env, s.ID, t.Dest, t.Dir))
	return mostUsefulFirst(out, s, t)
}

// mostUsefulFirst reorders the actions on a step, which are in the order of stepActions.
func mostUsefulFirst(actions []AvailableAction, s *saga.Saga, t *saga.Step) []AvailableAction {
	if t.HasRejectedResend() || t.Code.IsForConnection() { // it would probably stop again
		actions = withLast(actions, Retry)
	}
	// A step can never be sent if its event is oversized or a response that it reads is missing.
	obsolete := s.IsObsolete(t)
	unsendable := t.Code == saga.ReasonEventTooLarge || t.Code == saga.ReasonMissingResponse
	if (obsolete || unsendable || t.Code == saga.ReasonDependencyGivenUp) && !t.InDoubt() {
		slices.Reverse(actions)
	}
	if t.Rules.ParkRejections && t.Dir == saga.Do && !obsolete { // the call is owed, like a capture
		actions = withLast(actions, Skip)
	}
	if t.Code.LacksBasis() || t.Code == saga.ReasonConditionFalse || t.Code == saga.ReasonMayBeRepaid {
		actions = withLast(actions, Retry)
	}
	return actions
}

// withLast moves an action to the end, if it is present.
func withLast(actions []AvailableAction, last Action) []AvailableAction {
	i := slices.IndexFunc(actions, func(a AvailableAction) bool { return a.Action == last })
	if i < 0 {
		return actions
	}
	return slices.Concat(actions[:i], actions[i+1:], actions[i:i+1])
}

// isReclassifiable reports whether a retry applies the latest files to the step's stored response.
func isReclassifiable(t *saga.Step) bool {
	return t.Reclassifiable() && (t.Unmatched() || MissingValue(t) != "")
}

// RetryAction describes the retry of step t of v, whether or not it is allowed.
func RetryAction(v sagastore.SagaView, t *saga.Step, labels wording.Labels) AvailableAction {
	words := stepWords{saga: v.Saga, step: t, labels: labels}
	title, description := words.describe(Retry)
	return AvailableAction{
		Action: Retry, Saga: v.ID.String(), Destination: t.Dest, Direction: t.Dir.String(),
		Title: title, Description: description, Resends: words.noun(), Command: retryCommand(v.Aggregate, v.Saga, t),
	}
}

// ConflictActions returns the actions for the open conflict of step t of v. Accepting comes before dismissing, if it is
// possible. c is nil if the conflicting result was erased.
func ConflictActions(v sagastore.SagaView, t *saga.Step, c *sagastore.Conflict) []AvailableAction {
	ref := stepReference(v.Aggregate, v.Saga, t.Dest)
	var actions []AvailableAction
	add := func(action Action, title, description string, verdict suggest.Verdict) {
		actions = append(actions, AvailableAction{
			Action: action, Saga: v.ID.String(), Destination: t.Dest, Direction: t.Dir.String(), Title: title,
			Description: description, Command: suggest.Resolve(ref, t.Dest, t.Dir.String(), verdict),
		})
	}
	if c != nil && c.Accept(v.Aggregate.Clone(), v.Env, saga.UndoPinned) == nil {
		title, description := stepWords{saga: v.Saga, step: t}.acceptance(c.Outcome)
		add(AcceptConflict, title, description, suggest.AcceptConflict)
	}
	description := "Ebb keeps the recorded result, and sends the calls and undos that have waited. " +
		"First reconcile the conflicting result with " + t.Dest + "."
	if c == nil && t.CompletedBesideOwnRequest() {
		description = "Ebb keeps the recorded result. First check Ebb's own request at " + t.Dest +
			". Cancel it if it is open, or reverse it if it has succeeded."
	}
	add(DismissConflict, "Dismiss conflict", description, suggest.DismissConflict)
	return actions
}
