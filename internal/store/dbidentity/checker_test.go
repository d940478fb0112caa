package dbidentity_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/groupconsumer"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

const eventTopic = "outbox.event.step"

type bundle struct {
	t    *testing.T
	cfg  dbidentity.Config
	pool *pgxpool.Pool
}

func setup(t *testing.T) *bundle {
	t.Helper()
	dsn := testkit.DB(t, sagastore.Migrate, testkit.OrderSource)
	env := testkit.Env(testkit.Pool(t, dsn), testkit.Kafka(t, map[string]int32{eventTopic: 2})...)
	return &bundle{t: t, pool: env.Pool, cfg: dbidentity.Config{Env: env}}
}

func (b *bundle) guard(change ...func(*dbidentity.Config)) *dbidentity.Checker {
	b.t.Helper()
	cfg := b.cfg
	for _, f := range change {
		f(&cfg)
	}
	g, err := dbidentity.New(cfg)
	require.NoError(b.t, err)
	b.t.Cleanup(g.Close)
	return g
}

// rejected asserts that a new service would reject the database with the given code.
func (b *bundle) rejected(code dbidentity.Code) {
	b.t.Helper()
	rejectedWith(b.t, b.guard().Verify(b.t.Context()), code)
}

func rejectedWith(t *testing.T, err error, code dbidentity.Code) {
	t.Helper()
	var rejected *dbidentity.RejectedError
	require.ErrorAs(t, err, &rejected)
	require.Equal(t, code, rejected.Code)
}

func (b *bundle) exec(sql string, args ...any) {
	b.t.Helper()
	_, err := b.pool.Exec(b.t.Context(), sql, args...)
	require.NoError(b.t, err)
}

func (b *bundle) produce(topic string, value []byte, id uuid.UUID) {
	b.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.cfg.Kafka.Brokers...))
	require.NoError(b.t, err)
	defer client.Close()
	key := "database/other"
	if topic == eventTopic {
		key = "1"
	}
	r := &kgo.Record{Topic: topic, Key: []byte(key), Value: value, Headers: []kgo.RecordHeader{{Key: "id", Value: []byte(id.String())}}}
	require.NoError(b.t, client.ProduceSync(b.t.Context(), r).FirstErr())
}

// commit commits an offset with the given metadata for the compensator's group.
func (b *bundle) commit(offset int64, metadata string) {
	b.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.cfg.Kafka.Brokers...))
	require.NoError(b.t, err)
	defer client.Close()
	o := kadm.Offsets{}
	o.Add(kadm.Offset{Topic: eventTopic, Partition: 1, At: offset, LeaderEpoch: -1, Metadata: metadata})
	require.NoError(b.t, kadm.NewClient(client).CommitAllOffsets(b.t.Context(), "ebb.compensator", o))
}

// topicID returns the ID of eventTopic.
func (b *bundle) topicID() [16]byte {
	b.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.cfg.Kafka.Brokers...))
	require.NoError(b.t, err)
	defer client.Close()
	topics, err := kadm.NewClient(client).ListTopics(b.t.Context(), eventTopic)
	require.NoError(b.t, err)
	return topics[eventTopic].ID
}

// The first service claims the database, and later ones leave its identity unchanged.
func TestG12_FirstServiceClaimsDatabase(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.NoError(t, b.guard(func(c *dbidentity.Config) { c.ReadOnly = true }).Verify(t.Context()), "no service has used the database")
	require.NoError(t, b.guard().Verify(t.Context()))
	require.NoError(t, b.guard().Verify(t.Context()))
	id, err := dbidentity.ReadIdentity(t.Context(), b.pool)
	require.NoError(t, err)
	require.Equal(t, 1, id.Number)
	require.True(t, id.Done)
}

// onRead is called for each Kafka response, before the client processes it.
type onRead func()

func (f onRead) OnBrokerRead(kgo.BrokerMetadata, int16, int, time.Duration, time.Duration, error) {
	f()
}

// Services may start concurrently on a new database. One claims it in the middle of another's
// check, which is tested after each Kafka response in turn.
func TestG12_ConcurrentClaims(t *testing.T) {
	t.Parallel()
	for last, moment := false, 1; !last; moment++ {
		b := setup(t)
		other := b.guard()
		var answers atomic.Int32
		claim := onRead(func() {
			if int(answers.Add(1)) == moment {
				assert.NoError(t, other.Verify(t.Context()))
			}
		})
		checking := b.guard(func(c *dbidentity.Config) { c.Kafka.Options = []kgo.Opt{kgo.WithHooks(claim)} })
		require.NoError(t, checking.Verify(t.Context()), "claimed after response %d", moment)
		last = answers.Swap(1000) < int32(moment) // ignore later responses
	}
}

