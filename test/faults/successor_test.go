package faults

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// These tests show that only a successor of Ebb's database takes over. The table has the remaining cases: copies that were
// made while production ran ("copy runs"), and a promotion or restart under running processes ("switchover", "server crashes").

// An up-to-date snapshot passes every check but that of its address.
func TestSuccessor_CopiesOfStoppedProductionWait(t *testing.T) {
	o := startProduction(t, harmless, 0)
	release := o.stopServices(ebbServices()...)
	copies := []*testkit.Cluster{o.own.startClone(), o.own.startSnapshot()}
	o.hotel.takeBookings()
	for _, copied := range copies {
		o.requireCopyWaits(o.ebb.With("EBB_DSN=" + copied.DSN(o.own.database)))
	}
	release() // new processes, after the restart that the snapshot has caused
	o.check(o)
}

func TestSuccessor_PromotionResumesOnlyInItsDeployment(t *testing.T) {
	o := startProduction(t, unattended, 0)
	promote := switchOver(o.installation, o.own)
	release := o.stopServices(ebbServices()...)
	promote()
	o.requireCopyWaits(o.ebb.With("EBB_DEPLOYMENT=staging"))
	release()
	o.check(o)
}

func TestSuccessor_TwoMinutesBehindWaits(t *testing.T) {
	o := startProduction(t, repairable, ownCommits)
	promote := promoteLaggingStandby(o.installation, o.own)
	o.publishOldResult(2 * time.Minute)
	o.hotel.takeBookings()
	promote()

	rejection := o.awaitFinding("database.rejected", "may be a backup or a copy")
	require.Equal(t, "ebb recover --dry-run", rejection.Fix.Command())
	o.check(o)
}

func TestSuccessor_ProductionRecoversFromAForcedTakeover(t *testing.T) {
	o := startProduction(t, repairable, 0)
	release := o.stopServices(consumer, compensator, monitor)
	o.routeTo(o.own.startClone())
	staging := o.ebb.With("EBB_DEPLOYMENT=staging")
	staging.Run(0, "recover", "--takeover", o.displacedBy(staging), "--in-flight", "1ms")
	o.bookAtSandbox(staging)
	o.routeTo(o.own.cluster)
	release()

	question := o.requireForeignQuestion("recover", "--accept-loss")
	require.Contains(t, question, "in deployment staging, which this database's services have never used")
	o.recoverAfterCopy(o.startEmptyBroker)
	o.check(o)
	o.requireNoEarlyOutcome()
}

// The service's database is cloned too, so the copy publishes events that the real service never wrote.
func TestSuccessor_ProductionRecoversFromACopiedService(t *testing.T) {
	if *debeziumImage != "" {
		t.Skip("the copy would need a Kafka Connect of its own")
	}
	o := startProduction(t, repairable, 0)
	completed := o.hotel.bookings[0]
	completed.final = true
	release := o.stopServices(ebbServices()...)
	copiedDSN := o.source.startClone().DSN(o.source.database)
	staging := o.ebb.With("EBB_DSN="+o.own.startClone().DSN(o.own.database), "HOTEL_DSN="+copiedDSN)
	o.record("%s", staging.Exec("recover", "--takeover", o.displacedBy(staging), "--accept-loss", "--in-flight", "1ms").Output())
	staging.Run(0, "recover", "--source", "booking", "--accept-loss")
	o.testAtSandbox(staging, copiedDSN, completed)
	o.hotel.takeBookings()
	release()

	o.requireForeignQuestion("recover")
	o.recoverAfterCopy(o.deleteAllTopics)
	o.check(o)
	o.runAndRecord("recover", "--source", "booking")
	for _, reference := range testBookings {
		require.Zero(t, o.api.ledger()[reference].charges, reference)
	}
	require.NotRegexp(t, `LOST .* booking/|service has lost|GapChanged not applied`, strings.Join(o.transcript, "\n"))
}

// The snapshot needs no recovery, so it publishes under production's own identity.
func TestSuccessor_ProductionRecoversFromASnapshotAtItsAddress(t *testing.T) {
	o := startProduction(t, repairable, 0)
	release := o.stopServices(consumer, compensator, monitor)
	releaseReader := o.stopServices(reader)
	snapshot := o.own.startSnapshot()
	o.ebb.Run(0, "recover", "--connect=") // admits production's server, which the test has restarted for the snapshot
	o.routeTo(snapshot)
	releaseReader()
	o.bookAtSandbox(o.ebb)
	o.routeTo(o.own.cluster)
	release()

	require.Contains(t, o.requireForeignQuestion("recover"), "its server has kept running")
	o.recoverAfterCopy(o.startEmptyBroker)
	o.check(o)
	o.requireNoEarlyOutcome()
}

