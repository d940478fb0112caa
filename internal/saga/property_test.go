package saga_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ebbline/ebb/internal/saga"
)

// historiesPerWorld amortizes the cost of generating a world.
const historiesPerWorld = 10

// drawWorld generates bounds with a random dependency graph, random event plans and random rules.
func drawWorld(t *rapid.T) bounds {
	coin := func(label string) bool { return rapid.Bool().Draw(t, label) }
	b := bounds{}
	dests := rapid.IntRange(3, maxDests).Draw(t, "dests")
	for d := range dests {
		r := saga.Rules{
			Idempotency:      saga.Idempotency(rapid.SampledFrom([]int{2, 2, 2, 1, 0}).Draw(t, "idempotency")),
			IgnoreRejections: rapid.IntRange(0, 4).Draw(t, "ignoreRejections") == 0,
			MaxAttempts:      rapid.IntRange(1, 3).Draw(t, "attempts"),
			Lookup:           rapid.IntRange(0, 2).Draw(t, "lookup") == 0,
			UndoLookup:       rapid.IntRange(0, 2).Draw(t, "undoLookup") == 0,
			UndoByKey:        rapid.IntRange(0, 3).Draw(t, "undoByKey") == 0,
			UndoNone:         rapid.IntRange(0, 4).Draw(t, "undoNone") == 0,
			Pivot:            rapid.IntRange(0, 5).Draw(t, "pivot") == 0,
			BackoffBase:      time.Second,
			BackoffMax:       30 * time.Second,
		}
		r.UndoByKey = r.UndoByKey && !r.UndoNone
		if coin("undoKeyPolicy") {
			r.UndoKeyPolicy = &saga.KeyPolicy{Idempotency: saga.Idempotency(rapid.IntRange(0, 2).Draw(t, "undoIdempotency"))}
		}
		if coin("window") {
			r.Window = 5 * time.Minute
		}
		if coin("patience") {
			r.MaxElapsed = 3 * time.Minute
		}
		for x := range d {
			if coin("after") {
				r.After = append(r.After, destNames[x])
			}
		}
		b.rules = append(b.rules, r)
	}
	for e := range rapid.IntRange(1, maxEvents).Draw(t, "events") {
		var plan []int
		for d := range dests {
			if coin("planned") {
				plan = append(plan, d)
			}
			b.undoMode[e][d] = saga.UndoMode(rapid.SampledFrom([]int{2, 2, 2, 2, 1, 3}).Draw(t, "undo"))
			b.skip[e][d] = rapid.IntRange(0, 7).Draw(t, "skip") == 0
		}
		if len(plan) == 0 {
			plan = []int{e % dests}
		}
		b.plans = append(b.plans, plan)
		b.kinds = append(b.kinds, saga.Change)
	}
	b.kinds[0] = saga.Create
	if rapid.IntRange(0, 3).Draw(t, "late") == 0 {
		b.late[rapid.IntRange(0, dests-1).Draw(t, "lateDest")] = true
	}
	if rapid.IntRange(0, 5).Draw(t, "never") == 0 {
		b.never[rapid.IntRange(0, dests-1).Draw(t, "neverDest")] = true
	}
	b.cancel = rapid.SampledFrom([]int64{0, 15, 25, 99, 99}).Draw(t, "cancel")
	b.repartitioned = coin("grown")
	b.messages = coin("messages")
	b.unmatched = rapid.IntRange(0, 2).Draw(t, "unmatched")
	b.async = async(rapid.IntRange(0, 3).Draw(t, "async"))
	b.timeouts = b.async != callbacks && coin("timeouts")
	b.abort = rapid.SampledFrom([]saga.Abort{0, saga.AbortDue, saga.AbortUndoLater}).Draw(t, "abort")
	b.responses = responses(rapid.IntRange(0, 1).Draw(t, "answers"))
	return b
}

// spanEvents turns b into a world whose consumers read all events in order, and which has several creates.
func spanEvents(t *rapid.T, b *bounds) {
	b.lifecycle = true
	b.spansEvents = true
	b.repartitioned = false
	b.late = [maxDests]bool{}
	b.policy.KeepAfterPivot = rapid.Bool().Draw(t, "keepAfterPivot")
	for e := 1; e < len(b.kinds); e++ {
		kinds := []saga.EventKind{saga.Change, saga.Change, saga.Change, saga.Change, saga.Create, saga.Create, saga.Repeat}
		b.kinds[e] = rapid.SampledFrom(kinds).Draw(t, "kind")
	}
	for d := range b.rules {
		receivesCreate := false
		for e := range b.plans {
			receivesCreate = receivesCreate || b.kinds[e] == saga.Create && b.planned(e, d)
		}
		b.rules[d].PivotEvent = b.rules[d].Pivot && !receivesCreate && rapid.Bool().Draw(t, "pivotEvent")
		b.rules[d].ParkRejections = !b.rules[d].IgnoreRejections && rapid.IntRange(0, 3).Draw(t, "parkRejections") == 0
		if b.rules[d].ParkRejections && !b.rules[d].UndoByKey && rapid.Bool().Draw(t, "owed") {
			b.rules[d].UndoNone = true
		}
		if b.rules[d].IsOwed() && rapid.Bool().Draw(t, "unread") {
			b.rules[d].AfterUnread = b.rules[d].After
		}
	}
}

