package vendors

import (
	"fmt"
	"io/fs"
	"net"
	"os/exec"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/catalog"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

const stripeKey = "sk_test_123"

func TestMain(m *testing.M) { harness.Main(m) }

// shipped returns the text of a ready-made destination file.
func shipped(t *testing.T, name string) string {
	t.Helper()
	text, err := fs.ReadFile(catalog.Files, name+".yaml")
	require.NoError(t, err)
	return string(text)
}

// serve starts a server with the arguments for a free port, and returns its URL once it listens.
func serve(t *testing.T, program string, args func(port string) []string, env ...string) string {
	t.Helper()
	_, err := exec.LookPath(program)
	require.NoError(t, err, "`make vendors` installs the validators")
	port := strconv.Itoa(testkit.Port(t))
	process := harness.StartProgram(t, program, args(port), env...)
	testkit.Eventually(t, func() (bool, string) {
		require.True(t, process.Running(), "%s exited; `make vendors` installs the validators", program)
		conn, err := net.Dial("tcp", "127.0.0.1:"+port)
		if err == nil {
			_ = conn.Close()
		}
		return err == nil, fmt.Sprint(err)
	})
	return "http://127.0.0.1:" + port
}