// Each case is a way in which the database can fail to match Kafka.
func TestG12_RejectsMismatchedDatabase(t *testing.T) {
	t.Parallel()
	for code, change := range map[dbidentity.Code]func(b *bundle){
		dbidentity.ServerChanged: func(b *bundle) { b.exec("UPDATE ebb.database_identities SET timeline = timeline + 1") },
		dbidentity.RolledBack:    func(b *bundle) { b.commit(7, groupconsumer.Metadata(b.topicID())) },
		dbidentity.Superseded: func(b *bundle) {
			id, err := dbidentity.ReadIdentity(b.t.Context(), b.pool)
			require.NoError(b.t, err)
			later := fmt.Appendf(nil, `{"number":2,"token":%q,"installation":%q}`, uuid.New(), id.Installation)
			b.produce(names.Default.IdentityTopic(), later, uuid.New())
		},
		dbidentity.OtherKafka:    func(b *bundle) { b.exec("UPDATE ebb.database_identities SET kafka = gen_random_uuid()") },
		dbidentity.OtherDatabase: func(b *bundle) { b.exec("DELETE FROM ebb.database_identities") },
		dbidentity.Unfinished:    func(b *bundle) { b.exec("UPDATE ebb.database_identities SET finished_at = NULL") },
	} {
		t.Run(string(code), func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			require.NoError(t, b.guard().Verify(t.Context()))
			change(b)
			b.rejected(code)
		})
	}
}

// None of these indicates a different database: a record from another producer, an offset set by
// another tool, an offset from an earlier topic, or an offset that the database has stored.
func TestChecker_IgnoresForeignRecordsAndOffsets(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.NoError(t, b.guard().Verify(t.Context()))
	b.produce(eventTopic, []byte("x"), uuid.Must(uuid.NewV7()))
	b.commit(7, "")
	require.NoError(t, b.guard().Verify(t.Context()))
	b.commit(7, groupconsumer.Metadata([16]byte{1}))
	require.NoError(t, b.guard().Verify(t.Context()))
	b.commit(7, groupconsumer.Metadata(b.topicID()))
	b.rejected(dbidentity.RolledBack)
	b.exec("INSERT INTO ebb.offsets (consumer_group, topic, topic_id, partition, next_offset) VALUES ('ebb.compensator', $1, $2, 1, 7)",
		eventTopic, pgtype.UUID{Bytes: b.topicID(), Valid: true})
	require.NoError(t, b.guard().Verify(t.Context()))
}

// Once started, the guard rejects pool connections until a check has admitted the server.
func TestG12_PoolIsFenced(t *testing.T) {
	t.Parallel()
	b := setup(t)
	g := b.guard()
	cfg, err := pgxpool.ParseConfig(b.cfg.DSN)
	require.NoError(t, err)
	g.GuardPool(cfg)
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	require.NoError(t, pool.Ping(t.Context()), "the pool is unguarded before Start")

	b.exec("INSERT INTO ebb.database_identities (number, token, system_id, timeline, kafka, " +
		"finished_at) VALUES (1, gen_random_uuid(), '17', 1, gen_random_uuid(), now())")
	rejectedWith(t, g.Start(t.Context()), dbidentity.ServerChanged)
	pool.Reset()
	err = pool.Ping(t.Context())
	require.ErrorIs(t, err, dbidentity.ErrNotVerified)
	require.True(t, sagastore.Retryable(err), "the error must not be blamed on the data")
	require.Error(t, g.Verified())
}

// Start does not report an inconclusive check, so a refused connection has to.
func TestGuardPool_NamesCauseOfFailedCheck(t *testing.T) {
	t.Parallel()
	b := setup(t)
	g := b.guard()
	cfg, err := pgxpool.ParseConfig(b.cfg.DSN)
	require.NoError(t, err)
	g.GuardPool(cfg)
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(pool.Close)

	b.exec("ALTER TABLE ebb.database_identities RENAME COLUMN addresses TO hosts")
	require.NoError(t, g.Start(t.Context()))
	err = pool.Ping(t.Context())
	require.ErrorIs(t, err, dbidentity.ErrNotVerified)
	require.ErrorContains(t, err, `column "addresses" does not exist`)
	require.True(t, sagastore.Retryable(err), "the cause must not be blamed on the caller's statement")
}

