package console_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
)

// periodBoundary is when the booking "new" of withTwoPeriods was created.
const periodBoundary = "2026-03-02T00:00:00Z"

// withTwoPeriods returns a console with a booking on each side of periodBoundary. Each has a blocked change after it.
func withTwoPeriods(t *testing.T) fixture {
	t.Helper()
	b := setup(t)
	b.addSource("trip", guestFacts)
	for _, id := range []string{"old", "new"} {
		b.consume("trip/"+id, 1, `{}`, saga.OutcomeSucceeded)
		b.consume("trip/"+id, 2, `{}`, saga.OutcomeParked)
	}
	b.exec(`UPDATE ebb.events SET created_at = timestamptz '` + periodBoundary + `' +
		CASE WHEN aggregate_version = 2 THEN interval '1h' WHEN aggregate_id = 'old' THEN interval '-1s' ELSE '0' END`)
	return b
}

func TestPeriod_CountsAnOrderOnce(t *testing.T) {
	t.Parallel()
	b := withTwoPeriods(t)
	for period, want := range map[string]struct{ id, other, created string }{
		"since=" + periodBoundary:  {"new", "old", periodBoundary},
		"until=+" + periodBoundary: {"old", "new", "2026-03-01T23:59:59Z"},
	} {
		for _, filter := range []string{"", "&status=needs-action", "&step=PARKED", "&destination=to-trip"} {
			require.Equal(t, want.id, b.ids("/aggregates?"+period+filter), period+filter)
		}
		export := b.get("/aggregates.csv?" + period).text
		require.Contains(t, export, want.created)
		require.NotContains(t, export, want.other)
		for _, action := range []string{"retry", "cancel", "resolve&resolution=skip"} {
			preview := b.get("/operations/new?action=" + action + "&" + period).text
			require.Contains(t, preview, "/aggregates/trip/"+want.id, action)
			require.NotContains(t, preview, "/aggregates/trip/"+want.other, action)
		}
	}
}

func TestPeriod_ListsAllSagasOfItsOrders(t *testing.T) {
	t.Parallel()
	b := withTwoPeriods(t)
	boundary, err := time.Parse(time.RFC3339, periodBoundary)
	require.NoError(t, err)
	for want, filter := range map[string]inspect.Filter{
		"new:2 new:1":             {Since: boundary},
		"old:2 old:1":             {Until: boundary},
		"new:2 new:1 old:2 old:1": {Since: boundary.Add(-time.Hour)},
		"old:2":                   {Until: boundary, Step: inspect.StepParked},
	} {
		var got []string
		var after saga.ID
		for {
			page, err := inspect.ListSagas(t.Context(), b.console.StatusConfig, filter, after, 1)
			require.NoError(t, err)
			if len(page) == 0 {
				break
			}
			got = append(got, fmt.Sprint(page[0].Key().ID, ":", page[0].Version))
			after = page[0].ID
		}
		require.Equal(t, want, strings.Join(got, " "))
	}
}

func TestPeriod_ReplayReachesLaterEventOfOlderOrder(t *testing.T) {
	t.Parallel()
	b := withTwoPeriods(t)
	b.exec("UPDATE ebb.steps SET state = 'SUCCEEDED' WHERE state = 'PARKED'")
	b.exec("UPDATE ebb.sagas SET state = 'COMPLETED', attention = ''")
	preview := b.get("/operations/new?action=redo&destination=to-trip&since=" + periodBoundary).text
	require.Contains(t, preview, "/aggregates/trip/old")
	require.Contains(t, textOf(preview), "Events since")
}
