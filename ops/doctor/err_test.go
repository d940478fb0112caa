package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestErr(t *testing.T) {
	t.Parallel()
	reachable := Finding{ID: "postgres.reachable", Level: OK}
	require.NoError(t, Err([]Finding{reachable, {Level: Warn}, {Level: Skip}}))
	require.EqualError(t, Err([]Finding{reachable, {ID: "kafka.reachable", Level: Error}}), "1 of 2 checks failed")
	require.ErrorIs(t, Err([]Finding{{ID: "postgres.reachable", Level: Error}}), ErrUnreachable)
}
