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

	"github.com/ebbline/ebb/kafka/groupconsumer"
	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/saga/sagastore"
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
	dsn := testkit.DB(t, sagastore.Migrate)
	return &bundle{t: t, pool: testkit.Pool(t, dsn), cfg: dbidentity.Config{
		DSN: dsn, Brokers: testkit.Kafka(t, map[string]int32{eventTopic: 2}), Topic: testkit.Name(t, "identity"),
	}}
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

// refused requires that a new role would be refused for the reason.
func (b *bundle) refused(code dbidentity.Code) {
	b.t.Helper()
	refusedWith(b.t, b.guard().Verify(b.t.Context()), code)
}

func refusedWith(t *testing.T, err error, code dbidentity.Code) {
	t.Helper()
	var refused *dbidentity.RefusedError
	require.ErrorAs(t, err, &refused)
	require.Equal(t, code, refused.Code)
}

func (b *bundle) exec(sql string, args ...any) {
	b.t.Helper()
	_, err := b.pool.Exec(b.t.Context(), sql, args...)
	require.NoError(b.t, err)
}

func (b *bundle) produce(topic string, value []byte, id uuid.UUID) {
	b.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.cfg.Brokers...))
	require.NoError(b.t, err)
	defer client.Close()
	key := "database"
	if topic == eventTopic {
		key = "1"
	}
	r := &kgo.Record{Topic: topic, Key: []byte(key), Value: value, Headers: []kgo.RecordHeader{{Key: "id", Value: []byte(id.String())}}}
	require.NoError(b.t, client.ProduceSync(b.t.Context(), r).FirstErr())
}

// commit commits an offset of the compensator to Kafka, with metadata.
func (b *bundle) commit(offset int64, metadata string) {
	b.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.cfg.Brokers...))
	require.NoError(b.t, err)
	defer client.Close()
	o := kadm.Offsets{}
	o.Add(kadm.Offset{Topic: eventTopic, Partition: 1, At: offset, LeaderEpoch: -1, Metadata: metadata})
	require.NoError(b.t, kadm.NewClient(client).CommitAllOffsets(b.t.Context(), "ebb.compensator", o))
}

// topicID returns the id of the topic of events.
func (b *bundle) topicID() [16]byte {
	b.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.cfg.Brokers...))
	require.NoError(b.t, err)
	defer client.Close()
	topics, err := kadm.NewClient(client).ListTopics(b.t.Context(), eventTopic)
	require.NoError(b.t, err)
	return topics[eventTopic].ID
}

// The first role claims the database, and every later one finds it unchanged.
func TestG12FirstRoleTakesTheDatabase(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.NoError(t, b.guard(func(c *dbidentity.Config) { c.ReadOnly = true }).Verify(t.Context()), "no role has used it")
	require.NoError(t, b.guard().Verify(t.Context()))
	require.NoError(t, b.guard().Verify(t.Context()))
	id, err := dbidentity.ReadIdentity(t.Context(), b.pool)
	require.NoError(t, err)
	require.Equal(t, 1, id.Number)
	require.True(t, id.Done)
}

// onRead is called after each answer from Kafka, before the client sees it.
type onRead func()

func (f onRead) OnBrokerRead(kgo.BrokerMetadata, int16, int, time.Duration, time.Duration, error) {
	f()
}

// Roles that start together for the first time: one claims the database while another one is checking, after each answer that this gets.
func TestG12RolesMayTakeTheDatabaseTogether(t *testing.T) {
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
		checking := b.guard(func(c *dbidentity.Config) { c.Options = []kgo.Opt{kgo.WithHooks(claim)} })
		require.NoError(t, checking.Verify(t.Context()), "claimed after answer %d", moment)
		last = answers.Swap(1000) < int32(moment) // an answer that comes later is not counted
	}
}

// Each row is a case in which the database is not the one that Kafka belongs to.
func TestG12OtherDatabasesAreRefused(t *testing.T) {
	t.Parallel()
	for code, change := range map[dbidentity.Code]func(b *bundle){
		dbidentity.ServerChanged: func(b *bundle) { b.exec("UPDATE ebb.database_identities SET timeline = timeline + 1") },
		dbidentity.SetBack:       func(b *bundle) { b.commit(7, groupconsumer.Metadata(b.topicID())) },
		dbidentity.Superseded: func(b *bundle) {
			id, err := dbidentity.ReadIdentity(b.t.Context(), b.pool)
			require.NoError(b.t, err)
			b.produce(b.cfg.Topic, fmt.Appendf(nil, `{"number":2,"token":%q,"installation":%q}`, uuid.New(), id.Installation), uuid.New())
		},
		dbidentity.OtherKafka:    func(b *bundle) { b.exec("UPDATE ebb.database_identities SET kafka = gen_random_uuid()") },
		dbidentity.OtherDatabase: func(b *bundle) { b.exec("DELETE FROM ebb.database_identities") },
		dbidentity.Unfinished:    func(b *bundle) { b.exec("UPDATE ebb.database_identities SET done_at = NULL") },
	} {
		t.Run(string(code), func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			require.NoError(t, b.guard().Verify(t.Context()))
			change(b)
			b.refused(code)
		})
	}
}

