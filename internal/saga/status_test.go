package saga

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording"
)

var shopRules = map[string]*Rules{
	"pay":     {},
	"fee":     {},
	"label":   {ParkRejections: true},
	"capture": {After: []string{"label"}, ParkRejections: true, Pivot: true, PivotEvent: true},
	"receipt": {After: []string{"pay"}, IgnoreRejections: true, UndoNone: true},
	"ship":    {After: []string{"receipt"}},
	"email":   {IgnoreRejections: true, UndoNone: true, MaxElapsed: time.Minute},
	"voucher": {},
	"void":    {ParkRejections: true, UndoNone: true},
	"charge":  {After: []string{"voucher"}, Idempotency: Idempotent},
	"ticket":  {After: []string{"charge"}, Idempotency: Idempotent, Pivot: true},
	"card":    {Idempotency: SameResponse, UndoKeyPolicy: &KeyPolicy{}},
	"seat":    {After: []string{"card"}, Idempotency: SameResponse},
	"points":  {Idempotency: Idempotent},
	"customs": {Conditional: true, Lookup: true},
	"export":  {After: []string{"customs"}},
	"payback": {After: []string{"card"}, ParkRejections: true, UndoNone: true},
	"debit":   {UndoNone: true},
	"restock": {UndoNone: true},
	"parcel":  {After: []string{"debit"}},
	"repay":   {After: []string{"parcel"}, ParkRejections: true, UndoNone: true},
	"coupon":  {After: []string{"card"}, AfterUnread: []string{"card"}, ParkRejections: true, UndoNone: true},
	"credit":  {After: []string{"debit"}, ParkRejections: true, UndoNone: true},
	"refund":  {After: []string{"fee"}, ParkRejections: true},
}

// shopOrder plays one order through the destinations of shopRules.
type shopOrder struct {
	Aggregate
	t   *testing.T
	env Env
}

func newShopOrder(t *testing.T) *shopOrder { return &shopOrder{t: t, env: Env{Now: 1}} }

// write ingests an event. IDs decrease, so that they never happen to give the order of the events.
func (o *shopOrder) write(kind EventKind, version int64, dests ...string) *Saga {
	ev := Event{ID: ID{byte(100 - len(o.Sagas))}, Type: kind.String(), Kind: kind, Version: version}
	if kind == Canceling {
		o.Cancel(o.env, CancelLimit(version), "canceled")
	}
	var plan []Planned
	for _, dest := range dests {
		plan = append(plan, Planned{Dest: dest, Rules: shopRules[dest]})
	}
	for _, dest := range dests {
		o.Ingest(o.env, ev, plan, dest, 0)
	}
	return o.Find(ev.ID)
}

func (o *shopOrder) answer(s *Saga, dest string, dir Direction, outcome Outcome) {
	o.t.Helper()
	epoch, err := o.Claim(o.env, s.ID, dest, dir, "worker", o.env.Now)
	require.NoError(o.t, err)
	result := Result{Outcome: outcome, UndoMode: UndoPinned}
	if shopRules[dest].UndoNone {
		result.UndoMode = UndoNone
	}
	require.NoError(o.t, o.Record(o.env, s.ID, dest, dir, epoch, result))
}

// run lets every due call succeed, and checks those calls and the resulting status.
func (o *shopOrder) run(status wording.Status, want ...string) {
	o.t.Helper()
	require.Equal(o.t, want, o.succeedAll())
	require.Equal(o.t, status, o.Status(o.env))
}

// succeedAll lets every due call succeed, and returns those calls.
func (o *shopOrder) succeedAll() []string {
	o.t.Helper()
	var calls []string
	for s, step := o.startNext(); step != nil; s, step = o.startNext() {
		calls = append(calls, step.Dir.String()+" "+step.Dest)
		o.answer(s, step.Dest, step.Dir, OutcomeSucceeded)
	}
	return calls
}

// startNext starts the requested compensations, and returns a due step or nil.
func (o *shopOrder) startNext() (*Saga, *Step) {
	for _, s := range o.Sagas {
		o.StartCompensation(o.env, s.ID)
	}
	for _, s := range o.Sagas {
		for _, step := range s.Steps {
			if step.State == Ready {
				return s, step
			}
		}
	}
	return nil, nil
}

