package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/doctest"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// newReader returns a shell in an empty directory that has the ebb binary on its PATH.
func newReader(t *testing.T) *doctest.Shell {
	t.Helper()
	bin := t.TempDir()
	require.NoError(t, os.Symlink(harness.Build(t), filepath.Join(bin, "ebb")))
	sh := doctest.New(t, bin)
	console := fmt.Sprint(testkit.Port(t))
	api := fmt.Sprint(testkit.Port(t))
	sh.Env = append(sh.Env, "EBB_HTTP=127.0.0.1:"+console)
	sh.Replace = []string{"8080", console, "9000", api}
	return sh
}

func TestDocs_Tutorial(t *testing.T) {
	t.Parallel()
	requirePrograms(t, "psql", "python3", "curl")
	sh := newReader(t)
	sh.Follow("../../docs/tutorial.md")
	// The tutorial also searches the console.
	sh.Run(`curl -fsSL "http://$EBB_HTTP/find?id=A-2" | grep country_not_served`)
}

func TestDocs_AddSource(t *testing.T) {
	t.Parallel()
	requirePrograms(t, "psql")
	sh := newReader(t)
	server := startEmptyServer(t)
	sh.Replace = []string{"postgres://app@localhost/bookings", "'" + server.DSN() + "'"}
	sh.Follow("../../docs/guides/add-a-source.md")
	sh.Await(`psql "$BOOKINGS_DSN" -Atc 'SELECT count(*) FROM pg_replication_slots'`, "0")
}

func TestDocs_AddDestination(t *testing.T) {
	t.Parallel()
	newReader(t).Follow("../../docs/guides/add-a-destination.md")
}

func TestDocs_GoConsumer(t *testing.T) {
	t.Parallel()
	requirePrograms(t, "psql")
	clone, err := filepath.Abs("../..")
	require.NoError(t, err)
	sh := newReader(t)
	sh.Replace = []string{"../ebb\n", "'" + clone + "'\n"}
	sh.Follow("../../docs/guides/go-consumer.md")
	sh.Await("ebb saga show example/1", "…\npayments … SUCCEEDED …\n…")
}

func TestDocs_ProjectReadme(t *testing.T) {
	t.Parallel()
	requirePrograms(t, "psql")
	sh := newReader(t)
	sh.Run("ebb init shop && cd shop")
	sh.Follow(filepath.Join(sh.Dir, "README.md"))
}

// requirePrograms skips the test if a program that the page lists as a prerequisite is missing.
// .ci/run installs all of them.
func requirePrograms(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			t.Skip(err)
		}
	}
}
