package worker

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

func TestLevelOf(t *testing.T) {
	t.Parallel()
	require.Equal(t, slog.LevelError, levelOf(saga.OutcomeUnknown, saga.Parked))
	require.Equal(t, slog.LevelWarn, levelOf(saga.OutcomeNotSent, saga.Ready))
	require.Equal(t, slog.LevelWarn, levelOf(saga.OutcomeMisconfigured, saga.Ready))
	require.Equal(t, slog.LevelInfo, levelOf(saga.OutcomeRejected, saga.Rejected), "a rejection is a normal response")
	require.Equal(t, slog.LevelInfo, levelOf(saga.OutcomePending, saga.Resolving))
}
