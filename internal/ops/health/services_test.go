package health_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest/suggesttest"
	"github.com/ebbline/ebb/test/testkit"
)

// healthFixture provides a broker and a database with a billing destination. No services are
// running.
type healthFixture struct {
	*testing.T
	health.Config
	dsn     string
	brokers []string
	monitor *health.Watcher
}

func newHealthFixture(t *testing.T) *healthFixture {
	t.Helper()
	f := &healthFixture{T: t, dsn: testkit.DB(t, sagastore.Migrate, testkit.OrderSource)}
	f.brokers = testkit.KafkaCluster(t, map[string]int32{
		testkit.TopicOrder: 2, testkit.TopicCompensation: 1, testkit.TopicSaga: 1, testkit.TopicStep: 1, testkit.TopicJournal: 1,
	}).ListenAddrs()
	f.Env = testkit.Env(testkit.Pool(t, f.dsn), f.brokers...)
	f.KafkaClient = f.client()
	f.Slot = "none"
	f.Store = openStore(t, f.Pool)
	f.monitor = health.NewWatcher(f.Config, func(json.RawMessage) {})
	f.exec(`INSERT INTO ebb.destinations (name, version, hash, spec, aggregate, event_types, rules)
		VALUES ('billing', 1, '', '', 'order', '{OrderCreated}', '{}')`)
	return f
}

func (f *healthFixture) client(opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(f.brokers...), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	require.NoError(f, err)
	f.Cleanup(client.Close)
	return client
}

func (f *healthFixture) exec(sql string, args ...any) {
	f.Helper()
	_, err := f.Pool.Exec(f.Context(), sql, args...)
	require.NoError(f, err)
}

func (f *healthFixture) status() health.Status {
	f.Helper()
	s, err := health.NewChecker(f.Config).Status(f.Context())
	require.NoError(f, err)
	for _, finding := range s.Findings {
		require.NoError(f, suggesttest.Check(finding.Fix), finding.Code)
	}
	return s
}

// problems returns the messages of the findings with the given codes, one per line.
func (f *healthFixture) problems(codes ...inspect.Code) (text string) {
	f.Helper()
	for _, finding := range f.status().Findings {
		if slices.Contains(codes, finding.Code) {
			text += finding.Message + "\n"
		}
	}
	return text
}

// pretendRunning sends the heartbeats of services that do no work.
func (f *healthFixture) pretendRunning(services ...string) {
	for _, service := range services {
		f.startService(service, "none")
	}
	testkit.Eventually(f, func() (bool, string) {
		instances, err := heartbeat.Instances(f.Context(), f.Pool)
		return len(instances) >= len(services), fmt.Sprint(instances, err)
	})
}

func TestServices_RevokedGrantNamesRoleAndRemedy(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	denied := &pgconn.PgError{Severity: "ERROR", Code: "42501", Message: "permission denied for table steps"}
	f.startAndAwait(heartbeat.Compensator, "loops: "+fmt.Errorf("claim steps: %w", denied).Error())
	var role string
	require.NoError(t, f.Pool.QueryRow(t.Context(), "SELECT session_user").Scan(&role))

	finding := f.requireFinding(health.ServiceUnready)
	require.Equal(t, "Permission missing. The role "+role+" lacks access to Ebb's database.", finding.Headline.String())
	require.Equal(t, "ebb admin migrate", finding.Fix.Command())
}

func (f *healthFixture) sampleLag() {
	f.Helper()
	_, err := f.monitor.RunOnce(f.Context())
	require.NoError(f, err)
}

func (f *healthFixture) awaitServiceProblems(substring string, n int) {
	f.Helper()
	testkit.Eventually(f, func() (bool, string) {
		text := f.problems(health.ServiceDead, health.ServiceUnready)
		return strings.Count(text, substring) == n, text
	})
}

// startService runs a reporter as a database role. stop exits with the given error.
func (f *healthFixture) startService(name, role string, failures ...string) (stop func(error)) {
	separator := "?"
	if strings.Contains(f.dsn, "?") {
		separator = "&"
	}
	env := testkit.Env(nil)
	env.DSN = f.dsn + separator + "role=" + role
	env.Logger = slog.New(slog.NewTextHandler(f.Output(), nil))
	reporter := &heartbeat.Reporter{Env: env, Service: name, Failures: func() []string { return failures }}
	exit := make(chan error, 2)
	var g lifecycle.Group
	g.Add("health", reporter.Run)
	g.Add("work", func(context.Context) error { return <-exit })
	var running sync.WaitGroup
	running.Go(func() { _ = g.Run(f.Context()) })
	stop = func(err error) {
		exit <- err
		running.Wait()
	}
	f.Cleanup(func() { stop(nil) })
	return stop
}

