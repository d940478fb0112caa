package consumers

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers/worker"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

type record struct {
	ID  int64 `json:"id"`
	PIN any   `json:"pin,omitempty"`
}

// fake is a handler whose Do calls a function and whose Undo records its arguments.
type fake struct {
	do     func(context.Context) (record, error)
	undone []record
}

func (f *fake) Do(ctx context.Context, _ Call[record]) (record, error) { return f.do(ctx) }

func (f *fake) Undo(_ context.Context, call Call[record], output record) error {
	f.undone = append(f.undone, call.Input, output)
	return nil
}

func (*fake) Find(context.Context, Call[record]) (record, error) { return record{}, ErrNotFound }

const file = "{ destination: vault, on: E, handler: go, find: true, redact: { body: [$.pin] } }"

// fixture is an endpoint with an in-memory store and locks.
type fixture struct {
	*endpoint.Endpoint
	endpoint.Store // handlers use only the methods below
	file           string
	step           sagastore.Claimed
	idle           bool
	known          *sagastore.OpenStep // the step itself by default
	stored         sagastore.Exchange
	knownErr       error
	lockErr        error
}

func (f *fixture) VersionOf(_ context.Context, _ string, n int) (*sagastore.Version, error) {
	return &sagastore.Version{Version: n, Destination: sagastore.Destination{Source: []byte(f.file)}}, nil
}

func (f *fixture) Versions(context.Context) ([]*sagastore.Version, error) {
	return []*sagastore.Version{{Destination: sagastore.Destination{Name: "vault", Source: []byte(f.file)}}}, nil
}

func (f *fixture) FindSucceededCall(context.Context, string, saga.Direction, time.Duration) (sagastore.OpenStep, bool, error) {
	return *cmp.Or(f.known, &sagastore.OpenStep{Claimed: f.step, Sent: true}), false, f.knownErr
}

func (f *fixture) StoredResponse(context.Context, sagastore.Claimed) (sagastore.Exchange, error) {
	return f.stored, nil
}

func (f *fixture) OtherCalls(context.Context, sagastore.Claimed) ([]sagastore.OtherCall, error) {
	return nil, nil
}

func (f *fixture) LatestPendingResponse(ctx context.Context, c sagastore.Claimed) (sagastore.Exchange, error) {
	return f.StoredResponse(ctx, c)
}

func (f *fixture) Acquire(string) (func(), error) { return func() {}, f.lockErr }

func (f *fixture) Idle(string, time.Duration, time.Duration) bool { return f.idle }

func setup(t *testing.T, h Handler[record, record]) *fixture { return setupWithFile(t, h, file) }

func setupWithFile(t *testing.T, h Handler[record, record], file string) *fixture {
	spec, err := config.Parse("vault.yaml", []byte(file))
	require.NoError(t, err)
	env := map[string]string{"EBB_ENCRYPTION_KEY": strings.Repeat("A", 43) + "="}
	f := &fixture{step: sagastore.Claimed{Dest: "vault", Dir: saga.Do, EventBody: []byte(`{"id":9007199254740993,"pin":"in-secret"}`)}}
	f.file = file
	f.Endpoint, err = endpoint.New(endpoint.Config{
		Live: spec, Store: f, Handler: &gocall.Caller{Handler: adapt(h), Locks: f},
		Lookup: config.Lookup{Env: func(name string) (string, bool) { return env[name], true }},
	})
	require.NoError(t, err)
	f.step.Content = f.Prepare(t.Context(), f.step, nil).Content
	return f
}

func (f *fixture) undo(t *testing.T, content []byte) saga.Outcome {
	return f.Attempt(t.Context(), sagastore.Claimed{Dest: "vault", Dir: saga.Undo, Content: content}).Result.Outcome
}

