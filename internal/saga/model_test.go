//go:build !race

package saga_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// These tests run the package's transitions through every history within their bounds: every
// interleaving of consumers, workers, the compensator, the network and the API, with an optional
// cancel at any point. The invariants for all states and for quiescent states are in
// model_invariants_test.go. The tests are excluded from race builds because each search uses one
// goroutine and would take minutes.

// stateLimit guards against accidental state explosion. No run comes close to it.
const stateLimit = 5_000_000

// shortLimit caps the states explored with -short. The search is breadth-first, so it still covers
// all short histories.
const shortLimit = 5_000

// check explores b and fails the test on any violation.
func check(t *testing.T, b bounds) {
	t.Helper()
	limit := stateLimit
	if testing.Short() {
		limit = shortLimit
	}
	out := explore(&b, limit)
	t.Log(out)
	require.Empty(t, out.violation)
	require.Equal(t, testing.Short() && out.states > limit, out.stopped, "state limit exceeded")
}

func checkAll(t *testing.T, runs map[string]bounds) {
	t.Helper()
	for name, b := range runs {
		t.Run(name, func(t *testing.T) { check(t, b) })
	}
}

func TestG09_FinishesOrRequiresOperator(t *testing.T) {
	t.Parallel()
	ab := []saga.Rules{after(), after("A")}
	checkAll(t, map[string]bounds{
		"3 faults":                            orders(faults(3)),
		"2 faults, messages":                  orders(faults(2), messages),
		"2 faults, both at A and B":           orders(faults(2), plans(ab, []int{0, 1}, []int{0, 1})),
		"2 faults, one event, 2 parks, retry": orders(faults(2), parks(2), retries(2), plans(ab, []int{0, 1})),
		"1 fault, three events":               orders(faults(1), plans(ab, []int{0, 1}, []int{0}, []int{0})),
		"1 fault, cancel of e1 only":          orders(faults(1), repartitioned, cancelAt(15)),
		"1 fault, rejections are ignored":     orders(faults(1), ignoreRejections(0)),
		"1 fault, B never consumes":           orders(faults(1), func(b *bounds) { b.never[1] = true }),
		"2 faults, rejects resends":           orders(faults(2), idempotency(saga.Idempotent)),
	})
}

// recreated plans a create at A and then B, a second create at A, and a change at B.
func recreated(b *bounds) {
	plans([]saga.Rules{after(), after("A")}, []int{0, 1}, []int{0}, []int{1})(b)
	b.kinds[1] = saga.Create
	b.lifecycle = true
}

func strayCancel(b *bounds) {
	b.cancel = 5
	b.lifecycle = true
}

// A new create runs once a rejected or canceled one has been undone. After a cancel of no create, it
// requires an operator.
func TestG08_NewCreateStartsAfresh(t *testing.T) {
	t.Parallel()
	checkAll(t, map[string]bounds{
		"1 fault, no cancel":             orders(recreated, faults(1), cancelAt(0)),
		"1 fault, cancel in between":     orders(recreated, faults(1), cancelAt(15)),
		"cancel of all":                  orders(recreated),
		"cancel in between, past pivot":  orders(recreated, cancelAt(15), pivot(0), resolutions(1), func(b *bounds) { b.compensations = 1 }),
		"1 fault, cancel first, retries": orders(strayCancel, faults(1), retries(2)),
	})
}

// An operator's cancel covers the events up to the next create, whenever they are consumed.
func TestG09_OperatorCancels(t *testing.T) {
	t.Parallel()
	cancels := func(n int) func(*bounds) {
		return func(b *bounds) {
			b.operatorCancels = true
			b.compensations = n
			b.cancel = 0
		}
	}
	checkAll(t, map[string]bounds{
		"1 fault":                  orders(faults(1), cancels(1)),
		"created again":            orders(recreated, cancels(1)),
		"past pivot, 1 resolution": orders(pivot(0), resolutions(1), cancels(2)),
	})
}

