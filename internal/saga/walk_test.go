package saga_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// The model keeps no real times or counts, so it cannot see a field that is right for a step's
// first request and wrong for its second. A walk can. It takes one call and its undo through random
// transitions on a clock that advances, and judges each by what has happened before. The rules are
// in walk_rules_test.go.

const (
	walkLease            = 30 * time.Second
	walkConsistencyDelay = 20 * time.Second
	walkWindow           = 4 * time.Minute
)

func TestWalks_JudgeEachRequestByItsOwnHistory(t *testing.T) {
	t.Parallel()
	reached := map[situation]int{}
	for seed := range uint64(3000) {
		w := newWalk(t, seed, reached)
		for range 80 {
			w.makeMove()
		}
	}
	for _, s := range situations {
		require.GreaterOrEqual(t, reached[s], 20, "too few walks reach this situation: %s", s)
	}
}

// walk is a random history of a saga with one destination.
type walk struct {
	t       *testing.T
	seed    uint64
	random  *rand.Rand
	rules   *saga.Rules
	agg     saga.Aggregate
	env     saga.Env
	records map[saga.Direction]*stepRecord
	reached map[situation]int
	log     []walkEntry
}

// walkEntry is a move and its effect, for the message of a failure.
type walkEntry struct {
	at    saga.Instant
	dir   saga.Direction
	move  string
	state saga.StepState
}

func newWalk(t *testing.T, seed uint64, reached map[situation]int) *walk {
	w := &walk{
		t: t, seed: seed, random: rand.New(rand.NewPCG(seed, 0)), reached: reached,
		env:     saga.Env{Now: early, Connection: saga.Connection{Credential: "first"}},
		records: map[saga.Direction]*stepRecord{saga.Do: {}, saga.Undo: {}},
	}
	w.rules = &saga.Rules{
		Idempotency:          oneOf(w, saga.NotIdempotent, saga.Idempotent, saga.SameResponse),
		Window:               oneOf(w, saga.Forever, walkWindow),
		Lookup:               oneOf(w, false, true),
		UndoLookup:           oneOf(w, false, true),
		ConsistencyDelay:     walkConsistencyDelay,
		UndoConsistencyDelay: walkConsistencyDelay,
		MaxAttempts:          oneOf(w, 2, 5),
		MaxElapsed:           oneOf(w, 0, 2*time.Minute, time.Hour),
		BackoffBase:          time.Second,
		BackoffMax:           8 * time.Second,
	}
	w.rules.GivesUp = w.rules.Lookup && seed%2 == 0
	switch w.random.IntN(6) {
	case 0: // a notice
		w.rules.UndoNone = true
		w.rules.IgnoreRejections = true
	case 1:
		w.rules.UndoByKey = true
	case 2, 3:
		w.rules.ParkRejections = true
	}
	w.agg.Ingest(w.env, saga.Event{ID: eventID(0), Kind: saga.Create, Version: 1}, []saga.Planned{w.planned()}, "A", deadline)
	return w
}

func oneOf[T any](w *walk, choices ...T) T { return choices[w.random.IntN(len(choices))] }

func (w *walk) planned() saga.Planned { return saga.Planned{Dest: "A", SpecVersion: 1, Rules: w.rules} }

func (w *walk) step(dir saga.Direction) *saga.Step { return w.agg.Sagas[0].Step("A", dir) }

// snapshot returns a copy of a step, which is zero for an undo that does not exist yet.
func (w *walk) snapshot(dir saga.Direction) saga.Step {
	if t := w.step(dir); t != nil {
		return *t
	}
	return saga.Step{}
}

func (w *walk) result(outcome saga.Outcome) saga.Result {
	r := saga.Result{Outcome: outcome, Reason: outcome.String(), UndoMode: saga.UndoPinned}
	if w.rules.UndoNone {
		r.UndoMode = saga.UndoNone
	}
	switch outcome {
	case saga.OutcomeUnknown:
		r.Healthy = true // so that the attempt counts
	case saga.OutcomeUnmatched:
		r.Code = saga.ReasonUnmatched
	}
	return r
}

// require fails the test with the history of the walk unless ok is true.
func (w *walk) require(ok bool, format string, args ...any) {
	if ok {
		return
	}
	var history strings.Builder
	for _, e := range w.log {
		fmt.Fprintf(&history, "%8s  %s: %s → %s\n", e.at.Sub(early), e.dir, e.move, e.state)
	}
	w.t.Helper()
	w.t.Fatalf("seed %d: %s\nrules: %+v\n%s", w.seed, fmt.Sprintf(format, args...), *w.rules, history.String())
}

