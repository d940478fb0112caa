package connector_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/test/testkit/connecttest"
)

func client(t *testing.T, url string) *connector.Client {
	t.Helper()
	c, err := connector.NewClient(url, http.DefaultClient)
	require.NoError(t, err)
	return c
}

func rendered(t *testing.T) map[string]string {
	t.Helper()
	return configWith(t, nil).Render()
}

func TestClient_ConnectorLifecycle(t *testing.T) {
	t.Parallel()
	fake := connecttest.Start(t)
	c := client(t, fake.URL)
	config := rendered(t)
	name := "booking"

	var unknown *connector.NotFoundError
	_, err := c.Config(t.Context(), name)
	require.ErrorAs(t, err, &unknown)
	require.ErrorContains(t, err, "run `ebb apply` to create it")
	require.ErrorAs(t, c.Restart(t.Context(), name, true), &unknown)

	require.NoError(t, c.Validate(t.Context(), name, config))
	require.NotContains(t, config, "name", "the caller's map must not be modified")
	created, err := c.Put(t.Context(), name, config)
	require.NoError(t, err)
	require.True(t, created)
	created, err = c.Put(t.Context(), name, config)
	require.NoError(t, err)
	require.False(t, created)
	have, err := c.Config(t.Context(), name)
	require.NoError(t, err)
	require.Empty(t, connector.Diff(have, config))

	status, err := c.Status(t.Context(), name)
	require.NoError(t, err)
	require.True(t, status.IsRunning())
	require.NoError(t, c.Stop(t.Context(), name))
	status, err = c.Status(t.Context(), name)
	require.NoError(t, err)
	require.True(t, status.Halted())
	require.NoError(t, c.Resume(t.Context(), name))
	fake.Fail(name, "java.lang.Boom: it went off\n\tat x\nCaused by: inner: why.\n\tat y")
	status, err = c.Status(t.Context(), name)
	require.NoError(t, err)
	require.Equal(t, connector.Failed, status.OverallState())
	require.Equal(t, "inner: why", connector.Cause(status.Failure()))
	require.NoError(t, c.Restart(t.Context(), name, true))
	require.Equal(t, 1, fake.Called("POST /connectors/booking/restart?includeTasks=true&onlyFailed=true")-1,
		"one request precedes the connector's creation")
	require.NoError(t, c.Delete(t.Context(), name))
	require.ErrorAs(t, c.Delete(t.Context(), name), &unknown)
}

func TestClient_ValidationErrors(t *testing.T) {
	t.Parallel()
	fake := connecttest.Start(t)
	c := client(t, fake.URL)
	config := rendered(t)
	fake.Lock()
	fake.Invalid = map[string]string{"database.hostname": "Error while validating connector config: password authentication failed"}
	fake.Unlock()
	err := c.Validate(t.Context(), "x", config)
	var invalid *connector.ValidationError
	require.ErrorAs(t, err, &invalid)
	require.Len(t, invalid.Problems, 1)
	require.ErrorContains(t, err, "database.hostname: Error while validating")
	fake.Lock()
	fake.NoPlugin = true
	fake.Unlock()
	var missing *connector.MissingPluginError
	require.ErrorAs(t, c.Validate(t.Context(), "x", config), &missing)
}

// Rebalances are brief, so requests are retried until ctx is canceled.
func TestClient_RetriesDuringRebalance(t *testing.T) {
	t.Parallel()
	fake := connecttest.Start(t)
	c := client(t, fake.URL)
	fake.Lock()
	fake.Rebalancing = 1
	fake.Unlock()
	created, err := c.Put(t.Context(), "x", rendered(t))
	require.NoError(t, err)
	require.True(t, created)
	fake.Lock()
	fake.Rebalancing = 1 << 30
	fake.Unlock()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = c.Put(ctx, "x", rendered(t))
	require.Error(t, err)
}

func TestClient_NonConnectResponses(t *testing.T) {
	t.Parallel()
	page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			_, _ = w.Write([]byte("<html>secret page"))
			return
		}
		w.WriteHeader(http.StatusBadGateway)
		_, _ = w.Write([]byte("<html>secret page"))
	}))
	defer page.Close()
	c := client(t, page.URL)
	var rejected *connector.APIError
	_, err := c.Status(t.Context(), "x")
	require.ErrorAs(t, err, &rejected)
	require.NotContains(t, err.Error(), "secret")
	err = c.Stop(t.Context(), "x")
	require.ErrorAs(t, err, &rejected)
	require.Equal(t, http.StatusBadGateway, rejected.Status)
	require.NotContains(t, err.Error(), "secret")
}

func TestClient_UnreachableOrInvalidURL(t *testing.T) {
	t.Parallel()
	_, err := client(t, "http://127.0.0.1:1").Status(t.Context(), "x")
	var unreachable *connector.UnreachableError
	require.ErrorAs(t, err, &unreachable)
	for _, bad := range []string{"", "localhost:8083", "ftp://x", "http://user:secret@x"} {
		_, err := connector.NewClient(bad, http.DefaultClient)
		require.Error(t, err)
		require.NotContains(t, err.Error(), "secret")
	}
}

func TestStopAndWait_KeepsOffsets(t *testing.T) {
	t.Parallel()
	s := connecttest.Start(t)
	c := client(t, s.URL)
	ctx := t.Context()
	_, err := c.Put(ctx, "booking", rendered(t))
	require.NoError(t, err)

	for range 2 {
		require.NoError(t, connector.StopAndWait(ctx, c, "booking"))
		status, err := c.Status(ctx, "booking")
		require.NoError(t, err)
		require.Equal(t, connector.Stopped, status.Connector.State)
		require.Empty(t, status.Tasks)
	}
	require.Zero(t, s.Called("DELETE /connectors/booking/offsets"))

	var unknown *connector.NotFoundError
	require.ErrorAs(t, connector.StopAndWait(ctx, c, "other"), &unknown)
}

// ResetOffsets leaves the connector stopped regardless of its previous state.
func TestResetOffsets(t *testing.T) {
	t.Parallel()
	s := connecttest.Start(t)
	c := client(t, s.URL)
	_, err := c.Put(t.Context(), "booking", rendered(t))
	require.NoError(t, err)
	for n := range 2 {
		require.NoError(t, connector.ResetOffsets(t.Context(), c, "booking"))
		require.Equal(t, n+1, s.Called("DELETE /connectors/booking/offsets"))
		status, err := c.Status(t.Context(), "booking")
		require.NoError(t, err)
		require.Equal(t, connector.Stopped, status.Connector.State)
	}
	var unknown *connector.NotFoundError
	require.ErrorAs(t, connector.ResetOffsets(t.Context(), c, "other"), &unknown)
}