func TestG08_DeliversEventsInOrder(t *testing.T) {
	t.Parallel()
	checkAll(t, map[string]bounds{
		"2 faults, repartitioned, 1 park, retry": orders(faults(2), repartitioned, parks(1), retries(1)),
		"1 fault, repartitioned, both at A and B, 1 park, retry": orders(faults(1), repartitioned, parks(1), retries(1),
			plans([]saga.Rules{after(), after("A")}, []int{0, 1}, []int{0, 1})),
		"late step, 1 park, retry": orders(parks(2), retries(2),
			plans([]saga.Rules{after(), after(), after("A")}, []int{0, 2}, []int{0, 2}),
			func(b *bounds) { b.late[2] = true }),
	})
}

func headsOnly(b *bounds) { b.headsOnly = true }

// A transition needs only the head of each destination's queue, however long the queue is.
func TestG08_QueueHeadsSuffice(t *testing.T) {
	t.Parallel()
	ab := []saga.Rules{after(), after("A")}
	checkAll(t, map[string]bounds{
		"four events, 1 fault":   orders(headsOnly, plans(ab, []int{0}, []int{0}, []int{0}, []int{0}), faults(1)),
		"four events at A and B": orders(headsOnly, plans(ab, []int{0}, []int{0, 1}, []int{0, 1}, []int{1}), cancelAt(0)),
		"four events, repartitioned, 1 park, retry": orders(headsOnly, plans(ab, []int{0}, []int{0}, []int{0}, []int{0}),
			repartitioned, parks(1), retries(1), cancelAt(0)),
	})
}

func TestG07_UndoRunsInReverse(t *testing.T) {
	t.Parallel()
	checkAll(t, map[string]bounds{
		"1 fault, three destinations, two independent, 1 park": orders(faults(1), parks(1), retries(1),
			plans([]saga.Rules{after(), after("A"), after()}, []int{0, 1, 2})),
		"1 fault, e2 comes after e1 at another destination, 1 park": orders(faults(1), parks(1),
			plans([]saga.Rules{after(), after("A"), after()}, []int{0, 2}, []int{1})),
		"a chain over three events, and an independent one, 1 park": orders(parks(1), func(b *bounds) { b.responses = successOnly },
			plans([]saga.Rules{after(), after("A"), after("B"), after()}, []int{0, 3}, []int{0, 1}, []int{2})),
		"2 faults, in parallel": orders(faults(2), independent),
		"three events over three destinations": orders(
			plans([]saga.Rules{after(), after("A"), after()}, []int{0, 1}, []int{0, 2}, []int{1, 2})),
	})
}

// If a destination has a lookup, it is used, and no step parks because of a missing response.
func TestG03_LookupResolvesInDoubtStep(t *testing.T) {
	t.Parallel()
	ab := []saga.Rules{after(), after("A")}
	checkAll(t, map[string]bounds{
		"2 faults, not idempotent":            orders(faults(2), lookup, idempotency(saga.NotIdempotent)),
		"3 faults, not idempotent, one event": orders(plans(ab, []int{0, 1}), faults(3), lookup, idempotency(saga.NotIdempotent)),
		"2 faults, rejects resends":           orders(faults(2), lookup, idempotency(saga.Idempotent)),
		"2 faults, one attempt, 1 park, 1 resolution": orders(plans(ab, []int{0, 1}), faults(2), oneAttempt,
			parks(1), retries(1), resolutions(1), lookup),
		"2 faults, expired keys": orders(faults(2), lookup, func(b *bounds) { b.keysExpire = true }),
	})
}

// Verifying, manually completing or skipping a step resolves it just as a response would, even if a
// late result arrives.
func TestG09_OperatorResolvesStuckSteps(t *testing.T) {
	t.Parallel()
	ab := []saga.Rules{after(), after("A")}
	checkAll(t, map[string]bounds{
		"2 faults, 1 resolution":         orders(faults(2), resolutions(1)),
		"1 fault, 1 park, 2 resolutions": orders(faults(1), parks(1), retries(1), resolutions(2), plans(ab, []int{0, 1})),
		"2 faults, not idempotent, 2 resolutions": orders(plans(ab, []int{0, 1}),
			faults(2), resolutions(2), idempotency(saga.NotIdempotent)),
		"1 fault, repartitioned, 1 park, 1 resolution": orders(faults(1), repartitioned, parks(1), resolutions(1)),
		"B never consumes, 1 resolution":               orders(resolutions(1), func(b *bounds) { b.never[1] = true }),
		"1 fault, an operator compensates, 1 resolution": orders(faults(1), resolutions(1), plans(ab, []int{0, 1}), func(b *bounds) {
			b.compensations = 1
		}),
		"an operator compensates, two events, 1 resolution": orders(resolutions(1), func(b *bounds) { b.compensations = 2 }),
	})
}

