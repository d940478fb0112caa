package e2e

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// stack is a test's pipeline. It consists of `ebb up` in a child process, in-process destinations,
// and optionally additional service instances.
type stack struct {
	t      *testing.T
	dir    string
	sim    *harness.Sim
	ebb    *harness.Ebb
	orders *harness.Orders
	n      int               // number of orders created, and the latest order's ID
	others harness.Processes // the services that run in their own processes
	// sourceDir is the directory of source files that `ebb up` watches, or "" for the bundled file.
	sourceDir string
}

// canary is the credential sent with every call. It must not appear anywhere else (I4).
const canary = "canary-c41d7e"

// failpoints joins list into a value for EBB_FAILPOINTS.
func failpoints(list ...string) string { return strings.Join(list, ",") }

// start starts a pipeline with debug logging and one partition per topic, so that the first
// instance consumes every record.
func start(t *testing.T, f *fixture, firstRun string) *stack {
	t.Helper()
	return startOn(t, f, firstRun, 1)
}

func startOn(t *testing.T, f *fixture, firstRun string, partitions int) *stack {
	t.Helper()
	return startWith(t, f, harness.Options{Partitions: partitions, Failpoints: firstRun})
}

// startWith starts a pipeline with the given options.
func startWith(t *testing.T, f *fixture, o harness.Options) *stack {
	t.Helper()
	o.Sim = harness.StartSim(t)
	o.Destinations = f.write(t)
	return startStack(t, o)
}

// startFiles starts a pipeline with one partition per topic, whose destination files call the
// simulator.
func startFiles(t *testing.T, files map[string]string, env ...string) *stack {
	t.Helper()
	return startStack(t, harness.Options{Sim: harness.StartSim(t), Destinations: harness.WriteDestinations(t, files), Env: env})
}

// startStack starts `ebb up`.
func startStack(t *testing.T, o harness.Options) *stack {
	t.Helper()
	s := newStack(t, harness.Start, o)
	s.orders = s.ebb.Orders()
	return s
}

// startInfraStack starts `ebb up --infra`, with one partition per topic unless o sets more. The
// test starts the services.
func startInfraStack(t *testing.T, o harness.Options) *stack {
	t.Helper()
	o.Partitions = max(o.Partitions, 1)
	return newStack(t, harness.StartInfra, o)
}

// newStack calls start with debug logging and the credential that the destination files send.
func newStack(t *testing.T, start func(testing.TB, harness.Options) *harness.Ebb, o harness.Options) *stack {
	t.Helper()
	o.Env = append([]string{"EBB_LOG_LEVEL=debug", "FIELD_TOKEN=" + canary}, o.Env...)
	o = withRulesForRepeats(t, o)
	ebb := start(t, o)
	return &stack{t: t, dir: ebb.Destinations(), sim: o.Sim, ebb: ebb}
}

// startSecond starts another instance of a destination's consumer and waits until both are in the
// group.
func (s *stack) startSecond(destination string) *harness.Process {
	s.t.Helper()
	return s.service("ebb."+destination, failpoints(), "consumer", "--destination", destination)
}

func (s *stack) service(group, firstRun, name string, args ...string) *harness.Process {
	s.t.Helper()
	r := s.ebb.NewService(name, args...)
	s.others = append(s.others, r)
	r.Restart("EBB_FAILPOINTS=" + firstRun)
	s.awaitGroup(group, 2)
	return r
}

// awaitGroup waits until a consumer group is stable with n members.
func (s *stack) awaitGroup(group string, n int) {
	s.t.Helper()
	admin := s.admin()
	s.until(func() (bool, string) {
		groups, err := admin.DescribeGroups(testkit.Context(s.t), group)
		if err != nil {
			return false, err.Error()
		}
		g := groups[group]
		return g.State == "Stable" && len(g.Members) == n, fmt.Sprintf("group %s is %s with %d members", group, g.State, len(g.Members))
	})
}

// resume releases everything in p that is paused at a failpoint.
func resume(p interface{ Signal(sig syscall.Signal) }) { p.Signal(syscall.SIGUSR1) }

