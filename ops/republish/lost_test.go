package republish

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/ops/reconcile"
)

func TestHistory_Compare(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		events          string // oldest first: k is in the table, - is not, and a is an accepted loss
		prior, restored bool
		lost            string
	}{
		"pruned":                          {events: "--kk", restored: true},
		"pruned and restored":             {events: "--kk--", restored: true, lost: "45"},
		"restore without other evidence":  {events: "-kk--", lost: "34"},
		"single rows deleted":             {events: "k-k"},
		"streamed after the restore":      {events: "-k--k", restored: true, lost: "23"},
		"all pruned":                      {events: "---"},
		"all pruned or lost":              {events: "---", restored: true, lost: "012"},
		"only prior rows remain":          {events: "--", prior: true, lost: "01"},
		"prior rows and newly added rows": {events: "--k", prior: true, restored: true, lost: "01"},
		"accepted":                        {events: "kaak-", restored: true, lost: "4"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var h history
			for i, state := range c.events {
				h.events = append(h.events, &event{
					Event: reconcile.Event{ID: strconv.Itoa(i)}, at: time.Unix(int64(i), 0), inTable: state == 'k', accepted: state == 'a',
				})
			}
			var lost string
			for _, e := range h.compare([]row{{Row: reconcile.Row{Prior: c.prior}}}, time.Time{}, c.restored).lost {
				lost += e.ID
			}
			require.Equal(t, c.lost, lost)
		})
	}
}
