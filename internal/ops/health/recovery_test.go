package health_test

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/recovery"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/test/testkit"
)

// requireFinding returns the only finding with a code.
func (f *healthFixture) requireFinding(code inspect.Code) inspect.Finding {
	f.Helper()
	all := f.status().Findings
	found := withCode(all, code)
	require.Len(f, found, 1, text(all))
	return found[0]
}

// startAndAwait starts a service with the given failures, and waits for its first heartbeat.
func (f *healthFixture) startAndAwait(service string, failures ...string) (stop func(error)) {
	f.Helper()
	stop = f.startService(service, "none", failures...)
	testkit.Eventually(f, func() (bool, string) {
		var found bool
		require.NoError(f, f.Pool.QueryRow(f.Context(), "SELECT count(*) > 0 FROM ebb.services WHERE service = $1", service).Scan(&found))
		return found, "no heartbeat of " + service
	})
	return stop
}

// addIdentity stores a finished identity of the database, on its own timeline or an earlier one.
func (f *healthFixture) addIdentity(number int, timelinesAgo int64) {
	f.Helper()
	server, err := dbidentity.ReadServer(f.Context(), f.Pool)
	require.NoError(f, err)
	f.exec(`INSERT INTO ebb.database_identities (number, token, system_id, timeline, oids, kafka, finished_at)
		VALUES ($1, gen_random_uuid(), $2, $3, $4, gen_random_uuid(), now())`,
		number, server.SystemID, server.Timeline-timelinesAgo, server.Database)
}

func rejectAsMoved(context.Context) error {
	return &dbidentity.RejectedError{Code: dbidentity.ServerChanged, What: "it has moved"}
}

func TestStatus_FollowsRecoveryFromFailover(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	f.addIdentity(1, 1)
	f.Identity = rejectAsMoved
	requireWait := func() {
		t.Helper()
		s := f.status()
		require.Equal(t, "Recovery in progress", s.Summary().Title)
		require.Equal(t, inspect.InProgress, s.Findings[0].Group)
		require.NotContains(t, text(s.Findings), "ebb recover")
	}
	require.Equal(t, "Database failed over", f.status().Summary().Title)
	require.Equal(t, []string{"recover", "--dry-run"}, f.requireFinding(health.DatabaseRejected).Fix.Args, "no monitor will recover it")

	stop := f.startAndAwait(heartbeat.Monitor)
	requireWait()
	stop(nil)

	f.startAndAwait(heartbeat.Monitor, heartbeat.CheckResume+": the failover needs an operator")
	require.Contains(t, f.requireFinding(health.DatabaseRejected).Message, "the failover needs an operator")

	unlock, err := recovery.Lock(t.Context(), process.Env{DSN: f.dsn}, "", recovery.Operator)
	require.NoError(t, err)
	defer unlock()
	requireWait()

	f.Identity = nil // as without Kafka
	requireWait()
}

func TestStatus_DoesNotWaitForRecoveryOfCopy(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	f.addIdentity(1, 1)
	f.Identity = rejectAsMoved
	require.NoError(t, cdc.RecordGap(t.Context(), f.Pool, cdc.Gap{Cause: cdc.Moved, Reason: cdc.MovedReason}))
	f.startAndAwait(heartbeat.Monitor, heartbeat.CheckResume+": "+heartbeat.ErrInUse.Error())
	unlock, err := recovery.TryLock(t.Context(), f.dsn, "", recovery.Monitor) // the monitor's next attempt
	require.NoError(t, err)
	defer unlock()
	require.Contains(t, f.requireFinding(health.DatabaseRejected).Fix.Note, "stop those services")
	require.Empty(t, f.problems(health.RecoveryRunning))
	require.NotContains(t, text(f.status().Findings), "ebb recover")
}

func TestStoppageCollector_AgreesWithStatus(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	f.addIdentity(1, 1)
	f.Identity = rejectAsMoved
	env := process.Env{DSN: f.dsn}
	requireCode := func(code inspect.Code) {
		t.Helper()
		f.requireFinding(code)
		ops := lifecycle.NewOps()
		ops.Metrics.MustRegister(health.StoppageCollector(env))
		require.Contains(t, scrape(t, ops), `ebb_findings{code="`+string(code)+`",severity="error",subject="database"} 1`)
	}
	requireCode(health.DatabaseRejected)

	unlock, err := recovery.TryLock(t.Context(), f.dsn, "", recovery.Monitor)
	require.NoError(t, err)
	requireCode(health.RecoveryRunning)

	f.startAndAwait(heartbeat.Monitor, heartbeat.CheckResume+": the failover needs an operator")
	requireCode(health.DatabaseRejected)
	unlock()

	unlock, err = recovery.Lock(t.Context(), process.Env{DSN: f.dsn, Logger: f.Logger}, "", recovery.Operator)
	require.NoError(t, err)
	defer unlock()
	requireCode(health.RecoveryRunning)
}

