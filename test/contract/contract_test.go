//go:build containers

package contract

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/harness"
)

// containers is shared by all tests.
var containers *stack

func TestMain(m *testing.M) {
	runRelay()
	os.Exit(run(m))
}

func run(m *testing.M) int {
	ctx := context.Background()
	defer harness.Clean()
	var err error
	containers, err = startStack(ctx)
	if err == nil {
		err = migrate(ctx, containers)
	}
	code := 1
	if err == nil {
		code = m.Run()
	} else {
		fmt.Fprintln(os.Stderr, "contract: start containers:", err)
	}
	if containers == nil {
		return code
	}
	if err := containers.stop(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "contract: stop containers:", err)
		code = max(code, 1)
	}
	return code
}

// migrate creates Ebb's tables and the database role used by both Debezium and the relay.
func migrate(ctx context.Context, s *stack) error {
	dsn, err := s.dsn(ctx, admin)
	if err != nil {
		return err
	}
	if err := sagastore.Migrate(ctx, dsn); err != nil {
		return err
	}
	conn, err := pgx.Connect(ctx, dsn)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	_, err = conn.Exec(ctx, fmt.Sprintf("CREATE ROLE %s LOGIN REPLICATION PASSWORD '%s' IN ROLE ebb_cdc", cdcUser, password))
	return err
}

// source describes the outbox and scenario that Debezium and the relay both read.
type source struct {
	config  connector.Config
	file    string // source file
	widen   bool   // publish updates, deletes and truncates too
	rekeyed int    // Debezium records for primary key changes; 0 if insert-only
	topics  []string
	actions []action
	crash   bool // kill Debezium and the relay mid-stream
}

// Compares the output for a table like the sample's, using the unmodified configuration from `ebb apply`.
func TestG12_RelayMatchesDebezium(t *testing.T) {
	src := orderSource(t)
	src.crash = true
	compare(t, src)
}

// Compares the output for another service's outbox, modeled on the Debezium documentation, with
// JSON payloads and numeric keys.
func TestRelay_MatchesDebeziumOnForeignOutbox(t *testing.T) {
	const file = `
aggregate: purchase
aggregate_value: Order
outbox: { table: public.outbox }
fields: { aggregate: aggregatetype }
`
	src := sourceOf(t, file, foreignTable, foreignActions())
	src.widen = true
	src.rekeyed = 1
	compare(t, src)
}

func compare(t *testing.T, src source) {
	b := setup(t, src)
	began := time.Now()
	for _, a := range src.actions {
		b.want = append(b.want, b.act(t, a)...)
	}
	if src.crash {
		b.want = append(b.want, b.ordersAndCrash(t)...)
	}
	debezium, rekeyed := b.debezium(t).rekeyed()
	require.Len(t, rekeyed, src.rekeyed)
	relay := b.relay(t)
	t.Logf("%d events, %d duplicates from Debezium, %d from the relay",
		len(b.want), len(debezium.Records)-len(b.want), len(relay.Records)-len(b.want))

	require.Empty(t, debezium.Verify(b.want))
	require.Empty(t, relay.Verify(b.want))
	require.Empty(t, b.named(Compare(debezium, relay, src.crash)))
	for _, s := range []Stream{debezium, relay} { // timestamps may differ; see the package comment
		for _, r := range s.Records {
			require.False(t, r.Timestamp.Before(began.Truncate(time.Millisecond)) || r.Timestamp.After(time.Now()), "%s: unexpected topic %s",
				s.Name, r.Timestamp)
		}
	}
	b.onlyKnownTopics(t)
	if src.crash { // the mutations need a greater variety of records
		requireMismatch(t, debezium, relay, src.crash)
	}
}

// fixture is a source with a running connector.
type fixture struct {
	source
	dsn    string
	conn   *pgx.Conn
	other  *pgx.Conn
	reader *reader
	before []string // preexisting topics
	spec   relaySpec
	want   []string          // event IDs in commit order
	names  map[string]string // action name by event ID
}

const stateTopic = "ebb.relay.state"

