package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// TestRegistry_LosesSchemasUnderLoad makes the registry lose all schemas during a deployment, while
// a producer and a consumer of the next release write events with schemas that the other processes
// have not seen. Orders are created throughout. Once the schemas are restored, every order finishes
// without operator action.
func TestRegistry_LosesSchemasUnderLoad(t *testing.T) {
	t.Parallel()
	registry := testkit.NewProxy(t)
	s := startWithRegistryProxy(t, chain(), registry)
	s.others.AwaitReady()
	s.awaitCompleted(s.create(), 1)

	next := s.nextRelease(registry)
	registry.Fail(http.StatusNotFound)
	require.Zero(t, s.consumers[simulator.Billing][0].Stop())
	s.service("consumer", "--destination", simulator.Billing, "--registry", next).AwaitReady()
	producer := s.service("producer", "--registry", next)
	producer.AwaitReady()

	producers := []*harness.Orders{s.orders, harness.OrdersAt(s.ebb, producer)}
	// Either producer may be assigned the outcomes, so each must meet a schema that it has not seen.
	// The next release completes sagas, and the current one compensates them. Shipping rejects,
	// because its request is the first that contains the customer.
	customers := []string{"", "", "", "reject-shipping"}
	create := func() {
		s.n++
		producers[s.n%2].Create(harness.ClientKey("order", s.n), harness.Order{Customer: customers[s.n/2%4]})
	}
	withLookup := registry.Requests()
	s.until(func() (bool, string) {
		create()
		var steps, orders int
		pending := s.ordersText("SELECT coalesce(array_agg(created_event), '{}')::text FROM orders.orders WHERE status = 'PENDING'")
		require.NoError(t, s.ebb.DB().QueryRow(testkit.Context(t), `SELECT
			(SELECT count(*) FROM ebb.steps WHERE reason LIKE 'failed to decode event: schema ID%' AND epoch > 1),
			(SELECT count(*) FROM ebb.sagas WHERE id = ANY ($1::text::uuid[]) AND state IN ('COMPLETED', 'COMPENSATED'))`, pending).
			Scan(&steps, &orders))
		requests := registry.Requests() - withLookup
		return steps >= 20 && orders >= 20 && requests >= 50,
			fmt.Sprintf("%d steps have no event, %d orders no outcome, and the registry got %d requests", steps, orders, requests)
	})
	registry.Restore()
	for range 20 {
		create()
	}
	s.oracle()
	require.NotEmpty(t, s.sim.Effects(simulator.Filter{Direction: simulator.Undo}), "no order was compensated")
	require.Equal(t, "0", s.text(`SELECT count(*)::text FROM ebb.dead_letters`))
	require.Equal(t, "0", s.ordersText(`SELECT count(*)::text FROM orders.orders WHERE attention IS NOT NULL`))
}

// nextRelease registers schemas with the same fields but different text, so that they get new IDs.
// It returns the URL of a registry whose clients write with those schemas.
func (s *stack) nextRelease(front *testkit.Proxy) string {
	s.t.Helper()
	for _, m := range slices.Concat(schemas.OwnEvents().Messages(), schemas.OrderEvents().Messages()) {
		s.register(m.Subject(names.Default), strings.Replace(m.Schema, "{", `{"release": 2,`, 1))
	}
	behind, err := url.Parse(front.URL)
	require.NoError(s.t, err)
	registry := s.registry()
	mux := http.NewServeMux()
	mux.Handle("/", testkit.ReverseProxy(behind, http.DefaultTransport))
	mux.HandleFunc("POST /subjects/{subject}", func(w http.ResponseWriter, r *http.Request) {
		const latest = -1
		found, err := registry.SchemaByVersion(r.Context(), r.PathValue("subject"), latest)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		_ = json.NewEncoder(w).Encode(found)
	})
	server := httptest.NewServer(mux)
	s.t.Cleanup(server.Close)
	return server.URL
}
