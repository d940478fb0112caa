package faults

import (
	"context"
	"embed"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/embedded/kafkaserver"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

//go:embed testdata
var testdata embed.FS

// The services of an installation.
const (
	reader      = "relay"
	connect     = "connect" // runs only with -debezium, and then reads the source
	consumer    = "consumer"
	compensator = "compensator"
	monitor     = "monitor"
	// replica is `ebb run all`, which takes the place of the others.
	replica = "all"
)

var allServices = append(ebbServices(), connect)

// ebbServices returns the services that are ebb processes.
func ebbServices() []string {
	return []string{reader, consumer, compensator, monitor}
}

// partitions is the partition count of the topics.
const partitions = 2

// restartDelay is the minimum time between two starts of a service that exits by itself.
const restartDelay = 2 * time.Second

// stream is an outbox with its server and its path to Kafka.
type stream struct {
	cluster  *testkit.Cluster
	proxy    *testkit.TCPProxy // between Ebb and the cluster
	dsn      string            // through the proxy
	database string
	table    string
	topics   []string
	readers  []string // the services that consume the topics
}

// installation is Ebb with everything around it. Only the test's goroutine may use it.
type installation struct {
	t     *testing.T
	api   *api
	hotel *hotel

	source, own   *stream
	broker        *kafkaserver.Broker
	brokerDir     string
	kafka         *kadm.Client
	kafkaProxy    *testkit.TCPProxy
	registryProxy *testkit.TCPProxy

	dir      string // of the project's files
	ebb      *harness.Installation
	services harness.Processes // restarted while the test waits, as under an orchestrator
	// replicas is the number of `ebb run all` processes to start. If it is zero, each service has its own process.
	replicas int
	// release, if set, makes each replica the hotel's own program instead.
	release string

	// overlapping is set if another fault may have stopped what a fault waits for.
	overlapping bool
	harm        harm // of the worst fault
	// untimed is set if the source maps no time, so that Ebb cannot audit its table.
	untimed bool

	transcript   []string
	lastFindings string
}

// newInstallation starts the servers and writes the project's files. Call start to run Ebb.
func newInstallation(t *testing.T) *installation {
	in := &installation{t: t, api: startAPI(t), dir: t.TempDir()}
	in.ebb = harness.NewInstallation(t, "API_URL="+in.api.url, "EBB_ALLOW_PRIVATE=1", "EBB_AUDIT_INTERVAL=500ms")
	in.ebb.Setenv("EBB_HTTP=127.0.0.1:0")
	in.ebb.Timeout = *patience
	in.ebb.Setenv("EBB_SOURCES="+filepath.Join(in.dir, "sources"), "EBB_DESTINATIONS="+filepath.Join(in.dir, "consumers"))
	in.source = &stream{
		cluster: testkit.StartCluster(t, testkit.Databases{"hotel": createHotelTables}), database: "hotel", table: "hotel.message_log",
		topics: []string{testkit.TopicPrefix + "booking"}, readers: []string{consumer, compensator},
	}
	in.own = &stream{
		cluster: testkit.StartCluster(t, testkit.Databases{"ebb": migrate}), database: "ebb", table: "ebb.outbox",
		topics: []string{testkit.TopicCompensation, testkit.TopicSaga, testkit.TopicStep}, readers: []string{compensator},
	}
	in.connectThroughProxy(in.source, "HOTEL_DSN")
	in.connectThroughProxy(in.own, "EBB_DSN")
	in.kafkaProxy = testkit.NewTCPProxy(t, "")
	in.ebb.Setenv("EBB_BROKERS=" + in.kafkaProxy.Addr())
	in.replaceBroker(t.TempDir())
	in.startRegistry()

	db, err := pgxpool.New(t.Context(), in.source.cluster.DSN(in.source.database))
	require.NoError(t, err)
	t.Cleanup(db.Close)
	in.hotel = &hotel{t: t, db: db, placedType: placedType, canceledType: canceledType}

	in.addFile("sources/booking.yaml")
	in.addFile("consumers/payment.yaml")
	in.addFile("consumers/voucher.yaml")
	t.Cleanup(func() {
		if !t.Failed() && !t.Skipped() {
			in.checkGuide()
		}
		if t.Failed() || testing.Verbose() {
			t.Logf("transcript:\n%s", strings.Join(in.transcript, "\n"))
		}
	})
	return in
}

// migrate creates Ebb's tables once, for all installations to copy.
func migrate(ctx context.Context, dsn string) error {
	binary, err := harness.Binary()
	if err != nil {
		return err
	}
	output, err := exec.CommandContext(ctx, binary, "admin", "migrate", "--dsn", dsn).CombinedOutput()
	if err != nil {
		return fmt.Errorf("migrate: %w: %s", err, output)
	}
	return nil
}

func (in *installation) connectThroughProxy(s *stream, variable string) {
	proxy, dsn := testkit.ProxyDSN(in.t, s.cluster.DSN(s.database))
	s.proxy = proxy
	s.dsn = dsn
	in.ebb.Setenv(variable + "=" + dsn)
}

// replaceBroker stops the current broker, if any, and starts one with the data in dir behind the proxy.
func (in *installation) replaceBroker(dir string) {
	if in.broker != nil {
		require.NoError(in.t, in.broker.Close())
	}
	advertised, err := net.ResolveTCPAddr("tcp", in.kafkaProxy.Addr())
	require.NoError(in.t, err)
	// With Sync, producers name their topics. kfake panics on a request with two unknown topic IDs.
	broker, err := kafkaserver.StartBroker(kafkaserver.BrokerConfig{DataDir: dir, Advertised: advertised, Sync: true})
	require.NoError(in.t, err)
	in.t.Cleanup(func() { _ = broker.Close() })
	in.kafkaProxy.SetTarget(broker.Addr())
	in.broker = broker
	in.brokerDir = dir

	bypassProxy := func(_ context.Context, network, _ string) (net.Conn, error) { return net.Dial(network, broker.Addr()) }
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.Addr()), kgo.Dialer(bypassProxy), kgo.MetadataMinAge(10*time.Millisecond))
	require.NoError(in.t, err)
	in.t.Cleanup(client.Close)
	in.kafka = kadm.NewClient(client)
	if *debeziumImage != "" && in.services != nil { // the worker keeps its state in Kafka
		in.services.Named(connect).Kill()
		in.createWorkerTopics()
	}
}

