package e2e

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
)

// splitStack is a stack that runs each service in a separate process, so that services can be
// frozen or restarted individually.
type splitStack struct {
	*stack
	producer    *harness.Process
	relay       *harness.Process
	compensator *harness.Process
	consumers   map[string][]*harness.Process
}

// startSplit starts one process per service and destination. Use consumer to add more.
func startSplit(t *testing.T, f *fixture, partitions int) *splitStack {
	t.Helper()
	a := startSplitInfra(t, f, harness.Options{Partitions: partitions})
	a.launchServices(f)
	a.others.AwaitReady()
	return a
}

// launchServices launches one process per service and destination. flags go to all but the relay.
func (a *splitStack) launchServices(f *fixture, flags ...string) {
	a.producer = a.service("producer", flags...)
	a.relay = a.service("relay")
	a.compensator = a.service("compensator", flags...)
	for name := range f.files {
		a.consumer(name, flags...)
	}
	a.orders = harness.OrdersAt(a.ebb, a.producer)
}

// startSplitInfra starts the infrastructure and the simulator, but no service.
func startSplitInfra(t *testing.T, f *fixture, o harness.Options) *splitStack {
	t.Helper()
	o.Sim = harness.StartSim(t)
	o.Destinations = f.write(t)
	return &splitStack{stack: startInfraStack(t, o), consumers: map[string][]*harness.Process{}}
}

// service launches a service.
func (a *splitStack) service(name string, args ...string) *harness.Process {
	r := a.ebb.NewService(name, args...)
	a.others = append(a.others, r)
	r.Launch()
	return r
}

// consumer launches an additional consumer for a destination.
func (a *splitStack) consumer(destination string, flags ...string) *harness.Process {
	r := a.service("consumer", append([]string{"--destination", destination}, flags...)...)
	a.consumers[destination] = append(a.consumers[destination], r)
	return r
}

// awaitMembers waits until a destination's consumer group is stable with n members.
func (a *splitStack) awaitMembers(destination string, n int) {
	a.t.Helper()
	a.awaitGroup(harness.Group(destination), n)
}

// requireOneEffect checks that an order had exactly one effect at a destination, from the given
// number of calls with one key.
func (s *stack) requireOneEffect(id, destination string, calls int) {
	s.t.Helper()
	s.requireSameCalls(id, destination, simulator.Do, calls)
	require.Len(s.t, s.effects(id, destination, simulator.Do), 1)
}

// requireIdenticalRetries checks that all calls with the same key sent identical requests (G4). It
// returns the number of calls by key.
func (s *stack) requireIdenticalRetries() map[string]int {
	s.t.Helper()
	first := map[string]string{}
	n := map[string]int{}
	for _, c := range s.sim.Calls(simulator.Filter{}) {
		require.Equal(s.t, []string{c.Key}, c.Header.Values("Idempotency-Key"))
		request := c.Method + " " + c.Target + "\n" + string(c.Body)
		if n[c.Key] == 0 {
			first[c.Key] = request
		}
		require.Equal(s.t, first[c.Key], request)
		n[c.Key]++
	}
	return n
}

// awaitAllConfirmed waits until all orders are CONFIRMED. It checks that each has the given number
// of effects, with distinct keys, and that nothing was undone.
func (s *stack) awaitAllConfirmed(effects int) {
	s.t.Helper()
	s.orders.AwaitAllFinished(s.n)
	require.Equal(s.t, fmt.Sprint(s.n),
		s.ordersText(`SELECT count(*)::text FROM orders.orders WHERE status = 'CONFIRMED' AND attention IS NULL`))
	byOrder := map[string]int{}
	byKey := map[string]int{}
	for _, e := range s.sim.Effects(simulator.Filter{}) {
		require.Equal(s.t, simulator.Do, e.Direction)
		byOrder[e.Aggregate]++
		byKey[e.Key]++
		require.Equal(s.t, 1, byKey[e.Key])
	}
	require.Len(s.t, byOrder, s.n)
	for id, n := range byOrder {
		require.Equal(s.t, effects, n, "order %s", id)
	}
}
