package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	seedFlag   = flag.Uint64("seed", 0, "seed of the randomized run; 0 chooses one")
	ordersFlag = flag.Int("orders", 60, "number of orders for each provider in the randomized run")
)

const (
	concurrentCustomers = 60
	// callsBetweenKills is an average. An order makes about six calls.
	callsBetweenKills = 140
)

// TestRandomized plays customers against a faulty network while it kills Ebb. Every order must end
// right at the providers, or need action because a provider refused a capture or refund.
//
// The seed fixes each customer's choices and the sequence of faults. Timing still differs between
// runs, so a failure prints the order's history. For a longer run:
//
//	go test ./checkout/demo -v -run Randomized -timeout 1h -orders 2000 -seed 42
func TestRandomized(t *testing.T) {
	t.Parallel()
	seed := cmp.Or(*seedFlag, rand.Uint64())
	t.Logf("-seed %d -orders %d", seed, *ordersFlag)
	t.Run("abort", func(t *testing.T) {
		t.Parallel()
		runRandomized(t, seed, stackConfig{}, shortWaits())
	})
	t.Run("undo_later", func(t *testing.T) {
		t.Parallel()
		runRandomized(t, seed, stackConfig{cannotAbort: true}, append(shortWaits(), undoLater))
	})
}

// shortWaits returns edits that shorten the timeouts, retries and leases. They allow so many attempts
// that no series of faults parks a step.
func shortWaits() []edit {
	edits := []edit{
		{"sources/order.yaml", "  url: /outcomes\n", "  url: /outcomes\n  timeout: 2s\n"},
		{"consumers/authorize.yaml", "pending_timeout: 30m", "pending_timeout: 4s"},
		{"consumers/authorize.yaml", "retry: { base: 500ms, max: 10s }", ""},
	}
	const settings = "timeout: 2s\nretry: { base: 100ms, max: 1s, max_attempts: 100 }\nbreaker: { probe: 100ms, probe_max: 1s }\n"
	for _, name := range []string{"stock", "authorize", "label", "capture", "refund"} {
		edits = append(edits, edit{"consumers/" + name + ".yaml", "\nrequest:\n", "\n" + settings + "request:\n"})
	}
	return edits
}

func runRandomized(t *testing.T, seed uint64, cfg stackConfig, edits []edit) {
	network := newFaultyNetwork(seed)
	cfg.network = network.wrap
	in := startInstallation(t, cfg, edits...)
	// A file that has never succeeded is held after a few declines.
	in.awaitIngestion(t)

	var orders []string
	for i := range *ordersFlag {
		orders = append(orders, fmt.Sprintf("order-%d", i+1))
	}
	network.enable()
	customersDone := in.startCustomers(t, seed, orders)
	kills := in.killUntil(t, network, customersDone)
	if t.Failed() {
		t.FailNow()
	}
	// No customer has waited for this, so an abandoned payment has not blocked another card.
	in.apis.ExpireChallenges()

	needAction := in.requireRightEndings(t, orders)
	t.Logf("%d kills, %d orders need action, faults: %v", kills, len(needAction), network.faultCounts())
	t.Logf("ledger entries: %v", in.countEntries(orders))
	require.Positive(t, kills, "the run is too short")
	if len(needAction) > 0 {
		in.awaitStatus(t, "saga.parked")
	}

	// Once the provider accepts them, retries settle all debts.
	for _, id := range needAction {
		in.apis.RenewCard(id)
		in.mustRun(t, "saga", "retry", id, "--reason", "the provider has renewed the card", "--yes")
	}
	eventually(t, func() error {
		if left := orderIDs(in.sagas(t, "--status", "needs-action")); len(left) > 0 {
			return fmt.Errorf("%q still need action", left)
		}
		return nil
	})
	require.Empty(t, in.requireRightEndings(t, orders))
	in.awaitStatus(t)
}

// startCustomers plays one customer for each order. It closes the channel when all have finished.
func (in *installation) startCustomers(t *testing.T, seed uint64, orders []string) <-chan struct{} {
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan struct{})
	t.Cleanup(func() {
		stop()
		<-done
	})
	go func() {
		defer close(done)
		var customers sync.WaitGroup
		slots := make(chan struct{}, concurrentCustomers)
		seeds := rand.New(rand.NewPCG(seed, 1))
		for _, id := range orders {
			c := &customer{stack: in.stack, orderID: id, random: rand.New(rand.NewPCG(seeds.Uint64(), seeds.Uint64()))}
			slots <- struct{}{}
			customers.Go(func() {
				defer func() { <-slots }()
				err := c.shop(ctx)
				if err != nil && ctx.Err() == nil {
					sagas, _ := in.ebb.run(ctx, "saga", "show", id) // only to explain the failure
					assert.NoError(t, err, "%s, with the ledger %q\n%s", id, in.ledger(id), sagas)
					stop()
				}
			})
		}
		customers.Wait()
	}()
	return done
}

// killUntil kills and restarts Ebb whenever the network asks for it, and returns how often it did.
func (in *installation) killUntil(t *testing.T, network *faultyNetwork, done <-chan struct{}) (kills int) {
	t.Helper()
	for {
		select {
		case <-done:
			return kills
		case killed := <-network.killRequests:
			err := in.ebb.up.Process.Kill()
			<-in.ebb.exited
			close(killed)
			require.NoError(t, err)
			kills++
			require.NoError(t, in.ebb.launch())
			_, err = in.ebb.waitForAddresses(t.Context())
			require.NoError(t, err)
		}
	}
}

// countEntries counts the ledger entries of each kind, to show what a run has covered.
func (in *installation) countEntries(orders []string) map[string]int {
	counts := map[string]int{}
	for _, id := range orders {
		for _, entry := range in.apis.Ledger(id) {
			counts[strings.TrimRight(entry, " .0123456789")]++
		}
	}
	return counts
}
