package faults

import (
	"net/url"
	"strconv"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/harness/child"
	"github.com/ebbline/ebb/test/testkit"
)

// startWorker makes Debezium the reader of the source. Its container shares the host's network, so
// it reaches the servers through the same proxies as Ebb does.
func (in *installation) startWorker() {
	in.createWorkerTopics()
	port := strconv.Itoa(testkit.Port(in.t))
	address := "http://127.0.0.1:" + port
	in.services = append(in.services, harness.StartContainer(in.t, connect, *debeziumImage, in.workerVariables(address, port)...))
	in.ebb.Setenv("EBB_CONNECT_URL=" + address)
	in.waitFor("Kafka Connect did not start", func() string {
		if err := child.Probe(in.t.Context(), address+"/connectors"); err != nil {
			return err.Error()
		}
		return ""
	})
}

// createWorkerTopics creates the topics of the worker and its connectors unless they exist. The worker
// cannot parse the test broker's responses when it creates them itself.
func (in *installation) createWorkerTopics() {
	compacted := map[string]*string{"cleanup.policy": new("compact")}
	_, err := in.kafka.CreateTopics(testkit.Context(in.t), 1, 1, compacted, "connect-config", "connect-offset", "connect-status")
	require.NoError(in.t, err)
	_, err = in.kafka.CreateTopics(testkit.Context(in.t), 1, 1, nil, "__debezium-heartbeat.ebb_outbox_booking")
	require.NoError(in.t, err)
}

// workerVariables returns the settings of deploy/compose/ebb.yml, adapted to the installation's servers.
func (in *installation) workerVariables(address, port string) []string {
	source, err := url.Parse(in.source.dsn)
	require.NoError(in.t, err)
	sourcePassword, _ := source.User.Password()
	return []string{
		"BOOTSTRAP_SERVERS=" + in.kafkaProxy.Addr(), "GROUP_ID=connect",
		"CONFIG_STORAGE_TOPIC=connect-config", "OFFSET_STORAGE_TOPIC=connect-offset", "STATUS_STORAGE_TOPIC=connect-status",
		"CONNECT_CONFIG_STORAGE_REPLICATION_FACTOR=1", "CONNECT_OFFSET_STORAGE_REPLICATION_FACTOR=1",
		"CONNECT_STATUS_STORAGE_REPLICATION_FACTOR=1", "CONNECT_TOPIC_CREATION_ENABLE=false",
		"CONNECT_LISTENERS=" + address, "ADVERTISED_HOST_NAME=127.0.0.1", "ADVERTISED_PORT=" + port,
		"OFFSET_FLUSH_INTERVAL_MS=1000", "CONNECT_SCHEDULED_REBALANCE_MAX_DELAY_MS=0",
		"CONNECT_PLUGIN_DISCOVERY=service_load", "LOG_LEVEL=WARN", "JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1",
		"CONNECT_CONFIG_PROVIDERS=env", "CONNECT_CONFIG_PROVIDERS_ENV_CLASS=org.apache.kafka.common.config.provider.EnvVarConfigProvider",
		"EBB_CDC_PASSWORD_BOOKING=" + sourcePassword,
	}
}
