package monitor

import (
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/connecttest"
)

// With a real slot, a task fails repeatedly at the same position until the cause is fixed.
func TestConnector_HoldsAfterRepeatedFailures(t *testing.T) {
	t.Parallel()
	pool := testkit.Pool(t, testkit.DB(t, sagastore.Migrate))
	slot := testkit.Name(t, "slot")
	conn, err := pool.Acquire(t.Context())
	require.NoError(t, err)
	_, err = cdc.StartOwn(t.Context(), conn.Conn(), slot)
	conn.Release()
	require.NoError(t, err)
	fake := connecttest.Start(t)
	client, err := connector.NewClient(fake.URL, http.DefaultClient)
	require.NoError(t, err)
	_, err = client.Put(t.Context(), names.Default.Connector(), map[string]string{})
	require.NoError(t, err)
	fails := func(trace string) {
		fake.Lock()
		defer fake.Unlock()
		fake.StartupTrace = trace
	}
	fails("x\nCaused by: RecordTooLargeException")
	require.NoError(t, client.Restart(t.Context(), names.Default.Connector(), false))
	const restart = "POST /connectors/ebb-outbox/restart?includeTasks=true&onlyFailed=false"
	before := fake.Called(restart)

	logs := &testkit.Log{}
	env := testkit.Env(pool)
	env.Slot = slot
	env.Logger = slog.New(slog.NewTextHandler(logs, nil))
	w := NewConnector(ConnectorConfig{
		Env: env, Client: client, Name: names.Default.Connector(), Rules: connector.Rules{Backoff: time.Millisecond},
		Registerer: prometheus.NewRegistry(),
	})
	says := func(want string) {
		testkit.Eventually(t, func() (bool, string) {
			w.check(t.Context())
			err := fmt.Sprint(w.err)
			return strings.Contains(err, want), err
		})
	}
	says("connector failed 3 times at ")
	require.Equal(t, 2, fake.Called(restart)-before, "no restart after the third failure")
	require.Contains(t, logs.String(), "automatic connector restarts suspended")
	fails("")
	require.NoError(t, client.Restart(t.Context(), names.Default.Connector(), false))
	says("<nil>")

	fake.Fail(names.Default.Connector(), "DebeziumException: reading from 0/12 is no longer available on the server")
	says("`ebb recover`")
	status, err := client.Status(t.Context(), names.Default.Connector())
	require.NoError(t, err)
	require.Equal(t, connector.Stopped, status.OverallState())
	says("`ebb recover`") // although the failure is gone
}