// At a non-idempotent destination, an in-doubt step parks, so no effect is duplicated.
func TestG03_NoDuplicatesWithoutIdempotency(t *testing.T) {
	t.Parallel()
	once := undoIs(saga.NotIdempotent)
	checkAll(t, map[string]bounds{
		"neither is idempotent":             orders(faults(2), parks(1), retries(2), idempotency(saga.NotIdempotent)),
		"only the call is idempotent":       orders(single, faults(2), retries(1), resolutions(1), once),
		"only the call, which has a lookup": orders(single, faults(2), retries(1), lookup, once),
		"only the call, data loss":          orders(single, loss, retries(1), once),
		"only the call, resent and redone":  orders(single, resends(1), redos(1), faults(1), once),
	})
}

// An in-doubt step also parks once its idempotency key has expired.
func TestG03_NoResendAfterKeyExpiry(t *testing.T) {
	t.Parallel()
	check(t, orders(faults(2), retries(1), func(b *bounds) { b.keysExpire = true }))
}

func TestG10_OutagesAndExhaustedRetries(t *testing.T) {
	t.Parallel()
	checkAll(t, map[string]bounds{
		"1 fault, 2 outages, max_elapsed exceeded": orders(faults(1), func(b *bounds) {
			b.outages = 2
			b.maxElapsedExpires = true
		}),
		"1 fault, 2 throttled, one attempt": orders(faults(1), oneAttempt, func(b *bounds) { b.throttles = 2 }),
		"2 faults, 1 throttled, one attempt, rejects resends": orders(faults(2), oneAttempt, idempotency(saga.Idempotent),
			func(b *bounds) { b.throttles = 1 }),
		"1 fault, one attempt, lookups":           orders(faults(1), retries(1), oneAttempt, lookup),
		"1 fault, one attempt, lookups, gives up": orders(faults(1), retries(1), oneAttempt, lookup, givesUp),
	})
}

func TestG09_LateSteps(t *testing.T) {
	t.Parallel()
	late := func(d int) func(*bounds) {
		return func(b *bounds) {
			b.late[d] = true
			b.throttles = 1
		}
	}
	checkAll(t, map[string]bounds{
		"C joins late, two events": orders(faults(1), plans([]saga.Rules{after(), after(), after("A")}, []int{0, 2}, []int{0, 2}),
			late(2), oneAttempt),
		"A joins late, B was first": orders(faults(1), plans([]saga.Rules{after(), after("A")}, []int{0, 1}), late(0), oneAttempt),
	})
}

func single(b *bounds) { plans([]saga.Rules{after()}, []int{0})(b) }

func chain(b *bounds) { plans([]saga.Rules{after(), after("A")}, []int{0, 1})(b) }

func unmatched(n int) func(*bounds) { return func(b *bounds) { b.unmatched = n } }

func asynchronous(how async) func(*bounds) { return func(b *bounds) { b.async = how } }

// An unmatched response decides nothing until it is reclassified, and then decides no more than a
// live response would.
func TestG10_UnmatchedResponses(t *testing.T) {
	t.Parallel()
	checkAll(t, map[string]bounds{
		"two events":               orders(unmatched(1), retries(1)),
		"1 fault":                  orders(chain, faults(1), unmatched(2), retries(2)),
		"1 fault, rejects resends": orders(chain, faults(1), unmatched(2), retries(2), idempotency(saga.Idempotent)),
		"1 fault, not idempotent":  orders(chain, faults(1), unmatched(1), retries(1), idempotency(saga.NotIdempotent), resolutions(1)),
		"2 faults, lookups":        orders(single, faults(2), unmatched(2), retries(2), idempotency(saga.Idempotent), lookup, undoLookup),
		"data loss":                orders(single, loss, unmatched(1), retries(2), idempotency(saga.NotIdempotent)),
		"1 fault, undone by key":   orders(chain, faults(1), unmatched(1), retries(1), idempotency(saga.NotIdempotent), undoByKey),
		"lookups, not idempotent":  orders(single, faults(1), unmatched(2), retries(2), idempotency(saga.NotIdempotent), lookup, undoLookup),
	})
}

