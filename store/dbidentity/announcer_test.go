package dbidentity_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/kafka/topicread"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/store/dbidentity"
	"github.com/ebbline/ebb/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/orders"
)

var (
	bookings   = topics.TopicPartition{Topic: "bookings"}
	bookingsID = [16]byte{1}
)

// consumer is an admitted process that stores records.
type consumer struct {
	*dbidentity.Announcer
	t     *testing.T
	store *sagastore.Store
}

func (b *bundle) consumer() consumer {
	b.t.Helper()
	guard := b.guard()
	require.NoError(b.t, guard.Verify(b.t.Context()))
	store, err := sagastore.Open(sagastore.Config{Env: b.cfg.Env, Encoder: orders.Encoder{}})
	require.NoError(b.t, err)
	c := consumer{guard.NewAnnouncer(b.pool, store), b.t, store}
	b.t.Cleanup(c.Close)
	return c
}

func (c consumer) ingest(offset int64) error {
	_, err := c.store.Ingest(c.t.Context(), sagastore.Poll{
		Reader:  sagastore.Reader{Name: "ebb.taxi", TopicIDs: map[string][16]byte{bookings.Topic: bookingsID}},
		Records: []sagastore.Record{{Position: sagastore.Position{Topic: bookings.Topic, Offset: offset}, Skip: true}},
	})
	return err
}

// begin begins a recovery without waiting for the services.
func (b *bundle) begin() (*dbidentity.Recovery, dbidentity.Identity) {
	b.t.Helper()
	cfg := b.cfg
	cfg.ReportTimeout = time.Millisecond
	r, err := dbidentity.OpenRecovery(b.t.Context(), cfg)
	require.NoError(b.t, err)
	b.t.Cleanup(r.Close)
	state, err := r.Inspect(b.t.Context())
	require.NoError(b.t, err)
	id, err := r.Begin(b.t.Context(), state, dbidentity.Plan{From: time.Now()})
	require.NoError(b.t, err)
	return r, *id
}

// reports returns the reports that a recovery finds after the database has lost its offsets.
func (b *bundle) reports() dbidentity.Reports {
	b.t.Helper()
	b.exec("DELETE FROM ebb.offsets")
	r, id := b.begin()
	reports, err := r.AwaitReports(b.t.Context(), id)
	require.NoError(b.t, err)
	return reports
}

// requireReach requires the reach to end with the record at an offset.
func (b *bundle) requireReach(last int64) {
	b.t.Helper()
	reports := b.reports()
	require.Empty(b.t, reports.Unreported)
	require.True(b.t, reports.Reach.Includes(bookingsID, bookings, last), reports.Reach)
	require.False(b.t, reports.Reach.Includes(bookingsID, bookings, last+1), reports.Reach)
}

func (b *bundle) requireUnreported() {
	b.t.Helper()
	reports := b.reports()
	require.Nil(b.t, reports.Reach)
	require.Len(b.t, reports.Unreported, 1)
}

func (b *bundle) client() *kgo.Client {
	b.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.cfg.Kafka.Brokers...))
	require.NoError(b.t, err)
	b.t.Cleanup(client.Close)
	return client
}

func TestReach_CoversEveryProcess(t *testing.T) {
	t.Parallel()
	b := setup(t)
	ahead := b.consumer()
	behind := b.consumer()
	require.NoError(t, ahead.ingest(7))
	require.NoError(t, behind.ingest(3))
	ahead.Close()
	behind.Close()
	require.Error(t, ahead.ingest(8), "nothing is stored after the report")
	b.requireReach(7)
}

func TestReach_IsUnknownWhileAProcessHasNotReported(t *testing.T) {
	t.Parallel()
	b := setup(t)
	stopped := b.consumer()
	require.NoError(t, stopped.ingest(1))
	stopped.Close()
	require.NoError(t, b.consumer().ingest(2))
	b.requireUnreported()
}

