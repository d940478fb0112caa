package process_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process"
)

func TestWorkerName_DiffersForTheSameHostAndPID(t *testing.T) {
	t.Parallel()
	name := process.WorkerName()
	require.True(t, strings.HasPrefix(name, process.Name()+"/"), name)
	require.NotEqual(t, name, process.WorkerName())
}
