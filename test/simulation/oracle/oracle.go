package oracle

import (
	"cmp"
	"fmt"
)

// Violation is a broken promise.
type Violation struct {
	// Signature names the promise and the check, and sometimes a circumstance, as in "T3/took-effect-twice". It is the
	// same in every story with that fault. The promise "L" stands for the guarantees about lifecycles.
	Signature string
	Order     int
	Detail    string
}

// Violation returns a violation by the order.
func (o *Order) Violation(signature, format string, args ...any) *Violation {
	return &Violation{Signature: signature, Order: o.Number, Detail: fmt.Sprintf(format, args...)}
}

// Check checks the promises that hold after every move. It judges each request once, and marks it as checked.
func (o *Order) Check() *Violation {
	requests := o.Requests[o.checked:]
	o.checked = len(o.Requests)
	return cmp.Or(
		first(requests, o.checkRequest),
		first(o.Ledger, o.checkOnce),
		first(o.Ledger, o.checkParent),
		first(o.Events, o.checkEvent),
		o.checkOneCreate(),
		o.checkStatus(),
	)
}

func first[T any](items []T, check func(T) *Violation) *Violation {
	for _, item := range items {
		if v := check(item); v != nil {
			return v
		}
	}
	return nil
}
