package inspect_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga"
)

func TestAmounts_SameInEffectsAndPlans(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.registerAs("gift", 1, "labels: { effect: charged }")
	in.registerAs("authorize", 1, "labels: { effect: authorized }")
	labels, err := inspect.LabelsOf(t.Context(), in.cfg.Store)
	require.NoError(t, err)
	for order, tt := range map[string]struct {
		other, state string // of a step that precedes the one at pay
		want         []string
	}{
		"captured":       {"authorize", "SUCCEEDED", []string{"pay"}},
		"split":          {"gift", "SUCCEEDED", nil},
		"no gift needed": {"gift", "SKIPPED", []string{"pay"}},
	} {
		id := saga.ID(in.saga(order, 1, "state = 'SUCCEEDED', undo_mode = 'pinned', seq = 2"))
		in.exec(`INSERT INTO ebb.steps (saga_id, destination, direction, plan_position, state, spec_version, undo_mode, seq)
			VALUES ($1, $2, 'do', 1, $3::text, 1, 'pinned', ($3 = 'SUCCEEDED')::int)`, [16]byte(id), tt.other, tt.state)
		sagas, err := inspect.ListSagas(t.Context(), in.cfg, inspect.Filter{ID: id.String()}, saga.ID{}, 1)
		require.NoError(t, err)

		var holding []string
		for _, effect := range inspect.EffectsOf(sagas).Standing {
			if effect.Do.Amount != "" {
				holding = append(holding, effect.Do.Dest)
			}
		}
		require.Equal(t, tt.want, holding, order)
		for _, destination := range []string{"pay", tt.other} {
			whole, err := inspect.MovesWholeAmounts(t.Context(), in.cfg.Pool, []saga.ID{id}, destination, labels)
			require.NoError(t, err)
			require.Equal(t, slices.Contains(tt.want, destination), whole, "%s at %s", order, destination)
		}
	}
}

func TestAmounts_RemainAfterAnotherCreate(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	const undo = `INSERT INTO ebb.steps (saga_id, destination, direction, plan_position, state, spec_version, reason_code, reason_arg)
		VALUES ($1, 'pay', 'undo', 1, $2, 1, $3, $4)`
	first := in.saga("a", 1, "state = 'SUCCEEDED', undo_mode = 'pinned', seq = 1")
	in.exec(undo, first, "SKIPPED", string(saga.ReasonEffectRemains), saga.EffectCertain)
	second := in.saga("a", 3, "state = 'SUCCEEDED', undo_mode = 'pinned', seq = 2")
	in.exec(undo, second, "SUCCEEDED", "", "")
	in.exec("UPDATE ebb.events SET amount = 8000, is_create = true WHERE id = $1", second)
	in.exec("UPDATE ebb.sagas SET kind = 'create', state = 'COMPENSATED'")

	order := in.list(inspect.Filter{})[0]
	require.Equal(t, "8000", order.Amount)
	require.Equal(t, "1,250.50 EUR is still charged for an earlier order with this ID", order.Headline.Effect)
}