// newFailedOverSource returns a fixture with the source booking, whose stream was last seen on the previous timeline.
func newFailedOverSource(t *testing.T) *healthFixture {
	t.Helper()
	f := newSourceFixture(t, "aggregate: booking\noutbox: {table: public.events}\nfields: {key: ref, type: name, payload: body}")
	stream := f.Slot + "_booking"
	f.exec("CREATE TABLE public.events (id int, ref text, name text, body jsonb); CREATE PUBLICATION " + stream + " FOR TABLE public.events")
	server, err := cdc.ReadServer(t.Context(), f.Pool)
	require.NoError(t, err)
	f.exec(`INSERT INTO ebb.streams (source, slot, system_id, timeline, database, publication, publication_xmin, publication_owner,
		membership, confirmed, mark, marked_at) VALUES ('booking', $1, $2, $3, $4, 0, 0, 0, $5, 0, 0, now())`,
		stream, server.SystemID, server.Timeline-1, server.Database, cdc.PublicationVersion{}.Membership)
	return f
}

func TestStatus_DoesNotWaitForMonitorThatCannotReachSource(t *testing.T) {
	t.Parallel()
	f := newFailedOverSource(t)
	now := time.Now().Format(time.RFC3339)
	report := fmt.Sprintf(`[{"check": "slot", "subject": "source booking", "skipped": true, "checkedAt": %q}]`, now)
	monitor := &heartbeat.Reporter{
		Env: process.Env{DSN: f.dsn, Logger: f.Logger}, Service: heartbeat.Monitor,
		Failures: func() []string { return nil },
		Report:   func() json.RawMessage { return json.RawMessage(report) },
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { _ = monitor.Run(t.Context()) })
	testkit.Eventually(t, func() (bool, string) { return f.problems(health.SourceUnreachable) != "", text(f.status().Findings) })
	require.Contains(t, f.requireFinding(health.SourceUnreachable).Message, "the monitor cannot reach it")
	require.Empty(t, f.problems(health.RecoveryRunning, "gap.moved"))
}

func TestStatus_RejectionOutranksReturnedGap(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	gap := cdc.Gap{Cause: cdc.SlotLost, Reason: "the slot does not exist"}
	require.NoError(t, cdc.RecordGap(t.Context(), f.Pool, gap))
	require.NoError(t, cdc.CloseGapsOf(t.Context(), f.Pool, "", cdc.Repaired))
	require.NoError(t, cdc.RecordGap(t.Context(), f.Pool, gap))
	f.addIdentity(1, 0)
	f.Identity = func(context.Context) error { return &dbidentity.RejectedError{Code: dbidentity.OtherAddress} }

	summary := f.status().Summary()
	require.Equal(t, "Database may be a copy", summary.Title)
	require.NotContains(t, summary.Detail, "missing")
	require.Equal(t, "Events may be missing", f.requireFinding("gap.slot-lost").Headline.Title)
}

func TestStatus_WaitsForSourceOnlyIfMonitorCanRecoverIt(t *testing.T) {
	t.Parallel()
	f := newFailedOverSource(t)
	require.Empty(t, f.problems(health.RecoveryRunning), "no monitor will recover it")

	stop := f.startAndAwait(heartbeat.Monitor)
	require.Equal(t, "source booking", f.requireFinding(health.RecoveryRunning).Subject)

	require.NoError(t, cdc.RecordGap(t.Context(), f.Pool, cdc.Gap{Source: "booking", Cause: cdc.Moved, Reason: cdc.MovedReason}))
	f.exec("UPDATE ebb.gaps SET found_at = now() - interval '1 min'")
	require.Empty(t, f.problems(health.RecoveryRunning), "the monitor has had enough time")
	stop(nil)

	f.exec("UPDATE ebb.gaps SET found_at = now()")
	f.addIdentity(1, 1)
	f.Identity = rejectAsMoved
	f.startAndAwait(heartbeat.Monitor, heartbeat.CheckResume+": the failover needs an operator")
	require.Empty(t, f.problems(health.RecoveryRunning), "Ebb's database comes first")
}

