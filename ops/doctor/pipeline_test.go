package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/ops/inspect"
)

func TestStatusLevel_UncheckedIsAnErrorWithBrokers(t *testing.T) {
	t.Parallel()
	require.Equal(t, Warn, statusLevel(inspect.Unchecked, false))
	require.Equal(t, Error, statusLevel(inspect.Unchecked, true))
}