// The other database is production itself, and the operator needs the evidence of that.
func TestSuccessor_BackupFromBeforeAFailoverImports(t *testing.T) {
	o := startProduction(t, repairable, ownCommits)
	backup := o.own.cluster.BaseBackup()
	switchOver(o.installation, o.own)()
	o.awaitFinding("failover.unreviewed", "")
	o.hotel.takeBookings()
	o.waitFor("the successor did not deliver the bookings", o.wrongAccounts)
	o.own.cluster.RestoreToNewTimeline(backup)

	question := o.requireForeignQuestion(o.awaitFinding("database.rejected", "").Fix.Args...)
	require.Contains(t, question, "created by the monitor after a failover")
	require.Contains(t, question, "your services' own address")
	o.check(o)
}

// startProduction starts a parallel test, and returns the operator of a healthy installation.
func startProduction(t *testing.T, worst harm, destroyed destruction) *operator {
	skipUnlessEnabled(t)
	t.Parallel()
	in := startHealthy(t, schedule{})
	in.harm = worst
	return &operator{installation: in, destroyed: destroyed, began: time.Now()}
}

// requireCopyWaits checks that a monitor and a consumer with the settings of a copy call nothing, and that its status
// suggests no recovery.
func (in *installation) requireCopyWaits(copied *harness.Installation) {
	in.t.Helper()
	sandbox := startAPI(in.t)
	copied = copied.With("API_URL=" + sandbox.url)
	// The command returns once Kafka knows that production has stopped.
	refusal := copied.Run(harness.ExitRejected, "recover", "--accept-loss")
	in.record("%s", refusal)
	require.Contains(in.t, refusal, "may be a copy")
	services := copied.LaunchServices(monitor, consumer)
	for _, service := range services {
		require.Contains(in.t, service.AwaitRefusalToResume(), "may be a copy")
	}

	var s status
	in.waitFor("the copy's status does not suggest a dry run", func() string { // it says to wait until the monitor has reported
		s = status{}
		require.NoError(in.t, json.Unmarshal([]byte(copied.Exec("status", "--json").Stdout), &s))
		if len(s.Findings) > 0 && s.Findings[0].Fix.Command() == "ebb recover --dry-run" {
			return ""
		}
		return "it reports: " + s.objections()
	})
	for _, f := range s.Findings {
		if slices.Contains(f.Fix.Args, "recover") {
			require.Contains(in.t, f.Fix.Args, "--dry-run", f.String())
		}
	}

	for _, service := range services {
		service.Stop()
	}
	require.Empty(in.t, sandbox.ledger())
}

// routeTo makes the address of Ebb's database lead to a server.
func (in *installation) routeTo(server *testkit.Cluster) {
	dsn, err := url.Parse(server.DSN(in.own.database))
	require.NoError(in.t, err)
	in.own.proxy.SetTarget(dsn.Host)
	in.own.proxy.Disconnect()
}

// bookAtSandbox lets a copy complete one booking and compensate another, both at a sandbox API.
func (in *installation) bookAtSandbox(copied *harness.Installation) {
	in.t.Helper()
	sandbox := startAPI(in.t)
	copied = copied.With("API_URL=" + sandbox.url)
	services := copied.LaunchServices(consumer, compensator)
	var placed, blocked *booking
	in.hotel.commit(func(tx pgx.Tx) {
		placed = in.hotel.place(tx, false)
		blocked = in.hotel.place(tx, true)
	})
	in.waitFor("the copy did not deliver the bookings", func() string {
		ledger := sandbox.ledger()
		if ledger[placed.reference].outcome == "COMPLETED" && ledger[blocked.reference].outcome == "COMPENSATED" {
			return ""
		}
		return fmt.Sprint(ledger)
	})
	services.Stop()
	require.Zero(in.t, in.api.ledger()[placed.reference].charges)
}

// testBookings are the references that only a copy of the service has.
var testBookings = []string{"STAGING1", "STAGING2"}

