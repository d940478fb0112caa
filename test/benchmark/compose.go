package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/process/runfile"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/schemas"
)

// compose measures docker-compose.yml as shipped, except that the destinations call the benchmark's API.
func compose(ctx context.Context, b *bench) error {
	_, err := measureVersions(ctx, b, func(ctx context.Context, v version) ([]measurement, error) { return measureCompose(ctx, b, v) })
	return err
}

// withDockerHost is like withBareHost, for a run whose containers call the API.
func (b *bench) withDockerHost(ctx context.Context, run func(context.Context, *host) error) error {
	if runtime.GOOS != "linux" {
		return errors.New("the Docker engine must run on this machine, which requires Linux")
	}
	return b.withBareHost(ctx, func(ctx context.Context, h *host) (err error) {
		// Containers reach the host at this address, and other machines do not.
		h.apiHost, err = h.docker(ctx, "network", "inspect", "bridge", "--format", "{{(index .IPAM.Config 0).Gateway}}")
		if err != nil {
			return err
		}
		return run(ctx, h)
	})
}

func measureCompose(ctx context.Context, b *bench, v version) (figures []measurement, err error) {
	err = b.withDockerHost(ctx, func(ctx context.Context, h *host) error {
		h.ebb = v
		var s *sample
		err = runProgram(ctx, h, startCompose, func(p program) error {
			s = p.(*sample)
			figures, err = observeStack(ctx, b, h, s)
			return err
		})
		if err != nil {
			return err
		}
		// The backlog comes after the comparison with the ledger, because its events are never delivered. The services
		// that would read them are stopped, so that Debezium does not compete for the processors.
		stop := []string{"compose", "stop", "--timeout", "0", "consumers", "compensator", "monitor", "producer"}
		if v.hasHandler() {
			stop = append(stop, "inventory")
		}
		if _, err := h.docker(ctx, stop...); err != nil {
			return err
		}
		events := scaled(b, 100_000, 1000)
		drain, err := drainBacklog(ctx, h, s, events)
		if err != nil {
			return err
		}
		figures = append(figures,
			measurement{name: fmt.Sprintf("with %d events in the WAL: time to publish them", events), unit: "s", value: drain.Seconds()},
			measurement{name: "at startup: time until healthy", unit: "s", value: h.startup.Seconds()})
		return nil
	})
	return figures, err
}

// observeStack warms up a stack that has just started, and measures it at each rate and then without orders.
func observeStack(ctx context.Context, b *bench, h *host, s *sample) ([]measurement, error) {
	figures, err := observeRates(ctx, b, h, s)
	if err != nil {
		return nil, err
	}
	// The load generator's fetches would add to an idle Kafka's requests.
	s.sagas.PauseFetchTopics(s.sagas.GetConsumeTopics()...)
	idle := observeIdle(ctx, h, 3*b.window) // by default, as long as the interval of the health checks
	return append(figures, idle.idleFigures()...), nil
}

// observeRates warms up a program whose containers have just started, and measures it at each rate.
func observeRates(ctx context.Context, b *bench, h *host, p program) ([]measurement, error) {
	// Kafka and Connect use much more CPU until the JVM has compiled their code.
	warmUp := startLoad(ctx, h, p, fullLoad)
	sleep.For(ctx, b.warmUp)
	warmUp.stop()
	_, err := h.api.takeFirstCalls(ctx) // later loads reuse the names of the customers
	if err != nil {
		return nil, fmt.Errorf("discard the first calls of the warm-up: %w", err)
	}
	full, err := observe(ctx, h, p, fullLoad, b.window)
	if err != nil {
		return nil, err
	}
	footprint := footprintFigures(ctx, h)
	busy, err := observe(ctx, h, p, busyRate, b.window)
	if err != nil {
		return nil, err
	}
	ordinary, err := observe(ctx, h, p, ordinaryRate, 3*b.window)
	if err != nil {
		return nil, err
	}
	paced := slices.Concat(ordinary.pacedFigures(ordinaryRate), busy.pacedFigures(busyRate))
	return slices.Concat(paced, full.fullLoadFigures(), footprint), nil
}

