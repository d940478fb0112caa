package saga

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFalseCondition_ParksBehindARemovedDestination(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		removed, skipped string
		want             StepState
	}{
		"a required success":            {"card", "void", Parked},
		"a notice":                      {"email", "void", Skipped},
		"a destination without a call":  {"voucher", "void", Skipped},
		"a call that may be left alone": {"card", "fee", Skipped},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := newShopOrder(t)
			o.write(Create, 1, "card", "email")
			o.succeedAll()
			o.Policy.RemovedDestinations = []string{c.removed}
			returned := o.write(Change, 2, c.skipped)
			o.answer(returned, c.skipped, Do, OutcomeSkipped)
			require.Equal(t, c.want, returned.Step(c.skipped, Do).State)
		})
	}
}

func TestFalseCondition_ReadingNoCallEndsAnOwedCallOnRetry(t *testing.T) {
	t.Parallel()
	for want, read := range map[StepState][]string{Skipped: nil, Parked: {"card"}} {
		o := newShopOrder(t)
		placed := o.write(Create, 1, "card")
		o.succeedAll()
		returned := o.write(Change, 2, "payback")
		payback := returned.Step("payback", Do)
		payback.Rules = &Rules{ParkRejections: true, UndoNone: true, Conditional: true, ConditionsRead: read}
		cancelByService(o, placed)
		o.succeedAll()

		require.NoError(t, o.RetryAndPark(o.env, returned.ID, "payback", Do))
		o.answer(returned, "payback", Do, OutcomeSkipped)
		require.Equal(t, want, payback.State)
	}
}