func TestDo_ClassifiesAndRedactsErrors(t *testing.T) {
	t.Parallel()
	cause := errors.New("bad pin in-secret, new pin 4711")
	for name, c := range map[string]struct {
		do   func() error
		want saga.Outcome
	}{
		"wrapped rejection": {func() error { return fmt.Errorf("charge: %w", Reject(cause)) }, saga.OutcomeRejected},
		"nil rejection":     {func() error { return Reject(nil) }, saga.OutcomeRejected},
		"retry":             {func() error { return RetryAfter(time.Second, cause) }, saga.OutcomeRetry},
		"unavailable":       {func() error { return Unavailable(cause) }, saga.OutcomeNotSent},
		"misconfigured":     {func() error { return Misconfigured(cause) }, saga.OutcomeMisconfigured},
		"pending":           {func() error { return fmt.Errorf("4711: %w", ErrPending) }, saga.OutcomePending},
		"unclassified":      {func() error { return cause }, saga.OutcomeUnknown},
		"rejected timeout":  {func() error { return Reject(context.DeadlineExceeded) }, saga.OutcomeUnknown},
		"joined alike":      {func() error { return errors.Join(Unavailable(cause), Unavailable(nil)) }, saga.OutcomeNotSent},
		"joined unlike":     {func() error { return errors.Join(Reject(cause), Unavailable(nil)) }, saga.OutcomeUnknown},
		"joined unknown":    {func() error { return errors.Join(cause, Unavailable(nil)) }, saga.OutcomeUnknown},
		"two %w":            {func() error { return fmt.Errorf("%w: %w", cause, Reject(nil)) }, saga.OutcomeUnknown},
		"not found":         {func() error { return ErrNotFound }, saga.OutcomeUnknown},
		"panic":             {func() error { panic(Reject(cause)) }, saga.OutcomeUnknown},
		"goexit":            {func() error { runtime.Goexit(); return nil }, saga.OutcomeUnknown},
	} {
		f := setup(t, &fake{do: func(context.Context) (record, error) { return record{}, c.do() }})
		got := f.Attempt(t.Context(), f.step)
		require.Equal(t, c.want, got.Result.Outcome, name)
		require.NotRegexp(t, "in-secret|4711", got.Result.Reason+got.Exchange.Err, name)
	}
}

// failing is a handler whose methods all call the function.
type failing func() error

func (f failing) Do(context.Context, Call[record]) (record, error) { return record{}, f() }

func (f failing) Find(context.Context, Call[record]) (record, error) { return record{}, f() }

func (f failing) Undo(context.Context, Call[record], record) error { return f() }

func (f failing) Poll(context.Context, Call[record], record) (record, error) { return record{}, f() }

func (f failing) Abort(context.Context, Call[record], record) error { return f() }

func TestCaller_ReducesURLsInEveryKindOfError(t *testing.T) {
	t.Parallel()
	cause := errors.New(`Post "https://api.example.com/SECRET?api_key=SECRET": EOF`)
	value := []byte(`{"id":1}`)
	call := gocall.Call{Input: value, Output: value, Pending: value, Timeout: time.Hour}
	for name, h := range map[string]failing{
		"unclassified":  func() error { return cause },
		"wrapped":       func() error { return fmt.Errorf("charge: %w", cause) },
		"joined":        func() error { return errors.Join(cause, cause) },
		"rejection":     func() error { return Reject(cause) },
		"retry":         func() error { return RetryAfter(time.Second, cause) },
		"unavailable":   func() error { return Unavailable(cause) },
		"misconfigured": func() error { return Misconfigured(cause) },
		"pending":       func() error { return fmt.Errorf("%s: %w", cause.Error(), ErrPending) },
		"not found":     func() error { return fmt.Errorf("%s: %w", cause.Error(), ErrNotFound) },
		"timeout":       func() error { return errors.Join(cause, context.DeadlineExceeded) },
		"panic":         func() error { panic(cause) },
		"panic of text": func() error { panic(cause.Error()) },
	} {
		caller := gocall.Caller{Handler: adapt(h), Locks: gocall.NoLocks{}}
		for _, got := range []gocall.Result{
			caller.Do(t.Context(), call), caller.Undo(t.Context(), call), caller.Abort(t.Context(), call),
			caller.Find(t.Context(), saga.Do, call), caller.Poll(t.Context(), saga.Do, call),
		} {
			require.Contains(t, got.Reason, `Post "https://api.example.com": EOF`, name)
			require.NotContains(t, got.Reason+got.CodeArg+string(got.Stack), "SECRET", name)
		}
	}
}

