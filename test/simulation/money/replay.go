package money

import (
	"maps"
	"slices"
)

// collections maps the destinations whose calls an edit voids to the collections of their providers.
var collections = map[string]string{"authorize": "payments", "label": "labels"}

// previousIDFields maps them to the field in which an edit names what it voids.
var previousIDFields = map[string]string{"authorize": "previousPaymentId", "label": "previousLabelId"}

// CanLose reports whether LoseData is possible. That takes an edit which has replaced a call to the destination, and an
// order without a shipment or an unfinished payment, whose loss no replay could repair.
func (o *Order) CanLose(destination string) bool {
	isReplacement := func(e *Event) bool { return e.replaces(destination) && e.outcome.isCompleted() }
	return slices.ContainsFunc(o.events(edited), isReplacement) && o.shipped() == 0 && o.Account.holdings().challenges == 0
}

// LoseData makes the provider of a destination forget the order and its idempotency keys, as if it had been restored from
// a backup.
func (o *Order) LoseData(destination string) {
	a := o.Account
	o.lost = append(o.lost, destination)
	maps.DeleteFunc(a.replies, func(_ string, r Reply) bool { return r.collection == collections[destination] })
	if destination == "authorize" {
		for i := range a.payments {
			a.payments[i] = payment{} // it stays, so that its ID is not used again
		}
		return
	}
	for i := range a.labels {
		a.labels[i] = label{Status: "voided"}
	}
}

// replaces reports whether e is an edit that voids the earlier call to a destination.
func (e *Event) replaces(destination string) bool {
	return e.Payload[previousIDFields[destination]] != nil
}

// StillNeeds reports whether the order needs an event's call to a destination, because no later edit or capture has taken
// its place.
func (o *Order) StillNeeds(event int, destination string) bool {
	if destination == "authorize" && o.shipped() > 0 {
		return false
	}
	return !slices.ContainsFunc(o.events(edited), func(e *Event) bool {
		return e.Number > event && e.replaces(destination) && !e.outcome.isUndone()
	})
}

// HasOpenEdit reports whether an edit of the order has neither completed nor been undone.
func (o *Order) HasOpenEdit() bool {
	return slices.ContainsFunc(o.events(edited), func(e *Event) bool { return !e.outcome.isCompleted() && !e.outcome.isUndone() })
}

// RecordRedo notes that an operator has asked to replace the ID which the shop has from a destination.
func (o *Order) RecordRedo(destination string) {
	t := o.terms()
	ids := map[string]string{"authorize": t.paymentID, "label": t.labelID}
	o.redoneIDs = append(o.redoneIDs, ids[destination])
}

// NamesRedoneID reports whether an event names an ID that a redo was meant to replace.
func (o *Order) NamesRedoneID(event int) bool {
	for _, field := range previousIDFields {
		id, isNamed := o.Event(event).Payload[field].(string)
		if isNamed && slices.Contains(o.redoneIDs, id) {
			return true
		}
	}
	return false
}
