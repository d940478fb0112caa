package faults

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// TestRunAll_Deployments takes one installation through the life of its processes, while guests book.
func TestRunAll_Deployments(t *testing.T) {
	o := startReplicas(t, 1, harmless)
	o.killReplicaDuringCall()
	o.waitFor("the operator could not answer the interrupted calls", o.work)

	// No call may be in doubt from here on, so the operator leaves.
	o.deployChangedFile()
	o.moveWithOpenBookings(ebbServices()...)
	o.moveWithOpenBookings(replica)
	o.awaitCleanStatus()
}

// deployChangedFile replaces the only replica in a rolling deployment that changes the URL of the charges.
func (in *installation) deployChangedFile() {
	in.record("a rolling deployment changes the payment's file")
	const changedURL = "/charges?version=2"
	var sentChangedURL atomic.Bool
	in.api.Inject("", "POST /charges", func(r fakeapi.Request, charge fakeapi.Handler) fakeapi.Response {
		if r.Target == changedURL {
			sentChangedURL.Store(true)
		}
		return charge(r)
	})
	in.editFiles("consumers/payment.yaml", "url: /charges\n", "url: "+changedURL+"\n")
	lengthenTimeouts(in)
	in.hotel.takeBookings()
	in.install()
	in.record("the new replica starts")

	old := in.services
	successor := in.ebb.LaunchServices(replica)
	in.bookUntil("the new replica is not ready", func() string { return probe(successor[0].Ops(), "/readyz") })
	in.hotel.takeBookings()
	in.record("the old replica stops")
	old.Stop()
	in.record("the old replica has stopped")
	in.services = successor

	in.bookUntilDelivered()
	require.True(in.t, sentChangedURL.Load(), "no charge used the changed file")
}

// moveWithOpenBookings stops Ebb's processes while bookings wait for their vouchers and refunds, and
// starts others in their place.
func (in *installation) moveWithOpenBookings(services ...string) {
	in.record("the installation moves to %v", services)
	in.ebb.Run(0, "destination", "pause", "voucher", "--reason", "keeps bookings open")
	in.hotel.takeBookings()
	last := in.hotel.bookings[len(in.hotel.bookings)-1]
	in.waitFor("the bookings were not charged", func() string {
		if in.api.ledger()[last.reference].charges == 0 {
			return last.reference
		}
		return ""
	})
	in.services.Stop()
	require.NotEmpty(in.t, in.wrongAccounts(), "no booking is open")

	in.hotel.takeBookings()
	in.services = in.ebb.LaunchServices(services...)
	in.ebb.Run(0, "destination", "resume", "voucher", "--reason", "has moved")
	in.bookUntilDelivered()
}

// killReplicaDuringCall kills the only replica while a voucher is being issued, and starts it again.
func (in *installation) killReplicaDuringCall() {
	in.record("the replica is killed during a call")
	kill := killDuringCall(in)
	in.hotel.takeBookings()
	kill()
	release := in.stopServices(replica)
	defer release()

	in.hotel.takeBookings()
	dead := in.awaitFinding("service.dead", "ebb run all")
	require.Equal(in.t, "ebb run all", dead.Fix.Command())
	in.requireAdviceFitsReplicas()
}

// TestRunAll_ReplicasRecover damages the database of two replicas in turn. Neither is ever restarted.
func TestRunAll_ReplicasRecover(t *testing.T) { testRecoveries(t, 2) }

// A single replica has no peer that could run the recovery or keep the slot.
func TestRunAll_SingleReplicaRecovers(t *testing.T) { testRecoveries(t, 1) }

func TestRunAll_RecoversWithoutRegistry(t *testing.T) { testRecoveries(t, 1, withoutRegistry) }

func testRecoveries(t *testing.T, replicas int, prepare ...func(*installation)) {
	o := startReplicas(t, replicas, unattended, append(prepare, lengthenTimeouts)...)
	started := pids(o.services)
	o.requireReplicaRejectsCopy()

	o.record("a lagging standby is promoted")
	promote := promoteLaggingStandby(o.installation, o.own)
	o.hotel.takeBookings()
	promote()
	o.hotel.takeBookings()
	o.waitFor("the replicas did not recover without an operator", o.wrongAccounts)
	o.awaitFinding("failover.unreviewed", "")
	o.waitFor("the operator could not review the failover", o.work)

	o.restoreUnderReplicas()
	require.Equal(t, started, pids(o.services), "a replica was restarted")
}

