package consumers

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/runfile"
)

func TestConfig_ResolvesNamespace(t *testing.T) {
	t.Setenv("EBB_DSN", "")
	dir := t.TempDir()
	require.NoError(t, runfile.File{DSN: "postgres://local", Namespace: "local"}.Write(dir))
	for _, c := range []struct{ field, variable, dsn, want string }{
		{"eu", "us", "", "eu"},
		{"", "us", "", "us"},
		{"", "", "", "local"},
		{"", "", "postgres://other", ""},
	} {
		t.Setenv("EBB_NAMESPACE", c.variable)
		svc, err := Config{Namespace: c.field, DSN: c.dsn, DataDir: dir}.service()
		require.NoError(t, err)
		require.EqualValues(t, c.want, svc.Namespace)
	}
	_, err := Config{Namespace: "EU", DataDir: dir}.service()
	require.ErrorContains(t, err, "invalid namespace")
}
