package faults

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// TestProgram_Deployments takes a program with a handler inside through a kill, a panic and a rolling deployment.
func TestProgram_Deployments(t *testing.T) {
	o := startPrograms(t, firstRelease, 2)
	o.requireOneHeartbeatEach()
	o.killProgramsDuringCharge()
	o.waitFor("the operator could not answer the interrupted calls", o.work)

	// No call may be in doubt for good from here on, so the operator leaves.
	o.panicInOneCharge()
	o.deployCodeAndFile()
	o.awaitCleanStatus()
	o.requireTimesInUTC()
}

// requireOneHeartbeatEach checks that the handlers add no process to the list of services.
func (in *installation) requireOneHeartbeatEach() {
	rows, _ := in.own.cluster.Connect(in.own.database).Query(in.t.Context(), "SELECT pid FROM ebb.services")
	reporting, err := pgx.CollectRows(rows, pgx.RowTo[int])
	require.NoError(in.t, err)
	require.ElementsMatch(in.t, pids(in.services), reporting)
}

// holdNextCharge places a booking, and waits until the API has charged it. The response is withheld until release is called.
func (in *installation) holdNextCharge() (b *booking, release func()) {
	released := make(chan struct{})
	in.hotel.commit(func(tx pgx.Tx) {
		b = in.hotel.place(tx, false)
		b.final = true
		in.api.InjectOnce(b.reference, stepRoutes[chargeStep], fakeapi.HoldResponse(released))
	})
	in.waitFor("the booking was not charged", func() string {
		if in.api.ledger()[b.reference].charges == 0 {
			return b.reference
		}
		return ""
	})
	return b, func() { close(released) }
}

func (in *installation) killProgramsDuringCharge() {
	in.record("the programs are killed during a charge")
	in.hotel.takeBookings()
	_, respond := in.holdNextCharge()
	in.services.Kill()
	respond()
	restart := in.stopServices(replica)
	defer restart()

	in.hotel.takeBookings()
	dead := in.awaitFinding("service.dead", "ebb.Run")
	require.Empty(in.t, dead.Fix.Args, "no command starts the program")
}

func (in *installation) panicInOneCharge() {
	in.record("the handler panics")
	started := pids(in.services)
	in.api.InjectOnce("", stepRoutes[chargeStep], fakeapi.Respond(fakeapi.Response{Status: statusPanic}))
	in.bookUntilDelivered()
	require.True(in.t, slices.ContainsFunc(in.services, func(p *harness.Process) bool { return p.HasLine("unexpected teapot") }))
	require.Equal(in.t, started, pids(in.services), "a program was restarted")
}

// deployCodeAndFile adds an optional field to the payment's file and to its handler, as the generated deployment does.
func (in *installation) deployCodeAndFile() {
	in.record("a rolling deployment adds a field to the payment's input")
	var sentGuest atomic.Bool
	in.api.Inject("", stepRoutes[chargeStep], func(r fakeapi.Request, charge fakeapi.Handler) fakeapi.Response {
		if fakeapi.DecodeJSON[guestInput](r).Guest != "" {
			sentGuest.Store(true)
		}
		return charge(r)
	})
	in.editFiles("consumers/payment.yaml", "input:\n", "input:\n  guest: \"{{ event.guest }}\"\n")
	require.Contains(in.t, in.checkRelease(firstRelease, 1), "input.guest is not a field")
	in.checkRelease(guestRelease, 0)
	in.requireCheckKeepsHandler()

	in.hotel.takeBookings()
	in.install()
	in.bookUntil("the old replicas do not report the file", func() string {
		objection := probe(in.services[0].Ops(), "/readyz")
		if strings.Contains(objection, "input.guest") {
			return ""
		}
		return "/readyz returns: " + objection
	})
	for i, old := range in.services {
		in.hotel.takeBookings()
		successor := in.launchProgram(guestRelease)
		in.bookUntil("the new replica is not ready", func() string { return probe(successor.Ops(), "/readyz") })
		require.Zero(in.t, old.Stop())
		in.services[i] = successor
	}
	in.ebb.Run(0, "apply", "--wait=2m")
	in.bookUntilDelivered()
	require.True(in.t, sentGuest.Load(), "no charge had the new field")
}

// requireCheckKeepsHandler checks a project that has lost both the payment's file and its handler, as in a rollback.
func (in *installation) requireCheckKeepsHandler() {
	project := in.t.TempDir()
	require.NoError(in.t, os.Mkdir(filepath.Join(project, "consumers"), 0o755))
	refusal := in.ebb.With("EBB_CHECK_FILES="+project).Run(harness.ExitFailed, "run", replica)
	require.Contains(in.t, refusal, "destination payment has no file, but is still in use")

	check := in.ebb.With("EBB_CHECK_FILES="+project, releaseVariable+"="+firstRelease).NewProgram("check", os.Args[0])
	check.Launch()
	require.Zero(in.t, check.Wait(), "a registered destination may keep its handler")
}

