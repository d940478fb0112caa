package order

import (
	"fmt"
	"strings"
	"unicode"
)

// Outcome is a result published by a saga.
type Outcome struct {
	OrderID  int64
	SagaID   string  // lowercase ID of the event that started the saga
	Kind     Trigger // see Trigger.IsOutcome
	Revision int64   // increases with each outcome of the saga, starting at 1
	Reason   string  // SagaParked only; may be empty
	// Canceled reports whether a cancel, rather than a rejection, started the compensation.
	Canceled bool
	// RemainingEffects names the destinations at which an operator left an effect, or is empty.
	RemainingEffects string
	// GivenUp names the destinations whose required call an operator gave up on, or is empty.
	GivenUp string
}

// describeSkips says what an operator's skips have left unfinished, or returns "" if there is nothing.
func (out Outcome) describeSkips() string {
	var parts []string
	if out.GivenUp != "" {
		parts = append(parts, "an operator gave up on "+out.GivenUp)
	}
	if out.RemainingEffects != "" {
		parts = append(parts, "an effect remains at "+out.RemainingEffects)
	}
	return strings.Join(parts, "; ")
}

// Effect is the result of applying an outcome to an order.
type Effect string

// Effect values.
const (
	Applied      Effect = "applied"       // the order was updated
	Stale        Effect = "stale"         // an equal or later revision was already applied
	OtherSaga    Effect = "other_saga"    // not the create event's saga
	UnknownOrder Effect = "unknown_order" // the order does not exist
)

// UnstorableError is a permanent failure to store an outcome.
type UnstorableError struct{ Err error }

func (e *UnstorableError) Error() string { return "order: outcome cannot be stored: " + e.Err.Error() }

func (e *UnstorableError) Unwrap() error { return e.Err }

// Apply returns the order with the outcome applied. The order is unchanged unless the effect is
// Applied. Apply returns an *UnstorableError if out.Kind is not a saga outcome.
func (o Order) Apply(out Outcome) (Order, Effect, error) {
	if !out.Kind.IsOutcome() {
		return o, "", &UnstorableError{Err: fmt.Errorf("order %d: %q is not a saga outcome", o.ID, out.Kind)}
	}
	if out.SagaID != o.CreatedEvent {
		return o, OtherSaga, nil
	}
	if out.Revision <= o.SagaRevision {
		return o, Stale, nil
	}
	o.SagaRevision = out.Revision
	if o.StepSkipped { // each outcome lists the skips that are still unresolved
		o.Attention = ""
		o.StepSkipped = false
	}
	switch out.Kind {
	case SagaParked:
		o.Attention = sanitizeReason(out.Reason)
	case SagaResumed:
		o.Attention = ""
	default:
		o = o.applyTerminal(out)
	}
	skips := out.describeSkips()
	if o.Attention == "" && skips != "" {
		o.Attention = sanitizeReason(skips)
		o.StepSkipped = true
	}
	return o, Applied, nil
}

func (o Order) applyTerminal(out Outcome) Order {
	switch c := transitions[o.Status][out.Kind]; {
	case c.ruleKind == attention:
		o.Attention = fmt.Sprintf("received %s while the order was %s", out.Kind, o.Status)
	case c.ruleKind != transition:
	case c.to == StatusRejected && out.Canceled: // an operator canceled the saga in Ebb
		o.Status = StatusCanceled
	default:
		o.Status = c.to
	}
	return o
}

// maxAttention limits the length of a reason, which is external input.
const maxAttention = 1000

// sanitizeReason sanitizes reason so that any database can store it. An unstorable reason would
// block all later outcomes.
func sanitizeReason(reason string) string {
	reason = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(reason, "\uFFFD"))
	if strings.TrimSpace(reason) == "" {
		return "parked"
	}
	if runes := []rune(reason); len(runes) > maxAttention {
		return string(runes[:maxAttention]) + "…"
	}
	return reason
}