func (f *healthFixture) produce(topic string, partition int32) {
	require.NoError(f, f.KafkaClient.ProduceSync(f.Context(), &kgo.Record{Topic: topic, Partition: partition}).FirstErr())
}

// storeOffset sets billing's offset, as if it had last read a day ago.
func (f *healthFixture) storeOffset(partition, next int) {
	topics, err := kadm.NewClient(f.KafkaClient).ListTopics(f.Context(), testkit.TopicOrder)
	require.NoError(f, err)
	f.exec(`INSERT INTO ebb.offsets (consumer_group, topic, topic_id, partition, next_offset, updated_at)
		VALUES ('ebb.billing', $1, $2, $3, $4, now() - interval '1 day')
			ON CONFLICT (consumer_group, topic, partition) DO UPDATE SET next_offset = $4`,
		testkit.TopicOrder, [16]byte(topics[testkit.TopicOrder].ID), partition, next)
}

// elapse simulates the stall timeout passing between two samples.
func (f *healthFixture) elapse() {
	f.sampleLag()
	f.exec("UPDATE ebb.consumer_lag SET since = since - $1::interval", health.StallTimeout)
	f.sampleLag()
}

func TestStatus_ReportsReadinessUnderEveryDatabaseRole(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	for service, role := range map[string]string{"consumer": "ebb_pipeline", "relay": "ebb_cdc"} {
		stop := f.startService(service, role, "check: bad\x00\xff\nbytes")
		f.awaitServiceProblems("is not ready: check: bad?? bytes", 1)
		stop(nil)
		require.Empty(t, f.problems(health.ServiceDead, health.ServiceUnready), "a clean shutdown is not a failure")
	}
	require.Regexp(t, "^no consumer is running for billing\nno compensator is running\nno monitor is running",
		f.problems(health.ServiceMissing))
}

func TestStatus_ReportsDeadInstancesUntilReplacedOrPruned(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	f.startService("monitor", "ebb_pipeline")(errors.New("disk full"))
	require.Regexp(t, "ebb run monitor .* exited at .*: work: disk full", f.problems(health.ServiceDead, health.ServiceUnready))

	f.exec(`INSERT INTO ebb.services (id, service, host, pid, seen_at)
		VALUES ('a', 'consumer', 'a', 1, now() - interval '1 min'), ('b', 'consumer', 'b', 1, now() + interval '1 hour')`)
	f.awaitServiceProblems("has died", 2) // b died before the clock was set back
	f.startService("consumer", "ebb_pipeline")
	f.awaitServiceProblems("has died", 1)
	require.Contains(t, f.problems(health.ServiceDead, health.ServiceUnready), "ebb run monitor")

	require.NoError(t, heartbeat.Prune(t.Context(), f.Pool))
	require.Empty(t, f.problems(health.ServiceDead, health.ServiceUnready))
	require.NotContains(t, f.problems(health.ServiceMissing), "no consumer")
}

func TestStatus_ReportsStalledPartitions(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	f.pretendRunning(heartbeat.All)
	f.storeOffset(0, 0)
	f.elapse()
	f.produce(testkit.TopicOrder, 0)
	f.produce(testkit.TopicOrder, 0)
	f.sampleLag()
	require.Empty(t, f.problems(health.ConsumerStalled), "new records after an idle day")

	f.elapse()
	require.Regexp(t, `ebb.billing .*: 2 unread, starting at outbox.event.order partition 0 offset 0\n.*ebb.compensator`,
		f.problems(health.ConsumerStalled))
	f.storeOffset(0, 1)
	require.NotContains(t, f.problems(health.ConsumerStalled), "billing", "it lags but makes progress")

	f.produce(testkit.TopicOrder, 1)
	f.elapse()
	f.storeOffset(0, 2)
	require.Regexp(t, `ebb.billing .*partition 1 offset 0`, f.problems(health.ConsumerStalled), "a partition that was never read")
	f.exec(`INSERT INTO ebb.destinations (name, version, hash, spec, aggregate, event_types, rules, removed)
		VALUES ('billing', 2, '', '', 'order', '{OrderCreated}', '{}', true)`)
	require.Contains(t, f.problems(health.ConsumerStalled), "billing", "the record was published before the removal")
	f.storeOffset(1, 1)
	require.NotContains(t, f.problems(health.ConsumerStalled), "billing")
}

