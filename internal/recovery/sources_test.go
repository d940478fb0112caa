package recovery

import (
	"errors"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/recovery/republish"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// setupLiveShop returns a shop that has delivered the event "live" of order 1.
func setupLiveShop(t *testing.T, o shopOptions) *shop {
	t.Helper()
	s := setupShop(t, o)
	s.write("1", "live")
	s.requireCalls("live")
	return s
}

func (s *shop) dismissDeadLetter(order string) {
	s.t.Helper()
	id, err := strconv.ParseInt(s.query("SELECT id::text FROM ebb.dead_letters WHERE key = $1", order)[0], 10, 64)
	require.NoError(s.t, err)
	require.NoError(s.t, s.store.DeadLetters.CloseDeadLetter(s.t.Context(), id, "dismissed", by))
}

func TestSource_SendsPriorRowsOnlyAsBackfill(t *testing.T) {
	t.Parallel()
	s := setupLiveShop(t, shopOptions{columns: serialID, prior: []string{"old1", "old2"}, remote: true})
	require.Empty(t, s.repair().Reasons)
	s.dropSlot()
	s.write("1", "lost1", "lost2")
	s.exec(`INSERT INTO public.outbox (entity, cart, body) VALUES ('invoice', '1', '{"name": "foreign"}')`)
	s.exec("UPDATE public.outbox SET kind = kind") // old rows now look new to PostgreSQL

	all := s.previewAll()
	one := s.previewSource("order")
	for _, err := range []error{all.Err(), one.Err()} {
		require.ErrorContains(t, err, "without --dry-run")
		require.NotContains(t, err.Error(), "--since", "the recovery from the gap is enough")
	}
	require.Equal(t, 2, all.Rows.Lost())
	require.Equal(t, 2, one.Rows.Lost())
	require.Equal(t, 2, one.New)
	require.Equal(t, 2, one.Prior)
	require.NoError(t, s.repair().Err())
	s.requireCalls("live lost1 lost2")

	// The run that finishes a backfill need not be the one that began it.
	cfg := s.config().Stream
	cfg.Backfill = []string{"order"}
	backfill := republish.ForSource(cfg, "order")
	require.NoError(t, backfill.Find(t.Context(), 0))
	interrupted := errors.New("interrupted")
	require.ErrorIs(t, backfill.Apply(t.Context(), false, func() error { return interrupted }), interrupted)
	backfill.Close()
	requireHeld(t, s.repair(), 2, "a later event of the aggregate has been processed")
	s.releaseHeld("old1", "old2")
	s.requireCalls("live lost1 lost2 old1 old2")
}

func TestSource_HoldsPriorRowWhoseKeyWasOverwritten(t *testing.T) {
	t.Parallel()
	s := setupLiveShop(t, shopOptions{columns: randomID, prior: []string{"old"}})
	s.exec("UPDATE public.outbox SET cart = 'erased' WHERE body ->> 'name' = 'old'")
	s.dropSlot()
	s.write("1", "lost")
	requireHeld(t, s.repair(), 1, "may predate the source")
	s.requireCalls("live lost")
}

func TestSource_HoldsRowsOfUnknownOrder(t *testing.T) {
	t.Parallel()
	s := setupLiveShop(t, shopOptions{columns: randomID})
	s.dropSlot()
	s.write("1", "e1", "e2", "e3")
	requireHeld(t, s.repair(), 3, "order")
	s.write("1", "e4") // must not overtake the held events
	s.write("2", "other")
	s.requireCalls("live other")
	require.Equal(t, sagastore.WaitingReason, s.previewSource("order").Held[3].Reason)
	s.releaseHeld("e1", "e2", "e3")
	s.requireCalls("live other e1 e2 e3 e4")
	require.Zero(t, s.previewSource("order", sinceAnHour).New)
}

// Ebb itself recommends the new default, so an operator may apply it between the loss and the recovery.
func TestSource_NewDefaultOrdersOnlyLaterRows(t *testing.T) {
	t.Parallel()
	s := setupLiveShop(t, shopOptions{columns: randomID + transactionTime})
	s.dropSlot()
	s.write("1", "second", "third")
	s.exec("ALTER TABLE public.outbox ALTER created_at SET DEFAULT clock_timestamp()")
	requireHeld(t, s.repair(), 2, "order")
	s.releaseHeld("second", "third")
	s.requireCalls("live second third")

	s.dropSlot()
	s.write("1", "fourth", "fifth")
	require.NoError(t, s.repair().Err())
	s.requireCalls("live second third fourth fifth")
}

func TestSource_OmitsRowsPastRetention(t *testing.T) {
	t.Parallel()
	s := setupLiveShop(t, shopOptions{columns: randomID + insertTime})
	s.dropSlot()
	s.write("1", "purged", "lost1", "lost2", "lost3")
	s.exec("UPDATE public.outbox SET created_at = now() - interval '10 days' WHERE body ->> 'name' = 'purged'",
		"UPDATE ebb.retention SET horizon = now() - interval '7 days'")
	out := s.recoverAll(Decisions{})
	require.NoError(t, out.Err())
	require.Equal(t, 1, out.Sources[0].Expired)
	s.requireCalls("live lost1 lost2 lost3")
}

func TestSource_SendsGapOfRecreatedOutbox(t *testing.T) {
	t.Parallel()
	s := setupLiveShop(t, shopOptions{columns: randomID, prior: []string{"old"}})
	// No column orders the rows, so the missed one would be held if the gap could have begun before the last event.
	s.exec("UPDATE ebb.streams SET streamed_until = clock_timestamp()")
	s.exec("CREATE TABLE public.copy (LIKE public.outbox INCLUDING ALL)", "INSERT INTO public.copy TABLE public.outbox",
		"DROP TABLE public.outbox", "ALTER TABLE public.copy RENAME TO outbox")
	s.write("1", "gap")
	require.NoError(t, s.repair().Err())
	s.requireCalls("live gap")

	// A restore of Ebb's database to before the source was added loses the record of its start.
	s.exec("DELETE FROM ebb.streams WHERE source <> ''")
	s.dropSlot()
	requireHeld(t, s.repair(), 1, "may predate the source")

	s.exec("DROP TABLE public.outbox")
	require.ErrorContains(t, s.repair().Err(), "`ebb source remove order --force`")
}

func TestSource_ReplacesSlotThatHasLostItsWAL(t *testing.T) {
	t.Parallel()
	s := setupLiveShop(t, shopOptions{columns: serialID})
	s.publishOwn()
	s.write("1", "lost")
	s.exec("ALTER SYSTEM SET max_slot_wal_keep_size = 0", "SELECT pg_reload_conf()")
	testkit.Eventually(t, func() (bool, string) {
		s.exec("SELECT pg_logical_emit_message(true, 'test', '')", "SELECT pg_switch_wal()", "CHECKPOINT")
		return len(s.query("SELECT slot_name::text FROM pg_replication_slots WHERE wal_status = 'lost'")) == 2, "a slot has its WAL"
	})
	s.exec("ALTER SYSTEM RESET max_slot_wal_keep_size", "SELECT pg_reload_conf()")
	require.NoError(t, s.recoverAll(Decisions{}).Err())
	s.requireCalls("live lost")
	s.publishOwn()
}

func TestSource_NamesPeriodOfDeletedRows(t *testing.T) {
	t.Parallel()
	s := setupLiveShop(t, shopOptions{columns: randomID, deleted: true})
	s.exec("DELETE FROM public.outbox")
	require.Contains(t, s.previewSource("order").Rows.Skipped[0].Reason, "its rows are deleted")
	s.dropSlot()
	for range 2 {
		requirePeriod(t, s.repair(), "keeps no rows")
	}
	s.write("1", "republished")
	s.exec("DELETE FROM public.outbox")
	require.NoError(t, s.recoverSource("order", acceptLoss).Err())
	s.requireCalls("live republished")

	// The slot has the only copy of the backlog, and can still be read.
	s.exec("DROP PUBLICATION " + shopStream + "; " + cdc.CreatePublicationSQL(shopStream, "public.outbox"))
	s.write("1", "kept")
	s.exec("DELETE FROM public.outbox")
	requirePeriod(t, s.repair(), "keeps no rows")
	require.NoError(t, s.recoverSource("order", acceptLoss).Err())
	s.requireCalls("live republished kept")
}

func TestSource_RepairsPublicationAndReportsPrunedRows(t *testing.T) {
	t.Parallel()
	s := setupLiveShop(t, shopOptions{columns: serialID})
	s.exec("ALTER PUBLICATION " + shopStream + " SET (publish = 'update')")
	s.write("1", "withheld", "pruned")
	s.exec(`UPDATE public.outbox SET body = body || '{"done": true}' WHERE id = 1`, "DELETE FROM public.outbox WHERE id = 3")
	for range 2 {
		requirePeriod(t, s.repair(), "IDs 3 are unaccounted for")
	}
	require.NoError(t, s.recoverSource("order", acceptLoss).Err())
	s.write("1", "last")
	s.requireCalls("live withheld last")
}

func TestSource_ResendsExpiredRecordsUnlessPruned(t *testing.T) {
	t.Parallel()
	s := setupLiveShop(t, shopOptions{columns: randomID + insertTime, prior: []string{"old"}})
	s.exec("DELETE FROM public.outbox WHERE body ->> 'name' = 'old'")
	expireUnread := func(events ...string) {
		s.write("1", events...)
		s.publishSource()
		s.expireRecords()
	}
	expireUnread("expired1", "expired2")
	require.NoError(t, s.repair().Err())
	s.requireCalls("live expired1 expired2")

	expireUnread("pruned", "kept")
	s.exec("DELETE FROM public.outbox WHERE body ->> 'name' <> 'kept'")
	for range 2 {
		requirePeriod(t, s.repair(), "pruned")
	}
	s.requireCalls("live expired1 expired2 kept") // the loss does not stop the stream
	require.NoError(t, s.recoverSource("order", acceptLoss).Err())
	require.Equal(t, []string{"records-expired repaired", "records-expired accepted"}, s.gaps())
}

// A record has only the columns that were mapped when it was published, so a retry cannot repair it.
func TestSource_RepublishesRowsOfWrongMapping(t *testing.T) {
	t.Parallel()
	s := setupLiveShop(t, shopOptions{columns: serialID})
	correct := s.file
	s.applySource(strings.Replace(correct, "type: kind", "type: $.absent", 1))
	s.write("2", "missed")
	s.write("3", "dismissed")
	s.write("4", "overtaken")
	s.requireCalls("live")
	s.dismissDeadLetter("3")
	s.applySource(correct)
	s.write("4", "later")
	s.requireCalls("live later")

	requireHeld(t, s.repair(sinceAnHour), 1, "a later event")
	s.requireCalls("live later missed")
	s.releaseHeld("overtaken")
	require.NoError(t, s.repair(sinceAnHour).Err())
	s.requireCalls("live later missed overtaken")
}

func TestSource_OmitsDismissedEventWhoseRecordHasExpired(t *testing.T) {
	t.Parallel()
	s := setupLiveShop(t, shopOptions{columns: serialID})
	s.exec(`INSERT INTO public.outbox (cart, kind, body) VALUES ('2', 'Renamed', '{"name": "dismissed"}')`)
	s.requireCalls("live")
	s.dismissDeadLetter("2")
	s.subscribe("crm", "order", "Renamed")
	s.write("1", "expired")
	s.publishSource()
	s.expireRecords()
	out := s.repair()
	require.NoError(t, out.Err())
	require.Equal(t, 1, out.New)
	s.requireCalls("live expired")
}

func TestSource_HoldsIgnoredEventThatHasSinceGotADestination(t *testing.T) {
	t.Parallel()
	s := setupLiveShop(t, shopOptions{columns: serialID})
	s.exec(`INSERT INTO public.outbox (cart, kind, body) VALUES ('2', 'Viewed', '{"name": "ignored"}')`)
	s.requireCalls("live")
	s.subscribe("crm", "order", "Viewed")
	s.write("1", "expired")
	s.publishSource()
	s.expireRecords()
	requireHeld(t, s.repair(), 1, "may have been ignored")
	s.requireCalls("live expired")
}

func TestSource_ListsEventsLostInRestore(t *testing.T) {
	t.Parallel()
	for name, backUp := range map[string]func(*testkit.Cluster) (restore func()){
		"files": func(c *testkit.Cluster) func() {
			backup := c.Snapshot()
			return func() { c.Restore(backup) }
		},
		"dump": func(c *testkit.Cluster) func() {
			c.Dump("shop")
			return func() { c.Load("shop") }
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := setupShop(t, shopOptions{columns: serialID + transactionTime, remote: true})
			s.write("1", "pruned", "kept")
			s.requireCalls("pruned kept")
			s.exec("DELETE FROM public.outbox WHERE id = 1")
			restore := backUp(s.server)
			s.exec(`INSERT INTO public.outbox (cart, kind, body) VALUES ('77', 'Placed', '{"name": "forgotten", "total": 12.5}')`)
			s.requireCalls("pruned kept forgotten")
			restore()

			out := s.repair()
			require.ErrorContains(t, out.Err(), "--accept-loss")
			require.Len(t, out.Lost, 1)
			require.Equal(t, republish.LostEvent{
				ID: "3", Source: "order", AggregateID: "77", Type: "Placed", Time: out.Lost[0].Time,
				Amount: "12.50", Currency: "EUR", State: "COMPLETED",
			}, out.Lost[0])
			require.EqualValues(t, 77, out.HighestAggregateID)
			s.exec(out.SQL)
			s.write("1", "waiting")
			require.Equal(t, out.Lost, s.repair().Lost)

			require.Equal(t, 3, s.recoverSource("order", acceptLoss).Outcomes)
			s.requireCalls("pruned kept forgotten waiting")
			require.Empty(t, s.repair().Reasons)
		})
	}
}

