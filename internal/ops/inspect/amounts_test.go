package inspect_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording"
)

func TestAmounts_SameInEffectsAndPlans(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		other string // the keys of a destination that precedes pay
		calls []string
		want  []string
	}{
		"captured":       {"labels: { effect: authorized }", []string{call("other", "request", 200, ""), charge}, []string{"pay"}},
		"split":          {"labels: { effect: charged }", []string{call("other", "request", 200, ""), charge}, nil},
		"no gift needed": {"labels: { effect: charged }, when: has(event.gift)", []string{charge}, []string{"pay"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in := newIncident(t)
			in.Apply(destinationFile("other", tt.other))
			in.Apply(destinationFile("pay", chargeLabels+", after: other"))
			in.Play("a", wording.Completed, event("placed", tt.calls...))
			sagas := in.sagas("a")

			var holding []string
			for _, effect := range explain.EffectsOf(sagas).Standing {
				if effect.Do.Amount != "" {
					holding = append(holding, effect.Do.Dest)
				}
			}
			require.Equal(t, tt.want, holding)
			labels, err := inspect.LabelsOf(t.Context(), in.Store.Definitions)
			require.NoError(t, err)
			for _, destination := range []string{"pay", "other"} {
				whole, err := inspect.MovesWholeAmounts(t.Context(), in.Pool, []saga.ID{sagas[0].ID}, destination, labels)
				require.NoError(t, err)
				require.Equal(t, slices.Contains(tt.want, destination), whole, destination)
			}
		})
	}
}

func TestAmounts_RemainAfterAnotherCreate(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.rejectRefund("a", 409, "low")
	require.NoError(t, in.Store.Operator.Skip(t.Context(), in.sagas("a")[0].ID, "pay", saga.Undo, by))
	in.Play("a", wording.PartlyUndone, "{ event: placed, payload: { total: 8000 } }", event("canceled")) // it parks before its charge

	order := in.list(inspect.Filter{})[0]
	require.Equal(t, "8000.00", order.Amount)
	require.Equal(t, "1,250.50 EUR is still charged for an earlier order with this ID", order.Headline.Effect)
}

func TestAmounts_OmittedAfterLaterCall(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.rejectRefund("plain", 409, "low")
	require.Equal(t, "1,250.50 EUR is still charged", in.list(inspect.Filter{ID: "plain"})[0].Headline.Effect)

	// The change may have been a partial refund.
	in.Play("changed", wording.NeedsAction,
		event("placed", charge), event("changed", charge), event("canceled", call("pay", "undo", 409, "low")))
	require.Equal(t, "pay is still in effect (2 events)", in.list(inspect.Filter{ID: "changed"})[0].Headline.Effect)
}
