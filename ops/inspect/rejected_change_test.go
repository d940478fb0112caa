package inspect_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/test/testkit"
)

func TestStatus_ChangeRejected(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	require.NoError(t, testkit.OrderSource(t.Context(), in.cfg.Pool.Config().ConnString()))
	// Each word is a saga: its kind, followed by how it ended.
	orders := map[string]struct {
		history string
		want    wording.Status
	}{
		"plain":            {"create:completed change:completed", wording.Completed},
		"rejected":         {"create:completed change:rejected", wording.ChangeRejected},
		"timed out":        {"create:completed change:overdue", wording.ChangeRejected},
		"then changed":     {"create:completed change:rejected change:completed", wording.ChangeRejected},
		"rejected twice":   {"create:completed change:rejected change:rejected", wording.ChangeRejected},
		"from before Ebb":  {"change:rejected", wording.ChangeRejected},
		"then canceled":    {"create:undone change:rejected", wording.Undone},
		"create rejected":  {"create:rejected change:rejected", wording.Undone},
		"created again":    {"create:undone change:rejected create:completed", wording.Completed},
		"change withdrawn": {"create:completed change:undone", wording.Completed},
	}
	want := map[wording.Status][]string{}
	for order, c := range orders {
		want[c.want] = append(want[c.want], order)
		for i, word := range strings.Fields(c.history) {
			kind, ending, _ := strings.Cut(word, ":")
			id := in.saga(order, i+1, "state = 'SUCCEEDED'")
			in.exec(`UPDATE ebb.sagas SET kind = $2, attention = '', cause = CASE $3 WHEN 'rejected' THEN 'pay' ELSE '' END,
				timed_out = $3 = 'overdue', state = CASE $3 WHEN 'completed' THEN 'COMPLETED' ELSE 'COMPENSATED' END WHERE id = $1`, id, kind, ending)
		}
	}

	counts, err := inspect.CountByStatus(t.Context(), in.cfg, inspect.Filter{})
	require.NoError(t, err)
	for status, ids := range want {
		var listed []string
		for _, s := range in.list(inspect.Filter{Status: status}) {
			listed = append(listed, s.ID)
			require.Equal(t, status == wording.ChangeRejected, s.Headline.Title == "Change rejected", "%s: %s", s.ID, s.Headline)
		}
		require.ElementsMatch(t, ids, listed, status)
		require.EqualValues(t, len(ids), counts[status].Number, status)
	}

	activity, err := inspect.ReadActivity(t.Context(), in.cfg, inspect.Ranges[1])
	require.NoError(t, err)
	require.EqualValues(t, len(want[wording.Completed]), activity.Total.Completed)
	require.EqualValues(t, len(want[wording.ChangeRejected]), activity.Total.ChangeRejected)

	in.exec("UPDATE ebb.sources SET creates = false")
	require.Equal(t, wording.Undone, in.list(inspect.Filter{ID: "from before Ebb"})[0].Status, "without create events, that was all")
}
