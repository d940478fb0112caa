package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/runfile"
	"github.com/ebbline/ebb/internal/sleep"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
)

type demoCmd struct {
	dataFolder
	URL       string        `help:"Order API, such as http://127.0.0.1:8080." env:"EBB_URL" placeholder:"URL" name:"url"`
	Simulator string        `help:"Simulated destinations, such as http://127.0.0.1:8090." env:"EBB_SIMULATOR_URL" placeholder:"URL"`
	Orders    int           `help:"How many orders." default:"20" placeholder:"N"`
	First     int           `help:"Number of the first one; their client keys are made of it." default:"1" placeholder:"N"`
	Timeout   time.Duration `help:"Longest time for all of it." default:"5m"`
}

func (demoCmd) Help() string {
	return `Every fifth order is refused at one destination. Orders have client keys, so that another run goes on with the same orders and adds none.
Roles may be restarted meanwhile: what does not answer is asked again. Exits with 1 if an order has not ended in time, or the ledger
of the simulated destinations does not agree with how the orders ended.

Examples:

  ebb demo --orders 100
  ebb demo --orders 100 --first 101
  ebb demo --url http://127.0.0.1:8080 --simulator http://127.0.0.1:8090`
}

func (c *demoCmd) Run(e *env) error {
	base, from, err := c.resolve("the order API", c.URL, "EBB_URL", func(r runfile.File) string { return r.HTTP })
	if err != nil {
		return err
	}
	simulated, err := e.simulator(simulatorAddress{c.dataFolder, c.Simulator})
	if err != nil {
		return err
	}
	// A role that was killed may never respond, so retry soon.
	api := orderAPI{strings.TrimRight(base, "/"), &http.Client{Timeout: 10 * time.Second}, from}
	soon, stop := context.WithTimeout(e.ctx, patience)
	defer stop()
	if _, err := api.get(soon, 1); isAny[*unreachableError](err) { // there may be no such order
		return err
	}
	ctx, cancel := context.WithTimeoutCause(e.ctx, c.Timeout, fmt.Errorf("not every order has ended within %s; see `ebb saga list --state RUNNING`", c.Timeout))
	defer cancel()
	err = (&demo{orders: c.Orders, first: c.First, keys: "demo", atOnce: 8, api: api, sim: simulated, out: e.stdout}).run(ctx)
	if err != nil && ctx.Err() != nil && e.ctx.Err() == nil {
		return context.Cause(ctx)
	}
	return err
}

// demo creates orders through the API and prints how each ends.
type demo struct {
	orders int
	first  int    // number of the first order
	keys   string // prefix of the idempotency keys; another demo with the same prefix continues with the same orders
	atOnce int    // concurrent requests; with one, order ids follow the order of the numbers
	api    orderAPI
	sim    *simulator.Client // nil without simulated destinations
	out    io.Writer
}

// addDemo adds the demo to the group. With --exit the process ends with it.
func (c *upCmd) addDemo(e *env, g *lifecycle.Group, in *infra) {
	if c.Demo == 0 {
		return
	}
	d := &demo{orders: c.Demo, first: 1, keys: "demo-" + rand.Text(), atOnce: 1, api: orderAPI{base: in.run.HTTP, http: http.DefaultClient}, out: e.stdout}
	if in.run.Simulator != "" {
		d.sim = simulator.NewClient(in.run.Simulator, http.DefaultClient)
	}
	g.Add("demo", func(ctx context.Context) error {
		if err := d.run(ctx); err != nil || c.Exit {
			return err
		}
		fmt.Fprintf(e.stdout, "Ctrl-C stops Ebb; the orders are at %s\n", in.run.HTTP)
		<-ctx.Done()
		return nil
	})
}

func (d *demo) run(ctx context.Context) error {
	ids := make([]int64, d.orders)
	creating, creatingCtx := errgroup.WithContext(ctx)
	creating.SetLimit(d.atOnce)
	for n := range ids {
		creating.Go(func() error {
			o, err := d.api.create(creatingCtx, fmt.Sprintf("%s-%04d", d.keys, d.first+n), demoOrder(d.first+n))
			ids[n] = o.ID
			return err
		})
	}
	if err := creating.Wait(); err != nil {
		return err
	}
	ends := make([]ended, d.orders)
	var completed, compensated, parked int
	for n, id := range ids {
		end, err := d.await(ctx, id)
		if err != nil {
			return fmt.Errorf("order %d: %w", id, err)
		}
		switch ends[n] = end; {
		case end.saga.Attention != "":
			parked++
		case end.saga.State == "COMPLETED":
			completed++
		default:
			compensated++
		}
		fmt.Fprintln(d.out, end)
	}
	ledger, err := d.ledger(ctx, ends)
	if err != nil {
		return err
	}
	fmt.Fprintf(d.out, "%d sagas: %d completed, %d compensated, %d parked, 0 open; ledger %s\n", d.orders, completed, compensated, parked, ledger)
	if strings.HasPrefix(ledger, "NOT") {
		return errors.New("the demo did not end well")
	}
	return nil
}

