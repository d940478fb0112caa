package main

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/names"
)

func content(t *testing.T, root, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	require.NoError(t, err)
	return string(text)
}

// files returns the contents of all files under root, keyed by relative path.
func files(t *testing.T, root string) map[string]string {
	t.Helper()
	out := map[string]string{}
	require.NoError(t, filepath.WalkDir(root, func(path string, d os.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			name, _ := filepath.Rel(root, path)
			out[name] = content(t, root, name)
		}
		return err
	}))
	return out
}

func TestSecrets_Idempotent(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	require.NoError(t, run(t.Context(), []string{"secrets", root}))
	before := files(t, root)
	require.NoError(t, run(t.Context(), []string{"secrets", root}))
	require.Equal(t, before, files(t, root))

	require.NoError(t, os.Remove(filepath.Join(root, complete)), "simulate an interrupted run")
	require.NoError(t, run(t.Context(), []string{"secrets", root}))
	require.NotEqual(t, before["postgres/ebb"], content(t, root, "postgres/ebb"), "an interrupted run regenerates everything")
}

func TestSecrets_RenewKeepsPasswords(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	require.NoError(t, run(t.Context(), []string{"secrets", root}))
	before := files(t, root)
	require.NoError(t, run(t.Context(), []string{"secrets", "--renew", root}))
	for name, text := range files(t, root) {
		switch filepath.Ext(name) {
		case ".pem", ".crt", ".key":
			require.NotEqual(t, before[name], text, name)
		default:
			require.Equal(t, before[name], text, name)
		}
	}
}

// TestSecrets_DistributesPasswords checks that each client's password matches the server's and that
// no other client receives it.
func TestSecrets_DistributesPasswords(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	require.NoError(t, run(t.Context(), []string{"secrets", root}))
	all := files(t, root)
	for role, clients := range map[string][]string{
		"ebb": {"owner/pgpass", "monitor/pgpass"}, "producer": {"producer/pgpass"}, "pipeline": {"pipeline/pgpass"},
		"console": {"console/pgpass"}, "cdc": {"connect/cdc-password", "relay/pgpass"},
		"registry": {"registry/registry.properties"}, "postgres": nil,
		"orders_cdc": {"owner/pgpass", "monitor/pgpass", "relay/pgpass", "connect/orders_cdc-password"},
	} {
		holders := append([]string{"postgres/" + role}, clients...)
		for name, text := range all {
			require.Equal(t, strings.Contains(text, all["postgres/"+role]), slices.Contains(holders, name), "%s of role %s", name, role)
		}
	}
	for _, u := range users(names.Default) {
		holders := []string{"grants/" + u.name, u.name + "/kafka-password"}
		if u.name == dirConnect {
			holders = append(holders, "connect/kafka-jaas")
		}
		for name, text := range all {
			require.Equal(t, strings.Contains(text, all["grants/"+u.name]), slices.Contains(holders, name), "%s of user %s", name, u.name)
		}
	}
}

func TestSecrets_CertificatesMatchHosts(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	require.NoError(t, run(t.Context(), []string{"secrets", root}))
	dirs, err := filepath.Glob(root + "/*")
	require.NoError(t, err)
	for _, dir := range dirs {
		require.FileExists(t, dir+"/ca.pem")
	}
	roots := x509.NewCertPool()
	require.True(t, roots.AppendCertsFromPEM([]byte(content(t, root, "pipeline/ca.pem"))))
	for names, pair := range map[string][2]string{
		"kafka localhost 127.0.0.1":    {"kafka/kafka.pem", "kafka/kafka.pem"},
		"postgres localhost 127.0.0.1": {"postgres/server.crt", "postgres/server.key"},
		"":                             {"grants/admin.crt", "grants/admin.key"},
	} {
		loaded, err := tls.LoadX509KeyPair(filepath.Join(root, pair[0]), filepath.Join(root, pair[1]))
		require.NoError(t, err)
		_, err = loaded.Leaf.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
		require.NoError(t, err)
		for _, name := range strings.Fields(names) {
			require.NoError(t, loaded.Leaf.VerifyHostname(name))
		}
	}
}

func TestCommandLine(t *testing.T) {
	t.Parallel()
	require.ErrorContains(t, run(t.Context(), nil), "secrets or grants")
	require.ErrorContains(t, run(t.Context(), []string{"secrets"}), "one directory")
	require.ErrorContains(t, run(t.Context(), []string{"grant", "x"}), "unknown command grant")
	require.ErrorContains(t, run(t.Context(), []string{"grants", t.TempDir()}), "EBB_KAFKA_CA", "there is no certificate")
}