// checkRelease checks the project's files against a release, requires the exit code, and returns the output.
func (in *installation) checkRelease(release string, want int) string {
	check := in.ebb.With("EBB_CHECK_FILES="+in.dir, releaseVariable+"="+release).NewProgram("check", os.Args[0])
	check.Launch()
	require.Equal(in.t, want, check.Wait(), check.Output())
	return check.Output()
}

// requireTimesInUTC checks that the console does not show the time zone of the program.
func (in *installation) requireTimesInUTC() {
	aggregate := "/aggregates/booking/" + in.hotel.bookings[0].reference
	paths := []string{"/", aggregate, "/api/status", "/api" + aggregate, "/api/activity", "/api/destinations/payment/calls"}
	for _, path := range paths {
		var status int
		var body string
		// On a busy machine, the console's queries can time out.
		testkit.Eventually(in.t, func() (bool, string) {
			status, body = harness.Request(in.t, http.MethodGet, in.services[0].API()+path, "")
			return status != http.StatusServiceUnavailable, path + " is unavailable"
		})
		require.Equal(in.t, http.StatusOK, status, path)
		require.NotRegexp(in.t, `(\+|&#43;|%2B)05(:|%3A)?30|\bIST\b`, body, path)
	}
}

// A release that cannot decode a charge in doubt must neither settle it nor lose it.
func TestProgram_UndecodableCallStaysInDoubt(t *testing.T) {
	o := startPrograms(t, firstRelease, 1)
	b, respond := o.holdNextCharge()
	o.services.Kill()
	respond()

	o.services = harness.Processes{o.launchProgram(faultyRelease)}
	var parked []sagaView
	o.waitFor("the charge did not park", func() string {
		parked = o.parkedSagas()
		if len(parked) == 0 {
			return "nothing is parked"
		}
		return ""
	})
	why := strings.Join(strings.Fields(o.runAndRecord("why", "booking/"+b.reference).Output()), " ")
	require.Contains(t, why, "input.reference does not fit the Go type int64")
	require.Contains(t, why, "stays in doubt until you deploy corrected code and retry it")
	require.Contains(t, why, "Outcome unknown")

	o.services.Stop()
	o.services = harness.Processes{o.launchProgram(firstRelease)}
	o.ebb.Run(0, "saga", "retry", parked[0].ID, "--yes", "--reason", "the code is corrected")
	o.bookUntilDelivered()
	o.awaitCleanStatus()
}

func TestProgram_ReplicasRecover(t *testing.T) {
	o := startPrograms(t, firstRelease, 2)
	started := pids(o.services)
	o.restoreUnderReplicas()
	require.Equal(t, started, pids(o.services), "a program was restarted")
}

// A recovery waits for the lock of a running call. A frozen program can lose that lock, so its call could overlap with the
// next attempt.
func TestProgram_ExitsIfCallOutlastsRecovery(t *testing.T) {
	o := startPrograms(t, stubbornRelease, 1)
	o.harm = repairable
	o.destroyed = ownCommits
	backup := o.own.cluster.Snapshot()
	b, respond := o.holdNextCharge()
	o.own.cluster.Restore(backup)
	program := o.services[0]
	program.AwaitRejection()

	program.Pause()
	o.own.cluster.Exec(o.own.database, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name LIKE 'ebb%'")
	o.ebb.Run(0, "recover")
	program.Resume()
	require.Equal(t, 1, program.Wait())
	require.True(t, program.HasLine("an earlier handler call has not returned"))
	require.Equal(t, 1, o.api.entries.Count(b.reference, "call"))

	respond()
	o.check(o)
}

// startPrograms is like startReplicas, for a program with a handler inside and without a registry.
func startPrograms(t *testing.T, release string, replicas int) *operator {
	return startReplicas(t, replicas, harmless, withoutRegistry, func(in *installation) {
		in.release = release
		require.NoError(t, os.WriteFile(filepath.Join(in.dir, "consumers", "payment.yaml"), []byte(paymentHandlerFile), 0o644))
		in.editFiles("consumers/voucher.yaml", "timeout: 5s", "timeout: 30s") // a busy machine must not leave one in doubt
	})
}

// launchProgram starts a replica of the hotel's own program.
func (in *installation) launchProgram(release string) *harness.Process {
	p := in.ebb.With(releaseVariable+"="+release, "TZ=Asia/Kolkata").NewProgram(replica, os.Args[0])
	p.Launch()
	return p
}
