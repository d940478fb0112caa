package sagastore

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

var (
	timedOut      = saga.Result{Outcome: saga.OutcomeUnknown, InDoubt: true, Healthy: true}
	throttled     = saga.Result{Outcome: saga.OutcomeRetry}
	turnedDown    = saga.Result{Outcome: saga.OutcomeRejected}
	matchesNoRule = saga.Result{Outcome: saga.OutcomeUnmatched, InDoubt: true, Code: saga.ReasonUnmatched}
)

// firstError is a BeforeCommitFunc for an action on one step.
func firstError(_ context.Context, _ pgx.Tx, results []Released) error { return results[0].Err }

// keyHistory follows the requests of one order to the destination pay. Its undo requests contain
// their key, like those of a file that reads {{ key }}.
type keyHistory struct {
	b    *testBundle
	file Destination
	// firstSent holds the time of each key's first claim. latest is the key of the latest claim.
	firstSent map[string]saga.Instant
	latest    string
}

func newKeyHistory(t *testing.T, undoByKey bool) *keyHistory {
	file := dest("pay")
	file.Rules.Handler = true // a redo then needs no new version
	file.Rules.ParkRejections = true
	file.Rules.UndoByKey = undoByKey
	h := &keyHistory{b: setup(t, file), file: file, firstSent: map[string]saga.Instant{}}
	h.b.read("pay", orderEvent(1, "OrderCreated"))
	return h
}

func undoWithKey(key string) []byte { return []byte("undo with key " + key) }

// keyedUndos is a Reviser for a file whose undo contains its key.
type keyedUndos struct{ sameFile }

func (keyedUndos) RenewUndo(_ context.Context, undo, _ OpenStep, _ Exchange) (*CorrectedUndo, error) {
	return &CorrectedUndo{Version: undo.SpecVersion, Content: undoWithKey(undo.UndoKey)}, nil
}

func (h *keyHistory) claimRequest(dir saga.Direction) ClaimRequest {
	prepare := func(_ context.Context, c Claimed, _ map[string]Response) Prepared {
		p := Prepared{Content: []byte("call with key " + c.Key)}
		if h.file.Rules.UndoByKey {
			p.Undo = undoWithKey(c.UndoKey)
		}
		return p
	}
	return ClaimRequest{Destination: "pay", Direction: dir, Worker: "w1", Limit: 1, Lease: time.Minute, Prepare: prepare}
}

// claim claims a step, and requires its request, its FirstSent and an operator's view of it to
// agree with its key.
func (h *keyHistory) claim(dir saga.Direction) Claimed {
	t := h.b.t
	t.Helper()
	batch, err := h.b.Steps.Claim(t.Context(), h.claimRequest(dir))
	require.NoError(t, err)
	require.Len(t, batch.Claimed, 1)
	c := batch.Claimed[0]
	require.Contains(t, string(c.Content), c.Key, "the request contains another key than its own")

	claimed := h.b.view(1).Step("pay", dir)
	if h.firstSent[c.Key] == 0 {
		h.firstSent[c.Key] = claimed.Lease.Add(-time.Minute)
	}
	require.Equal(t, h.firstSent[c.Key], claimed.FirstSent, "FirstSent is not the time of the key's first claim")

	open, err := h.b.Steps.OpenStep(t.Context(), c.Saga, "pay", dir)
	require.NoError(t, err)
	require.Equal(t, c.Key, open.Key)
	h.latest = c.Key
	return c
}

func (h *keyHistory) record(c Claimed, r saga.Result) {
	h.b.t.Helper()
	m := AttemptResult{Claimed: c, Result: r, Exchange: Exchange{Sent: true, Status: 200}, Undo: undoWithKey(c.UndoKey)}
	errs, err := h.b.Steps.Record(h.b.t.Context(), []AttemptResult{m})
	require.NoError(h.b.t, err)
	require.NoError(h.b.t, errs[0])
}

// sendNewKey makes an attempt, and requires a key that no earlier attempt had.
func (h *keyHistory) sendNewKey(dir saga.Direction, r saga.Result) {
	h.b.t.Helper()
	known := len(h.firstSent)
	c := h.claim(dir)
	require.Len(h.b.t, h.firstSent, known+1, "the key was used before")
	h.record(c, r)
}

// sendSameKey makes an attempt, and requires the key of the previous one.
func (h *keyHistory) sendSameKey(dir saga.Direction, r saga.Result) {
	h.b.t.Helper()
	previous := h.latest
	c := h.claim(dir)
	require.Equal(h.b.t, previous, c.Key)
	h.record(c, r)
}

