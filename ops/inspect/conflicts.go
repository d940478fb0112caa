package inspect

import (
	"context"
	"errors"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// conflictActions returns the actions for the open conflicts of a saga's steps. Accepting comes
// before dismissing, if it is possible.
func conflictActions(ctx context.Context, store *sagastore.Store, a *saga.Aggregate, env saga.Env, s *saga.Saga,
) ([]AvailableAction, error) {
	var out []AvailableAction
	for _, t := range s.Steps {
		if t.Conflict != saga.ConflictOpen {
			continue
		}
		add := func(action Action, title, description string, v suggest.Verdict) {
			out = append(out, AvailableAction{
				Action: action, Saga: s.ID.String(), Destination: t.Dest, Direction: t.Dir.String(), Title: title,
				Description: description, Command: suggest.Resolve(s.ID.String(), t.Dest, t.Dir.String(), v).String(),
			})
		}
		c, err := store.Conflict(ctx, s.ID, t.Dest, t.Dir)
		erased := errors.Is(err, saga.ErrNoConflict)
		if err != nil && !erased {
			return nil, err
		}
		if !erased && c.Accept(a.Clone(), env, saga.UndoPinned) == nil {
			title, description := describeAcceptance(s, t, c.Outcome)
			add(AcceptConflict, title, description+" First confirm the result with "+t.Dest+".", suggest.AcceptConflict)
		}
		add(DismissConflict, "Dismiss conflict",
			"Ebb keeps the recorded result. First reconcile the conflicting result with "+t.Dest+".", suggest.DismissConflict)
	}
	return out, nil
}

// describeAcceptance returns the title and the effect of accepting a conflicting outcome for t.
func describeAcceptance(s *saga.Saga, t *saga.Step, outcome saga.Outcome) (title, description string) {
	const success, failure = "Accept late success", "Accept late failure"
	undoes := s.State != saga.Running && s.State != saga.Completed
	switch succeeded := outcome == saga.OutcomeSucceeded; {
	case succeeded && t.Dir == saga.Do && undoes:
		return success, "Ebb records the step as done, and then undoes it."
	case succeeded:
		return success, "Ebb records the step as done."
	case t.Dir == saga.Undo:
		return failure, "Ebb sends the undo again with a new idempotency key."
	case undoes || t.Rules.IgnoreRejections:
		return failure, "Ebb records the step as rejected, and does not undo it."
	}
	return failure, "Ebb records the step as rejected. You can then retry it or undo the other steps."
}
