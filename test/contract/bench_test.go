//go:build containers && bench

package contract

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	tcexec "github.com/testcontainers/testcontainers-go/exec"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/test/harness"
)

// Benchmark parameters.
var (
	benchRounds = setting("EBB_BENCH_ROUNDS", 3)
	benchRows   = setting("EBB_BENCH_ROWS", 100_000)
	benchRate   = setting("EBB_BENCH_RATE", 200) // rows per second
	benchSpan   = time.Duration(setting("EBB_BENCH_SECONDS", 15)) * time.Second
)

const (
	rowsPerTransaction = 20
	payloadBytes       = 500
)

func setting(name string, otherwise int) int {
	n, err := strconv.Atoi(os.Getenv(name))
	if err != nil {
		return otherwise
	}
	if n <= 0 {
		return otherwise
	}
	return n
}

// measurement is one line of the output.
type measurement struct {
	What      string  `json:"what"` // drain or latency
	Contender string  `json:"contender"`
	Round     int     `json:"round"` // 0 is the warm-up
	Rows      int     `json:"rows"`
	PerSecond float64 `json:"rowsPerSecond"`
	// CPU is the contender's CPU time. For Debezium it covers all processes in the Connect
	// container from the first record to the last. For the relay it covers the lifetime of the
	// process.
	CPU  float64 `json:"cpuSecondsPer1000"`
	P50  float64 `json:"p50ms,omitempty"`
	P99  float64 `json:"p99ms,omitempty"`
	Load float64 `json:"load1"` // load average at the end of the run
}

// TestBenchmark has Debezium and the relay take turns streaming the same rows from the same
// PostgreSQL server to the same Kafka topic.
func TestBenchmark(t *testing.T) {
	b := setup(t, orderSource(t))
	b.deleteConnector(t)
	var all []measurement
	keep := func(m measurement) {
		m.Load = load(t)
		text, err := json.Marshal(m)
		require.NoError(t, err)
		fmt.Println(string(text))
		if m.Round > 0 {
			all = append(all, m)
		}
	}
	contenders := []contender{debeziumContender{b}, &relayContender{b: b}}
	for round := range benchRounds + 1 {
		rows := b.backlog(t, benchRows)
		for _, c := range contenders {
			keep(b.drain(t, c, round, rows))
		}
		for i, c := range contenders {
			m, rows := b.steady(t, c, round)
			keep(m)
			b.skip(t, contenders[1-i], rows) // catch up on these rows
		}
		slices.Reverse(contenders)
	}
	table(all)
}

// contender streams the outbox between start and stop.
type contender interface {
	name() string
	start(t *testing.T)
	// first and last are called at the first and last record. They delimit the interval that cpu
	// measures.
	first(t *testing.T)
	last(t *testing.T)
	stop(t *testing.T)
	// cpu returns the CPU time used. It must be called after stop.
	cpu() time.Duration
}

type debeziumContender struct{ b *fixture }

// meter holds the Connect container's CPU time at the start and end of a measurement.
var meter struct{ begin, end time.Duration }

func (debeziumContender) name() string         { return "debezium" }
func (d debeziumContender) start(t *testing.T) { t.Helper(); d.b.putConnector(t) }
func (debeziumContender) first(t *testing.T)   { t.Helper(); meter.begin = containerCPU(t) }
func (debeziumContender) last(t *testing.T)    { t.Helper(); meter.end = containerCPU(t) }
func (d debeziumContender) stop(t *testing.T)  { t.Helper(); d.b.deleteConnector(t) }
func (debeziumContender) cpu() time.Duration   { return meter.end - meter.begin }

