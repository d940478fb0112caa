package e2e

import (
	"encoding/binary"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// production is an installation with one process per service, of whose database a test makes copies.
type production struct {
	*splitStack
	server   *databaseServer
	services []*harness.Service // all but the order service
	sandbox  *harness.Sim       // the destinations of the copies
}

// startProduction returns an installation that has confirmed one order. Its billing has no idempotency.
func startProduction(t *testing.T) *production {
	t.Helper()
	p := &production{server: startServer(t), sandbox: harness.StartSim(t)}
	f := chain().with(simulator.Billing, func(d *file) { d.idempotent = "false" })
	p.splitStack = startSplitInfra(t, f, harness.Options{DSN: p.server.DSN()})
	for _, name := range []string{"relay", "consumer", "compensator", "monitor"} {
		p.services = append(p.services, p.service(name))
	}
	producer := p.service("producer")
	producer.AwaitReady()
	p.awaitServices()
	p.orders = harness.OrdersAt(p.ebb, producer)
	p.await(p.create(), "CONFIRMED")
	return p
}

func (p *production) stopServices() {
	p.t.Helper()
	for _, service := range p.services {
		require.Zero(p.t, service.Stop())
	}
}

func (p *production) launchServices() {
	for _, service := range p.services {
		service.Launch()
	}
}

func (p *production) awaitServices() {
	p.t.Helper()
	for _, service := range p.services {
		service.AwaitReady()
	}
}

// promoteClone returns an installation on a promoted base backup.
func (p *production) promoteClone() *harness.Installation {
	p.t.Helper()
	backup := p.server.BaseBackup()
	clone := p.server.StartCopy(backup)
	clone.RestoreToNewTimeline(backup)
	return p.installOn(clone)
}

// startSnapshot returns an installation on a disk snapshot, which keeps its timeline. It restarts production's server.
func (p *production) startSnapshot() *harness.Installation {
	p.t.Helper()
	snapshot := p.server.Snapshot()
	p.ebb.DB().Reset()
	p.ebb.OrdersDB().Reset()
	return p.installOn(p.server.StartCopy(snapshot))
}

// installOn returns an installation that uses a copy of Ebb's database and the sandbox, but production's Kafka and source.
func (p *production) installOn(copied *testkit.Cluster) *harness.Installation {
	addresses, _ := p.ebb.Addresses()
	settings := []string{"EBB_DSN=" + copied.DSN("ebb"), "EBB_BROKERS=" + addresses.Brokers[0], "SAMPLE_DSN=" + p.ebb.OrdersDSN()}
	return p.ebb.With(append(settings, p.sandbox.URLs()...)...)
}

// requireCopyWaits starts a monitor and a consumer on a copy, and leaves them running once they have declined to resume.
func requireCopyWaits(t *testing.T, copied *harness.Installation) {
	t.Helper()
	for _, name := range []string{"monitor", "consumer"} {
		service := copied.NewService(name)
		service.Launch()
		require.Contains(t, service.AwaitRefusalToResume(), "may be a copy")
	}
}

// requireSafeAdvice checks that the only recovery that a copy's status suggests is a dry run, and that the copy refuses any.
func requireSafeAdvice(t *testing.T, copied *harness.Installation) {
	t.Helper()
	var status struct{ Findings []struct{ Fix suggest.Fix } }
	testkit.Eventually(t, func() (bool, string) { // status says to wait until the monitor has reported
		out := copied.Exec("status", "--json").Stdout
		status.Findings = nil
		require.NoError(t, json.NewDecoder(strings.NewReader(out)).Decode(&status))
		return len(status.Findings) > 0 && status.Findings[0].Fix.Command() == "ebb recover --dry-run", out
	})
	for _, f := range status.Findings {
		if strings.HasPrefix(f.Fix.Command(), "ebb recover") {
			require.Contains(t, f.Fix.Args, "--dry-run")
		}
	}
	for _, flag := range []string{"--dry-run", "--accept-loss"} {
		require.Contains(t, copied.Run(exitRejected, "recover", flag), "may be a copy")
	}
}

// Production stops for a deployment. Nothing but their addresses tells the copies from a successor.
func TestSuccessor_CopiesWaitWhileProductionIsStopped(t *testing.T) {
	t.Parallel()
	p := startProduction(t)
	copies := []*harness.Installation{p.startSnapshot(), p.promoteClone()}
	p.awaitServices() // the same processes resume after a restart
	requireCopyWaits(t, copies[1])
	p.await(p.create(), "CONFIRMED")

	p.stopServices()
	copies = append(copies, p.promoteClone(), p.startSnapshot())
	duringDeployment := p.create()
	for _, copied := range copies {
		requireCopyWaits(t, copied)
		requireSafeAdvice(t, copied)
	}

	p.launchServices() // new processes resume after a restart
	p.await(duringDeployment, "CONFIRMED")
	require.Len(t, p.effects("", simulator.Billing, simulator.Do), p.n)
	require.Empty(t, p.sandbox.Calls(simulator.Filter{}))
	require.Equal(t, "1", p.text("SELECT count(*)::text FROM ebb.database_identities"), "production needed no recovery")
	p.requireNoDuplicateEffects()
}

// TestFailover_ServicesResumeWithTwoMonitors covers a promotion under running processes.
func TestSuccessor_PromotionResumesOnlyInItsDeployment(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	s := startWith(t, chain(), harness.Options{DSN: server.DSN(), Partitions: 1, Env: []string{"EBB_DEPLOYMENT=production"}})
	s.await(s.create(), "CONFIRMED")
	standby := server.StartStandby(testkit.Asynchronous)
	standby.CatchUp()
	require.Zero(t, s.ebb.Stop())
	standby.Promote()

	s.ebb.Launch("EBB_DEPLOYMENT=staging")
	require.Contains(t, s.ebb.AwaitRefusalToResume(), "in deployment staging")
	requireSafeAdvice(t, s.ebb.With("EBB_DEPLOYMENT=staging"))
	require.Zero(t, s.ebb.Stop())

	s.ebb.Restart()
	s.requireNewOrderCompletes()
	s.requireNoDuplicateEffects()
}

// publishOldResult publishes the latest step result again, under an ID of the given age. That saves waiting for a standby to lag.
func (s *stack) publishOldResult(age time.Duration) {
	s.t.Helper()
	id := uuid.Must(uuid.NewV7())
	millis := binary.BigEndian.AppendUint64(nil, uint64(time.Now().Add(-age).UnixMilli()))
	copy(id[:6], millis[2:])
	s.text(`INSERT INTO ebb.outbox (id, aggregatetype, aggregateid, type, payload, version, schema_version)
		SELECT $1::text::uuid, aggregatetype, aggregateid, type, payload, version, schema_version FROM ebb.outbox
		WHERE aggregatetype = 'step' ORDER BY id DESC LIMIT 1 RETURNING type`, id.String())
}

func TestSuccessor_TwoMinutesBehindWaitsForTheOperator(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	s := startWith(t, chain(), harness.Options{DSN: server.DSN(), Partitions: 1})
	s.await(s.create(), "CONFIRMED")
	promote := server.keepStandby()
	s.publishOldResult(2 * time.Minute)
	s.await(s.create(), "CONFIRMED")

	promote()
	require.Contains(t, s.ebb.WaitLine("the failover needs an operator"), "may be a backup or a copy")
	s.ebb.DB().Reset()
	require.Equal(t, "1", s.text("SELECT count(*)::text FROM ebb.database_identities"), "the old primary is not fenced off")

	s.exits(0, "recover", "--in-flight", "1ms")
	s.awaitResumed()
	s.requireNewOrderCompletes()
	s.requireNoDuplicateEffects()
}

func TestSuccessor_ProductionDoubtsTheResultsOfAForcedTakeover(t *testing.T) {
	t.Parallel()
	p := startProduction(t)
	p.stopServices()
	clone := p.promoteClone().With("EBB_DEPLOYMENT=staging")
	clone.Run(0, "recover", "--takeover", "--in-flight", "1ms")
	var cloned []*harness.Service
	for _, name := range []string{"relay", "consumer", "compensator"} {
		service := clone.NewService(name)
		service.Launch()
		cloned = append(cloned, service)
	}
	id := p.create()
	p.await(id, "CONFIRMED")
	require.Empty(t, p.effects(id, simulator.Billing, simulator.Do), "only the sandbox has charged the order")
	for _, service := range cloned {
		require.Zero(t, service.Stop())
	}

	p.launchServices()
	for _, service := range p.services {
		service.AwaitRefusalToResume()
	}
	for _, flag := range []string{"--reason=as suggested", "--accept-loss"} {
		out := p.exits(exitFailed, "recover", flag)
		require.Contains(t, out, "in deployment staging")
		require.Regexp(t, `CALL .* billing +StepSucceeded`, out)
		require.Contains(t, out, "`ebb recover --foreign-results doubt`")
	}
	require.Equal(t, "1", p.text("SELECT count(*)::text FROM ebb.database_identities"), "nothing was changed")

	out, code := p.ebb.CLIWith([]string{"EBB_FAILPOINTS=recover.sagas=kill@1"}, "recover", "--foreign-results", "doubt", "--in-flight", "1ms")
	require.Equal(t, -1, code, out)
	p.exits(exitUsage, "recover", "--foreign-results", "import")
	p.exits(0, "recover", "--in-flight", "1ms") // remembers the choice
	p.awaitServices()
	p.awaitText("1", "SELECT count(*)::text FROM ebb.steps WHERE destination = 'billing' AND state = 'PARKED' AND doubt <> ''")
	p.exits(0, "saga", "resolve", p.sagaID(id), simulator.Billing, "--not-happened", "--yes", "--reason", "not in the ledger")

	p.await(p.create(), "CONFIRMED")
	p.awaitText("3", "SELECT count(*)::text FROM ebb.sagas WHERE state = 'COMPLETED'")
	require.Len(t, p.effects("", simulator.Billing, simulator.Do), p.n, "every order is charged at the real API")
	require.Contains(t, p.exits(0, "recover"), "no data was lost")
	p.requireNoDuplicateEffects()
}

// The backup predates a recovery, so the later results belong to an identity that it never had.
func TestSuccessor_OldBackupImportsTheResultsOfItsSuccessor(t *testing.T) {
	t.Parallel()
	s, server, backup := startWithBackup(t)
	s.exits(0, "recover", "--takeover", "--nothing-lost")
	s.awaitResumed()
	s.await(s.create(), "CONFIRMED")
	want := s.statuses()
	calls := s.sim.Stats().Calls
	require.Zero(t, s.ebb.Stop())
	server.Restore(backup)
	s.recoverOrders()

	require.Contains(t, s.exits(exitFailed, "recover"), "`ebb recover --foreign-results import`")
	s.exits(0, "recover", "--foreign-results", "import", "--in-flight", "1ms")
	s.ebb.Restart()
	s.awaitStatuses(want)
	require.Equal(t, calls, s.sim.Stats().Calls, "imported results need no call")
	s.requireNoDuplicateEffects()
}
