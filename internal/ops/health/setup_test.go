package health_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/store/service"
	"github.com/ebbline/ebb/test/testkit"
)

const order = testkit.TopicOrder

// storeOffset stores the offset of the destination billing in partition 0.
func (b *bundle) storeOffset(topicID [16]byte, next int) {
	b.exec(`INSERT INTO ebb.destinations (name, version, hash, spec, aggregate, event_types, rules)
		VALUES ('billing', 1, '', '', 'order', '{OrderCreated}', '{}')`)
	b.exec("INSERT INTO ebb.offsets (consumer_group, topic, topic_id, partition, next_offset) VALUES ('ebb.billing', $1, $2, 0, $3)",
		order, topicID, next)
}

func (b *bundle) topicID() [16]byte {
	list, err := b.kafka.Admin.ListTopics(b.t.Context(), order)
	require.NoError(b.t, err)
	return list[order].ID
}

func (b *bundle) disableSynchronousCommit() {
	b.exec("ALTER DATABASE " + pgx.Identifier{b.pool.Config().ConnConfig.Database}.Sanitize() + " SET synchronous_commit = off")
}

func TestStatus_RunsEveryCheckOnHealthySetup(t *testing.T) {
	t.Parallel()
	s := setup(t).status()
	// No reader is attached, no destination is registered, and other tests share the server.
	expected := []inspect.Code{health.SlotInactive, health.SourceUnused, health.SlotBehind, health.SlotTransaction, health.DatabaseVacuum}
	require.Empty(t, text(slices.DeleteFunc(s.Findings, func(f inspect.Finding) bool { return slices.Contains(expected, f.Code) })))
	for _, name := range []string{"settings", "topic settings", "schemas", "connector"} {
		require.True(t, slices.ContainsFunc(s.Checks, func(c health.CheckState) bool { return c.Check == name && c.State == "ok" }), name)
	}
}

// Each check detects its problem when it is injected into an otherwise healthy, real setup.
func TestStatus_DetectsProblems(t *testing.T) {
	t.Parallel()
	type fault struct {
		inject func(b *bundle)
		want   string // a pattern for one line of text
	}
	// Independent problems are tested together.
	scenarios := [][]fault{
		{
			{(*bundle).disableSynchronousCommit, "error database.setting .*synchronous_commit is off"},
			{func(b *bundle) {
				b.exec("DELETE FROM ebb.streams WHERE source = ''") // otherwise the change is a gap
				b.exec("ALTER PUBLICATION ebb_outbox_pub SET (publish = 'insert, update')")
			}, "error publication.defect .*-> ebb admin migrate"},
			{func(b *bundle) {
				b.exec("DROP TABLE ebb.calls_" + time.Now().UTC().AddDate(0, 0, 3).Format("20060102"))
			}, "warning database.partitions .*ebb.calls"},
			{func(b *bundle) { b.cfg.CDCRole = "pg_monitor" }, "error role.privileges .*cannot read ebb.outbox"},
			{func(b *bundle) {
				b.exec("INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, headers) VALUES ($1, 0, 1, 'no ID', '[]')", order)
			}, "error dlq.open .*no ID -> ebb dlq retry --cause unprocessable --dry-run # .*`ebb dlq dismiss "},
			{func(b *bundle) { b.alter(order, "cleanup.policy", "compact") }, "error topic.setting .*is compacted"},
			{func(b *bundle) { b.alter(order, "max.message.bytes", "1000") }, "error topic.setting .*1000 bytes"},
			{func(b *bundle) { b.storeOffset([16]byte{1}, 0) }, "error topic.reset .*was recreated"},
			{func(b *bundle) { b.connect.Version = "3.6.3.Final" }, "error connect.plugin .*loses rows"},
			{func(b *bundle) {
				b.connect.Fail(b.connector, "org.apache.kafka.ConnectException: x\nCaused by: java.io.Oops: broken")
			}, "error connector.stopped .*Oops: broken -> ebb admin connector restart --source booking"},
			{func(b *bundle) { b.connect.Configs[b.connector]["errors.tolerance"] = "all" }, "error connector.options .*errors.tolerance"},
		},
		{
			{func(b *bundle) { b.exec("ALTER PUBLICATION ebb_outbox_pub DROP TABLE ebb.outbox") }, "error gap.unpublished .*ebb.outbox"},
			{func(b *bundle) { b.cfg.CDCRole = "nobody" }, "error role.privileges .*nobody does not exist"},
			{func(b *bundle) { b.exec("SELECT pg_drop_replication_slot($1)", b.cfg.Slot) }, "error gap.slot-lost .*does not exist"},
			{func(b *bundle) { b.storeOffset(b.topicID(), 5) }, "error topic.reset .*has lost records"},
			{func(b *bundle) { b.cfg.Registry.URLs = []string{b.emptyRegistry()} }, "error registry.schemas .*-> ebb admin migrate"},
			{func(b *bundle) { b.connect.NoPlugin = true }, "error connect.plugin .*has no plugin"},
			{func(b *bundle) { delete(b.connect.Configs, b.connector) }, "error connector.missing .*-> ebb apply"},
		},
		{
			{func(b *bundle) { b.cfg.CDCRole = "ebb_cdc" }, "error role.privileges .*lacks the replication privilege"},
			{func(b *bundle) {
				page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("<html>")) }))
				b.t.Cleanup(page.Close)
				b.connectTo(page.URL)
			}, "error connect.unreachable .*not a Kafka Connect response"},
			{func(*bundle) {}, `error slot.inactive \[outbox\] .*-> ebb run relay`}, // Kafka Connect does not explain it
			{func(b *bundle) {
				b.storeOffset(b.topicID(), 0)
				b.alter(order, "retention.ms", "43200000")
				b.kafka.Write(&kgo.Record{Topic: order, Key: b.keyOf(order), Timestamp: time.Now().Add(-10 * time.Hour)},
					&kgo.Record{Topic: order, Key: b.keyOf(order)})
			}, "error topic.expiring .*unread by ebb.billing"},
			{func(*bundle) {}, "warning topic.setting .*retains records for 12h0m0s"},
			{func(b *bundle) {
				b.exec(`INSERT INTO ebb.dead_letters (cancel_source, key, topic, partition, record_offset, reason, headers)
					VALUES ('booking', '77', 'bookings', 0, 0, '', '[]')`)
			}, "error cancel.unmatched .*Canceled: booking/77 .*-> ebb dlq show .*`ebb dlq dismiss "},
			{func(b *bundle) {
				b.exec(`INSERT INTO ebb.held_events (aggregate_type, aggregate_id, event_id, digest, published_id, type, reason, encrypted,
					topic, topic_id, partition, record_offset)
					VALUES ('order', '7', gen_random_uuid(), '', '', '', '', false, '', gen_random_uuid(), 0, 0)`)
			}, "error events.held .*including 7 -> ebb dlq list --cause"},
			{func(b *bundle) { b.kafka.Fail(503) }, "error registry.unreachable .*503"},
		},
	}
	for i, scenario := range scenarios {
		t.Run(fmt.Sprint("scenario ", i+1), func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			for _, f := range scenario {
				f.inject(b)
			}
			findings := b.status().Findings
			for _, f := range scenario {
				require.Regexp(t, "(?m)^"+f.want, text(findings))
			}
			for _, f := range findings {
				require.NotEmpty(t, f.Fix.String(), f.Message)
			}
			requireSameMetrics(t, b, findings)
		})
	}
}

