package faults

import (
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// exitRejected is the exit code of a command that refuses the database.
const exitRejected = 5

// promoteCopy runs services on a promoted base backup of Ebb's database.
func promoteCopy(in *installation) func() {
	backup := in.own.cluster.BaseBackup()
	copied := in.own.cluster.StartCopy(backup)
	copied.RestoreToNewTimeline(backup)
	return in.deployBesideCopy(copied)
}

// startSnapshotCopy runs services on a disk snapshot of Ebb's database, which keeps its timeline.
func startSnapshotCopy(in *installation) func() {
	return in.deployBesideCopy(in.own.cluster.StartCopy(in.own.cluster.Snapshot()))
}

// deployBesideCopy starts services on a copy, with production's Kafka and a sandbox API. The result stops production
// for a deployment, during which the copy must not take over.
func (in *installation) deployBesideCopy(copied *testkit.Cluster) (end func()) {
	sandbox := startAPI(in.t)
	staging := in.ebb.With("EBB_DSN="+copied.DSN(in.own.database), "API_URL="+sandbox.url)
	var services []*harness.Process
	for _, name := range []string{consumer, compensator, monitor} {
		services = append(services, staging.StartCommand("run", name))
	}
	return func() {
		in.reach("delivered bookings", in.wrongAccounts)
		release := in.stopServices(ebbServices()...)
		defer release()
		in.hotel.takeBookings()
		staging.Run(exitRejected, "recover") // returns once Kafka knows that production has stopped
		services = append(services, staging.StartCommand("run", monitor))
		for _, service := range services {
			service.AwaitRefusalToResume()
		}
		require.Empty(in.t, sandbox.ledger())
	}
}
