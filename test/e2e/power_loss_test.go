package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// TestSync_SurvivesPowerLoss checks the guarantee of --sync. A power loss discards whatever the
// embedded broker has not flushed to disk, but the relay resends all of it, so nothing is lost or
// duplicated (G1, G2, G11, G12).
func TestSync_SurvivesPowerLoss(t *testing.T) {
	t.Parallel()
	s := startWith(t, chain().with(simulator.Billing, withShortLease), harness.Options{
		DSN:        startServer(t).DSN() + "&wal_sender_timeout=0", // the paused relay sends no status
		Partitions: 1, Args: []string{"--sync"}, Failpoints: failpoints("relay.before-store=pause"),
	})
	s.ebb.WaitLine("failpoint relay.before-store: pause") // storing the WAL position would flush everything
	disk := topicFileSizes(t, s)

	s.reject(simulator.Billing, "2")
	s.awaitCompleted(s.create(), 1)
	s.await(s.create(), "REJECTED")
	s.addFaults(simulator.Fault{Destination: simulator.Billing, Action: simulator.Hang, At: simulator.HangDuring, Next: 1})
	open := s.create()
	s.awaitCall(open, simulator.Billing)
	s.simulatePowerLoss(disk)

	// Cut the power again after everything is resent but before the relay stores its WAL position.
	s.restart("relay.before-store=pause")
	s.ebb.WaitLine("the embedded broker's records expired or were lost")
	s.await(open, "CONFIRMED")
	s.awaitCompleted(s.create(), 1)
	s.simulatePowerLoss(disk)

	s.restart()
	s.awaitCompleted(s.create(), 1)
	harness.AwaitCaughtUp(t, s.ebb)
	s.oracle()
}

// simulatePowerLoss kills the pipeline and truncates the broker's files to the given sizes.
func (s *stack) simulatePowerLoss(disk map[string]int64) {
	s.t.Helper()
	s.kill()
	lost := 0
	for path, size := range topicFileSizes(s.t, s) {
		if size > disk[path] {
			require.NoError(s.t, os.Truncate(path, disk[path]))
			lost++
		}
	}
	require.NotZero(s.t, lost, "the broker has written nothing")
}

// topicFileSizes returns the file sizes of all event topics, by path.
func topicFileSizes(t *testing.T, s *stack) map[string]int64 {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(s.ebb.Data(), "kafka", "log", "partitions", testkit.TopicPrefix+"*", "*"))
	require.NoError(t, err)
	out := map[string]int64{}
	for _, path := range paths {
		info, err := os.Stat(path)
		require.NoError(t, err)
		out[path] = info.Size()
	}
	return out
}
