package recovery

import (
	"fmt"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// lostEvent identifies a lost event in reports.
type lostEvent struct {
	id        saga.ID
	eventType string
	key       string
	source    string // set only for the result of a step
	// subject names what the event is about, as far as it could be decoded.
	subject string
	// unapplied is the reason why the event was not applied, or "".
	unapplied string
}

// markUnapplied records why an event was not applied.
func (h *history) markUnapplied(event saga.ID, reason string) { h.byID[event].unapplied = reason }

// takeLosses returns a Loss for each event marked as unapplied since the last call, in topic order.
func (h *history) takeLosses() []Loss {
	var out []Loss
	for _, e := range h.all {
		if e.unapplied != "" {
			at := e.id.Time().UTC()
			what := fmt.Sprintf("%s not applied: %s: %s (event %s)", e.eventType, e.subject, e.unapplied, e.id)
			out = append(out, Loss{Description: what, From: at, To: at})
		}
		e.unapplied = ""
	}
	return out
}

// markOrphans marks the step and saga events whose saga is not in owners.
func (h *history) markOrphans(owners map[saga.ID]sagastore.Key) {
	mark := func(id, event saga.ID) {
		_, known := owners[id]
		if !known {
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