// addFaults adds random budgets for failures and operator actions.
func addFaults(t *rapid.T, b *bounds) {
	n := func(label string, most int) int { return rapid.IntRange(0, most).Draw(t, label) }
	b.faults = n("faults", 6)
	b.parks = n("parks", 2)
	b.retries = n("retries", 3)
	b.throttles = n("throttles", 4)
	b.outages = n("outages", 5)
	b.waits = 20
	b.resolutions = n("looks", 2)
	b.compensations = n("reversals", 1)
	b.holds = n("holds", 1)
	b.pausable = rapid.IntRange(0, 3).Draw(t, "pausable") == 0
}

// longHistory is a random history that is checked after every move and then run to quiescence.
type longHistory struct {
	*world
	t     *rapid.T
	moved []action
	log   []string
}

func (h *longHistory) happen(m action) {
	h.log = append(h.log, m.String())
	h.apply(m)
	h.checkJournal()
	h.check(h.checkInvariants())
}

func (h *longHistory) check(why string) {
	if why != "" {
		h.t.Fatalf("%s\n  %s\n%s", why, strings.Join(h.log, "\n  "), h)
	}
}

// runRandom applies random moves. It delays the cancel so that there is something to undo, and
// advances time only occasionally or when no other move is enabled.
func (h *longHistory) runRandom(steps int) {
	cancelAfter := rapid.IntRange(0, steps).Draw(h.t, "cancelAfter")
	for i := range steps {
		h.moved = h.actions(h.moved[:0])
		mayWait := rapid.IntRange(0, 9).Draw(h.t, "mayWait") == 0
		unlikely := func(m action) bool { return m.kind == actCancel && i < cancelAfter || m.kind == actWait && !mayWait }
		if !slices.ContainsFunc(h.moved, func(m action) bool { return !unlikely(m) }) {
			unlikely = func(m action) bool { return m.kind == actCancel && i < cancelAfter }
		}
		h.moved = slices.DeleteFunc(h.moved, unlikely)
		if len(h.moved) == 0 {
			return
		}
		h.happen(h.moved[rapid.IntRange(0, len(h.moved)-1).Draw(h.t, "move")])
		h.repeat()
	}
}

// repeat replays the idempotent transitions and checks that nothing changes (G11).
func (h *longHistory) repeat() {
	before := h.encodeStore(nil)
	h.repeats()
	if !bytes.Equal(before, h.encodeStore(nil)) {
		h.violate("G11: a duplicate changed the state")
	}
	h.check(h.violation)
}

// quiesce disables failures and applies moves in random order until only optional ones remain.
func (h *longHistory) quiesce() {
	b := *h.b
	b.faults = 0
	b.parks = 0
	b.retries = 0
	b.throttles = 0
	b.outages = 0
	b.waits = 0
	h.world.b = &b
	for idle := 0; idle < 3; {
		h.moved = slices.DeleteFunc(h.actions(h.moved[:0]), action.optional)
		if len(h.moved) == 0 {
			// Let backoffs and deadlines expire.
			idle++
			h.happen(action{kind: actWait})
			continue
		}
		idle = 0
		h.happen(h.moved[rapid.IntRange(0, len(h.moved)-1).Draw(h.t, "move")])
		if len(h.log) > 5000 {
			h.check("the history does not terminate")
		}
	}
	h.check(h.stuck())
}

// end runs the history to quiescence, then applies any outstanding cancel and does so again.
func (h *longHistory) end() {
	h.quiesce()
	if h.b.cancel != 0 && !h.canceled {
		h.happen(action{kind: actCancel})
		h.quiesce()
	}
}

func newHistory(t *rapid.T, b *bounds) *longHistory {
	h := &longHistory{world: newWorld(b), t: t}
	h.keepUndone = true
	return h
}

func TestG09_LongHistories(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		b := drawWorld(t)
		if rapid.Bool().Draw(t, "spansEvents") {
			spanEvents(t, &b)
		}
		addFaults(t, &b)
		for range historiesPerWorld {
			h := newHistory(t, &b)
			h.runRandom(rapid.IntRange(10, 150).Draw(t, "steps"))
			h.end()
		}
	})
}

// Without failures, each saga's steps are undone in exact reverse completion order.
func TestG07_UndoReversesCompletionOrder(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		b := drawWorld(t)
		b.unmatched = 0 // a step in doubt lets independent undos go first
		for e := range b.undoMode {
			for d := range b.undoMode[e] {
				if b.undoMode[e][d] == saga.UndoBroken {
					b.undoMode[e][d] = saga.UndoPinned
				}
			}
		}
		h := newHistory(t, &b)
		h.runRandom(rapid.IntRange(10, 80).Draw(t, "steps"))
		h.end()
		for _, s := range h.agg.Sagas {
			e := eventIndex(s)
			var last int64 = 1 << 62
			for _, p := range h.undone {
				if p.e != e {
					continue
				}
				seq := h.step(p.e, p.d, do).Seq
				if seq >= last {
					t.Fatalf("e%d undid %v, not the reverse of completion\n  %s\n%s", e+1, h.undone, strings.Join(h.log, "\n  "), h)
				}
				last = seq
			}
		}
	})
}