// until waits for a condition.
func (s *stack) until(cond func() (bool, string)) {
	s.t.Helper()
	testkit.Eventually(s.t, cond)
}

// create creates an order and returns its ID. IDs start at 1.
func (s *stack) create() string {
	s.t.Helper()
	s.n++
	id := s.orders.Create(harness.ClientKey("order", s.n), harness.Order{})
	require.Equal(s.t, fmt.Sprint(s.n), id)
	return id
}

// cancel cancels an order without an idempotency key, so each call is a new request.
func (s *stack) cancel(id string) {
	s.t.Helper()
	s.orders.Cancel("", id)
}

// await waits until the order has the given status.
func (s *stack) await(id, status string) {
	s.t.Helper()
	s.orders.AwaitOrder(id, status)
}

// awaitCall waits until a forward call for the order has reached the destination.
func (s *stack) awaitCall(id, destination string) {
	s.t.Helper()
	s.until(func() (bool, string) {
		return len(s.calls(id, destination, simulator.Do)) > 0, destination + " is not called for order " + id
	})
}

// awaitAttention waits until the order requires operator attention, with a message that contains
// reason.
func (s *stack) awaitAttention(id, reason string) {
	s.t.Helper()
	s.orders.Await(id, "parked: "+reason, func(v harness.OrderView) bool {
		return v.Attention != nil && strings.Contains(*v.Attention, reason) && strings.Contains(v.Saga().Attention, reason)
	})
}

// awaitParked waits until a step is parked for the given reason, and the order requires operator
// attention.
func (s *stack) awaitParked(id, destination, direction string, reason saga.ReasonCode) {
	s.t.Helper()
	s.orders.Await(id, fmt.Sprintf("parked at %s %s as %s", destination, direction, reason), func(v harness.OrderView) bool {
		step := v.Step(destination, direction)
		return step.State == "PARKED" && step.Code == reason && v.Attention != nil && strings.Contains(*v.Attention, destination)
	})
}

func (s *stack) order(id string) harness.OrderView { return s.orders.Get(id) }

func (s *stack) saga(id string) sagastore.SagaJSON { return s.orders.Get(id).Saga() }

func (s *stack) sagaID(id string) string { return s.orders.Get(id).Event }

// states returns the states of the saga's steps, with keys such as "billing do".
func (s *stack) states(id string) map[string]string {
	out := map[string]string{}
	for _, t := range s.saga(id).Steps {
		out[t.Destination+" "+t.Direction] = t.State
	}
	return out
}

// stepRow holds the step fields that tests compare.
type stepRow struct {
	State   string
	InDoubt bool
	Attempt int
	Epoch   int64
}

// step reads a step directly from the store, so it works while the pipeline is down. It returns the
// zero value if the step does not exist.
func (s *stack) step(id, destination, direction string) stepRow {
	s.t.Helper()
	var r stepRow
	err := s.ebb.DB().QueryRow(testkit.Context(s.t),
		`SELECT t.state, t.doubt <> '', t.attempt, t.epoch FROM ebb.steps t JOIN ebb.sagas s ON s.id = t.saga_id
		WHERE s.kind = 'create' AND s.aggregate_id = $1 AND t.destination = $2 AND t.direction = $3`, id, destination, direction).
		Scan(&r.State, &r.InDoubt, &r.Attempt, &r.Epoch)
	if !errors.Is(err, pgx.ErrNoRows) {
		require.NoError(s.t, err)
	}
	return r
}

// text runs a query that returns a single text value.
func (s *stack) text(sql string, args ...any) string {
	s.t.Helper()
	var out string
	require.NoError(s.t, s.ebb.DB().QueryRow(testkit.Context(s.t), sql, args...).Scan(&out))
	return out
}

// awaitText waits until a query returns the given text.
func (s *stack) awaitText(want, sql string, args ...any) {
	s.t.Helper()
	s.until(func() (bool, string) {
		got := s.text(sql, args...)
		return got == want, fmt.Sprintf("got %q, not %q, from %s", got, want, sql)
	})
}