func (in *installation) startRegistry() {
	registry, err := kafkaserver.StartSchemaRegistry(kafkaserver.SchemaRegistryConfig{Path: filepath.Join(in.t.TempDir(), "schemas")})
	require.NoError(in.t, err)
	in.t.Cleanup(func() { _ = registry.Close() })
	proxy, url := testkit.ProxyDSN(in.t, registry.URL())
	in.registryProxy = proxy
	in.ebb.Setenv("EBB_REGISTRY_URL=" + url)
}

// withoutRegistry makes a new installation write JSON events, and takes its registry away. Call it before start.
func withoutRegistry(in *installation) {
	in.own.cluster.Exec(in.own.database, "UPDATE ebb.event_format SET name = 'json'") // the tables were copied from a template
	in.ebb.Setenv("EBB_REGISTRY_URL=")
}

// start sets Ebb up and starts its services.
func (in *installation) start() {
	in.install()
	if in.release != "" {
		for range in.replicas {
			in.services = append(in.services, in.launchProgram(in.release))
		}
		return
	}
	commands := ebbServices()
	if in.replicas > 0 {
		commands = slices.Repeat([]string{replica}, in.replicas)
	}
	in.services = append(in.services, in.ebb.LaunchServices(commands...)...)
}

// install migrates the database and applies the project's files, as each deployment does.
func (in *installation) install() {
	in.ebb.Run(0, "admin", "migrate", "--partitions", strconv.Itoa(partitions))
	if *debeziumImage != "" {
		in.startWorker()
	}
	in.ebb.Run(0, "apply", "--partitions", strconv.Itoa(partitions))
}

// addFile copies a file from testdata to a path in the project.
func (in *installation) addFile(path string) {
	text, err := testdata.ReadFile("testdata/" + filepath.Base(path))
	require.NoError(in.t, err)
	path = filepath.Join(in.dir, path)
	require.NoError(in.t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(in.t, os.WriteFile(path, text, 0o644))
}

// editFiles replaces text in the project's files that match a pattern.
func (in *installation) editFiles(pattern, from, to string) {
	paths, err := filepath.Glob(filepath.Join(in.dir, pattern))
	require.NoError(in.t, err)
	for _, path := range paths {
		text, err := os.ReadFile(path)
		require.NoError(in.t, err)
		require.NoError(in.t, os.WriteFile(path, []byte(strings.ReplaceAll(string(text), from, to)), 0o644))
	}
}

// run runs an ebb command.
func (in *installation) run(args ...string) harness.Result {
	in.t.Helper()
	r := in.ebb.Exec(args...)
	require.NotEqual(in.t, -1, r.Code, "ebb %s was killed: %s", strings.Join(args, " "), r.Output())
	return r
}

// runAndRecord is like run, and adds the command and its output to the transcript.
func (in *installation) runAndRecord(args ...string) harness.Result {
	in.t.Helper()
	in.record("$ ebb %s", strings.Join(args, " "))
	r := in.run(args...)
	in.record("%s(exit code %d)", r.Output(), r.Code)
	return r
}

// record adds an entry to the transcript.
func (in *installation) record(format string, args ...any) {
	text := strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", "\n             ")
	in.transcript = append(in.transcript, time.Now().UTC().Format("15:04:05.000 ")+text)
}

// stopServices keeps services stopped until the returned function is called.
func (in *installation) stopServices(names ...string) (release func()) {
	return in.services.Named(names...).StopUntilReleased()
}

// waitAtMost polls a condition and reports whether it came true. Meanwhile, it restarts services
// that exit. A costly condition is polled less often.
func (in *installation) waitAtMost(limit time.Duration, cond func() bool) bool {
	deadline := time.Now().Add(limit)
	for {
		in.services.RestartExited(restartDelay)
		began := time.Now()
		if cond() {
			return true
		}
		if began.After(deadline) {
			return false
		}
		<-time.After(min(50*time.Millisecond+5*time.Since(began), 2*time.Second))
	}
}

// waitFor waits until objection returns "", and fails the test with its last result otherwise.
func (in *installation) waitFor(what string, objection func() string) {
	in.t.Helper()
	var last string
	met := in.waitAtMost(*patience, func() bool {
		last = objection()
		return last == ""
	})
	if !met {
		in.t.Fatalf("%s:\n%s", what, last)
	}
}

// reach waits for the state in which a fault does its damage, and reports whether it was reached. If
// faults overlap, that state may never come.
func (in *installation) reach(state string, objection func() string) bool {
	in.t.Helper()
	if in.overlapping {
		return in.waitAtMost(3*time.Second, func() bool { return objection() == "" })
	}
	in.waitFor("the fault needs "+state, objection)
	return true
}