func undoNone(dest int) func(*bounds) { return func(b *bounds) { b.rules[dest].UndoNone = true } }

// A step in doubt is abandoned instead of parked if the saga does not need its result.
func TestG09_UnneededResults(t *testing.T) {
	t.Parallel()
	once := idempotency(saga.NotIdempotent)
	checkAll(t, map[string]bounds{
		"A is optional, two events":  orders(faults(1), once, undoNone(0), ignoreRejections(0)),
		"A is optional, lookups":     orders(chain, faults(1), unmatched(1), retries(1), once, lookup, undoNone(0), ignoreRejections(0)),
		"B has no undo":              orders(chain, faults(1), unmatched(1), retries(1), once, undoNone(1)),
		"optional, callbacks":        orders(single, faults(2), asynchronous(callbacks), undoNone(0), ignoreRejections(0), maxElapsedExpires),
		"optional, but also a pivot": orders(single, faults(1), once, undoNone(0), ignoreRejections(0), pivot(0)),
	})
}

// A request that the API may not recognize is never resent while it is in doubt.
func TestG03_LookupPrecedesUnsafeResend(t *testing.T) {
	t.Parallel()
	checkAll(t, map[string]bounds{
		"credential changes":            orders(single, faults(3), retries(1), lookup, undoLookup, rotates),
		"credential changes, no lookup": orders(single, faults(2), retries(1), resolutions(1), rotates),
		"credential changes, by key":    orders(single, faults(2), retries(1), undoByKey, rotates),
		"address changes":               orders(single, faults(2), retries(1), resolutions(1), lookup, undoLookup, moves),
		"address changes, no lookup":    orders(single, faults(2), retries(1), undoByKey, moves),
		"keys expire":                   orders(single, faults(3), retries(1), lookup, undoLookup, func(b *bounds) { b.keysExpire = true }),
		"only the undo is idempotent":   orders(single, faults(2), idempotency(saga.NotIdempotent), undoIs(saga.Idempotent)),
		"the undo is not idempotent":    orders(single, faults(2), undoIs(saga.NotIdempotent), undoLookup),
		"a step kills its workers":      orders(single, faults(3), retries(1), lookup, func(b *bounds) { b.crashLoop = true }),
	})
}

// A saga with a pending request is neither completed nor compensated, whether the result is polled
// or delivered.
func TestG09_PendingResults(t *testing.T) {
	t.Parallel()
	runs := map[string]bounds{}
	for name, how := range map[string]async{"polls": polls, "callbacks": callbacks, "both": polls | callbacks} {
		by := asynchronous(how)
		runs[name+", two events"] = orders(by, faults(1))
		runs[name+", rejects resends, retry"] = orders(by, single, faults(3), idempotency(saga.Idempotent), retries(1))
		runs[name+", not idempotent, 1 resolution"] = orders(by, chain, faults(2), idempotency(saga.NotIdempotent), resolutions(1))
		runs[name+", lookups, deadline"] = orders(by, single, faults(2), lookup, undoLookup, maxElapsedExpires, retries(1))
		runs[name+", undone by key"] = orders(by, single, faults(2), idempotency(saga.NotIdempotent), undoByKey, maxElapsedExpires, retries(1))
		runs[name+", data loss"] = orders(by, single, faults(1), loss, idempotency(saga.NotIdempotent), retries(1))
	}
	checkAll(t, runs)
}

// A poll that gets a 404 ends a pending call or undo, unless the connection has changed.
func TestG10_DeletedRequests(t *testing.T) {
	t.Parallel()
	polled := asynchronous(polls)
	checkAll(t, map[string]bounds{
		"credential changes": orders(single, polled, deletes, rotates, faults(2), retries(1), resolutions(1)),
		"address changes":    orders(single, polled, deletes, moves, faults(2), retries(1), resolutions(1)),
		"aborted":            orders(single, abortable, deletes, rotates, faults(1), retries(1)),
	})
}