// The monitor resumes as soon as Ebb's database is recovered, before the sources have their turn.
func TestSource_IsComparedAfterRestoreAlthoughMonitorRuns(t *testing.T) {
	t.Parallel()
	s := setupLiveShop(t, shopOptions{columns: serialID + transactionTime, remote: true})
	restoreEbb := s.backUp()
	backup := s.server.Snapshot()
	s.write("2", "forgotten")
	s.requireCalls("live forgotten")
	s.publishOwn()
	restoreEbb()
	s.server.Restore(backup)
	// The WAL catches up, so only the rows show that the source was restored too.
	s.exec("SELECT pg_logical_emit_message(true, 'test', '')", "SELECT pg_switch_wal()")
	s.startMonitorHeartbeat()

	out := s.recoverAll(Decisions{})
	require.ErrorContains(t, out.Err(), "--accept-loss")
	require.Len(t, out.Sources, 1)
	require.Equal(t, []string{"the table has lost events"}, out.Sources[0].Reasons)
	require.Len(t, out.Sources[0].Lost, 1)
}

// startMonitorHeartbeat makes a monitor appear to be running until the test ends.
func (s *shop) startMonitorHeartbeat() {
	s.t.Helper()
	ready := make(chan bool, 1)
	reporter := heartbeat.Reporter{
		Env:      s.env,
		Service:  heartbeat.Monitor,
		Failures: func() []string { return nil },
		Ready:    func() { ready <- true },
	}
	stopped := make(chan error, 1)
	go func() { stopped <- reporter.Run(s.t.Context()) }()
	s.t.Cleanup(func() { _ = <-stopped })
	testkit.Receive(s.t, ready, "the first heartbeat")
}

