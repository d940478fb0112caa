package e2e

import (
	"errors"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// TestRegistryOutage checks that nothing is parked or skipped because the schema registry is
// unavailable or rejects the credentials (G10). A service that starts during the outage without stored
// schemas waits and reports why, cached schemas keep working, and no restart is needed afterward.
func TestRegistryOutage(t *testing.T) {
	t.Parallel()
	registry := testkit.NewProxy(t)
	registry.Fail(http.StatusUnauthorized)
	s := startWithRegistryProxy(t, chain(), registry)

	// The registry rejects the credentials during a cold start.
	for _, r := range s.others {
		if r != s.relay { // the relay needs no schemas
			s.awaitUnready(r.Ops, "waiting for the schema registry")
		}
	}
	_, err := s.orders.CreateOnce(t.Context(), harness.ClientKey("order", 1), harness.Order{})
	var rejected *harness.APIError
	require.True(t, errors.As(err, &rejected), "%v", err)
	require.Equal(t, http.StatusServiceUnavailable, rejected.Status)
	require.Contains(t, rejected.Body, "waiting for the schema registry")
	require.Equal(t, "0", s.ordersText(`SELECT count(*)::text FROM orders.orders`))
	registry.Restore()
	s.others.AwaitReady()
	s.awaitCompleted(s.create(), 1)

	// It stops answering once all schema IDs are cached.
	registry.Fail(0)
	s.awaitCompleted(s.create(), 1)

	// An unknown schema ID blocks nothing.
	id := s.register("someone", `{"type":"record","name":"Noted","namespace":"someone","fields":[{"name":"note","type":"string"}]}`)
	for i, schema := range []int{id, 65535} {
		s.write(&kgo.Record{
			Topic: testkit.TopicOrder, Key: []byte("0"), Value: framed(schema, []byte("\x04hi")),
			Headers: cdcHeaders(stream.EventID(int64(47+i)), "Noted"),
		})
	}
	s.awaitCompleted(s.create(), 1)
	registry.Restore()
	s.awaitCompleted(s.create(), 1)
	// The two records are dead letters only because no file mentions their type.
	s.awaitText("unmentioned unmentioned", "SELECT coalesce(string_agg(code, ' '), '') FROM ebb.dead_letters")
	require.Empty(t, s.effects("0", "", simulator.Do))
	s.oracle()
}

// The whole sample restarts and takes orders without the registry.
func TestSample_RestartsWhileRegistryIsDown(t *testing.T) {
	t.Parallel()
	registry := testkit.NewProxy(t)
	s := startWithRegistryProxy(t, chain(), registry)
	s.others.AwaitReady()
	s.awaitCompleted(s.create(), 1) // the consumers store an event's schema when they first need it
	s.others.Stop()
	registry.Fail(0)
	s.others.Launch()
	s.others.AwaitReady()
	s.awaitCompleted(s.create(), 1)
	s.oracle()
}