// Only an operator can compensate a saga past its pivot.
func TestG09_NoCompensationPastPivot(t *testing.T) {
	t.Parallel()
	checkAll(t, map[string]bounds{
		"1 fault, A is the pivot, an operator keeps":       orders(faults(1), pivot(0), resolutions(1)),
		"1 fault, A is the pivot, an operator compensates": orders(faults(1), pivot(0), func(b *bounds) { b.compensations = 1 }),
		"1 fault, B is the pivot of e1, retried, cancel":   orders(faults(1), pivot(1), retries(1), cancelAt(15)),
		"2 faults, A and B in parallel, A is the pivot":    orders(faults(2), independent, pivot(0), resolutions(1)),
		"not idempotent, lookups, A is the pivot, 2 resolutions": orders(faults(1), pivot(0),
			lookup, idempotency(saga.NotIdempotent), resolutions(2)),
	})
}

// During a hold, a rejection parks its step and blocks new calls until an operator retries the step
// or compensates the saga.
func TestG10_HoldBlocksCompensation(t *testing.T) {
	t.Parallel()
	decides := func(b *bounds) {
		b.retries = 2
		b.compensations = 1
	}
	checkAll(t, map[string]bounds{
		"1 fault, hold":                       orders(faults(1), hold),
		"hold, an operator decides":           orders(hold, decides),
		"1 fault, in parallel, hold, decided": orders(independent, faults(1), hold, decides, cancelAt(0)),
		"three events, heads only, hold": orders(headsOnly, plans([]saga.Rules{after(), after()}, []int{0}, []int{0}, []int{1}),
			hold, retries(1), cancelAt(0)),
	})
}

// A retry of a definitively rejected request has a new key, which never duplicates an effect.
func TestG04_RetryAfterRejectionHasNewKey(t *testing.T) {
	t.Parallel()
	declines := func(b *bounds) {
		b.declines = true
		b.retries = 2
	}
	checkAll(t, map[string]bounds{
		"3 faults":                  orders(single, faults(3), declines),
		"2 faults, rejects resends": orders(single, faults(2), declines, idempotency(saga.Idempotent), resolutions(1)),
		"2 faults, callbacks":       orders(single, faults(2), declines, asynchronous(callbacks)),
		"unmatched, no effect":      orders(single, faults(1), declines, unmatched(1), retries(2), resolutions(1)),
		"2 faults, redone":          orders(single, faults(2), declines, redos(1)),
	})
}

// Stopping at a rejected undo gives up only undos without an effect, and a later attempt then needs an operator.
func TestG07_OperatorStopsUndoing(t *testing.T) {
	t.Parallel()
	refused := func(b *bounds) {
		b.declines = true
		b.responses = successOnly
		b.resolutions = 1
	}
	checkAll(t, map[string]bounds{
		"2 faults":            orders(chain, refused, faults(2), retries(1)),
		"unmatched responses": orders(chain, refused, faults(1), unmatched(1)),
		"two events":          orders(refused, faults(1)),
		"an independent undo": orders(plans([]saga.Rules{after(), after("A"), after()}, []int{0, 1, 2}), refused, faults(1)),
		"created again":       orders(recreated, refused, faults(1), cancelAt(15), retries(1)),
		"data loss":           orders(chain, loss, refused, faults(1), func(b *bounds) { b.resolvesAfterLoss = true }),
	})
}

// Once an operator has accepted a result that the API reversed, the saga matches the API again.
func TestG09_OperatorAcceptsConflicts(t *testing.T) {
	t.Parallel()
	reversals := func(b *bounds) {
		b.reversals = true
		b.declines = true
		b.retries = 1
	}
	checkAll(t, map[string]bounds{
		"one step, twice":        orders(single, reversals, faults(2), resolutions(2)),
		"two events":             orders(reversals, faults(1), resolutions(1)),
		"hold":                   orders(chain, reversals, faults(1), resolutions(1), hold),
		"rejections are ignored": orders(chain, reversals, faults(1), resolutions(1), ignoreRejections(0)),
	})
}