func TestStatus_EventsAroundCancel(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	o.write(Create, 1, "pay")
	o.write(Change, 2, "label")
	o.run(wording.Completed, "do pay", "do label")
	o.write(Canceling, 2, "fee")
	o.run(wording.Undone, "undo label", "undo pay", "do fee")

	require.True(t, o.write(Change, 3, "pay", "email").ArrivedTooLate())
	o.write(Canceling, 4, "fee")
	o.run(wording.Undone)
	o.write(Change, 5, "email")
	o.run(wording.Undone, "do email")

	owed := o.write(Change, 6, "label", "email")
	o.run(wording.NeedsAction)
	require.NoError(t, o.RetryAndPark(o.env, owed.ID, "label", Do))
	o.run(wording.PartlyUndone, "do label", "do email")
}

func TestStatus_CancelWithVersionOfItsCreate(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	o.write(Create, 0, "pay")
	o.run(wording.Completed, "do pay")
	o.write(Canceling, 0, "fee")
	o.run(wording.Undone, "undo pay", "do fee")
}

func TestStatus_ChangeWithVersionOfRejectedCreate(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	o.answer(o.write(Create, 1, "pay"), "pay", Do, OutcomeRejected)
	o.write(Change, 1, "fee")
	o.run(wording.Undone)
}

func TestStatus_ChangeBeforeRejectedCreate(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	o.write(Change, 1, "fee")
	o.answer(o.write(Create, 2, "pay"), "pay", Do, OutcomeRejected)
	o.run(wording.PartlyUndone, "do fee")
}

func TestStatus_CorrectionReplacesGivenUpCall(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	placed := o.write(Create, 1, "pay", "label")
	o.answer(placed, "label", Do, OutcomeRejected)
	o.write(Change, 2, "label")
	o.write(Change, 3, "capture")
	o.run(wording.NeedsAction, "do pay")
	require.ErrorIs(t, o.ResolveNotNeeded(o.env, placed.ID, "label", Do), ErrNotGivenUp)
	require.NoError(t, o.SkipStep(o.env, placed.ID, "label", Do, "wrong address"))
	o.run(wording.PartlyCompleted, "do label", "do capture")
	require.NoError(t, o.ResolveNotNeeded(o.env, placed.ID, "label", Do))
	o.run(wording.Completed)
}

func TestStatus_RecordedCallReleasesItsDependents(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	placed := o.write(Create, 1, "label")
	require.NoError(t, o.SkipStep(o.env, placed.ID, "label", Do, "carrier is down"))
	o.write(Change, 2, "capture")
	o.run(wording.NeedsAction)
	require.NoError(t, o.ResolveManually(o.env, placed.ID, "label", Do, UndoPinned, "ticket 7"))
	o.run(wording.Completed, "do capture")
}

func TestStatus_DebtEndsOnlyByDecision(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	o.write(Create, 1, "label")
	o.run(wording.Completed, "do label")
	shipped := o.write(Change, 2, "fee", "capture")
	o.answer(shipped, "capture", Do, OutcomeRejected)
	require.NoError(t, o.RetryAndPark(o.env, shipped.ID, "capture", Do))
	o.answer(shipped, "capture", Do, OutcomeSkipped)
	o.run(wording.NeedsAction, "do fee")
	require.ErrorIs(t, o.Compensate(o.env, shipped.ID, "write-off"), ErrDebt)
	require.NoError(t, o.SkipStep(o.env, shipped.ID, "capture", Do, "write-off"))
	o.run(wording.PartlyCompleted)
	require.Equal(t, []string{"capture"}, shipped.GivenUp())
	require.ErrorIs(t, o.Compensate(o.env, shipped.ID, "write-off"), ErrDebt, "the order would read Completed")
}

// Undoing an event also undoes those that build on it, so their debts count too.
func TestStatus_DebtOfDependentEventPreventsUndo(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	o.write(Create, 1, "pay")
	edited := o.write(Change, 2, "fee")
	o.run(wording.Completed, "do pay", "do fee")
	returned := o.write(Change, 3, "refund")
	o.answer(returned, "refund", Do, OutcomeRejected)

	require.ErrorIs(t, o.Compensate(o.env, edited.ID, "wrong fee"), ErrDebt)
	o.run(wording.NeedsAction)

	require.NoError(t, o.RetryAndPark(o.env, returned.ID, "refund", Do))
	o.run(wording.Completed, "do refund")
	require.NoError(t, o.Compensate(o.env, edited.ID, "wrong fee"))
	o.run(wording.ChangeUndone, "undo refund", "undo fee")
}

