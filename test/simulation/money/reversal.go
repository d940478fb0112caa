package money

import (
	"encoding/json"
	"net/http"
	"slices"
)

// IDFor returns the ID of what the request with an idempotency key has created, or "".
func (a *Account) IDFor(key string) string { return a.replies[key].id() }

func (r Reply) id() string {
	var body struct{ ID string }
	if r.Status == http.StatusOK {
		_ = json.Unmarshal(r.Body, &body) // every success is an object
	}
	return body.ID
}

// Reverse makes a refund, or an authorization that is still unused, fail after its success. It reports false if the ID
// has neither.
func (a *Account) Reverse(id string) bool {
	if r := a.refundWith(id); r != nil && r.Status == "refunded" && a.payment(r.payment) != nil {
		r.Status = "failed"
		a.payment(r.payment).refunded -= r.amount
		a.hasReversal = true
		return true
	}
	p := a.payment(id)
	if p == nil || p.Status != "authorized" {
		return false
	}
	p.end("declined")
	p.wasAuthorized = false
	a.hasReversal = true
	return true
}

// HasLateFailure reports whether the provider itself has ended anything that had succeeded.
func (a *Account) HasLateFailure() bool { return a.hasReversal || a.holdings().hasExpired }

// refundWith returns the refund with an ID, or nil.
func (a *Account) refundWith(id string) *refund {
	i := slices.IndexFunc(a.refunds, func(r refund) bool { return r.ID == id })
	if i < 0 {
		return nil
	}
	return &a.refunds[i]
}
