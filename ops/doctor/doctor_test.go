package doctor_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/ops/doctor"
	"github.com/ebbline/ebb/saga/service"
	"github.com/ebbline/ebb/test/testkit"
)

// expectedWarnings lists the findings expected on a healthy test server, where the slot has no
// consumer, the connector owns the stream, and other tests share the server.
var expectedWarnings = map[string]bool{
	"slot.inactive": true, "postgres.fsync": true, "postgres.max_slot_wal_keep_size": true, "slot.transaction": true, "slot.behind": true,
	"postgres.max_locks_per_transaction": true, "relay": true,
}

func TestRun_HealthySetup(t *testing.T) {
	t.Parallel()
	b := setup(t)
	all := b.runChecks()
	for _, f := range all {
		if f.Level == doctor.OK || expectedWarnings[f.ID] {
			continue
		}
		t.Errorf("%+v", f)
	}
	ids := map[string]bool{}
	for _, f := range all {
		ids[f.ID] = true
		require.NotEmpty(t, f.What, f.ID)
		if f.Level == doctor.Error || f.Level == doctor.Warn {
			require.NotEmpty(t, f.Fix, f.ID)
		}
	}
	for _, id := range []string{
		"publication", "role", "relay", "topics", "readers", "registry.schemas", "connect.plugin", "connector.config",
	} {
		require.True(t, ids[id], id)
	}
}

