//go:build !race

package saga_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/saga"
)

// The exhaustive runs drive this package's transitions through every history within their bounds: every interleaving of readers,
// workers, the compensator, the network and the API, with a cancel at any moment or never. What is checked in every state and at
// every rest is in checks_test.go. They are left out under the race detector: there is one goroutine, and it would take minutes.

// stateLimit stops a run that has grown by mistake; no run comes near it.
const stateLimit = 5_000_000

// shortLimit is how many states a run looks at under -short: breadth first, so all short histories.
const shortLimit = 20_000

// orders is e1 (create: A, and B after A) and e2 (change: A), with a cancel of both at any moment or never.
func orders(changes ...func(*bounds)) bounds {
	b := bounds{
		plans:  [][]int{{0, 1}, {0}},
		roles:  []saga.Role{saga.Create, saga.Change},
		rules:  []saga.Rules{after(), after("A")},
		cancel: 99,
	}
	for _, change := range changes {
		change(&b)
	}
	return b
}

// plans sets what events go where; events after the first are changes. It comes before what changes rules.
func plans(rules []saga.Rules, plans ...[]int) func(*bounds) {
	return func(b *bounds) {
		b.rules, b.plans, b.roles = slices.Clone(rules), plans, []saga.Role{saga.Create}
		for len(b.roles) < len(plans) {
			b.roles = append(b.roles, saga.Change)
		}
	}
}

func faults(n int) func(*bounds)         { return func(b *bounds) { b.faults = n } }
func grown(b *bounds)                    { b.grown = true }
func messages(b *bounds)                 { b.messages = true }
func cancelAt(v int64) func(*bounds)     { return func(b *bounds) { b.cancel = v } }
func outcomes(b *bounds)                 { b.outcomes = true }
func parks(n, retries int) func(*bounds) { return func(b *bounds) { b.parks, b.retries = n, retries } }

// lookup lets every destination be asked.
func lookup(b *bounds) { b.each(func(r *saga.Rules) { r.Lookup = true }) }

// undoLookup lets every destination be asked about undos.
func undoLookup(b *bounds) { b.each(func(r *saga.Rules) { r.UndoLookup = true }) }

// tombstones lets what may have happened be undone by its key.
func tombstones(b *bounds) { b.each(func(r *saga.Rules) { r.Tombstones = true }) }

func pivot(dest int) func(*bounds) { return func(b *bounds) { b.rules[dest].Pivot = true } }

func hold(b *bounds) { b.holds = 1 }

// independent is one event for two destinations side by side.
func independent(b *bounds) { plans([]saga.Rules{after(), after()}, []int{0, 1})(b) }

func looks(n int) func(*bounds) { return func(b *bounds) { b.looks = n } }

func promises(i saga.Idempotency) func(*bounds) {
	return func(b *bounds) { b.each(func(r *saga.Rules) { r.Idempotency = i }) }
}

func ignoreRefusals(dest int) func(*bounds) {
	return func(b *bounds) { b.rules[dest].IgnoreRefusals = true }
}

func unproven(b *bounds) { b.unproven = true }

// oneAttempt uses retries up at once.
func oneAttempt(b *bounds) {
	b.each(func(r *saga.Rules) { r.MaxAttempts = 1 })
}

func (b *bounds) each(f func(*saga.Rules)) {
	for d := range b.rules {
		f(&b.rules[d])
	}
}

// check explores the run and requires that it ends without a violation.
func check(t *testing.T, b bounds) {
	t.Helper()
	limit := stateLimit
	if testing.Short() {
		limit = shortLimit
	}
	out := explore(&b, limit)
	t.Log(out)
	require.Empty(t, out.why)
	require.Equal(t, testing.Short() && out.states > limit, out.stopped, "the run is larger than its limit")
}

func checkAll(t *testing.T, runs map[string]bounds) {
	t.Helper()
	for name, b := range runs {
		t.Run(name, func(t *testing.T) { check(t, b) })
	}
}