func demoOrder(n int) newOrder {
	o := newOrder{
		CustomerID: fmt.Sprintf("customer-%d", n), TotalAmount: json.Number(fmt.Sprintf("%d.%02d", 10*n, n%100)), Currency: "USD", ShippingType: "domestic",
	}
	if n%3 == 0 {
		o.ShippingType = "international"
	}
	if n%5 == 0 { // refused, by each destination in turn
		o.CustomerID += "-refuse-" + []string{"inventory", "fraudCheck", "shipping", "billing"}[(n/5-1)%4]
	}
	return o
}

// ended is an order with its ended saga.
type ended struct {
	order madeOrder
	saga  sagastore.SagaView
}

// await waits until the order's saga has ended or waits for a person.
func (d *demo) await(ctx context.Context, id int64) (ended, error) {
	for {
		o, err := d.api.get(ctx, id)
		if err != nil {
			return ended{}, err
		}
		for _, v := range o.Sagas {
			if v.EventType == schemas.EventOrderCreated && (v.State == "COMPLETED" || v.State == "COMPENSATED" || v.Attention != "") {
				return ended{o, v}, nil
			}
		}
		if !sleep.For(ctx, 20*time.Millisecond) {
			return ended{}, ctx.Err()
		}
	}
}

// String formats one order: final state, steps in the order of the plan, undo order, time.
func (e ended) String() string {
	state := e.saga.State
	if e.saga.Attention != "" {
		state = "PARKED"
	}
	var steps, undone []string
	all := slices.Clone(e.saga.Steps)
	slices.SortStableFunc(all, func(x, y sagastore.StepView) int { return x.UpdatedAt.Compare(y.UpdatedAt) })
	for _, t := range all {
		if t.Direction == "undo" && t.State == "SUCCEEDED" {
			undone = append(undone, t.Destination)
		}
	}
	for _, t := range e.saga.Steps {
		if t.Direction == "do" {
			steps = append(steps, t.Destination+" "+strings.ToLower(t.State))
		}
	}
	if undone == nil {
		undone = []string{"-"}
	}
	took := max(e.saga.UpdatedAt.Sub(e.saga.CreatedAt), 0)
	return fmt.Sprintf("order %-4d %-12s %s | undone: %s | %s", e.order.ID, state, strings.Join(steps, ", "), strings.Join(undone, ", "), took.Round(time.Millisecond))
}

// ledger says whether the simulated destinations' ledger is consistent and matches the demo's orders: a completed one has its charge over its
// amount, its hold and its shipment, and a compensated one has none left.
func (d *demo) ledger(ctx context.Context, ends []ended) (string, error) {
	if d.sim == nil {
		return "not simulated", nil
	}
	effects, err := d.sim.Effects(ctx, simulator.Filter{})
	if err != nil {
		return "", err
	}
	live := map[string]simulator.Summary{}
	for _, s := range simulator.Summarize(effects) {
		live[s.Aggregate] = s
	}
	amounts := map[string]string{}
	for _, e := range ends {
		id := strconv.FormatInt(e.order.ID, 10)
		amounts[id] = e.order.TotalAmount.String()
		if problem := disagrees(e.saga, live[id]); problem != "" {
			return "NOT consistent: order " + id + " " + problem, nil
		}
	}
	if violations := append(simulator.Check(effects), simulator.CheckAmounts(effects, amounts)...); len(violations) > 0 {
		return "NOT consistent: " + violations[0].String(), nil
	}
	return "consistent", nil
}

// disagrees describes how an order's remaining effects differ from its saga's state. Empty: they match.
func disagrees(v sagastore.SagaView, s simulator.Summary) string {
	whole := s.Charges.Live == 1 && s.Holds.Live == 1 && s.Shipments.Live == 1
	switch {
	case v.State == "COMPLETED" && !whole:
		return fmt.Sprintf("is completed with %d charges, %d holds and %d shipments", s.Charges.Live, s.Holds.Live, s.Shipments.Live)
	case v.State == "COMPENSATED" && s.Live():
		return "is compensated, but effects are left"
	}
	return ""
}