func TestDo_ReducesURLsBeforeItShortensTheMessage(t *testing.T) {
	t.Parallel()
	cause := errors.New("https://" + strings.Repeat("SECRET", 500) + "@api.example.com is down")
	h := &fake{do: func(context.Context) (record, error) { return record{}, cause }}
	f := setupWithFile(t, h, "{ destination: vault, on: E, handler: go, find: true }")
	got := f.Attempt(t.Context(), f.step)
	require.Equal(t, "https://api.example.com is down", got.Result.Reason)
	require.NotContains(t, got.Exchange.Err, "SECRET")
}

// traced is a handler that records the trace context of its Do.
type traced struct{ traceparent string }

func (h *traced) Do(_ context.Context, call Call[record]) (record, error) {
	h.traceparent = call.Traceparent
	return record{}, nil
}

func TestDo_ReceivesTheTraceOfItsEvent(t *testing.T) {
	t.Parallel()
	h := new(traced)
	f := setupWithFile(t, h, "{ destination: vault, on: E, handler: go, undo: none }")
	f.step.TraceParent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
	f.Attempt(t.Context(), f.step)
	require.Equal(t, f.step.TraceParent, h.traceparent)
}

func TestInput_ReadsEarlierEvent(t *testing.T) {
	t.Parallel()
	h := &fake{do: func(context.Context) (record, error) { return record{}, nil }}
	f := setupWithFile(t, h, `{ destination: vault, on: E, handler: go, find: true, input: { id: "{{ from.authorize.id }}" } }`)

	erased := f.Prepare(t.Context(), f.step, map[string]sagastore.Response{"authorize": {Missing: "erased"}})
	require.Equal(t, saga.OutcomeParked, erased.Outcome)
	require.Equal(t, saga.ReasonMissingResponse, erased.Code)

	f.step.Content = f.Prepare(t.Context(), f.step, map[string]sagastore.Response{"authorize": {Body: []byte(`{"id":7}`)}}).Content
	require.Equal(t, saga.OutcomeSucceeded, f.undo(t, f.Attempt(t.Context(), f.step).Undo))
	require.EqualValues(t, 7, h.undone[0].ID)
}

func TestUndo_ReceivesExactUnmaskedValues(t *testing.T) {
	t.Parallel()
	output := record{ID: 1<<63 - 1, PIN: json.Number("1.10")}
	h := &fake{do: func(context.Context) (record, error) { return output, nil }}
	f := setup(t, h)
	got := f.Attempt(t.Context(), f.step)
	require.NotRegexp(t, `in-secret|1\.10`, string(slices.Concat(f.step.Content, got.Undo, got.Exchange.Body)))
	require.Equal(t, saga.OutcomeSucceeded, f.undo(t, got.Undo))
	require.Equal(t, []record{{ID: 1<<53 + 1, PIN: "in-secret"}, output}, h.undone)
}

func TestDo_UnstorableOutputSucceedsWithoutUndo(t *testing.T) {
	t.Parallel()
	for _, value := range []any{make(chan int), strings.Repeat("x", gocall.MaxValue)} {
		f := setup(t, &fake{do: func(context.Context) (record, error) { return record{PIN: value}, nil }})
		got := f.Attempt(t.Context(), f.step)
		require.Equal(t, saga.OutcomeSucceeded, got.Result.Outcome)
		require.Equal(t, saga.UndoBroken, got.Result.UndoMode)
		require.Contains(t, got.Exchange.Err, "encode output")
	}
}

func TestUndo_RequiresKnownOutput(t *testing.T) {
	t.Parallel()
	h := &fake{}
	f := setup(t, h)
	step := sagastore.OpenStep{Claimed: f.step, Sent: true}
	resolve := func(output string) sagastore.Resolution {
		return f.Resolve(t.Context(), step, &sagastore.Response{Body: []byte(output)})
	}
	require.Equal(t, saga.UndoBroken, f.Resolve(t.Context(), step, nil).UndoMode)
	for _, output := range []string{"", "null", "done", `{"id":1,"pin":"***"}`} {
		require.Equal(t, saga.UndoBroken, resolve(output).UndoMode, output)
	}
	for _, output := range []string{"{ }", `{"typo":1}`, `{"id":"x"}`} {
		require.Equal(t, saga.OutcomeParked, f.undo(t, resolve(output).Undo), output)
	}
	require.Empty(t, h.undone)
	require.Equal(t, saga.OutcomeSucceeded, f.undo(t, resolve(`{"id":1}`).Undo))
}

