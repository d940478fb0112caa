package explain

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording/suggest/suggesttest"
)

func TestSkip_OffersToRecordThePendingRequest(t *testing.T) {
	t.Parallel()
	pending := saga.Result{Outcome: saga.OutcomePending}
	sendCall := func(o *order) { o.call(saga.Do, pending) }
	for name, tt := range map[string]struct {
		rules   saga.Rules
		history func(*order)
		dir     saga.Direction
	}{
		"call":              {saga.Rules{}, sendCall, saga.Do},
		"call with no undo": {owed, sendCall, saga.Do},
		"call that a later event depends on": {saga.Rules{}, func(o *order) {
			sendCall(o)
			o.follow("packed", "ship", saga.Rules{After: []string{"pay"}})
		}, saga.Do},
		"call of a canceled order": {saga.Rules{}, func(o *order) {
			sendCall(o)
			o.cancel()
		}, saga.Do},
		"undo": {saga.Rules{}, func(o *order) {
			o.charge()
			o.cancel()
			o.call(saga.Undo, pending)
		}, saga.Undo},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const warning = "pay for placed was pending when an operator skipped it, and may still succeed."
			o := newOrder(t, tt.rules)
			tt.history(o)
			require.NoError(t, o.aggregate.SkipStep(testEnv, createID, "pay", tt.dir, "no answer"))

			text, _ := o.explain()
			require.Contains(t, text, warning)
			advice := DecidingSaga(advised(o.aggregate)).Next.Fix
			require.NoError(t, suggesttest.Check(advice))
			require.Regexp(t, `ebb saga record happened order/1 pay`, advice.String())

			require.NoError(t, o.aggregate.ResolveHappened(testEnv, createID, "pay", tt.dir, saga.UndoPinned))
			text, _ = o.explain()
			require.NotContains(t, text, warning)
		})
	}
}

func TestSkip_StopsWarningOnceThePendingRequestHasEnded(t *testing.T) {
	t.Parallel()
	o := newOrder(t, saga.Rules{})
	o.call(saga.Do, saga.Result{Outcome: saga.OutcomePending})
	o.giveUp(createID, "pay")
	require.Contains(t, advised(o.aggregate)[0].Next.String(), "ebb saga record not-happened order/1 pay")

	require.NoError(t, o.aggregate.ResolveNotHappened(testEnv, createID, "pay", saga.Do))
	o.requireExplanation(`^Partly completed\. An operator gave up on the charge\.$`, Manual, NotNeeded)
}

func TestSkip_StopsWarningOfAFailedRequestThatHasNoUndo(t *testing.T) {
	t.Parallel()
	o := newOrder(t, owed)
	o.call(saga.Do, saga.Result{Outcome: saga.OutcomePending})
	o.giveUp(createID, "pay")

	require.NoError(t, o.aggregate.ResolveNotHappened(testEnv, createID, "pay", saga.Do))
	text, _ := o.explain()
	require.NotContains(t, text, "may still succeed")
}
