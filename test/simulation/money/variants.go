package money

import (
	"fmt"
	"slices"

	"github.com/ebbline/ebb/test/simulation/story"
)

// The shops of story.Variants owe or are owed something that no undo settles by itself.
//
//   - The prepaid shop takes the payment on its own page. If the order is undone, it refunds all but the returns, which
//     it has asked Ebb to refund.
//   - The shop with store credit grants credit for a return. That counts as money paid back.
//   - The shop with fees charges one on a later event. A cancel does not waive it.
//
// The first two have no pivot. A customer who cancels after the shipment sends everything back, and owes nothing.

const feeAmount int64 = 300

// owedCalls maps the events whose call is owed to its possible destinations.
var owedCalls = map[string][]string{returned: {"refund", "credit"}, feeIncurred: {"fee"}}

// takesGoodsBack reports whether the shop of an example undoes an order that has shipped.
func takesGoodsBack(example string) bool {
	return example == story.Prepaid || example == story.StoreCredit
}

// Write adds an event of the shop of an example to the order.
func (o *Order) Write(e *Event, example string) {
	o.Events = append(o.Events, e)
	o.example = example
	if example == story.Prepaid && len(o.Events) == 1 {
		o.Account.chargeByHand(orderTotal)
	}
}

// prepayment returns the ID of the payment that the prepaid shop has taken.
func (o *Order) prepayment() string { return o.Account.newID("pay", 0) }

// refundPrepayment refunds what the prepaid shop owes by itself, once its order is being undone.
func (o *Order) refundPrepayment() {
	if o.example != story.Prepaid || o.isRefundedByShop || !o.placement().outcome.isUndoing() {
		return
	}
	o.isRefundedByShop = true
	o.Account.refund(o.Account.payment(o.prepayment()), new(orderTotal-o.sum(returned)))
}

// incurFee charges a fee for an order that is ready to ship, or has shipped.
func (o *Order) incurFee(example string) []*Event {
	if example != story.Fees || !o.isConfirmed() {
		return nil
	}
	id := fmt.Sprint("f-", len(o.events(feeIncurred))+1)
	e := o.newEvent(feeIncurred, o.placement().attempt, map[string]any{"feeId": id, "amount": feeAmount})
	e.amount = feeAmount
	return []*Event{e}
}

// LedgerAllows reports whether an operator who looks at the providers' ledgers would take an action on an event. action is
// spelled like its flag. destination is empty unless the action is about one call. isUndoOpen says whether Ebb may
// still refund the order's charge.
//
// It answers two questions: whether a call is still owed although its order is undone, and whether the refund of a charge
// would pay a return again.
func (o *Order) LedgerAllows(action string, event int, destination string, undo, isUndoOpen bool) bool {
	e := o.Event(event)
	h := o.Account.holdings()
	sends := action == "retry" || action == "manual"
	switch {
	case e.Type == shipped && action == "retry" && (undo || destination == "") && e.outcome.isUndoing():
		return h.credited == 0
	case e.Type == feeIncurred && action == "not-needed":
		return h.fees >= o.sum(feeIncurred)
	case e.Type == returned && (o.placement().outcome.isUndoing() || slices.ContainsFunc(o.events(shipped), (*Event).isUndoing)):
		isOwed := h.paid() >= e.amount && !isUndoOpen
		return !(sends && !isOwed || action == "not-needed" && isOwed)
	}
	return true
}

func (e *Event) isUndoing() bool { return e.outcome.isUndoing() }
