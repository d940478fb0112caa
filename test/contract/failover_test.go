//go:build containers

package contract

import (
	"fmt"
	"net/http"
	"net/url"
	"runtime"
	"strconv"
	"testing"
	"time"

	"github.com/moby/moby/api/types/container"
	"github.com/stretchr/testify/require"
	"github.com/testcontainers/testcontainers-go"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

const failoverNamespace = "failover"

// TestFailover_DebeziumResumes promotes standbys of the sample's database while Debezium
// streams it. The servers run on the host. Their slots survive only if PostgreSQL
// 17 is first in PATH.
func TestFailover_DebeziumResumes(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the worker must share the host's network")
	}
	own := testkit.StartCluster(t, testkit.Databases{"ebb": nil})
	source := testkit.StartCluster(t, testkit.Databases{"orders": nil})
	registry, err := containers.registry.PortEndpoint(t.Context(), "8080/tcp", "http")
	require.NoError(t, err)
	connectURL := startHostWorker(t, source.DSN("orders"))
	i := &installation{Sample: harness.InstallSample(t,
		"EBB_NAMESPACE="+failoverNamespace, "EBB_DSN="+own.DSN("ebb"), "SAMPLE_DSN="+source.DSN("orders"),
		"EBB_BROKERS="+containers.brokers, "EBB_REGISTRY_URL="+registry+"/apis/ccompat/v7", "EBB_CONNECT_URL="+connectURL)}
	i.orders = i.Start("relay", "monitor")
	orders := 0
	confirm := func() {
		orders++
		var id string
		testkit.Eventually(t, func() (bool, string) { // the sample's connections fail once after a failover
			id, err = i.orders.CreateOnce(t.Context(), "order-"+strconv.Itoa(orders), harness.Order{})
			return err == nil, fmt.Sprint(err)
		})
		i.orders.AwaitOrder(id, "CONFIRMED")
	}
	awaitHealthy := func() {
		testkit.Eventually(t, func() (bool, string) {
			out, code := i.CLI("status")
			return code == 0, out
		})
	}
	confirm()

	for _, c := range []struct {
		name        string
		replication testkit.Replication
	}{
		{name: "synchronous", replication: testkit.Synchronous},
		{name: "asynchronous", replication: testkit.Asynchronous},
	} {
		standby := source.StartStandby(c.replication)
		confirm()
		standby.CatchUp()
		standby.Promote()
		promoted := time.Now()
		confirm()
		awaitHealthy()
		t.Logf("%s: delivery resumed %s after the promotion", c.name, time.Since(promoted).Round(time.Second))
		confirm()
		require.Len(t, i.Sim.Effects(simulator.Filter{Destination: simulator.Billing}), orders, "%s: each order is charged once", c.name)
	}
}

// startHostWorker starts a Connect worker in the host's network, where it reaches the database at
// the same address as Ebb does. It returns the worker's URL.
func startHostWorker(t *testing.T, sourceDSN string) string {
	t.Helper()
	images, err := readImages()
	require.NoError(t, err)
	source, err := url.Parse(sourceDSN)
	require.NoError(t, err)
	sourcePassword, _ := source.User.Password()
	port := strconv.Itoa(testkit.Port(t))
	address := "http://127.0.0.1:" + port
	worker, err := testcontainers.Run(t.Context(), images.connect,
		testcontainers.WithHostConfigModifier(func(host *container.HostConfig) { host.NetworkMode = "host" }),
		testcontainers.WithEnv(map[string]string{
			"BOOTSTRAP_SERVERS": containers.brokers, "GROUP_ID": "host-connect", "CONFIG_STORAGE_TOPIC": "host-connect.configs",
			"OFFSET_STORAGE_TOPIC": "host-connect.offsets", "STATUS_STORAGE_TOPIC": "host-connect.status",
			"CONNECT_LISTENERS": address, "ADVERTISED_HOST_NAME": "127.0.0.1", "ADVERTISED_PORT": port,
			"CONNECT_OFFSET_FLUSH_INTERVAL_MS": "1000", "OFFSET_FLUSH_INTERVAL_MS": "1000", "CONNECT_PLUGIN_DISCOVERY": "service_load",
			"CONNECT_CONFIG_PROVIDERS":           "env",
			"CONNECT_CONFIG_PROVIDERS_ENV_CLASS": "org.apache.kafka.common.config.provider.EnvVarConfigProvider",

			failoverNamespace + "_EBB_CDC_PASSWORD_ORDER": sourcePassword,
		}))
	testcontainers.CleanupContainer(t, worker, testcontainers.StopTimeout(0))
	require.NoError(t, err)
	testkit.Eventually(t, func() (bool, string) {
		resp, err := http.Get(address + "/connectors")
		if err != nil {
			return false, err.Error()
		}
		defer resp.Body.Close()
		return resp.StatusCode == http.StatusOK, resp.Status
	})
	return address
}