func TestFind_NotFoundRequiresIdleKeyAndWorkingFinder(t *testing.T) {
	t.Parallel()
	f := setup(t, &fake{})
	f.step.LookingUp = true
	f.knownErr = saga.ErrNoStep
	require.True(t, f.Attempt(t.Context(), f.step).Result.InDoubt, "Do is running")
	f.idle = true
	require.False(t, f.Attempt(t.Context(), f.step).Result.InDoubt)
	f.knownErr = nil
	require.True(t, f.Attempt(t.Context(), f.step).Result.InDoubt, "Find misses a known call")
}

// findFunc is a handler whose Find calls the function.
type findFunc[Out any] func(key string) (Out, error)

func (findFunc[Out]) Do(context.Context, Call[record]) (Out, error) { panic("pin 4711") }

func (findFunc[Out]) Undo(context.Context, Call[record], Out) error { return nil }

func (f findFunc[Out]) Find(_ context.Context, call Call[record]) (Out, error) {
	return f(call.IdempotencyKey)
}

func TestDo_WithholdsPanicOnlyIfSensitive(t *testing.T) {
	t.Parallel()
	caller := gocall.Caller{Handler: adapt(findFunc[record](nil)), Locks: &fixture{}}
	call := gocall.Call{Input: []byte(`{"id":1}`), Timeout: time.Hour}
	require.Equal(t, "panic: pin 4711", caller.Do(t.Context(), call).Reason)
	call.Sensitive = true
	got := caller.Do(t.Context(), call)
	require.Equal(t, saga.ReasonHandlerPanicked, got.Code)
	require.NotContains(t, got.Reason, "4711")
	require.Contains(t, string(got.Stack), "handler_test.go")
	require.NotRegexp(t, `[({]0x`, string(got.Stack))
}

func TestDecodeOutput_AcceptsAddedFieldsButNotRenamedOnes(t *testing.T) {
	t.Parallel()
	type line struct {
		SKU string `json:"sku,omitempty"`
	}
	type charge struct {
		ID    string  `json:"id"`
		Lines []line  `json:"lines,omitempty"`
		Note  *string `json:"note"`
	}
	for stored, accepted := range map[string]bool{
		`{"id":"ch_1","lines":[],"note":null,"fee":30}`:  true,
		`{"id":"ch_1","fee":null}`:                       true,
		`{"id":"ch_1","lines":[{"sku":"a","tax":1}]}`:    true,
		`{"lines":[{"sku":"a"}]}`:                        true,
		`{"charge":"ch_1"}`:                              false,
		`{"id":"ch_1","lines":[{"article":"a"}]}`:        false,
		`{"charge":{"id":"ch_1"},"lines":[{"sku":"a"}]}`: false,
	} {
		_, err := decodeOutput[charge]([]byte(stored), false)
		require.Equal(t, accepted, err == nil, "%s: %v", stored, err)
	}
	_, err := decodeOutput[struct{}]([]byte(`{"id":"ch_1"}`), false)
	require.NoError(t, err)

	// An optional field may have been renamed too, unless the output is a callback's payload.
	renamed := []byte(`{"id":"ch_1","items":[{"sku":"a"}],"note":null}`)
	_, err = decodeOutput[charge](renamed, false)
	require.Equal(t, saga.OutcomeParked, gocall.OutcomeOf(err))
	require.ErrorContains(t, err, `has the key "items", which no field reads, and lacks "lines"`)
	require.NotContains(t, err.Error(), "omitempty")
	_, err = decodeOutput[charge](renamed, true)
	require.NoError(t, err)
}

