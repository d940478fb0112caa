package inspect

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// Action is the kind of a Move.
type Action string

// Action values. Those before Keep apply to a step, and the rest to a saga.
const (
	Retry       Action = "retry"
	Happened    Action = "happened"
	NotHappened Action = "not happened"
	Manual      Action = "manual"
	Skip        Action = "skip"
	Keep        Action = "keep"
	Compensate  Action = "compensate"
	Cancel      Action = "cancel"
)

// AvailableAction is an operator action currently available for a saga or one of its steps.
type AvailableAction struct {
	Action Action `json:"action"`
	Saga   string `json:"saga"`
	// Destination and Direction identify the step. They are empty for an action on the whole saga.
	Destination string `json:"destination,omitempty"`
	Direction   string `json:"direction,omitempty"`
	// Title is a short label, and Does describes the effect in one sentence.
	Title       string `json:"title"`
	Description string `json:"description"`
	// Command performs the action. Uppercase words are placeholders: TEXT is the reason, FILE is a
	// file containing the destination's response, and WHERE is a reference to the record of the
	// manual work.
	Command string `json:"command"`
}

// AvailableActions returns the actions that the saga store currently allows for a saga and its
// steps, with the most useful first and Cancel last. It returns sagastore.ErrNoSaga if the saga
// does not exist.
func AvailableActions(ctx context.Context, db Database, store *sagastore.Store, id saga.ID) ([]AvailableAction, error) {
	aggregates, env, err := store.Snapshot(ctx, []saga.ID{id})
	if err != nil {
		return nil, err
	}
	a := aggregates[id]
	if a == nil {
		return nil, fmt.Errorf("%w: %s", sagastore.ErrNoSaga, id)
	}
	actions := allowedActions(a, env, id)
	s := a.Find(id)
	if s.Kind != saga.Create || s.State != saga.Running && s.State != saga.Completed || a.Type != schemas.AggregateOrder {
		return actions, nil
	}
	ok, err := cancelable(ctx, db, a.Key)
	if ok {
		actions = append(actions, AvailableAction{
			Action: Cancel, Saga: id.String(), Title: "Cancel order",
			Description: "Cancels the order and undoes its completed steps in reverse order.",
			Command:     "ebb cancel " + a.Key + " --reason TEXT",
		})
	}
	return actions, err
}

// cancelable reports whether the order service would cancel the order.
func cancelable(ctx context.Context, db Database, id string) (bool, error) {
	rows, err := db.Query(ctx, `SELECT EXISTS (SELECT FROM orders.orders WHERE id = CASE WHEN $1 ~ '^[0-9]{1,18}$' THEN $1::bigint END
		AND deleted_at IS NULL AND status IN ('PENDING', 'CONFIRMED'))`, id)
	if err != nil {
		return false, ignoreMissingTables(err)
	}
	ok, err := pgx.CollectExactlyOneRow(rows, pgx.RowTo[bool])
	return ok, ignoreMissingTables(err)
}

// allowedActions finds the allowed actions by trying each on a copy of the aggregate.
func allowedActions(a *saga.Aggregate, env saga.Env, id saga.ID) []AvailableAction {
	s := a.Find(id)
	var parked, others []AvailableAction
	for _, t := range s.Steps {
		if t.State == saga.Parked {
			parked = append(parked, stepActions(a, env, s, t)...)
		} else if !t.State.Terminal() {
			others = append(others, stepActions(a, env, s, t)...)
		}
	}
	sagaAction := func(action Action, title, description, command string, err error) []AvailableAction {
		if err != nil {
			return nil
		}
		return []AvailableAction{
			{Action: action, Saga: id.String(), Title: title, Description: description, Command: command + " " + id.String() + " --reason TEXT"},
		}
	}
	keep := sagaAction(Keep, "Keep completed steps", "Dismisses the cancellation or rejection. Nothing is undone.",
		"ebb saga keep", a.Clone().Keep(env, id))
	undo := sagaAction(Compensate, "Compensate saga", "Undoes the completed steps in reverse order.",
		"ebb saga compensate", a.Clone().Compensate(env, id, ""))
	if s.PendingDecision != "" {
		return slices.Concat(keep, undo, parked, others)
	}
	return slices.Concat(parked, others, undo)
}

// stepActions returns the actions that a step allows, most useful first.
func stepActions(a *saga.Aggregate, env saga.Env, s *saga.Saga, t *saga.Step) []AvailableAction {
	step := s.ID.String() + " " + t.Dest
	response, name, retryText := " --response FILE", t.Dest, "Resends the request. Fix the cause first, or the step will be parked again."
	happened, notHappened, manual := "Mark as processed by ", "Mark as not processed by ", "Mark as completed manually at "
	if t.Dir == saga.Undo {
		step, response, name = step+" undo", "", "the undo of "+t.Dest
		happened, notHappened, manual = "Mark as undone by ", "Mark as not undone by ", "Mark as undone manually at "
	} else if s.State.BeingCompensated() {
		retryText = "Determines whether the call took effect, and undoes it if so."
	}
	var out []AvailableAction
	add := func(action Action, title, description, command string, err error) {
		if err == nil {
			out = append(out, AvailableAction{action, s.ID.String(), t.Dest, t.Dir.String(), title, description, command + " --reason TEXT"})
		}
	}
	add(Retry, "Retry "+name, retryText, "ebb retry "+s.ID.String()+" --destination "+t.Dest, a.Clone().RetryAndPark(env, s.ID, t.Dest, t.Dir))
	if t.InDoubt { // otherwise it definitely had no effect
		add(Happened, happened+t.Dest, "Marks the step as succeeded. First confirm that "+t.Dest+" processed the call.",
			"ebb saga resolve "+step+" --happened"+response,
			a.Clone().ResolveHappened(env, s.ID, t.Dest, t.Dir, saga.UndoBroken))
		add(NotHappened, notHappened+t.Dest,
			"Resends the call, or drops it if the order no longer needs it. First confirm that "+t.Dest+" has not processed it and no longer can.",
			"ebb saga resolve "+step+" --not-happened", a.Clone().ResolveNotHappened(env, s.ID, t.Dest, t.Dir))
	}
	add(Manual, manual+t.Dest, "Marks the step as succeeded because you completed it outside Ebb.",
		"ebb saga resolve "+step+" --manual WHERE --without-response",
		a.Clone().ResolveManually(env, s.ID, t.Dest, t.Dir, saga.UndoBroken, ""))
	add(Skip, "Skip "+name, "Continues the order without sending this request.", "ebb saga resolve "+step+" --skip",
		a.Clone().SkipStep(env, s.ID, t.Dest, t.Dir, ""))
	// A superseded event is probably obsolete, and an oversized one can never be sent.
	if (t.Superseded || t.Code == saga.ReasonEventTooLarge) && !t.InDoubt {
		slices.Reverse(out)
	}
	return out
}
