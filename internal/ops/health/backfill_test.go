package health

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

func TestIsResuming_AwaitsTheRelayAfterABackfill(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	pool := testkit.Pool(t, testkit.DB(t, sagastore.Migrate))
	backfill := cdc.Gap{Source: "booking", Cause: cdc.Requested, Key: cdc.KeyBackfill, Reason: "a backfill was requested"}
	require.NoError(t, cdc.RecordGap(ctx, pool, backfill))
	require.NoError(t, cdc.CloseGapsOf(ctx, pool, "booking", cdc.Repaired))
	closed, err := cdc.RecentlyClosed(ctx, pool)
	require.NoError(t, err)
	require.Len(t, closed, 1)

	r := &round{closed: closed, now: closed[0].ClosedAt}
	require.True(t, r.isResuming(inspect.Finding{Code: RelayStopped, Subject: streamSubject("booking")}))
	require.Zero(t, lastRepaired(closed), "a backfill repairs no fault")
}
