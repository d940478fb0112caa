package destinations

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// The EbbServiceDown alert depends on this. Otherwise, failing to collect a metric would silently
// resolve that metric's alert.
func TestBacklog_OmitsSagasOnQueryError(t *testing.T) {
	t.Parallel()
	dsn := testkit.DB(t, sagastore.Migrate, testkit.OrderSource)
	pool := testkit.Pool(t, dsn)
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(pool), Encoder: noEncoder{}})
	require.NoError(t, err)
	registry := prometheus.NewRegistry()
	registry.MustRegister(Backlog{Store: store})
	reported := func() (names []string) {
		families, err := registry.Gather()
		require.NoError(t, err)
		for _, f := range families {
			names = append(names, f.GetName())
		}
		return names
	}
	require.Subset(t, reported(), []string{"ebb_sagas", "ebb_repeated_events"})
	_, err = pool.Exec(t.Context(), "ALTER TABLE ebb.dead_letters RENAME TO elsewhere")
	require.NoError(t, err)
	require.NotContains(t, reported(), "ebb_sagas")
}