// A recovery makes running services stop and waits for them, and new services wait for the recovery.
func TestG12_RecoveryExcludesServices(t *testing.T) {
	t.Parallel()
	b := setup(t)
	role := b.guard()
	require.NoError(t, role.Verify(t.Context()))
	r, err := dbidentity.OpenRecovery(t.Context(), b.cfg)
	require.NoError(t, err)
	t.Cleanup(r.Close)
	locked := make(chan error, 1)
	go func() { locked <- r.Lock(t.Context()) }()
	var waiting *dbidentity.Checker
	testkit.Eventually(t, func() (bool, string) {
		if waiting != nil {
			waiting.Close() // it acquired the lock before the recovery
		}
		waiting = b.guard()
		err := waiting.Verify(t.Context())
		return err != nil && strings.Contains(err.Error(), "a recovery is running"), fmt.Sprint(err)
	})
	rejectedWith(t, role.Verify(t.Context()), dbidentity.Unfinished)
	require.Empty(t, locked, "the first service is still running")
	role.Close()
	require.NoError(t, testkit.Receive(t, locked, "the lock"))

	b.commit(7, groupconsumer.Metadata(b.topicID()))
	state, err := r.Inspect(t.Context())
	require.NoError(t, err)
	require.Equal(t, dbidentity.RolledBack, state.Rejected.Code)
	id, err := r.Begin(t.Context(), state, dbidentity.Plan{From: time.Now()})
	require.NoError(t, err)
	require.Equal(t, 2, id.Number)
	again, err := r.Inspect(t.Context())
	require.NoError(t, err)
	require.Equal(t, dbidentity.Unfinished, again.Rejected.Code)
	same, err := r.Begin(t.Context(), again, dbidentity.Plan{From: time.Now()})
	require.NoError(t, err)
	require.Equal(t, id.Token, same.Token, "an unfinished recovery is resumed")
	b.commit(0, "")
	require.NoError(t, r.Finish(t.Context(), *id, nil))
	r.Close()
	require.NoError(t, waiting.Verify(t.Context()))
}

// A running service stops if the database is recovered, because its in-memory state belongs to the
// old history.
func TestG12_ServiceStopsAfterRecovery(t *testing.T) {
	t.Parallel()
	b := setup(t)
	role := b.guard(func(c *dbidentity.Config) { c.Interval = 20 * time.Millisecond })
	require.NoError(t, role.Start(t.Context()))
	ran := make(chan error, 1)
	go func() { ran <- role.Run(t.Context()) }()
	// A lost connection is no reason to stop. Each one is replaced by another periodic check.
	for range 3 {
		testkit.Eventually(t, func() (bool, string) {
			terminated, err := b.pool.Exec(t.Context(), `SELECT pg_terminate_backend(pid, 60000) FROM pg_locks
				JOIN pg_database d ON d.oid = database WHERE datname = current_database() AND locktype = 'advisory'`)
			require.NoError(t, err)
			return terminated.RowsAffected() > 0, "the service has not taken its lock again"
		})
	}
	b.exec(`INSERT INTO ebb.database_identities (number, token, system_id, timeline, kafka, installation, finished_at)
		SELECT 2, gen_random_uuid(), system_id, timeline, kafka, installation, now() FROM ebb.database_identities`)
	rejectedWith(t, testkit.Receive(t, ran, "service exit"), dbidentity.Recovered)
	require.NoError(t, context.Cause(t.Context()))
}

func TestG12_RecordWithoutRowIsRejectedUnlessExpired(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.NoError(t, b.guard().Verify(t.Context()))
	client, err := kgo.NewClient(kgo.SeedBrokers(b.cfg.Kafka.Brokers...))
	require.NoError(t, err)
	defer client.Close()
	require.NoError(t, client.ProduceSync(t.Context(), &kgo.Record{
		Topic: eventTopic, Key: []byte("1"), Value: []byte("x"), Headers: []kgo.RecordHeader{
			{Key: "id", Value: []byte(uuid.Must(uuid.NewV7()).String())}, {Key: "eventType", Value: []byte("StepSucceeded")},
			{Key: "aggregateVersion", Value: []byte("1")}, {Key: "schemaVersion", Value: []byte("1")},
		},
	}).FirstErr())
	b.exec("UPDATE ebb.verified_topics SET instance = 'before a restart'")
	b.exec("UPDATE ebb.retention SET outbox_horizon = now() - interval '1 day'")
	b.rejected(dbidentity.RolledBack)
	b.exec("UPDATE ebb.retention SET outbox_horizon = now() + interval '1 minute'")
	require.NoError(t, b.guard().Verify(t.Context()))
}
