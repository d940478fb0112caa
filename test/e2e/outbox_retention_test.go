package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/embedded/simulator"
)

// Kafka may still have records whose rows have expired, which is also how a restore looks.
func TestRecover_ExpiredOutboxRowsAreNotALoss(t *testing.T) {
	t.Parallel()
	s := start(t, chain(), "")
	id := s.create()
	s.await(id, "CONFIRMED")
	s.kill()
	_, err := s.ebb.DB().Exec(t.Context(), `DELETE FROM ebb.outbox;
		UPDATE ebb.retention SET outbox_horizon = clock_timestamp();
		UPDATE ebb.verified_topics SET instance = 'before a restart'`)
	require.NoError(t, err)
	s.restart()
	s.await(s.create(), "CONFIRMED")
	require.Len(t, s.effects(id, "billing", simulator.Do), 1)
}
