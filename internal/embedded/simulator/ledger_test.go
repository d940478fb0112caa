package simulator

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

// childLedger makes the test binary run a simulator until it is killed.
const childLedger = "EBB_SIM_TEST_LEDGER"

func serveUntilKilled(path string) {
	s, err := Open(Config{LedgerPath: path, Settings: Quiet()})
	if err != nil {
		panic(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		panic(err)
	}
	fmt.Println(ln.Addr())
	panic(http.Serve(ln, s.Handler()))
}

func TestLedger_SurvivesKill(t *testing.T) {
	t.Parallel()
	path := t.TempDir() + "/ledger"
	child := exec.CommandContext(testkit.Context(t), os.Args[0])
	child.Env = append(os.Environ(), childLedger+"="+path)
	out, err := child.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, child.Start())
	addr, err := bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)

	w := &fixture{url: "http://" + strings.TrimSpace(addr), http: &http.Client{Transport: &http.Transport{}}}
	var responses sync.Map
	enough := make(chan struct{})
	var all sync.WaitGroup
	for client := range 8 {
		all.Go(func() {
			for i := client; ; i += 8 {
				r, err := w.try("POST", "/api/billing", fmt.Sprint("k", i), fmt.Sprint(i), bill)
				if err != nil {
					return
				}
				responses.Store(i, r)
				if i == 200 {
					close(enough)
				}
			}
		})
	}
	testkit.Receive(t, enough, "the response to call 200")
	require.NoError(t, child.Process.Kill())
	testkit.Wait(t, &all, "the clients of a killed simulator")
	_ = child.Wait()
	w.http.CloseIdleConnections()

	w = reopen(t, path)
	before := len(w.Effects(Filter{}))
	responses.Range(func(i, first any) bool {
		again := w.charge(t, fmt.Sprint("k", i), fmt.Sprint(i))
		require.Equal(t, first.(result).body, again.body)
		require.Equal(t, "true", again.header.Get("Idempotent-Replayed"))
		return true
	})
	require.Len(t, w.Effects(Filter{}), before, "a retry has no effect")
	require.Empty(t, Check(w.Effects(Filter{})))
}

func TestLedger_TruncatesTornLineAndRejectsCorruption(t *testing.T) {
	t.Parallel()
	w := setup(t)
	w.charge(t, "1", "1")
	w.charge(t, "2", "2")
	require.NoError(t, w.Close())
	text, err := os.ReadFile(w.path)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(w.path, text[:len(text)-5], 0o600))
	again := reopen(t, w.path)
	require.Len(t, again.Effects(Filter{}), 1)
	require.Equal(t, 200, again.charge(t, "2", "2").status)
	require.Len(t, again.Effects(Filter{}), 2)
	calls, err := again.Calls(Filter{Aggregate: "2"})
	require.NoError(t, err)
	require.Nil(t, calls[0].Response)
	require.Equal(t, 2, calls[1].Attempt)

	text[0] = 'x'
	require.NoError(t, os.WriteFile(w.path, text, 0o600))
	_, err = Open(Config{LedgerPath: w.path})
	require.ErrorContains(t, err, "line at byte 0")
}

func TestLedger_WriteFailurePreventsEffect(t *testing.T) {
	t.Parallel()
	w := setup(t)
	require.NoError(t, w.ledger.f.Close())
	require.Equal(t, 500, w.charge(t, "k", "7").status)
	require.Empty(t, w.Effects(Filter{}))
	require.Error(t, w.Err())
}
