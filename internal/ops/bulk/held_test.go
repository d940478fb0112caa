package bulk

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

func TestDecideHeld(t *testing.T) {
	t.Parallel()
	// Events are named by letters. a and b have no versions, x and y have, and w only waits.
	eventsOf := func(names string) (events []sagastore.HeldEvent) {
		for _, name := range []byte(names) {
			e := sagastore.HeldEvent{Version: map[byte]int64{'x': 1, 'y': 2}[name]}
			e.Event[0] = name
			if name != 'w' {
				e.Reason = "may predate the source"
			}
			events = append(events, e)
		}
		return events
	}
	namesOf := func(ids []sagastore.HeldID) string {
		var names strings.Builder
		for _, id := range ids {
			names.WriteByte(id.Event[0])
		}
		return names.String()
	}
	all := inspect.DeadLetterFilter{}
	byText := inspect.DeadLetterFilter{Cause: "held by a recovery"}
	byCause := inspect.DeadLetterFilter{Cause: "held"}
	named := inspect.DeadLetterFilter{IDs: []int64{1}}
	for name, c := range map[string]struct {
		action           Action
		filter           inspect.DeadLetterFilter
		held, selected   string
		release, dismiss string
		err              error
	}{
		"retry of everything":      {action: RetryDeadLetters, filter: all, held: "a", selected: "a", err: skipNotAsked},
		"dismissal of everything":  {action: Dismiss, filter: all, held: "a", selected: "a", err: skipNotAsked},
		"cause matches by chance":  {action: RetryDeadLetters, filter: byText, held: "a", selected: "a", err: skipNotAsked},
		"one event by cause":       {action: RetryDeadLetters, filter: byCause, held: "aw", selected: "aw", release: "aw"},
		"versions by cause":        {action: RetryDeadLetters, filter: byCause, held: "xy", selected: "xy", release: "xy"},
		"unknown order by cause":   {action: RetryDeadLetters, filter: byCause, held: "ab", selected: "ab", err: skipUnknownOrder},
		"one event by ID":          {action: RetryDeadLetters, filter: named, held: "aw", selected: "a", release: "a"},
		"stated order":             {action: RetryDeadLetters, filter: named, held: "abw", selected: "ba", release: "ba"},
		"first of unknown order":   {action: RetryDeadLetters, filter: named, held: "ab", selected: "a", err: skipUnknownOrder},
		"only the waiting event":   {action: RetryDeadLetters, filter: named, held: "aw", selected: "w", err: skipIncomplete},
		"against the versions":     {action: RetryDeadLetters, filter: named, held: "xy", selected: "yx", err: skipVersionOrder},
		"dismissal of one":         {action: Dismiss, filter: named, held: "ab", selected: "b", dismiss: "b"},
		"dismissal spares waiting": {action: Dismiss, filter: byCause, held: "abw", selected: "abw", dismiss: "ab"},
	} {
		d, err := decideHeld(c.action, intentOf(c.filter), eventsOf(c.held), eventsOf(c.selected))
		require.Equal(t, c.err, err, name)
		require.Equal(t, c.release, namesOf(d.Release), name)
		require.Equal(t, c.dismiss, namesOf(d.Dismiss), name)
	}
}

func TestDescribeRelease_SaysThatAnEventCausesNoCall(t *testing.T) {
	t.Parallel()
	placed := sagastore.HeldEvent{Aggregate: sagastore.Key{Type: "order", ID: "7"}, Type: "Placed", Reason: "order unknown"}
	moved := placed
	moved.Type = "Moved"
	moved.NoDestination = true
	events := []sagastore.HeldEvent{placed, moved}
	a := heldSelection{held: events, selected: events}

	require.Equal(t, "sends Placed of order/7 as event 1 of 2", a.describeRelease(0, byID))
	require.Contains(t, a.describeRelease(1, byID), "releases Moved of order/7 as event 2 of 2; the event causes no call")
	require.Contains(t, a.describeRelease(1, byHeldCause), "(order unknown), and the events that wait behind it; the event causes no call")
}