// Each check detects its problem when it is injected into an otherwise healthy, real setup.
func TestRun_DetectsProblems(t *testing.T) {
	t.Parallel()
	const order = testkit.TopicOrder
	const offset = `INSERT INTO ebb.offsets (consumer_group, topic, topic_id, partition, next_offset) VALUES ('billing', $1, $2, $3, $4)`
	topicID := func(b *bundle) [16]byte {
		list, err := b.kafka.Admin.ListTopics(b.t.Context(), order)
		require.NoError(b.t, err)
		return list[order].ID
	}
	type testCase struct {
		change      func(b *bundle)
		id          string
		level       doctor.Level
		wantMessage string
	}
	// Independent problems are tested together.
	scenarios := []map[string]testCase{
		{
			"asynchronous commit": {func(b *bundle) {
				b.exec("ALTER DATABASE " + pgx.Identifier{b.pool.Config().ConnConfig.Database}.Sanitize() + " SET synchronous_commit = off")
			}, "postgres.synchronous_commit", doctor.Error, "G12"},
			"unpublished outbox": {func(b *bundle) { b.exec("ALTER PUBLICATION ebb_outbox_pub DROP TABLE ebb.outbox") },
				"publication", doctor.Error, "ebb.outbox"},
			"publication includes updates": {func(b *bundle) { b.exec("ALTER PUBLICATION ebb_outbox_pub SET (publish = 'insert, update')") },
				"publication", doctor.Error, "only inserts"},
			"published table is not an outbox": {func(b *bundle) {
				b.exec("CREATE TABLE prices (id int PRIMARY KEY, price numeric)")
				b.exec("ALTER PUBLICATION ebb_outbox_pub ADD TABLE prices")
			}, "outbox.columns", doctor.Error, "prices is published, but aggregatetype is missing"},
			"events without a subscriber": {
				func(b *bundle) {
					_, err := b.kafka.Admin.CreateTopic(b.t.Context(), 2, 1, nil, "outbox.event.shop")
					require.NoError(b.t, err)
					b.kafka.Write(&kgo.Record{Topic: "outbox.event.shop", Headers: []kgo.RecordHeader{{Key: "eventType", Value: []byte("orders/create")}}})
				}, "readers.types", doctor.Warn, "topic outbox.event.shop has events of type orders/create"},
			"missing future partition": {func(b *bundle) {
				b.exec("DROP TABLE ebb.calls_" + time.Now().UTC().AddDate(0, 0, 3).Format("20060102"))
			}, "outbox.partitions", doctor.Warn, "ebb.calls"},
			"role lacks SELECT": {func(b *bundle) { b.cfg.CDCRole = "pg_monitor" }, "role.select", doctor.Error, "ebb.outbox"},
			"inactive slot":     {func(*bundle) {}, "slot.inactive", doctor.Warn, "has no reader"},
			"slot gap": {func(b *bundle) {
				b.exec("INSERT INTO ebb.gaps (source, cause, reason) VALUES ('', 'slot-lost', 'the slot was dropped')")
			}, "slot.gap", doctor.Error, "the slot was dropped"},
			"dead letter": {func(b *bundle) {
				b.exec("INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, "+
					"headers) VALUES ($1, 0, 1, 'header id is missing', '[]')", order)
			}, "records.dead", doctor.Warn, "1 dead letters from " + order + ": header id is missing"},
			"unknown event schema": {func(b *bundle) {
				b.exec(`INSERT INTO ebb.steps (saga_id, destination, direction, plan_position, spec_version, state, reason_code, reason)
					VALUES (gen_random_uuid(), 'billing', 'do', 0, 1, 'PARKED', 'unreadable_event', 'failed to decode event: schema id 7')`)
			}, "records.unread", doctor.Warn, "1 steps are parked at billing: failed to decode event: schema id 7"},
			"compacted topic":       {func(b *bundle) { b.alter(order, "cleanup.policy", "compact") }, "topics.compacted", doctor.Error, order},
			"low record size limit": {func(b *bundle) { b.alter(order, "max.message.bytes", "1000") }, "topics.size", doctor.Error, "1000 bytes"},
			"recreated topic":       {func(b *bundle) { b.exec(offset, order, [16]byte{1}, 0, 0) }, "readers.topics", doctor.Error, "was recreated"},
			"outdated Debezium":     {func(b *bundle) { b.connect.Version = "3.6.3.Final" }, "connect.plugin", doctor.Error, "loses rows"},
			"failed task": {func(b *bundle) {
				b.connect.Fail(b.cfg.Connector, "org.apache.kafka.ConnectException: x\nCaused by: java.io.Oops: broken")
			},
				"connector.state", doctor.Error, "Oops: broken"},
			"unsafe connector setting": {func(b *bundle) {
				b.connect.Configs[b.cfg.Connector]["errors.tolerance"] = "all"
			}, "connector.config", doctor.Error, "errors.tolerance"},
		},
		{
			"no publication": {func(b *bundle) { b.exec("DROP PUBLICATION ebb_outbox_pub") }, "publication", doctor.Error, "ebb_outbox_pub"},
			"missing role":   {func(b *bundle) { b.cfg.CDCRole = "nobody" }, "role.missing", doctor.Error, "nobody"},
			"no slot": {func(b *bundle) {
				b.exec("SELECT pg_drop_replication_slot($1)", b.cfg.Slot)
			}, "slot.missing", doctor.Error, "does not exist"},
			"missing topic": {func(b *bundle) { b.cfg.Topics["outbox.event.none"] = 0 },
				"topics.missing", doctor.Error, "outbox.event.none"},
			"truncated topic": {func(b *bundle) {
				b.exec(offset, order, topicID(b), 0, 5)
			}, "readers.beyond", doctor.Error, "ends at offset 0"},
			"unregistered schemas": {func(b *bundle) {
				b.cfg.Registry.URLs = []string{b.emptyRegistry()}
			}, "registry.schemas", doctor.Error, "missing"},
			"no Debezium":  {func(b *bundle) { b.connect.NoPlugin = true }, "connect.plugin", doctor.Error, "has no plugin"},
			"no connector": {func(b *bundle) { b.cfg.Connector = "other" }, "connector.state", doctor.Error, "other"},
		},
		{
			"role lacks REPLICATION": {func(b *bundle) { b.cfg.CDCRole = "ebb_cdc" }, "role.replication", doctor.Error, "ebb_cdc"},
			"wrong slot plugin": {func(b *bundle) {
				b.exec("SELECT pg_drop_replication_slot($1)", b.cfg.Slot)
				b.exec("SELECT pg_create_logical_replication_slot($1, 'test_decoding')", b.cfg.Slot)
			}, "slot.foreign", doctor.Error, "test_decoding"},
			"URL is not Kafka Connect": {func(b *bundle) {
				page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("<html>")) }))
				b.t.Cleanup(page.Close)
				b.cfg.Connect = page.URL
			}, "connect.reachable", doctor.Error, "not a Kafka Connect response"},
		},
		{
			"relay preflight fails": {func(b *bundle) {
				b.cfg.Connect = ""
				_, err := b.kafka.Admin.CreateTopic(b.t.Context(), 1, 1, nil, names.Default.RelayStateTopic())
				require.NoError(b.t, err)
				b.kafka.Write(&kgo.Record{Topic: names.Default.RelayStateTopic(), Key: []byte(b.cfg.Slot),
					Value: []byte(`{"slot":"s","systemId":"1","timeline":1,"database":"d","lsn":64424509440,"at":"2026-01-01T00:00:00Z"}`)})
			}, "relay", doctor.Error, "restored, failed over or replaced"},
			"unread records near expiry": {func(b *bundle) {
				b.exec(offset, order, topicID(b), 0, 0)
				b.alter(order, "retention.ms", "86400000")
				b.kafka.Write(&kgo.Record{Topic: order, Key: b.keyOf(order), Timestamp: time.Now().Add(-20 * time.Hour)},
					&kgo.Record{Topic: order, Key: b.keyOf(order)})
			}, "readers.lag", doctor.Error, "75% of the retention period"},
		},
		{
			"cancel after retention": {func(b *bundle) {
				b.exec("INSERT INTO ebb.cancel_markers VALUES ('booking', '77', 2, gen_random_uuid(), '', now() - interval '1 hour')")
			}, "records.cancel", doctor.Warn, "latest IDs: 77"},
			"short topic retention": {func(b *bundle) { b.alter(order, "retention.ms", "60000") }, "topics.retention", doctor.Warn, "1m0s"},
			"unread records deleted": {func(b *bundle) {
				b.exec(offset, order, topicID(b), 0, 0)
				b.kafka.Write(&kgo.Record{Topic: order, Key: []byte("1")}, &kgo.Record{Topic: order, Key: []byte("2")},
					&kgo.Record{Topic: order, Key: []byte("3")})
				b.deleteRecords(order)
			}, "readers.lost", doctor.Error, "were deleted before billing read them"},
			"registry unavailable":      {func(b *bundle) { b.kafka.Fail(503) }, "registry.reachable", doctor.Error, "503"},
			"Kafka Connect unreachable": {func(b *bundle) { b.cfg.Connect = "http://127.0.0.1:1" }, "connect.reachable", doctor.Error, "refused"},
		},
	}
	for i, scenario := range scenarios {
		t.Run(fmt.Sprint("scenario ", i+1), func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			for _, test := range scenario {
				test.change(b)
			}
			all := b.runChecks()
			for name, test := range scenario {
				hits := found(all, test.id)
				require.NotEmpty(t, hits, "%s\n%s", name, text(all))
				require.Contains(t, text(hits), test.wantMessage, name)
				for _, f := range hits {
					require.Equal(t, test.level, f.Level, "%s\n%s", name, text(hits))
					require.NotEmpty(t, f.Fix, name)
					require.NotEmpty(t, f.Where, name)
				}
			}
		})
	}
}

