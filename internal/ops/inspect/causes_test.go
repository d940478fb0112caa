package inspect_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

// throttle plays orders whose charge is rate limited.
func (in incident) throttle(orders int) {
	in.Helper()
	for i := range orders {
		in.Play(fmt.Sprint("throttled-", i), wording.Waiting, event("placed", call("pay", "request", 429, "")))
	}
}

func (in incident) complete(order string) {
	in.Helper()
	in.Play(order, wording.Completed, event("placed", charge))
}

// addQuietDestination adds a destination that has no cause, because its only step waits for an operator.
func (in incident) addQuietDestination() {
	in.Helper()
	file := destinationFile("tax", "")["consumers/tax.yaml"]
	in.Apply(flowtest.Files{
		"consumers/tax.yaml": strings.Replace(file, "[placed, changed]", "taxed", 1),
		"sources/order.yaml": strings.Replace(orderSource, "placed: id", "placed: id, taxed: id", 1),
	})
	in.Play("parked", wording.NeedsAction, event("taxed", call("tax", "request", 418, "")))
}

// stopServices lets enough time pass that the last heartbeat no longer counts.
func (in incident) stopServices() {
	in.Helper()
	require.NoError(in, in.Advance(in.Context(), 2*time.Minute))
}

// A destination has one cause, with a count of waiting orders and a suggested command.
func TestCauses(t *testing.T) {
	t.Parallel()
	unavailable := saga.Result{Outcome: saga.OutcomeUnknown, InDoubt: true, Outage: true, Code: saga.ReasonHTTPStatus, Status: 503}
	for name, tt := range map[string]struct {
		history    func(incident)
		code       inspect.Code
		what, next string
	}{
		"paused": {func(in incident) {
			require.NoError(in, in.Store.Operator.Pause(in.Context(), "pay", 0, sagastore.Action{Who: "kim", Reason: "it double-books"}))
			in.Play("a", wording.Waiting, event("placed"))
		}, inspect.DestinationPaused, `^Paused. kim paused pay: “it double-books”. 1 order affected`, "ebb destination resume pay"},

		"down since its last success": {func(in incident) {
			in.write("a", "placed")
			in.finishCall(unavailable)
			in.Wait(30 * time.Minute)
			in.complete("b")
			in.Wait(31 * time.Minute)
			in.finishCall(unavailable)
		}, inspect.DestinationFailing, `^API down. pay returned 503. 1 order affected since 2026-01-01 00:30:02Z$`, "ebb destination pause pay"},

		"unreachable": {func(in incident) {
			in.write("a", "placed")
			in.finishCall(saga.Result{Outcome: saga.OutcomeNotSent, Code: saga.ReasonUnreachable, Reason: "connection refused"})
		}, inspect.DestinationFailing, `^API down. pay could not be reached. .*connection refused\)$`, "ebb destination pause pay"},

		"a retry is in flight during an outage": {func(in incident) {
			in.write("a", "placed")
			in.finishCall(saga.Result{Outcome: saga.OutcomeNotSent, Code: saga.ReasonUnreachable})
			in.Wait(time.Hour + time.Second)
			in.claim()
		}, inspect.DestinationFailing, `^API down. pay could not be reached`, "ebb destination pause pay"},

		"an undo is misconfigured": {func(in incident) {
			in.Play("a", wording.Waiting, event("placed", charge), event("canceled", call("pay", "undo", 401, "")))
		}, inspect.DestinationMisconfigured, `^Credentials rejected. pay returned 401`, "update the credential"},

		"a missing variable": {func(in incident) {
			in.write("a", "placed")
			in.finishCall(saga.Result{Outcome: saga.OutcomeMisconfigured, Code: saga.ReasonInvalidEnv, CodeArg: "PAY_URL"})
		}, inspect.DestinationMisconfigured, `^Misconfigured. pay needs a valid value in PAY_URL. 1 order affected`, "set PAY_URL"},

		"one order is throttled, and a later one succeeds": {func(in incident) {
			in.throttle(1)
			in.complete("a")
		}, inspect.DestinationBehind, `^Queued. pay is busy`, "wait for the backlog"},

		"too few are throttled to blame the destination": {func(in incident) {
			in.throttle(4)
		}, inspect.DestinationBehind, `^Rate limited. pay returned 429 Too Many Requests. 4 orders affected`, "to be retried"},

		"enough are": {func(in incident) {
			in.throttle(5)
		}, inspect.DestinationFailing, `^Rate limited. pay`, "ebb destination pause pay"},

		"the throttled orders predate a recent success": {func(in incident) {
			in.throttleAroundSuccess(2 * time.Minute)
		}, inspect.DestinationBehind, `^Rate limited. pay`, "to be retried"},

		"the quota ran out during a backlog": {func(in incident) {
			in.throttleAroundSuccess(30 * time.Minute)
		}, inspect.DestinationFailing, `^Rate limited. pay`, "ebb destination pause pay"},

		"queued": {func(in incident) {
			in.write("a", "placed")
			in.write("b", "placed")
			in.Wait(time.Hour)
		}, inspect.DestinationBehind, `^Queued. pay is busy. 2 orders affected since 2026-01-01 00:00:02Z`, "wait for the backlog"},

		"no consumer": {func(in incident) {
			in.write("a", "placed")
			in.stopServices()
		}, inspect.SagaUnattended, `No consumer is running for pay`, "ebb run consumer"},

		"no consumer has read the event": {func(in incident) {
			in.write("a", "placed")
			in.exec("UPDATE ebb.steps SET state = 'EXPECTED' WHERE destination = 'pay'")
			in.stopServices()
		}, inspect.SagaUnattended, `No consumer is running for pay`, "ebb run consumer"},

		"no compensator": {func(in incident) {
			in.complete("a")
			in.write("a", "canceled")
			in.stopServices()
			_, err := in.Store.Compensations.Sweep(in.Context(), 0, 1)
			require.NoError(in, err)
		}, inspect.SagaUnattended, `No compensator is running for pay`, "ebb run compensator"},

		"a hold outlasts its orders": {func(in incident) {
			in.exec("INSERT INTO ebb.compensation_holds (destination, active, reason) VALUES ('pay', true, 'too many')")
		}, inspect.DestinationHeld, `^Undo on hold. pay has failed too many requests. No orders affected`, "ebb saga undo-held"},

		"the destination has moved to another source": {func(in incident) {
			in.throttle(4)
			in.exec(`INSERT INTO ebb.destinations (name, version, hash, spec, aggregate, event_types, rules)
				VALUES ('pay', 2, 'y', '', 'booking', '{placed}', '{}')`)
		}, inspect.DestinationBehind, `4 bookings affected`, "to be retried"},

		"on hold": {func(in incident) {
			in.Apply(destinationFile("pay", "compensation_hold: { count: 3 }"))
			in.Play("a", wording.Undone, event("placed", call("pay", "request", 422, "")))
			in.Play("b", wording.NeedsAction, event("placed", call("pay", "request", 422, "")))
		}, inspect.DestinationHeld, `^Undo on hold. pay returned 422 Unprocessable Entity. 1 order affected`,
			"ebb saga undo-held --destination pay --reason TEXT"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in := newIncident(t)
			in.addQuietDestination()
			tt.history(in)

			causes, err := inspect.Causes(t.Context(), in.Pool, in.Store.Definitions)
			require.NoError(t, err)
			require.Len(t, causes, 1)
			require.Equal(t, "pay", causes[0].Impact.Destination)
			require.Equal(t, tt.code, causes[0].Code, causes[0].Message)
			require.Regexp(t, tt.what, causes[0].Message)
			require.Contains(t, causes[0].Fix.String(), tt.next)
		})
	}
}

