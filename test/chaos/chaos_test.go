//go:build chaos

package chaos

import (
	"context"
	"embed"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

var (
	orderCount   = flag.Int("orders", 10_000, "number of `orders` to send")
	sendDuration = flag.Duration("for", time.Hour, "stop sending orders after this `duration`")
	seedFlag     = flag.Uint64("seed", 0, "random `seed` to reproduce a run; 0 picks a new one")
)

func TestMain(m *testing.M) {
	if dir := os.Getenv(handlerDirVariable); dir != "" {
		fmt.Println(serveHandler(dir))
		os.Exit(1)
	}
	harness.Main(m)
}

const (
	// concurrency is the maximum number of orders in flight.
	concurrency       = 200
	ordersPerBooking  = 4
	ordersPerCheckout = 8
	// maxAttempts is retry.max_attempts in the files of the HTTP destinations.
	maxAttempts = 4
)

//go:embed *.yaml
var files embed.FS

// TestG12_OrdersMatchLedger is described in the package documentation.
func TestG12_OrdersMatchLedger(t *testing.T) {
	s := seed(*seedFlag)
	if s == 0 {
		s = seed(time.Now().UnixNano() % 1_000_000)
	}
	t.Logf("up to %d orders in %s; reproduce with -seed %d", *orderCount, *sendDuration, s)
	sim := harness.StartSim(t)
	a, env := startAPI(t, s, sim)
	b := startBookings(t)
	shop := startCheckouts(t, s, b.db)
	env = append(env, "CHECKOUT_URL="+shop.url)
	dir := harness.WriteDestinations(t, map[string]string{
		"orders": harness.SampleSourceFile(t), "booking": bookingSource, "checkout": checkoutSource,
	})
	env = append(env, harness.DefaultPools)
	p := startPipeline(t, s, b, harness.Options{
		Embedded: true, Destinations: destinations(t), Env: append(env, b.env()...), Args: []string{"--sources", dir},
	})
	p.checkouts = shop
	ledger := t.TempDir()
	for range 2 {
		p.services = append(p.services, harness.StartHandler(t, p.infra, handlerDirVariable+"="+ledger))
	}
	orders := harness.OrdersAt(p.infra, p.services[0])
	sending, stop := context.WithTimeout(t.Context(), *sendDuration)
	defer stop()
	c := newClients(sending, t, s, orders, *orderCount)
	p.killUntilDone(c)
	total := int(c.created.Load())
	orders.AwaitAllFinished(total, p.keepAlive)
	t.Logf("killed: %v", p.killed)
	b.verify(p.keepAlive)
	shop.verify(p.keepAlive)
	verify(p, sim, a, c, fileLedger(ledger))
}

func destinations(t *testing.T) string {
	names, err := fs.Glob(files, "*.yaml")
	require.NoError(t, err)
	texts := map[string]string{"hold": bookingDestination("hold", ""), "pay": bookingDestination("pay", "after: hold\n")}
	maps.Copy(texts, checkoutDestinations())
	for _, name := range names {
		text, err := files.ReadFile(name)
		require.NoError(t, err)
		texts[name] = string(text)
	}
	return harness.WriteDestinations(t, texts)
}

// pipeline consists of the broker, PostgreSQL and a separate process for each service.
type pipeline struct {
	t         *testing.T
	seed      seed
	infra     *harness.Ebb
	services  harness.Processes
	bookings  *bookings
	checkouts *checkouts
	killed    map[string]int
}

func startPipeline(t *testing.T, s seed, b *bookings, o harness.Options) *pipeline {
	p := &pipeline{t: t, seed: s, bookings: b, infra: harness.StartInfra(t, o), killed: map[string]int{}}
	p.services = p.infra.LaunchServices("producer", "relay", "compensator", "consumer", "consumer")
	p.services.AwaitReady()
	return p
}

// keepAlive restarts exited processes, as an orchestrator would. A service may fail to start while
// the database is unavailable, but a running service must wait instead of exiting.
func (p *pipeline) keepAlive() {
	harness.Processes{p.infra.Process}.RestartExited(0)
	for _, crash := range p.services.RestartExited(0) {
		p.t.Errorf("a service exited when another process was killed: %s", crash)
	}
}

// kill kills and restarts the nth victim.
func (p *pipeline) kill(n int) {
	victim := p.seed.draw(len(p.services)+5, "victim", n)
	name := "everything"
	switch victim - len(p.services) {
	case 0:
		name = "broker"
		p.infra.Kill()
	case 1:
		name = "PostgreSQL"
		p.infra.KillPostgres()
	case 2:
		name = "broker and PostgreSQL"
		p.infra.KillWithPostgres()
	case 3:
		p.services.Kill()
		defer p.services.Launch()
		p.infra.KillWithPostgres()
	case 4:
		name = "the booking service's PostgreSQL (restarted)"
		p.bookings.restart()
	default:
		name = p.services[victim].Name()
		p.services[victim].Kill()
		p.services[victim].Launch()
	}
	p.killed[name]++
	harness.Processes{p.infra.Process}.RestartExited(0)
}

// killUntilDone kills a process after every 50 to 150 finished orders, until all orders have
// finished.
func (p *pipeline) killUntilDone(c *clients) {
	finished := 0
	next := 20
	over := func() bool { return c.running.Load() == 0 && finished >= int(c.created.Load()) }
	for kills := 0; !over(); {
		before := finished
		testkit.Eventually(p.t, func() (bool, string) {
			p.keepAlive()
			var err error
			finished, err = p.finished()
			if err != nil {
				return false, err.Error()
			}
			c.allowed.Store(int64(finished + concurrency))
			return finished != before || over(), fmt.Sprintf("no order finished after the first %d", finished)
		})
		p.bookings.place(finished / ordersPerBooking)
		p.checkouts.place(finished / ordersPerCheckout)
		if finished >= next && !over() { // a kill after the last order would race with the final checks
			p.t.Logf("%d orders finished", finished)
			p.kill(kills)
			kills++
			next += 50 + p.seed.draw(100, "orders until kill", kills)
		}
	}
}

// finished counts the orders that have finished or require operator action.
func (p *pipeline) finished() (n int, err error) {
	ctx, cancel := context.WithTimeout(p.t.Context(), 5*time.Second)
	defer cancel()
	err = p.infra.OrdersDB().QueryRow(ctx,
		"SELECT count(*) FROM orders.orders WHERE attention IS NOT NULL OR status NOT IN ('PENDING', 'CANCELING')").Scan(&n)
	return n, err
}

// verify reports the problems that persist. A parked order counts as finished while its other steps,
// its cancel and their events may still be in flight, so a problem may be transient.
func verify(p *pipeline, sim *harness.Sim, a *api, c *clients, handler fileLedger) {
	var problems []string
	var ends map[string]int
	deadline := time.Now().Add(testkit.Timeout / 2)
	testkit.Eventually(p.t, func() (bool, string) {
		p.keepAlive()
		ends, problems = checkOrders(p.t, p.infra, c, handler.effects(p.t))
		problems = append(problems, harness.Violations(p.t, p.infra, sim)...)
		return len(problems) == 0 || time.Now().After(deadline), strings.Join(problems, "\n")
	})
	for _, end := range slices.Sorted(maps.Keys(ends)) {
		p.t.Logf("%6d %s", ends[end], end)
	}
	report(p.t, sim, a, problems)
}

// orderStepsSQL returns each order ($4) with its parked steps, those of them that should not be
// parked, and whether a step ran out of attempts that a lookup proved to have had no effect. A kill
// can use up an attempt, and leave it in doubt, before the API has received it. A parked step must
// be one of:
//   - a repeated call to shipping ($1), which has no lookup, in doubt
//   - the handler's ($2) Undo, which is not idempotent, in doubt
//   - an undo that has used all of its maxAttempts ($3)
//   - a call whose last attempt got an unmatched response, such as an HTML page
const orderStepsSQL = `SELECT o.id::text, o.status, coalesce(o.attention, ''),
	coalesce(string_agg(t.destination || ' ' || t.direction, ', ' ORDER BY t.destination) FILTER (WHERE t.state = 'PARKED'), ''),
	coalesce(string_agg(t.destination || ' ' || t.direction, ', ' ORDER BY t.destination) FILTER (WHERE t.state = 'PARKED' AND NOT (
		t.doubt <> '' AND (t.destination = $1 AND t.epoch > 1 OR t.direction = 'undo' AND t.destination = $2)
		OR (t.direction = 'undo' OR t.reason_code = 'unmatched') AND t.attempt >= $3)), ''),
	coalesce(bool_or(t.state = 'REJECTED' AND t.destination <> $2 AND t.attempt >= $3 AND EXISTS (SELECT FROM ebb.calls c
		WHERE (c.saga_id, c.destination, c.direction, c.epoch) = (t.saga_id, t.destination, t.direction, t.epoch)
		AND c.outcome = 'NOT_FOUND')), false)
FROM jsonb_to_recordset($4) AS o (id bigint, status text, attention text, created_event uuid)
LEFT JOIN ebb.steps t ON t.saga_id = o.created_event GROUP BY o.id, o.status, o.attention ORDER BY o.id`

// checkOrders checks each order against the customer's actions, the destinations' responses and the
// handler's effects. It also counts the orders by how they ended.
func checkOrders(t *testing.T, e *harness.Ebb, c *clients, handlerEffects map[string]string) (ends map[string]int, problems []string) {
	t.Helper()
	rejected := map[string]bool{}
	for n, id := range c.ids {
		rejected[id] = c.seed.order(n).rejected
	}
	var orders []byte
	require.NoError(t, e.OrdersDB().QueryRow(testkit.Context(t), "SELECT coalesce(jsonb_agg(o), '[]') FROM orders.orders o").Scan(&orders))
	rows, err := e.DB().Query(testkit.Context(t), orderStepsSQL, simulator.Shipping, harness.HandlerDestination, maxAttempts, orders)
	require.NoError(t, err)
	ends = map[string]int{}
	var id, status, attention, parked, unexpected string
	var exhausted bool
	_, err = pgx.ForEachRow(rows, []any{&id, &status, &attention, &parked, &unexpected, &exhausted}, func() error {
		wrong := ""
		switch {
		case !validEffects(handlerEffects[id], status, attention != ""):
			wrong = fmt.Sprintf("the handler's effects are %q", handlerEffects[id])
		case unexpected != "":
			wrong = unexpected + " must not be parked"
		case parked != "":
			status = "parked at " + parked
		case attention != "":
			wrong = "no step is parked"
		case status == "REJECTED" && exhausted:
			status = "REJECTED after attempts without effect"
		case status == "REJECTED" && !rejected[id]:
			wrong = "no destination rejects it"
		case status == "CANCELED" && !c.canceled[id]:
			wrong = "its customer did not cancel it"
		case status == "CONFIRMED" && (rejected[id] || c.canceled[id]):
			wrong = "a destination rejects it, or its customer canceled it"
		}
		ends[status]++
		if wrong != "" {
			problems = append(problems, fmt.Sprintf("order %s: it is %s (%s), but %s", id, status, attention, wrong))
		}
		return nil
	})
	require.NoError(t, err)
	return ends, problems
}

// ids matches the IDs that vary between problems of the same kind.
var ids = regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f-]{27}|[A-Z_]+-[0-9-]+|\b[0-9]+\b`)

// report counts the problems by kind, with two examples of each.
func report(t *testing.T, sim *harness.Sim, a *api, problems []string) {
	t.Helper()
	kinds := map[string]int{}
	for _, problem := range problems {
		what, details, explained := strings.Cut(problem, "\n")
		kind := ids.ReplaceAllString(what, "N")
		kinds[kind]++
		if kinds[kind] <= 2 {
			id, _, _ := strings.Cut(strings.TrimPrefix(what, "order "), ":")
			if !explained {
				details = sim.History(id)
			}
			t.Logf("%s\n%s  %s", what, details, strings.Join(a.records.Effects(id), "\n  "))
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		t.Errorf("%d times: %s", kinds[kind], kind)
	}
}
