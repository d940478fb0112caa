package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
)

// The call for "sent" has left no record, so it is in doubt however many bookings follow.
func TestOutage_DoubtDoesNotGrow(t *testing.T) {
	t.Parallel()
	for _, bookings := range []int{5, 60} {
		t.Run(fmt.Sprint(bookings, " bookings"), func(t *testing.T) {
			t.Parallel()
			s := startTrips(t, nil)
			s.service("monitor").AwaitReady()
			s.taxi.Kill() // a process that was killed and replaced long ago does not matter
			s.taxi.Restart()
			s.taxi.WaitLine("replaced the earlier announcements")
			standby := s.detachStandby()
			s.complete("sent")

			s.server.Crash()
			outage := s.bookMany(bookings)
			standby.Promote()
			s.relay.Launch()
			s.taxi.WaitLine("resuming after the recovery")

			require.Equal(t, []string{"do sent"}, s.settle())
			require.ElementsMatch(t, append(outage, "do known", "do sent", "do last"), s.effects())
		})
	}
}

func TestOutage_KilledConsumerLeavesAllInDoubt(t *testing.T) {
	t.Parallel()
	s := startTrips(t, nil)
	monitor := s.service("monitor")
	monitor.AwaitReady()
	standby := s.detachStandby()
	s.complete("sent")

	s.server.Crash()
	outage := s.bookMany(3)
	killed := workerName(s.taxi)
	s.taxi.Kill()
	standby.Promote()
	s.relay.Launch()
	s.taxi.Launch()
	monitor.WaitLine("resuming after the recovery")

	require.ElementsMatch(t, append(outage, "do sent"), s.settle())
	require.ElementsMatch(t, []string{"do known", "do sent", "do last"}, s.effects())
	require.Contains(t, s.exits(0, "recover", "--json"), killed)
}

func TestOutage_RestoreByTheGuideLeavesNewEventsAlone(t *testing.T) {
	t.Parallel()
	s := startTrips(t, nil)
	restore := s.server.keepDump()
	s.complete("recent")
	services := []*harness.Service{s.taxi, s.compensator, s.relay}
	for _, service := range services {
		require.Zero(t, service.Stop())
	}

	s.publish("Canceled", "known")
	s.publish("Booked", "brief")
	restore()
	s.publish("Canceled", "brief")
	outage := s.bookMany(3)
	s.exits(0, "recover")
	for _, service := range services {
		service.Launch()
	}

	s.awaitEffect("undo known")
	require.Subset(t, []string{"do recent"}, s.settle(), "only the result of recent may have missed Kafka")
	want := append(outage, "do known", "undo known", "do recent", "do last")
	if slices.Contains(s.effects(), "do brief") { // its call may start before its cancel is read
		s.awaitEffect("undo brief")
		want = append(want, "do brief", "undo brief")
	}
	require.ElementsMatch(t, want, s.effects())
}

// The standby lacks a retry, the call after a manual resolve, an undo and a call of a Go handler.
func TestOutage_LostCallsAreInDoubt(t *testing.T) {
	t.Parallel()
	s := startTrips(t, map[string]string{"guide": guideFile})
	harness.StartHandler(t, s.ebb, guideAPIVariable+"="+s.api.url)
	s.refuse("do resolved", apiResponse{lost: true})
	s.publish("Booked", "resolved")
	s.awaitStep("resolved", "do", "PARKED")
	s.refuse("do retried", respondWith(http.StatusTooManyRequests, "{}"))
	s.publish("Booked", "retried")
	s.awaitStep("retried", "do", "READY")
	standby := s.detachStandby()

	s.accept("do retried")
	s.accept("do resolved")
	resolved := s.text("SELECT id::text FROM ebb.sagas WHERE aggregate_id = 'resolved'")
	s.exits(0, "saga", "resolve", resolved, "taxi", "--not-happened", "--yes", "--reason", "not in the ledger")
	s.publish("Canceled", "known")
	s.publish("GuideRequested", "handled")
	lost := []string{"do retried", "do resolved", "undo known", "do handled"}
	for _, call := range lost {
		s.awaitEffect(call)
	}
	s.server.Crash()
	outage := s.bookMany(3)
	standby.Promote()
	s.exits(0, "recover")
	s.relay.Launch()

	s.ebb.DB().Reset()
	s.awaitStep("known", "undo", "PARKED")
	require.ElementsMatch(t, lost, s.settle())
	require.ElementsMatch(t, slices.Concat(lost, outage, []string{"do known", "do last"}), s.effects())
}

func TestOutage_SilentWorkerLeavesAllInDoubt(t *testing.T) {
	t.Parallel()
	// Each case leaves the consumer with a call for "unsure", of which the standby knows nothing.
	for name, silence := range map[string]func(s *trips){
		"cut off from Kafka": func(s *trips) {
			s.refuse("do unsure", respondWith(http.StatusTooManyRequests, "{}"))
			s.publish("Booked", "unsure")
			s.awaitStep("unsure", "do", "READY")
			s.ebb.Pause()
			s.accept("do unsure")
			s.awaitEffect("do unsure")
			s.taxi.Pause() // it never reaches Kafka again
			s.ebb.Resume()
		},
		"frozen before it sends": func(s *trips) {
			require.Zero(s.t, s.taxi.Stop())
			s.taxi.Restart("EBB_FAILPOINTS=worker.before-send=pause@1")
			s.publish("Booked", "unsure")
			s.taxi.WaitLine("failpoint worker.before-send: pause")
			s.taxi.Pause()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startTrips(t, nil)
			standby := s.detachStandby()
			silence(s)

			outage := s.bookMany(3)
			standby.Promote()
			require.Contains(t, s.exits(0, "recover", "--json"), workerName(s.taxi))
			s.relay.Launch()
			s.taxi.Resume()
			if s.taxi.HasLine("failpoint worker.before-send: pause") {
				s.taxi.Signal(syscall.SIGUSR1)
			}
			s.taxi.WaitLine("resuming after the recovery")

			require.ElementsMatch(t, append(outage, "do unsure"), s.settle())
			others := slices.DeleteFunc(s.effects(), func(call string) bool { return call == "do unsure" })
			require.ElementsMatch(t, []string{"do known", "do last"}, others)
			require.LessOrEqual(t, len(s.effects())-len(others), 1, "the call for unsure was repeated")
		})
	}
}

// By their times, the sent event follows the recovery, and those of the outage precede the failover.
func TestOutage_DoubtIgnoresClocksAndKilledRecoveries(t *testing.T) {
	t.Parallel()
	s := startTrips(t, nil)
	standby := s.detachStandby()
	s.skew = time.Hour
	s.complete("sent")
	s.server.Crash()
	s.skew = -time.Hour
	outage := s.bookMany(3)
	s.skew = 0
	standby.Promote()

	for _, phase := range []string{"begun", "stream", "ids", "destinations", "doubt", "sagas", "decisions", "results", "groups"} {
		out, code := s.ebb.CLIWith([]string{"EBB_FAILPOINTS=recover." + phase + "=kill"}, "recover")
		require.Equal(t, -1, code, out)
	}
	s.exits(0, "recover")
	s.relay.Launch()

	require.Equal(t, []string{"do sent"}, s.settle())
	require.ElementsMatch(t, append(outage, "do known", "do sent", "do last"), s.effects())
}