// testAtSandbox writes testBookings and the cancel of a real booking to a copy of the service's database. It lets a copy of
// Ebb deliver them to a sandbox API.
func (in *installation) testAtSandbox(copied *harness.Installation, serviceDSN string, canceled *booking) {
	in.t.Helper()
	db, err := pgxpool.New(in.t.Context(), serviceDSN)
	require.NoError(in.t, err)
	in.t.Cleanup(db.Close)
	service := &hotel{t: in.t, db: db}
	service.commit(func(tx pgx.Tx) {
		for _, reference := range testBookings {
			service.publish(tx, service.newEvent(&booking{reference: reference}, placedType))
		}
		service.publish(tx, service.newEvent(&booking{reference: canceled.reference}, canceledType))
	})

	sandbox := startAPI(in.t)
	copied = copied.With("API_URL=" + sandbox.url)
	services := copied.LaunchServices(reader, consumer, compensator)
	in.waitFor("the copy did not deliver its events", func() string {
		ledger := sandbox.ledger()
		isOpen := func(reference string) bool { return ledger[reference].outcome != "COMPLETED" }
		if slices.ContainsFunc(testBookings, isOpen) || ledger[canceled.reference].outcome != "COMPENSATED" {
			return fmt.Sprint(ledger)
		}
		return ""
	})
	services.Stop()
}

// displacedBy returns the address that Ebb tells a copy to pass to --takeover.
func (in *installation) displacedBy(copied *harness.Installation) string {
	in.t.Helper()
	refusal := copied.Run(harness.ExitRejected, "recover", "--dry-run")
	require.Contains(in.t, refusal, "its services will stop")
	return testkit.TakeoverAddress(in.t, refusal)
}

// recoverAfterCopy follows "Recover after a copy has run" in the recovery guide. The copy has stopped already.
func (in *installation) recoverAfterCopy(emptyKafka func()) {
	in.t.Helper()
	release := in.stopServices(ebbServices()...)
	defer release()
	require.Contains(in.t, in.runAndRecord("recover", "--dry-run", "--json").Stdout, `"calls":[{`)
	emptyKafka()
	in.own.cluster.Stop()
	in.own.cluster.Start()

	in.waitFor("the recovery does not list the loss", func() string { // Kafka Connect may still be starting
		report := in.runAndRecord("recover", "--in-flight", "1s").Output()
		if strings.Contains(report, "`ebb recover --accept-loss`") {
			return ""
		}
		return report
	})
	accepted := in.runAndRecord("recover", "--accept-loss", "--in-flight", "1s")
	require.Zero(in.t, accepted.Code, accepted.Output())
}

func (in *installation) startEmptyBroker() { in.replaceBroker(in.t.TempDir()) }

func (in *installation) deleteAllTopics() {
	listed, err := in.kafka.ListTopics(testkit.Context(in.t))
	require.NoError(in.t, err)
	in.deleteTopics(listed.Names()...)
}

// requireForeignQuestion runs a command that must list calls and ask whether to import them. It returns the output.
func (in *installation) requireForeignQuestion(args ...string) string {
	in.t.Helper()
	r := in.runAndRecord(args...)
	require.Equal(in.t, 1, r.Code, r.Output())
	require.Regexp(in.t, `CALL .* payment +StepSucceeded`, r.Output())
	require.Regexp(in.t, "(?s)Recover after a copy has run.*`ebb recover --foreign-results import`", r.Output())
	return r.Output()
}

func (in *installation) requireNoEarlyOutcome() {
	in.t.Helper()
	for reference, got := range in.api.ledger() {
		require.False(in.t, got.completedEarly, "the service was told that %s is completed before its voucher was issued", reference)
	}
}

// publishOldResult publishes the latest step result again, under an ID of the given age. That saves waiting for a standby to lag.
func (in *installation) publishOldResult(age time.Duration) {
	id := uuid.Must(uuid.NewV7())
	millis := binary.BigEndian.AppendUint64(nil, uint64(time.Now().Add(-age).UnixMilli()))
	copy(id[:6], millis[2:])
	in.own.cluster.Exec(in.own.database, `INSERT INTO ebb.outbox (id, aggregatetype, aggregateid, type, payload, version, schema_version)
		SELECT '`+id.String()+`', aggregatetype, aggregateid, type, payload, version, schema_version FROM ebb.outbox
		WHERE aggregatetype = 'step' ORDER BY id DESC LIMIT 1`)
}
