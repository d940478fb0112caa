package money

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ebbline/ebb/test/simulation/story"
)

// Prices. The smallest parcel and a return are each one item, and an edit adds two.
const (
	itemPrice  int64 = 1250
	orderTotal int64 = 5450
)

// EventsFor returns the events that the shop of an example writes for a move, or nil if it does not allow the move. It
// changes nothing: the caller passes them to Write.
//
// A payload has the fields that any of the examples reads. A careful shop writes those of both its old and its new files
// around a deployment.
func (o *Order) EventsFor(m story.Move, example string) []*Event {
	events := o.decide(m, example)
	number := max(m.Event, o.NextEvent())
	for i, e := range events {
		e.Number = number + i
	}
	return events
}

// NextEvent returns the lowest number that a new event can have.
func (o *Order) NextEvent() int {
	if len(o.Events) == 0 {
		return 1
	}
	return o.Events[len(o.Events)-1].Number + 1
}

func (o *Order) decide(m story.Move, example string) []*Event {
	if m.Kind == story.Place {
		return o.place(m.What, cmp.Or(m.Currency, "EUR"), example)
	}
	if len(o.Events) == 0 {
		return nil
	}
	switch m.Kind {
	case story.Cancel:
		return o.cancel(example)
	case story.Change:
		return o.change(m.What, example)
	case story.Correct:
		return o.correctAddress(example)
	case story.Ship:
		return o.ship(m.What, example)
	case story.Return:
		return o.acceptReturn(fmt.Sprint("r-", len(o.events(returned))+1), itemPrice)
	case story.Fee:
		return o.incurFee(example)
	case story.Repeat:
		if e := o.Event(m.Ref); e != nil {
			return []*Event{{Type: e.Type, Payload: e.Payload, amount: e.amount}}
		}
	}
	return nil
}

// newEvent returns an event of an attempt, with the fields that all payloads have.
func (o *Order) newEvent(eventType string, attempt int, payload map[string]any) *Event {
	payload["orderId"] = fmt.Sprint(o.Number)
	payload["attemptId"] = fmt.Sprintf("%d/%d", o.Number, attempt)
	return &Event{Type: eventType, Payload: payload, attempt: attempt}
}

// place follows examples/another-card.
func (o *Order) place(what, currency, example string) []*Event {
	var events []*Event
	if len(o.Events) > 0 {
		previous := o.placement()
		if example == story.Prepaid || previous.outcome.isCompleted() || o.shipped() > 0 || len(o.currentEvents(canceled)) > 0 {
			return nil
		}
		if !previous.outcome.isUndoing() {
			events = append(events, o.newEvent(canceled, previous.attempt, map[string]any{}))
		}
	}
	attempt := len(o.events(placed)) + 1
	country := countryFor(what, "DE")
	e := o.newEvent(placed, attempt, map[string]any{
		"customer": fmt.Sprint("c-", o.Number), "cardToken": cmp.Or(what, "valid"), "skus": []string{"kettle", "mug"},
		"total": orderTotal, "currency": currency, "country": country,
	})
	e.amount = orderTotal
	e.country = country
	events = append(events, e)
	if example == story.CorrectAddress {
		events = append(events, o.requestLabel(attempt, country))
	}
	return events
}

func countryFor(what, served string) string {
	if what == story.Unserved {
		return unservedCountry
	}
	return served
}

func (o *Order) requestLabel(attempt int, country string) *Event {
	e := o.newEvent(labelRequested, attempt, map[string]any{"requestId": len(o.events(labelRequested)) + 1, "country": country})
	e.country = country
	return e
}

// correctAddress follows examples/correct-address.
func (o *Order) correctAddress(example string) []*Event {
	requests := o.currentEvents(labelRequested)
	if example != story.CorrectAddress || len(requests) == 0 || o.isCanceled() || o.placement().outcome.isUndoing() {
		return nil
	}
	if !requests[len(requests)-1].outcome.isUndone() || o.shipped() > 0 {
		return nil
	}
	return []*Event{o.requestLabel(o.placement().attempt, "AT")}
}

