package sagastore_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

func TestMigrate_RefusesDatabaseFromBeforeFirstRelease(t *testing.T) {
	t.Parallel()
	dsn := testkit.DB(t, sagastore.Migrate)
	pool := testkit.Pool(t, dsn)
	_, err := pool.Exec(t.Context(), "ALTER TABLE public.ebb_migrations RENAME TO ebb_saga_versions")
	require.NoError(t, err)

	require.ErrorContains(t, sagastore.Migrate(t.Context(), dsn), "from before release 0.3")
	require.Error(t, sagastore.Schema(names.Default).Check(t.Context(), pool), "services must not start")
}

func TestCheckRelease(t *testing.T) {
	t.Parallel()
	pool := testkit.Pool(t, testkit.DB(t, sagastore.Migrate))
	require.NoError(t, sagastore.CheckRelease(t.Context(), pool), "a new release needs a migration that lists it")
	check := func(supported string) error {
		_, err := pool.Exec(t.Context(), "CREATE OR REPLACE FUNCTION ebb.supported_releases() RETURNS text[] RETURN '{"+supported+"}'::text[]")
		require.NoError(t, err)
		return sagastore.CheckRelease(t.Context(), pool)
	}
	require.NoError(t, check(sagastore.Release+",0.100"))
	require.ErrorContains(t, check("0.99,0.100"), "supports only 0.99 and 0.100; use Ebb 0.100")
	require.ErrorContains(t, check("0.1,0.2"), "supports only 0.1 and 0.2; first run `ebb admin migrate`")

	require.NoError(t, sagastore.CheckRelease(t.Context(), testkit.Pool(t, testkit.DB(t))), "an empty database")
}