// The process cannot tell a commit that failed from one whose acknowledgment was lost.
func TestReach_CoversAFailedCommit(t *testing.T) {
	t.Parallel()
	b := setup(t)
	c := b.consumer()
	b.exec("ALTER TABLE ebb.offsets ADD CHECK (next_offset < 0)")
	require.Error(t, c.ingest(5))
	c.Close()
	b.requireReach(5)
}

func TestReplaceEarlier_AccountsForAKilledProcess(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.NoError(t, b.consumer().ingest(4))
	next := b.consumer()
	require.NoError(t, next.ReplaceEarlier(t.Context()))
	next.Close()
	b.requireReach(4)
}

// A process that was taken for dead may only have been frozen.
func TestReplaceEarlier_MakesARunningProcessAnnounceItselfAgain(t *testing.T) {
	t.Parallel()
	b := setup(t)
	frozen := b.consumer()
	require.NoError(t, frozen.ingest(4))
	next := b.consumer()
	require.NoError(t, next.ReplaceEarlier(t.Context()))
	next.Close()
	require.NoError(t, frozen.ingest(5))
	b.requireUnreported()
	frozen.Close()
	b.requireReach(5)
}

func TestReplaceEarlier_LeavesOneKeyToCompaction(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for range 3 {
		c := b.consumer()
		require.NoError(t, c.ReplaceEarlier(t.Context()))
		c.Close()
	}
	records, err := topicread.All(t.Context(), b.client(), names.Default.IdentityTopic())
	require.NoError(t, err)
	kept := map[string]bool{}
	for _, r := range records {
		kept[string(r.Key)] = true
		if r.Value == nil {
			delete(kept, string(r.Key))
		}
	}
	require.Len(t, kept, 2, "the identity and the last report")
}

// The old primary is still writable, and has admitted a process that the recovery has not seen.
func TestAnnounce_FailsOnceARecoveryHasBegun(t *testing.T) {
	t.Parallel()
	b := setup(t)
	late := b.consumer()
	b.begin()
	b.exec("DELETE FROM ebb.database_identities WHERE number = 2")
	require.ErrorIs(t, late.ingest(1), dbidentity.ErrNotVerified)
}

// After a first recovery, the events that it has stored can be sent by a process that ingests nothing.
func TestReach_CoversAnEarlierRecovery(t *testing.T) {
	t.Parallel()
	b := setup(t)
	c := b.consumer()
	require.NoError(t, c.ingest(1))
	c.Close()
	r, id := b.begin()
	b.exec("UPDATE ebb.offsets SET next_offset = 10")
	require.NoError(t, r.ReportStored(t.Context(), id, nil))
	require.NoError(t, r.Finish(t.Context(), id, nil))
	b.requireReach(9)
}

func TestReach_IsUnknownWithoutCompleteEvidence(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]string{
		"the topic was recreated":             "UPDATE ebb.database_identities SET kafka = gen_random_uuid()",
		"another installation has used Kafka": "UPDATE ebb.database_identities SET installation = gen_random_uuid()",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			c := b.consumer()
			require.NoError(t, c.ingest(1))
			c.Close()
			b.exec(change)
			require.Nil(t, b.reports().Reach)
		})
	}
}

// A checker reads only the new records, unless the topic is no longer the one that it has read.
func TestVerify_RereadsAReplacedTopic(t *testing.T) {
	t.Parallel()
	b := setup(t)
	guard := b.guard()
	require.NoError(t, guard.Verify(t.Context()))
	require.NoError(t, guard.Verify(t.Context()))
	admin := kadm.NewClient(b.client())
	_, err := admin.DeleteTopic(t.Context(), names.Default.IdentityTopic())
	require.NoError(t, err)
	_, err = admin.CreateTopic(t.Context(), 1, 1, nil, names.Default.IdentityTopic())
	require.NoError(t, err)
	b.produce(names.Default.IdentityTopic(), []byte(`{"number": 1, "installation": "`+uuid.NewString()+`"}`), uuid.New())

	testkit.Eventually(t, func() (bool, string) {
		err := guard.Verify(t.Context())
		rejected, ok := errors.AsType[*dbidentity.RejectedError](err)
		return ok && rejected.Code == dbidentity.OtherDatabase, fmt.Sprint(err)
	})
}
