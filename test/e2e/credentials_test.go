package e2e

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// TestG13_CredentialsDoNotLeak uses destinations that drop connections and echo the credential in
// response headers and bodies. The credential must not appear in debug logs, database rows, files,
// Kafka records, metrics, HTTP responses or command output.
func TestG13_CredentialsDoNotLeak(t *testing.T) {
	t.Parallel()
	s := start(t, chain(), "")
	echo := http.Header{"X-Echo": {"Bearer " + canary}, "Www-Authenticate": {"Bearer " + canary}}
	body := []byte(fmt.Sprintf(`{"error":"bad token %s","transaction":{"id":"tx-%s"}}`, canary, canary))
	response := func(order string, status, next int) simulator.Fault {
		return simulator.Fault{
			Destination: simulator.Billing, Direction: simulator.Do, Aggregate: order, Next: next,
			Action: simulator.Respond, Status: status, Header: echo, Body: body,
		}
	}
	s.addFaults(response("1", 401, 0), response("2", 422, 1), response("3", 500, 1),
		simulator.Fault{Destination: simulator.Shipping, Direction: simulator.Do, Aggregate: "4", Next: 1, Action: simulator.DropResponse},
		simulator.Fault{Destination: simulator.Inventory, Direction: simulator.Do, Aggregate: "4", Next: 1, Action: simulator.DropResponse})
	ids := []string{s.create()}
	s.awaitCall(ids[0], simulator.Billing) // it parks only if billing answers another order afterward
	ids = append(ids, s.create(), s.create(), s.create())
	s.await(ids[1], "REJECTED")
	s.await(ids[2], "CONFIRMED")
	s.await(ids[3], "CONFIRMED")
	s.awaitAttention(ids[0], "misconfigured")
	s.clearFaults()
	out, code := s.ebb.CLI("saga", "retry", s.sagaID(ids[0]), "--yes", "--reason", "token fixed")
	require.Zero(t, code, out)
	s.await(ids[0], "CONFIRMED")
	s.oracle() // scans logs, files and every column

	for _, args := range [][]string{{"saga", "list", "--json"}, {"saga", "show", ids[0]}, {"saga", "show", ids[1], "--json"}} {
		out, code = s.ebb.CLI(args...)
		require.Zero(t, code, out)
		require.NotContains(t, out, canary)
	}
	ops := s.ebb.Ops()
	api := s.ebb.API()
	for _, path := range []string{
		ops + "/metrics", ops + "/readyz", api + "/api/orders", api + "/api/orders/" + ids[0], api + "/api/orders/" + ids[1],
	} {
		_, page := harness.Request(t, http.MethodGet, path, "")
		require.NotContains(t, page, canary, path)
	}
	client, _ := s.ebb.Kafka()
	records := harness.Records(t, client, testkit.TopicOrder, testkit.TopicCompensation,
		testkit.TopicSaga, testkit.TopicStep, testkit.TopicJournal)
	require.NotEmpty(t, records)
	for _, r := range records {
		require.NotContains(t, string(r.Value), canary)
		for _, h := range r.Headers {
			require.NotContains(t, string(h.Value), canary)
		}
	}
}