// awaitRows waits until a FROM clause, such as "ebb.sagas WHERE state = $1", selects n rows.
func (s *stack) awaitRows(n int, from string, args ...any) {
	s.t.Helper()
	s.awaitText(fmt.Sprint(n), "SELECT count(*)::text FROM "+from, args...)
}

// ordersText is like text, for the database of the sample order service.
func (s *stack) ordersText(sql string, args ...any) string {
	s.t.Helper()
	var out string
	require.NoError(s.t, s.ebb.OrdersDB().QueryRow(testkit.Context(s.t), sql, args...).Scan(&out))
	return out
}

// lease returns the time at which a forward step's lease expires.
func (s *stack) lease(id, destination string) time.Time {
	s.t.Helper()
	var at time.Time
	require.NoError(s.t, s.ebb.DB().QueryRow(testkit.Context(s.t), `SELECT t.lease_until FROM ebb.steps t JOIN ebb.sagas s ON s.id = t.saga_id
		WHERE s.aggregate_id = $1 AND t.destination = $2 AND t.direction = 'do'`, id, destination).Scan(&at))
	return at
}

func (s *stack) calls(id, destination string, dir simulator.Direction) []simulator.Call {
	s.t.Helper()
	return s.sim.Calls(simulator.Filter{Aggregate: id, Destination: destination, Direction: dir})
}

func (s *stack) effects(id, destination string, dir simulator.Direction) []simulator.Effect {
	return s.sim.Effects(simulator.Filter{Aggregate: id, Destination: destination, Direction: dir})
}

// kinds returns the kinds of the order's external effects.
func (s *stack) kinds(id string) []simulator.Kind {
	var out []simulator.Kind
	for _, e := range s.effects(id, "", "") {
		out = append(out, e.Kind)
	}
	return out
}

// requireSameCalls checks that every call of a step sent the same request with the step's key (G4).
// n is the expected number of calls, or -1 for any.
func (s *stack) requireSameCalls(id, destination string, dir simulator.Direction, n int) []simulator.Call {
	s.t.Helper()
	calls := s.calls(id, destination, dir)
	if n >= 0 {
		require.Len(s.t, calls, n, "calls of %s %s for order %s:\n%s", destination, dir, id, s.sim.History(id))
	}
	require.NotEmpty(s.t, calls)
	direction, err := saga.ParseDirection(string(dir))
	require.NoError(s.t, err)
	key := s.idempotencyKey(s.sagaID(id), destination, direction, 1)
	for _, c := range calls {
		require.Equal(s.t, key, c.Key)
		require.Equal(s.t, []string{c.Key}, c.Header.Values("Idempotency-Key"))
		require.Equal(s.t, calls[0].Method+" "+calls[0].Target+"\n"+string(calls[0].Body), c.Method+" "+c.Target+"\n"+string(c.Body))
	}
	return calls
}

// idempotencyKey returns the Idempotency-Key of a step's nth request.
func (s *stack) idempotencyKey(id, destination string, dir saga.Direction, n int) string {
	parsed, _ := saga.ParseID(id)
	secret, err := sagastore.ReadKeySecret(s.t.Context(), s.ebb.DB())
	require.NoError(s.t, err)
	return secret.Key(parsed, destination, dir, n)
}

// requireFirstResponseStored checks that the stored billing response refers to the charge that
// actually took effect.
func (s *stack) requireFirstResponseStored(id string) {
	s.t.Helper()
	effects := s.effects(id, simulator.Billing, simulator.Do)
	require.Len(s.t, effects, 1)
	response := s.text(`SELECT convert_from(response_body, 'UTF8') FROM ebb.calls
		WHERE saga_id = $1::uuid AND destination = 'billing' AND direction = 'do' AND settled`, s.sagaID(id))
	require.Contains(s.t, response, effects[0].Resource)
}