func TestG09EveryHistoryEndsOrAsksForAnOperator(t *testing.T) {
	t.Parallel()
	ab := []saga.Rules{after(), after("A")}
	checkAll(t, map[string]bounds{
		"3 faults":                  orders(faults(3)),
		"2 faults, messages":        orders(faults(2), messages),
		"2 faults, both at A and B": orders(faults(2), plans(ab, []int{0, 1}, []int{0, 1})),
		"2 faults, one event, two steps park, are retried": orders(faults(2), parks(2, 2), plans(ab, []int{0, 1})),
		"1 fault, three events":                            orders(faults(1), plans(ab, []int{0, 1}, []int{0}, []int{0})),
		"1 fault, cancel of e1 only":                       orders(faults(1), grown, cancelAt(15)),
		"1 fault, refusals are ignored":                    orders(faults(1), ignoreRefusals(0)),
		"1 fault, B never reads":                           orders(faults(1), func(b *bounds) { b.never[1] = true }),
		"2 faults, refuses repeats":                        orders(faults(2), promises(saga.Idempotent)),
	})
}

func TestG08EventsReachADestinationInOrder(t *testing.T) {
	t.Parallel()
	checkAll(t, map[string]bounds{
		"2 faults, grown, a step parks, is retried": orders(faults(2), grown, parks(1, 1)),
		"1 fault, grown, both at A and B, a step parks, is retried": orders(faults(1), grown, parks(1, 1),
			plans([]saga.Rules{after(), after("A")}, []int{0, 1}, []int{0, 1})),
		"a late step parks, is retried": orders(parks(2, 2),
			plans([]saga.Rules{after(), after(), after("A")}, []int{0, 2}, []int{0, 2}),
			func(b *bounds) { b.late[2] = true }),
	})
}

func TestG07UndoRunsInReverse(t *testing.T) {
	t.Parallel()
	checkAll(t, map[string]bounds{
		"1 fault, three destinations, two independent, a step parks": orders(faults(1), parks(1, 1),
			plans([]saga.Rules{after(), after("A"), after()}, []int{0, 1, 2})),
		"1 fault, e2 comes after e1 at another destination, a step parks": orders(faults(1), parks(1, 0),
			plans([]saga.Rules{after(), after("A"), after()}, []int{0, 2}, []int{1})),
		"a chain over three events, and one beside it, a step parks": orders(parks(1, 0), func(b *bounds) { b.answers = onlyYes },
			plans([]saga.Rules{after(), after("A"), after("B"), after()}, []int{0, 3}, []int{0, 1}, []int{2})),
		"2 faults, side by side": orders(faults(2), independent),
		"three events over three destinations": orders(
			plans([]saga.Rules{after(), after("A"), after()}, []int{0, 1}, []int{0, 2}, []int{1, 2})),
	})
}

// A destination that can be asked is asked, and nothing parks for want of an answer.
func TestG03LookupsFindOut(t *testing.T) {
	t.Parallel()
	ab := []saga.Rules{after(), after("A")}
	checkAll(t, map[string]bounds{
		"2 faults, not idempotent":                    orders(faults(2), lookup, promises(saga.NotIdempotent)),
		"3 faults, not idempotent, one event":         orders(plans(ab, []int{0, 1}), faults(3), lookup, promises(saga.NotIdempotent)),
		"2 faults, refuses repeats":                   orders(faults(2), lookup, promises(saga.Idempotent)),
		"2 faults, one attempt, a step parks, a look": orders(plans(ab, []int{0, 1}), faults(2), oneAttempt, parks(1, 1), looks(1), lookup),
		"2 faults, forgotten keys":                    orders(faults(2), lookup, func(b *bounds) { b.forgetful = true }),
	})
}

// A step that an operator has verified, done by hand or waived is settled as by an answer, and no late result breaks that.
func TestG09OperatorsSettleWhatIsStuck(t *testing.T) {
	t.Parallel()
	ab := []saga.Rules{after(), after("A")}
	checkAll(t, map[string]bounds{
		"2 faults, one look":                          orders(faults(2), looks(1)),
		"1 fault, a step parks, two looks":            orders(faults(1), parks(1, 1), looks(2), plans(ab, []int{0, 1})),
		"2 faults, not idempotent, two looks":         orders(plans(ab, []int{0, 1}), faults(2), looks(2), promises(saga.NotIdempotent)),
		"1 fault, grown, a step parks, a look":        orders(faults(1), grown, parks(1, 0), looks(1)),
		"B never reads, a look":                       orders(looks(1), func(b *bounds) { b.never[1] = true }),
		"1 fault, an operator compensates, a look":    orders(faults(1), looks(1), plans(ab, []int{0, 1}), func(b *bounds) { b.reversals = 1 }),
		"an operator compensates, two events, a look": orders(looks(1), func(b *bounds) { b.reversals = 2 }),
	})
}

