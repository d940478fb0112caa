package worker

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/saga"
)

func TestLevelOf(t *testing.T) {
	t.Parallel()
	require.Equal(t, slog.LevelError, levelOf(saga.ClassUnknown, saga.Parked))
	require.Equal(t, slog.LevelWarn, levelOf(saga.ClassNotSent, saga.Ready))
	require.Equal(t, slog.LevelWarn, levelOf(saga.ClassMisconfigured, saga.Ready))
	require.Equal(t, slog.LevelInfo, levelOf(saga.ClassRefused, saga.Refused), "a no is an answer")
	require.Equal(t, slog.LevelInfo, levelOf(saga.ClassPending, saga.Resolving))
}
