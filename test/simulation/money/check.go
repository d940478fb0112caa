package money

import (
	"fmt"
	"slices"
)

// Fault is a way in which the providers hold something else than the shop meant.
type Fault string

// The faults, from the gravest to the mildest.
const (
	Overcharged   Fault = "overcharged"    // the customer has paid more than the total, or for a part that has not left
	Uncharged     Fault = "uncharged"      // goods have left, and were not paid for
	OverRefunded  Fault = "over-refunded"  // the customer got money back for goods that were not returned
	Unrefunded    Fault = "unrefunded"     // the customer has paid for goods that were returned or canceled
	FeeMissing    Fault = "fee-missing"    // a fee was not charged
	HoldLeft      Fault = "hold-left"      // more is authorized than can still be owed, or an abandoned payment can be completed
	NotAuthorized Fault = "not-authorized" // goods are to ship, and no authorization covers them
	LabelMissing  Fault = "label-missing"  // the order has no label for its address
	LabelLeft     Fault = "label-left"     // a label is not needed, and was not voided
	StockMissing  Fault = "stock-missing"  // the order has no reservation
	StockLeft     Fault = "stock-left"     // a reservation is not needed, and was not released
)

// holdings sums up an account.
type holdings struct {
	held, captured, refunded int64
	credited, fees           int64
	// challenges counts the payments that the customer can still complete.
	challenges int
	// hasExpired reports whether the provider has ended an authorization by itself.
	hasExpired bool
	// labels has the country of each label that was not voided.
	labels       []string
	reservations int
}

// paid returns what the goods have cost the customer so far.
func (h holdings) paid() int64 { return h.captured - h.refunded - h.credited }

func (a *Account) holdings() holdings {
	h := holdings{credited: a.credited, fees: a.fees}
	for _, p := range a.payments {
		h.held += p.held
		h.captured += p.captured
		h.refunded += p.refunded
		h.hasExpired = h.hasExpired || p.Status == "expired"
		if p.Status == "requires_action" {
			h.challenges++
		}
	}
	for _, l := range a.labels {
		if l.Status != "voided" {
			h.labels = append(h.labels, l.country)
		}
	}
	for _, r := range a.reservations {
		if r.Status != "released" {
			h.reservations++
		}
	}
	return h
}

// String returns a line such as "held 5450, captured 0, refunded 0, labels [DE], reservations 1".
func (a *Account) String() string {
	h := a.holdings()
	const format = "held %d, captured %d, refunded %d, labels %v, reservations %d"
	line := fmt.Sprintf(format, h.held, h.captured, h.refunded, h.labels, h.reservations)
	if h.credited > 0 {
		line += fmt.Sprint(", credited ", h.credited)
	}
	if h.fees > 0 {
		line += fmt.Sprint(", fees ", h.fees)
	}
	return line
}

// intent is what the shop means an order to cost. For example, an order of 5450 has shipped a parcel of 1250, which has
// come back. It owes 0, and is worth 4200.
type intent struct {
	terms
	// isOpen is false for an order that was canceled, rejected or undone. It needs no label and no stock.
	isOpen bool
	// shipped is the value of the goods that have left and must be paid for, and owed that of those which the customer keeps.
	shipped, owed int64
	// worth is what the customer will have paid in the end. It must be held, unless the whole total is charged early.
	worth int64
	// fees is the sum of the fees, which are paid apart from the goods.
	fees int64
}

func (o *Order) intent() intent {
	i := intent{terms: o.terms(), shipped: o.shipped(), fees: o.sum(feeIncurred)}
	i.isOpen = !o.placement().outcome.isUndoing() && (i.shipped > 0 || !o.isCanceled())
	if !i.isOpen && (o.writtenOff || takesGoodsBack(o.example)) {
		i.shipped = 0
		return i
	}
	i.owed = i.shipped - o.sum(returned)
	i.worth = i.owed
	if i.isOpen && len(o.events(remainderCanceled)) == 0 {
		i.worth += i.total - i.shipped
	}
	return i
}

