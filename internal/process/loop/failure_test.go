package loop_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/test/testkit"
)

func TestFailure_LogsStartAndRecoveryOnce(t *testing.T) {
	t.Parallel()
	logs := &testkit.Log{}
	log := slog.New(slog.NewTextHandler(logs, nil))
	lines := func() int { return strings.Count(logs.String(), "\n") }
	ctx, end := context.WithCancel(t.Context())
	var s loop.Failure
	s.Observe(ctx, log, nil, "failed to claim")
	require.Zero(t, lines())
	for range 9 {
		s.Observe(ctx, log, errors.New("away"), "failed to claim", "destination", "crm")
	}
	require.Equal(t, 1, lines())
	require.Contains(t, logs.String(), "level=WARN")
	require.Contains(t, logs.String(), "destination=crm error=away")
	for range 2 {
		s.Observe(ctx, log, nil, "failed to claim")
	}
	require.Equal(t, 2, lines())
	require.Contains(t, logs.String(), `msg="resolved: failed to claim"`)
	require.Contains(t, logs.String(), "failures=9")
	s.Observe(ctx, log, errors.New("away"), "failed to claim")
	require.Equal(t, 3, lines(), "a new failure is logged again")

	end()
	s.Observe(ctx, log, nil, "failed to claim")
	s.Observe(ctx, log, errors.New("cut off"), "failed to claim")
	require.Equal(t, 3, lines(), "nothing is logged during shutdown")
}
