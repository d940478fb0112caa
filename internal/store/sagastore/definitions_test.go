package sagastore

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// If two processes register a version concurrently, the second must start over so that it does not
// replace a version it has not seen.
func TestRegister_RequiresNextVersion(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	changes, err := b.Definitions.Register(t.Context(), []*Version{{Destination: dest("a"), Version: 2}, {Destination: dest("b"), Version: 1}})
	require.NoError(t, err)
	require.Equal(t, []Change{{"a", Changed, 2}, {"b", Added, 1}}, changes)

	_, err = b.Definitions.Register(t.Context(), []*Version{{Destination: dest("a"), Version: 2}, {Destination: dest("c"), Version: 1}})
	require.ErrorIs(t, err, ErrOutdated)
	_, err = b.Definitions.Register(t.Context(), []*Version{
		{Destination: dest("a").on("OrderStatusUpdated"), Version: 3}, {Destination: Destination{Name: "b"}, Version: 2, Removed: true},
	})
	require.ErrorIs(t, err, ErrEmptyPlan)
	versions, err := b.Definitions.Versions(t.Context())
	require.NoError(t, err)
	require.Len(t, versions, 3, "a rejected registration writes nothing")

	changes, err = b.Definitions.Register(t.Context(), []*Version{{Destination: Destination{Name: "b"}, Version: 2, Removed: true}})
	require.NoError(t, err)
	require.Equal(t, []Change{{"b", Removed, 2}}, changes)
	versions, err = b.Definitions.Versions(t.Context())
	require.NoError(t, err)
	require.True(t, versions[3].Removed)
	require.Equal(t, dest("b").Source, versions[3].Source, "remaining steps use the last version")
}

func TestVersions_NamesTheVersionWithUndecodableRules(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	_, err := b.pool.Exec(t.Context(), `INSERT INTO ebb.destinations (name, version, hash, spec, aggregate, event_types, rules, applied_at)
		SELECT name, 2, hash, spec, aggregate, event_types, '[]', now() FROM ebb.destinations`)
	require.NoError(t, err)
	_, err = b.Definitions.Versions(t.Context())
	require.ErrorContains(t, err, "decode rules of a version 2")
}
