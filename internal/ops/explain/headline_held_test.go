package explain

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording"
)

func TestOrderHeadline_StatesAllThatIsHeld(t *testing.T) {
	t.Parallel()
	labels := map[string]wording.Labels{"charge": {Effect: "charged"}}
	made := func(dest string) *saga.Step {
		return with(doStep(dest, saga.Succeeded), func(t *saga.Step) { t.UndoMode = saga.UndoPinned })
	}
	kept := func(dest string) *saga.Step {
		return with(undoStep(dest, saga.Skipped), func(t *saga.Step) {
			t.EffectRemains = true
			t.EffectCertain = true
		})
	}
	refused := func(dest string) *saga.Step {
		return with(undoStep(dest, saga.Parked), func(t *saga.Step) { t.Code = saga.ReasonRejected })
	}
	upgraded := func(state saga.State, undo *saga.Step) *saga.Saga {
		return &saga.Saga{Kind: saga.Change, EventType: "upgraded", State: state, CancelLimit: 9, Steps: []*saga.Step{made("upgrade"), undo}}
	}
	stopped := createSaga(saga.Compensated, made("charge"), kept("charge"))
	placed := createSaga(saga.Completed, made("charge"))
	blocked := createSaga(saga.Compensating, made("charge"), made("ticket"), undoStep("charge", saga.Waiting), refused("ticket"))
	blocked.Attention = "ticket"
	blockedUpgrade := upgraded(saga.Compensating, refused("upgrade"))
	blockedUpgrade.Attention = "upgrade"
	keptUpgrade := upgraded(saga.Compensated, kept("upgrade"))

	const charged = "5.00 EUR is still charged"
	const earlier = charged + " for an earlier order with this ID; "
	for _, tt := range []struct {
		want      string
		aggregate *saga.Aggregate
	}{
		{earlier + charged + " for the latest order", aggregateOf(stopped, placed)},
		{earlier + charged + " for the latest order", aggregateOf(stopped, blocked)},
		{earlier + charged + " for another earlier order; " + charged + " for the latest order", aggregateOf(stopped, stopped, placed)},
		{charged + ", and upgrade is still in effect (2 events)", aggregateOf(stopped, keptUpgrade, keptUpgrade)},
		{"upgrade is still in effect", aggregateOf(placed, keptUpgrade)},
		{charged + ", and upgrade is still in effect", aggregateOf(createSaga(saga.Failing, made("charge")), blockedUpgrade)},
	} {
		assert.Equal(t, tt.want, OrderHeadline(headlines(labels, tt.aggregate)).Effect)
	}

	afterReturn := viewsWithAmounts(nil, aggregateOf(blocked)) // a return makes the amount unknown
	x := explainer{Surroundings: Surroundings{Words: Vocabulary{Labels: labels}}, saga: afterReturn[0]}
	for i := range afterReturn[0].Steps {
		x.annotateStep(&afterReturn[0].Steps[i])
	}
	x.annotateSaga(&afterReturn[0])
	assert.Equal(t, "ticket is still in effect, and charge is still in effect", OrderHeadline(afterReturn).Effect)
}