// requireSameMetrics requires that the monitor exports each error.
func requireSameMetrics(t *testing.T, b *bundle, findings []inspect.Finding) {
	t.Helper()
	ops := lifecycle.NewOps()
	watcher := health.NewWatcher(b.cfg, func(json.RawMessage) {})
	ops.Metrics.MustRegister(watcher)
	_, err := watcher.RunOnce(t.Context())
	require.NoError(t, err)
	metrics := scrape(t, ops)
	for _, f := range findings {
		if f.Severity == inspect.Error && f.Subject != "service monitor" {
			require.Contains(t, metrics, fmt.Sprintf(`ebb_findings{code=%q,severity="error",subject=%q}`, f.Code, f.Subject))
		}
	}
}

func TestStatus_SQLFixesSolveTheirProblems(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.disableSynchronousCommit()
	b.exec("DROP TABLE ebb.calls_" + time.Now().UTC().AddDate(0, 0, 3).Format("20060102"))
	withSQL := func() []inspect.Finding {
		return slices.DeleteFunc(b.status().Findings, func(f inspect.Finding) bool { return f.Fix.SQL == "" })
	}
	found := withSQL()
	require.Len(t, found, 2, text(found))
	for _, f := range found {
		for statement := range strings.Lines(f.Fix.SQL) {
			b.exec(statement)
		}
	}
	b.pool.Reset()
	require.Empty(t, text(withSQL()))
}

func TestStatus_CachesSlowChecksUnlessTheyFail(t *testing.T) {
	t.Parallel()
	b := setup(t)
	checker := health.NewChecker(b.cfg)
	read := func() health.Status {
		s, err := checker.Status(t.Context())
		require.NoError(t, err)
		return s
	}
	b.alter(order, "cleanup.policy", "compact")
	require.NotEmpty(t, withCode(read().Findings, health.TopicSetting))
	b.alter(order, "cleanup.policy", "delete")
	fixed := read()
	require.Empty(t, withCode(fixed.Findings, health.TopicSetting))

	later := read()
	i := slices.IndexFunc(later.Checks, func(c health.CheckState) bool { return c.Check == "topic settings" })
	require.Equal(t, fixed.CheckedAt, later.Checks[i].CheckedAt)
}

func TestStatus_ReportsUnusableDatabaseAlone(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.exec("DELETE FROM public.ebb_migrations WHERE version > 1")
	require.ErrorContains(t, service.CheckDatabase(t.Context(), b.pool, []string{"ebb.outbox"}), "schema ebb is at version 1")
	require.ErrorContains(t, service.CheckSchema(t.Context(), b.pool.Config().ConnString()), "schema ebb is at version 1")
	require.Regexp(t, "^error database.unmigrated .*version 1.* -> ebb admin migrate\n$", text(b.status().Findings))

	b.exec("DROP SCHEMA ebb CASCADE")
	require.Regexp(t, "^error database.unmigrated .*tables are missing -> ebb admin migrate\n$", text(b.status().Findings))

	b.pool.Close()
	require.Regexp(t, "^error database.unreachable [^\n]*\n$", text(b.status().Findings))
}

func TestCheckDatabase_RejectsWhatStatusReports(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.NoError(t, service.CheckDatabase(t.Context(), b.pool, []string{"ebb.outbox"}))
	require.ErrorContains(t, service.CheckDatabase(t.Context(), b.pool, []string{"ebb.outbox", "x.y"}), "x.y; run `ebb admin migrate`")
	b.disableSynchronousCommit()
	b.pool.Reset()
	require.ErrorContains(t, service.CheckDatabase(t.Context(), b.pool, []string{"ebb.outbox"}), "synchronous_commit is off")
}
