package project

import (
	"os"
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

// newInstallation returns a running installation whose database has the empty table public.outbox.
func newInstallation(t *testing.T) provision.Config {
	t.Helper()
	env := testkit.Env(testkit.Pool(t, testkit.DB(t, sagastore.Migrate)), testkit.Kafka(t, nil)...)
	env.Slot = testkit.Name(t, "slot")
	store, err := service.OpenStore(env, schemas.NewCodec(nil), keyring.Keyring{})
	require.NoError(t, err)
	_, err = env.Pool.Exec(t.Context(), "CREATE TABLE public.outbox (id int, aggregateid text, type text, payload json)")
	require.NoError(t, err)
	return provision.Config{Env: env, Store: store, Partitions: 1}
}

// A project may register its destinations before it has a source.
func TestAddSource_AppliesNoFileThatLacksARuleForARegisteredDestination(t *testing.T) {
	t.Parallel()
	installation := newInstallation(t)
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
	registered, err := installation.Store.Definitions.Sources(t.Context())
	require.NoError(t, err)
	require.Empty(t, registered)
}

func TestAddSource_AsksForTheRuleOfACancelThatNamesNoAttempt(t *testing.T) {
	t.Parallel()
	installation := newInstallation(t)
	draft := provision.Draft{
		Aggregate: "shop", Outbox: sources.Outbox{Table: "public.outbox"},
		CreatedBy: []string{"placed"}, CanceledBy: []string{"canceled"}, UniqueBy: map[string]string{"placed": "$.attemptId"},
	}
	added, err := AddSource(t.Context(), installation, SourceOptions{
		Draft: draft, Sources: apply.Dir{Path: t.TempDir()}, Destinations: apply.Dir{Path: t.TempDir()},
	})
	require.ErrorContains(t, err, "has no rule for canceled")
	require.Regexp(t, "choose the rule for each cancel", added.Next)
	text, err := os.ReadFile(added.File)
	require.NoError(t, err)
	require.Contains(t, string(text), "  # canceled: RULE #")
	registered, err := installation.Store.Definitions.Sources(t.Context())
	require.NoError(t, err)
	require.Empty(t, registered)
}