// A sequence skips values in a failover. They are not pruned rows.
func TestSource_WithSerialIDsLosesNothingInAFailover(t *testing.T) {
	t.Parallel()
	s := setupLiveShop(t, shopOptions{columns: serialID, remote: true})
	s.write("1", "unread")
	standby := s.server.StartStandby(testkit.Asynchronous)
	standby.Promote()
	s.write("1", "new")
	require.NoError(t, s.recoverSource("order", Decisions{Automatic: true}).Err())
	s.requireCalls("live unread new")
}

func TestSource_WithoutATableHasOnlyALossToAccept(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s := setupLiveShop(t, shopOptions{columns: serialID})
	spec, err := sources.Parse("trip.yaml", []byte("aggregate: trip\ntopic: trips\n"))
	require.NoError(t, err)
	_, err = s.store.Definitions.RegisterSource(ctx, spec)
	require.NoError(t, err)
	s.subscribe("taxi", "trip", "Booked")
	require.Contains(t, s.recoverSource("trip", Decisions{}).Notes[0], "it is the external topic trips")
	preview := s.previewSource("trip")
	require.ErrorContains(t, preview.Err(), "was not compared")
	require.Contains(t, preview.Rows.Skipped[0].Reason, "it is an external topic")

	read := sagastore.Poll{
		Reader:  sagastore.Reader{Name: "ebb.taxi", Destination: "taxi", TopicIDs: map[string][16]byte{"trips": {1}}},
		Records: []sagastore.Record{{Position: sagastore.Position{Topic: "trips"}, Skip: true}},
	}
	_, err = s.store.Inbox.Ingest(ctx, read)
	require.NoError(t, err)
	// A gap may also belong to a topic that no source file describes.
	require.NoError(t, cdc.RecordGap(ctx, s.pool, cdc.Gap{Source: "stay", Cause: cdc.RecordsExpired, Reason: "records expired"}))
	pending := s.recoverAll(acceptLoss).Err()
	_, err = s.kafka.Admin.CreateTopic(ctx, 1, 1, nil, "trips")
	require.NoError(t, err)
	for _, source := range []string{"trip", "stay"} {
		require.ErrorContains(t, pending, "`ebb recover --source "+source+" --accept-loss`")
		require.NoError(t, s.recoverSource(source, acceptLoss).Err())
	}
	require.NoError(t, s.recoverAll(Decisions{}).Err())
}
