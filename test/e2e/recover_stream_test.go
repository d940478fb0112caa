package e2e

import (
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

const createPublication = "CREATE PUBLICATION {publication} FOR TABLE {table} WITH (publish = 'insert', publish_via_partition_root = true)"

// loss describes a loss of state between the outboxes and the consumers.
type loss struct {
	name string
	sql  []string // runs once for Ebb's own stream and once for the sample's
	more func(s *stack, admin *kadm.Client)
}

var streamLosses = []loss{
	{name: "nothing"},
	{name: "slot dropped", sql: []string{"SELECT pg_drop_replication_slot('{slot}')"}},
	{
		name: "slot recreated manually",
		sql:  []string{"SELECT pg_drop_replication_slot('{slot}')", "SELECT pg_create_logical_replication_slot('{slot}', 'pgoutput')"},
	},
	{name: "required WAL removed",
		sql: []string{"ALTER SYSTEM SET max_slot_wal_keep_size = '1MB'", "SELECT pg_reload_conf()", "SELECT pg_switch_wal()",
			"CREATE TABLE IF NOT EXISTS filler (x text)", "INSERT INTO filler SELECT repeat('x', 100) FROM generate_series(1, 1e5)",
			"SELECT pg_switch_wal()", "CHECKPOINT",
			"ALTER SYSTEM RESET max_slot_wal_keep_size", "SELECT pg_reload_conf()"}},
	{name: "slot advanced", sql: []string{"SELECT pg_replication_slot_advance('{slot}', pg_current_wal_lsn())"}},
	{name: "publication dropped", sql: []string{"DROP PUBLICATION {publication}"}},
	{name: "publication recreated manually", sql: []string{"DROP PUBLICATION {publication}", createPublication}},
	{name: "order topic deleted", more: func(s *stack, admin *kadm.Client) { s.delete(admin, testkit.TopicOrder) }},
	{name: "saga topic deleted with an unread outcome", more: func(s *stack, admin *kadm.Client) {
		s.ordersText("UPDATE orders.orders SET status = 'PENDING', saga_revision = 0 WHERE id = 1 RETURNING status")
		s.delete(admin, testkit.TopicSaga)
	}},
	{name: "all topics deleted", more: func(s *stack, admin *kadm.Client) { s.delete(admin) }},
	{name: "group offsets deleted", more: func(s *stack, admin *kadm.Client) {
		_, err := admin.DeleteGroups(s.t.Context(), "ebb.billing", "ebb.compensator")
		require.NoError(s.t, err)
	}},
}

// TestRecover_SuggestedCommandFixesEachLoss destroys each piece of state between the outboxes and
// the consumers, then runs the command that Ebb suggests on exit. Every order must then finish,
// including one whose events were lost, and finished orders must cause no further calls. Each
// pipeline goes through several losses in sequence.
func TestRecover_SuggestedCommandFixesEachLoss(t *testing.T) {
	t.Parallel()
	for list := range slices.Chunk(streamLosses, 4) {
		t.Run("from "+list[0].name, func(t *testing.T) {
			t.Parallel()
			s := startWith(t, chain(), harness.Options{DSN: startServer(t).DSN(), Partitions: 1})
			s.await(s.create(), "CONFIRMED")
			for _, l := range list {
				require.True(t, t.Run(l.name, func(t *testing.T) { s.lose(t, l) }))
			}
			require.Len(t, s.sim.Calls(simulator.Filter{Destination: simulator.Billing}), s.n, "republished events must not cause calls")
			s.requireNoDuplicateEffects()
		})
	}
	t.Run("recent commits lost", func(t *testing.T) {
		t.Parallel()
		server := startServer(t)
		s := startWith(t, chain(), harness.Options{DSN: server.DSN(), Partitions: 1})
		s.await(s.create(), "CONFIRMED")
		require.Zero(t, s.ebb.Stop())
		backup := server.Snapshot()
		s.ebb.Restart()
		last := s.create()
		s.await(last, "CONFIRMED")
		require.Zero(t, s.ebb.Stop())
		server.Restore(backup)
		s.runSuggestedCommands(t, last)
		s.requireNoDuplicateEffects()
		require.Len(t, s.sim.Effects(simulator.Filter{Destination: simulator.Billing}), s.n)
	})
}

// lose causes a loss while a new order's event is in the outbox, then follows Ebb's instructions.
func (s *stack) lose(t *testing.T, l loss) {
	t.Helper()
	require.Zero(t, s.ebb.Stop())
	var last string
	s.ebb.Infrastructure(func(infra *harness.Ebb) {
		producer := harness.StartService(t, infra, "producer", "--http", "127.0.0.1:0")
		s.n++
		last = harness.OrdersAt(infra, producer).Create(harness.ClientKey("order", s.n), harness.Order{})
		require.Zero(t, producer.Stop(), "the event must be in the outbox but not in Kafka")
		own := s.ebb.Slot()
		orders := s.ebb.Slot() + "_order"
		for db, names := range map[*pgxpool.Pool]*strings.Replacer{
			infra.DB():       strings.NewReplacer("{slot}", own, "{publication}", "ebb_outbox_pub", "{table}", "ebb.outbox"),
			infra.OrdersDB(): strings.NewReplacer("{slot}", orders, "{publication}", orders, "{table}", "orders.outbox"),
		} {
			for _, sql := range l.sql {
				_, err := db.Exec(t.Context(), names.Replace(sql))
				require.NoError(t, err)
			}
		}
		if l.more != nil {
			_, admin := infra.Kafka()
			l.more(s, admin)
		}
	})
	s.runSuggestedCommands(t, last)
	s.await("1", "CONFIRMED")
}

// commandPattern matches a command in a message.
var commandPattern = regexp.MustCompile("`ebb ([^`]+)`")

// readiness returns the result of the readiness checks, or "" if Ebb is not listening.
func (s *stack) readiness() string {
	resp, err := http.Get(s.ebb.Ops() + "/readyz")
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body) // Ebb may exit at any moment
	return string(text)
}

