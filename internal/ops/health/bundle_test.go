package health_test

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/embedded/kafkaserver"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest/suggesttest"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/connecttest"
	"github.com/ebbline/ebb/test/testkit/stream"
)

func TestMain(m *testing.M) { testkit.Main(m) }

// bundle is a healthy setup: a migrated database with a publication and slot, topics, schemas and a
// source with a running connector.
type bundle struct {
	t       *testing.T
	pool    *pgxpool.Pool
	kafka   *stream.Stream
	connect *connecttest.Server
	topics  map[string]time.Duration
	cfg     health.Config

	connector string // the name of the source's connector
}

func setup(t *testing.T) *bundle {
	t.Helper()
	dsn := testkit.DB(t, sagastore.Migrate, testkit.OrderSource)
	b := &bundle{t: t, pool: testkit.Pool(t, dsn), kafka: stream.New(t, 2), connect: connecttest.Start(t)}
	slot := testkit.Name(t, "slot")
	b.cfg.Env = testkit.Env(b.pool, b.kafka.Brokers...)
	b.cfg.DSN = dsn
	b.cfg.Slot = slot
	b.cfg.Store = openStore(t, b.pool)
	b.cfg.KafkaClient = b.kafka.Client
	b.cfg.Registry = schemas.ClientConfig{URLs: []string{b.kafka.Registry()}}
	b.topics = map[string]time.Duration{testkit.TopicOrder: 24 * time.Hour}
	b.cfg.Topics = func(sources.Set) map[string]time.Duration { return b.topics }
	b.setupCDC()
	b.connectTo(b.connect.URL)
	b.addTableSource()
	return b
}

// addTableSource adds the source booking, with its topic, slot and connector.
func (b *bundle) addTableSource() {
	b.t.Helper()
	ctx := b.t.Context()
	spec, err := sources.Parse("booking.yaml", []byte("{aggregate: booking, outbox: {table: public.outbox}}"))
	require.NoError(b.t, err)
	_, err = b.kafka.Admin.CreateTopic(ctx, 1, 1, nil, spec.Topic(names.Default))
	require.NoError(b.t, err)
	b.exec("CREATE TABLE public.outbox (id int PRIMARY KEY, aggregateid text, type text, payload json)")
	b.exec(cdc.CreatePublicationSQL(spec.Stream(b.cfg.Slot).Publication, spec.Outbox.Table))
	_, err = cdc.StartSource(ctx, b.pool, spec, b.cfg.DSN, b.cfg.Slot)
	require.NoError(b.t, err)
	_, err = b.cfg.Store.Definitions.RegisterSource(ctx, spec)
	require.NoError(b.t, err)
	settings := connector.Settings{Slot: b.cfg.Slot}
	applied, err := connector.ApplySource(ctx, b.cfg.Connect, settings, b.cfg.DSN, &sources.Version{Spec: spec}, connector.ApplyOptions{})
	require.NoError(b.t, err)
	b.connector = applied.Name
}

type encoder struct{}

func (encoder) Encode(context.Context, schemas.Event) ([]byte, error) { return []byte{0}, nil }

func openStore(t *testing.T, pool *pgxpool.Pool) *sagastore.Store {
	t.Helper()
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(pool), Encoder: encoder{}})
	require.NoError(t, err)
	return store
}

func (b *bundle) connectTo(url string) {
	b.t.Helper()
	var err error
	b.cfg.Connect, err = connector.NewClient(url, http.DefaultClient)
	require.NoError(b.t, err)
}

func (b *bundle) setupCDC() {
	b.t.Helper()
	conn, err := pgx.Connect(b.t.Context(), b.cfg.DSN)
	require.NoError(b.t, err)
	defer func() { require.NoError(b.t, conn.Close(context.Background())) }()
	_, err = cdc.Setup(b.t.Context(), conn, cdc.Config{Slot: b.cfg.Slot})
	require.NoError(b.t, err)
}

func (b *bundle) exec(sql string, args ...any) {
	b.t.Helper()
	_, err := b.pool.Exec(b.t.Context(), sql, args...)
	require.NoError(b.t, err, sql)
}

// alter changes a topic setting.
func (b *bundle) alter(topic, key, value string) {
	b.t.Helper()
	responses, err := b.kafka.Admin.AlterTopicConfigs(b.t.Context(), []kadm.AlterConfig{{Name: key, Value: &value}}, topic)
	require.NoError(b.t, err)
	for _, r := range responses {
		require.NoError(b.t, r.Err)
	}
}

func (b *bundle) status() health.Status {
	b.t.Helper()
	s, err := health.NewChecker(b.cfg).Status(b.t.Context())
	require.NoError(b.t, err)
	for _, f := range s.Findings {
		require.NoError(b.t, suggesttest.Check(f.Fix), f.Code)
	}
	return s
}

// withCode returns the findings with a code.
func withCode(all []inspect.Finding, code inspect.Code) []inspect.Finding {
	return slices.DeleteFunc(slices.Clone(all), func(f inspect.Finding) bool { return f.Code != code })
}

// text formats findings, one per line.
func text(all []inspect.Finding) string {
	var b strings.Builder
	for _, f := range all {
		fmt.Fprintf(&b, "%s %s [%s] %s -> %s\n", f.Severity, f.Code, f.Subject, f.Message, f.Fix)
	}
	return b.String()
}

// keyOf returns a key that maps to partition 0.
func (b *bundle) keyOf(topic string) []byte {
	b.t.Helper()
	for i := range 100 {
		key := []byte(fmt.Sprint(i))
		if kgo.StickyKeyPartitioner(nil).ForTopic(topic).Partition(&kgo.Record{Topic: topic, Key: key}, 2) == 0 {
			return key
		}
	}
	b.t.Fatal("no key of partition 0")
	return nil
}

// emptyRegistry returns a registry without schemas.
func (b *bundle) emptyRegistry() string {
	b.t.Helper()
	r, err := kafkaserver.StartSchemaRegistry(kafkaserver.SchemaRegistryConfig{Path: filepath.Join(b.t.TempDir(), "registry.jsonl")})
	require.NoError(b.t, err)
	b.t.Cleanup(func() { _ = r.Close() })
	return r.URL()
}