// An in-doubt undo is looked up.
func TestG03_LookupResolvesInDoubtUndo(t *testing.T) {
	t.Parallel()
	ab := []saga.Rules{after(), after("A")}
	checkAll(t, map[string]bounds{
		"2 faults, not idempotent": orders(faults(2), lookup, undoLookup, idempotency(saga.NotIdempotent)),
		"3 faults, not idempotent, one event": orders(plans(ab, []int{0, 1}), faults(3),
			lookup, undoLookup, idempotency(saga.NotIdempotent)),
		"2 faults, rejects resends": orders(faults(2), undoLookup, idempotency(saga.Idempotent)),
		"2 faults, one attempt, 1 park, 1 resolution": orders(plans(ab, []int{0, 1}), faults(2), oneAttempt,
			parks(1), retries(1), resolutions(1), lookup, undoLookup, idempotency(saga.NotIdempotent)),
	})
}

func maxElapsedExpires(b *bounds) { b.maxElapsedExpires = true }

func pausable(b *bounds) { b.pausable = true }

// An in-doubt step requires operator action after Rules.MaxElapsed, even if its destination is
// paused.
func TestG09_PausedInDoubtStepsPark(t *testing.T) {
	t.Parallel()
	ab := []saga.Rules{after(), after("A")}
	checkAll(t, map[string]bounds{
		"1 fault, two events":  orders(faults(1), maxElapsedExpires, pausable),
		"2 faults, idempotent": orders(plans(ab, []int{0, 1}), faults(2), maxElapsedExpires, pausable),
		"2 faults, lookups, not idempotent": orders(plans(ab, []int{0, 1}), faults(2), lookup, undoLookup,
			idempotency(saga.NotIdempotent), maxElapsedExpires, pausable),
	})
}

// An in-doubt step is undone by key if that prevents it from taking effect later.
func TestG09_UndoByKey(t *testing.T) {
	t.Parallel()
	ab := []saga.Rules{after(), after("A")}
	checkAll(t, map[string]bounds{
		"2 faults, not idempotent":            orders(faults(2), undoByKey, idempotency(saga.NotIdempotent)),
		"3 faults, not idempotent, one event": orders(plans(ab, []int{0, 1}), faults(3), undoByKey, idempotency(saga.NotIdempotent)),
		"1 fault, not idempotent, three destinations, 1 park": orders(faults(1),
			plans([]saga.Rules{after(), after("A"), after()}, []int{0, 1, 2}), undoByKey, idempotency(saga.NotIdempotent), parks(1), retries(1)),
		"2 faults, rejects resends": orders(faults(2), undoByKey, idempotency(saga.Idempotent)),
	})
}

func loss(b *bounds) { b.losses = 1 }

// Rolling the store back and recovering it from the topics neither duplicates nor loses an effect
// (G3, G9, G12).
func TestG12_LostHistory(t *testing.T) {
	t.Parallel()
	ab := func(b *bounds) { plans([]saga.Rules{after(), after("A")}, []int{0, 1})(b) }
	checkAll(t, map[string]bounds{
		"idempotent, one event":     orders(loss, ab),
		"idempotent, two events":    orders(loss, cancelAt(0)),
		"not idempotent, one event": orders(loss, ab, idempotency(saga.NotIdempotent)),
		"not idempotent, 1 fault":   orders(loss, ab, idempotency(saga.NotIdempotent), faults(1), cancelAt(0)),
		"lookups, one event":        orders(loss, ab, idempotency(saga.NotIdempotent), lookup, undoLookup),
		"lookups, 1 fault":          orders(loss, ab, idempotency(saga.NotIdempotent), lookup, undoLookup, faults(1), cancelAt(0)),
		"lookups, two events": orders(loss, plans([]saga.Rules{after()}, []int{0}, []int{0}),
			idempotency(saga.NotIdempotent), lookup, undoLookup),
		"undone by key, not idempotent": orders(loss, ab, idempotency(saga.NotIdempotent), undoByKey),
		"unsafe undos":                  orders(loss, ab, idempotency(saga.SameResponse), undoIs(saga.NotIdempotent)),
		"rejects resends":               orders(loss, ab, idempotency(saga.Idempotent)),
		"in parallel, A is the pivot":   orders(loss, independent, pivot(0)),
		"rejections are ignored":        orders(loss, ab, ignoreRejections(0)),
		"1 park, retry":                 orders(loss, ab, parks(1), retries(1)),
	})
}

func lossOfTopics(b *bounds) {
	b.losses = 1
	b.losesTopics = true
}

