package faults

import (
	"encoding/json"
	"flag"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

var longOutage = flag.Duration("outage", 0, "`duration` over which the bookings of the long outage are spread")

// A charge is in flight when the primary fails. Only that call is in doubt, however many bookings and cancels follow.
func TestOutage_DoubtDoesNotGrow(t *testing.T) {
	skipUnlessEnabled(t)
	t.Parallel()
	for _, length := range []struct {
		name     string
		rounds   int
		duration time.Duration
	}{
		{name: "short", rounds: 1},
		{name: "long", rounds: 12, duration: *longOutage},
	} {
		t.Run(length.name, func(t *testing.T) {
			t.Parallel()
			o := prepareOutage(t)
			o.replaceConsumer() // one that was killed before the outage must not matter
			standby := o.detachStandby()
			inFlight := o.book(o.gateway.withhold(), chargeStep)
			o.crashDuringCalls()

			for range length.rounds {
				o.takePublishedBookings()
				<-time.After(length.duration / time.Duration(length.rounds))
			}
			standby.Promote()

			require.Equal(t, []call{{chargeStep, inFlight}}, o.awaitParkedCalls())
			o.check(o.operator)
		})
	}
}

// The service writes bookings and cancels at each stage of the procedure in docs/guides/recovery.md.
func TestOutage_RestoreByTheGuideLeavesNothingInDoubt(t *testing.T) {
	skipUnlessEnabled(t)
	t.Parallel()
	o := prepareOutage(t)
	o.own.cluster.Dump(o.own.database)
	o.book(nil) // the dump lacks it, but Kafka has its results
	o.waitFor("the booking after the dump was not delivered", o.wrongAccounts)

	releaseServices := o.shutDown(consumer, compensator, monitor)
	o.awaitPublishedResults()
	o.takePublishedBookings()
	releaseReader := o.stopServices(reader)
	o.hotel.takeBookings()
	o.own.cluster.Load(o.own.database)
	o.hotel.takeBookings()
	releaseReader()
	o.runRecovery(0)
	o.hotel.takeBookings()
	releaseServices()

	require.Empty(t, o.awaitParkedCalls())
	o.check(o.operator)
}

// The standby lacks a retry, the call after a manual resolve, an undo and the call of a Go handler.
func TestOutage_LostCallsAreInDoubt(t *testing.T) {
	skipUnlessEnabled(t)
	t.Parallel()
	o := prepareOutage(t)
	o.startEmailHandler(o.gateway.url)
	canceled := o.hotel.bookings[0]
	resolved := o.book(fakeapi.LoseRequest, chargeStep)
	require.Equal(t, []call{{chargeStep, resolved}}, o.awaitParkedCalls())
	retried := o.book(throttle, chargeStep)
	o.waitFor("the first attempt was not made", o.gateway.untreated)
	standby := o.detachStandby()

	lost := []call{{chargeStep, retried}, {chargeStep, resolved}, {refundStep, canceled.reference}}
	for _, c := range lost {
		o.gateway.plan(c, o.gateway.withhold())
	}
	o.operator.answerParkedSteps()
	o.hotel.commit(func(tx pgx.Tx) { o.hotel.cancel(tx, canceled) })
	handled := o.book(o.gateway.withhold(), chargeStep, emailStep)
	lost = append(lost, call{chargeStep, handled}, call{emailStep, handled})
	o.crashDuringCalls()
	o.takePublishedBookings()
	standby.Promote()

	parked := o.awaitParkedCalls()
	require.Subset(t, parked, lost)
	require.Equal(t, referencesOf(lost), referencesOf(parked)) // the standby may also lack the results of their emails
	o.check(o.operator)
}

// An operator cancels two finished bookings, and their refunds are sent. Neither the standby nor Kafka gets the cancels. The service
// cancels one of the bookings during the outage, and the other one after the recovery.
func TestOutage_LostOperatorCancelIsNotRefundedTwice(t *testing.T) {
	skipUnlessEnabled(t)
	t.Parallel()
	o := prepareOutage(t)
	o.book(nil)
	o.book(nil)
	canceled := o.hotel.bookings[len(o.hotel.bookings)-2:]
	o.waitFor("the bookings were not delivered", o.wrongAccounts)
	o.awaitPublishedResults()
	standby := o.detachStandby()
	releaseReader := o.stopServices(reader)

	var refunds []call
	for _, b := range canceled {
		refund := call{refundStep, b.reference}
		refunds = append(refunds, refund)
		o.gateway.plan(refund, o.gateway.withhold())
		o.ebb.Run(0, "saga", "cancel", b.reference, "--yes", "--reason", "the guest has called")
	}
	o.crashDuringCalls()
	o.hotel.commit(func(tx pgx.Tx) { o.hotel.cancel(tx, canceled[0]) })
	o.hotel.takeBookings()
	standby.Promote()
	releaseReader()

	o.awaitFinding("failover.unreviewed", "")
	o.hotel.commit(func(tx pgx.Tx) { o.hotel.cancel(tx, canceled[1]) })
	require.ElementsMatch(t, refunds, o.awaitParkedCalls())
	o.check(o.operator)
}

// A consumer that does not report may have sent anything, so every event since the standby's last commit is in doubt.
func TestOutage_SilentConsumerLeavesAllInDoubt(t *testing.T) {
	skipUnlessEnabled(t)
	t.Parallel()
	for _, silence := range []struct {
		name string
		// begin crashes the primary while the consumer has a claim that the standby lacks. end, if not nil, revives the consumer.
		begin func(*outage) (end func())
	}{
		{name: "killed", begin: killConsumerInOutage},
		{name: "cut off from Kafka", begin: cutConsumerOffFromKafka},
		{name: "frozen before it sends", begin: freezeConsumerBeforeSend},
	} {
		t.Run(silence.name, func(t *testing.T) {
			t.Parallel()
			o := prepareOutage(t)
			standby := o.detachStandby()
			known := len(o.hotel.events)
			end := silence.begin(o)
			name := o.processOf(consumer).HostAndPID()
			o.hotel.cancelLatest()
			o.book(nil)
			o.waitFor("the events were not published", o.unpublished)
			standby.Promote()

			o.awaitFinding("failover.unreviewed", name)
			if end != nil {
				end()
			}
			var want []call
			for _, e := range o.hotel.events[known:] {
				step := chargeStep
				if e.cancels() {
					step = refundStep
				}
				want = append(want, call{step, e.booking.reference})
			}
			require.ElementsMatch(t, want, o.awaitParkedCalls())
			o.check(o.operator)
		})
	}
}

func killConsumerInOutage(o *outage) func() {
	o.book(o.gateway.withhold(), chargeStep)
	o.crashDuringCalls()
	o.processOf(consumer).Kill() // the next wait starts its replacement
	return nil
}

// cutConsumerOffFromKafka lets the consumer retry a call while it reaches the primary but not Kafka. The other processes need
// the same proxy, so the consumer is then frozen to keep it away from Kafka.
func cutConsumerOffFromKafka(o *outage) func() {
	reference := o.book(throttle, chargeStep)
	o.waitFor("the first attempt was not made", o.gateway.untreated)
	o.kafkaProxy.Freeze()
	o.gateway.plan(call{chargeStep, reference}, o.gateway.withhold())
	o.waitFor("the call was not retried without Kafka", o.gateway.untreated)
	p := o.processOf(consumer)
	p.Pause()
	o.kafkaProxy.Thaw()
	o.kafkaProxy.Disconnect()
	o.crashDuringCalls()
	return func() {
		p.Resume()
		p.WaitLine("resuming after the recovery")
	}
}

// freezeConsumerBeforeSend leaves the consumer with a claim whose request it can still send after the recovery.
func freezeConsumerBeforeSend(o *outage) func() {
	p := o.processOf(consumer)
	require.Zero(o.t, p.Stop())
	p.Launch("EBB_FAILPOINTS=worker.before-send=pause@1")
	o.book(nil)
	p.WaitLine("failpoint worker.before-send: pause")
	p.Pause()
	o.crashDuringCalls()
	return func() {
		p.Resume()
		p.Signal(syscall.SIGUSR1)
		p.WaitLine("resuming after the recovery")
	}
}

// By their times, the old primary's last commit and the event that was sent both come an hour after the recovery, and so
// after the events of the outage.
func TestOutage_DoubtIgnoresClocksAndKilledRecoveries(t *testing.T) {
	skipUnlessEnabled(t)
	t.Parallel()
	o := prepareOutage(t)
	releaseMonitor := o.shutDown(monitor)
	o.own.cluster.Exec(o.own.database, "UPDATE ebb.offsets SET updated_at = updated_at + interval '1 hour'")
	standby := o.detachStandby()
	o.setClockError("1 hour")
	o.source.cluster.Exec(o.source.database, "ALTER TABLE hotel.message_log ALTER logged_at SET DEFAULT clock_timestamp() + clock_error()")
	inFlight := o.book(o.gateway.withhold(), chargeStep)
	o.setClockError("0")
	o.crashDuringCalls()
	o.takePublishedBookings()
	standby.Promote()

	for _, phase := range []string{"begun", "stream", "ids", "destinations", "doubt", "sagas", "decisions", "results", "groups"} {
		o.runRecovery(exitKilled, "EBB_FAILPOINTS=recover."+phase+"=kill")
		o.ebb.NewService(compensator).Rejection() // no service may start before the recovery has finished
	}
	o.runRecovery(0)
	releaseMonitor()

	require.Equal(t, []call{{chargeStep, inFlight}}, o.awaitParkedCalls())
	o.check(o.operator)
}

// setClockError sets the interval that the source's SQL function clock_error returns. Unlike a new column default, that
// does not make the server describe the table again, which would stop the relay during the outage.
func (o *outage) setClockError(interval string) {
	o.source.cluster.Exec(o.source.database, "CREATE OR REPLACE FUNCTION clock_error() RETURNS interval RETURN interval '"+interval+"'")
}

// promoteAfterOutage and restoreAfterOutage are rows of the fault table. The service takes bookings while Ebb's database is down.
func promoteAfterOutage(in *installation) func() {
	standby := in.detachStandby()
	return in.crashUntil(standby.Promote)
}

func restoreAfterOutage(in *installation) func() {
	backup := in.own.cluster.BaseBackup()
	return in.crashUntil(func() { in.own.cluster.RestoreToNewTimeline(backup) })
}

// crashUntil crashes Ebb's database. The result replaces it, and requires that no voucher waits for an operator.
func (in *installation) crashUntil(replace func()) (end func()) {
	in.own.cluster.Crash()
	return func() {
		in.reach("published bookings", in.unpublished)
		replace()
		in.waitFor("the bookings of the outage were not delivered without an operator", in.wrongAccounts)
	}
}

// detachStandby returns a standby of Ebb's database that has all commits so far, and gets no later ones.
func (in *installation) detachStandby() *testkit.Standby {
	standby := in.own.cluster.StartStandby(testkit.Asynchronous)
	standby.CatchUp()
	standby.Disconnect()
	return standby
}

// outage is an installation in which no destination is idempotent. Every call in doubt is therefore parked, and every
// repeated call shows in the ledger.
type outage struct {
	*installation
	gateway  *gateway
	operator *operator
}

// prepareOutage returns an installation that has delivered its first bookings.
func prepareOutage(t *testing.T) *outage {
	o := &outage{}
	useGateway := func(in *installation) {
		o.gateway = startGateway(in.api)
		in.editFiles("consumers/*", "timeout: 5s", "timeout: 30s") // a withheld response must outlast the primary
		in.editFiles("consumers/payment.yaml", "idempotent: { same_response: true }", "idempotent: false\nbreaker: { after: 1000 }")
		in.editFiles("consumers/payment.yaml", "\nresult:\n", "\nresult:\n  - retry: status == 429\n")
	}
	o.installation = startHealthy(t, schedule{faults: []fault{{prepare: useGateway}}})
	// ANALYZE makes the server describe the table again, and the relay then waits for Ebb's database. That is safe,
	// but these tests need the events of an outage in Kafka.
	o.source.cluster.Exec(o.source.database, "ALTER SYSTEM SET autovacuum = off")
	o.source.cluster.Exec(o.source.database, "SELECT pg_reload_conf()")
	o.harm = unattended
	o.operator = &operator{installation: o.installation, began: time.Now()}
	return o
}

// book places a booking whose steps meet a fault, and returns its reference. The guest never cancels it, because the
// undos of a booking from the lost period are in doubt whenever its cancel is written.
func (o *outage) book(planned fakeapi.Fault, steps ...string) (reference string) {
	o.hotel.commit(func(tx pgx.Tx) {
		b := o.hotel.place(tx, false)
		b.final = true
		reference = b.reference
		for _, step := range steps {
			o.gateway.plan(call{step, reference}, planned)
		}
	})
	return reference
}

// takePublishedBookings waits for the new events to reach Kafka, where a recovery could take them for lost ones.
func (o *outage) takePublishedBookings() {
	o.hotel.takeBookings()
	o.waitFor("the bookings were not published", o.unpublished)
}

// awaitPublishedResults waits until Kafka has the results of all steps that the database has.
func (o *outage) awaitPublishedResults() {
	var results int
	row := o.own.cluster.Connect(o.own.database).QueryRow(o.t.Context(), "SELECT count(*) FROM ebb.outbox WHERE aggregatetype = 'step'")
	require.NoError(o.t, row.Scan(&results))
	o.waitFor("the results were not published", func() string {
		if n := o.countRecords(testkit.TopicStep); n < results {
			return fmt.Sprintf("%d of %d results are in Kafka", n, results)
		}
		return ""
	})
}

// crashDuringCalls crashes the primary once the withheld calls have taken effect, and then lets their responses through.
func (o *outage) crashDuringCalls() {
	o.waitFor("the calls were not made", o.gateway.untreated)
	o.own.cluster.Crash()
	o.record("the primary has crashed")
	o.gateway.open()
}

func (o *outage) processOf(name string) *harness.Process { return o.services.Named(name)[0] }

// replaceConsumer kills the consumer, and waits until a new one has accounted for it.
func (o *outage) replaceConsumer() {
	p := o.processOf(consumer)
	p.Kill()
	p.Launch("EBB_LOG_LEVEL=debug")
	p.WaitLine("replaced the earlier announcements")
}

// shutDown is like stopServices, but never kills a process that is slow to exit.
func (o *outage) shutDown(names ...string) (release func()) {
	o.services.Named(names...).Stop()
	return o.stopServices(names...)
}

// exitKilled is the exit code of a command that a failpoint has killed.
const exitKilled = -1

// runRecovery runs `ebb recover` until it exits with a code. It can fail while services are stopping, or Kafka Connect is starting.
func (o *outage) runRecovery(code int, env ...string) {
	o.t.Helper()
	o.waitFor(fmt.Sprint("ebb recover did not exit with code ", code), func() string {
		r := o.ebb.With(env...).Exec(o.operator.complete([]string{"recover"})...)
		result := fmt.Sprintf("%s(exit code %d)", r.Output(), r.Code)
		o.record("$ %s ebb recover\n%s", strings.Join(env, " "), result)
		if r.Code != code {
			return result
		}
		return ""
	})
}

// awaitParkedCalls waits until each booking is either finished or waits for an operator, and returns the parked calls.
func (o *outage) awaitParkedCalls() (parked []call) {
	o.t.Helper()
	o.waitFor("some bookings are neither finished nor parked", func() string {
		var unfinished []string
		for _, m := range o.mismatches() {
			unfinished = append(unfinished, m.booking.reference)
		}
		listed := o.run("saga", "list", "--state", "OPEN", "--limit", "1000", "--json")
		if listed.Code != 0 {
			return listed.Output()
		}
		parked = nil
		for line := range strings.Lines(listed.Stdout) {
			var v sagaView
			require.NoError(o.t, json.Unmarshal([]byte(line), &v))
			unfinished = append(unfinished, v.Reference)
			parked = append(parked, v.parkedCalls()...)
		}
		waiting := referencesOf(parked)
		return strings.Join(slices.DeleteFunc(unfinished, func(reference string) bool { return slices.Contains(waiting, reference) }), " ")
	})
	o.record("parked: %v", parked)
	return parked
}

func (v sagaView) parkedCalls() (parked []call) {
	for _, step := range v.Steps {
		if step.State == "PARKED" {
			parked = append(parked, call{step.Destination + " " + step.Direction, v.Reference})
		}
	}
	return parked
}

// referencesOf returns the sorted references of the calls' bookings, each once.
func referencesOf(calls []call) (references []string) {
	for _, c := range calls {
		references = append(references, c.reference)
	}
	slices.Sort(references)
	return slices.Compact(references)
}
