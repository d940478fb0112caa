//go:build compose

package compose

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/test/testkit"
)

var (
	matrixOrders = flag.Int("orders", 2000, "number of orders per cell of TestFailureMatrix")
	matrixSeed   = flag.Int("seed", 1, "seed that determines when each failure is injected")
	matrixUpdate = flag.Bool("update", false, "record the results of TestFailureMatrix in docs/reference")
)

// A cell is named FAULT:SERVICE or FAULT:SERVICE+SERVICE.
var (
	smokeCells = []string{"kill:kafka", "kill:postgres+compensator", "gone:registry+consumers"}
	allCells   = []string{
		"kill:connect", "kill:kafka", "kill:postgres", "kill:registry", "kill:producer",
		"kill:consumers", "kill:compensator", "kill:monitor", "kill:simulator",
		"gone:connect", "gone:kafka", "gone:postgres", "gone:consumers", "gone:consumers+compensator",
		"stop60:kafka", "stop60:connect", "stop60:consumers", "rolling:ebb", "scale:consumers",
		"kill:connect+kafka", "kill:connect+postgres", "kill:connect+registry",
		"kill:connect+consumers", "kill:connect+compensator", "kill:connect+producer",
		"kill:kafka+postgres", "kill:kafka+registry", "kill:kafka+consumers", "kill:kafka+compensator",
		"kill:postgres+registry", "kill:postgres+consumers", "kill:postgres+compensator",
		"kill:registry+consumers", "kill:registry+compensator", "kill:consumers+compensator",
	}
)

// Each fault breaks a space-separated list of services and then restarts only those. The other
// services must recover automatically.
var faults = map[string]func(t *testing.T, s *stack, services string){
	"kill": func(t *testing.T, s *stack, services string) {
		s.run(t, "docker compose kill "+services)
		s.up(t, "--no-deps", services)
	},
	// As in a power failure, peers do not see their connections close.
	"gone": func(t *testing.T, s *stack, services string) {
		for service := range strings.FieldsSeq(services) {
			s.run(t, "docker network disconnect --force "+s.project+"_default "+s.container(t, service).GetContainerID())
		}
		s.run(t, "docker compose kill "+services)
		s.up(t, "--no-deps --force-recreate", services)
	},
	"stop60": func(t *testing.T, s *stack, services string) {
		s.run(t, "docker compose stop --timeout 5 "+services)
		<-time.After(time.Minute) // length of the outage
		s.up(t, "--no-deps", services)
	},
	"rolling": func(t *testing.T, s *stack, _ string) {
		for _, service := range []string{"producer", "consumers", "compensator", "monitor"} {
			s.run(t, "docker compose restart "+service)
			s.up(t, "--no-deps", service)
		}
	},
	"scale": func(t *testing.T, s *stack, service string) {
		s.up(t, "--no-deps --scale", service+"=3", service)
		<-time.After(5 * time.Second) // lifetime of the additional replicas
		s.up(t, "--no-deps --scale", service+"=1", service)
	},
}

// TestFailureMatrix injects each failure under load.
func TestFailureMatrix(t *testing.T) {
	s := startStack(t)
	s.startDemo(t, 1, 20).verify(t)
	for _, cell := range allCells {
		passed := t.Run(cell, func(t *testing.T) {
			result := s.runCell(t, cell, *matrixOrders)
			if *matrixUpdate {
				result.record(t)
			}
		})
		if !passed { // later cells would report the same violations
			s.logDiagnostics(t)
			s.run(t, "docker compose down --volumes --remove-orphans --timeout 0")
			s.up(t)
		}
	}
}

// testFailures runs a sample of the failure matrix.
func (s *stack) testFailures(t *testing.T) {
	for _, cell := range smokeCells {
		if !t.Run(cell, func(t *testing.T) { s.runCell(t, cell, 300) }) {
			return
		}
	}
}

// cellResult is a line of failure-matrix.jsonl. failure-matrix.md defines the fields.
type cellResult struct {
	Cell     string `json:"cell"`
	Orders   int    `json:"orders"`
	Moment   int    `json:"moment"` // percentage of the orders sent before the failure
	Seed     int    `json:"seed"`
	Commit   string `json:"commit"`
	InFlight int    `json:"inFlight"`
	outcomes
	Lost      int  `json:"lost"`
	Doubled   int  `json:"doubled"`
	Disagrees bool `json:"disagrees"` // the demo failed
	Recovered int  `json:"recovered"` // seconds
	HeldBack  int  `json:"heldBack"`  // MB of WAL
}