// recoveryPattern matches the command that Ebb suggests while it keeps running without a source.
var recoveryPattern = regexp.MustCompile("`ebb recover[^`]*`")

// runSuggestedCommands restarts Ebb until the order is confirmed, running the suggested command
// each time Ebb exits or reports that the sample's stream has stopped.
func (s *stack) runSuggestedCommands(t *testing.T, order string) {
	t.Helper()
	for range 4 {
		s.ebb.Launch()
		done := false
		var output string
		s.until(func() (bool, string) {
			done = s.ordersText("SELECT coalesce((SELECT status FROM orders.orders WHERE id = $1::bigint), 'lost')", order) == "CONFIRMED"
			output = recoveryPattern.FindString(s.readiness())
			return done || !s.ebb.Running() || output != "", "order " + order + " is not confirmed, and Ebb suggests no command"
		})
		if done {
			s.ebb.AwaitReady()
			s.awaitStatus(0, `Kafka reachable \(0 unread records`)
			return
		}
		if s.ebb.Running() {
			s.ebb.Stop() // its own stream may be rejected meanwhile, which the next round shows
		} else {
			lines := strings.Split(strings.TrimSpace(s.ebb.Output()), "\n")
			output = lines[len(lines)-1]
		}
		command := commandPattern.FindStringSubmatch(output)
		require.NotNil(t, command, output)
		out, code := s.ebb.CLI(strings.Fields(command[1])...)
		t.Logf("%s\n$ ebb %s\n%s", output, command[1], out)
		require.Zero(t, code, out)
	}
	require.Fail(t, "Ebb still does not start")
}

func (s *stack) delete(admin *kadm.Client, topics ...string) {
	s.t.Helper()
	if len(topics) == 0 {
		listed, err := admin.ListTopics(s.t.Context())
		require.NoError(s.t, err)
		topics = listed.Names()
	}
	_, err := admin.DeleteTopics(s.t.Context(), topics...)
	require.NoError(s.t, err)
}
