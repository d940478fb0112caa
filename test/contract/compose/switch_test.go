//go:build compose

package compose

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestRecover_SwitchReaders follows the guide from Debezium to the relay and back, twice, so that
// each reader returns to a slot that the other has advanced. Orders are placed in every phase.
func TestRecover_SwitchReaders(t *testing.T) {
	steps := documentedBlocks(t, "docs/guides/managed-services.md", "Switch between Debezium and the relay")
	require.Len(t, steps, 2)
	const stopServices = "docker compose stop apply relay console consumers inventory compensator monitor"
	toRelay := steps[0]
	toDebezium := steps[1]

	s := &shop{stack: startStack(t), want: map[string]string{}}
	for range 2 {
		earlier := s.confirmedOrder(t)
		s.run(t, stopServices)
		s.order(t)
		t.Log(s.run(t, toRelay))
		s.order(t) // while nothing reads the slots
		relay, err := s.output(t, "docker compose run --rm --no-deps --detach --env EBB_CONNECT_URL= relay")
		require.NoError(t, err)
		s.up(t, "--no-deps consumers inventory compensator")
		s.verify(t)
		s.cancel(t, earlier)
		s.verify(t)

		s.run(t, stopServices+"; docker stop "+relay)
		s.order(t)
		t.Log(s.run(t, toDebezium))
		s.up(t)
		s.verify(t)
		s.awaitSuccess(t, checkStatus)
	}
}
