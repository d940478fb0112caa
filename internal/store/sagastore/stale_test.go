package sagastore

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStore_RecoversFromRecreatedTypes(t *testing.T) {
	t.Parallel()
	b := setupFresh(t, dest("a"))  // with no statement prepared yet
	require.Empty(t, b.claim("a")) // registers the types
	b.mustExec(`DROP TYPE ebb.new_offset;
		CREATE TYPE ebb.new_offset AS (consumer_group text, topic text, topic_id uuid, partition int, next_offset bigint)`)
	e := event(1, "OrderCreated", "o-1", 1)
	_, err := b.Inbox.Ingest(t.Context(), Poll{Reader: reader("a"), Records: []Record{{Event: e}}})
	require.True(t, Retryable(err), err)
	b.read("a", e)
	b.do("a", succeeded)
}

func TestStore_ReloadsRestoredCatalog(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	b.applyVersions(dest("b"))
	b.mustExec("ALTER TABLE ebb.destinations DISABLE TRIGGER immutable; DELETE FROM ebb.destinations WHERE (name, version) <> ('a', 1)")
	versions, err := b.Definitions.Versions(t.Context())
	require.NoError(t, err)
	require.Len(t, versions, 1)
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	b.do("a", succeeded)
}

func TestRename_OpenSagaKeepsItsPlan(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("pay"), dest("ship", "pay"))
	e := event(1, "OrderCreated", "o-1", 1)
	b.read("ship", e)
	b.applyVersions(dest("payments"), dest("ship", "payments"))
	b.read("payments", e) // a copy that is dated after the rename
	b.read("pay", e)
	require.Empty(t, b.claim("payments"))
	b.do("pay", succeeded)
	require.Equal(t, 1, b.do("ship", succeeded).SpecVersion, "version 2 reads the response of a step that this saga lacks")
}