// containerCPU returns the total CPU time of the processes in the Connect container.
func containerCPU(t *testing.T) time.Duration {
	t.Helper()
	_, out, err := containers.connect.Exec(t.Context(), []string{"sh", "-c", "cat /proc/[0-9]*/stat"}, tcexec.Multiplexed())
	require.NoError(t, err)
	text, err := io.ReadAll(out)
	require.NoError(t, err)
	var ticks int
	for line := range strings.Lines(string(text)) {
		_, after, found := strings.Cut(line, ") ") // skip the command name, which is arbitrary text
		fields := strings.Fields(after)
		if !found || len(fields) < 13 {
			continue
		}
		for _, field := range fields[11:13] { // user and system
			n, err := strconv.Atoi(field)
			require.NoError(t, err)
			ticks += n
		}
	}
	return time.Duration(ticks) * 10 * time.Millisecond // USER_HZ is 100 on every Linux that Docker runs on
}

type relayContender struct {
	b       *fixture
	process *harness.Process
}

func (*relayContender) name() string         { return "relay" }
func (r *relayContender) start(t *testing.T) { t.Helper(); r.process = startRelay(t, r.b.spec, "") }
func (*relayContender) first(*testing.T)     {}
func (*relayContender) last(*testing.T)      {}
func (r *relayContender) stop(t *testing.T)  { t.Helper(); stopRelay(t, r.process) }
func (r *relayContender) cpu() time.Duration {
	state := r.process.State()
	return state.UserTime() + state.SystemTime()
}

// backlog writes rows while no contender is running.
func (b *fixture) backlog(t *testing.T, rows int) (ids []string) {
	t.Helper()
	for range rows / rowsPerTransaction {
		ids = append(ids, b.insert(t, rowsPerTransaction)...)
	}
	return ids
}

// insert writes rows with incompressible payloads in one transaction and returns their IDs.
func (b *fixture) insert(t *testing.T, rows int) []string {
	t.Helper()
	ids := make([]string, rows)
	keys := make([]string, rows)
	payloads := make([][]byte, rows)
	for i := range rows {
		ids[i] = newID(t)
		keys[i] = strconv.Itoa(rand.IntN(10_000))
		payloads[i] = make([]byte, payloadBytes)
		for j := range payloads[i] {
			payloads[i][j] = byte(rand.Uint32())
		}
	}
	_, err := b.conn.Exec(t.Context(), `INSERT INTO shop.outbox (id, aggregatetype, aggregateid, type, payload, version, schema_version)
		SELECT id, 'order', key, 'OrderCreated', payload, 1, 1 FROM unnest($1::uuid[], $2::text[], $3::bytea[]) AS row(id, key, payload)`,
		ids, keys, payloads)
	require.NoError(t, err)
	return ids
}

// drain measures the time to stream a backlog, from its first record to its last.
func (b *fixture) drain(t *testing.T, c contender, round int, rows []string) measurement {
	t.Helper()
	r := b.records(t)
	defer r.close()
	c.start(t)
	began := r.await(t, rows[:1])
	c.first(t)
	took := r.await(t, rows).Sub(began)
	c.last(t)
	c.stop(t)
	n := float64(len(rows))
	return measurement{
		What: "drain", Contender: c.name(), Round: round, Rows: len(rows), PerSecond: n / took.Seconds(), CPU: c.cpu().Seconds() * 1000 / n,
	}
}

// steady writes single rows at a steady rate and measures the latency from commit acknowledgment to
// receipt by a consumer.
func (b *fixture) steady(t *testing.T, c contender, round int) (measurement, []string) {
	t.Helper()
	r := b.records(t)
	defer r.close()
	c.start(t)
	rows := b.insert(t, 1)
	r.await(t, rows)
	c.first(t)
	committed := []time.Time{time.Now()}
	tick := time.NewTicker(time.Second / time.Duration(benchRate))
	defer tick.Stop()
	for range int(benchSpan.Seconds()) * benchRate {
		<-tick.C
		rows = append(rows, b.insert(t, 1)...)
		committed = append(committed, time.Now())
	}
	r.await(t, rows)
	c.last(t)
	c.stop(t)
	var waits []time.Duration
	for i, id := range rows[1:] {
		waits = append(waits, r.when[id].Sub(committed[i+1]))
	}
	slices.Sort(waits)
	part := func(p float64) float64 { return float64(waits[int(p*float64(len(waits)-1))].Microseconds()) / 1000 }
	n := float64(len(waits))
	return measurement{What: "latency", Contender: c.name(), Round: round, Rows: len(waits),
		PerSecond: n / committed[len(waits)].Sub(committed[0]).Seconds(),
		CPU:       c.cpu().Seconds() * 1000 / n, P50: part(0.5), P99: part(0.99)}, rows
}

