package project

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
)

func TestEchoDestination_HasNoWarnings(t *testing.T) {
	t.Parallel()
	s, err := config.Parse("echo.yaml", EchoDestination("echo", "example", "example.created"))
	require.NoError(t, err)
	require.Empty(t, s.Warnings)
}
