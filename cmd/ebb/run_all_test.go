package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRunAll_RejectsSettingsOfSeparateServices(t *testing.T) {
	for _, name := range []string{"EBB_CONNECT_URL", "EBB_DESTINATION"} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, "set")
			status, _, stderr := ebb(t, "run", "all")
			require.Equal(t, exitUsage, status)
			require.Contains(t, stderr, "does not support "+name)
		})
	}
}

func TestUp_HelpNamesTheCommandForProduction(t *testing.T) {
	_, stdout, _ := ebb(t, "up", "--help")
	require.Contains(t, stdout, "not for production")
	require.Contains(t, stdout, `"ebb run all"`)
}
