package saga_test

import "github.com/ebbline/ebb/internal/saga"

// canAccept reports whether the API can respond that the move's request is pending.
func (w *world) canAccept(m action) bool {
	yes, _ := w.responses(m)
	return yes && (w.b.async != 0 || w.rules[m.d].HasLookup(directions[m.dir]))
}

// unmatchedActions appends the move in which a response matches no rule. Its status says nothing about
// whether the request took effect.
func (w *world) unmatchedActions(out []action, c call, m action) []action {
	if int(w.unmatched) == w.b.unmatched || c.isLookup() {
		return out
	}
	m.kind = actUnmatched
	return append(out, m)
}

// resultActions appends the moves that supply a step's result outside an attempt.
func (w *world) resultActions(out []action, t *saga.Step, m action) []action {
	add := func(k actionKind) {
		m.kind = k
		out = append(out, m)
	}
	if t.Reclassifiable() && int(w.retries) < w.b.retries {
		if !t.Pending() {
			add(actReclassify)
		}
		if t.Pending() || w.stored[m.e][m.d][m.dir] == callRejected {
			add(actReclassifyAsRetry)
		}
	}
	if w.b.async&callbacks == 0 {
		return out
	}
	if w.finalResult(m) != callNone {
		add(actDeliver)
	}
	if t.State == saga.Succeeded && int(w.faults) < w.b.faults {
		add(actContradict)
	}
	return out
}

// finalResult returns the result that the API can report by callback, or callNone. A failure is
// reported once nothing is left in the network, even if a worker is about to send the request again.
func (w *world) finalResult(m action) call {
	t := w.step(int(m.e), int(m.d), int(m.dir))
	switch {
	case m.dir == do && w.effect[m.e][m.d] == applied, m.dir == undo && w.undid[m.e][m.d] > 0:
		return callSucceeded
	case t.Epoch == 0 || w.net[m.e][m.d][m.dir] > 0:
		return callNone
	}
	for _, c := range w.calls[m.e][m.d][m.dir] {
		if c.phase() == callInFlight && !c.isLookup() && (!c.current() || t.State != saga.Calling) {
			return callNone // the consistency delay covers stale workers
		}
	}
	return callRejected
}

// callback delivers the API's result, or the opposite of a recorded success.
func (w *world) callback(m action) {
	if m.kind == actContradict {
		w.faults++
		w.applyTransition(m, callRejected)
		return
	}
	w.applyTransition(m, w.finalResult(m))
}

// deliverResult calls Deliver and checks that it overwrites no final result.
func (w *world) deliverResult(m action, result call) error {
	t := w.step(int(m.e), int(m.d), int(m.dir))
	before := *t
	got, err := w.agg.Deliver(w.env(), eventID(int(m.e)), t.Dest, t.Dir, w.result(m, result))
	before.Conflict = t.Conflict
	contradicts := m.kind == actContradict || before.CompletedManually
	switch {
	case got != saga.DeliveryApplied && before != *t, got == saga.DeliveryApplied && before.State.Terminal() && !before.ResultUnknown():
		w.violate("%q changed a step that was %s", m, before.State)
	case contradicts && (got != saga.DeliveryConflict || w.saga(int(m.e)).Attention == ""):
		w.violate("%q did not alert an operator", m)
	}
	return err
}

func (w *world) encodeUnmatched(out []byte) []byte {
	out = append(out, w.unmatched)
	for e, plan := range w.b.plans {
		for _, d := range plan {
			out = append(out, byte(w.stored[e][d][do]|w.stored[e][d][undo]<<4))
		}
	}
	return out
}

func (w *world) decodeUnmatched(in []byte) []byte {
	w.unmatched = in[0]
	in = in[1:]
	for e, plan := range w.b.plans {
		for _, d := range plan {
			w.stored[e][d] = [2]call{call(in[0] & 15), call(in[0] >> 4)}
			in = in[1:]
		}
	}
	return in
}