// An order has shipped, was canceled, and was placed and shipped again. An operator cancels both attempts, and then
// keeps the first.
func TestStatus_UndoOfExtraCreateSparesKeptOrder(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	first := o.write(Create, 1, "label")
	o.write(Change, 2, "capture")
	o.run(wording.Completed, "do label", "do capture")
	o.Cancel(o.env, CancelLimit(3), "canceled")
	second := o.write(Create, 4, "label")
	o.write(Change, 5, "capture")
	require.NoError(t, o.CancelByOperator(o.env, first.ID, "fraud"))
	require.NoError(t, o.CancelByOperator(o.env, second.ID, "fraud"))

	require.NoError(t, o.Keep(o.env, first.ID))
	o.run(wording.NeedsAction)
	require.NoError(t, o.Compensate(o.env, second.ID, "duplicate"))
	o.run(wording.Completed, "do capture")
}

// A skipped undo leaves its call in effect only if the undo is known to have failed.
func TestEarlierSuccess_AfterSkippedUndo(t *testing.T) {
	t.Parallel()
	for outcome, want := range map[Outcome]error{OutcomeRejected: nil, OutcomeUnknown: ErrUndoUnknown} {
		o := newShopOrder(t)
		o.write(Create, 1, "pay")
		edited := o.write(Change, 2, "fee")
		o.run(wording.Completed, "do pay", "do fee")
		require.NoError(t, o.Compensate(o.env, edited.ID, "wrong fee"))
		o.StartCompensation(o.env, edited.ID)
		o.answer(edited, "fee", Undo, outcome)
		require.NoError(t, o.SkipStep(o.env, edited.ID, "fee", Undo, "write-off"))

		from, _, err := o.EarlierSuccess(o.write(Change, 3, "refund"), "fee")
		require.ErrorIs(t, err, want)
		require.Equal(t, want == nil, from == edited)
	}
}

func TestStatus_SkippedNoticePassesOnGivenUpCall(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	placed := o.write(Create, 1, "pay", "receipt", "ship")
	require.NoError(t, o.SkipStep(o.env, placed.ID, "pay", Do, "write-off"))
	require.NoError(t, o.SkipStep(o.env, placed.ID, "receipt", Do, "nothing was paid"))
	o.run(wording.NeedsAction)
}

func TestStatus_SkipOfSupersededStep(t *testing.T) {
	t.Parallel()
	for dest, want := range map[string]wording.Status{"fee": wording.Completed, "label": wording.PartlyCompleted} {
		o := newShopOrder(t)
		o.write(Change, 2, dest)
		o.run(wording.Completed, "do "+dest)
		require.NoError(t, o.SkipStep(o.env, o.write(Change, 1, dest).ID, dest, Do, "too late"))
		o.run(want)
	}
}

// A recovery ingests events before it restores what operators did.
func TestStatus_RestoredActionProtectsLaterEvent(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	o.answer(o.write(Create, 1, "pay"), "pay", Do, OutcomeRejected)
	shipped := o.write(Change, 2, "capture")
	require.NoError(t, o.SkipStep(o.env, shipped.ID, "capture", Do, "write-off"))
	o.env.Restoring = true
	o.write(Change, 3, "fee")
	require.NoError(t, o.ResolveManually(o.env, shipped.ID, "capture", Do, UndoPinned, "bank transfer"))
	o.env.Restoring = false
	o.run(wording.PartlyUndone, "do fee")
}

func TestStatus_ChangeUndoneEnds(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	o.write(Create, 1, "fee")
	o.answer(o.write(Change, 2, "pay"), "pay", Do, OutcomeRejected)
	o.write(Repeat, 3, "pay").EventType = Change.String()
	o.run(wording.ChangeUndone, "do fee")
	o.write(Change, 4, "pay")
	o.run(wording.Completed, "do pay")
}

func TestStatus_NoticeRunsOutOfTime(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	placed := o.write(Create, 1, "pay", "email")
	o.answer(placed, "email", Do, OutcomeRetry)
	o.env.Now = o.env.Now.Add(time.Hour)
	o.answer(placed, "email", Do, OutcomeRetry)
	o.run(wording.Completed, "do pay")
	require.NoError(t, o.Resend(o.env, placed.ID, "email", Do))
	o.run(wording.Completed, "do email")
}

func TestStatus_NoticeNeedsNoOperator(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	noted := o.write(Change, 2, "email")
	epoch, err := o.Claim(o.env, noted.ID, "email", Do, "worker", o.env.Now)
	require.NoError(t, err)
	require.NoError(t, o.Record(o.env, noted.ID, "email", Do, epoch, Result{Outcome: OutcomeMisconfigured, Healthy: true}))
	o.write(Change, 1, "email")
	o.run(wording.Completed, "do email")
}

