package faults

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
)

// Bookings from before the first destinations leave no event. After Kafka's loss, a recovery publishes their rows again.
func TestKafkaLoss_SendsNoBookingFromBeforeItsDestinations(t *testing.T) {
	skipUnlessEnabled(t)
	t.Parallel()
	in := newInstallation(t)
	in.replicas = 1
	require.NoError(t, os.RemoveAll(filepath.Join(in.dir, "consumers")))
	require.NoError(t, os.Mkdir(filepath.Join(in.dir, "consumers"), 0o755))
	in.start()
	in.services.AwaitReady()
	in.hotel.takeBookings()
	in.waitFor("the bookings were not published", in.unpublished)
	billedByHand := in.hotel.bookings

	in.addFile("consumers/payment.yaml")
	in.install()
	in.awaitFinding("events.missed", "payment")
	in.ebb.Run(0, "replay", "payment", "--accept-loss", "--reason", "billed by hand", "--yes")

	loseKafka(in)()
	in.services[0].AwaitRejection()
	require.Contains(t, []int{0, harness.ExitHeld}, in.runAndRecord("recover").Code)
	_, respond := in.holdNextCharge()
	respond()
	in.awaitCleanStatus()
	for _, b := range billedByHand {
		require.Zero(t, in.api.ledger()[b.reference].charges, b.reference)
	}
}
