package main

import (
	"net/http"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

func TestUp_RejectsUnusedSettings(t *testing.T) {
	testkit.Slow(t)
	for _, name := range []string{
		"EBB_DSN", "EBB_BROKERS", "EBB_REGISTRY_URL", "EBB_REGISTRY_CA", "EBB_KAFKA_TLS", "EBB_CONNECT_URL", "EBB_DESTINATION",
		"EBB_SIMULATOR_URL", "EBB_URL", "EBB_CDC_USER",
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, "s3cret")
			status, _, stderr := ebb(t, "up", "--data", t.TempDir(), "--http", occupiedAddr(t))
			require.Equal(t, exitUsage, status)
			require.Contains(t, stderr, "`unset "+name+"`")
			require.NotContains(t, stderr, "s3cret")
		})
	}
}

func TestUp_ReadsServiceSettings(t *testing.T) {
	testkit.Slow(t)
	for name, value := range map[string]string{
		"EBB_HTTP": occupiedAddr(t), "EBB_OPS": occupiedAddr(t), "EBB_GRACE": "soon", "EBB_DESTINATIONS": "/nowhere",
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, value)
			status, _, stderr := ebb(t, "up", "--data", t.TempDir(), "--simulator-http", occupiedAddr(t))
			require.Equal(t, exitUsage, status)
			require.Regexp(t, regexp.QuoteMeta(value)+"|"+name+": must be a duration", stderr)
		})
	}
}

func TestUp_AppliesHostsAndLedger(t *testing.T) {
	testkit.Slow(t)
	ledger := filepath.Join(t.TempDir(), "ledger")
	t.Setenv("EBB_SIMULATOR_LEDGER", ledger)
	t.Setenv("EBB_HOSTS", "a.example.com, Ebb.Example.com:8443")
	p := startPipeline(t, "testdata/destinations")
	require.FileExists(t, ledger)
	for _, base := range []string{p.run.HTTP, p.run.Ops, p.run.Simulator} {
		for host, rejected := range map[string]bool{"ebb.example.com": false, "evil.example.com": true} {
			r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, base+"/healthz", nil)
			require.NoError(t, err)
			r.Host = host
			resp, err := http.DefaultClient.Do(r)
			require.NoError(t, err)
			require.NoError(t, resp.Body.Close())
			require.Equal(t, rejected, resp.StatusCode == http.StatusMisdirectedRequest, "%s at %s", host, base)
		}
	}
}
