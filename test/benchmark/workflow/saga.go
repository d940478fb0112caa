package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	restate "github.com/restatedev/sdk-go"
)

// orderCreated is the event that starts a workflow. It is also the body of every call.
type orderCreated struct {
	OrderID      int64     `json:"orderId"`
	CustomerID   string    `json:"customerId"`
	TotalAmount  string    `json:"totalAmount"`
	Currency     string    `json:"currency"`
	ShippingType string    `json:"shippingType"`
	CreatedAt    time.Time `json:"createdAt"`
}

// response holds what Restate stores of an API's response.
type response struct {
	Rejected      bool   `json:"rejected,omitempty"`
	ReservationID string `json:"reservationId,omitempty"`
	ShipmentID    string `json:"shipmentId,omitempty"`
	RiskScore     int    `json:"riskScore,omitempty"`
	Transaction   struct {
		ID string `json:"id"`
	} `json:"transaction,omitzero"`
}

// orderSaga makes the calls of the sample's destinations.
type orderSaga struct {
	api      string
	client   *http.Client
	db       *pgxpool.Pool
	finished atomic.Int64 // orders with a final status
}

// run reserves the stock and checks for fraud at the same time, then ships, and then charges.
func (s *orderSaga) run(ctx restate.WorkflowContext, order orderCreated) (restate.Void, error) {
	undos, rejected, err := s.do(ctx, order)
	if err != nil {
		return restate.Void{}, err
	}
	if !rejected {
		return restate.Void{}, s.finish(ctx, order, "CONFIRMED")
	}
	for _, path := range slices.Backward(undos) {
		if _, err := restate.Run(ctx, s.post(order, path)); err != nil {
			return restate.Void{}, err
		}
	}
	return restate.Void{}, s.finish(ctx, order, "REJECTED")
}

// do makes the calls up to the first rejection. It returns the paths that undo them.
func (s *orderSaga) do(ctx restate.WorkflowContext, order orderCreated) (undos []string, rejected bool, err error) {
	reserving := restate.RunAsync(ctx, s.post(order, "/api/inventory/reserve"))
	checking := restate.RunAsync(ctx, s.post(order, "/api/fraud/check"))
	// The two calls overlap only if they are awaited together.
	for _, err := range restate.Wait(ctx, reserving, checking) {
		if err != nil {
			return nil, false, err
		}
	}
	stock, err := reserving.Result()
	if err != nil {
		return nil, false, err
	}
	fraud, err := checking.Result()
	if err != nil {
		return nil, false, err
	}
	if stock.Rejected {
		return nil, true, nil
	}
	undos = append(undos, "/api/inventory/"+stock.ReservationID+"/release")
	if fraud.Rejected {
		return undos, true, nil
	}

	shipment, err := restate.Run(ctx, s.post(order, "/api/domestic-shipping"))
	if err != nil {
		return nil, false, err
	}
	if shipment.Rejected {
		return undos, true, nil
	}
	undos = append(undos, "/api/domestic-shipping/"+shipment.ShipmentID+"/cancel")

	charge, err := restate.Run(ctx, s.post(order, "/api/billing"))
	return undos, charge.Rejected, err
}

// post returns a step that makes one call. Restate retries it after an error.
func (s *orderSaga) post(order orderCreated, path string) func(restate.RunContext) (response, error) {
	return func(ctx restate.RunContext) (r response, err error) {
		body, err := json.Marshal(order)
		if err != nil {
			return r, err
		}
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.api+path, bytes.NewReader(body))
		if err != nil {
			return r, err
		}
		req.Header.Set("Content-Type", "application/json")
		req.Header.Set("Idempotency-Key", fmt.Sprint(order.OrderID, ":", path))
		resp, err := s.client.Do(req)
		if err != nil {
			return r, err
		}
		defer func() { _ = resp.Body.Close() }()
		text, err := io.ReadAll(resp.Body)
		switch {
		case err != nil:
			return r, err
		case resp.StatusCode == http.StatusUnprocessableEntity:
			return response{Rejected: true}, nil
		case resp.StatusCode != http.StatusOK:
			return r, fmt.Errorf("%s: %s", path, resp.Status)
		}
		err = json.Unmarshal(text, &r)
		return r, err
	}
}

const finishSQL = "UPDATE orders.orders SET status = $2, updated_at = clock_timestamp() WHERE id = $1"

// finish writes an order's final status.
func (s *orderSaga) finish(ctx restate.WorkflowContext, order orderCreated, status string) error {
	return restate.RunVoid(ctx, func(ctx restate.RunContext) error {
		updated, err := s.db.Exec(ctx, finishSQL, order.OrderID, status)
		if err != nil {
			return err
		}
		if updated.RowsAffected() == 0 {
			return fmt.Errorf("order %d is not visible yet", order.OrderID)
		}
		s.finished.Add(1)
		return nil
	})
}