func setup(t *testing.T, src source) *fixture {
	t.Helper()
	ctx := t.Context()
	dsn, err := containers.dsn(ctx, admin)
	require.NoError(t, err)
	b := &fixture{source: src, dsn: dsn, conn: connect(t, dsn), other: connect(t, dsn), names: map[string]string{}}
	slot := src.config.Slot
	publication := src.config.Publication
	table := src.config.Table
	for _, name := range []string{slot, slot + "_relay"} {
		_, err := cdc.Setup(ctx, b.conn, cdc.Config{Publication: publication, Slot: name, Table: table})
		require.NoError(t, err)
	}
	if src.widen {
		b.exec(t, "ALTER PUBLICATION "+publication+" SET (publish = 'insert, update, delete, truncate')")
	}
	b.createTopics(t)
	reading, err := containers.dsn(ctx, cdcUser)
	require.NoError(t, err)
	b.spec = relaySpec{
		DSN: reading, Slot: slot + "_relay", Publication: publication, StateTopic: stateTopic + "." + slot, Brokers: []string{containers.brokers},
		File: src.file,
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log("Kafka Connect:\n" + containers.log(context.Background()))
		}
	})
	b.putConnector(t)
	return b
}

func connect(t *testing.T, dsn string) *pgx.Conn {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), dsn)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

func (b *fixture) exec(t *testing.T, sql string) {
	t.Helper()
	_, err := b.conn.Exec(t.Context(), sql)
	require.NoError(t, err)
}

// createTopics creates the topics as `ebb admin migrate` does, sized for the largest record, and opens a
// reader on them.
func (b *fixture) createTopics(t *testing.T) {
	t.Helper()
	var specs []topics.Spec
	for i, name := range b.topics {
		b.topics[i] = "outbox.event." + name
		specs = append(specs, topics.Spec{Name: b.topics[i], Partitions: 12, Configs: map[string]string{"max.message.bytes": "4194304"}})
	}
	_, err := topics.Ensure(t.Context(), process.Kafka{Brokers: []string{containers.brokers}}, specs)
	require.NoError(t, err)
	b.reader = newReader(t, []string{containers.brokers}, b.topics)
	b.before = b.reader.topics(t)
}

var number = regexp.MustCompile(`\{\d+\}`)

// act runs an action and returns the IDs of its events.
func (b *fixture) act(t *testing.T, a action) []string {
	t.Helper()
	ids := map[string]string{}
	for _, sql := range a.sql {
		sql = number.ReplaceAllStringFunc(sql, func(n string) string {
			if ids[n] == "" {
				ids[n] = newID(t)
			}
			return ids[n]
		})
		conn := b.conn
		if on, found := strings.CutPrefix(sql, "B: "); found {
			conn = b.other
			sql = on
		}
		_, err := conn.Exec(t.Context(), sql)
		require.NoError(t, err, a.name)
	}
	var out []string
	for _, n := range a.events {
		id := ids[fmt.Sprintf("{%d}", n)]
		if n < 0 {
			id = fixedIDs[n]
		}
		b.names[id] = a.name
		out = append(out, id)
	}
	return out
}

func newID(t *testing.T) string {
	t.Helper()
	id, err := uuid.NewV7()
	require.NoError(t, err)
	return id.String()
}

// named prefixes each problem with the name of the action that caused it.
func (b *fixture) named(problems []string) []string {
	for i, p := range problems {
		id, _, _ := strings.Cut(p, ":")
		if name := b.names[id]; name != "" {
			problems[i] = name + ": " + p
		}
	}
	return problems
}

// debezium waits for all events, deletes the connector, and returns the records that it wrote.
func (b *fixture) debezium(t *testing.T) Stream {
	t.Helper()
	b.reader.await(t, b.want, b.connectorStatus)
	b.deleteConnector(t)
	return Stream{"debezium", b.reader.rest(t)}
}

// relay runs the relay and returns the records that it wrote after the connector's.
func (b *fixture) relay(t *testing.T) Stream {
	t.Helper()
	if b.crash {
		startRelay(t, b.spec, fmt.Sprintf("relay.acked=kill@%d", len(b.want)/2)).AwaitKilled("relay.acked")
	}
	p := startRelay(t, b.spec, "")
	b.reader.await(t, b.want, func(context.Context) string { return "the relay has not caught up:\n" + p.Output() })
	stopRelay(t, p)
	return Stream{"relay", b.reader.rest(t)}
}

var ownTopics = regexp.MustCompile(`^(__consumer_offsets|__debezium-heartbeat\.source_.*|` + regexp.QuoteMeta(stateTopic) + `\..*)$`)

// onlyKnownTopics checks that, besides the event topics, Debezium and the relay created only their
// known internal topics.
func (b *fixture) onlyKnownTopics(t *testing.T) {
	t.Helper()
	for _, name := range b.reader.topics(t) {
		if !slices.Contains(b.before, name) {
			require.Regexp(t, ownTopics, name)
		}
	}
}