func TestUndo_RunsAfterRollback(t *testing.T) {
	t.Parallel()
	h := &fake{}
	_, err := adapt(h).Undo(t.Context(), gocall.Call{Input: []byte(`{"id":1}`), Output: []byte(`{"id":7,"pin":"1","added":true}`)})
	require.NoError(t, err)
	require.Equal(t, record{ID: 7, PIN: "1"}, h.undone[1])
}

func TestUndo_ParksInputWithoutRequiredField(t *testing.T) {
	t.Parallel()
	h := &fake{}
	_, err := adapt(h).Undo(t.Context(), gocall.Call{Input: []byte("{}"), Output: []byte(`{"id":7}`)})
	require.Equal(t, saga.OutcomeParked, gocall.OutcomeOf(err))
	require.ErrorContains(t, err, "input.id is missing")
	require.Empty(t, h.undone)
}

func TestUndo_RejectsNilPointer(t *testing.T) {
	t.Parallel()
	_, err := adapt(findFunc[*record](nil)).Undo(t.Context(), gocall.Call{Input: []byte(`{"id":1}`), Output: []byte("null")})
	require.ErrorContains(t, err, "nil pointer")
}

func TestFind_RejectsEmptyOutput(t *testing.T) {
	t.Parallel()
	find := func(output any) error {
		_, err := adapt(findFunc[any](func(string) (any, error) { return output, nil })).Find(t.Context(), gocall.Call{Input: []byte(`{"id":1}`)})
		return err
	}
	for _, output := range []any{nil, record{}, &record{}, (*record)(nil), "", 0, []record{}} {
		require.ErrorIs(t, find(output), errEmptyOutput, "%#v", output)
	}
	require.NoError(t, find(struct{}{}))
	require.NoError(t, find(&record{ID: 1}))
}

func TestFind_ResultRequiresFinishedDoAndMatchingKey(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		own, other, lock error
		want             saga.Outcome
	}{
		"found":           {other: ErrNotFound, want: saga.OutcomeSucceeded},
		"rejected":        {own: Reject(nil), other: ErrNotFound, want: saga.OutcomeRejected},
		"finds any key":   {want: saga.OutcomeUnknown},
		"rejects any key": {own: Reject(nil), other: Reject(nil), want: saga.OutcomeUnknown},
		"check fails":     {other: Unavailable(nil), want: saga.OutcomeUnknown},
		"Do is running":   {other: ErrNotFound, lock: gocall.ErrRunning, want: saga.OutcomeUnknown},
	} {
		f := setup(t, findFunc[record](func(key string) (record, error) {
			if key == "own" {
				return record{ID: 1}, c.own
			}
			return record{ID: 1}, c.other
		}))
		f.step.Key = "own"
		f.step.LookingUp = true
		f.knownErr = saga.ErrNoStep
		f.lockErr = c.lock
		require.Equal(t, c.want, f.Attempt(t.Context(), f.step).Result.Outcome, name)
	}
}

func TestFind_LeaseCoversEveryCall(t *testing.T) {
	t.Parallel()
	calls := 0
	f := setup(t, findFunc[record](func(string) (record, error) { calls++; return record{ID: 1}, nil }))
	f.step.LookingUp = true
	f.idle = true
	f.Attempt(t.Context(), f.step)
	d := worker.DestinationOf(f.Endpoint, 0)
	require.Greater(t, d.LookupLease, time.Duration(calls)*d.Timeout)
}

func TestFind_WaitsForOverdueCall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		returned := false
		caller := gocall.Caller{Handler: adapt(findFunc[int](func(string) (int, error) {
			<-time.After(time.Hour)
			returned = true
			return 1, nil
		}))}
		call := gocall.Call{Input: []byte(`{"id":1}`), Timeout: time.Second}
		require.Equal(t, saga.OutcomeUnknown, caller.Find(t.Context(), saga.Do, call).Outcome)
		require.True(t, returned)
	})
}

type wrongFinder struct{ *fake }

func (wrongFinder) Find(string) {}

type pointerPoller struct{ *fake }

func (*pointerPoller) Poll(context.Context, Call[record], record) (record, error) {
	return record{}, ErrPending
}

