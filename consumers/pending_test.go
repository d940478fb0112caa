package consumers

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// async is a handler whose calls are pending, and whose other methods log their arguments and return result.
type async struct {
	result error
	log    []string
}

func (a *async) report(format string, args ...any) error {
	a.log = append(a.log, fmt.Sprintf(format, args...))
	return a.result
}

func (*async) Do(context.Context, Call[record]) (record, error) {
	return record{ID: 7, PIN: "out-secret"}, ErrPending
}

func (a *async) Poll(_ context.Context, _ Call[record], pending record) (record, error) {
	err := a.report("Poll %v", pending)
	if err != nil {
		return record{}, err
	}
	return record{ID: 8}, nil
}

func (a *async) Abort(_ context.Context, call Call[record], pending record) error {
	return a.report("Abort %d, %s", pending.ID, call.UndoReason.Cause)
}

func (*async) Undo(context.Context, Call[record], record) error { return PendingUndo("re_1") }

func (a *async) PollUndo(_ context.Context, _ Call[record], output record, id string) error {
	return a.report("PollUndo %d, %s", output.ID, id)
}

func (a *async) FindUndo(_ context.Context, _ Call[record], output record) error {
	return a.report("FindUndo %d", output.ID)
}

func (a *async) UndoByKey(_ context.Context, call Call[record]) error {
	return a.report("UndoByKey %v", call.Input.PIN)
}

func setupAsync(t *testing.T, settings string) (*fixture, *async) {
	h := new(async)
	return setupWithFile(t, h, "{ destination: vault, on: E, handler: go, redact: { body: $.pin }, "+settings+" }"), h
}

// makePending makes the step's call, and turns the step into the claim for its poll.
func (f *fixture) makePending(t *testing.T) sagastore.AttemptResult {
	got := f.Attempt(t.Context(), f.step)
	require.Equal(t, saga.OutcomePending, got.Result.Outcome, got.Result.Reason)
	f.stored = got.Exchange
	f.step.LookingUp = true
	f.step.Stored.Kind = saga.Polled
	return got
}

func TestPoll_ReportsResultOfPendingDo(t *testing.T) {
	t.Parallel()
	f, h := setupAsync(t, "poll: true, abort: true, callback: { id: response.id }")
	pending := f.makePending(t)
	require.Equal(t, "7", pending.VendorID)
	require.Equal(t, saga.AbortDue, pending.Result.Abort)
	require.NotContains(t, string(pending.Exchange.Body), "secret")

	for result, want := range map[error]saga.Outcome{
		nil:                 saga.OutcomeSucceeded,
		ErrPending:          saga.OutcomePending,
		Reject(nil):         saga.OutcomeRejected,
		errors.New("reset"): saga.OutcomeUnknown,
	} {
		h.result = result
		got := f.Attempt(t.Context(), f.step)
		require.Equal(t, want, got.Result.Outcome)
		require.Empty(t, got.VendorID, "the pending output identifies the step")
	}
	require.Equal(t, "Poll {7 <nil>}", h.log[0])

	h.result = ErrPending
	require.Equal(t, pending.Exchange.Body, f.Attempt(t.Context(), f.step).Exchange.Body, "an empty output replaces nothing")
}

func TestPoll_ParksWithoutGuessing(t *testing.T) {
	t.Parallel()
	for _, stored := range []string{"", `{"id":"***"}`, `{"ref":7}`, `{"id":0}`} {
		f, h := setupAsync(t, "poll: true")
		f.makePending(t)
		f.stored.Body = []byte(stored)
		require.Equal(t, saga.OutcomeParked, f.Attempt(t.Context(), f.step).Result.Outcome, stored)
		require.Empty(t, h.log)
	}

	f, _ := setupAsync(t, "poll: false")
	require.False(t, f.makePending(t).Result.Callback, "no callback will come")
	require.Contains(t, f.Attempt(t.Context(), f.step).Result.Reason, "its file has no poll")
}

func TestAbort_NeverEndsTheStep(t *testing.T) {
	t.Parallel()
	f, h := setupAsync(t, "poll: true, abort: true")
	f.makePending(t)
	f.step.Aborting = true
	f.step.UndoReason.Cause = saga.CauseTimedOut
	for _, h.result = range []error{nil, Reject(nil), ErrPending} {
		aborted := f.Attempt(t.Context(), f.step)
		require.Equal(t, saga.OutcomeAbort, aborted.Result.Outcome)
		require.Equal(t, h.result == nil, aborted.Exchange.Status == 200, "only an accepted abort shows that the destination is healthy")
		require.Equal(t, h.result != nil, aborted.Result.Code == saga.ReasonAbortFailed)
	}
	require.Equal(t, "Abort 7, timed_out", h.log[0])
}

