package sleep_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/sleep"
)

func TestFor(t *testing.T) {
	t.Parallel()
	require.True(t, sleep.For(t.Context(), time.Nanosecond))
	canceled, end := context.WithCancel(t.Context())
	end()
	require.False(t, sleep.For(canceled, time.Hour))
}

func TestPassed(t *testing.T) {
	t.Parallel()
	now := time.Now()
	require.True(t, sleep.Passed(now))
	require.False(t, sleep.Passed(now.Add(time.Hour)))
	require.True(t, sleep.Passed(now.Round(0).Add(-time.Hour)))
}
