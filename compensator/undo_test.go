package compensator_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/compensator"
	"github.com/ebbline/ebb/consumers/worker"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// gate is the handler of an external system that accepts every call. It can hold calls, and counts
// how many are open.
type gate struct {
	mu         sync.Mutex
	open, peak int
	released   chan struct{} // if not nil, calls wait until it is closed
}

func (g *gate) serve(fakeapi.Request) fakeapi.Response {
	g.mu.Lock()
	g.open++
	g.peak = max(g.peak, g.open)
	released := g.released
	g.mu.Unlock()
	if released != nil {
		<-released
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.open--
	return fakeapi.Response{}
}

// hold blocks all responses until release is called.
func (g *gate) hold() (release func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	released := make(chan struct{})
	g.released = released
	g.peak = 0
	return func() { close(released) }
}

// peakConcurrency returns the peak number of concurrent calls since hold was called.
func (g *gate) peakConcurrency() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.peak
}

// files registers a chain of dependent destinations served by handler, and returns their specs.
func (b *fixture) files(handler fakeapi.Handler, names ...string) []*config.Spec {
	b.t.Helper()
	api := &fakeapi.API{Handler: handler}
	url := api.Start(b.t)
	b.t.Setenv("EBB_ALLOW_PRIVATE", "1")
	var files []*config.Spec
	var set []sagastore.Destination
	after := ""
	for _, name := range names {
		text := fmt.Sprintf("destination: %[1]s\naggregate: order\non: OrderCreated\nafter: [%[2]s]\nbase_url: %[3]s\nidempotent: true\n"+
			"concurrency: 2\nrequest: { method: POST, url: /%[1]s }\nresult: &ok [ { succeeded: status == 200 } ]\n"+
			"undo: { method: DELETE, url: /%[1]s, result: *ok }\n", name, after, url)
		file, err := config.Parse(name+".yaml", []byte(text))
		require.NoError(b.t, err)
		files = append(files, file)
		set = append(set, endpoint.Destination(file))
		after = name
	}
	_, err := storetest.Replace(b.t.Context(), b.store, set)
	require.NoError(b.t, err)
	return files
}

// process returns a process that relies on wake-ups instead of polling.
func (b *fixture) process(name string) *worker.Process {
	b.t.Helper()
	p := worker.NewProcess(worker.ProcessConfig{Env: b.env(), Store: b.pipeline, Worker: name, PollInterval: time.Hour})
	b.t.Cleanup(p.Start(context.Background()))
	return p
}

// consume runs the destinations' consumers until the test finishes.
func (b *fixture) consume(p *worker.Process, files []*config.Spec) {
	b.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	var all sync.WaitGroup
	for _, file := range files {
		ep, err := endpoint.New(endpoint.Config{Live: file, Store: endpoint.StoreOf(b.store)})
		require.NoError(b.t, err)
		c, err := worker.NewConsumer(worker.ConsumerConfig{Process: p, Destination: worker.DestinationOf(ep, 0), Decoder: b.kafka.Codec})
		require.NoError(b.t, err)
		all.Go(func() {
			defer ep.Close()
			_ = c.Run(ctx)
		})
	}
	b.t.Cleanup(func() { cancel(); all.Wait() })
}

// G7: Steps are undone in reverse order and only by the compensator, even if it shares a process
// with the consumers.
func TestG07_UndoesInReverseOrder(t *testing.T) {
	for name, together := range map[string]bool{"shared process": true, "separate process": false} {
		t.Run(name, func(t *testing.T) {
			b := setup(t)
			var ledger fakeapi.Ledger
			book := func(r fakeapi.Request) fakeapi.Response {
				ledger.Add("1", r.Method+" "+r.Path)
				return fakeapi.Response{}
			}
			files := b.files(book, "stock", "billing", "shipping")
			p := b.process("consumers")
			b.consume(p, files)
			b.kafka.Created(1)
			b.await(1, "COMPLETED")
			b.kafka.Canceled(stream.EventID(101), 1, 2)
			if !together {
				p = b.process("compensator")
			}
			run := b.start(longInterval, func(c *compensator.Config) { c.Process = p })
			b.await(1, "FAILING")
			b.relay(1)
			b.await(1, "COMPENSATED")
			run.end()
			require.Equal(t, []string{"POST /stock", "POST /billing", "POST /shipping", "DELETE /shipping", "DELETE /billing", "DELETE /stock"},
				ledger.Effects("1"))
		})
	}
}

// Forward and undo calls share a destination's limits, and neither starves the other.
func TestUndo_SharesConcurrencyLimit(t *testing.T) {
	b := setup(t)
	var g gate
	files := b.files(g.serve, "stock")
	p := b.process("both")
	b.consume(p, files)
	b.start(time.Millisecond, func(c *compensator.Config) { c.Process = p })
	const orders = 4
	for n := range int64(orders) {
		b.kafka.Created(n + 1)
	}
	for n := range int64(orders) {
		b.await(n+1, "COMPLETED")
	}
	release := g.hold()
	for n := range int64(orders) {
		b.kafka.Canceled(stream.EventID(101+n), n+1, 2)
		b.kafka.Created(orders + n + 1)
	}
	for _, dir := range []string{"do", "undo"} {
		testkit.Eventually(t, func() (bool, string) {
			n := b.count("SELECT count(*) FROM ebb.steps WHERE direction = $1 AND state IN ('READY', 'CALLING')", dir)
			return n == orders, fmt.Sprintf("%d steps in direction %s", n, dir)
		})
	}
	testkit.Eventually(t, func() (bool, string) { return g.peakConcurrency() == 2, "concurrency has not reached 2" })
	release()
	for n := range int64(orders) {
		b.await(n+1, "COMPENSATED")
		b.await(orders+n+1, "COMPLETED")
	}
	require.Equal(t, 2, g.peakConcurrency())
}
