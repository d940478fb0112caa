package order

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Order is the current state of an order.
type Order struct {
	ID           int64
	CustomerID   string
	Amount       Amount
	Currency     string // ISO 4217 code, such as EUR
	ShippingType ShippingType
	Lines        []Line
	Metadata     map[string]string
	Status       Status
	Attention    string // empty unless operator action is required
	Version      int64  // version of the latest event, starting at 1
	CreatedEvent string // ID of the create event and of its saga
	SagaRevision int64  // last saga revision applied, or 0
	CreatedAt    time.Time
	UpdatedAt    time.Time
	DeletedAt    *time.Time // nil unless deleted

	// StepSkipped reports whether Attention is about a step that an operator skipped, such as a charge or its refund.
	StepSkipped bool
}

// Number returns the order ID as a string, which is the key of all the order's records.
func (o Order) Number() string { return fmt.Sprint(o.ID) }

// ShippingType indicates whether an order ships domestically or internationally.
type ShippingType string

// Shipping types.
const (
	Domestic      ShippingType = "domestic"
	International ShippingType = "international"
)

// MaxCustomerID is the maximum length of a customer ID, in characters.
const MaxCustomerID = 255

// New is a client's request for a new order.
type New struct {
	CustomerID   string // 1 to MaxCustomerID printable characters
	Amount       Amount // positive, at the currency's scale
	Currency     string // three uppercase letters
	ShippingType ShippingType
	Lines        []Line            // optional
	Metadata     map[string]string // optional; passed to destinations as is
}

// Problem is a validation error for a single request field.
type Problem struct {
	Field  string `json:"field"`  // name used in the request
	Detail string `json:"detail"` // one sentence; never includes secrets
}

// InvalidError lists every invalid field, so that a client can fix them all in one attempt.
type InvalidError struct{ Problems []Problem }

func (e *InvalidError) Error() string {
	texts := make([]string, len(e.Problems))
	for i, p := range e.Problems {
		texts[i] = p.Field + ": " + p.Detail
	}
	return "order: invalid: " + strings.Join(texts, "; ")
}

// Validate returns an *InvalidError listing every problem, or nil if n is valid.
func (n New) Validate() error {
	var problems []Problem
	report := func(field, format string, args ...any) {
		problems = append(problems, Problem{Field: field, Detail: fmt.Sprintf(format, args...)})
	}
	if detail := checkPrintable(n.CustomerID, MaxCustomerID); detail != "" {
		report("customerId", "%s", detail)
	}
	if !n.Amount.Positive() {
		report("totalAmount", "must be greater than 0")
	}
	if len(n.Currency) != 3 || strings.ContainsFunc(n.Currency, func(r rune) bool { return r < 'A' || r > 'Z' }) {
		report("currency", "must be a three-letter uppercase ISO 4217 code, such as EUR")
	}
	if n.ShippingType != Domestic && n.ShippingType != International {
		report("shippingType", "must be %q or %q", Domestic, International)
	}
	problems = slices.Concat(problems, checkLines(n.Lines), checkMetadata(n.Metadata))
	if len(problems) > 0 {
		return &InvalidError{Problems: problems}
	}
	return nil
}

// MaxReason is the maximum length of a cancellation reason, in characters.
const MaxReason = 500

// CheckReason returns an *InvalidError if reason is not 1 to MaxReason printable
// characters.
func CheckReason(reason string) error {
	if detail := checkPrintable(reason, MaxReason); detail != "" {
		return &InvalidError{Problems: []Problem{{Field: "reason", Detail: detail}}}
	}
	return nil
}

func checkPrintable(s string, limit int) string {
	switch n := utf8.RuneCountInString(s); {
	case strings.TrimSpace(s) == "":
		return "must not be empty"
	case !utf8.ValidString(s):
		return "must be valid UTF-8"
	case n > limit:
		return fmt.Sprintf("has %d characters, the limit is %d", n, limit)
	case strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }):
		return "must contain only printable characters"
	}
	return ""
}

// Command applies a client command and reports whether the order changed. It is a no-op if the
// order already has the target status. A change increments the version; the caller must write one
// event for it and set UpdatedAt. If the command is not allowed, Command returns the unchanged
// order and a *TransitionError.
func (o Order) Command(t Trigger) (_ Order, changed bool, err error) {
	if t != Ship && t != Deliver && t != Cancel {
		return o, false, fmt.Errorf("order %d: %s is not a command", o.ID, t)
	}
	switch c := transitions[o.Status][t]; c.ruleKind {
	case transition:
		o.Status = c.to
		o.Version++
		return o, true, nil
	case keep:
		return o, false, nil
	default:
		return o, false, &TransitionError{OrderID: o.ID, Status: o.Status, Trigger: t}
	}
}

// CommandFor returns the command that transitions an order to the given status, or an *InvalidError
// if clients may not set that status.
func CommandFor(to Status) (Trigger, error) {
	switch to {
	case StatusShipped:
		return Ship, nil
	case StatusDelivered:
		return Deliver, nil
	}
	return "", &InvalidError{Problems: []Problem{{
		Field:  "status",
		Detail: fmt.Sprintf("must be %s or %s; other statuses are set by the saga or by canceling the order", StatusShipped, StatusDelivered),
	}}}
}

// OpenError indicates that an order cannot be deleted yet.
type OpenError struct {
	OrderID   int64
	Status    Status
	Attention string
}

func (e *OpenError) Error() string {
	if e.Attention != "" {
		return fmt.Sprintf("order %d needs attention (%s): resolve it before deleting the order", e.OrderID, e.Attention)
	}
	return fmt.Sprintf("order %d is %s: only DELIVERED, CANCELED and REJECTED orders can be deleted", e.OrderID, e.Status)
}

// Deletable returns an *OpenError if the order could still trigger calls or requires operator
// action, because a deleted order can no longer be canceled.
func (o Order) Deletable() error {
	if !o.Status.Final() || o.Attention != "" {
		return &OpenError{OrderID: o.ID, Status: o.Status, Attention: o.Attention}
	}
	return nil
}
