package order_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ebbline/ebb/producer/sample/order"
)

// Replaying any prefix of a random history that was already applied must not change the order.
func TestApply_Idempotent(t *testing.T) {
	t.Parallel()
	kind := rapid.SampledFrom([]order.Trigger{
		order.SagaCompleted, order.SagaPartiallyCompleted, order.SagaCompensated, order.SagaParked, order.SagaResumed, order.SagaKept,
	})
	rapid.Check(t, func(t *rapid.T) {
		o := orderIn(rapid.SampledFrom(order.Statuses()).Draw(t, "status"))
		o.SagaRevision = 0
		kinds := rapid.SliceOfN(kind, 1, 12).Draw(t, "kinds")
		for i, k := range kinds {
			next, _, err := o.Apply(order.Outcome{SagaID: saga, Kind: k, Revision: int64(i + 1)})
			require.NoError(t, err)
			o = next
		}
		for i, k := range kinds {
			again, effect, err := o.Apply(order.Outcome{SagaID: saga, Kind: k, Revision: int64(i + 1)})
			require.NoError(t, err)
			require.Equal(t, order.Stale, effect)
			require.Equal(t, o, again)
		}
	})
}

func TestApply_FlagsRemainingEffects(t *testing.T) {
	t.Parallel()
	o := orderIn(order.StatusCanceling)
	o.SagaRevision = 0
	for i, c := range []struct {
		kind      order.Trigger
		remaining string
		want      string
	}{
		{order.SagaParked, "", "parked"},
		{order.SagaCompensated, "billing", "parked"},
		{order.SagaResumed, "billing", "an effect remains at billing"},
		{order.SagaCompensated, "", ""},
	} {
		var err error
		o, _, err = o.Apply(order.Outcome{SagaID: saga, Kind: c.kind, Revision: int64(i + 1), RemainingEffects: c.remaining})
		require.NoError(t, err)
		require.Equal(t, c.want, o.Attention, c.kind)
	}
	require.Equal(t, order.StatusCanceled, o.Status)
}

func TestApply_ConfirmsOnlyOnceGivenUpCallIsResolved(t *testing.T) {
	t.Parallel()
	o := orderIn(order.StatusPending)
	apply := func(kind order.Trigger, givenUp string) {
		var err error
		o, _, err = o.Apply(order.Outcome{SagaID: saga, Kind: kind, Revision: o.SagaRevision + 1, GivenUp: givenUp})
		require.NoError(t, err)
	}
	apply(order.SagaParked, "")
	apply(order.SagaPartiallyCompleted, "billing")
	apply(order.SagaResumed, "billing")
	require.Equal(t, order.StatusPending, o.Status)
	require.Equal(t, "an operator gave up on billing", o.Attention)

	apply(order.SagaCompleted, "")
	require.Equal(t, order.StatusConfirmed, o.Status)
	require.Empty(t, o.Attention)
}

func TestApply_KeepsReasonThatResemblesRemainingEffect(t *testing.T) {
	t.Parallel()
	const reason = "an effect remains at the warehouse"
	o := orderIn(order.StatusCanceling)
	o.SagaRevision = 0
	o, _, err := o.Apply(order.Outcome{SagaID: saga, Kind: order.SagaParked, Revision: 1, Reason: reason})
	require.NoError(t, err)
	o, _, err = o.Apply(order.Outcome{SagaID: saga, Kind: order.SagaCompensated, Revision: 2})
	require.NoError(t, err)
	require.Equal(t, reason, o.Attention)
}

// No sequence of commands and outcomes transitions an order out of a final status.
func TestOrder_FinalStatusNeverChanges(t *testing.T) {
	t.Parallel()
	trigger := rapid.SampledFrom([]order.Trigger{
		order.Ship, order.Deliver, order.Cancel,
		order.SagaCompleted, order.SagaCompensated, order.SagaParked, order.SagaResumed,
	})
	rapid.Check(t, func(t *rapid.T) {
		o := orderIn(order.StatusPending)
		o.SagaRevision = 0
		for i, k := range rapid.SliceOfN(trigger, 1, 30).Draw(t, "triggers") {
			before := o
			switch k {
			case order.Ship, order.Deliver, order.Cancel:
				var changed bool
				o, changed, _ = o.Command(k)
				require.Equal(t, changed, before.Version+1 == o.Version)
			default:
				o, _, _ = o.Apply(order.Outcome{SagaID: saga, Kind: k, Revision: int64(i + 1)})
				require.Equal(t, before.Version, o.Version)
			}
			if before.Status.Final() {
				require.Equal(t, before.Status, o.Status)
			}
			if o.Status == order.StatusShipped {
				require.Contains(t, []order.Status{order.StatusConfirmed, order.StatusShipped}, before.Status)
			}
		}
	})
}