func TestStatus_IgnoresTransactionMarkers(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	f.pretendRunning(heartbeat.All)
	client := f.client(kgo.TransactionalID("connector"))
	require.NoError(t, client.BeginTransaction())
	require.NoError(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: testkit.TopicOrder}).FirstErr())
	require.NoError(t, client.EndTransaction(t.Context(), kgo.TryCommit))
	f.storeOffset(0, 1)
	f.elapse()
	require.Regexp(t, `^consumer group ebb.compensator.order .*: 2 unread.*\n$`, f.problems(health.ConsumerStalled))
}

func TestStatus_ReportsReaderAtTheLimitAsDeadLettersOnly(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	f.pretendRunning(heartbeat.All)
	f.produce(testkit.TopicOrder, 0)
	f.elapse()
	f.exec(`INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, headers, code, source, event_type)
		SELECT 'earlier', 0, n, '', '[]', 'unmentioned', 'order', 'Noise' FROM generate_series(1, $1) AS n`, sagastore.MaxUnmentioned)
	require.Regexp(t, `^consumer group ebb.billing .*\n$`, f.problems(health.ConsumerStalled))
	require.Contains(t, f.problems(inspect.DeadLettersOpen), "later ones wait in Kafka")
	f.exec("DELETE FROM ebb.dead_letters WHERE record_offset = 1")
	require.Contains(t, f.problems(health.ConsumerStalled), "ebb.compensator.order")
}

func TestStatus_IgnoresBackpressureWhileCallsSucceed(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	f.pretendRunning(heartbeat.All)
	f.produce(testkit.TopicOrder, 0)
	f.elapse()
	f.exec(`INSERT INTO ebb.calls (saga_id, destination, direction, epoch, attempt, worker,
		sent, settled, fenced, outcome, started_at, duration_us)
		VALUES (ebb.uuid7(), 'billing', 'do', 1, 1, 'w', true, true, false, 'SUCCEEDED', now(), 1)`)
	require.Contains(t, f.problems(health.ConsumerStalled), "billing", "calls for other partitions do not excuse a stall")
	f.exec(`INSERT INTO ebb.steps (saga_id, destination, direction, plan_position, spec_version, state, next_attempt_at)
		SELECT gen_random_uuid(), 'billing', 'do', 0, 1, 'READY', now() FROM generate_series(1, 10001)`)
	require.NotContains(t, f.problems(health.ConsumerStalled), "billing")
	f.exec("TRUNCATE ebb.calls")
	require.Contains(t, f.problems(health.ConsumerStalled), "billing")
}

func TestStatus_ReportsEachGapUntilClosed(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	from := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	require.NoError(t, cdc.RecordGap(t.Context(), f.Pool, cdc.Gap{
		Source: "order", Cause: cdc.RowsMissing, Reason: "2 rows have no record", From: from, To: from.Add(time.Hour),
		Aggregates: []string{"7", "8"},
	}))
	found := withCode(f.status().Findings, "gap.rows-missing")
	require.Equal(t, "error gap.rows-missing [source order] source order: 2 rows have no record; events written between "+
		"2026-01-02 03:04:05Z and 2026-01-02 04:04:05Z may not have been delivered, including those of 7, 8 -> ebb recover --source order\n",
		text(found))

	require.NoError(t, cdc.CloseGapsOf(t.Context(), f.Pool, "order", cdc.Accepted))
	require.Empty(t, f.problems("gap.rows-missing"))
}

func TestStatus_ReportsRejectedDatabaseWithoutItsSymptoms(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	f.storeOffset(0, 5)
	f.startService("relay", "none", "relay: not streaming", "database identity: restored")
	f.awaitServiceProblems("is not ready", 1)
	require.Contains(t, f.problems(health.TopicReset), "topic outbox.event.order was recreated or has lost records")

	f.Identity = func(context.Context) error {
		return &dbidentity.RejectedError{Code: dbidentity.RolledBack, What: "it was restored"}
	}
	first := f.status().Findings[0]
	require.Equal(t, health.DatabaseRejected, first.Code)
	require.Equal(t, []string{"recover", "--dry-run"}, first.Fix.Args, "it may be a copy")
	require.Equal(t, []string{"recover"}, first.Fix.Choice.Answers[0].Args)
	require.Empty(t, f.problems(health.TopicReset, health.ServiceUnready, health.ServiceMissing, health.RelayStopped))
}

