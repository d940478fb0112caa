//go:build containers

package contract

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/network"
	"github.com/testcontainers/testcontainers-go/wait"
	"golang.org/x/sync/errgroup"
)

// Database name and credentials used by the containers.
const (
	database = "ebb"
	admin    = "postgres"
	password = "contract"
	cdcUser  = "contract_cdc"
)

// stack is the set of running containers.
type stack struct {
	docker  *testcontainers.DockerClient
	network *testcontainers.DockerNetwork
	all     []testcontainers.Container

	postgres, kafka, connect, registry testcontainers.Container
	brokers                            string // host:port
}

// startStack starts the containers. Connect starts last because it requires Kafka and the database.
func startStack(ctx context.Context) (*stack, error) {
	images, err := readImages()
	if err != nil {
		return nil, err
	}
	s := &stack{}
	s.docker, err = testcontainers.NewDockerClientWithOpts(ctx)
	if err != nil {
		return nil, fmt.Errorf("find a container engine: %w", err)
	}
	s.network, err = network.New(ctx)
	if err != nil {
		return nil, fmt.Errorf("create network: %w", err)
	}
	var g errgroup.Group
	g.Go(func() (err error) { s.postgres, err = s.startPostgres(ctx, images); return err })
	g.Go(func() (err error) { s.kafka, err = s.startKafka(ctx, images); return err })
	g.Go(func() (err error) { s.registry, err = s.startRegistry(ctx, images); return err })
	err = g.Wait()
	for _, c := range []testcontainers.Container{s.postgres, s.kafka, s.registry} {
		if c != nil {
			s.all = append(s.all, c)
		}
	}
	if err == nil {
		s.brokers, err = s.kafka.PortEndpoint(ctx, "9092/tcp", "")
	}
	if err == nil {
		s.connect, err = s.startConnect(ctx, images)
	}
	if s.connect != nil {
		s.all = append(s.all, s.connect)
	}
	return s, err
}

func (s *stack) stop(ctx context.Context) error {
	var problems []error
	for _, c := range s.all {
		problems = append(problems, testcontainers.TerminateContainer(c, testcontainers.StopTimeout(0)))
	}
	return errors.Join(append(problems, s.network.Remove(ctx), s.docker.Close())...)
}

func (s *stack) startPostgres(ctx context.Context, images images) (testcontainers.Container, error) {
	return testcontainers.Run(ctx, images.postgres, network.WithNetwork([]string{"postgres"}, s.network),
		testcontainers.WithExposedPorts("5432/tcp"),
		testcontainers.WithEnv(map[string]string{"POSTGRES_USER": admin, "POSTGRES_PASSWORD": password, "POSTGRES_DB": database}),
		testcontainers.WithCmd("postgres", "-c", "wal_level=logical", "-c", "max_connections=300", "-c", "max_replication_slots=64",
			"-c", "max_wal_senders=64", "-c", "fsync=off"),
		// The temporary server that runs the init scripts logs the same message.
		testcontainers.WithWaitStrategyAndDeadline(waitTimeout,
			wait.ForLog("database system is ready to accept connections").WithOccurrence(2).WithStartupTimeout(waitTimeout),
			wait.ForListeningPort("5432/tcp").WithStartupTimeout(waitTimeout)))
}

// startKafka starts a single broker. Its external address is not known until the container is
// running, so the entrypoint waits for a script that supplies it.
func (s *stack) startKafka(ctx context.Context, images images) (testcontainers.Container, error) {
	const script = "/tmp/start.sh"
	tell := func(ctx context.Context, c testcontainers.Container) error {
		outside, err := c.PortEndpoint(ctx, "9092/tcp", "OUTSIDE")
		if err != nil {
			return err
		}
		text := fmt.Sprintf("export KAFKA_ADVERTISED_LISTENERS=%s,INSIDE://kafka:9094\nexec /etc/kafka/docker/run\n", outside)
		if err := c.CopyToContainer(ctx, []byte(text), script, 0o755); err != nil {
			return err
		}
		return wait.ForLog("Kafka Server started").WithStartupTimeout(waitTimeout).WaitUntilReady(ctx, c)
	}
	return testcontainers.Run(ctx, images.kafka, network.WithNetwork([]string{"kafka"}, s.network),
		testcontainers.WithExposedPorts("9092/tcp"),
		testcontainers.WithEnv(map[string]string{
			"KAFKA_NODE_ID": "1", "KAFKA_PROCESS_ROLES": "broker,controller",
			"KAFKA_LISTENERS":                      "OUTSIDE://:9092,INSIDE://:9094,CONTROLLER://:9093",
			"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "OUTSIDE:PLAINTEXT,INSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT",
			"KAFKA_CONTROLLER_LISTENER_NAMES":      "CONTROLLER", "KAFKA_INTER_BROKER_LISTENER_NAME": "INSIDE",
			"KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9093", "KAFKA_AUTO_CREATE_TOPICS_ENABLE": "false",
			"KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1", "KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR": "1",
			"KAFKA_TRANSACTION_STATE_LOG_MIN_ISR": "1",
			// The tests use short consumer group timeouts.
			"KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS": "0", "KAFKA_GROUP_MIN_SESSION_TIMEOUT_MS": "100",
		}),
		testcontainers.WithEntrypoint("sh", "-c", "until [ -x "+script+" ]; do sleep 0.1; done; exec bash "+script),
		testcontainers.WithLifecycleHooks(testcontainers.ContainerLifecycleHooks{PostStarts: []testcontainers.ContainerHook{tell}}))
}

