package inspect_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording"
)

func TestStatus_ChangeUndone(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.Apply(destinationFile("pay", "compensation_hold: { count: 100 }, pending_timeout: 1m, on_timeout: compensate"))
	placed := event("placed", charge)
	changed := event("changed", charge)
	rejected := event("changed", call("pay", "request", 402, ""))
	canceled := event("canceled", refund)
	pending := event("changed", call("pay", "request", 202, ""))
	declinedLate := "{ callback: { destination: pay, response: { body: { ok: false } }, result: rejected } }"
	want := map[wording.Status][]string{}
	for order, c := range map[string]struct {
		steps []string
		want  wording.Status
	}{
		"plain":           {[]string{placed, changed}, wording.Completed},
		"rejected":        {[]string{placed, rejected}, wording.ChangeUndone},
		"timed out":       {[]string{placed, pending, "{ wait: 2m }", declinedLate}, wording.ChangeUndone},
		"then changed":    {[]string{placed, rejected, changed}, wording.Completed},
		"rejected twice":  {[]string{placed, rejected, rejected}, wording.ChangeUndone},
		"from before Ebb": {[]string{rejected}, wording.ChangeUndone},
		"then canceled":   {[]string{placed, rejected, canceled}, wording.Undone},
		"create rejected": {[]string{event("placed", call("pay", "request", 402, "")), event("changed")}, wording.Undone},
		"created again":   {[]string{placed, rejected, canceled, placed}, wording.Completed},
	} {
		in.Play(order, c.want, c.steps...)
		want[c.want] = append(want[c.want], order)
	}
	in.Play("change withdrawn", wording.Completed, placed, changed)
	require.NoError(t, in.Store.Operator.CompensateSaga(t.Context(), in.sagas("change withdrawn")[1].ID, by))
	in.Play("change withdrawn", wording.ChangeUndone, "{ wait: 1s, calls: ["+refund+"] }")
	in.Play("change withdrawn", wording.ChangeUndone, changed) // which need not replace the first
	want[wording.ChangeUndone] = append(want[wording.ChangeUndone], "change withdrawn")

	in.Play("only change withdrawn", wording.Completed, changed)
	require.NoError(t, in.Store.Operator.CompensateSaga(t.Context(), in.sagas("only change withdrawn")[0].ID, by))
	in.Play("only change withdrawn", wording.Undone, "{ wait: 1s, calls: ["+refund+"] }")
	want[wording.Undone] = append(want[wording.Undone], "only change withdrawn")

	counts, err := inspect.CountByStatus(t.Context(), in.StatusConfig, inspect.Filter{})
	require.NoError(t, err)
	for status, ids := range want {
		var listed []string
		for _, s := range in.list(inspect.Filter{Status: status}) {
			listed = append(listed, s.ID)
			require.Equal(t, status == wording.ChangeUndone, s.Headline.Title == "Change undone", "%s: %s", s.ID, s.Headline)
		}
		require.ElementsMatch(t, ids, listed, status)
		require.EqualValues(t, len(ids), counts[status].Number, status)
	}

	activity, err := inspect.ReadActivity(t.Context(), in.StatusConfig, inspect.Ranges[1])
	require.NoError(t, err)
	require.EqualValues(t, len(want[wording.Completed]), activity.Total.Completed)
	require.EqualValues(t, len(want[wording.ChangeUndone]), activity.Total.ChangeUndone)

	in.exec("UPDATE ebb.sources SET creates = false")
	require.Equal(t, wording.Undone, in.list(inspect.Filter{ID: "from before Ebb"})[0].Status, "without create events, that was all")
}

func TestStatus_PartlyCompletedWithLongHistory(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	changes := slices.Repeat([]string{event("changed", charge)}, 8)
	in.Play("1", wording.Completed, event("placed", charge), changes[0])
	in.write("1", "changed")
	givenUp := in.sagas("1")[2].ID
	require.NoError(t, in.Store.Operator.Skip(t.Context(), givenUp, "pay", saga.Do, by))
	in.Play("1", wording.PartlyCompleted, changes...)

	listed := in.list(inspect.Filter{Status: wording.PartlyCompleted})
	require.Equal(t, "Partly completed. An operator gave up on the charge.", listed[0].Headline.String())
	why, err := inspect.Why(t.Context(), in.StatusConfig, givenUp.String())
	require.NoError(t, err)
	require.Contains(t, why.Next.String(), "record not-needed "+givenUp.String()+" pay", "the order's ID would be ambiguous")
	activity, err := inspect.ReadActivity(t.Context(), in.StatusConfig, inspect.Ranges[1])
	require.NoError(t, err)
	require.EqualValues(t, 1, activity.Total.PartlyCompleted)
}
