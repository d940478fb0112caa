package saga_test

import (
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// isSameDestination reports whether d and other are names of one destination.
func (w *world) isSameDestination(d, other int) bool {
	isRenamed := func(from, to int) bool { return slices.Contains(w.rules[from].LaterNames, destName(to)) }
	return d == other || isRenamed(d, other) || isRenamed(other, d)
}

// nameIn returns the name under which event e is planned at destination d. It returns d if there is none.
func (w *world) nameIn(e, d int) int {
	for _, planned := range w.b.plans[e] {
		if w.isSameDestination(d, planned) {
			return planned
		}
	}
	return d
}

// stepAtAnyName is like stepOf, but follows a rename of d.
func (w *world) stepAtAnyName(s *saga.Saga, d, dir int) *saga.Step {
	return stepOf(s, w.nameIn(eventIndex(s), d), dir)
}
