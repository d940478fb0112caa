package dbidentity_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/dbidentity"
)

func (b *bundle) checkAdmitted() error {
	return dbidentity.CheckAdmitted(b.t.Context(), b.pool, b.cfg.Namespace)
}

func (b *bundle) requireNotAdmitted(reason string) {
	b.t.Helper()
	err := b.checkAdmitted()
	require.ErrorIs(b.t, err, dbidentity.ErrNotAdmitted)
	require.ErrorContains(b.t, err, reason)
}

func TestCheckAdmitted_WaitsForAServiceAfterARestart(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.NoError(t, b.checkAdmitted(), "the database was never used")
	require.NoError(t, b.startService())
	require.NoError(t, b.checkAdmitted(), "the service has stopped")

	b.restart()
	b.requireNotAdmitted("restarted")
	require.NoError(t, b.startService())
	require.NoError(t, b.checkAdmitted())
}

func TestCheckAdmitted_WaitsForTheEndOfARecovery(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.NoError(t, b.startService())
	b.exec("UPDATE ebb.database_identities SET oids = 'those of the dumped database'")
	b.requireNotAdmitted("restored")

	r, id := b.begin()
	b.requireNotAdmitted("a recovery has not finished")
	require.NoError(t, r.Finish(t.Context(), id, nil))
	require.NoError(t, b.checkAdmitted(), "no service has to start first")
}
