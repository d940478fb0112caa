package infra

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/pgserver"
	"github.com/ebbline/ebb/test/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

func TestRunDevSQL_CreatesUnqualifiedTablesInPublic(t *testing.T) {
	t.Parallel()
	s := &Servers{server: new(pgserver.Server)}
	s.RunFile.DSN = testkit.DB(t)
	pool := testkit.Pool(t, s.RunFile.DSN)
	_, err := pool.Exec(t.Context(), "CREATE SCHEMA AUTHORIZATION CURRENT_USER") // like the schema ebb of the role ebb
	require.NoError(t, err)
	script := filepath.Join(t.TempDir(), "dev.sql")
	require.NoError(t, os.WriteFile(script, []byte("CREATE TABLE outbox (id int)"), 0o600))

	require.NoError(t, s.runDevSQL(t.Context(), Config{DevSQL: script}))

	_, err = pool.Exec(t.Context(), "SELECT FROM public.outbox")
	require.NoError(t, err)
}
