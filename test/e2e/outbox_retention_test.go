package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
)

// Kafka may still have records whose rows have expired, which is also how a restore looks.
func TestRecover_ExpiredOutboxRowsAreNotALoss(t *testing.T) {
	t.Parallel()
	s := start(t, chain(), "")
	id := s.create()
	s.await(id, "CONFIRMED")
	require.Zero(t, s.ebb.Stop())
	_, err := s.ebb.DB().Exec(t.Context(), `DELETE FROM ebb.outbox;
		UPDATE ebb.retention SET outbox_horizon = clock_timestamp();
		UPDATE ebb.verified_topics SET instance = 'before a restart'`)
	require.NoError(t, err)
	s.ebb.Infrastructure(func(infra *harness.Ebb) {
		out, code := infra.CLI("recover", "--dry-run")
		require.Zero(t, code, out)
		out, code = infra.CLI("recover", "--since", "1h")
		require.Zero(t, code, out)
		require.Contains(t, out, "have expired from ebb.outbox")
	})
	s.ebb.Restart()
	s.await(s.create(), "CONFIRMED")
	require.Len(t, s.effects(id, "billing", simulator.Do), 1)
}
