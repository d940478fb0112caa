//go:build containers

package contract

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// TestG12_RecoveryLeavesOtherNamespaceUntouched restores one of two installations that share Kafka,
// Kafka Connect, the registry and the PostgreSQL server.
func TestG12_RecoveryLeavesOtherNamespaceUntouched(t *testing.T) {
	restored := install(t, namespaces[0])
	other := install(t, namespaces[1])
	restored.start()
	other.start()
	restored.confirm("before the backup")
	dump := func(name string) { inPostgres(t, fmt.Sprintf("pg_dump -U postgres -f /tmp/%s.sql %[1]s", name)) }
	dump(restored.databases()[0])
	lost := restored.confirm("after the backup")
	dump(restored.databases()[1]) // only Ebb loses the order
	other.confirm("before the restore")

	restored.stopAndPublish(t)
	restored.runWithConnect("admin", "connector", "stop", "--source", "order")
	restored.restore(t)
	restored.NewService("compensator").Rejection()
	require.Contains(t, restored.Run(harness.ExitRejected, "recover", "--takeover=none", "--namespace", other.namespace),
		"belongs to namespace")
	other.confirm("during the outage")

	// Kafka protects groups that have members, so the recovery runs while the other services are down.
	other.stopAndPublish(t)
	before := other.snapshot(t)
	require.Contains(t, before, "group eu_1.ebb.billing eu_1.outbox.event.order/0")
	restored.recoverAndResume(t)
	require.Equal(t, before, other.snapshot(t))

	restored.start()
	other.start()
	other.confirm("after the recovery")
	restored.orders.AwaitOrder(lost, "CONFIRMED")
	restored.confirm("after the recovery")
	for _, i := range []*installation{restored, other} {
		require.Len(t, i.Sim.Effects(simulator.Filter{Destination: simulator.Billing}), 3, "%s charges each order once", i.namespace)
	}
}

// installation is a namespace whose databases are named after it. Debezium streams the sample's.
type installation struct {
	*harness.Sample
	namespace      string
	dsn, sampleDSN string
	connectURL     string
	relay          harness.Processes
	orders         *harness.Orders
	admin          *kadm.Client
	connect        *connector.Client
}

func install(t *testing.T, namespace string) *installation {
	t.Helper()
	ctx := t.Context()
	dsn, err := containers.dsn(ctx, admin)
	require.NoError(t, err)
	connectURL, err := containers.connect.PortEndpoint(ctx, "8083/tcp", "http")
	require.NoError(t, err)
	registry, err := containers.registry.PortEndpoint(ctx, "8080/tcp", "http")
	require.NoError(t, err)
	kafka, err := kgo.NewClient(kgo.SeedBrokers(containers.brokers))
	require.NoError(t, err)
	t.Cleanup(kafka.Close)

	i := &installation{namespace: namespace, connectURL: connectURL, admin: kadm.NewClient(kafka)}
	var dsns []string
	for _, name := range i.databases() {
		inPostgres(t, "createdb -U postgres "+name)
		dsns = append(dsns, strings.Replace(dsn, "/"+database+"?", "/"+name+"?", 1))
	}
	i.dsn = dsns[0]
	i.sampleDSN = dsns[1]
	i.connect, err = connector.NewClient(connectURL, http.DefaultClient)
	require.NoError(t, err)
	i.Sample = harness.InstallSample(t, "EBB_NAMESPACE="+namespace, "EBB_DSN="+i.dsn, "SAMPLE_DSN="+i.sampleDSN,
		"EBB_BROKERS="+containers.brokers, "EBB_REGISTRY_URL="+registry+"/apis/ccompat/v7")
	i.createConnector(t)
	return i
}

// databases returns the names of Ebb's database and of the sample's.
func (i *installation) databases() []string { return []string{i.namespace, i.namespace + "_orders"} }

// createConnector does what `ebb apply` would, except that the worker reaches the sample's database
// at another address than the host does.
func (i *installation) createConnector(t *testing.T) {
	t.Helper()
	t.Setenv("SAMPLE_DSN", "postgres://"+admin+"@postgres:5432/"+i.databases()[1]+"?sslmode=disable")
	spec, err := sources.Parse("orders.yaml", []byte(harness.SampleSourceFile(t)))
	require.NoError(t, err)
	layout, err := cdc.ReadLayout(t.Context(), connect(t, i.sampleDSN), spec)
	require.NoError(t, err)
	config, err := connector.Settings{Namespace: names.Namespace(i.namespace)}.ForSource(layout)
	require.NoError(t, err)
	applied, err := connector.Apply(t.Context(), i.connect, config.Name, config.Render(), connector.ApplyOptions{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, i.connect.Delete(context.Background(), config.Name)) })
	_, err = connector.AwaitRunning(t.Context(), i.connect, applied, waitTimeout)
	require.NoError(t, err)
}