func TestStatus_SentExtraCreateNeedsItsCalls(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	o.write(Create, 1, "pay")
	o.run(wording.Completed, "do pay")
	second := o.write(Create, 2, "pay", "receipt")
	require.NoError(t, o.RetryAndPark(o.env, second.ID, "pay", Do))
	require.NoError(t, o.RetryAndPark(o.env, second.ID, "receipt", Do))
	o.answer(second, "pay", Do, OutcomeRejected)
	require.NoError(t, o.SkipStep(o.env, second.ID, "pay", Do, "declined"))
	o.run(wording.NeedsAction)
}

func TestStatus_EventsOvertakeTheirCreate(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	o.write(Create, 1, "pay")
	o.write(Canceling, 2)
	o.write(Change, 4, "fee").EventType = "accepted"
	o.write(Change, 5, "label")
	o.run(wording.NeedsAction)
	o.write(Create, 3, "pay")
	o.run(wording.ChangeUndone, "do pay", "do label")
	o.write(Change, 6, "fee").EventType = "accepted"
	o.run(wording.Completed, "do fee")
}

func TestStatus_CreateOvertakesCancel(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	o.write(Create, 1, "pay")
	o.run(wording.Completed, "do pay")
	second := o.write(Create, 3, "pay", "label")
	o.write(Canceling, 2)
	o.run(wording.NeedsAction, "undo pay")
	require.NoError(t, o.SkipStep(o.env, second.ID, "label", Do, "duplicate"))
	require.NoError(t, o.RetryAndPark(o.env, second.ID, "pay", Do))
	o.run(wording.PartlyCompleted, "do pay")
	require.NoError(t, o.ResolveNotNeeded(o.env, second.ID, "label", Do))
	o.run(wording.Completed)
	o.write(Canceling, 4, "fee")
	o.run(wording.Undone, "undo pay", "do fee")
}

func TestStatus_StepThatCannotBeSentAnywayKeepsWaiting(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	placed := o.write(Create, 1, "pay", "receipt")
	require.NoError(t, o.SkipStep(o.env, placed.ID, "pay", Do, "write-off"))
	require.NoError(t, o.RetryAndPark(o.env, placed.ID, "receipt", Do))
	epoch, err := o.Claim(o.env, placed.ID, "receipt", Do, "worker", o.env.Now)
	require.NoError(t, err)
	require.NoError(t, o.Record(o.env, placed.ID, "receipt", Do, epoch, Result{Outcome: OutcomeParked, Code: ReasonMissingResponse}))
	o.run(wording.NeedsAction)
	require.NoError(t, o.ResolveManually(o.env, placed.ID, "pay", Do, UndoPinned, "bank transfer"))
	o.run(wording.Completed, "do receipt")
}

func TestStatus_LateCreateDoesNotReleaseSupersededCall(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	o.write(Create, 1, "pay")
	o.write(Canceling, 2)
	o.run(wording.Undone)
	require.NoError(t, o.RetryAndPark(o.env, o.write(Change, 5, "label").ID, "label", Do))
	o.run(wording.PartlyUndone, "do label")
	o.write(Change, 4, "label")
	o.write(Create, 3, "pay")
	o.run(wording.NeedsAction, "do pay")
}

func TestStatus_RestoresEventThatOvertookItsCreate(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	o.write(Create, 1, "pay")
	o.run(wording.Completed, "do pay")
	o.env.Restoring = true
	edit := o.write(Change, 4, "fee")
	second := o.write(Create, 3, "pay")
	o.env.Restoring = false
	o.Restore(o.env, PublishedHistory{
		Cancels: []PublishedCancel{{Limit: CancelLimit(2)}},
		Sagas:   []PublishedSaga{{ID: edit.ID, Kind: SagaCompensated}},
		Steps:   []PublishedStep{{Saga: second.ID, Dest: "pay", Kind: StepSucceeded}},
	})
	o.run(wording.ChangeUndone, "undo pay")
}

func TestStatus_CallThatMayBeInEffectIsStillMissing(t *testing.T) {
	t.Parallel()
	for _, outcome := range []Outcome{OutcomeUnknown, OutcomePending} {
		o := newShopOrder(t)
		placed := o.write(Create, 1, "pay")
		o.answer(placed, "pay", Do, outcome)
		require.NoError(t, o.SkipStep(o.env, placed.ID, "pay", Do, "no answer"))

		require.ErrorIs(t, o.ResolveNotNeeded(o.env, placed.ID, "pay", Do), ErrEffectUnknown)
		o.run(wording.PartlyCompleted)

		require.NoError(t, o.ResolveNotHappened(o.env, placed.ID, "pay", Do))
		require.NoError(t, o.ResolveNotNeeded(o.env, placed.ID, "pay", Do))
		o.run(wording.Completed)
	}
}