// runCell injects a failure while sending orders. It returns a result even if orders were lost or
// duplicated, so that it can be recorded.
func (s *stack) runCell(t *testing.T, cell string, orders int) cellResult {
	// Hashing the name makes a cell fail at the same point when it runs alone.
	hash := sha256.Sum256(fmt.Appendf(nil, "%d %s", *matrixSeed, cell))
	r := cellResult{Cell: cell, Orders: orders, Seed: *matrixSeed, Moment: 20 + int(binary.BigEndian.Uint32(hash[:])>>8)%60}
	first := s.nextOrder(t)
	open := func(last int) int {
		return s.sqlInt(t, ordersDB, "SELECT count(*) FROM orders.orders WHERE id BETWEEN %d AND %d AND %s", first, last, orderIsOpen)
	}

	s.lowerFailureRates(t)
	d := s.startDemo(t, first, orders)
	d.awaitAccepted(t, orders*r.Moment/100)
	last := s.nextOrder(t) - 1
	r.InFlight = s.openSagas(t)
	start := time.Now()
	fault, services, _ := strings.Cut(cell, ":")
	faults[fault](t, s, strings.ReplaceAll(services, "+", " "))
	s.lowerFailureRates(t) // in case the simulator was restarted
	r.HeldBack = s.sqlInt(t, ebbDB, `SELECT round((pg_current_wal_lsn() - min(confirmed_flush_lsn)) / 1000000)
		FROM pg_replication_slots`)
	if poll(demoTimeout, func() bool { return open(last) == 0 }) {
		r.Recovered = int(time.Since(start).Seconds())
	}

	r.Disagrees = !assert.NoError(t, d.wait())
	// The demo waits only for sagas. Their outcomes reach the orders through Kafka.
	poll(waitTimeout, func() bool { r.Lost = open(math.MaxInt); return r.Lost == 0 })
	assert.Zero(t, r.Lost, "unfinished orders")
	effects, err := s.simulator(t).Effects(testkit.Context(t), simulator.Filter{})
	require.NoError(t, err)
	violations := simulator.Check(effects)
	assert.Empty(t, violations)
	r.Doubled = len(violations)
	r.outcomes = s.outcomes(t, first)
	t.Logf("%+v", r)
	return r
}

// record replaces the cell's line in failure-matrix.jsonl and its row in failure-matrix.md.
func (r cellResult) record(t *testing.T) {
	t.Helper()
	commit, _ := exec.Command("git", "rev-parse", "--short=12", "HEAD").Output()
	r.Commit = cmp.Or(strings.TrimSpace(string(commit)), "unknown")
	line, err := json.Marshal(r)
	require.NoError(t, err)
	replaceLine(t, "docs/reference/failure-matrix.jsonl", fmt.Sprintf(`{"cell":%q,`, r.Cell), string(line))

	doubled := strconv.Itoa(r.Doubled)
	if r.Disagrees {
		doubled += ", disagrees"
	}
	row := fmt.Sprintf("| %s | %d | %d %% | %d | %d | %d | %d | %d | %s | %d | %d | %d | %s |", r.Cell, r.Orders, r.Moment, r.InFlight,
		r.Completed, r.Compensated, r.Parked, r.Lost, doubled, r.Recovered, r.HeldBack, r.Seed, r.Commit)
	replaceLine(t, "docs/reference/failure-matrix.md", "| "+r.Cell+" |", row)
}

// replaceLine removes the lines with a prefix from a file in the repository and appends a new one.
func replaceLine(t *testing.T, name, prefix, line string) {
	t.Helper()
	lines := slices.Collect(strings.Lines(readFile(t, name)))
	lines = slices.DeleteFunc(lines, func(l string) bool { return strings.HasPrefix(l, prefix) })
	require.NoError(t, os.WriteFile(filepath.Join(root, name), []byte(strings.Join(lines, "")+line+"\n"), 0o644))
}
