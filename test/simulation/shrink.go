package simulation

import (
	"context"
	"errors"
	"reflect"
	"slices"

	"github.com/ebbline/ebb/test/simulation/story"
)

// Shrink returns the run of a short story that fails with the same signature. It removes orders, then moves, and then
// whatever the project and the events do not need.
func (s *Simulator) Shrink(ctx context.Context, run Run, f Failure) (Run, error) {
	k := &shrinker{play: func(st story.Story) (Run, error) { return s.Play(ctx, st) }, signature: f.Signature, best: run.Story}
	k.best.Moves = k.best.Moves[:f.Move+1]
	if k.best.Example != "" {
		k.shrinkCheckout(f.Order)
	} else {
		k.shrinkProject(f.Order)
	}
	if k.err != nil {
		return run, k.err
	}
	return s.Play(ctx, k.best)
}

func (k *shrinker) shrinkProject(failing int) {
	k.removeOrders(failing)
	k.removeMoves()
	k.simplifyProject()
	k.simplifyEvents()
	k.removeMoves()
}

// shrinkCheckout also replaces each example with the plain checkout, and each choice of a customer with the ordinary one.
func (k *shrinker) shrinkCheckout(failing int) {
	if !k.tryWithout(func(m story.Move) bool { return m.Order != failing && m.Order != 0 }) {
		k.removeOrders(failing)
	}
	k.tryWithout(func(m story.Move) bool { return m.Order == 0 && m.Kind != story.Deploy })
	k.removeDeployments()
	k.removeMoves()
	k.removeDeployments()
	k.try(func(s *story.Story) { s.Example = story.Checkout })
	for i, m := range k.best.Moves {
		switch m.Kind {
		case story.Deploy:
			k.try(func(s *story.Story) { s.Moves[i].What = story.Checkout })
			k.try(func(s *story.Story) { s.Moves[i] = story.Move{Kind: story.Deploy, What: s.Moves[i].What} })
		case story.Place, story.Change, story.Ship, story.Authenticate:
			k.try(func(s *story.Story) { s.Moves[i].What = "" })
		}
	}
	k.removeMoves()
}

// removeDeployments tries to start with each deployed example, in case the failure needs only its files.
func (k *shrinker) removeDeployments() {
	for i, m := range slices.Backward(k.best.Moves) {
		if m.Kind != story.Deploy {
			continue
		}
		k.try(func(s *story.Story) {
			s.Example = m.What
			s.Moves = slices.Delete(s.Moves, i, i+1)
		})
	}
}

// shrinkBudget limits the moves that shrinking plays to those of about 20 seeds.
const shrinkBudget = 10_000

// shrinker holds the shortest failing story so far. After an error, it tries no more stories.
type shrinker struct {
	play      func(story.Story) (Run, error)
	signature string
	best      story.Story
	err       error
	// played counts the moves of all stories that were tried.
	played int
}

// try changes a copy of the best story, and keeps it if it still fails.
func (k *shrinker) try(change func(*story.Story)) (kept bool) {
	candidate := k.best
	candidate.Moves = slices.Clone(candidate.Moves)
	candidate.Destinations = slices.Clone(candidate.Destinations)
	change(&candidate)
	if k.err != nil {
		return false
	}
	hasFiles := candidate.Example != "" || len(candidate.Destinations) > 0
	if k.played > shrinkBudget || !hasFiles || reflect.DeepEqual(candidate, k.best) {
		return false
	}
	k.played += len(candidate.Moves)
	run, err := k.play(candidate)
	if errors.Is(err, errInvalidProject) {
		return false
	}
	k.err = err
	kept = slices.ContainsFunc(run.Failures, func(f Failure) bool { return f.Signature == k.signature })
	if kept {
		k.best = candidate
	}
	return kept
}

func (k *shrinker) tryWithout(remove func(story.Move) bool) (kept bool) {
	return k.try(func(s *story.Story) { s.Moves = slices.DeleteFunc(s.Moves, remove) })
}

// removeOrders removes ever smaller ranges of the orders other than the failing one.
func (k *shrinker) removeOrders(failing int) {
	if k.tryWithout(func(m story.Move) bool { return m.Order != failing }) {
		return
	}
	for size := MaxOrders; size > 0; size /= 2 {
		for from := 1; from <= MaxOrders; from += size {
			k.tryWithout(func(m story.Move) bool { return m.Order != failing && m.Order >= from && m.Order < from+size })
		}
	}
	k.try(func(s *story.Story) {
		s.Moves = s.Moves[slices.IndexFunc(s.Moves, func(m story.Move) bool { return m.Order != 0 }):]
	})
}

// removeMoves removes ever smaller ranges of moves.
func (k *shrinker) removeMoves() {
	for size := max(len(k.best.Moves)/3, 1); size > 0; size /= 2 {
		for end := len(k.best.Moves); end > 0; end -= size {
			k.try(func(s *story.Story) { s.Moves = slices.Delete(s.Moves, max(end-size, 0), end) })
		}
	}
}

func (k *shrinker) simplifyProject() {
	for i := len(k.best.Destinations) - 1; i >= 0; i-- {
		removed := k.try(func(s *story.Story) { s.Destinations = slices.Delete(s.Destinations, i, i+1) })
		if removed {
			continue
		}
		k.clearFields("After", func(s *story.Story) any { return &s.Destinations[i] })
		k.try(func(s *story.Story) { s.Destinations[i].On = s.Destinations[i].On[:1] })
	}
	k.clearFields("NoLifecycle", func(s *story.Story) any { return &s.Source })
}

func (k *shrinker) simplifyEvents() {
	for i := range k.best.Moves {
		k.clearFields("Version", func(s *story.Story) any { return &s.Moves[i] })
	}
}

// clearFields tries the zero value for each field of a struct, from its last one back to the named one. part returns a
// pointer to that struct.
func (k *shrinker) clearFields(first string, part func(*story.Story) any) {
	fields := reflect.TypeOf(part(&k.best)).Elem()
	field, _ := fields.FieldByName(first)
	for i := fields.NumField() - 1; i >= field.Index[0]; i-- {
		k.try(func(s *story.Story) { reflect.ValueOf(part(s)).Elem().Field(i).SetZero() })
	}
}