func (i intent) faults(h holdings) []Fault {
	paid := h.paid()
	refundsDue := max(i.shipped-i.owed-h.refunded-h.credited, 0)
	needed := 0
	if i.isOpen {
		needed = 1
	}
	var faults []Fault
	add := func(f Fault, applies bool) {
		if applies {
			faults = append(faults, f)
		}
	}
	add(Overcharged, i.isOpen && (paid > i.total || paid > i.shipped && h.held > 0 && h.captured < i.total))
	add(Overcharged, h.fees > i.fees)
	add(Uncharged, paid < i.owed && h.captured < i.shipped)
	add(OverRefunded, paid < i.owed && h.captured >= i.shipped)
	add(Unrefunded, paid > i.worth || paid > i.owed && refundsDue > 0)
	add(FeeMissing, h.fees < i.fees)
	add(HoldLeft, h.held > 0 && paid-refundsDue+h.held > i.worth || h.challenges > 0)
	add(NotAuthorized, max(paid, i.owed)+h.held < i.worth && !h.hasExpired)
	add(LabelMissing, i.isOpen && !slices.Contains(h.labels, i.country))
	add(LabelLeft, len(h.labels) > needed)
	add(StockMissing, h.reservations < needed)
	add(StockLeft, h.reservations > needed)
	return faults
}

// withoutCall lists the faults that a reader expects if the call to a destination was not made.
var withoutCall = map[string][]Fault{
	"stock":           {StockMissing},
	"authorize":       {NotAuthorized},
	"dollars":         {NotAuthorized},
	"label":           {LabelMissing},
	"capture":         {Uncharged, OverRefunded, HoldLeft},
	"refund":          {Unrefunded},
	"credit":          {Unrefunded},
	"fee":             {FeeMissing},
	"void-payment":    {HoldLeft},
	"void-label":      {LabelLeft},
	"release-payment": {HoldLeft},
}

// withoutEvent lists the faults that a reader expects if an event was undone. An edit has none, because its order is meant
// to be as it was before.
var withoutEvent = map[string][]Fault{
	shipped:           {Uncharged, OverRefunded, HoldLeft},
	returned:          {Unrefunded},
	feeIncurred:       {FeeMissing},
	labelRequested:    {LabelMissing},
	remainderCanceled: {HoldLeft},
}

// admitted returns the faults that a status and the order's outcomes tell their reader about. Completed and Undone tell
// of none. What an operator has declared as no longer needed is never missing. Nor can Ebb know that a provider has lost
// a call, so only what a resend adds is a fault.
func (o *Order) admitted(status string) []Fault {
	var faults []Fault
	for _, destination := range slices.Concat(o.notNeeded, o.lost) {
		faults = append(faults, withoutCall[destination]...)
	}
	if status != "partly-undone" && status != "partly-completed" && status != "change-undone" {
		return faults
	}
	if status == "partly-undone" {
		faults = append(faults, Unrefunded, HoldLeft, LabelLeft, StockLeft)
	}
	for _, e := range o.Events {
		if e.outcome.isUndone() {
			faults = append(faults, withoutEvent[e.Type]...)
		}
		if status == "change-undone" {
			continue
		}
		for _, destination := range e.outcome.GivenUp {
			faults = append(faults, withoutCall[destination]...)
		}
		if slices.Contains(e.outcome.RemainingEffects, "capture") {
			faults = append(faults, Overcharged) // if another attempt has been charged too
		}
		if slices.Contains(e.outcome.RemainingEffects, "authorize") || slices.Contains(e.outcome.RemainingEffects, "dollars") {
			faults = append(faults, HoldLeft) // if it was skipped while it awaited the customer
		}
		if e.Type == edited && e.outcome.isPartlyCompleted() && !e.outcome.appliesEdit() {
			faults = append(faults, HoldLeft, NotAuthorized, LabelMissing, LabelLeft) // the example says to have someone review it
		}
	}
	return faults
}

// Check returns the gravest fault that the order's status does not admit, with a description, or "" if there is none.
// status is the code that lists show. Ebb must have read all of the order's events, and have no call left to make.
func (o *Order) Check(status string) (fault Fault, detail string) {
	if status == "needs-action" {
		return "", ""
	}
	i := o.intent()
	admitted := o.admitted(status)
	for _, f := range i.faults(o.Account.holdings()) {
		if !slices.Contains(admitted, f) {
			return f, fmt.Sprintf("the order reads %s, owes %d and is worth %d, but the providers have %s", status, i.owed, i.worth, o.Account)
		}
	}
	return "", ""
}
