package saga

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording"
)

func TestNeedsRecheck_UntilTheUndoMayTakeEffect(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(s *Saga, u *Step)
		want   bool
	}{
		"waiting":              {func(*Saga, *Step) {}, true},
		"waiting after a redo": {func(s *Saga, _ *Step) { s.createUndo(s.Steps[0]) }, true},
		"with a new key":       {func(_ *Saga, u *Step) { u.retireKey() }, true},
		"may be repaid":        {func(_ *Saga, u *Step) { u.park(ReasonMayBeRepaid, "") }, true},
		"refused":              {func(_ *Saga, u *Step) { u.Epoch++; u.park(ReasonRejected, "") }, true},
		"in flight":            {func(_ *Saga, u *Step) { u.moveTo(Calling) }, false},
		"in doubt":             {func(_ *Saga, u *Step) { u.Doubt = HistoryInDoubt }, false},
		"succeeded":            {func(_ *Saga, u *Step) { u.finish(Succeeded, "") }, false},
	} {
		pay := &Step{Dest: "pay", Dir: Do, State: Succeeded, Seq: 1, UndoMode: UndoPinned, Rules: &Rules{}}
		s := &Saga{Steps: []*Step{pay}}
		c.change(s, s.createUndo(pay))
		require.Equal(t, c.want, s.NeedsRecheck(pay, NamedRequest{}), name)
	}
}

func TestJudgeRecheck(t *testing.T) {
	t.Parallel()
	owed := &Rules{ParkRejections: true, UndoNone: true}
	notice := &Rules{IgnoreRejections: true, UndoNone: true}
	call := func(dest string, seq int64, rules *Rules) *Step {
		return &Step{Dest: dest, Dir: Do, State: Succeeded, Seq: seq, Rules: rules}
	}
	pay := call("pay", 2, &Rules{})
	placed := &Saga{ID: ID{1}, Steps: []*Step{call("stock", 1, &Rules{}), pay}}
	edited := &Saga{ID: ID{2}, Steps: []*Step{
		call("pay", 3, &Rules{}), call("void", 4, owed), call("mail", 5, notice), call("capture", 6, &Rules{}),
	}}
	returned := &Saga{ID: ID{3}, Steps: []*Step{call("refund", 7, owed)}}
	undone := &Saga{ID: ID{4}, Steps: []*Step{call("fee", 8, &Rules{})}}
	undo := undone.createUndo(undone.Steps[0])
	undo.finish(Succeeded, "")
	a := &Aggregate{Sagas: []*Saga{placed, edited, returned, undone}}

	by := func(s *Saga, dest string, m Mention) []Mention {
		m.Saga = s.ID
		m.Dest = dest
		m.Dir = Do
		return []Mention{m}
	}
	withAmount := Mention{Succeeded: true}
	onlyID := Mention{Succeeded: true, OnlyID: true}
	failed := func(m []Mention) Recheck { return Recheck{Outcome: OutcomeRejected, Mentions: m} }
	returns := func(shows Outcome) Mention { return Mention{Succeeded: true, ReturnsRecord: true, Shows: shows} }
	pending := func(m []Mention) Recheck { return Recheck{Outcome: OutcomePending, Mentions: m} }
	unmatched := func(m []Mention) Recheck { return Recheck{Outcome: OutcomeUnknown, Unmatched: true, Mentions: m} }
	for _, c := range []struct {
		name string
		saga *Saga
		step *Step
		poll Recheck
		want RecheckVerdict
	}{
		{"same result", placed, pay, Recheck{Outcome: OutcomeSucceeded}, RecheckEnds},
		{"pending", placed, pay, Recheck{Outcome: OutcomePending}, RecheckWaits},
		{"pending after a refund", placed, pay, pending(by(returned, "refund", withAmount)), RecheckWaits},
		{"pending as a capture has left it", placed, pay, pending(by(edited, "capture", returns(OutcomePending))), RecheckEnds},
		{"no answer", placed, pay, Recheck{Outcome: OutcomeUnknown}, RecheckWaits},
		{"no poll", placed, pay, Recheck{Outcome: OutcomeParked}, RecheckWaits},
		{"failure", placed, pay, failed(nil), RecheckDelivers},

		{"unmatched", placed, pay, unmatched(nil), RecheckWaits},
		{"unmatched after a capture", placed, pay, unmatched(by(edited, "capture", onlyID)), RecheckEnds},
		{"unmatched during a capture", placed, pay, unmatched(by(edited, "capture", Mention{})), RecheckWaits},
		{"unmatched after a notice", placed, pay, unmatched(by(edited, "mail", onlyID)), RecheckWaits},
		{"unmatched, and an earlier call has the ID", placed, pay, unmatched(by(placed, "stock", onlyID)), RecheckWaits},
		{"unmatched undo", undone, undo, unmatched(by(undone, "fee", onlyID)), RecheckWaits},

		{"void of an edit", placed, pay, failed(by(edited, "void", onlyID)), RecheckEnds},
		{"unfinished void", placed, pay, failed(by(edited, "void", Mention{})), RecheckWaits},
		{"partial refund of an exchange", placed, pay, failed(by(edited, "void", withAmount)), RecheckDelivers},
		{"notice of an edit", placed, pay, failed(by(edited, "mail", onlyID)), RecheckDelivers},
		{"capture of an edit", placed, pay, failed(by(edited, "capture", onlyID)), RecheckDelivers},
		{"refund of a return", placed, pay, failed(by(returned, "refund", onlyID)), RecheckDelivers},
		{"void that returns it", placed, pay, failed(by(returned, "refund", returns(OutcomeRejected))), RecheckEnds},

		{"undone meanwhile", undone, undone.Steps[0], failed(nil), RecheckEnds},
	} {
		got, _ := a.JudgeRecheck(c.saga, c.step, NamedRequest{}, c.poll)
		require.Equal(t, c.want, got, c.name)
	}

	mentions := slices.Concat(
		by(placed, "stock", returns(OutcomeSucceeded)), by(edited, "mail", returns(OutcomeSucceeded)), by(returned, "refund", withAmount),
		by(edited, "capture", returns(OutcomeUnmatched)), by(undone, "fee", returns(OutcomeSucceeded)),
	)
	require.Equal(t, []StepID{{edited.ID, "capture", Do}}, a.CallsThatShareFailure(pay, NamedRequest{}, failed(mentions)))
	require.Empty(t, a.CallsThatShareFailure(pay, NamedRequest{Stale: true}, failed(mentions)))
}

func TestRecheck_DelaysOnlyUndosAndOwedCalls(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	placed := o.write(Create, 1, "points", "card")
	o.run(wording.Completed, "do points", "do card")
	o.Rechecks = []OpenRecheck{{StepID: StepID{placed.ID, "card", Do}}}
	o.write(Change, 2, "seat")
	o.run(wording.Completed, "do seat")

	o.write(Change, 3, "payback")
	o.run(wording.InProgress)
	o.Rechecks[0].Dir = Undo
	o.Advance(o.env)
	o.run(wording.Completed, "do payback")

	o.Rechecks = []OpenRecheck{{StepID: StepID{placed.ID, "card", Do}}}
	o.Cancel(o.env, CancelLimit(4), "canceled")
	o.run(wording.InProgress)
	o.Rechecks[0].Overdue = true
	o.Advance(o.env)
	o.run(wording.NeedsAction)
	o.Rechecks = nil
	o.Advance(o.env)
	o.run(wording.Undone, "undo seat", "undo card", "undo points")
}
