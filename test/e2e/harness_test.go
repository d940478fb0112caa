package e2e

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
)

func TestEbb_PauseAndKillWithPostgres(t *testing.T) {
	t.Parallel()
	s := harness.StartSim(t)
	e := harness.Start(t, harness.Options{Sim: s, Embedded: true, Partitions: 1})
	id := e.Orders().Create("o", harness.Order{})
	e.Pause()
	e.Resume()
	e.Orders().AwaitOrder(id, "CONFIRMED")
	require.NotZero(t, e.PostgresPID())
	e.KillWithPostgres()
	require.Zero(t, e.PostgresPID())
	e.Restart()
	require.Equal(t, "CONFIRMED", e.Orders().Get(id).Status)
	harness.Oracle(t, e, s)
	_, err := os.Stat(e.Data())
	require.NoError(t, err)
}