// A walkMove tries a transition of the step of which before is a copy. If the aggregate accepts the
// transition, the move logs it and updates the step's record.
type walkMove func(w *walk, before saga.Step)

// makeMove lets time pass, tries a move that suits the state of a step, and checks its effects.
func (w *walk) makeMove() {
	w.env.Now = w.env.Now.Add(oneOf(w, time.Second, 2*time.Second, 3*time.Second, 5*time.Second, 20*time.Second, time.Minute))
	call := w.snapshot(saga.Do)
	reversal := w.snapshot(saga.Undo)
	chosen := call
	if reversal.State != 0 && call.State.Terminal() && w.random.IntN(5) > 0 {
		chosen = reversal
	}

	var move walkMove
	switch {
	case w.random.IntN(12) == 0:
		move = oneOf(w, (*walk).cancel, (*walk).rotateCredential, (*walk).succeedLate, (*walk).succeedLate, (*walk).deliver, (*walk).deny)
	case chosen.State == saga.Calling:
		move = oneOf(w, (*walk).respond, (*walk).respond, (*walk).respond, (*walk).respond, (*walk).expire, (*walk).release)
	case chosen.State == saga.Parked:
		move = oneOf(w, (*walk).retry, (*walk).retry, (*walk).deny, (*walk).deny, (*walk).correctUndo, (*walk).reclassify)
	case chosen.State.Terminal():
		move = oneOf(w, (*walk).resend, (*walk).redo, (*walk).redo, (*walk).acceptFailure, (*walk).succeedLate)
	default:
		move = (*walk).claim
	}
	move(w, chosen)
	w.agg.StartCompensation(w.env, eventID(0))
	w.agg.ClearEmissions()
	w.observe(call, reversal)
}

// accepted logs a move and returns true, unless the aggregate has refused it with err.
func (w *walk) accepted(dir saga.Direction, move string, err error) bool {
	if err != nil {
		return false
	}
	w.log = append(w.log, walkEntry{at: w.env.Now, dir: dir, move: move, state: w.step(dir).State})
	return true
}

func (w *walk) claim(before saga.Step) {
	w.env.Now = max(w.env.Now, before.Due)
	_, err := w.agg.Claim(w.env, eventID(0), "A", before.Dir, "worker", w.env.Now.Add(walkLease))
	if w.accepted(before.Dir, "claim", err) {
		w.recordClaim(before)
	}
}

func (w *walk) respond(before saga.Step) {
	outcome := oneOf(w, saga.OutcomeSucceeded, saga.OutcomeSucceeded, saga.OutcomeSucceeded, saga.OutcomeRejected, saga.OutcomeUnknown,
		saga.OutcomeUnknown, saga.OutcomeUnknown, saga.OutcomeRetry, saga.OutcomeNotSent, saga.OutcomeMisconfigured, saga.OutcomeParked,
		saga.OutcomePending, saga.OutcomeUnmatched)
	if before.LookingUp {
		outcome = oneOf(w, saga.OutcomeSucceeded, saga.OutcomeRejected, saga.OutcomePending, saga.OutcomeUnknown,
			saga.OutcomeNotFound, saga.OutcomeNotFound, saga.OutcomeNotFound)
	}
	err := w.agg.Record(w.env, eventID(0), "A", before.Dir, before.Epoch, w.result(outcome))
	w.require(w.accepted(before.Dir, outcome.String(), err), "the result of the current claim was refused: %v", err)
	w.recordResult(before, outcome)
}

func (w *walk) expire(before saga.Step) {
	w.env.Now = max(w.env.Now, before.Lease)
	err := w.agg.Expire(w.env, eventID(0), "A", before.Dir)
	w.require(w.accepted(before.Dir, "lease expires", err), "the lease did not expire: %v", err)
	r := w.records[before.Dir]
	r.counts.ExpiredLeases++
	r.lateEpochs = append(r.lateEpochs, before.Epoch)
}

func (w *walk) release(before saga.Step) {
	err := w.agg.Release(w.env, eventID(0), "A", before.Dir, before.Epoch, oneOf(w, false, true))
	w.require(w.accepted(before.Dir, "release", err), "the claim was not released: %v", err)
	counts := &w.records[before.Dir].counts
	if before.LookingUp {
		counts.Lookups--
		return
	}
	counts.Attempt--
	counts.Requests--
}

