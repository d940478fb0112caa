package inspect

import (
	"context"
	"errors"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/store/sagastore"
)

// conflictActions returns the actions for the open conflicts of a saga's steps. Accepting comes
// before dismissing, if it is possible.
func conflictActions(ctx context.Context, store *sagastore.Store, view sagastore.SagaView) ([]AvailableAction, error) {
	s := view.Saga
	var out []AvailableAction
	for _, t := range s.Steps {
		if t.Conflict != saga.ConflictOpen {
			continue
		}
		add := func(action Action, title, description string, v suggest.Verdict) {
			out = append(out, AvailableAction{
				Action: action, Saga: s.ID.String(), Destination: t.Dest, Direction: t.Dir.String(), Title: title,
				Description: description, Command: suggest.Resolve(s.ID.String(), t.Dest, t.Dir.String(), v),
			})
		}
		c, err := store.Conflict(ctx, s.ID, t.Dest, t.Dir)
		erased := errors.Is(err, saga.ErrNoConflict)
		if err != nil && !erased {
			return nil, err
		}
		words := stepWords{saga: s, step: t}
		if !erased && c.Accept(view.Aggregate.Clone(), view.Env, saga.UndoPinned) == nil {
			title, description := words.acceptance(c.Outcome)
			add(AcceptConflict, title, description, suggest.AcceptConflict)
		}
		description := "Ebb keeps the recorded result. First reconcile the conflicting result with " + t.Dest + "."
		add(DismissConflict, "Dismiss conflict", description, suggest.DismissConflict)
	}
	return out, nil
}
