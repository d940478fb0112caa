package doctor_test

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/debezium/connector/connecttest"
	"github.com/ebbline/ebb/embedded/kafkaserver"
	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/ops/doctor"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/stream"
)

func TestMain(m *testing.M) { testkit.Main(m) }

// bundle is a healthy setup: a migrated database with a publication and slot, topics, schemas and a
// running connector.
type bundle struct {
	t       *testing.T
	pool    *pgxpool.Pool
	kafka   *stream.Stream
	connect *connecttest.Server
	cfg     doctor.Config
}

func setup(t *testing.T) *bundle {
	t.Helper()
	dsn := testkit.DB(t, sagastore.Migrate, testkit.OrderSource)
	b := &bundle{t: t, pool: testkit.Pool(t, dsn), kafka: stream.New(t, 2), connect: connecttest.Start(t)}
	slot := testkit.Name(t, "slot")
	env := testkit.Env(nil, b.kafka.Brokers...)
	env.DSN = dsn
	env.Slot = slot
	b.cfg = doctor.Config{
		Env: env, Topics: map[string]time.Duration{testkit.TopicOrder: 24 * time.Hour},
		Registry: schemas.ClientConfig{URLs: []string{b.kafka.Registry()}}, Connect: b.connect.URL, Connector: names.Default.Connector(),
	}
	for _, m := range schemas.OwnEvents().Messages() {
		b.cfg.Topics[names.Default.Topic(m.AggregateType)] = 24 * time.Hour
	}
	b.setupCDC()
	config, err := connector.Config{Slot: slot}.Render()
	require.NoError(t, err)
	client, err := connector.NewClient(b.connect.URL, http.DefaultClient)
	require.NoError(t, err)
	_, err = client.Put(t.Context(), names.Default.Connector(), config)
	require.NoError(t, err)
	return b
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

// runChecks runs all checks.
func (b *bundle) runChecks() []doctor.Finding {
	b.t.Helper()
	d := doctor.New(b.cfg)
	defer d.Close(context.Background())
	return doctor.Run(b.t.Context(), d.Groups())
}

// found returns the findings with the given ID.
func found(all []doctor.Finding, id string) (out []doctor.Finding) {
	for _, f := range all {
		if f.ID == id {
			out = append(out, f)
		}
	}
	return out
}

// text formats the findings that are not OK.
func text(all []doctor.Finding) string {
	var b strings.Builder
	for _, f := range all {
		if f.Level != doctor.OK {
			fmt.Fprintf(&b, "%+v\n", f)
		}
	}
	return b.String()
}

// deleteRecords deletes all records of the topic.
func (b *bundle) deleteRecords(topic string) {
	b.t.Helper()
	ends, err := b.kafka.Admin.ListEndOffsets(b.t.Context(), topic)
	require.NoError(b.t, err)
	_, err = b.kafka.Admin.DeleteRecords(b.t.Context(), ends.Offsets())
	require.NoError(b.t, err)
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
	r, err := kafkaserver.StartRegistry(kafkaserver.RegistryConfig{Path: filepath.Join(b.t.TempDir(), "registry.jsonl")})
	require.NoError(b.t, err)
	b.t.Cleanup(func() { _ = r.Close() })
	return r.URL()
}