// startConnect starts a Connect worker with the settings that the rendered connector configuration
// requires.
func (s *stack) startConnect(ctx context.Context, images images) (testcontainers.Container, error) {
	return testcontainers.Run(ctx, images.connect, network.WithNetwork([]string{"connect"}, s.network),
		testcontainers.WithExposedPorts("8083/tcp"),
		testcontainers.WithEnv(map[string]string{
			"BOOTSTRAP_SERVERS": "kafka:9094", "GROUP_ID": "connect",
			"CONFIG_STORAGE_TOPIC": "connect.configs", "OFFSET_STORAGE_TOPIC": "connect.offsets", "STATUS_STORAGE_TOPIC": "connect.status",
			"CONNECT_OFFSET_FLUSH_INTERVAL_MS": "1000", "OFFSET_FLUSH_INTERVAL_MS": "1000", "CONNECT_PLUGIN_DISCOVERY": "service_load",
			"CONNECT_CONFIG_PROVIDERS":           "env",
			"CONNECT_CONFIG_PROVIDERS_ENV_CLASS": "org.apache.kafka.common.config.provider.EnvVarConfigProvider",
		}),
		databaseVariables("", database), databaseVariables(namespaces[0]+"_", namespaces[0]), databaseVariables(namespaces[1]+"_", namespaces[1]),
		testcontainers.WithWaitStrategyAndDeadline(waitTimeout, wait.ForHTTP("/connectors").WithPort("8083/tcp").WithStartupTimeout(waitTimeout)))
}

// namespaces lists the installations that share the worker with the empty namespace.
var namespaces = [2]string{"eu", "eu_1"}

// databaseVariables sets the worker's variables for one installation.
func databaseVariables(prefix, database string) testcontainers.CustomizeRequestOption {
	return testcontainers.WithEnv(map[string]string{
		prefix + "EBB_CDC_HOST": "postgres", prefix + "EBB_CDC_PORT": "5432", prefix + "EBB_CDC_DATABASE": database,
		prefix + "EBB_CDC_USER": cdcUser, prefix + "EBB_CDC_PASSWORD": password, prefix + "EBB_CDC_SSLMODE": "disable",
		prefix + "EBB_CDC_PASSWORD_ORDER": password,
	})
}

func (s *stack) startRegistry(ctx context.Context, images images) (testcontainers.Container, error) {
	return testcontainers.Run(ctx, images.registry, network.WithNetwork([]string{"registry"}, s.network),
		testcontainers.WithExposedPorts("8080/tcp"),
		// These allow permanently deleting subjects, which the tests do during setup.
		testcontainers.WithEnv(map[string]string{
			"APICURIO_REST_DELETION_ARTIFACT_ENABLED": "true", "APICURIO_REST_DELETION_ARTIFACT_VERSION_ENABLED": "true",
		}),
		testcontainers.WithWaitStrategyAndDeadline(waitTimeout,
			wait.ForHTTP("/apis/ccompat/v7/subjects").WithPort("8080/tcp").WithStartupTimeout(waitTimeout)))
}

// dsn returns a DSN for connecting as user from the host.
func (s *stack) dsn(ctx context.Context, user string) (string, error) {
	at, err := s.postgres.PortEndpoint(ctx, "5432/tcp", "")
	return fmt.Sprintf("postgres://%s:%s@%s/%s?sslmode=disable", user, password, at, database), err
}

// killConnect kills the Connect worker with SIGKILL.
func (s *stack) killConnect(ctx context.Context) error {
	_, err := s.docker.ContainerKill(ctx, s.connect.GetContainerID(), client.ContainerKillOptions{Signal: "SIGKILL"})
	return err
}

// log returns the Connect worker's most recent warnings and errors.
func (s *stack) log(ctx context.Context) string {
	r, err := s.connect.Logs(ctx)
	if err != nil {
		return err.Error()
	}
	defer r.Close()
	text, err := io.ReadAll(r)
	if err != nil {
		return err.Error()
	}
	var out strings.Builder
	for line := range strings.Lines(string(text)) {
		if !strings.Contains(line, " INFO ") {
			out.WriteString(line)
		}
	}
	const most = 10_000
	return out.String()[max(0, out.Len()-most):]
}