func TestCauses_DoNotBlameTheAPIForAMissingKey(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.write("old", "placed")
	in.finishCall(sagastore.DecryptionFailure(&keyring.KeyError{ID: "k1"}))
	in.complete("new")

	work, err := inspect.ReadWork(t.Context(), inspect.StatusConfig{Env: testkit.Env(in.Pool), Store: in.Store})
	require.NoError(t, err)
	require.Len(t, work.Blocked, 1)
	require.Regexp(t, "^Encryption key missing.*key k1", work.Blocked[0].Message)
	require.Contains(t, work.Blocked[0].Fix.Note, keyring.Env)
	require.False(t, work.Blocked[0].Retrying())
	require.Contains(t, work.Destinations, inspect.DestinationState{Name: "pay", Health: wording.Up, Waiting: 1})
}

func TestCauses_DoNotBlameTheAPIForOneCallThatItPostpones(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	postponed := saga.Result{Outcome: saga.OutcomeRetry, Code: saga.ReasonHTTPStatus, Status: 503}
	health := func() wording.Health {
		work, err := inspect.ReadWork(t.Context(), inspect.StatusConfig{Env: testkit.Env(in.Pool), Store: in.Store})
		require.NoError(t, err)
		i := slices.IndexFunc(work.Destinations, func(d inspect.DestinationState) bool { return d.Name == "pay" })
		return work.Destinations[i].Health
	}
	in.write("old", "placed")
	in.finishCall(postponed)
	in.complete("new")
	in.Wait(time.Second)
	in.exec("UPDATE ebb.steps SET next_attempt_at = created_at WHERE state = 'READY'")
	in.finishCall(postponed)
	require.Equal(t, wording.Up, health())

	in.write("newer", "placed")
	in.finishCall(postponed)
	require.Equal(t, wording.Down, health())
}

// throttleAroundSuccess writes six orders. The first one's charge succeeds, and after a time, the others are rate limited.
func (in incident) throttleAroundSuccess(sinceSuccess time.Duration) {
	in.Helper()
	for i := range 6 {
		in.write(fmt.Sprint(i), "placed")
	}
	in.Wait(time.Second)
	in.finishCall(saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoNone})
	in.Wait(sinceSuccess)
	for range 5 {
		in.finishCall(saga.Result{Outcome: saga.OutcomeRetry, Code: saga.ReasonHTTPStatus, Status: 429})
	}
}