// One record of another program, an offset that another tool has set, one of an earlier topic, and one that the database remembers are no sign of
// another database (F60).
func TestWhatSaysNothingAboutTheDatabase(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.NoError(t, b.guard().Verify(t.Context()))
	b.produce(eventTopic, []byte("x"), uuid.Must(uuid.NewV7()))
	b.commit(7, "")
	require.NoError(t, b.guard().Verify(t.Context()))
	b.commit(7, groupconsumer.Metadata([16]byte{1}))
	require.NoError(t, b.guard().Verify(t.Context()))
	b.commit(7, groupconsumer.Metadata(b.topicID()))
	b.refused(dbidentity.SetBack)
	b.exec("INSERT INTO ebb.offsets (reader, topic, topic_id, partition, next_offset) VALUES ('ebb.compensator', $1, $2, 1, 7)", eventTopic, pgtype.UUID{Bytes: b.topicID(), Valid: true})
	require.NoError(t, b.guard().Verify(t.Context()))
}

// A pool gives out no connection to a server that was not admitted, and none before the first check.
func TestG12PoolIsFenced(t *testing.T) {
	t.Parallel()
	b := setup(t)
	g := b.guard()
	cfg, err := pgxpool.ParseConfig(b.cfg.DSN)
	require.NoError(t, err)
	g.GuardPool(cfg)
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	require.NoError(t, pool.Ping(t.Context()), "open until it is started")

	b.exec("INSERT INTO ebb.database_identities (number, token, system_id, timeline, kafka, done_at) VALUES (1, gen_random_uuid(), '17', 1, gen_random_uuid(), now())")
	refusedWith(t, g.Start(t.Context()), dbidentity.ServerChanged)
	pool.Reset()
	err = pool.Ping(t.Context())
	require.ErrorIs(t, err, dbidentity.ErrNotVerified)
	require.True(t, sagastore.Retryable(err), "nothing that was to be stored is at fault")
	require.Error(t, g.Verified())
}

// Roles and a recovery exclude each other, and a role does not go on after a recovery.
func TestG12RolesAndARecoveryExcludeEachOther(t *testing.T) {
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
			waiting.Close() // it came before the recovery, and so works too
		}
		waiting = b.guard()
		err := waiting.Verify(t.Context())
		return err != nil && strings.Contains(err.Error(), "ebb recover is at work"), fmt.Sprint(err)
	})
	require.Empty(t, locked, "the first role still works")
	role.Close()
	require.NoError(t, testkit.Receive(t, locked, "the lock"))

	b.commit(7, groupconsumer.Metadata(b.topicID()))
	state, err := r.Look(t.Context())
	require.NoError(t, err)
	require.Equal(t, dbidentity.SetBack, state.Refused.Code)
	id, err := r.Begin(t.Context(), state, dbidentity.Plan{From: time.Now()})
	require.NoError(t, err)
	require.Equal(t, 2, id.Number)
	again, err := r.Look(t.Context())
	require.NoError(t, err)
	require.Equal(t, dbidentity.Unfinished, again.Refused.Code)
	same, err := r.Begin(t.Context(), again, dbidentity.Plan{From: time.Now()})
	require.NoError(t, err)
	require.Equal(t, id.Token, same.Token, "one that was begun is gone on with")
	b.commit(0, "")
	require.NoError(t, r.Finish(t.Context(), *id, nil))
	r.Close()
	require.NoError(t, waiting.Verify(t.Context()))
}

// A role that was admitted ends when the database is recovered meanwhile: the data in its memory belongs to another history.
func TestG12ARecoveredDatabaseEndsTheRole(t *testing.T) {
	t.Parallel()
	b := setup(t)
	role := b.guard(func(c *dbidentity.Config) { c.Every = 20 * time.Millisecond })
	require.NoError(t, role.Start(t.Context()))
	ran := make(chan error, 1)
	go func() { ran <- role.Run(t.Context()) }()
	b.exec(`INSERT INTO ebb.database_identities (number, token, system_id, timeline, kafka, installation, done_at)
		SELECT 2, gen_random_uuid(), system_id, timeline, kafka, installation, now() FROM ebb.database_identities`)
	refusedWith(t, testkit.Receive(t, ran, "the end of the role"), dbidentity.Recovered)
	require.NoError(t, context.Cause(t.Context()))
}