// recoverAndResume recovers the installation and starts its connector. The recovery leaves the sample's
// connector stopped, because it cannot know that the worker's address and the host's lead to the same database.
func (i *installation) recoverAndResume(t *testing.T) {
	t.Helper()
	out := i.Run(harness.ExitFailed, "recover", "--reason", "restored", "--in-flight", "1ms", "--connect", i.connectURL)
	require.Contains(t, out, "services can be started")
	require.Contains(t, out, "stays stopped, because it may still have the previous address")
	i.runWithConnect("admin", "connector", "restart", "--source", "order")
}

// runWithConnect runs a command that uses Kafka Connect, and requires it to succeed.
func (i *installation) runWithConnect(args ...string) {
	i.Run(0, append(args, "--connect", i.connectURL)...)
}

func (i *installation) start() {
	i.relay = i.LaunchServices("relay --connect " + i.connectURL)
	i.orders = i.Start()
}

// stopAndPublish stops the services. The relay stops last, once every outbox row is in Kafka.
func (i *installation) stopAndPublish(t *testing.T) {
	t.Helper()
	i.Stop()
	i.awaitPublished(t)
	i.relay.Stop()
}

// confirm creates an order, waits for its saga and returns its ID.
func (i *installation) confirm(what string) string {
	id := i.orders.Create(strings.ReplaceAll(what, " ", "-"), harness.Order{})
	i.orders.AwaitOrder(id, "CONFIRMED")
	return id
}

// awaitPublished waits until every outbox row is in Kafka.
func (i *installation) awaitPublished(t *testing.T) {
	t.Helper()
	for table, dsn := range map[string]string{"ebb.outbox": i.dsn, "orders.outbox": i.sampleDSN} {
		rows, _ := connect(t, dsn).Query(t.Context(), "SELECT aggregatetype, count(*) FROM "+table+" GROUP BY 1")
		var aggregate string
		var want int64
		_, err := pgx.ForEachRow(rows, []any{&aggregate, &want}, func() error {
			topic := names.Namespace(i.namespace).Topic(aggregate)
			testkit.Eventually(t, func() (bool, string) {
				ends, err := i.admin.ListEndOffsets(t.Context(), topic)
				end, _ := ends.Lookup(topic, 0)
				return end.Offset >= want, fmt.Sprintf("%s has %d of %d records: %v", topic, end.Offset, want, err)
			})
			return nil
		})
		require.NoError(t, err)
	}
}

// restore replaces each database and its slot with its dump in /tmp.
func (i *installation) restore(t *testing.T) {
	t.Helper()
	dsn, err := containers.dsn(t.Context(), admin)
	require.NoError(t, err)
	conn := connect(t, dsn)
	for _, name := range i.databases() {
		testkit.Eventually(t, func() (bool, string) { // the stopped connector releases its slot asynchronously
			_, err := conn.Exec(t.Context(), "DROP DATABASE "+name+" WITH (FORCE)")
			return err == nil, fmt.Sprint(err)
		})
		inPostgres(t, fmt.Sprintf("createdb -U postgres %s && psql -q -U postgres -v ON_ERROR_STOP=1 -f /tmp/%[1]s.sql %[1]s", name))
	}
}

// snapshot describes the installation's topics, groups, slot, connector and calls.
func (i *installation) snapshot(t *testing.T) map[string]any {
	t.Helper()
	ctx := t.Context()
	ns := names.Namespace(i.namespace)
	out := map[string]any{"calls": i.Sim.Calls(simulator.Filter{}), "effects": i.Sim.Effects(simulator.Filter{})}
	topics, err := i.admin.ListTopics(ctx)
	require.NoError(t, err)
	for name, topic := range topics {
		if strings.HasPrefix(name, ns.Qualify("")) {
			ends, err := i.admin.ListEndOffsets(ctx, name)
			require.NoError(t, err)
			ends.Each(func(o kadm.ListedOffset) { out[fmt.Sprintf("topic %s %s/%d", topic.ID, name, o.Partition)] = o.Offset })
		}
	}
	groups, err := i.admin.ListGroups(ctx)
	require.NoError(t, err)
	for name := range groups {
		if strings.HasPrefix(name, ns.Qualify("")) {
			offsets, err := i.admin.FetchOffsets(ctx, name)
			require.NoError(t, err)
			offsets.Each(func(o kadm.OffsetResponse) { out[fmt.Sprintf("group %s %s/%d", name, o.Topic, o.Partition)] = o.At })
		}
	}
	stream := names.SourceStream(ns.Slot(), "order")
	var reader int // changes if the slot is recreated or the connector restarts
	err = connect(t, i.dsn).QueryRow(ctx, "SELECT active_pid FROM pg_replication_slots WHERE slot_name = $1", stream.Slot).Scan(&reader)
	require.NoError(t, err)
	status, err := i.connect.Status(ctx, stream.Connector)
	require.NoError(t, err)
	out["slot reader"] = reader
	out["connector"] = status.OverallState()
	return out
}

// inPostgres runs a shell command in the PostgreSQL container.
func inPostgres(t *testing.T, command string) {
	t.Helper()
	code, output, err := containers.postgres.Exec(t.Context(), []string{"sh", "-c", command})
	require.NoError(t, err)
	text, _ := io.ReadAll(output)
	require.Zero(t, code, "%s: %s", command, text)
}
