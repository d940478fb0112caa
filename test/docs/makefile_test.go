package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMakeRun_ReadsDestinationSettings(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "Makefile"), []byte(read(t, "Makefile")), 0o600))
	// The shell writes the executable, because a concurrent fork here could keep it open for writing.
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", `mkdir bin secrets
		printf '#!/bin/sh\necho "$1 [$PAYMENTS_KEY]"\n' >bin/ebb; chmod +x bin/ebb
		make -s -o build run
		echo "PAYMENTS_KEY='a b\$1'" >secrets/destinations.env
		make -s -o build run`)
	cmd.Dir = dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	out, err := cmd.Output()
	require.NoError(t, err)
	require.Equal(t, "up []\nup [a b$1]\n", string(out))
}
