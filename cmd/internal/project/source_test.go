package project

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/provision"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/store/service"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

func TestMain(m *testing.M) { testkit.Main(m) }

// A project may register its destinations before it has a source.
func TestAddSource_AppliesNoFileThatLacksARuleForARegisteredDestination(t *testing.T) {
	t.Parallel()
	env := testkit.Env(testkit.Pool(t, testkit.DB(t, sagastore.Migrate)), testkit.Kafka(t, nil)...)
	env.Slot = testkit.Name(t, "slot")
	store, err := service.OpenStore(env, schemas.NewCodec(nil), keyring.Keyring{})
	require.NoError(t, err)
	_, err = env.Pool.Exec(t.Context(), "CREATE TABLE public.outbox (id int, aggregateid text, type text, payload json)")
	require.NoError(t, err)
	installation := provision.Config{Env: env, Store: store, Partitions: 1}
	destinationDir := apply.Dir{Path: t.TempDir()}
	flowtest.Files{"refund.yaml": "{ destination: refund, aggregate: shop, on: returned, handler: go }"}.Write(t, destinationDir.Path)
	results, err := apply.Run(t.Context(), apply.Config{Config: installation, Destinations: destinationDir})
	require.NoError(t, err)
	require.NoError(t, apply.Failures(results))

	added, err := AddSource(t.Context(), installation, SourceOptions{
		Draft:   provision.Draft{Aggregate: "shop", Outbox: sources.Outbox{Table: "public.outbox"}},
		Sources: apply.Dir{Path: t.TempDir()}, Destinations: destinationDir,
	})
	require.ErrorContains(t, err, "needs unique_by for returned")
	require.FileExists(t, added.File)
	registered, err := store.Registry.Sources(t.Context())
	require.NoError(t, err)
	require.Empty(t, registered)
}
