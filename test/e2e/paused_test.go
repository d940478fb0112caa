package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
)

// TestDestination_PauseAndResume checks that pausing a destination stops calls from all processes
// and loses nothing (G10).
func TestDestination_PauseAndResume(t *testing.T) {
	t.Parallel()
	s := start(t, chain(), "")
	s.exits(0, "destination", "pause", "billing", "--for", "1h", "--reason", "maintenance")
	s.exits(0, "destination", "pause", "billing", "--reason", "duplicate charges")
	id := s.create()
	s.until(func() (bool, string) { return s.states(id)["billing do"] == "READY", "billing is not due" })
	s.kill()
	s.restart() // the pause is in the database
	out, _ := s.run("status")
	require.Regexp(t, `\nPaused\n.* paused billing: “duplicate charges”.*\n +1 order, `, out)
	other := s.create()
	s.until(func() (bool, string) { return s.states(other)["billing do"] == "READY", "billing is not due" })
	require.Empty(t, s.calls("", simulator.Billing, ""))
	s.exits(0, "destination", "resume", "billing", "--reason", "vendor rolled back")
	s.awaitCompleted(id, 1)
	s.awaitCompleted(other, 1)
	s.oracle()
}
