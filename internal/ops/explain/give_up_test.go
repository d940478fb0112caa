package explain

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest/suggesttest"
)

var (
	owed      = saga.Rules{ParkRejections: true, UndoNone: true}
	notice    = saga.Rules{IgnoreRejections: true, UndoNone: true}
	rejection = saga.Result{Outcome: saga.OutcomeRejected, Status: 402, CodeArg: "expired"}
)

// follow adds a change with one step, and returns its ID.
func (o *order) follow(eventType, dest string, rules saga.Rules) saga.ID {
	version := len(o.aggregate.Sagas) + 1
	event := saga.Event{ID: saga.ID{byte(version)}, Type: eventType, Kind: saga.Change, Version: int64(version)}
	o.aggregate.Ingest(testEnv, event, []saga.Planned{{Dest: dest, SpecVersion: 1, Rules: &rules}}, dest, 0)
	return event.ID
}

func (o *order) requireExplanation(text string, offered ...Action) {
	o.Helper()
	gotText, gotOffered := o.explain()
	require.Regexp(o, text, gotText)
	require.Equal(o, offered, gotOffered)
}

// consequencesOf applies a transition and returns its consequences.
func (o *order) consequencesOf(transition func() error) []saga.Consequence {
	o.Helper()
	impact, err := o.aggregate.ApplyWithImpact(testEnv, transition)
	require.NoError(o, err)
	return impact.Consequences
}

func (o *order) giveUp(id saga.ID, dest string) []saga.Consequence {
	o.Helper()
	return o.consequencesOf(func() error { return o.aggregate.SkipStep(testEnv, id, dest, saga.Do, "written off") })
}

func newDeclinedOrder(t *testing.T, rules saga.Rules) *order {
	o := newOrder(t, rules)
	o.call(saga.Do, rejection)
	o.aggregate.StartCompensation(testEnv, createID)
	return o
}

func TestGiveUp_CanBeSettledLater(t *testing.T) {
	t.Parallel()
	o := newDeclinedOrder(t, owed)
	o.giveUp(createID, "pay")
	o.requireExplanation(`^Partly completed\. An operator gave up on the charge\.$`, Manual, NotNeeded)
	v := advised(o.aggregate)[0]
	require.NoError(t, suggesttest.Check(v.Next.Fix))
	require.Equal(t, wording.MarkGivenUp, MarkOf(v.Steps[0]))

	require.NoError(t, o.aggregate.ResolveNotNeeded(testEnv, createID, "pay", saga.Do))
	o.requireExplanation(`^Completed\.`)
}

func TestGiveUp_ParksDependentStep(t *testing.T) {
	t.Parallel()
	o := newDeclinedOrder(t, owed)
	packed := o.follow("packed", "ship", saga.Rules{After: []string{"pay"}})
	o.follow("tracked", "mail", saga.Rules{After: []string{"ship"}}) // it goes on waiting
	require.Equal(t, []saga.Consequence{
		{Kind: saga.CallGivenUp, Saga: createID, Dest: "pay"},
		{Kind: saga.CallParks, Saga: packed, Dest: "ship", Dependency: "pay"},
	}, o.giveUp(createID, "pay"))
	o.requireExplanation(`^Call depends on a given-up call\. ship runs after pay, .* can still be recorded`, Skip, Compensate)
	v := advised(o.aggregate)[1]
	require.Equal(t, []Action{Skip, Compensate, Manual, Retry}, answersOf(v))
	require.False(t, v.Steps[0].NextIsRetry)

	sent := o.consequencesOf(func() error { return o.aggregate.RetryAndPark(testEnv, packed, "ship", saga.Do) })
	require.Contains(t, sent, saga.Consequence{Kind: saga.CallSentAnyway, Saga: packed, Dest: "ship", Dependency: "pay"})
}

// A call in doubt cannot be recorded as no longer needed, so the note must not offer that.
func TestGiveUp_InDoubtAsksForTheResult(t *testing.T) {
	t.Parallel()
	o := newOrder(t, saga.Rules{ParkRejections: true})
	o.call(saga.Do, saga.Result{Outcome: saga.OutcomeUnknown})
	o.giveUp(createID, "pay")
	o.follow("packed", "ship", saga.Rules{After: []string{"pay"}})

	text, _ := o.explain()
	require.Contains(t, text, "The given-up call to pay for placed is unconfirmed, so record what became of it.")
	require.NotContains(t, text, "no longer needed")
}

