package sagastore

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestInterruptions(t *testing.T) {
	t.Parallel()
	hour := func(n int) time.Time { return time.Date(2026, 1, 1, n, 0, 0, 0, time.UTC) }
	between := func(eventType string, from, to int) interruption {
		return interruption{eventType: eventType, from: hour(from).Add(-boundaryMargin), to: hour(to).Add(boundaryMargin)}
	}
	for name, test := range map[string]struct {
		history []string // the event types of one version per hour, or "removed"
		want    []interruption
	}{
		"new destination":      {history: []string{"placed"}},
		"new type":             {history: []string{"placed", "placed", "placed paid"}},
		"type dropped":         {history: []string{"placed paid", "placed paid", "placed"}},
		"accepted":             {history: []string{"placed", "removed", "placed", "placed"}},
		"removed and restored": {history: []string{"placed", "placed", "removed", "placed"}, want: []interruption{between("placed", 2, 3)}},
		"edit rolled back": {
			history: []string{"placed paid", "placed", "placed", "placed paid"}, want: []interruption{between("paid", 1, 3)},
		},
	} {
		var versions []*Version
		for i, types := range test.history {
			destination := Destination{Name: "voucher", Aggregate: "booking", EventTypes: strings.Fields(types)}
			versions = append(versions, &Version{Destination: destination, Removed: types == "removed", AppliedAt: hour(i)})
		}
		latest := versions[len(versions)-1]
		require.Equal(t, test.want, interruptions(latest, versions, hour(2)), name)

		renamed := &Version{Destination: latest.Destination, AppliedAt: hour(9)}
		renamed.Name = "coupon"
		renamed.FormerNames = []string{latest.Name}
		versions = append(versions, &Version{Destination: latest.Destination, Removed: true, AppliedAt: hour(9)}, renamed)
		require.Equal(t, test.want, interruptions(renamed, versions, hour(2)), name+", then renamed")
	}
}