// At a destination that does the work for every request, a step that may have happened parks, and nothing is done twice.
func TestG03NotIdempotentIsNeverDoubled(t *testing.T) {
	t.Parallel()
	check(t, orders(faults(2), parks(1, 2), promises(saga.NotIdempotent)))
}

// The same holds once a destination has forgotten its keys.
func TestG03ForgottenKeysAreNotSentAgain(t *testing.T) {
	t.Parallel()
	check(t, orders(faults(2), parks(0, 1), func(b *bounds) { b.forgetful = true }))
}

func TestG10OutagesAndUsedUpRetries(t *testing.T) {
	t.Parallel()
	checkAll(t, map[string]bounds{
		"1 fault, 2 outages, patience runs out": orders(faults(1), func(b *bounds) { b.outages, b.impatient = 2, true }),
		"1 fault, 2 throttled, one attempt":     orders(faults(1), oneAttempt, func(b *bounds) { b.throttles = 2 }),
		"2 faults, 1 throttled, one attempt, refuses repeats": orders(faults(2), oneAttempt, promises(saga.Idempotent),
			func(b *bounds) { b.throttles = 1 }),
	})
}

func TestG09LateSteps(t *testing.T) {
	t.Parallel()
	late := func(d int) func(*bounds) { return func(b *bounds) { b.late[d], b.throttles = true, 1 } }
	checkAll(t, map[string]bounds{
		"C joins late, two events":  orders(faults(1), plans([]saga.Rules{after(), after(), after("A")}, []int{0, 2}, []int{0, 2}), late(2), oneAttempt),
		"A joins late, B was first": orders(faults(1), plans([]saga.Rules{after(), after("A")}, []int{0, 1}), late(0), oneAttempt),
	})
}

// A refusal that may be the fault of a file counts once the file has succeeded; until then nothing is compensated because of it (F63).
func TestRefusalsOfAFileThatNeverSucceededAreHeld(t *testing.T) {
	t.Parallel()
	checkAll(t, map[string]bounds{
		"1 fault":                             orders(faults(1), unproven),
		"1 fault, the file is corrected":      orders(faults(1), unproven, parks(0, 1)),
		"1 fault, refusals not remembered":    orders(faults(1), unproven, promises(saga.Idempotent)),
		"1 fault, refusals are ignored":       orders(faults(1), unproven, ignoreRefusals(1)),
		"2 faults, looked up":                 orders(faults(2), unproven, lookup, promises(saga.NotIdempotent)),
		"three events, the first ones refuse": orders(unproven, plans([]saga.Rules{after(), after("A")}, []int{0, 1}, []int{0}, []int{0})),
	})
}

// A saga past its pivot is only ever driven forward, but for an operator.
func TestG09PivotsAreNotCompensated(t *testing.T) {
	t.Parallel()
	checkAll(t, map[string]bounds{
		"1 fault, A is the pivot, an operator keeps":       orders(faults(1), pivot(0), looks(1)),
		"1 fault, A is the pivot, an operator compensates": orders(faults(1), pivot(0), func(b *bounds) { b.reversals = 1 }),
		"1 fault, B is the pivot of e1, retried, cancel":   orders(faults(1), pivot(1), parks(0, 1), cancelAt(15)),
		"2 faults, A and B side by side, A is the pivot":   orders(faults(2), independent, pivot(0), looks(1)),
		"not idempotent, lookups, A is the pivot, 2 looks": orders(faults(1), pivot(0), lookup, promises(saga.NotIdempotent), looks(2)),
	})
}

// On hold no refusal compensates anything; once the hold is released, everything is compensated.
func TestG10NothingIsCompensatedOnHold(t *testing.T) {
	t.Parallel()
	checkAll(t, map[string]bounds{
		"1 fault, hold":             orders(faults(1), hold),
		"1 fault, hold, messages":   orders(faults(1), hold, messages),
		"1 fault, hold, no cancels": orders(faults(1), hold, cancelAt(0)),
	})
}

