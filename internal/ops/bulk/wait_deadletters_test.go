package bulk

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

func TestTrackDeadLetters_WaitsForDelayedOutcome(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		result string // what the webhook's next attempt stores
		failed int
	}{
		"delivered": {result: "DELETE FROM ebb.dead_letters"},
		"refused":   {result: "UPDATE ebb.dead_letters SET webhook = ''", failed: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx := t.Context()
			pool := testkit.Pool(t, testkit.DB(t, sagastore.Migrate))
			var id int64
			err := pool.QueryRow(ctx, `INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, headers, webhook)
				VALUES ('outcomes', 0, 0, 'status 500', '[]', 'booking') RETURNING id`).Scan(&id)
			require.NoError(t, err)
			plan := Header{Action: RetryDeadLetters, Items: 1}
			require.NoError(t, plan.save(ctx, pool, []int64{id}))
			track, err := TrackDeadLetters(ctx, pool, plan.ID)
			require.NoError(t, err)

			p, err := track(ctx)
			require.NoError(t, err)
			require.Equal(t, Running, p.State)

			_, err = pool.Exec(ctx, tc.result)
			require.NoError(t, err)
			p, err = track(ctx)
			require.NoError(t, err)
			require.Equal(t, Finished, p.State)
			require.Equal(t, tc.failed, p.Failed)
		})
	}
}
