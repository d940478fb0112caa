// Package demo sends sample orders to the order API and checks their outcomes against the
// ledger of the simulated destinations.
package demo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/schemas"
)

// Sagas looks up an aggregate's sagas. It is implemented by *sagastore.Store.
type Sagas interface {
	SagasOf(ctx context.Context, k sagastore.Key) ([]sagastore.SagaView, error)
}

// Demo creates orders through the API and prints the outcome of each.
type Demo struct {
	Orders      int
	First       int    // number of the first order
	KeyPrefix   string // idempotency key prefix; reusing it resumes the same orders
	Concurrency int    // concurrent requests; 1 assigns order IDs in sequence
	API         Client
	Sagas       Sagas
	Simulator   *simulator.Client // nil without simulated destinations
	Out         io.Writer
}

// Run creates the orders and waits for them. It fails if the ledger does not match their outcomes.
func (d *Demo) Run(ctx context.Context) error {
	orders := make([]Order, d.Orders)
	ids := make([]int64, d.Orders)
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(d.Concurrency)
	for n := range ids {
		g.Go(func() error {
			o, err := d.API.Create(gctx, fmt.Sprintf("%s-%04d", d.KeyPrefix, d.First+n), demoOrder(d.First+n))
			orders[n] = o
			ids[n] = o.ID
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	results := make([]Result, d.Orders)
	var completed, undone, needAction int
	table := newTable(d.Out, ids)
	table.printHeader()
	for n, o := range orders {
		result, err := Await(ctx, d.Sagas, o)
		if err != nil {
			return fmt.Errorf("order %d: %w", o.ID, err)
		}
		results[n] = result
		switch result.Status {
		case wording.NeedsAction:
			needAction++
		case wording.Completed:
			completed++
		default:
			undone++
		}
		table.printResult(result)
	}
	checkLedger, ok, err := d.checkLedger(ctx, results)
	if err != nil {
		return err
	}
	fmt.Fprintf(d.Out, "\n%d orders: %d completed, %d undone, %s; ledger %s\n",
		d.Orders, completed, undone, wording.NeedAction(needAction), checkLedger)
	if !ok {
		return errors.New("demo failed: the ledger is inconsistent")
	}
	return nil
}

// distinctAmounts is the number of orders after which amounts repeat. That keeps them valid after a recovery, which
// advances the order numbers to about 10^15.
const distinctAmounts = 1_000_000

func demoOrder(n int) NewOrder {
	dollars := 10 * (1 + (n-1)%distinctAmounts)
	o := NewOrder{
		CustomerID: fmt.Sprintf("customer-%d", n), TotalAmount: json.Number(fmt.Sprintf("%d.%02d", dollars, n%100)),
		Currency: "USD", ShippingType: "domestic",
	}
	if n%3 == 0 {
		o.ShippingType = "international"
	}
	if n%5 == 0 { // rejected by each destination in turn
		o.CustomerID += "-reject-" + []string{"inventory", "fraudCheck", "shipping", "billing"}[(n/5-1)%4]
	}
	return o
}

// Result is an order with its finished or parked saga.
type Result struct {
	Order  Order
	Saga   sagastore.SagaJSON
	Status wording.Status
}

// Await waits until the order's saga finishes or requires operator action. It outlasts a restart of
// Ebb's database.
func Await(ctx context.Context, store Sagas, o Order) (Result, error) {
	key := sagastore.Key{Type: schemas.AggregateOrder, ID: strconv.FormatInt(o.ID, 10)}
	for {
		sagas, err := store.SagasOf(ctx, key)
		if err != nil && !sagastore.Retryable(err) {
			return Result{}, err
		}
		for _, v := range sagas {
			if v.EventType == schemas.EventOrderCreated && (!v.State.Open() || v.Attention != "") {
				return Result{Order: o, Saga: v.JSON(), Status: explain.StatusOf(v)}, nil
			}
		}
		if !sleep.For(ctx, 20*time.Millisecond) {
			return Result{}, ctx.Err()
		}
	}
}

// checkLedger reports whether the simulator's ledger is consistent and matches the demo's orders. A
// completed order must have a charge for its amount, a hold and a shipment. A compensated order
// must have none left.
func (d *Demo) checkLedger(ctx context.Context, results []Result) (summary string, ok bool, err error) {
	if d.Simulator == nil {
		return "not simulated", true, nil
	}
	effects, err := d.Simulator.Effects(ctx, simulator.Filter{})
	if err != nil {
		return "", false, err
	}
	live := map[string]simulator.Summary{}
	for _, s := range simulator.Summarize(effects) {
		live[s.Aggregate] = s
	}
	amounts := map[string]string{}
	for _, e := range results {
		id := strconv.FormatInt(e.Order.ID, 10)
		amounts[id] = e.Order.TotalAmount.String()
		if problem := ledgerMismatch(e.Saga, live[id]); problem != "" {
			return "NOT consistent: order " + id + " " + problem, false, nil
		}
	}
	if violations := append(simulator.Check(effects), simulator.CheckAmounts(effects, amounts)...); len(violations) > 0 {
		return "NOT consistent: " + violations[0].String(), false, nil
	}
	return "consistent", true, nil
}

// ledgerMismatch describes the mismatch between an order's remaining effects and its saga's state.
// It returns "" if they match.
func ledgerMismatch(v sagastore.SagaJSON, s simulator.Summary) string {
	complete := s.Charges.Live == 1 && s.Holds.Live == 1 && s.Shipments.Live == 1
	switch {
	case v.State == "COMPLETED" && !complete:
		return fmt.Sprintf("is completed with %d charges, %d holds and %d shipments", s.Charges.Live, s.Holds.Live, s.Shipments.Live)
	case v.State == "COMPENSATED" && s.Live():
		return "is undone but has remaining effects"
	}
	return ""
}
