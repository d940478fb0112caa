package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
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

// copyExample copies an example to dir, below the shell's directory. Its files withPorts get the same ports as the page.
func copyExample(t *testing.T, sh *doctest.Shell, name, dir string, withPorts ...string) {
	t.Helper()
	example := filepath.Join(sh.Dir, dir)
	require.NoError(t, os.CopyFS(example, os.DirFS(filepath.Join(examplesDir, name))))
	for _, file := range withPorts {
		path := filepath.Join(example, file)
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(path, []byte(strings.NewReplacer(sh.Replace...).Replace(string(text))), 0o600))
	}
}

func TestDocs_Tutorial(t *testing.T) {
	t.Parallel()
	requirePrograms(t, "psql", "python3", "curl")
	sh := newReader(t)
	server := startEmptyServer(t)
	sh.Replace = append(sh.Replace, "postgres://app@localhost/bookings", "'"+server.DSN()+"'")

	// The reader searches the console before the third purchase.
	const tutorial, purchase = "../../docs/tutorial.md", "sh buy.sh A-3"
	page, err := os.ReadFile(tutorial)
	require.NoError(t, err)
	require.Contains(t, string(page), purchase)
	sh.Replace = append(sh.Replace, purchase, `curl -fsSL "http://$EBB_HTTP/find?id=A-2" | grep country_not_served`+"\n"+purchase)

	sh.Follow(tutorial)
	sh.Await(`psql "$BOOKINGS_DSN" -Atc 'SELECT count(*) FROM pg_replication_slots'`, "0")
}

func TestDocs_Cutover(t *testing.T) {
	t.Parallel()
	requirePrograms(t, "psql", "python3")
	sh := newReader(t)
	server := startEmptyServer(t)
	sh.Replace = append(sh.Replace, "postgres://app@localhost/shop", "'"+server.DSN()+"'")
	copyExample(t, sh, "cutover", "examples/cutover", "api.py", "consumers/authorize.yaml", "consumers/capture.yaml")
	sh.Follow("../../examples/cutover/README.md")
	sh.Run("ebb test") // the flows also hold for the corrected file
}

func TestDocs_Testing(t *testing.T) {
	t.Parallel()
	checkout, err := filepath.Abs("../../examples/checkout")
	require.NoError(t, err)
	sh := newReader(t)
	sh.Run("cp -r '" + checkout + "'/{sources,consumers,flows} .")
	sh.Follow("../../docs/reference/testing.md")
}

func TestDocs_GoConsumer(t *testing.T) {
	t.Parallel()
	requirePrograms(t, "curl")
	clone, err := filepath.Abs("../..")
	require.NoError(t, err)
	sh := newReader(t)
	copyExample(t, sh, "travel", "ebb/examples/travel", "main.go", "sources/trip.yaml")

	// The reader's own project has a database with the same tables.
	server := startEmptyServer(t)
	server.exec(readExampleFile(t, "travel", "sources/dev.sql"))

	sh.Replace = append(sh.Replace,
		"=../ebb", "='"+clone+"'",
		"postgres://app@localhost/trips", "'"+server.DSN()+"'",
		"--handler flight", "--handler flight --clone '"+clone+"'")
	sh.Follow("../../docs/guides/go-consumer.md")
	sh.Run("ebb test")
	sh.Run("cd ../travel && ebb test") // the page runs the flows only with their handlers
}

// A handler that nobody has implemented must neither complete nor compensate an order.
func TestInit_UnimplementedHandlerWaits(t *testing.T) {
	requirePrograms(t, "psql")
	clone, err := filepath.Abs("../..")
	require.NoError(t, err)
	sh := newReader(t)
	sh.Run("ebb init shop --example --handler payments --clone '" + clone + "' && cd shop")
	sh.Run("ebb test") // the example's flow includes the handler, and does not run it
	sh.Run("cd handlers && go mod tidy && go test -vet=off ./... && go build -o program . && cd ..")
	sh.Run("go vet -C handlers ./...")
	// The first module that imports Ebb has to compile and analyze it, which can take over five minutes beside the
	// other tests. They have not started yet, and TestDocs_GoConsumer will find the results in the build cache.
	t.Parallel()
	sh.Start("ebb up")
	sh.Await("ebb destination list", "…\npayments …\n…")
	sh.Start("handlers/program")
	sh.Run(`psql "$(grep -m1 -o 'postgres:[^"]*' .ebb/run.json)" -c "INSERT INTO public.example_outbox (aggregate_id, event_type, payload)
		VALUES ('1', 'example.created', '{}')"`)
	sh.Await("ebb saga show example/1", "…\n…Do is not implemented…\n…")
	sh.Await("ebb saga show example/1", "…\npayments do Waiting\n…")
}

func TestDocs_ProjectExample(t *testing.T) {
	t.Parallel()
	requirePrograms(t, "psql")
	sh := newReader(t)
	sh.Run("ebb init shop --example && cd shop")
	sh.Follow(filepath.Join(sh.Dir, "EXAMPLE.md"))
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