func TestGiveUp_ReleasesCorrectionAndWhatDependsOnIt(t *testing.T) {
	t.Parallel()
	o := newDeclinedOrder(t, owed)
	corrected := o.follow("corrected", "pay", owed)
	packed := o.follow("packed", "ship", saga.Rules{After: []string{"pay"}})
	require.Equal(t, []saga.Consequence{
		{Kind: saga.CallGivenUp, Saga: createID, Dest: "pay"},
		{Kind: saga.CallReleased, Saga: corrected, Dest: "pay"},
		{Kind: saga.CallReleased, Saga: packed, Dest: "ship"},
	}, o.giveUp(createID, "pay"))
}

func TestGiveUp_WithdrawsProtectionOfPivotEvent(t *testing.T) {
	t.Parallel()
	o := newDeclinedOrder(t, saga.Rules{})
	shipped := o.follow("shipped", "capture", saga.Rules{Pivot: true, PivotEvent: true})
	tracked := o.follow("tracked", "crm", saga.Rules{})
	returned := o.follow("returned", "refund", owed)
	require.Equal(t, []saga.Consequence{
		{Kind: saga.CallGivenUp, Saga: shipped, Dest: "capture"},
		{Kind: saga.CallDropped, Saga: tracked, Dest: "crm"},
		{Kind: saga.CallParks, Saga: returned, Dest: "refund"},
	}, o.giveUp(shipped, "capture"))
}

func TestUndo_SaysThatAnOwedCaptureIsDropped(t *testing.T) {
	t.Parallel()
	o := newOrder(t, saga.Rules{})
	o.call(saga.Do, saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned})
	shipped := o.follow("shipped", "capture", saga.Rules{Pivot: true, PivotEvent: true, After: []string{"pay"}})
	require.NoError(t, o.aggregate.CancelByOperator(testEnv, createID, "fraud"))
	consequences := o.consequencesOf(func() error { return o.aggregate.Compensate(testEnv, createID, "fraud") })
	require.Equal(t, []saga.Consequence{{Kind: saga.CallDropped, Saga: shipped, Dest: "capture"}}, consequences)
}

func TestExplain_EventsOfUndoneOrder(t *testing.T) {
	t.Parallel()
	o := newDeclinedOrder(t, saga.Rules{})
	o.follow("edited", "crm", saga.Rules{})
	o.requireExplanation(`^Undone\. .* The edited event caused no call, because the order had already been undone\.$`)

	shipped := o.follow("shipped", "capture", saga.Rules{ParkRejections: true})
	o.requireExplanation(`^Call may still be owed\. The event that capture builds on was undone\.`, Manual, Compensate)

	require.NoError(t, o.aggregate.ResolveManually(testEnv, shipped, "capture", saga.Do, saga.UndoPinned, "invoice 7"))
	o.requireExplanation(`^Partly undone\. The order was undone, but its shipped event stands\. capture is still in effect\.`)
}

func TestExplain_NoticeIsNoReasonToUndo(t *testing.T) {
	t.Parallel()
	o := newOrder(t, notice)
	o.call(saga.Do, saga.Result{Outcome: saga.OutcomeParked, Code: saga.ReasonRenderFailed})
	require.Equal(t, []Action{Retry, Manual, Skip}, answersOf(advised(o.aggregate)[0]))

	o = newOrder(t, notice)
	o.rules.MaxElapsed = time.Minute
	o.aggregate.Find(createID).Steps[0].FirstAttempt = testEnv.Now.Add(-time.Hour)
	o.call(saga.Do, saga.Result{Outcome: saga.OutcomeRetry, Status: 429})
	o.requireExplanation(`^Completed\. .* The notice to pay for placed was not sent`)
}

func TestOrderHeadline_FollowsStandingCreate(t *testing.T) {
	t.Parallel()
	sagas := headlines(nil, aggregateOf(createSaga(saga.Completed), createSaga(saga.Compensated)))
	require.Equal(t, "Completed", OrderHeadline(sagas).Title)
}

func TestSkip_AsksAboutCallInDoubtBeforeManualWork(t *testing.T) {
	t.Parallel()
	o := newOrder(t, owed)
	o.call(saga.Do, saga.Result{Outcome: saga.OutcomeUnknown})
	require.NoError(t, o.aggregate.SkipStep(testEnv, createID, "pay", saga.Do, "no answer"))

	text, _ := o.explain()
	require.Contains(t, text, "pay may still be in effect")
	advice := DecidingSaga(advised(o.aggregate)).Next.Fix
	require.Equal(t, "Did pay process the charge after all?", advice.Choice.Question)
	require.NotContains(t, advice.String(), "record manual")
}