// An undo that may have happened is asked for.
func TestG03LookupsOfUndosFindOut(t *testing.T) {
	t.Parallel()
	ab := []saga.Rules{after(), after("A")}
	checkAll(t, map[string]bounds{
		"2 faults, not idempotent":                    orders(faults(2), lookup, undoLookup, promises(saga.NotIdempotent)),
		"3 faults, not idempotent, one event":         orders(plans(ab, []int{0, 1}), faults(3), lookup, undoLookup, promises(saga.NotIdempotent)),
		"2 faults, refuses repeats":                   orders(faults(2), undoLookup, promises(saga.Idempotent)),
		"2 faults, one attempt, a step parks, a look": orders(plans(ab, []int{0, 1}), faults(2), oneAttempt, parks(1, 1), looks(1), lookup, undoLookup, promises(saga.NotIdempotent)),
	})
}

func impatient(b *bounds) { b.impatient = true }

func pausable(b *bounds) { b.pausable = true }

// What may have happened asks for an operator once patience has ended, also at a destination that is paused.
func TestG09PausesLeaveNothingOpen(t *testing.T) {
	t.Parallel()
	ab := []saga.Rules{after(), after("A")}
	checkAll(t, map[string]bounds{
		"1 fault, two events":               orders(faults(1), impatient, pausable),
		"2 faults, idempotent":              orders(plans(ab, []int{0, 1}), faults(2), impatient, pausable),
		"2 faults, lookups, not idempotent": orders(plans(ab, []int{0, 1}), faults(2), lookup, undoLookup, promises(saga.NotIdempotent), impatient, pausable),
	})
}

// What may have happened is undone by its key where that keeps it from happening later.
func TestG09UndoneByKey(t *testing.T) {
	t.Parallel()
	ab := []saga.Rules{after(), after("A")}
	checkAll(t, map[string]bounds{
		"2 faults, not idempotent":            orders(faults(2), tombstones, promises(saga.NotIdempotent)),
		"3 faults, not idempotent, one event": orders(plans(ab, []int{0, 1}), faults(3), tombstones, promises(saga.NotIdempotent)),
		"1 fault, not idempotent, three destinations, a step parks": orders(faults(1),
			plans([]saga.Rules{after(), after("A"), after()}, []int{0, 1, 2}), tombstones, promises(saga.NotIdempotent), parks(1, 1)),
		"2 faults, refuses repeats": orders(faults(2), tombstones, promises(saga.Idempotent)),
	})
}

func loss(b *bounds) { b.losses = 1 }

// A store that is set back, and restored from the topics, doubles nothing and loses nothing (G3, G9, G12).
func TestG12LostHistory(t *testing.T) {
	t.Parallel()
	ab := func(b *bounds) { plans([]saga.Rules{after(), after("A")}, []int{0, 1})(b) }
	checkAll(t, map[string]bounds{
		"idempotent, one event":         orders(loss, ab),
		"idempotent, two events":        orders(loss, cancelAt(0)),
		"not idempotent, one event":     orders(loss, ab, promises(saga.NotIdempotent)),
		"not idempotent, 1 fault":       orders(loss, ab, promises(saga.NotIdempotent), faults(1), cancelAt(0)),
		"lookups, one event":            orders(loss, ab, promises(saga.NotIdempotent), lookup, undoLookup),
		"lookups, 1 fault":              orders(loss, ab, promises(saga.NotIdempotent), lookup, undoLookup, faults(1), cancelAt(0)),
		"lookups, two events":           orders(loss, plans([]saga.Rules{after()}, []int{0}, []int{0}), promises(saga.NotIdempotent), lookup, undoLookup),
		"undone by key, not idempotent": orders(loss, ab, promises(saga.NotIdempotent), tombstones),
		"refuses repeats":               orders(loss, ab, promises(saga.Idempotent)),
		"side by side, A is the pivot":  orders(loss, independent, pivot(0)),
		"refusals are ignored":          orders(loss, ab, ignoreRefusals(0)),
		"a step parks, is retried":      orders(loss, ab, parks(1, 1)),
	})
}

func resends(n int) func(*bounds) { return func(b *bounds) { b.resends = n } }
func redos(n int) func(*bounds)   { return func(b *bounds) { b.redos = n } }

