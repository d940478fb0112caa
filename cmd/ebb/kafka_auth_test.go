package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/ebbline/ebb/internal/kafka/auth"
	"github.com/ebbline/ebb/test/testkit"
)

// TestKafkaAuth_FailsFast checks that commands and services exit with an error that names the fix.
// The cases share one test because environment variables are global.
func TestKafkaAuth_FailsFast(t *testing.T) {
	testkit.Slow(t)
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser(auth.ScramSHA512, "setup", "let me in"))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	t.Setenv("EBB_BROKERS", cluster.ListenAddrs()[0])
	t.Setenv("EBB_DSN", "postgres://nobody@127.0.0.1:1/none")
	t.Setenv("EBB_REGISTRY_URL", "http://127.0.0.1:1")
	for _, args := range [][]string{
		{"admin", "migrate", "--dsn="}, {"apply"}, {"run", "producer", "--sample-dsn", "postgres://nobody@127.0.0.1:1/none"},
		{"run", "compensator"}, {"run", "relay"}, {"run", "monitor"}, {"admin", "erase", "--customer", "c-1", "--dry-run"},
		{"run", "consumer", "--destination", "billing"},
	} {
		status, _, stderr := ebb(t, args...)
		require.Equal(t, exitUnreachable, status, "%v: %s", args, stderr)
		require.Contains(t, stderr, "set EBB_KAFKA_USER and EBB_KAFKA_PASSWORD_FILE", "%v", args)
	}

	t.Setenv("EBB_KAFKA_USER", "setup")
	status, _, stderr := ebb(t, "admin", "migrate", "--dsn=")
	require.Equal(t, exitUsage, status)
	require.Contains(t, stderr, "EBB_KAFKA_PASSWORD_FILE: required")

	password := filepath.Join(t.TempDir(), "password")
	require.NoError(t, os.WriteFile(password, []byte("let me in"), 0o600))
	t.Setenv("EBB_KAFKA_PASSWORD_FILE", password)
	status, stdout, stderr := ebb(t, "admin", "migrate", "--dsn=", "--registry=", "--partitions", "1")
	require.Equal(t, exitOK, status, stderr)
	require.Contains(t, stdout, "outbox.event.saga")
	status, stdout, _ = ebb(t, "status", "--json", "--dsn", "postgres://"+unreachableAddr)
	require.Equal(t, exitUnreachable, status, "there is no database")
	require.Contains(t, stdout, `"code":"database.unreachable"`)
}
