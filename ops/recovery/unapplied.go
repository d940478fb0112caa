package recovery

import (
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// lostEvent identifies a lost event in reports.
type lostEvent struct {
	id        saga.ID
	eventType string
	key       string
	// ofOrder reports whether key is known to be an order ID. Other aggregate types may use the
	// same key.
	ofOrder bool
	// saga and destinations are set for step and saga events.
	saga         saga.ID
	destinations []string
	// subject names what the event is about, as far as it could be decoded.
	subject string
	// unapplied is the reason why the event was not applied, or "".
	unapplied string
}

// markUnapplied records why an event was not applied.
func (h *history) markUnapplied(event saga.ID, reason string) { h.byID[event].unapplied = reason }

// takeLosses returns a Loss for each event marked as unapplied since the last call, in topic order.
// Events of erased orders are not losses.
func (h *history) takeLosses() []Loss {
	var out []Loss
	for _, e := range h.all {
		if e.unapplied != "" && (!e.ofOrder || !h.erased[e.key]) {
			at := time.Unix(uuid.UUID(e.id).Time().UnixTime()).UTC()
			what := fmt.Sprintf("%s not applied: %s: %s (event %s)", e.eventType, e.subject, e.unapplied, e.id)
			out = append(out, Loss{Description: what, From: at, To: at})
		}
		e.unapplied = ""
	}
	return out
}

// markOrderEvents sets ofOrder for step and saga events. They do not carry their aggregate type,
// and an erased saga is not in the database, so the type comes from the saga's destinations.
func (h *history) markOrderEvents(versions []*sagastore.Version) {
	onlyOrders := map[string]bool{}
	for _, v := range versions {
		only, seen := onlyOrders[v.Name]
		onlyOrders[v.Name] = (only || !seen) && h.source != nil && v.Aggregate == h.source.Aggregate
	}
	sagas := map[saga.ID]bool{}
	for _, e := range h.all {
		if slices.ContainsFunc(e.destinations, func(name string) bool { return onlyOrders[name] }) {
			sagas[e.saga] = true
		}
	}
	for _, e := range h.all {
		e.ofOrder = e.ofOrder || sagas[e.saga]
	}
}

// markOrphans marks the step and saga events whose saga is not in owners.
func (h *history) markOrphans(owners map[saga.ID]sagastore.Key) {
	mark := func(id, event saga.ID) {
		if _, ok := owners[id]; !ok {
			h.markUnapplied(event, "the event that started the saga is missing")
		}
	}
	for id, steps := range h.steps {
		for _, p := range steps {
			mark(id, p.Event)
		}
	}
	for id, events := range h.sagas {
		for _, p := range events {
			mark(id, p.Event)
		}
	}
}