// An unreachable system yields a single error. Its checks are skipped, and the others still run.
func TestRun_ContinuesPastUnreachableSystem(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.cfg.Kafka.Brokers = []string{"127.0.0.1:1"}
	all := b.runChecks()
	require.Equal(t, doctor.Error, found(all, "kafka.reachable")[0].Level)
	require.Empty(t, found(all, "topics"))
	require.Equal(t, doctor.OK, found(all, "publication")[0].Level)
	require.Equal(t, doctor.OK, found(all, "registry.schemas")[0].Level)
}

// A check that lacks a privilege reports it, and the others still run.
func TestRun_ReportsMissingPrivilege(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.cfg.DSN += sep(b.cfg.DSN) + "options=-c%20role%3Debb_cdc"
	all := b.runChecks()
	require.Equal(t, doctor.Error, found(all, "slot.gap")[0].Level, text(all))
	require.Contains(t, found(all, "slot.gap")[0].What, "check failed")
	require.Equal(t, doctor.OK, found(all, "postgres.migrated")[0].Level)
	require.Equal(t, doctor.OK, found(all, "outbox.partitions")[0].Level, text(all))
}

func sep(dsn string) string {
	if strings.Contains(dsn, "?") {
		return "&"
	}
	return "?"
}

func TestRun_SuggestsMigrateForEmptyDatabase(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.exec("DROP SCHEMA ebb CASCADE")
	all := b.runChecks()
	require.Equal(t, "tables are missing: ebb.outbox", found(all, "postgres.migrated")[0].What)
	require.Equal(t, "ebb admin migrate", found(all, "postgres.migrated")[0].Fix)
	require.Equal(t, doctor.Skip, found(all, "slot.gap")[0].Level)
}

func TestPendingMigration_StopsServicesAndIsReported(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.exec("DELETE FROM public.ebb_saga_versions WHERE version_id > 1")
	require.ErrorContains(t, service.CheckDatabase(t.Context(), b.pool, []string{"ebb.outbox"}), "schema ebb is at version 1")
	require.ErrorContains(t, service.CheckSchema(t.Context(), b.pool.Config().ConnString()), "schema ebb is at version 1")
	require.Equal(t, "ebb admin migrate", found(b.runChecks(), "postgres.migrated")[0].Fix)
}

func TestCheckDatabase_MatchesDoctor(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.NoError(t, service.CheckDatabase(t.Context(), b.pool, []string{"ebb.outbox"}))
	require.ErrorContains(t, service.CheckDatabase(t.Context(), b.pool, []string{"ebb.outbox", "x.y"}), "x.y; run `ebb admin migrate`")
	b.exec("ALTER DATABASE " + pgx.Identifier{b.pool.Config().ConnConfig.Database}.Sanitize() + " SET synchronous_commit = off")
	b.pool.Reset()
	require.ErrorContains(t, service.CheckDatabase(t.Context(), b.pool, []string{"ebb.outbox"}), "synchronous_commit is off")
}
