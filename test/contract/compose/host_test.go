//go:build compose

package compose

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
)

const hostDestination = `destination: payments
on: OrderCreated
base_url: "${env:PAYMENTS_URL}"
auth: { bearer: "${env:PAYMENTS_KEY}" }
idempotent: true
request: { method: POST, url: /charge }
result: [ { succeeded: response.ok == true } ]
undo:
  method: POST
  url: /refund
  result: [ { succeeded: response.ok == true } ]
`

// testHostAPI connects an API on the host as described in docs/guides/deploy.md.
func (s *stack) testHostAPI(t *testing.T) {
	var received sync.Map // Authorization header by "AGGREGATE PATH"
	port := serveOnHost(t, &fakeapi.API{Handler: func(r fakeapi.Request) fakeapi.Response {
		received.Store(r.Aggregate+" "+r.Path, r.Header.Get("Authorization"))
		return fakeapi.JSON(http.StatusOK, `{"ok":true}`)
	}})

	settings := documentedFile(t, deployPage, "secrets/destinations.env")
	require.Contains(t, settings, "PAYMENTS_URL=http://host.docker.internal:9000")
	s.writeFile(t, "secrets/destinations.env", strings.ReplaceAll(settings, "9000", port))
	s.up(t)
	s.writeFile(t, "consumers/payments.yaml", hostDestination)
	s.awaitActive(t, "payments")

	id := s.createOrder(t)
	awaitCall := func(path string) {
		eventually(t, func() (bool, string) {
			got, _ := received.Load(id + " " + path)
			return got == "Bearer s3cret$1", fmt.Sprintf("%s of order %s has Authorization %v", path, id, got)
		})
	}
	awaitCall("/charge")
	s.awaitOrder(t, id, confirmed, "COMPLETED")
	s.cancelOrder(t, id)
	awaitCall("/refund")
	s.awaitOrder(t, id, canceled, "COMPENSATED")

	for _, service := range []string{"producer", "console", "monitor", "inventory"} {
		info, err := s.container(t, service).Inspect(t.Context())
		require.NoError(t, err)
		require.NotContains(t, strings.Join(info.Config.Env, "\n"), "PAYMENTS_KEY", service)
	}
	s.removeDestinations(t, "payments")
}

// serveOnHost serves an API that containers can reach at host.docker.internal, and returns its port.
func serveOnHost(t *testing.T, handler http.Handler) string {
	t.Helper()
	api := httptest.NewUnstartedServer(handler)
	listener, err := net.Listen("tcp", ":0") // containers cannot reach the host's loopback address
	require.NoError(t, err)
	require.NoError(t, api.Listener.Close())
	api.Listener = listener
	api.Start()
	t.Cleanup(api.Close)
	return strconv.Itoa(listener.Addr().(*net.TCPAddr).Port)
}