func TestStatus_WaitsForServicesAfterRecovery(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	f.addIdentity(2, 0)
	require.NotEmpty(t, f.problems(health.ServiceMissing), "the operator has to start them")

	f.startAndAwait(heartbeat.Compensator, "database identity: a recovery is running")
	f.exec("UPDATE ebb.database_identities SET finished_at = now()")
	require.Empty(t, f.problems(health.ServiceMissing, health.ServiceUnready))
	require.Contains(t, f.requireFinding(health.ServiceStarting).Message, "ebb run compensator")

	f.exec("UPDATE ebb.database_identities SET finished_at = now() - interval '1 min'")
	require.Empty(t, f.problems(health.ServiceStarting))
	require.NotEmpty(t, f.problems(health.ServiceUnready))
}

func TestStatus_GivesProcessTimeToStart(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	f.startAndAwait(heartbeat.Monitor, "first checks: "+heartbeat.ErrStarting.Error())
	f.requireFinding(health.ServiceStarting)
	require.Empty(t, f.problems(health.ServiceUnready))

	f.exec("UPDATE ebb.services SET started_at = now() - interval '1 min'")
	f.requireFinding(health.ServiceUnready)
}

func TestStatus_SaysWhatRecoveryOfSourceFound(t *testing.T) {
	t.Parallel()
	f := newSourceFixture(t, "aggregate: booking\noutbox: {table: public.events}")
	require.NoError(t, cdc.RecordGap(t.Context(), f.Pool, cdc.Gap{Source: "booking", Cause: cdc.Moved, Reason: cdc.MovedReason}))
	unlock, err := recovery.TryLock(t.Context(), f.dsn, "booking", recovery.Monitor)
	require.NoError(t, err)
	require.Equal(t, "source booking", f.requireFinding(health.RecoveryRunning).Subject)
	require.Empty(t, f.problems("gap.moved"))

	require.NoError(t, cdc.BlockGaps(t.Context(), f.Pool, "booking", 7))
	f.exec("INSERT INTO ebb.audits (source, waiting, stalls_at) VALUES ('booking', 150, now() + interval '1 hour')")
	unlock()
	testkit.Eventually(t, func() (bool, string) { return f.problems(health.RecoveryRunning) == "", "the lock is still held" })
	require.Regexp(t, `^Service lost 7 events\. .* at least 150 new events are waiting\.$`, f.requireFinding("gap.moved").Headline.String())
}

func TestStatus_ConfirmsRepairWithNewEvent(t *testing.T) {
	t.Parallel()
	f := newSourceFixture(t, "aggregate: trip\ntopic: Trips\ncreated_by: Booked\nunique_by: {Booked: once}")
	f.exec(`INSERT INTO ebb.destinations (name, version, hash, spec, aggregate, event_types, rules)
		VALUES ('pay', 1, '', '', 'trip', '{Booked}', '{}')`)
	produce := func(at time.Time) {
		require.NoError(t, f.KafkaClient.ProduceSync(t.Context(), &kgo.Record{Topic: "Trips", Timestamp: at}).FirstErr())
	}
	gap := cdc.Gap{Source: "trip", Cause: cdc.RowsMissing, Reason: "rows are missing"}
	require.NoError(t, cdc.RecordGap(t.Context(), f.Pool, gap))
	require.NoError(t, cdc.CloseGapsOf(t.Context(), f.Pool, "trip", cdc.Accepted))
	require.NoError(t, cdc.RecordGap(t.Context(), f.Pool, gap))
	require.Equal(t, "Events missing", f.requireFinding("gap.rows-missing").Headline.Title, "an accepted loss is no repair")

	produce(time.Now())
	require.NoError(t, cdc.CloseGapsOf(t.Context(), f.Pool, "trip", cdc.Repaired))
	s := f.status()
	require.Contains(t, s.Summary().Detail, "The repair of trip is not confirmed")
	require.Empty(t, s.Sources[0].Findings, "the source may be idle")

	produce(time.Now().Add(time.Minute))
	require.NotContains(t, f.status().Summary().Detail, "not confirmed")

	require.NoError(t, cdc.RecordGap(t.Context(), f.Pool, gap))
	returned := f.requireFinding("gap.rows-missing")
	require.Equal(t, "Events missing again", returned.Headline.Title)
	require.Contains(t, returned.Message, "returned after the repair at")
}