func TestUndo_IsPolledAndLookedUp(t *testing.T) {
	t.Parallel()
	f, h := setupAsync(t, "poll: true, undo: { poll: true, find: true, callback: { id: response.id } }")
	f.knownErr = saga.ErrNoStep
	f.makePending(t)
	f.step = sagastore.Claimed{Dest: "vault", Dir: saga.Undo, Content: f.Attempt(t.Context(), f.step).Undo}
	require.Equal(t, "re_1", f.makePending(t).VendorID)
	require.Equal(t, saga.OutcomeSucceeded, f.Attempt(t.Context(), f.step).Result.Outcome)

	f.step.Stored = saga.StoredResponse{}
	require.Equal(t, saga.OutcomeSucceeded, f.Attempt(t.Context(), f.step).Result.Outcome)
	require.Equal(t, []string{"PollUndo 8, re_1", "FindUndo 8"}, h.log[1:])

	h.result = ErrNotFound
	require.True(t, f.Attempt(t.Context(), f.step).Result.InDoubt, "Undo may be running")
}

func TestCallback_SuppliesOutput(t *testing.T) {
	t.Parallel()
	f, _ := setupAsync(t, "callback: { id: response.id, payload_id: response.ref, record: response.data, result: [{ succeeded: true }] }")
	require.True(t, f.makePending(t).Result.Callback)
	for data, undo := range map[string]saga.Outcome{`{"id":7,"fee":1}`: saga.OutcomePending, `{"pin":"1"}`: saga.OutcomeParked} {
		got, err := f.ClassifyPayload(t.Context(), sagastore.OpenStep{Claimed: f.step, Sent: true}, []byte(`{"ref":7,"data":`+data+"}"))
		require.NoError(t, err)
		require.Equal(t, undo, f.undo(t, got.Undo), data)
	}
}

func TestUndoByKey_NeedsNoOutput(t *testing.T) {
	t.Parallel()
	f, h := setupAsync(t, "undo: { by_key: true }")
	require.Equal(t, saga.OutcomeSucceeded, f.undo(t, f.Prepare(t.Context(), f.step, nil).Undo))
	require.Equal(t, []string{"UndoByKey in-secret"}, h.log)
}

func TestFindUndo_MustMissACallThatStands(t *testing.T) {
	t.Parallel()
	f, _ := setupAsync(t, "poll: true, undo: { find: true }")
	f.known = &sagastore.OpenStep{Claimed: f.step, Sent: true, Response: []byte(`{"id":1}`)}
	f.makePending(t)
	undo := sagastore.Claimed{Dest: "vault", Dir: saga.Undo, LookingUp: true, Content: f.Attempt(t.Context(), f.step).Undo}
	got := f.Attempt(t.Context(), undo).Result
	require.Equal(t, saga.OutcomeUnknown, got.Outcome)
	require.Contains(t, got.Reason, "a call that was not undone")
}

func TestFind_TrustsTheRecordThatWasPending(t *testing.T) {
	t.Parallel()
	pending := &fake{do: func(context.Context) (record, error) { return record{ID: 7}, ErrPending }}
	for id, want := range map[int64]saga.Outcome{7: saga.OutcomeSucceeded, 8: saga.OutcomeUnknown} {
		f := setup(t, inputFinder{pending, func(int64) int64 { return id }})
		f.knownErr = saga.ErrNoStep
		f.makePending(t)
		require.Equal(t, want, f.Attempt(t.Context(), f.step).Result.Outcome)
	}
}

const callbackFile = "on: E\nhandler: go\ncallback: { id: response.id, result: [succeeded: true] }\n"

func TestPending_UsesAPollThatWasAddedLater(t *testing.T) {
	t.Parallel()
	f := setupWithFile(t, new(async), callbackFile+"destination: vault")
	require.True(t, f.makePending(t).Result.Callback)

	renamed := callbackFile + "destination: safe\nrenamed_from: vault\npoll: true"
	f.step.Successor = &sagastore.Version{Destination: sagastore.Destination{Name: "safe", Source: []byte(renamed)}}
	got, err := endpoint.NewReviser(f).Reclassify(t.Context(), sagastore.OpenStep{Claimed: f.step, Sent: true}, f.stored)
	require.NoError(t, err)
	require.Equal(t, saga.OutcomePending, got.Result.Outcome)
	require.False(t, got.Result.Callback)
	require.Equal(t, saga.OutcomeSucceeded, f.Attempt(t.Context(), f.step).Result.Outcome)
}

// forgetful is a handler whose Poll omits the ID.
type forgetful struct{ *async }

func (forgetful) Poll(context.Context, Call[record], record) (record, error) {
	return record{PIN: "paid"}, nil
}

func TestPoll_MustKeepAnIDForUndo(t *testing.T) {
	t.Parallel()
	for undo, want := range map[string]saga.Outcome{"{}": saga.OutcomeParked, "none": saga.OutcomeSucceeded} {
		f := setupWithFile(t, forgetful{}, "{ destination: vault, on: E, handler: go, poll: true, undo: "+undo+" }")
		f.makePending(t)
		require.Equal(t, want, f.Attempt(t.Context(), f.step).Result.Outcome)
	}
}