func TestRun_RejectsInvalidRegistrations(t *testing.T) {
	t.Parallel()
	c := NewClient(Config{DataDir: t.TempDir()})
	require.ErrorContains(t, c.Run(t.Context()), "no handlers")
	Add(c, "a", &fake{})
	Add(c, "a", &fake{})
	Add(c, "b", wrongFinder{})
	Add(c, "c", struct{ Handler[record, fake] }{})
	Add(c, "d", pointerPoller{})
	for _, want := range []string{"already registered", "Poll has a pointer receiver", "method Find must be", "no exported fields"} {
		require.ErrorContains(t, c.Run(t.Context()), want)
	}
}

type withoutUndo struct{}

func (withoutUndo) Do(context.Context, Call[record]) (record, error) { return record{ID: 1}, nil }

type wrongUndoer struct{ withoutUndo }

func (wrongUndoer) Undo(context.Context, Call[record]) error { return nil }

func TestUndo_IsOptional(t *testing.T) {
	t.Parallel()
	require.NoError(t, checkHandler(withoutUndo{}))
	require.ErrorContains(t, checkHandler(wrongUndoer{}), "method Undo must be")

	caller := gocall.Caller{Handler: adapt(withoutUndo{}), Locks: &fixture{}}
	got := caller.Undo(t.Context(), gocall.Call{Input: []byte(`{"id":1}`), Output: []byte(`{"id":1}`), Timeout: time.Hour})
	require.Equal(t, saga.OutcomeParked, got.Outcome, "an older step may expect an undo")
}

func TestUndo_None(t *testing.T) {
	t.Parallel()
	f := setupWithFile(t, &fake{do: func(context.Context) (record, error) { return record{ID: 1}, nil }},
		"{ destination: vault, on: E, handler: go, undo: none }")
	got := f.Attempt(t.Context(), f.step).Result
	require.Equal(t, saga.OutcomeSucceeded, got.Outcome)
	require.Equal(t, saga.UndoNone, got.UndoMode)
}

func TestDo_ParksEventWithoutRequiredField(t *testing.T) {
	t.Parallel()
	f := setup(t, &fake{})
	f.step.EventBody = []byte(`{"ident":7}`)
	f.step.Content = f.Prepare(t.Context(), f.step, nil).Content
	got := f.Attempt(t.Context(), f.step).Result
	require.Equal(t, saga.OutcomeParked, got.Outcome)
	require.Contains(t, got.Reason, "input.id is missing")
}

func TestDo_RefusesMiswiredVersionThatIsNotLive(t *testing.T) {
	t.Parallel()
	f := setup(t, &fake{})
	f.file = "{ destination: vault, on: E, handler: go, find: true, input: { id: 1, pim: 2 } }"
	f.step.SpecVersion = 2
	require.Contains(t, f.Attempt(t.Context(), f.step).Result.Reason, `did you mean "pin"?`)
}

// inputFinder is a handler whose Find ignores the key, and derives its record from the input.
type inputFinder struct {
	*fake
	recordOf func(input int64) int64
}

func (f inputFinder) Find(_ context.Context, call Call[record]) (record, error) {
	return record{ID: f.recordOf(call.Input.ID)}, nil
}

func TestFind_MaySearchByInput(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		recordOf func(int64) int64
		want     saga.Outcome
	}{
		"the order's record":   {func(input int64) int64 { return input + 100 }, saga.OutcomeSucceeded},
		"always the known one": {func(int64) int64 { return 101 }, saga.OutcomeUnknown},
		"always another":       {func(int64) int64 { return 102 }, saga.OutcomeUnknown},
	} {
		f := setup(t, inputFinder{recordOf: c.recordOf})
		f.known = &sagastore.OpenStep{Claimed: f.step, Sent: true, Response: []byte(`{"id":101}`)}
		f.known.EventBody = []byte(`{"id":1}`)
		f.known.Content = f.Prepare(t.Context(), f.known.Claimed, nil).Content
		f.step.LookingUp = true
		require.Equal(t, c.want, f.Attempt(t.Context(), f.step).Result.Outcome, name)
	}
}