func (h *keyHistory) selected(dir saga.Direction) []SelectedStep {
	return []SelectedStep{{Saga: eventID(1), Dest: "pay", Dir: dir, Epoch: h.b.view(1).Step("pay", dir).Epoch}}
}

func (h *keyHistory) retry(dir saga.Direction) {
	h.b.t.Helper()
	require.NoError(h.b.t, h.b.Operator.RetryAll(h.b.t.Context(), h.selected(dir), keyedUndos{}, 1, by, firstError))
}

func (h *keyHistory) startRedo() {
	h.b.t.Helper()
	require.NoError(h.b.t, h.b.Operator.RedoAll(h.b.t.Context(), h.selected(saga.Do), 1, by, firstError))
}

// redo undoes the call and makes it again, each with a new key.
func (h *keyHistory) redo() {
	h.b.t.Helper()
	h.startRedo()
	h.sendNewKey(saga.Undo, succeeded)
	h.sendNewKey(saga.Do, succeeded)
}

func (h *keyHistory) correctFile() {
	h.file.Hash += "+"
	h.b.applyVersions(h.file)
}

// Each history leads to a second request for a call or an undo.
var keyHistories = map[string]func(h *keyHistory){
	"a rejected call is retried": func(h *keyHistory) {
		h.sendNewKey(saga.Do, turnedDown)
		h.retry(saga.Do)
		h.sendNewKey(saga.Do, timedOut)
		h.sendSameKey(saga.Do, succeeded)
	},
	"a file is corrected": func(h *keyHistory) {
		h.sendNewKey(saga.Do, throttled)
		h.sendSameKey(saga.Do, throttled)
		h.correctFile()
		h.sendNewKey(saga.Do, timedOut)
		h.correctFile() // too late for a call in doubt
		h.sendSameKey(saga.Do, succeeded)
	},
	"a success is resent": func(h *keyHistory) {
		h.sendNewKey(saga.Do, succeeded)
		require.NoError(h.b.t, h.b.Operator.ResendAll(h.b.t.Context(), h.selected(saga.Do), 1, by, firstError))
		h.sendSameKey(saga.Do, succeeded)
	},
	"a rejected undo is retried": func(h *keyHistory) {
		h.sendNewKey(saga.Do, succeeded)
		h.startRedo()
		h.sendNewKey(saga.Undo, turnedDown)
		h.retry(saga.Undo)
		h.sendNewKey(saga.Undo, timedOut)
		h.sendSameKey(saga.Undo, succeeded)
		h.sendNewKey(saga.Do, succeeded)
	},
}

// The two redos after each history show that it has not confused the keys of later requests.
func TestClaim_GivesEachRequestItsOwnKey(t *testing.T) {
	t.Parallel()
	for name, play := range keyHistories {
		for kind, undoByKey := range map[string]bool{"undo from the response": false, "undo by key": true} {
			t.Run(name+", "+kind, func(t *testing.T) {
				t.Parallel()
				h := newKeyHistory(t, undoByKey)
				play(h)
				h.redo()
				h.redo()
			})
		}
	}
}

func TestResolveHappened_GivesASecondUndoItsOwnKey(t *testing.T) {
	t.Parallel()
	h := newKeyHistory(t, false)
	h.sendNewKey(saga.Do, succeeded)
	h.startRedo()
	h.sendNewKey(saga.Undo, succeeded)
	h.sendNewKey(saga.Do, matchesNoRule)

	open, err := h.b.Steps.OpenStep(t.Context(), eventID(1), "pay", saga.Do)
	require.NoError(t, err)
	resolution := Resolution{UndoMode: saga.UndoPinned, Undo: undoWithKey(open.UndoKey)}
	require.NoError(t, h.b.Operator.ResolveHappened(t.Context(), eventID(1), "pay", saga.Do, resolution, by))
	h.redo()
}

// Claim selects its candidates before it locks them, so another process may have claimed one in
// between. A new version must not give that call a second key.
func TestClaim_KeepsTheKeyOfAStaleCandidate(t *testing.T) {
	t.Parallel()
	h := newKeyHistory(t, false)
	inFlight := h.claim(saga.Do)
	h.correctFile()

	stale := candidate{inFlight.Saga, inFlight.Aggregate}
	err := h.b.transact(t.Context(), "test", []loadScope{scopeForSaga(stale.key, stale.saga)}, func(u *unitOfWork) error {
		u.claim(t.Context(), h.claimRequest(saga.Do), stale, &requestInput{}, &ClaimBatch{})
		return nil
	})
	require.NoError(t, err)

	h.record(inFlight, timedOut)
	h.sendSameKey(saga.Do, succeeded)
}