// awaitCompleted waits until the order is confirmed. It checks that the order was charged once,
// with the given number of calls and a single billing step.
func (s *stack) awaitCompleted(id string, billingCalls int) {
	s.t.Helper()
	s.await(id, "CONFIRMED")
	s.requireSameCalls(id, simulator.Billing, simulator.Do, billingCalls)
	require.Len(s.t, s.effects(id, simulator.Billing, ""), 1)
	require.Equal(s.t, "1", s.text(`SELECT count(*)::text FROM ebb.steps WHERE saga_id = $1::uuid AND destination = 'billing'`, s.sagaID(id)))
	want := map[string]string{"inventory do": "SUCCEEDED", "fraudCheck do": "SUCCEEDED", "shipping do": "SUCCEEDED", "billing do": "SUCCEEDED"}
	s.until(func() (bool, string) { // a commit may reach Kafka before other sessions see it
		got := s.states(id)
		return maps.Equal(want, got), fmt.Sprint(got)
	})
}

func (s *stack) addFaults(list ...simulator.Fault) { s.sim.AddFaults(list...) }

func (s *stack) removeFault(id string) { s.sim.RemoveFault(id) }

func (s *stack) clearFaults() { s.sim.ClearFaults() }

// reject makes a destination reject exactly the given orders.
func (s *stack) reject(destination string, ids ...string) {
	s.t.Helper()
	s.sim.Change(simulator.Settings{Reject: map[string][]string{destination: ids}})
}

// awaitKilled waits until the first instance is killed at the failpoint.
func (s *stack) awaitKilled(failpointName string) {
	s.t.Helper()
	s.ebb.AwaitKilled(failpointName)
}

func (s *stack) kill() { s.ebb.Kill() }

// restart restarts the first instance with the given failpoints.
func (s *stack) restart(list ...string) {
	s.t.Helper()
	s.ebb.Restart("EBB_FAILPOINTS=" + failpoints(list...))
}

// run runs a CLI command to completion.
func (s *stack) run(args ...string) (out string, code int) {
	s.t.Helper()
	return s.ebb.CLI(args...)
}

// exits runs a command, requires its exit code and returns its output.
func (s *stack) exits(want int, args ...string) string {
	s.t.Helper()
	return s.ebb.Run(want, args...)
}

// confirm runs an operator's command without a prompt, and returns its output.
func (s *stack) confirm(args ...string) string {
	s.t.Helper()
	return s.exits(0, append(args, "--yes", "--reason", "checked with the vendor")...)
}

// applySource applies a source file that is alone in its directory, and returns the output.
func (s *stack) applySource(file string) string {
	s.t.Helper()
	out := s.exits(0, "apply", "--sources", filepath.Dir(file), "--destinations=")
	if s.sourceDir != "" { // otherwise Ebb would report that the source has no file, or restore its old one
		require.NoError(s.t, os.Rename(file, filepath.Join(s.sourceDir, filepath.Base(file))))
	}
	return out
}

// metrics returns the metrics of the first instance.
func (s *stack) metrics() string {
	s.t.Helper()
	_, text := harness.Request(s.t, http.MethodGet, s.ebb.Ops()+"/metrics", "")
	return text
}

// rewrite replaces the destination files.
func (s *stack) rewrite(f *fixture) {
	s.t.Helper()
	harness.RewriteDestinations(s.t, s.dir, f.texts())
}

// prune removes the destinations that have no file.
func (s *stack) prune() {
	s.t.Helper()
	s.exits(0, "apply", "--prune", "--sources=", "--destinations", s.dir)
}

// oracle checks all invariants once the pipeline is idle, waiting for in-flight events to reach
// Kafka.
func (s *stack) oracle() {
	s.t.Helper()
	s.orders.AwaitAllFinished(s.n)
	harness.Oracle(s.t, s.ebb, s.sim)
	for _, c := range s.sim.Calls(simulator.Filter{}) {
		require.Equal(s.t, "Bearer "+canary, c.Header.Get("Authorization"))
	}
	harness.RequireNoLeak(s.t, s.ebb, canary, s.others...)
}

// rerun has the first instance alone consume every topic again, and checks that this has no effect
// (I5).
func (s *stack) rerun() {
	s.t.Helper()
	s.others.Stop()
	harness.Rerun(s.t, s.ebb, s.sim)
}
