package sagastore

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// A republished event goes to the destinations that were active when it was created, regardless of
// which copy is read first or whether the topic was recreated (G11). Finished orders trigger no
// calls, and a destination added later receives them only through a replay.
func TestG11_RepublishedEventKeepsOriginalPlan(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("old"), dest("other"))
	created := b.versionOf("old", 1).AppliedAt
	for _, set := range [][]Destination{{dest("new"), dest("other")}, {dest("new"), dest("other"), dest("late")}} {
		_, err := b.replace(t.Context(), set)
		require.NoError(t, err)
	}
	at := func(dest string, topic byte, n int, offset int64) Poll {
		e := event(n, "OrderCreated", fmt.Sprint("o-", n), int64(n))
		e.CreatedAt = created
		r := reader(dest)
		r.TopicIDs = map[string][16]byte{"orders": {topic}}
		return Poll{Reader: r, Records: []Record{{Position: Position{"orders", 0, offset}, Event: e}}}
	}
	for n, reads := range [][]Poll{
		{at("late", 1, 1, 12), at("old", 1, 1, 5), at("other", 1, 1, 5), at("new", 2, 1, 0)},
		{at("old", 1, 2, 6), at("other", 1, 2, 13), at("late", 2, 2, 1), at("new", 2, 2, 1)},
	} {
		_, err := b.Inbox.Ingest(t.Context(), reads...)
		require.NoError(t, err)
		v := b.saga(n + 1)
		require.Len(t, v.Steps, 2)
		require.Equal(t, "READY", v.state("other", "do"))
		require.Equal(t, "READY", v.state("old", "do"))
		b.do("old", succeeded)
		b.do("other", succeeded)
		for _, dest := range []string{"old", "other", "new", "late"} {
			_, err := b.Inbox.Ingest(t.Context(), at(dest, 3, n+1, int64(n)))
			require.NoError(t, err)
			require.Empty(t, b.claim(dest))
		}
		require.Equal(t, "COMPLETED", b.saga(n+1).State)
	}
}