// Events that are republished after the loss of both the store and the topics repeat no effect (G3).
func TestG12_LostTopics(t *testing.T) {
	t.Parallel()
	ab := func(b *bounds) { plans([]saga.Rules{after(), after("A")}, []int{0, 1})(b) }
	twoEvents := func(b *bounds) { plans([]saga.Rules{after()}, []int{0}, []int{0})(b) }
	checkAll(t, map[string]bounds{
		"idempotent":                 orders(lossOfTopics, ab),
		"not idempotent":             orders(lossOfTopics, ab, idempotency(saga.NotIdempotent)),
		"not idempotent, two events": orders(lossOfTopics, twoEvents, idempotency(saga.NotIdempotent)),
		"not idempotent, 1 retry":    orders(lossOfTopics, ab, idempotency(saga.NotIdempotent), retries(1)),
		"lookups":                    orders(lossOfTopics, ab, idempotency(saga.NotIdempotent), lookup, undoLookup),
		"undone by key":              orders(lossOfTopics, ab, idempotency(saga.NotIdempotent), undoByKey),
	})
}

func resends(n int) func(*bounds) { return func(b *bounds) { b.resends = n } }
func redos(n int) func(*bounds)   { return func(b *bounds) { b.redos = n } }

// Resending a successful step leaves exactly one effect, whether or not the destination lost the
// first.
func TestResend_LeavesOneEffect(t *testing.T) {
	t.Parallel()
	ab := func(b *bounds) { plans([]saga.Rules{after(), after("A")}, []int{0, 1})(b) }
	checkAll(t, map[string]bounds{
		"1 fault, one event":                   orders(ab, resends(2), faults(1)),
		"two events":                           orders(resends(2)),
		"1 fault, rejects resends":             orders(ab, resends(1), faults(1), idempotency(saga.Idempotent)),
		"1 fault, rejects resends, lookups":    orders(ab, resends(1), faults(1), lookup, undoLookup, idempotency(saga.Idempotent)),
		"1 fault, not idempotent, lookups":     orders(ab, resends(1), faults(1), lookup, undoLookup, idempotency(saga.NotIdempotent)),
		"1 park, retry":                        orders(ab, resends(1), parks(1), retries(1)),
		"unmatched, an operator decides":       orders(single, resends(1), faults(1), unmatched(1), retries(1), resolutions(2)),
		"rejects resends, an operator decides": orders(single, resends(1), faults(1), idempotency(saga.Idempotent), resolutions(2)),
		"not idempotent, an operator decides":  orders(ab, resends(2), idempotency(saga.NotIdempotent), resolutions(2)),
		"credential changes":                   orders(single, resends(1), retries(1), rotates),
		"address changes":                      orders(single, resends(1), resolutions(1), lookup, moves),
		"A is the pivot, an operator decides":  orders(ab, resends(1), pivot(0), resolutions(1)),
		"data loss":                            orders(ab, resends(2), loss, cancelAt(0)),
		"data loss, a cancel":                  orders(ab, resends(1), loss),
	})
}

// Redo reruns a step only after undoing it, and leaves exactly one effect.
func TestRedo_LeavesOneEffect(t *testing.T) {
	t.Parallel()
	one := func(b *bounds) { plans([]saga.Rules{after()}, []int{0})(b) }
	ab := func(b *bounds) { plans([]saga.Rules{after(), after("A")}, []int{0, 1})(b) }
	checkAll(t, map[string]bounds{
		"2 faults, one step, redone twice": orders(one, redos(2), faults(2)),
		"1 fault, one event":               orders(ab, redos(1), faults(1)),
		"two events":                       orders(redos(1)),
		"1 fault, in parallel":             orders(independent, redos(1), faults(1)),
		"1 fault, not idempotent, lookups": orders(ab, redos(1), faults(1), lookup, undoLookup, idempotency(saga.NotIdempotent)),
		"1 park, retry or skip":            orders(one, redos(1), parks(1), retries(1), resolutions(1)),
		"data loss":                        orders(one, redos(1), loss, cancelAt(0)),
		"data loss, two steps":             orders(ab, redos(1), loss, cancelAt(0)),
		"data loss, a cancel":              orders(one, redos(1), loss),
		"with resend":                      orders(one, redos(1), resends(1), faults(1)),
	})
}
