package money

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/ebbline/ebb/test/simulation/story"
)

// Result is what a provider's dashboard shows for a request.
type Result int

// The results of a request.
const (
	NotReceived Result = iota
	Pending
	Succeeded
	Refused
)

// LookUp returns what has become of the request with an idempotency key, and the response that says so.
func (a *Account) LookUp(key string) (Result, Reply) {
	reply, received := a.replies[key]
	p := a.payment(reply.newPayment)
	switch {
	case !received:
		return NotReceived, reply
	case reply.Status != http.StatusOK:
		return Refused, reply
	case a.refundWith(reply.id()) != nil && a.refundWith(reply.id()).Status == "failed":
		return Refused, success(a.refundWith(reply.id()))
	case p == nil:
		return Succeeded, reply
	case p.wasAuthorized:
		return Succeeded, success(payment{ID: p.ID, Status: "authorized"})
	case p.Status == "requires_action":
		return Pending, reply
	}
	return Refused, success(p)
}

// CallByHand returns the account as it would be after an operator has made an event's call by hand, and the provider's
// response. sent is the request that Ebb has tried, which is zero if there was none. The account is nil if the call
// cannot be made, or if a careful operator would see that the customer has already paid.
//
// An operator can move money in ways that Ebb cannot, such as with another card or a bank transfer. Any other call is
// made by repeating the request.
func (o *Order) CallByHand(event int, destination string, undo bool, sent Request) (*Account, Reply) {
	a := o.Account.Clone()
	amount := o.Event(event).amount
	reply := notFound
	switch {
	case destination == "capture" && !undo:
		if a.holdings().captured+amount <= o.terms().total {
			reply = a.chargeByHand(amount)
		}
	case destination == "refund" && !undo:
		if i := slices.IndexFunc(a.payments, func(p payment) bool { return p.captured-p.refunded >= amount }); i >= 0 {
			reply = a.refund(&a.payments[i], &amount)
		}
	case destination == "capture" && a.credited > 0: // the customer keeps the credit
		if i := slices.IndexFunc(a.payments, func(p payment) bool { return p.captured > p.refunded }); i >= 0 && a.holdings().paid() > 0 {
			reply = a.refund(&a.payments[i], new(a.holdings().paid()))
		}
	case destination == "credit" || destination == "fee":
		reply = a.Process(Request{Method: http.MethodPost, Path: "/" + destination + "s", Body: fmt.Appendf(nil, `{"amount":%d}`, amount)})
	case sent.Path != "":
		sent.Key = ""
		reply = a.Process(sent)
	}
	created := a.payment(reply.newPayment)
	if reply.Status != http.StatusOK || created != nil && !created.wasAuthorized {
		return nil, reply
	}
	return a, reply
}

// chargeByHand captures an amount from an authorization that covers it, or else from a new payment.
func (a *Account) chargeByHand(amount int64) Reply {
	request := requestBody{Amount: &amount, Final: new(false)}
	for i := range a.payments {
		reply := a.payments[i].capture(request)
		if reply.Status == http.StatusOK {
			return reply
		}
	}
	created := a.createPayment(amount, "")
	return a.payment(created.newPayment).capture(request)
}

// RecordAction tells the shop what an operator has decided about an event. action is spelled like its flag, and
// destination is empty unless the action is about one call.
func (o *Order) RecordAction(action string, event int, destination string) {
	if action == "not-needed" {
		o.notNeeded = append(o.notNeeded, destination)
	}
	// An operator who undoes or skips a return or a fee waives its call. Once the order is undone too, no status says so.
	if (action == "compensate" || action == "skip") && slices.Contains(story.Variants, o.example) {
		o.notNeeded = append(o.notNeeded, owedCalls[o.Event(event).Type]...)
	}
	h := o.Account.holdings()
	isPaid := h.captured-h.refunded >= o.shipped()
	isAboutPaidCapture := destination == "capture" && isPaid
	switch {
	case action == "manual" && o.Event(event).outcome.isUndoing():
		// The operator's call is undone with the rest of its event, so a write-off stands.
	case action == "manual" && isAboutPaidCapture:
		// The customer has paid after all. See "Handle the outcomes" in examples/checkout/README.md.
		o.writtenOff = false
	case action == "skip" && isAboutPaidCapture:
		// Giving up a second capture of the same goods writes nothing off.
	case action == "compensate" && isPaid && o.isCapturedUnderAnotherRow(event):
		// Neither does undoing a second row for them.
	case o.shipped() > 0 && slices.Contains([]string{"cancel", "compensate", "skip"}, action):
		o.writtenOff = true
	}
}

// isCapturedUnderAnotherRow reports whether an event is a shipment, and the capture of another shipment row has succeeded.
func (o *Order) isCapturedUnderAnotherRow(event int) bool {
	if o.Event(event).Type != shipped {
		return false
	}
	return slices.ContainsFunc(o.Events, func(e *Event) bool {
		return e.Number != event && e.Type == shipped && e.outcome.Results["capture"].State == "SUCCEEDED"
	})
}