// footprintFigures returns the connections and the memory of a stack that has just been at full load.
func footprintFigures(ctx context.Context, h *host) []measurement {
	const memoryName = "after full load: memory"
	all := readProcesses()
	total := measurement{name: memoryName, unit: "MiB"}
	var parts []measurement
	for _, service := range slices.Sorted(maps.Keys(h.containers)) {
		mebibytes := all.treeMebibytes(h.containers[service])
		total.value += mebibytes
		parts = append(parts, measurement{name: memoryName + " in " + service, unit: "MiB", value: mebibytes, detail: true})
	}
	// Only the benchmark connects as postgres.
	connections := h.number(ctx, "SELECT count(*) FROM pg_stat_activity WHERE datname = 'ebb' AND usename <> 'postgres'")
	figures := []measurement{{name: "after full load: connections to Ebb's database", value: connections}}
	if math.IsNaN(total.value) {
		fmt.Fprintln(os.Stderr, "memory is not reported, because only root may read that of the containers")
		return figures
	}
	return slices.Concat(figures, []measurement{total}, parts)
}

// observeIdle measures the CPU for the given length of time, after the tasks that follow the last order.
func observeIdle(ctx context.Context, h *host, length time.Duration) window {
	sleep.For(ctx, length/10)
	started := time.Now()
	before := h.cpu(ctx)
	sleep.For(ctx, length)
	return window{seconds: time.Since(started).Seconds(), cpu: h.cpu(ctx).since(before)}
}

// copyEventSQL writes $1 copies of one of the sample's events, each for another aggregate.
const copyEventSQL = `INSERT INTO orders.outbox (id, aggregatetype, aggregateid, type, payload, version, schema_version)
SELECT orders.uuid7(), aggregatetype, 'copy-' || n, type, payload, version, schema_version
FROM (SELECT * FROM orders.outbox LIMIT 1) original, generate_series(1, $1::int) n`

// drainBacklog commits events in one transaction, and returns how long Debezium takes to publish them.
func drainBacklog(ctx context.Context, h *host, s *sample, events int) (time.Duration, error) {
	published := func() (records int) {
		ends, err := kadm.NewClient(s.sagas).ListEndOffsets(ctx, names.Default.Topic(schemas.AggregateOrder))
		if err != nil {
			h.fail(fmt.Errorf("list end offsets: %w", err))
		}
		ends.Each(func(end kadm.ListedOffset) { records += int(end.Offset) })
		return records
	}
	want := published() + events
	if _, err := s.orders.Exec(ctx, copyEventSQL, events); err != nil {
		return 0, fmt.Errorf("write the backlog: %w", err)
	}
	committed := time.Now()
	err := await(ctx, "published events", want, published)
	return time.Since(committed), err
}

// startCompose runs the sample in a new Compose project. The project is a copy without the developer's
// secrets, which may point to real APIs.
func startCompose(ctx context.Context, h *host, api string) (program, error) {
	return startComposeWith(ctx, h, api)
}

// startComposeWith is like startCompose, with more Compose files.
func startComposeWith(ctx context.Context, h *host, api string, overrides ...string) (program, error) {
	if err := h.copyFiles("docker-compose.yml", ".env", "deploy", "sources/*.yaml", "consumers/*.yaml"); err != nil {
		return nil, err
	}
	for _, name := range []string{"secrets/destinations.env", "secrets/handlers/inventory.env"} {
		if err := h.writeFile(name, []byte(strings.Join(destinationURLs(api), "\n"))); err != nil {
			return nil, err
		}
	}
	project := filepath.Base(h.dir)
	if err := h.buildImage(ctx, project); err != nil {
		return nil, err
	}
	if h.ebb.hasHandler() {
		if err := h.buildHandlerImage(ctx, project); err != nil {
			return nil, err
		}
	}
	h.env = append(h.env, "EBB_IMAGE="+project)
	if err := h.composeUp(ctx, overrides); err != nil {
		return nil, err
	}
	return connectCompose(ctx, h)
}

// composeUp starts the given services, or all, in a Compose project that is removed when the run finishes.
func (h *host) composeUp(ctx context.Context, overrides []string, services ...string) error {
	kafkaPort, err := freePort() // the broker advertises it, so Docker cannot choose it
	if err != nil {
		return err
	}
	h.broker = fmt.Sprint("127.0.0.1:", kafkaPort)
	files := strings.Join(append([]string{"docker-compose.yml"}, overrides...), ":")
	h.env = append(h.env, "COMPOSE_PROJECT_NAME="+filepath.Base(h.dir), "COMPOSE_FILE="+files, "EBB_NAMESPACE=",
		"POSTGRES_PASSWORD=postgres", fmt.Sprint("KAFKA_PORT=", kafkaPort))
	for _, name := range []string{"EBB", "CONSOLE", "SIMULATOR", "POSTGRES", "CONNECT", "REGISTRY"} {
		h.env = append(h.env, name+"_PORT=0")
	}
	h.cleanup(func() { _, _ = h.docker(context.WithoutCancel(ctx), "compose", "down", "--volumes", "--timeout", "0") })
	started := time.Now()
	if _, err := h.docker(ctx, append([]string{"compose", "up", "--detach", "--wait", "--no-build"}, services...)...); err != nil {
		return err
	}
	h.startup = time.Since(started)
	return h.findContainers(ctx)
}

