package saga_test

import "github.com/ebbline/ebb/internal/saga"

// store is an aggregate state visited by a search. There are few of them, because most of the state
// space comes from the environment, so each store's transitions are computed and checked only once.
type store struct {
	id           uint32
	sagas        []*saga.Saga // read-only
	cancelMarker int64
	checked      [16]bool // indexed by circumstances
}

// transition is the effect of a move on a store.
type transition struct {
	to        uint32 // ID of the resulting store
	requested uint8  // bitmask of events with compensation requested
	applied   bool   // false if legitimately rejected
}

// stores holds the stores visited by a search.
type stores struct {
	all    []*store
	byForm map[string]*store     // see encodeStore
	form   []byte                // scratch buffer for lookups
	next   map[uint64]transition // by store ID and inputs; see transit
}

// enter makes j the world's current store.
func (w *world) enter(j *store) {
	w.at = j
	w.agg.Sagas = j.sagas
	w.agg.CancelLimit = j.cancelMarker
}

// copyOf loads a mutable copy of j into the world's aggregate. The copy is valid until the next
// call.
func (w *world) copyOf(j *store) {
	w.agg.Sagas = w.order[:0]
	w.agg.CancelLimit = j.cancelMarker
	for i, from := range j.sagas {
		s := &w.sagas[i]
		steps := &w.steps[i]
		*s = *from
		s.Steps = w.lists[i][:0]
		for n, t := range from.Steps {
			steps[n] = *t
			s.Steps = append(s.Steps, &steps[n])
		}
		w.agg.Sagas = append(w.agg.Sagas, s)
	}
}

// intern interns the aggregate's state and makes it the current store.
func (w *world) intern() {
	w.visited.form = w.encodeStore(w.visited.form[:0])
	j := w.visited.byForm[string(w.visited.form)]
	if j == nil {
		form := string(w.visited.form)
		j = &store{id: uint32(len(w.visited.all))}
		j.sagas, j.cancelMarker = w.decodeJournal(form)
		w.visited.all = append(w.visited.all, j)
		w.visited.byForm[form] = j
	}
	w.enter(j)
}

// applyTransition applies a move, which may finish a call, to the store and checks its changes and
// emissions. It reports whether the store accepted the move.
func (w *world) applyTransition(m action, finished call) (applied bool) {
	if w.b.redos > 0 {
		e := int(m.e)
		d := int(m.d)
		if t := w.step(e, d, do); t != nil && t.State == saga.Succeeded && m.kind != actReverse {
			defer func() {
				if w.step(e, d, do).Seq == 0 {
					w.redone(m)
				}
			}()
		}
	}
	if w.visited == nil { // a random history
		return w.request(w.make(m, finished))
	}
	// The key covers every input of the transition. The call slot is irrelevant.
	m.i = 0
	key := uint64(w.at.id)<<32 | uint64(m.pack()|uint32(finished)<<20|w.envMask()<<24|uint32(w.lostEvents)<<28)
	n, known := w.visited.next[key]
	if known {
		w.enter(w.visited.all[n.to])
	} else {
		w.copyOf(w.at)
		n = w.make(m, finished)
		w.intern()
		n.to = w.at.id
		w.visited.next[key] = n
	}
	return w.request(n)
}

func (w *world) make(m action, finished call) transition {
	w.before()
	omitted := w.omitQueued(m)
	rejected := w.rejectedCreates()
	applied := w.transition(m, finished)
	if len(omitted) > 0 && w.rejectedCreates() > rejected { // the store repeats the transaction with all sagas
		w.agg.TakeEmissions()
		w.copyOf(w.at)
		w.before()
		omitted = nil
		applied = w.transition(m, finished)
	}
	if len(omitted) > 0 {
		w.agg.Sagas = append(w.agg.Sagas, omitted...)
		w.agg.Sort()
	}
	w.expireNewTimers()
	return transition{applied: applied, requested: w.checkAction(m)}
}

// envMask returns a bitmask of the state that determines env.
func (w *world) envMask() uint32 {
	return uint32(bit(w.overdue, 0) | bit(w.onHold, 1) | bit(w.paused, 2) | bit(w.rotated, 3))
}

// request sends a transition's messages to the compensator.
func (w *world) request(n transition) (applied bool) {
	for e := range w.b.plans {
		if w.b.messages && n.requested>>e&1 != 0 {
			w.msg[e] = messageSent
		}
	}
	return n.applied
}

// checkStore checks the store's own invariants, including that replayed transitions leave it
// unchanged (G11).
func (w *world) checkStore() {
	at := w.at
	done := &at.checked[w.envMask()]
	if *done {
		return
	}
	*done = true
	w.checkJournal()
	w.copyOf(at)
	w.repeats()
	w.intern()
	if w.at != at {
		w.violate("G11: a duplicate changed the state")
	}
	w.enter(at)
}
