package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/doctest"
	"github.com/ebbline/ebb/test/testkit"
)

const examplesDir = "../../examples"

// flowsOnly gives the command for the flows of each example whose README needs more than the ebb binary. Another test
// follows that README, if there is one.
var flowsOnly = map[string]string{
	"bookings":        "ebb test",
	"checkout":        "ebb test",
	"copy-to-staging": "ebb test",
	"cutover":         "ebb test",
	"ledger":          "ebb test --destinations . flows",
	"other-languages": "ebb test",
	"stripe":          "ebb test",
	"travel":          "ebb test",
}

// newExampleReader returns a shell in a copy of an example's directory.
func newExampleReader(t *testing.T, name string) *doctest.Shell {
	t.Helper()
	sh := newReader(t)
	copyExample(t, sh, name, ".")
	return sh
}

func readExampleFile(t *testing.T, name, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(examplesDir, name, path))
	require.NoError(t, err)
	return string(text)
}

// TestExamples_Flows copies each example that has flows, and follows its README, which must run them.
func TestExamples_Flows(t *testing.T) {
	t.Parallel()
	dirs, err := filepath.Glob(filepath.Join(examplesDir, "*", "flows"))
	require.NoError(t, err)
	require.NotEmpty(t, dirs)
	for _, dir := range dirs {
		name := filepath.Base(filepath.Dir(dir))
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			sh := newExampleReader(t, name)
			sh.Env = append(sh.Env, "EBB_SCRATCH_POSTGRES="+testkit.DB(t)) // saves starting a server for each example
			if command, ok := flowsOnly[name]; ok {
				sh.Run(command)
				return
			}
			require.Contains(t, readExampleFile(t, name, "README.md"), "```sh\nebb test")
			sh.Follow(filepath.Join(sh.Dir, "README.md"))
			if _, err := os.Stat(filepath.Join(sh.Dir, "consumers")); err == nil {
				require.NotContains(t, sh.Output("ebb check 2>&1"), "retry.max_elapsed")
			}
		})
	}
}
