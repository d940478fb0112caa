package shop

import (
	"context"
	"encoding/json"

	"github.com/jackc/pgx/v5"
)

// outcome holds the fields of Ebb's webhook that the shop uses. See docs/reference/outcomes.md.
type outcome struct {
	OrderID    string `json:"aggregateId"`
	EventID    string `json:"eventId"`
	EventType  string `json:"eventType"`
	EventKind  string `json:"eventKind"`
	SagaID     string `json:"sagaId"`
	Revision   int64  `json:"revision"`
	State      string `json:"state"`
	Canceled   bool   `json:"canceled"`
	TimedOut   bool   `json:"timedOut"`
	Kept       bool   `json:"kept"`
	RejectedBy string `json:"rejectedBy"`
	Results    map[string]struct {
		State    string          `json:"state"`
		Response json.RawMessage `json:"response"`
	} `json:"results"`
}

func (o outcome) completed() bool {
	return o.State == "COMPLETED"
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
		switch {
		case o.EventKind == "create": // not by type, which a repeat of order.placed shares
			return order.applyPlacement(o)
		case o.EventType == "order.shipped":
			order.applyCapture(o)
		case o.EventType == "item.returned":
			return saveRefund(ctx, tx, o)
		}
		return nil
	})
}

// applyPlacement applies an outcome of order.placed, which also reports what became of a cancel.
func (order *Order) applyPlacement(o outcome) error {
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
	case o.completed() && (order.Status == Placed || order.Status == AwaitingPayment):
		order.Status = Confirmed
	case o.State == "RUNNING" && authorization.State == "PENDING":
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

// applyCapture applies an outcome of order.shipped. A rejected capture undoes none of the steps of
// order.placed, so collecting the money from an unpaid order is up to the shop.
func (order *Order) applyCapture(o outcome) {
	// A paid order stays paid, because the capture of a second order.shipped may be rejected.
	if order.Status != Shipped && order.Status != Unpaid {
		return
	}
	switch {
	case o.completed():
		order.Status = Paid
	case o.compensated() && o.RejectedBy != "":
		order.Status = Unpaid
	}
}

// saveRefund stores the result of item.returned on the item that the event returned.
func saveRefund(ctx context.Context, tx pgx.Tx, o outcome) error {
	var refund Progress
	switch o.Results["refund"].State {
	case "SUCCEEDED":
		refund = Done
	case "REJECTED":
		refund = Refused
	default:
		return nil
	}
	_, err := tx.Exec(ctx, `UPDATE shop.items SET refund = $3 WHERE order_id = $1 AND return_event_id = $2`, o.OrderID, o.EventID, refund)
	return err
}
