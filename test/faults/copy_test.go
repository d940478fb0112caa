package faults

import (
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// startClone starts a promoted base backup of the stream's server.
func (s *stream) startClone() *testkit.Cluster {
	backup := s.cluster.BaseBackup()
	copied := s.cluster.StartCopy(backup)
	copied.RestoreToNewTimeline(backup)
	return copied
}

// startSnapshot starts a disk snapshot of the stream's server, which keeps its timeline. It restarts the original.
func (s *stream) startSnapshot() *testkit.Cluster { return s.cluster.StartCopy(s.cluster.Snapshot()) }

func promoteCopy(in *installation) func() { return in.deployBesideCopy(in.own.startClone()) }

func startSnapshotCopy(in *installation) func() { return in.deployBesideCopy(in.own.startSnapshot()) }

// deployBesideCopy starts services on a copy, with production's Kafka and a sandbox API. The result stops production
// for a deployment, during which the copy must not take over.
func (in *installation) deployBesideCopy(copied *testkit.Cluster) (end func()) {
	sandbox := startAPI(in.t)
	staging := in.ebb.With("EBB_DSN="+copied.DSN(in.own.database), "API_URL="+sandbox.url)
	services := staging.LaunchServices(consumer, compensator, monitor)
	return func() {
		in.reach("delivered bookings", in.wrongAccounts)
		release := in.stopServices(ebbServices()...)
		defer release()
		in.hotel.takeBookings()
		staging.Run(harness.ExitRejected, "recover") // returns once Kafka knows that production has stopped
		services = append(services, staging.StartCommand("run", monitor))
		for _, service := range services {
			service.AwaitRefusalToResume()
		}
		require.Empty(in.t, sandbox.ledger())
	}
}