func connectCompose(ctx context.Context, h *host) (program, error) {
	postgres, err := h.docker(ctx, "compose", "port", "postgres", "5432")
	if err != nil {
		return nil, err
	}
	registry, err := h.docker(ctx, "compose", "port", "registry", "8080")
	if err != nil {
		return nil, err
	}
	server := "postgres://postgres:postgres@" + postgres
	h.db, err = h.openPool(ctx, server+"/ebb")
	if err != nil {
		return nil, err
	}
	return connectSample(ctx, h, runfile.File{
		Brokers:   []string{h.broker},
		Registry:  []string{"http://" + registry + "/apis/ccompat/v7"},
		Variables: map[string]string{"SAMPLE_DSN": server + "/orders"},
	})
}

// dockerfile is the last stage of Ebb's Dockerfile, for a binary that is already built.
const dockerfile = `FROM gcr.io/distroless/static-debian12:nonroot
COPY ebb /usr/local/bin/ebb
COPY --chown=65532:65532 data /var/lib/ebb
WORKDIR /etc/ebb
ENTRYPOINT ["/usr/local/bin/ebb"]
`

// buildImage builds an image of the host's binary, which is removed when the run finishes.
func (h *host) buildImage(ctx context.Context, name string) error {
	binary, err := os.ReadFile(h.ebb.binary)
	if err != nil {
		return err
	}
	for path, content := range map[string][]byte{"image/Dockerfile": []byte(dockerfile), "image/ebb": binary, "image/data/.keep": nil} {
		if err := h.writeFile(path, content); err != nil {
			return err
		}
	}
	h.cleanup(func() { _, _ = h.docker(context.WithoutCancel(ctx), "image", "rm", name) })
	_, err = h.docker(ctx, "build", "--tag", name, "image")
	return err
}

// handlerDockerfile adds the sample's Go handler to an image of Ebb.
const handlerDockerfile = `FROM %s
COPY inventory /usr/local/bin/inventory
ENTRYPOINT ["/usr/local/bin/inventory"]
`

// buildHandlerImage builds the image of the sample's Go handler, which is removed when the run finishes.
func (h *host) buildHandlerImage(ctx context.Context, ebbImage string) error {
	if err := h.writeFile("handler/Dockerfile", fmt.Appendf(nil, handlerDockerfile, ebbImage)); err != nil {
		return err
	}
	if err := h.ebb.compile(ctx, handlerPackage, filepath.Join(h.dir, "handler", "inventory")); err != nil {
		return err
	}
	name := ebbImage + "-inventory"
	h.cleanup(func() { _, _ = h.docker(context.WithoutCancel(ctx), "image", "rm", name) })
	_, err := h.docker(ctx, "build", "--tag", name, "handler")
	return err
}

// findContainers sets h.containers to the parent of each running container's main process.
func (h *host) findContainers(ctx context.Context) error {
	ids, err := h.docker(ctx, "compose", "ps", "--quiet")
	if err != nil {
		return err
	}
	const format = `{{index .Config.Labels "com.docker.compose.service"}} {{.State.Pid}}`
	lines, err := h.docker(ctx, append([]string{"inspect", "--format", format}, strings.Fields(ids)...)...)
	if err != nil {
		return err
	}
	all := readProcesses()
	h.containers = map[string]int{}
	for line := range strings.Lines(lines) {
		var service string
		var pid int
		if _, err := fmt.Sscan(line, &service, &pid); err != nil {
			return fmt.Errorf("parse container %q: %w", line, err)
		}
		if all[pid].parent <= 1 {
			return fmt.Errorf("cannot see the processes of %s; the Docker engine must run on this machine", service)
		}
		h.containers[service] = all[pid].parent
	}
	return nil
}

// docker runs a docker command in the working directory and returns its output.
func (h *host) docker(ctx context.Context, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "docker", args...)
	cmd.Dir = h.dir
	cmd.Env = append(os.Environ(), h.env...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("docker %s: %w\n%s", strings.Join(args, " "), err, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}

func freePort() (int, error) {
	ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return 0, err
	}
	return ln.Addr().(*net.TCPAddr).Port, ln.Close()
}
