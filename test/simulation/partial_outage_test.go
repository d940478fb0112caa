package simulation

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/simulation/oracle"
	"github.com/ebbline/ebb/test/simulation/story"
)

// An API fails one order for seven minutes, while it serves others. The default retries must outlast that.
func TestPartialOutageNeedsNoOperator(t *testing.T) {
	const outage, aftermath, tick = 7 * time.Minute, 6 * time.Minute, 2 * time.Second
	tests := map[string]struct {
		api         story.Destination
		lookupsFail bool
	}{
		"idempotent":              {api: story.Destination{Idempotent: "true"}},
		"lookup":                  {api: story.Destination{Lookup: true}},
		"lookup that fails too":   {api: story.Destination{Lookup: true}, lookupsFail: true},
		"idempotent, with lookup": {api: story.Destination{Idempotent: "true", Lookup: true}},
		"idempotent handler":      {api: story.Destination{Handler: true, Idempotent: "true"}},
		"handler with Find":       {api: story.Destination{Handler: true, Lookup: true}},
	}
	s := newSimulator(t)
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			api := test.api
			api.Name = "payments"
			api.On = []string{story.Placed}
			w, err := s.newWorld(t.Context(), 1, story.Project{Destinations: []story.Destination{api}})
			require.NoError(t, err)
			place := func(order int) {
				move := story.Move{Kind: story.Write, What: story.Placed, Call: story.Call{Order: order, Event: 1}}
				require.NoError(t, w.play(t.Context(), move))
			}
			// A wait gives each step only one attempt, so the ticks are as short as the first backoff.
			serveOthers := func(period time.Duration) {
				for elapsed := time.Duration(0); elapsed < period; elapsed += tick {
					if elapsed%(30*time.Second) == 0 {
						place(len(w.orders) + 1)
					}
					require.NoError(t, w.play(t.Context(), story.Move{Kind: story.Wait, For: tick}))
				}
			}

			firstOrder := story.Call{Order: 1, At: api.Name}
			failure := story.Move{Kind: story.Break, What: story.ServerError, Call: firstOrder, OnlyRequests: !test.lookupsFail}
			require.NoError(t, w.play(t.Context(), failure))
			place(1)
			serveOthers(outage)
			require.Empty(t, w.order(1).Ledger)
			require.NoError(t, w.play(t.Context(), story.Move{Kind: story.Repair, Call: story.Call{At: api.Name}}))
			serveOthers(aftermath)

			assert.Empty(t, w.run.Failures)
			assert.False(t, w.run.Reached["status needs-action"], w.run)
			for _, o := range w.orders {
				require.Len(t, o.Ledger, 1, "order %d is charged once, and not refunded\n%s", o.Number, w.run)
				assert.Equal(t, oracle.Done, o.Ledger[0].State)
				assert.Equal(t, "completed", o.Status)
			}
		})
	}
}

// An API fails one order until its attempts have run out, while it serves others. That is no rejection (G10), unless the file
// has asked Ebb to give up.
func TestLongPartialOutageParks(t *testing.T) {
	tests := map[string]struct {
		api  story.Destination
		want string
	}{
		"idempotent":              {story.Destination{Idempotent: "true"}, "needs-action"},
		"lookup":                  {story.Destination{Lookup: true}, "needs-action"},
		"idempotent, with lookup": {story.Destination{Idempotent: "true", Lookup: true}, "needs-action"},
		"handler with Find":       {story.Destination{Handler: true, Lookup: true}, "needs-action"},
		"file that gives up":      {story.Destination{Idempotent: "true", Lookup: true, Impatient: true}, "undone"},
		"handler that gives up":   {story.Destination{Handler: true, Lookup: true, Impatient: true}, "undone"},
	}
	s := newSimulator(t)
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			api := test.api
			api.Name = "carrier"
			api.On = []string{story.Placed}
			w, err := s.newWorld(t.Context(), 1, story.Project{Destinations: []story.Destination{api}})
			require.NoError(t, err)
			play := func(move story.Move) { require.NoError(t, w.play(t.Context(), move)) }

			play(story.Move{Kind: story.Break, What: story.ServerError, Call: story.Call{Order: 1, At: api.Name}, OnlyRequests: true})
			for order := 1; order == 1 || w.order(1).IsBusy(); order++ {
				require.Less(t, order, 100, w.run)
				play(story.Move{Kind: story.Write, What: story.Placed, Call: story.Call{Order: order, Event: 1}})
				play(story.Move{Kind: story.Wait, For: 2 * time.Minute})
			}
			assert.Empty(t, w.run.Failures)
			assert.Equal(t, test.want, w.order(1).Status, w.run)
			assert.Empty(t, w.order(1).Ledger)
		})
	}
}