// succeedLate reports the success of a claim whose lease has expired. It counts unless the step has
// been resent or given a new key since (G5).
func (w *walk) succeedLate(before saga.Step) {
	r := w.records[before.Dir]
	if len(r.lateEpochs) == 0 {
		return
	}
	epoch := oneOf(w, r.lateEpochs...)
	err := w.agg.Record(w.env, eventID(0), "A", before.Dir, epoch, w.result(saga.OutcomeSucceeded))
	isAccepted := w.accepted(before.Dir, "late success", err)
	isObsolete := epoch <= r.obsoleteEpoch
	w.require(isAccepted != isObsolete, "the success of epoch %d got the error %v, and epochs up to %d are obsolete",
		epoch, err, r.obsoleteEpoch)
	w.reach(obsoleteSuccess, isObsolete)
}

func (w *walk) deliver(before saga.Step) {
	outcome := oneOf(w, saga.OutcomeSucceeded, saga.OutcomeRejected)
	delivery, err := w.agg.Deliver(w.env, eventID(0), "A", before.Dir, w.result(outcome))
	if !w.accepted(before.Dir, "callback with "+outcome.String(), err) {
		return
	}
	if w.step(before.Dir).Conflict == saga.ConflictOpen {
		require.NoError(w.t, w.agg.DismissConflict(w.env, eventID(0), "A", before.Dir))
	}
	if delivery == saga.DeliveryApplied && outcome == saga.OutcomeRejected && !before.Pending() {
		w.require(!w.mayStillArrive(before.Dir), "a callback's rejection was believed while a request could still take effect")
	}
}

func (w *walk) cancel(saga.Step) {
	w.agg.Cancel(w.env, 2, "canceled")
	w.accepted(saga.Do, "cancel", nil)
}

func (w *walk) rotateCredential(saga.Step) {
	w.env.Connection.Credential += "+"
	w.accepted(saga.Do, "new credential", nil)
}

func (w *walk) retry(before saga.Step) {
	err := w.agg.RetryAndPark(w.env, eventID(0), "A", before.Dir)
	if w.accepted(before.Dir, "retry", err) {
		w.records[before.Dir].restart(w.env.Now)
	}
}

// deny has an operator find that the step had no effect.
func (w *walk) deny(before saga.Step) {
	err := w.agg.ResolveNotHappened(w.env, eventID(0), "A", before.Dir)
	if !w.accepted(before.Dir, "not happened", err) {
		return
	}
	w.records[before.Dir].restart(w.env.Now)
	w.recordKeyChange(before.Dir)
}

func (w *walk) correctUndo(before saga.Step) {
	if before.Dir != saga.Undo {
		return
	}
	err := w.agg.CorrectUndo(w.env, eventID(0), "A", 1, w.rules)
	if w.accepted(saga.Undo, "corrected undo", err) {
		w.records[saga.Undo].replaceKey(w.env.Now)
	}
}

// reclassify applies a new rule to the stored response. The step starts over, as if that response
// had just answered its first request.
func (w *walk) reclassify(before saga.Step) {
	outcome := oneOf(w, saga.OutcomeSucceeded, saga.OutcomeRejected, saga.OutcomePending, saga.OutcomeUnknown)
	err := w.agg.Reclassify(w.env, eventID(0), "A", before.Dir, before.Response.Epoch, w.result(outcome))
	if !w.accepted(before.Dir, "reclassified as "+outcome.String(), err) {
		return
	}
	r := w.records[before.Dir]
	r.counts = claimCounts{Attempt: 1, Requests: 1, ExpiredLeases: r.counts.ExpiredLeases}
	r.timeoutStart = w.env.Now
}

func (w *walk) resend(before saga.Step) {
	err := w.agg.Resend(w.env, eventID(0), "A", before.Dir)
	if !w.accepted(before.Dir, "resend", err) {
		return
	}
	if before.State != saga.Succeeded { // an unsent notice, which gets a new key
		return
	}
	r := w.records[before.Dir]
	r.restart(w.env.Now)
	r.fence(w.step(before.Dir))
	r.key.isSpent = false // only the same key keeps the effect from being repeated
}

func (w *walk) redo(saga.Step) {
	err := w.agg.Redo(w.env, eventID(0), w.planned())
	w.accepted(saga.Do, "redo", err)
}

// acceptFailure has a callback contradict a success, and an operator believe it.
func (w *walk) acceptFailure(before saga.Step) {
	if before.State != saga.Succeeded {
		return
	}
	w.agg.OpenConflict(w.env, eventID(0), "A", before.Dir)
	err := w.agg.AcceptFailure(w.env, eventID(0), "A", before.Dir, "reversed")
	if !w.accepted(before.Dir, "accepted failure", err) {
		require.NoError(w.t, w.agg.DismissConflict(w.env, eventID(0), "A", before.Dir))
		return
	}
	w.records[before.Dir].key.isSpent = true
}
