package destinations_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

func TestHandlerNames_FollowsRenamesButNotSiblings(t *testing.T) {
	t.Parallel()
	latest := map[string]*sagastore.Version{}
	for name, former := range map[string][]string{"a": nil, "b": nil, "c": {"a", "b"}, "x": nil, "y": {"x"}, "z": {"x", "y"}} {
		latest[name] = &sagastore.Version{Destination: sagastore.Destination{Name: name, FormerNames: former}}
		latest[name].Removed = name != "c" && name != "z"
	}
	for dest, want := range map[string][]string{"b": {"b", "c"}, "c": {"c"}, "x": {"x", "y", "z"}, "z": {"z", "x", "y"}} {
		require.Equal(t, want, destinations.HandlerNames(latest, dest))
	}
}