// restoreUnderReplicas restores a snapshot of Ebb's database while the replicas run, and repairs the damage.
func (o *operator) restoreUnderReplicas() {
	o.record("a snapshot is restored")
	o.harm = repairable
	o.destroyed = ownCommits
	restore := restoreSnapshot(o.installation, o.own)
	o.hotel.takeBookings()
	restore()
	o.requireReplicasAwaitRecovery()
	o.check(o)
}

// requireReplicaRejectsCopy starts a replica on a copy of Ebb's database, with production's Kafka.
func (in *installation) requireReplicaRejectsCopy() {
	in.record("a replica starts on a copy")
	sandbox := startAPI(in.t)
	copied := in.own.startClone()
	staging := in.ebb.With("EBB_DSN="+copied.DSN(in.own.database), "API_URL="+sandbox.url).LaunchServices(replica)
	staging[0].AwaitRefusalToResume()
	in.bookUntilDelivered()
	require.Empty(in.t, probe(staging[0].Ops(), "/healthz"))
	require.NotEmpty(in.t, probe(staging[0].Ops(), "/readyz"))
	staging.Stop()
	copied.Stop()
	require.Empty(in.t, sandbox.ledger())
}

// requireReplicasAwaitRecovery checks that each replica stays alive on a restored database, and calls nothing.
func (in *installation) requireReplicasAwaitRecovery() {
	for _, p := range in.services {
		in.waitFor("a replica has not rejected the database", func() string {
			status, body := harness.Request(in.t, http.MethodGet, p.API()+"/api/status", "")
			if status == http.StatusServiceUnavailable && strings.Contains(body, "database-not-admitted") {
				return ""
			}
			return body
		})
	}
	in.hotel.takeBookings()
	rejection := in.awaitFinding("database.rejected", "")
	require.Contains(in.t, rejection.Fix.Args, "recover")
	for _, p := range in.services {
		for _, address := range []string{p.API(), p.Ops()} {
			require.Empty(in.t, probe(address, "/healthz"))
			require.NotEmpty(in.t, probe(address, "/readyz"))
		}
	}
	in.requireAdviceFitsReplicas()
	last := in.hotel.bookings[len(in.hotel.bookings)-1]
	require.Zero(in.t, in.api.ledger()[last.reference].charges, "a replica has used the restored database")
}

// TestRunAll_Startup starts a replica before everything that it needs, and adds one thing at a time.
func TestRunAll_Startup(t *testing.T) {
	skipUnlessEnabled(t)
	t.Parallel()
	in := newInstallation(t)
	in.harm = harmless
	in.requireReplicaRefusesEmptyDatabase()

	lengthenTimeouts(in)
	in.declareEmailHandler()
	in.ebb.Setenv("VOUCHER_URL=" + in.api.url)
	in.editFiles("consumers/voucher.yaml", "API_URL", "VOUCHER_URL")
	in.install()
	// These edits are never applied, so they would break the bookings only if a replica read the files.
	in.editFiles("consumers/payment.yaml", "url: /charges\n", "url: /unapplied\n")
	in.editFiles("sources/booking.yaml", "aggregate: booking", "aggregate: [")
	in.hotel.takeBookings()

	process := in.ebb.NewService(replica)
	in.startDuringOutage(process, "VOUCHER_URL=")
	in.awaitFinding("service.unready", "VOUCHER_URL")
	in.requireAdviceFitsReplicas(process.API())
	require.Zero(t, process.Stop())
	in.awaitFinding("service.missing", "consumer")
	in.requireAdviceFitsReplicas()

	process.Launch()
	in.services = harness.Processes{process}
	in.awaitFinding("service.missing", "Go handler email")
	in.own.cluster.Exec(in.own.database, "CREATE ROLE pipeline LOGIN PASSWORD 'pipeline' IN ROLE ebb_pipeline")
	handler := in.launchEmailHandler(in.api.url, withRole(t, in.own.dsn, "pipeline"))
	in.bookUntilDelivered()
	in.awaitCleanStatus()
	require.False(t, handler.HasLine("permission denied"))
}

func (in *installation) requireReplicaRefusesEmptyDatabase() {
	in.own.cluster.Exec(in.own.database, "CREATE DATABASE empty")
	refusal := in.ebb.With("EBB_DSN="+in.own.cluster.DSN("empty")).Run(harness.ExitFailed, "run", replica, "--ops", "127.0.0.1:0")
	require.Contains(in.t, refusal, "run `ebb admin migrate`")
	var migrated bool
	err := in.own.cluster.Connect("empty").QueryRow(in.t.Context(), "SELECT to_regnamespace('ebb') IS NOT NULL").Scan(&migrated)
	require.NoError(in.t, err)
	require.False(in.t, migrated)
}

