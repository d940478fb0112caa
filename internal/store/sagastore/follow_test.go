package sagastore

import (
	"iter"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/sources"
)

func TestSourceFollower_SharesOneParsedSet(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	f := sources.NewFollower(b.pool, time.Hour, slog.New(slog.DiscardHandler))
	follow := func() func() *sources.Version {
		next, stop := iter.Pull(f.Follow(t.Context()))
		t.Cleanup(stop)
		return func() *sources.Version {
			set, _ := next()
			return set.Get("order")
		}
	}
	first := follow()
	before := first()
	require.Same(t, before, follow()(), "an unchanged file must not be parsed again")
	require.Same(t, before, first(), "one poll serves every follower")

	_, err := b.Definitions.RemoveSource(t.Context(), "order")
	require.NoError(t, err)
	require.True(t, follow()().Removed, "a new follower must not get a stale set")
	require.True(t, first().Removed)
}