// cancel follows the checkout, or for an order that has shipped, the examples that have another event for that.
func (o *Order) cancel(example string) []*Event {
	placement := o.placement()
	if len(o.currentEvents(canceled)) > 0 || len(o.events(remainderCanceled)) > 0 || placement.outcome.isUndone() {
		return nil
	}
	unshipped := o.terms().total - o.shipped()
	switch {
	case example == story.RefundRemainder && unshipped == 0:
		return o.acceptReturn("remainder", o.shipped()-o.sum(returned))
	case example == story.PartialShipments && unshipped > 0 && o.shipped() > 0:
		return []*Event{o.newEvent(remainderCanceled, placement.attempt, map[string]any{"amount": unshipped, "skus": []string{"kettle"}})}
	}
	return []*Event{o.newEvent(canceled, placement.attempt, map[string]any{})}
}

// change follows examples/change-order.
func (o *Order) change(what, example string) []*Event {
	if example != story.ChangeOrder || !o.isConfirmed() || o.shipped() > 0 {
		return nil
	}
	old := o.terms()
	e := o.newEvent(edited, o.placement().attempt, map[string]any{"editId": len(o.events(edited)) + 1})
	if what != story.OnlyAddress && old.paymentID != "" {
		e.amount = old.total + 2*itemPrice
		e.Payload["total"] = e.amount
		e.Payload["currency"] = "EUR"
		e.Payload["cardToken"] = cmp.Or(what, "valid")
		e.Payload["previousPaymentId"] = old.paymentID
	}
	if what != story.OnlyTotal && old.labelID != "" {
		e.country = countryFor(what, "CH")
		if e.country == old.country {
			e.country = "DE"
		}
		e.Payload["country"] = e.country
		e.Payload["previousLabelId"] = old.labelID
	}
	if e.amount == 0 && e.country == "" {
		return nil
	}
	return []*Event{e}
}

func (o *Order) ship(what, example string) []*Event {
	t := o.terms()
	amount := t.total - o.shipped()
	if what == story.Parcel && example == story.PartialShipments {
		amount = min(amount, itemPrice)
	}
	mayShip := o.isConfirmed()
	if what == story.Late {
		// The checkout's README expects a canceled order to ship. The example for parcels forbids that, and that for two phases
		// ignores shipments. An edited order is left out, because its next attempt would have another total. So is a shop without a pivot.
		isExpected := example != story.PartialShipments && example != story.TryConfirmCancel && !takesGoodsBack(example)
		mayShip = isExpected && o.confirmed > 0 && o.shipped() == 0 && len(o.events(edited)) == 0
	}
	if !mayShip || amount == 0 || len(o.events(remainderCanceled)) > 0 {
		return nil
	}
	e := o.newEvent(shipped, o.confirmed, map[string]any{"shipmentId": len(o.events(shipped)) + 1, "total": t.total, "amount": amount})
	e.amount = amount
	e.country = t.country
	return []*Event{e}
}

// acceptReturn refunds goods that the customer has, unless the shop has learned that their shipment or the order was undone.
func (o *Order) acceptReturn(id string, amount int64) []*Event {
	isUndoing := o.placement().isUndoing() || slices.ContainsFunc(o.events(shipped), (*Event).isUndoing)
	isTakenBack := takesGoodsBack(o.example) && o.isCanceled()
	if amount <= 0 || amount > o.shipped()-o.sum(returned) || isUndoing || isTakenBack {
		return nil
	}
	e := o.newEvent(returned, o.placement().attempt, map[string]any{"returnId": id, "amount": amount})
	if o.example == story.Prepaid {
		e.Payload["paymentId"] = o.prepayment()
	}
	e.amount = amount
	return []*Event{e}
}

// ScanLabel uses up a label of an order that has shipped, and reports whether there was one.
func (o *Order) ScanLabel() bool {
	i := slices.IndexFunc(o.Account.labels, func(l label) bool { return l.Status == "purchased" })
	if i < 0 || o.shipped() == 0 {
		return false
	}
	o.Account.labels[i].Status = "used"
	return true
}