// startDuringOutage launches a replica while Kafka and the registry do not answer, and then ends that outage.
func (in *installation) startDuringOutage(process *harness.Process, env ...string) {
	in.kafkaProxy.Freeze()
	in.registryProxy.Freeze()
	process.Launch(env...)
	process.WaitLine("msg=listening ops=")
	in.waitFor("the replica does not report the outage", func() string {
		objection := probe(process.Ops(), "/readyz")
		if strings.Contains(objection, "database identity") {
			return ""
		}
		return "/readyz returns: " + objection
	})
	require.Empty(in.t, probe(process.API(), "/healthz"))
	for _, proxy := range []*testkit.TCPProxy{in.kafkaProxy, in.registryProxy} {
		proxy.Thaw()
		proxy.Disconnect()
	}
}

// startReplicas starts a parallel test, and returns the operator of a healthy installation that runs `ebb run all`.
// Each of prepare runs before Ebb is set up.
func startReplicas(t *testing.T, replicas int, worst harm, prepare ...func(*installation)) *operator {
	skipUnlessEnabled(t)
	if *debeziumImage != "" {
		t.Skip("`ebb run all` streams with the relay")
	}
	t.Parallel()
	s := schedule{faults: []fault{{prepare: func(in *installation) { in.replicas = replicas }}}}
	for _, f := range prepare {
		s.faults = append(s.faults, fault{prepare: f})
	}
	in := startHealthy(t, s)
	in.services.AwaitReady()
	in.harm = worst
	return &operator{installation: in, began: time.Now()}
}

// lengthenTimeouts keeps a busy machine from leaving a voucher in doubt.
func lengthenTimeouts(in *installation) { in.editFiles("consumers/*", "timeout: 5s", "timeout: 30s") }

// bookUntil is like waitFor, and keeps some bookings open meanwhile.
func (in *installation) bookUntil(what string, objection func() string) {
	in.t.Helper()
	in.waitFor(what, func() string {
		if len(in.mismatches()) < 5 {
			in.hotel.takeBookings()
		}
		return objection()
	})
}

// bookUntilDelivered takes bookings, and waits until the ledger is exact without an operator.
func (in *installation) bookUntilDelivered() {
	in.t.Helper()
	in.hotel.takeBookings()
	in.waitFor("the bookings were not delivered", in.wrongAccounts)
}

func (in *installation) awaitCleanStatus() {
	in.t.Helper()
	in.waitFor("status is not clean", func() string { return in.readStatus().objections() })
}

// requireAdviceFitsReplicas checks that the commands, and the given consoles, never mention `ebb up`
// when they explain the installation, its latest booking or its first.
func (in *installation) requireAdviceFitsReplicas(consoles ...string) {
	in.t.Helper()
	texts := []string{in.runAndRecord("status").Output()}
	pages := []string{"/", "/destinations", "/destinations/voucher", "/sources"}
	for _, b := range []*booking{in.hotel.bookings[0], in.hotel.bookings[len(in.hotel.bookings)-1]} {
		texts = append(texts, in.runAndRecord("why", "booking/"+b.reference).Output())
		pages = append(pages, "/aggregates/booking/"+b.reference)
	}
	for _, console := range consoles {
		for _, page := range pages {
			_, body := harness.Request(in.t, http.MethodGet, console+page, "")
			texts = append(texts, body)
		}
	}
	for _, text := range texts {
		require.NotRegexp(in.t, `ebb\s+up\b`, text)
	}
}

// probe returns "" if a process answers a GET with 200, and otherwise what went wrong.
func probe(address, path string) (objection string) {
	if address == "" {
		return "the process is not listening"
	}
	client := http.Client{Timeout: testkit.Timeout, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get(address + path)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err.Error()
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Sprintf("%s: %s", response.Status, body)
	}
	return ""
}

func pids(ps harness.Processes) (ids []int) {
	for _, p := range ps {
		ids = append(ids, p.PID())
	}
	return ids
}

// withRole returns a DSN that connects as a role whose password is its name.
func withRole(t *testing.T, dsn, role string) string {
	parsed, err := url.Parse(dsn)
	require.NoError(t, err)
	parsed.User = url.UserPassword(role, role)
	return parsed.String()
}
