package harness

import (
	"fmt"
	"net"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/testkit"
)

// Sim serves the simulated destinations in the test process, so that they survive when child
// processes are killed. Each destination has its own listener and can be taken down independently.
type Sim struct {
	*simulator.Simulator
	t         testing.TB
	servers   map[string]*httptest.Server
	skipCheck bool
}

// StartSim starts the simulated destinations with no random failures or rejections. Unless
// SkipCheck is called, the test fails if the final ledger contains a violation.
func StartSim(t testing.TB) *Sim {
	t.Helper()
	world, err := simulator.Open(simulator.Config{
		LedgerPath: filepath.Join(t.TempDir(), "simulator.ledger"), Settings: simulator.Quiet(), NoSync: true,
	})
	require.NoError(t, err)
	s := &Sim{Simulator: world, t: t, servers: map[string]*httptest.Server{}}
	for _, name := range simulator.Destinations() {
		s.servers[name] = httptest.NewServer(world.Handler())
	}
	t.Cleanup(func() {
		if !s.skipCheck {
			for _, v := range simulator.Check(s.Effects(simulator.Filter{})) {
				t.Errorf("I1: %s", v)
			}
		}
		_ = world.Close()
		for _, server := range s.servers {
			server.CloseClientConnections()
			server.Close()
		}
	})
	return s
}

// Stop closes the listener of a destination, so that connections to it are rejected.
func (s *Sim) Stop(destination string) {
	s.servers[destination].CloseClientConnections()
	s.servers[destination].Close()
}

// Restart makes a stopped destination listen again at the same address.
func (s *Sim) Restart(destination string) {
	s.t.Helper()
	server := httptest.NewUnstartedServer(s.Handler())
	require.NoError(s.t, server.Listener.Close())
	testkit.Eventually(s.t, func() (bool, string) {
		ln, err := net.Listen("tcp", s.servers[destination].Listener.Addr().String())
		server.Listener = ln
		return err == nil, fmt.Sprint("restart listener: ", err)
	})
	server.Start()
	s.servers[destination] = server
}

// SkipCheck disables the final ledger check, for tests that deliberately violate the destinations'
// guarantees.
func (s *Sim) SkipCheck() { s.skipCheck = true }

// URLs returns the addresses as environment variables: INVENTORY_URL=http://… and so on.
func (s *Sim) URLs() []string {
	var out []string
	for _, name := range simulator.Destinations() {
		out = append(out, strings.ToUpper(name)+"_URL="+s.servers[name].URL)
	}
	return out
}

// Change applies the settings that are set in change.
func (s *Sim) Change(change simulator.Settings) {
	s.t.Helper()
	_, err := s.ChangeSettings(change)
	require.NoError(s.t, err)
}

// Calls returns the calls that match f in arrival order, excluding lookups.
func (s *Sim) Calls(f simulator.Filter) []simulator.Call {
	s.t.Helper()
	calls, err := s.Simulator.Calls(f)
	require.NoError(s.t, err)
	return slices.DeleteFunc(calls, func(c simulator.Call) bool { return c.Direction == simulator.Lookup })
}

// History formats an order's calls and their results for failure messages, one per line.
func (s *Sim) History(aggregate string) string {
	return history(s.Calls(simulator.Filter{Aggregate: aggregate}))
}

func history(calls []simulator.Call) string {
	var b strings.Builder
	for _, c := range calls {
		end := "in flight"
		if c.Response != nil {
			end = fmt.Sprintf("status %d, effect %d, replayed %t, fault %q",
				c.Response.Status, c.Response.Effect, c.Response.Replayed, c.Response.Fault)
		}
		fmt.Fprintf(&b, "  call %d at %s: %s %s attempt %d, %s %s: %s\n",
			c.Seq, c.At.Format("15:04:05.000"), c.Destination, c.Direction, c.Attempt,
			c.Method, c.Target, end)
	}
	return b.String()
}
