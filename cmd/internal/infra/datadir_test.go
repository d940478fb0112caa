package infra

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReset_KeepsUnrelatedFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, name := range []string{"run.json", "simulator.ledger", "precious.txt"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("x"), 0o600))
	}
	require.NoError(t, reset(dir))
	require.NoFileExists(t, filepath.Join(dir, "simulator.ledger"))
	require.FileExists(t, filepath.Join(dir, "precious.txt"))
}
