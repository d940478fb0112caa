package simulator

import (
	"cmp"
	"fmt"
	"slices"
)

// Rule identifies the kind of a [Violation].
type Rule string

const (
	// DuplicateEffect means that an order had two live charges, holds or shipments at the same time.
	DuplicateEffect Rule = "two_live"
	// UndoBeforeDo means that a resource was undone before it was created.
	UndoBeforeDo Rule = "undo_before_do"
	// UndoneTwice means that a resource was undone more than once.
	UndoneTwice Rule = "undone_twice"
	// WrongAmount means that charges minus refunds is neither zero nor the exact amount.
	WrongAmount Rule = "wrong_amount"
	// WrongCurrency means that a refund's currency differed from that of its charge.
	WrongCurrency Rule = "wrong_currency"
	// WrongOrder means that a call for one order undid another order's resource.
	WrongOrder Rule = "wrong_order"
	// RepeatedKey means that an Idempotency-Key had more than one effect.
	RepeatedKey Rule = "repeated_key"
)

// Violation is a rule violation found in the ledger's effects.
type Violation struct {
	Rule      Rule    `json:"rule"`
	Aggregate string  `json:"aggregateId"`
	Effects   []int64 `json:"effects"` // sequence numbers, in order
	Detail    string  `json:"detail"`
}

// String formats the violation as one line of test output.
func (v Violation) String() string {
	return fmt.Sprintf("%s: order %s: %s (effects %v)", v.Rule, v.Aggregate, v.Detail, v.Effects)
}

// family groups related kinds. An order may have at most one live resource per family.
type family string

const (
	money     family = "charge"
	stock     family = "stock hold"
	transport family = "shipment"
	deals     family = "deal"
)

// undoKinds maps each kind that can be undone to the kind that undoes it.
var undoKinds = map[Kind]Kind{
	Charge: Refund, HighValue: HighValueCancel, StockHold: StockRelease, Shipment: ShipmentCancel, Deal: DealDelete,
}

var families = map[Kind]family{
	Charge: money, HighValue: money, Refund: money, HighValueCancel: money,
	StockHold: stock, StockRelease: stock, Shipment: transport, ShipmentCancel: transport,
	Deal: deals, DealDelete: deals,
}

// Check verifies that the ledger is consistent. An order never has two live charges, its charges
// minus refunds equal zero or the exact amount, no refund precedes its charge, and nothing is
// undone twice. The same applies to holds and shipments, and each key has at most one effect.
// Violations are ordered by their last effect.
//
// Check does not know how an order finished. Use [Summarize] to verify that a compensated order has
// no live resources.
func Check(effects []Effect) []Violation {
	c := checker{
		resources: map[string]*history{}, live: map[liveKey][]*history{}, keys: map[[2]string]int64{},
	}
	for _, e := range sortedBySeq(effects) {
		c.key(e)
		switch {
		case e.Direction == Undo:
			c.undo(e)
		case families[e.Kind] != "":
			c.do(e)
		}
	}
	return c.found
}

func sortedBySeq(effects []Effect) []Effect {
	return slices.SortedStableFunc(slices.Values(effects), func(a, b Effect) int { return cmp.Compare(a.Seq, b.Seq) })
}

// history holds the effects on one resource.
type history struct {
	created Effect
	undone  []int64
}

type liveKey struct {
	aggregate string
	family    family
}

type checker struct {
	resources map[string]*history
	live      map[liveKey][]*history
	keys      map[[2]string]int64
	found     []Violation
}

func (c *checker) addViolation(rule Rule, aggregate, detail string, effects ...int64) {
	c.found = append(c.found, Violation{rule, aggregate, effects, detail})
}

func (c *checker) key(e Effect) {
	if e.Key == "" {
		return
	}
	k := [2]string{e.Destination, e.Key}
	if first, ok := c.keys[k]; ok {
		c.addViolation(RepeatedKey, e.Aggregate, fmt.Sprintf("%s reused the key of an earlier effect", e.Kind), first, e.Seq)
		return
	}
	c.keys[k] = e.Seq
}

func (c *checker) do(e Effect) {
	h := &history{created: e}
	k := liveKey{e.Aggregate, families[e.Kind]}
	for _, other := range c.live[k] {
		c.addViolation(DuplicateEffect, e.Aggregate,
			fmt.Sprintf("%s %s duplicates live resource %s", k.family, e.Resource, other.created.Resource),
			other.created.Seq, e.Seq)
	}
	c.live[k] = append(c.live[k], h)
	c.resources[e.Resource] = h
	if k.family == money && !positive(e.Amount) {
		c.addViolation(WrongAmount, e.Aggregate, fmt.Sprintf("%s of %q", e.Kind, e.Amount), e.Seq)
	}
}

func (c *checker) undo(e Effect) {
	h := c.resources[e.Resource]
	if h == nil || undoKinds[h.created.Kind] != e.Kind {
		c.addViolation(UndoBeforeDo, e.Aggregate, fmt.Sprintf("%s of %s, which does not exist", e.Kind, e.Resource), e.Seq)
		return
	}
	if e.Caller != "" || e.Aggregate != h.created.Aggregate {
		c.addViolation(WrongOrder, h.created.Aggregate,
			fmt.Sprintf("%s of %s by order %s", e.Kind, e.Resource, cmp.Or(e.Caller, e.Aggregate)), h.created.Seq, e.Seq)
	}
	if len(h.undone) > 0 {
		c.addViolation(UndoneTwice, h.created.Aggregate, fmt.Sprintf("duplicate %s of %s", e.Kind, e.Resource), append(h.undone, e.Seq)...)
	}
	h.undone = append(h.undone, e.Seq)
	k := liveKey{h.created.Aggregate, families[h.created.Kind]}
	c.live[k] = slices.DeleteFunc(c.live[k], func(o *history) bool { return o == h })
	if k.family == money {
		c.checkRefund(h.created, e)
	}
}

func (c *checker) checkRefund(created, undo Effect) {
	charged, err1 := parseDecimal(created.Amount)
	refunded, err2 := parseDecimal(undo.Amount)
	if err1 != nil || err2 != nil || charged.Cmp(refunded) != 0 {
		c.addViolation(WrongAmount, created.Aggregate, fmt.Sprintf("charged %q, refunded %q", created.Amount, undo.Amount), created.Seq, undo.Seq)
	}
	if created.Currency != undo.Currency {
		c.addViolation(WrongCurrency, created.Aggregate,
			fmt.Sprintf("charged in %q, refunded in %q", created.Currency, undo.Currency), created.Seq, undo.Seq)
	}
}

// CheckAmounts finds orders that were charged the wrong amount. want maps aggregate IDs to decimal
// amounts. Orders that are not in want, or were not charged, are skipped.
func CheckAmounts(effects []Effect, want map[string]string) []Violation {
	var found []Violation
	for _, e := range sortedBySeq(effects) {
		text, ok := want[e.Aggregate]
		if !ok || e.Direction != Do || families[e.Kind] != money {
			continue
		}
		amount, err1 := parseDecimal(text)
		charged, err2 := parseDecimal(e.Amount)
		if err1 != nil || err2 != nil || amount.Cmp(charged) != 0 {
			found = append(found, Violation{WrongAmount, e.Aggregate, []int64{e.Seq},
				fmt.Sprintf("order total is %q, charged %q", text, e.Amount)})
		}
	}
	return found
}