// A success that is sent again has one effect, whether its destination has lost it or not.
func TestAgainHasOneEffect(t *testing.T) {
	t.Parallel()
	ab := func(b *bounds) { plans([]saga.Rules{after(), after("A")}, []int{0, 1})(b) }
	checkAll(t, map[string]bounds{
		"1 fault, one event":                  orders(ab, resends(2), faults(1)),
		"two events":                          orders(resends(2)),
		"1 fault, refuses repeats":            orders(ab, resends(1), faults(1), promises(saga.Idempotent)),
		"1 fault, refuses repeats, lookups":   orders(ab, resends(1), faults(1), lookup, undoLookup, promises(saga.Idempotent)),
		"1 fault, not idempotent, lookups":    orders(ab, resends(1), faults(1), lookup, undoLookup, promises(saga.NotIdempotent)),
		"a step parks, is retried":            orders(ab, resends(1), parks(1, 1)),
		"A is the pivot, an operator decides": orders(ab, resends(1), pivot(0), looks(1)),
		"its history is lost":                 orders(ab, resends(2), loss, cancelAt(0)),
		"its history is lost, a cancel":       orders(ab, resends(1), loss),
	})
}

// A step is done again once it is undone, and has one effect in the end.
func TestRedoHasOneEffect(t *testing.T) {
	t.Parallel()
	one := func(b *bounds) { plans([]saga.Rules{after()}, []int{0})(b) }
	ab := func(b *bounds) { plans([]saga.Rules{after(), after("A")}, []int{0, 1})(b) }
	checkAll(t, map[string]bounds{
		"2 faults, one step, redone twice":    orders(one, redos(2), faults(2)),
		"1 fault, one event":                  orders(ab, redos(1), faults(1)),
		"two events":                          orders(redos(1)),
		"1 fault, side by side":               orders(independent, redos(1), faults(1)),
		"1 fault, not idempotent, lookups":    orders(ab, redos(1), faults(1), lookup, undoLookup, promises(saga.NotIdempotent)),
		"a step parks, is retried, or let be": orders(one, redos(1), parks(1, 1), looks(1)),
		"its history is lost":                 orders(one, redos(1), loss, cancelAt(0)),
		"its history is lost, two steps":      orders(ab, redos(1), loss, cancelAt(0)),
		"its history is lost, a cancel":       orders(one, redos(1), loss),
		"sent again, too":                     orders(one, redos(1), resends(1), faults(1)),
	})
}

// Each rule is needed: without it, a world shows a wrong end or a wrong order of effects, judged from outside alone. With all rules, the tests
// above find no violation in these worlds.
func TestMutationsAreCaught(t *testing.T) {
	if testing.Short() {
		t.Skip("requires the exhaustive model check")
	}
	t.Parallel()
	worlds := map[string]struct {
		mutation saga.Mutation
		world    bounds
	}{
		"skipFence":     {saga.SkipFence, orders(faults(2), grown)},
		"skipMaybe":     {saga.SkipMaybe, orders(faults(2), grown)},
		"skipAdvance":   {saga.SkipAdvance, orders(faults(2), grown)},
		"skipRecheck":   {saga.SkipRecheck, orders(faults(2), grown)},
		"skipTombstone": {saga.SkipTombstone, orders(faults(2), grown)},
		"skipScope":     {saga.SkipScope, orders(faults(2), grown)},
		"skipExpected":  {saga.SkipExpected, orders(faults(2), grown)},
		"skipReverse":   {saga.SkipReverse, orders(faults(2), independent)},
		"skipAwait":     {saga.SkipAwait, orders(faults(2), grown)},
		"skipConfirm":   {saga.SkipConfirm, orders(faults(2), promises(saga.Idempotent))},
		"skipGiveUp":    {saga.SkipGiveUp, orders(faults(1), impatient, pausable)},
		"skipPivot":     {saga.SkipPivot, orders(pivot(0))},
		"skipProof":     {saga.SkipProof, orders(unproven)},
		"skipHold":      {saga.SkipHold, orders(hold)},
		"skipDoubt":     {saga.SkipDoubt, orders(loss, plans([]saga.Rules{after()}, []int{0}), promises(saga.NotIdempotent))},
		"skipVoid":      {saga.SkipVoid, orders(faults(1), tombstones, promises(saga.NotIdempotent))},
		"skipLoss":      {saga.SkipLoss, orders(plans([]saga.Rules{after()}, []int{0}), resends(1))},
		"skipSettle":    {saga.SkipSettle, orders(faults(2), lookup, promises(saga.NotIdempotent))},
	}
	for name, m := range worlds {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := m.world
			outcomes(&b)
			b.mutation = m.mutation
			out := explore(&b, stateLimit)
			t.Log(out)
			require.NotEmpty(t, out.why, "the model does not notice that the rule is gone")
		})
	}
}
