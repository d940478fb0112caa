package inspect

import (
	"context"
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// Action is the kind of an AvailableAction. It is spelled like the command or flag that performs it.
type Action string

// Action values. Those before Keep apply to a step, and the rest to a saga.
const (
	Retry           Action = "retry"
	Happened        Action = "happened"
	NotHappened     Action = "not-happened"
	Rejected        Action = "rejected"
	Manual          Action = "manual"
	Skip            Action = "skip"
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
	// Title is a short label, and Description describes the effect in one sentence.
	Title       string `json:"title"`
	Description string `json:"description"`
	// Command performs the action. Package suggest describes its placeholders.
	Command string `json:"command"`
}

// AvailableActions returns the actions that the saga store currently allows for a saga and its
// steps, with the most useful first and Cancel last. It returns sagastore.ErrNoSaga if the saga
// does not exist.
func AvailableActions(ctx context.Context, cfg StatusConfig, id saga.ID) ([]AvailableAction, error) {
	aggregates, env, err := cfg.Store.Snapshot(ctx, []saga.ID{id})
	if err != nil {
		return nil, err
	}
	a := aggregates[id]
	if a == nil {
		return nil, fmt.Errorf("%w: %s", sagastore.ErrNoSaga, id)
	}
	actions, err := allowedActions(ctx, cfg.Store, a, env, id)
	if err != nil {
		return nil, err
	}
	s := a.Find(id)
	set, err := cfg.Store.Sources(ctx)
	if err != nil {
		return nil, err
	}
	if sagastore.CompensateRejection(set.Get(a.Type), s) != "" {
		actions = slices.DeleteFunc(actions, func(m AvailableAction) bool { return m.Action == Compensate })
	}
	if s.Kind != saga.Create || s.State != saga.Running && s.State != saga.Completed {
		return actions, nil
	}
	key := sagastore.Key{Type: a.Type, ID: a.Key}
	rejection, err := CancelRejection(ctx, cfg, key)
	if rejection == "" && err == nil {
		actions = append(actions, AvailableAction{
			Action: Cancel, Saga: id.String(), Title: "Cancel " + a.Type,
			Description: "Cancels the " + a.Type + " and undoes its completed steps in reverse order.",
			Command:     suggest.Cancel(key.String()).String(),
		})
	}
	return actions, err
}

// CancelRejection returns why an operator cannot cancel an aggregate now, or "".
func CancelRejection(ctx context.Context, cfg StatusConfig, key sagastore.Key) (string, error) {
	set, err := cfg.Store.Sources(ctx)
	if err != nil {
		return "", err
	}
	source := set.Get(key.Type)
	if reason := sagastore.CancelRejection(source); reason != "" {
		return reason, nil
	}
	var reason string
	err = cfg.Pool.QueryRow(ctx, `SELECT CASE WHEN count(*) = 0 THEN 'no create event is stored for ' || $1 || '/' || $2
		WHEN bool_or(state IN ('RUNNING', 'COMPLETED') AND pending_decision = '') THEN ''
		WHEN bool_or(pending_decision <> '') THEN 'it is past its pivot and requires an operator decision'
		ELSE 'it has already been canceled or rejected' END
		FROM ebb.sagas WHERE aggregate_type = $1 AND aggregate_id = $2 AND kind = 'create'`, key.Type, key.ID).Scan(&reason)
	if err != nil {
		return "", fmt.Errorf("read sagas of %s: %w", key, err)
	}
	return reason, nil
}

// allowedActions finds the allowed actions by trying each on a copy of the aggregate.
func allowedActions(ctx context.Context, store *sagastore.Store, a *saga.Aggregate, env saga.Env, id saga.ID) ([]AvailableAction, error) {
	s := a.Find(id)
	conflicts, err := conflictActions(ctx, store, a, env, s)
	if err != nil {
		return nil, err
	}
	var parked, others []AvailableAction
	for _, t := range s.Steps {
		if t.State == saga.Parked {
			parked = append(parked, stepActions(a, env, s, t)...)
		} else if !t.State.Terminal() || t.EffectRemains() {
			others = append(others, stepActions(a, env, s, t)...)
		}
	}
	sagaAction := func(action Action, title, description string, command suggest.Command, err error) []AvailableAction {
		if err != nil {
			return nil
		}
		return []AvailableAction{
			{Action: action, Saga: id.String(), Title: title, Description: description, Command: command.String()},
		}
	}
	keep := sagaAction(Keep, "Keep completed steps", "Dismisses the cancellation or rejection. Nothing is undone.",
		suggest.Keep(id.String()), a.Clone().Keep(env, id))
	undo := sagaAction(Compensate, "Compensate saga", "Undoes the completed steps in reverse order.",
		suggest.Compensate(id.String()), a.Clone().Compensate(env, id, ""))
	if s.PendingDecision != "" {
		return slices.Concat(keep, undo, conflicts, parked, others), nil
	}
	return slices.Concat(conflicts, parked, others, undo), nil
}

// stepActions returns the actions that a step allows, most useful first.
func stepActions(a *saga.Aggregate, env saga.Env, s *saga.Saga, t *saga.Step) []AvailableAction {
	resolve := func(v suggest.Verdict) suggest.Command {
		return suggest.Resolve(s.ID.String(), t.Dest, t.Dir.String(), v)
	}
	name := t.Dest
	retryText := "Resends the request. Fix the cause first, or the step will be parked again."
	happened := "Mark as processed by "
	notHappened := "Mark as not processed by "
	manual := "Mark as completed manually at "
	if t.Dir == saga.Undo {
		name = "the undo of " + t.Dest
		happened = "Mark as undone by "
		notHappened = "Mark as not undone by "
		manual = "Mark as undone manually at "
	} else if s.State.BeingCompensated() {
		retryText = "Determines whether the call took effect, and undoes it if so."
	}
	var out []AvailableAction
	add := func(action Action, title, description string, command suggest.Command, err error) {
		if err == nil {
			out = append(out, AvailableAction{action, s.ID.String(), t.Dest, t.Dir.String(), title, description, command.String()})
		}
	}
	err := a.Clone().RetryAndPark(env, s.ID, t.Dest, t.Dir)
	switch {
	case t.Code == saga.ReasonRepeated:
		retryText = "Sends the repeated create as a change. " + t.Dest + " may then act a second time."
	case t.Code == saga.ReasonMissingResponse:
		retryText = "Uses the latest destination file and earlier responses. The step is parked again if the response is still missing."
	case t.NeedsNewKey() && t.Code != saga.ReasonUnmatched:
		retryText = "Sends a new request with a new idempotency key. Fix the cause first, or the step will be parked again."
	case t.Pending():
		retryText = "Resumes waiting for the result. The request is not resent."
	case t.Reclassifiable() && t.Code == saga.ReasonUnmatched:
		retryText = "Applies the latest result rules to the stored response. If none matches, retries the call where that is safe."
		err = nil
	}
	add(Retry, "Retry "+name, retryText, suggest.Retry(s.ID.String(), t.Dest), err)
	if t.InDoubt || t.Dir == saga.Do && t.EffectRemains() { // otherwise it definitely had no effect
		add(Happened, happened+t.Dest, "Marks the step as succeeded. First confirm that "+t.Dest+" processed the call.",
			resolve(suggest.Happened), a.Clone().ResolveHappened(env, s.ID, t.Dest, t.Dir, saga.UndoBroken))
		effect := "Resends the call, or drops it if the saga no longer needs it."
		switch {
		case t.PriorSuccess:
			effect = "Applies only to the resend. The earlier success stays recorded."
		case t.Dir == saga.Undo && t.Response.Kind != 0:
			effect = "Allows a retry, which sends the undo of the latest destination file with a new idempotency key."
		}
		add(NotHappened, notHappened+t.Dest, effect+" First confirm that "+t.Dest+" has not processed it and no longer can.",
			resolve(suggest.NotHappened), a.Clone().ResolveNotHappened(env, s.ID, t.Dest, t.Dir))
	}
	rejectedText := "Handles the call like any rejection, which normally compensates the saga."
	if t.Dir == saga.Undo {
		rejectedText = "Parks the undo, so that a retry sends it with a new idempotency key."
	}
	add(Rejected, "Mark as rejected by "+t.Dest, rejectedText+" First confirm that "+t.Dest+" declined it.",
		resolve(suggest.Rejected), a.Clone().ResolveRejected(env, s.ID, t.Dest, t.Dir, ""))
	add(Manual, manual+t.Dest, "Marks the step as succeeded because you completed it outside Ebb.",
		resolve(suggest.Manual), a.Clone().ResolveManually(env, s.ID, t.Dest, t.Dir, saga.UndoBroken, ""))
	add(Skip, "Skip "+name, "Continues the saga without sending this request.", resolve(suggest.Skip),
		a.Clone().SkipStep(env, s.ID, t.Dest, t.Dir, ""))
	if t.HasRejectedResend() && len(out) > 0 && out[0].Action == Retry {
		out = append(out[1:], out[0]) // it would probably be rejected again
	}
	// A superseded event is probably obsolete. A step can never be sent if its event is oversized or a
	// response that it reads is missing.
	if (t.Superseded || t.Code == saga.ReasonEventTooLarge || t.Code == saga.ReasonMissingResponse) && !t.InDoubt {
		slices.Reverse(out)
	}
	return out
}
