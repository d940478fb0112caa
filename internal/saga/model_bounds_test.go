//go:build !race

package saga_test

import (
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// orders returns bounds with e1 (create: A, then B), e2 (change: A) and an optional cancel of both
// at any point.
func orders(changes ...func(*bounds)) bounds {
	b := bounds{
		plans:  [][]int{{0, 1}, {0}},
		kinds:  []saga.EventKind{saga.Create, saga.Change},
		rules:  []saga.Rules{after(), after("A")},
		cancel: 99,
	}
	for _, change := range changes {
		change(&b)
	}
	return b
}

// plans sets each event's destinations. The first event is a create and the rest are changes. It
// must precede options that modify rules.
func plans(rules []saga.Rules, plans ...[]int) func(*bounds) {
	return func(b *bounds) {
		b.rules = slices.Clone(rules)
		b.plans = plans
		b.kinds = []saga.EventKind{saga.Create}
		for len(b.kinds) < len(plans) {
			b.kinds = append(b.kinds, saga.Change)
		}
	}
}

func faults(n int) func(*bounds)     { return func(b *bounds) { b.faults = n } }
func repartitioned(b *bounds)        { b.repartitioned = true }
func messages(b *bounds)             { b.messages = true }
func cancelAt(v int64) func(*bounds) { return func(b *bounds) { b.cancel = v } }
func outcomes(b *bounds)             { b.outcomes = true }
func parks(n int) func(*bounds)      { return func(b *bounds) { b.parks = n } }
func retries(n int) func(*bounds)    { return func(b *bounds) { b.retries = n } }

// lookup enables lookups at every destination.
func lookup(b *bounds) { b.each(func(r *saga.Rules) { r.Lookup = true }) }

// undoLookup enables undo lookups at every destination.
func undoLookup(b *bounds) { b.each(func(r *saga.Rules) { r.UndoLookup = true }) }

// undoByKey allows in-doubt steps to be undone by key.
func undoByKey(b *bounds) { b.each(func(r *saga.Rules) { r.UndoByKey = true }) }

func pivot(dest int) func(*bounds) { return func(b *bounds) { b.rules[dest].Pivot = true } }

func hold(b *bounds) { b.holds = 1 }

// independent plans one event with two independent destinations.
func independent(b *bounds) { plans([]saga.Rules{after(), after()}, []int{0, 1})(b) }

func resolutions(n int) func(*bounds) { return func(b *bounds) { b.resolutions = n } }

func idempotency(i saga.Idempotency) func(*bounds) {
	return func(b *bounds) { b.each(func(r *saga.Rules) { r.Idempotency = i }) }
}

// undoIs gives every destination's undo its own idempotency.
func undoIs(i saga.Idempotency) func(*bounds) {
	return func(b *bounds) { b.each(func(r *saga.Rules) { r.UndoKeyPolicy = &saga.KeyPolicy{Idempotency: i} }) }
}

func ignoreRejections(dest int) func(*bounds) {
	return func(b *bounds) { b.rules[dest].IgnoreRejections = true }
}

// oneAttempt sets MaxAttempts to 1.
func oneAttempt(b *bounds) {
	b.each(func(r *saga.Rules) { r.MaxAttempts = 1 })
}

// givesUp sets GivesUp, which requires lookup.
func givesUp(b *bounds) {
	b.each(func(r *saga.Rules) { r.GivesUp = true })
}

func (b *bounds) each(f func(*saga.Rules)) {
	for d := range b.rules {
		f(&b.rules[d])
	}
}
