package dbidentity_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/sagastore"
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
	return b.consumerOf(guard)
}

func (b *bundle) consumerOf(guard *dbidentity.Checker) consumer {
	b.t.Helper()
	store, err := sagastore.Open(sagastore.Config{Env: b.cfg.Env, Encoder: orders.Encoder{}})
	require.NoError(b.t, err)
	c := consumer{guard.NewAnnouncer(store), b.t, store}
	b.t.Cleanup(c.Close)
	return c
}

func (c consumer) ingest(offset int64) error {
	_, err := c.store.Inbox.Ingest(c.t.Context(), sagastore.Poll{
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
	r, _ := b.begin()
	reports, err := r.AwaitReports(b.t.Context())
	require.NoError(b.t, err)
	return reports
}

// requireReach requires the reach to end with the record at an offset.
func (b *bundle) requireReach(last int64) {
	b.t.Helper()
	reports := b.reports()
	require.Empty(b.t, reports.WhyUnknown)
	require.Equal(b.t, last+1, reports.Reach.Next(bookingsID, bookings))
}

// requireUnknown requires the reach to be unknown for a reason that contains a text.
func (b *bundle) requireUnknown(text string) {
	b.t.Helper()
	reports := b.reports()
	require.Nil(b.t, reports.Reach)
	require.Contains(b.t, reports.WhyUnknown, text)
}

func (b *bundle) requireUnreported() {
	b.t.Helper()
	b.requireUnknown(process.Name())
}

// startAndStop runs a process that stores nothing.
func (b *bundle) startAndStop() {
	b.t.Helper()
	c := b.consumer()
	require.NoError(b.t, c.ReplaceEarlier(b.t.Context()))
	c.Close()
}

// recoverFully runs a recovery that finds nothing to store.
func (b *bundle) recoverFully() {
	b.t.Helper()
	r, id := b.begin()
	require.NoError(b.t, r.ReportStored(b.t.Context()))
	require.NoError(b.t, r.Finish(b.t.Context(), id, nil))
}

func (b *bundle) identityRecords() []*kgo.Record {
	b.t.Helper()
	records, err := topicread.All(b.t.Context(), b.client(), names.Default.IdentityTopic())
	require.NoError(b.t, err)
	return records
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
	b.startAndStop()
	b.requireReach(4)
}

// A process that was taken for dead may only have been frozen.
func TestReplaceEarlier_MakesARunningProcessAnnounceItselfAgain(t *testing.T) {
	t.Parallel()
	b := setup(t)
	frozen := b.consumer()
	require.NoError(t, frozen.ingest(4))
	b.startAndStop()
	require.NoError(t, frozen.ingest(5))
	b.requireUnreported()
	frozen.Close()
	b.requireReach(5)
}

// The other process was stopped after its fence, before it could delete anything.
func TestAnnounce_DeletesItsOwnInvalidAnnouncement(t *testing.T) {
	t.Parallel()
	b := setup(t)
	c := b.consumer()
	require.NoError(t, c.ingest(4))
	offset, err := c.Announce(t.Context())
	require.NoError(t, err)
	_, err = c.store.Inbox.FenceAnnouncements(t.Context(), offset+1)
	require.NoError(t, err)
	require.NoError(t, c.ingest(5))
	c.Close()
	b.requireReach(5)
}

// A repair deletes the offsets of a topic so that it is read again, but its events have still been sent.
func TestReplaceEarlier_KeepsTheReachOfReports(t *testing.T) {
	t.Parallel()
	b := setup(t)
	c := b.consumer()
	require.NoError(t, c.ingest(4))
	c.Close()
	b.exec("DELETE FROM ebb.offsets")
	require.NoError(t, b.consumer().ReplaceEarlier(t.Context())) // it is killed
	b.startAndStop()
	b.requireReach(4)
}

// The copy's offsets say nothing about what production's processes have stored.
func TestReplaceEarlier_InACopyKeepsTheEvidenceOfItsOriginal(t *testing.T) {
	t.Parallel()
	b := setup(t)
	stopped := b.consumer()
	require.NoError(t, stopped.ingest(7))
	stopped.Close()
	silent := b.consumer()
	require.NoError(t, silent.ingest(3))

	b.exec("DELETE FROM ebb.offsets") // from here on, the database stands for an older copy
	b.recoverFully()
	b.startAndStop()

	b.exec("DELETE FROM ebb.database_identities WHERE number > 1") // and now for a backup of production
	b.requireUnreported()
	silent.Close()
	b.requireReach(7)
}

// That recovery has read the topics to their end, and reported so.
func TestReach_IgnoresAProcessThatWasKilledBeforeAnEarlierRecovery(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.NoError(t, b.consumer().ingest(4))
	b.recoverFully()
	b.startAndStop()
	b.requireReach(4)
}

func TestAnnouncer_OfAWaitingCopyChangesNothing(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.NoError(t, b.startService())
	require.NoError(t, b.consumer().ingest(1))
	b.restart()
	before := len(b.identityRecords())

	guard := b.guard(inDeployment("staging"))
	rejectedWith(t, guard.Start(t.Context()), dbidentity.OtherAddress)
	waiting := b.consumerOf(guard)
	require.ErrorIs(t, waiting.ReplaceEarlier(t.Context()), dbidentity.ErrNotVerified)
	require.ErrorIs(t, waiting.ingest(2), dbidentity.ErrNotVerified)
	waiting.Close()
	require.Len(t, b.identityRecords(), before)
}

// A transaction calls these methods while it holds locks that other processes need.
func TestAnnouncer_DoesNotMakeTransactionsWaitForKafka(t *testing.T) {
	t.Parallel()
	b := setup(t)
	var stalls atomic.Bool
	var stalled atomic.Bool
	resume := make(chan struct{})
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if stalls.Load() {
			stalled.Store(true)
			<-resume
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	guard := b.guard(func(c *dbidentity.Config) { c.Kafka = c.Kafka.Override(kgo.Dialer(dial)) })
	require.NoError(t, guard.Verify(t.Context()))
	c := b.consumerOf(guard)
	stalls.Store(true)
	replaced := make(chan error, 1)
	go func() { replaced <- c.ReplaceEarlier(t.Context()) }()
	testkit.Eventually(t, func() (bool, string) { return stalled.Load(), "the announcer has not connected" })

	c.Invalidate(0)
	require.NoError(t, c.NoteCommit(nil))
	close(resume)
	require.NoError(t, <-replaced, "the announcement has not timed out meanwhile")
}

func TestReplaceEarlier_LeavesFewKeysToCompaction(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for range 3 {
		b.startAndStop()
	}
	kept := map[string]bool{}
	for _, r := range b.identityRecords() {
		kept[string(r.Key)] = true
		if r.Value == nil {
			delete(kept, string(r.Key))
		}
	}
	require.Len(t, kept, 3, "the identity, the report of the last process, and one for all earlier processes")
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
	require.NoError(t, r.ReportStored(t.Context()))
	require.NoError(t, r.Finish(t.Context(), id, nil))
	b.requireReach(9)
}

// deleteIdentityRecords deletes the records of the identity topic before an offset, as retention does.
func (b *bundle) deleteIdentityRecords(before int64) {
	b.t.Helper()
	offsets := kadm.Offsets{}
	offsets.AddOffset(names.Default.IdentityTopic(), 0, before, -1)
	deleted, err := kadm.NewClient(b.client()).DeleteRecords(b.t.Context(), offsets)
	require.NoError(b.t, err)
	require.NoError(b.t, deleted.Error())
}

func TestReach_IsUnknownWithoutCompleteEvidence(t *testing.T) {
	t.Parallel()
	for reason, change := range map[string]func(b *bundle){
		"recreated":       func(b *bundle) { b.exec("UPDATE ebb.database_identities SET kafka = gen_random_uuid()") },
		"truncated":       func(b *bundle) { b.exec("UPDATE ebb.database_identities SET announced_from = 100") },
		"expired":         func(b *bundle) { b.deleteIdentityRecords(2) },
		"never been used": func(b *bundle) { b.exec("DELETE FROM ebb.database_identities") },
		"unreadable": func(b *bundle) {
			record := &kgo.Record{Topic: names.Default.IdentityTopic(), Key: []byte("process/x"), Value: []byte("x")}
			require.NoError(b.t, b.client().ProduceSync(b.t.Context(), record).FirstErr())
		},
	} {
		t.Run(reason, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			c := b.consumer()
			require.NoError(t, c.ingest(1))
			c.Close()
			change(b)
			b.requireUnknown(reason)
		})
	}
}

func TestReach_SurvivesTheExpiryOfFencedAnnouncements(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.NoError(t, b.consumer().ingest(4))
	b.startAndStop()
	b.deleteIdentityRecords(2) // the identity, and the announcement of the killed process
	b.requireReach(4)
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
