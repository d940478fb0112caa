package shop

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/jackc/pgx/v5"
)

// outcome holds the fields of Ebb's webhook that the shop uses. See docs/reference/outcomes.md.
type outcome struct {
	OrderID        string   `json:"aggregateId"`
	EventID        string   `json:"eventId"`
	EventType      string   `json:"eventType"`
	SagaID         string   `json:"sagaId"`
	Revision       int64    `json:"revision"`
	State          string   `json:"state"`
	Canceled       bool     `json:"canceled"`
	TimedOut       bool     `json:"timedOut"`
	Kept           bool     `json:"kept"`
	GivenUp        []string `json:"givenUp"`
	RequiresAction bool     `json:"requiresAction"`
	Results        map[string]struct {
		State    string          `json:"state"`
		Response json.RawMessage `json:"response"`
	} `json:"results"`
}

func (o outcome) completed() bool {
	return o.State == "COMPLETED"
}

func (o outcome) gaveUp(destination string) bool {
	return slices.Contains(o.GivenUp, destination)
}

func (o outcome) compensating() bool {
	return o.State == "FAILING" || o.State == "COMPENSATING"
}

func (o outcome) compensated() bool {
	return o.State == "COMPENSATED" || o.State == "PARTIALLY_COMPENSATED"
}

// applyOutcome updates the order, unless it has seen this outcome or a later one of the same saga.
func (s *Shop) applyOutcome(ctx context.Context, o outcome) error {
	return s.update(ctx, o.OrderID, func(tx pgx.Tx, order *Order) error {
		const record = `INSERT INTO shop.outcomes VALUES ($1, $2)
			ON CONFLICT (saga_id) DO UPDATE SET revision = $2 WHERE outcomes.revision < $2`
		recorded, err := tx.Exec(ctx, record, o.SagaID, o.Revision)
		if err != nil {
			return err
		}
		if recorded.RowsAffected() == 0 {
			return nil
		}
		switch o.EventType {
		case "order.placed":
			return order.applyPlacement(o)
		case "order.shipped":
			order.applyCapture(o)
		case "item.returned":
			return saveRefund(ctx, tx, o)
		}
		return nil
	})
}

// applyPlacement applies an outcome of order.placed, which also reports what became of a cancel.
func (order *Order) applyPlacement(o outcome) error {
	// An abandoned payment can end long after the next attempt was paid. Its outcome must not close
	// the order.
	if o.EventID != order.placedEventID {
		return nil
	}
	// Only the last case below offers a payment link. In particular, the link is withdrawn when
	// compensation starts, although the payment is still pending and the provider would accept it.
	order.RedirectURL = ""
	authorization := o.Results["authorize"]
	switch {
	case o.Kept:
		order.Cancellation = Refused
	case o.compensated():
		order.Status = closedStatus(o)
		if order.Cancellation != "" {
			order.Cancellation = Done
		}
	case o.compensating():
		order.Status = Closing
	case o.completed() && order.hasStatus(Placed, AwaitingPayment):
		order.Status = Confirmed
	case o.State == "PARTIALLY_COMPLETED" && order.hasStatus(AwaitingPayment, Confirmed):
		order.Status = Placed // it lacks its stock, payment or label, so it must not ship
	case o.State == "RUNNING" && authorization.State == "PENDING" && order.Cancellation == "":
		var payment struct {
			RedirectURL string `json:"redirectUrl"`
		}
		if err := json.Unmarshal(authorization.Response, &payment); err != nil {
			return err
		}
		order.Status = AwaitingPayment
		order.RedirectURL = payment.RedirectURL
	}
	return nil
}

func closedStatus(o outcome) Status {
	switch {
	case o.TimedOut:
		return Expired
	case o.Canceled:
		return Canceled
	}
	return Rejected
}

// applyCapture applies an outcome of order.shipped. A rejected capture parks, so the order is unpaid
// until an operator retries the capture, records a manual payment or gives up.
func (order *Order) applyCapture(o outcome) {
	if order.Status == WrittenOff && o.Results["capture"].State == "SUCCEEDED" {
		order.Status = Paid // the customer has paid after all
	}
	if !order.hasStatus(Shipped, Unpaid) {
		return
	}
	switch {
	case o.completed():
		order.Status = Paid
	case o.gaveUp("capture"), o.compensated():
		order.Status = WrittenOff
	case o.RequiresAction:
		order.Status = Unpaid
	}
}

// saveRefund stores the result of item.returned on the item that the event returned.
func saveRefund(ctx context.Context, tx pgx.Tx, o outcome) error {
	const update = `UPDATE shop.items SET refund = $3 WHERE order_id = $1 AND return_event_id = $2`
	_, err := tx.Exec(ctx, update, o.OrderID, o.EventID, refundProgress(o))
	return err
}

func refundProgress(o outcome) Progress {
	// A refund has no undo, so it stays in effect even if its saga is compensated.
	state := o.Results["refund"].State
	switch {
	case o.gaveUp("refund"): // its step is SKIPPED, like that of a free item
		return Refused
	case state == "SUCCEEDED" || state == "SKIPPED":
		return Done
	case o.compensated():
		return Refused
	case o.RequiresAction:
		return Blocked
	}
	return Requested
}
