package kafkaserver_test

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/kafkaserver"
	"github.com/ebbline/ebb/test/testkit"
)

// child is a subprocess of the test binary that a test can kill.
type child struct {
	cmd  *exec.Cmd
	addr string // first line of its output
}

func startChild(t *testing.T, role, path string) *child {
	t.Helper()
	cmd := exec.CommandContext(testkit.Context(t), os.Args[0])
	cmd.Env = append(os.Environ(), childEnv+"="+role, "KAFKARUN_TEST_PATH="+path)
	cmd.Stderr = os.Stderr
	stdin, err := cmd.StdinPipe() // the child exits when this process does
	require.NoError(t, err)
	stdout, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	c := &child{cmd: cmd}
	t.Cleanup(func() { c.kill(); _ = stdin.Close() })
	line, err := bufio.NewReader(stdout).ReadString('\n')
	require.NoError(t, err)
	c.addr = strings.TrimSpace(line)
	return c
}

// kill sends SIGKILL to the child and waits for it to exit.
func (c *child) kill() {
	if c.cmd.ProcessState == nil {
		_ = c.cmd.Process.Kill()
		_ = c.cmd.Wait()
	}
}

func brokerChild() int {
	b, err := kafkaserver.StartBroker(kafkaserver.BrokerConfig{DataDir: os.Getenv("KAFKARUN_TEST_PATH")})
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	fmt.Println(b.Addr())
	return waitForEOF()
}

func registryChild() int {
	r, err := kafkaserver.StartSchemaRegistry(kafkaserver.SchemaRegistryConfig{Path: os.Getenv("KAFKARUN_TEST_PATH")})
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	fmt.Println(r.URL())
	return waitForEOF()
}

func waitForEOF() int {
	_, _ = os.Stdin.Read(make([]byte, 1))
	return 0
}