func TestStatus_ReportsIncompleteChecks(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	f.Identity = func(context.Context) error { return errors.New("access denied") }
	require.Contains(t, f.problems(health.CheckFailed), "access denied")
	f.KafkaClient = nil
	require.Contains(t, f.problems(health.CheckFailed), "Kafka was not checked")

	frozen, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer frozen.Close()
	f.brokers = []string{frozen.Addr().String()}
	f.KafkaClient = f.client()
	require.Contains(t, f.problems(health.KafkaUnreachable), "events are not reaching")
	require.Empty(t, f.problems(health.CheckFailed), "the other checks of Kafka fail for the same reason")
}

func TestStatus_FollowsRename(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	f.pretendRunning(heartbeat.Consumer("other"))
	f.produce(testkit.TopicOrder, 0)
	f.produce(testkit.TopicOrder, 0)
	f.exec(`INSERT INTO ebb.destinations (name, version, hash, spec, aggregate, event_types, rules, removed, former_names, watermark)
		VALUES ('billing', 2, '', '', 'order', '{OrderCreated}', '{}', true, '{}', $1),
			('payments', 1, '', '', 'order', '{OrderCreated}', '{}', false, '{billing}', $1)`, `{"ends": {"0": 1}}`)
	f.storeOffset(0, 0)
	f.elapse()
	require.Regexp(t, `ebb.billing .*: 1 unread`, f.problems(health.ConsumerStalled))
	f.storeOffset(0, 1)
	f.elapse()
	require.NotContains(t, f.problems(health.ConsumerStalled), "billing", "the second record belongs to the new name")

	require.Contains(t, f.problems(health.ServiceMissing), "payments")
	f.exec("INSERT INTO ebb.services (id, service, host, pid, seen_at) VALUES ('a', $1, 'a', 1, now())", heartbeat.Consumer("billing"))
	require.NotContains(t, f.problems(health.ServiceMissing), "payments")
}

func TestStatus_ReportsMissingJournalTopic(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	_, err := kadm.NewClient(f.client()).DeleteTopic(t.Context(), testkit.TopicJournal)
	require.NoError(t, err)
	require.Contains(t, f.problems(health.TopicMissing), testkit.TopicJournal+" is missing")
}

func TestStatus_NamesWhySlotHasNoReader(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	f.Slot = testkit.Name(t, "slot")
	conn, err := f.Pool.Acquire(t.Context())
	require.NoError(t, err)
	_, err = cdc.Setup(t.Context(), conn.Conn(), cdc.Config{Slot: f.Slot})
	conn.Release()
	require.NoError(t, err)
	require.Contains(t, f.problems(health.SlotInactive), "has no reader")

	f.startService("relay", "ebb_cdc", "relay: a row is too large")
	testkit.Eventually(t, func() (bool, string) {
		text := f.problems(health.RelayStopped, health.SlotInactive, health.ServiceUnready)
		return text == "ebb run relay reports: a row is too large\n", text
	})
}

func TestStatus_AdvisesNoRelayWhileOneProcessStarts(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	f.Slot = testkit.Name(t, "slot")
	conn, err := f.Pool.Acquire(t.Context())
	require.NoError(t, err)
	_, err = cdc.Setup(t.Context(), conn.Conn(), cdc.Config{Slot: f.Slot})
	conn.Release()
	require.NoError(t, err)

	f.startAndAwait(heartbeat.All, "database identity: the coordinator is not available")
	advice := f.requireFinding(health.SlotInactive).Fix.String()
	require.Contains(t, advice, "wait while")
	require.NotContains(t, advice, "ebb run relay")
}

func TestStatus_ReportsOneInstanceOfCrashLoop(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	for range 5 {
		f.startService("monitor", "ebb_pipeline")(errors.New("disk full"))
		testkit.Eventually(t, func() (bool, string) {
			instances, err := heartbeat.Instances(t.Context(), f.Pool)
			require.NoError(t, err)
			require.Len(t, instances, 1)
			return !instances[0].Connected, "the session is still open"
		})
	}
}
