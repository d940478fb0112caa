package simulation

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/simulation/story"
)

// The shop writes each row again at once, and once more at the end. Someone has tried to deploy the files without their rules.
func TestExamplesIgnoreRowsWrittenTwice(t *testing.T) {
	s := newSimulator(t)
	order := story.Call{Order: 1}
	// The second card replaces one that awaits the customer, so the first attempt has a cancel.
	shopMoves := []story.Move{
		{Kind: story.Place, What: story.SecureCard, Call: order},
		{Kind: story.Place, Call: order},
		{Kind: story.Change, Call: order},
		{Kind: story.Ship, What: story.Parcel, Call: order},
		{Kind: story.Return, Call: order},
		{Kind: story.Cancel, Call: order},
	}
	for _, example := range story.Examples {
		moves := []story.Move{{Kind: story.Deploy, What: example, Flaw: story.Unruled, File: sourceFile}}
		var repeats []story.Move
		for i, m := range shopMoves {
			m.Event = 100 * (i + 1) // leaves numbers for the repeats
			repeats = append(repeats,
				story.Move{Kind: story.Repeat, Ref: m.Event, Call: order},
				story.Move{Kind: story.Repeat, Ref: m.Event + 1, Call: order}) // some moves write two events
			moves = slices.Concat(moves, []story.Move{m, {Kind: story.Wait, For: 25 * time.Minute}}, repeats[len(repeats)-2:])
		}
		moves = slices.Concat(moves, repeats, []story.Move{{Kind: story.Close}})
		run, err := s.Play(t.Context(), story.Story{Seed: 1, Example: example, Moves: moves})
		require.NoError(t, err)
		assert.Empty(t, run.Failures, "%s", run)
		played := slices.DeleteFunc(slices.Clone(run.Story.Moves), func(m story.Move) bool { return m.Kind != story.Repeat })
		assert.GreaterOrEqual(t, len(played), 10, "both attempts, a cancel, a shipment and a return are each repeated twice: %s", run)
		assert.False(t, run.Reached["deploy"], "%s", run)
		assert.False(t, run.Reached["status needs-action"], "%s", run)
	}
}