// skip lets a contender catch up on the rows used to measure the other one.
func (b *fixture) skip(t *testing.T, c contender, rows []string) {
	t.Helper()
	r := b.records(t)
	defer r.close()
	c.start(t)
	r.await(t, rows)
	c.stop(t)
}

// arrivals tracks when a background consumer receives each record. Its overhead is the same for
// both contenders.
type arrivals struct {
	queue chan arrival
	when  map[string]time.Time
	close func()
}

type arrival struct {
	id string
	at time.Time
}

// records starts consuming from the end of the topic.
func (b *fixture) records(t *testing.T) *arrivals {
	t.Helper()
	r := newReader(t, []string{containers.brokers}, b.topics)
	a := &arrivals{queue: make(chan arrival, 1<<20), when: map[string]time.Time{}, close: r.client.Close}
	go func() {
		for {
			fetches := r.client.PollFetches(context.Background())
			if fetches.IsClientClosed() {
				return
			}
			now := time.Now()
			fetches.EachRecord(func(rec *kgo.Record) { a.queue <- arrival{eventID(rec), now} })
		}
	}()
	return a
}

// await waits for all rows and returns the latest arrival time.
func (a *arrivals) await(t *testing.T, rows []string) (last time.Time) {
	t.Helper()
	over := time.After(waitTimeout)
	for _, id := range rows {
		for a.when[id].IsZero() {
			select {
			case got := <-a.queue:
				if a.when[got.id].IsZero() {
					a.when[got.id] = got.at
				}
			case <-over:
				require.FailNow(t, "hung", "received %d of %d rows", len(a.when), len(rows))
			}
		}
		if at := a.when[id]; at.After(last) {
			last = at
		}
	}
	return last
}

// load returns the one-minute load average.
func load(t *testing.T) float64 {
	t.Helper()
	text, err := os.ReadFile("/proc/loadavg")
	require.NoError(t, err)
	n, err := strconv.ParseFloat(strings.Fields(string(text))[0], 64)
	require.NoError(t, err)
	return n
}

// table prints the medians and the ratio of the relay to Debezium.
func table(all []measurement) {
	median := func(what, who string, of func(measurement) float64) float64 {
		var values []float64
		for _, m := range all {
			if m.What == what && m.Contender == who {
				values = append(values, of(m))
			}
		}
		slices.Sort(values)
		return values[len(values)/2]
	}
	rows := []struct {
		title, what string
		of          func(measurement) float64
	}{
		{"backlog, rows per second", "drain", func(m measurement) float64 { return m.PerSecond }},
		{"backlog, rows per CPU second", "drain", func(m measurement) float64 { return 1000 / m.CPU }},
		{"backlog, CPU s per 1,000 rows", "drain", func(m measurement) float64 { return m.CPU }},
		{"steady rate, CPU s per 1,000 rows", "latency", func(m measurement) float64 { return m.CPU }},
		{"commit → consumer, p50 ms", "latency", func(m measurement) float64 { return m.P50 }},
		{"commit → consumer, p99 ms", "latency", func(m measurement) float64 { return m.P99 }},
	}
	fmt.Printf("| medians of %d rounds | Debezium | relay | relay / Debezium |\n|---|---:|---:|---:|\n", benchRounds)
	for _, r := range rows {
		d := median(r.what, "debezium", r.of)
		own := median(r.what, "relay", r.of)
		fmt.Printf("| %s | %s | %s | %.2f |\n", r.title, figure(d), figure(own), own/d)
	}
}

// figure formats v with three significant digits, or as an integer if it is 1000 or more.
func figure(v float64) string {
	if v >= 1000 {
		return strconv.FormatFloat(v, 'f', 0, 64)
	}
	return strconv.FormatFloat(v, 'g', 3, 64)
}
