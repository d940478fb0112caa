package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/producer/sample/postgres"
	"github.com/ebbline/ebb/schemas"
)

// restateSample is the sample order service with Restate in Ebb's place. It creates orders with the same transaction.
type restateSample struct{ sample }

func connectRestateSample(ctx context.Context, h *host) (*restateSample, error) {
	counter, err := h.docker(ctx, "compose", "port", "workflow", "9081")
	if err != nil {
		return nil, err
	}
	s := &restateSample{sample{orders: h.db, finished: make(chan struct{})}}
	s.store = postgres.New(postgres.Config{Pool: s.orders, Encoder: jsonEncoder{}})
	go s.watchCounter(ctx, "http://"+counter)
	return s, nil
}

// watchCounter reports the orders that the workflow has finished, until ctx is canceled.
func (s *restateSample) watchCounter(ctx context.Context, url string) {
	reported := 0
	for sleep.For(ctx, finishedInterval) {
		var finished int
		if requestJSON(ctx, http.MethodGet, url, &finished) != nil {
			continue // awaitFinished reports a lasting failure
		}
		for ; reported < finished; reported++ {
			select {
			case s.finished <- struct{}{}:
			case <-ctx.Done():
				return
			}
		}
	}
}

// expectedLedgerSQL returns what the API must have seen, given the status of each order and the destination that rejects it.
const expectedLedgerSQL = `SELECT count(*) FILTER (WHERE status = 'REJECTED' AND rejecter IS NOT NULL),
	count(*) FILTER (WHERE status = 'CONFIRMED' AND rejecter IS NULL),
	sum(CASE rejecter WHEN 'inventory' THEN 2 WHEN 'fraudCheck' THEN 3 WHEN 'shipping' THEN 4 WHEN 'billing' THEN 6 ELSE 4 END),
	sum(CASE rejecter WHEN 'fraudCheck' THEN 1 WHEN 'shipping' THEN 1 WHEN 'billing' THEN 2 ELSE 0 END)
FROM (SELECT status, substring(customer_id FROM '-reject-(.*)') AS rejecter FROM orders.orders) AS o`

func (s *restateSample) totals(ctx context.Context) (l ledger, err error) {
	err = s.orders.QueryRow(ctx, expectedLedgerSQL).Scan(&l.Rejected, &l.Charged, &l.Calls, &l.Undone)
	return l, err
}

// directSample is a restateSample whose service starts each workflow itself.
type directSample struct {
	*restateSample
	ingress string
}

func (s *directSample) order(ctx context.Context, customer string) (committed time.Time, err error) {
	o, err := s.create(ctx, customer)
	if err != nil {
		return time.Time{}, err
	}
	committed = time.Now()
	event := workflowInput(schemas.OrderCreated{
		OrderID: o.ID, CustomerID: o.CustomerID, TotalAmount: o.Amount.Rat(), Currency: o.Currency,
		ShippingType: string(o.ShippingType), CreatedAt: o.CreatedAt,
	})
	if err := postJSON(ctx, fmt.Sprint(s.ingress, "/Order/", o.ID, "/Run/send"), event); err != nil {
		return committed, fmt.Errorf("start the workflow: %w", err)
	}
	return committed, s.awaitFinished(ctx)
}

// jsonEncoder encodes the sample's first event for the workflow.
type jsonEncoder struct{}

func (jsonEncoder) Encode(_ context.Context, event schemas.Event) ([]byte, error) {
	return json.Marshal(workflowInput(event.(schemas.OrderCreated)))
}

func workflowInput(e schemas.OrderCreated) object {
	return object{
		"orderId": e.OrderID, "customerId": e.CustomerID, "totalAmount": e.TotalAmount.FloatString(2), "currency": e.Currency,
		"shippingType": e.ShippingType, "createdAt": e.CreatedAt,
	}
}
