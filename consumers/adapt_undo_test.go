package consumers

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

type refund struct {
	ID    string `json:"id"`
	Cents int64  `json:"cents"`
	IBAN  string `json:"iban,omitempty"`
}

// refunder is a handler whose undo methods all return output and err.
type refunder struct {
	withoutUndo
	output refund
	err    error
	polled string
}

func (r *refunder) Undo(context.Context, Call[record], record) (refund, error) {
	return r.output, r.err
}

func (r *refunder) FindUndo(context.Context, Call[record], record) (refund, error) {
	return r.output, r.err
}

func (r *refunder) PollUndo(_ context.Context, _ Call[record], _ record, id string) (refund, error) {
	r.polled = id
	return r.output, r.err
}

const refunderFile = "{ destination: vault, on: E, handler: go, redact: { body: $.iban }, undo: { find: true, poll: true } }"

// setupRefund returns a fixture whose step is the undo of a successful call.
func setupRefund(t *testing.T, h *refunder) *fixture {
	f := setupWithFile(t, h, refunderFile)
	f.knownErr = saga.ErrNoStep
	f.step = sagastore.Claimed{Dest: "vault", Dir: saga.Undo, Content: f.Attempt(t.Context(), f.step).Undo}
	return f
}

func TestUndo_StoresItsMaskedOutput(t *testing.T) {
	t.Parallel()
	h := &refunder{output: refund{ID: "re_1", Cents: 8000, IBAN: "DE02-secret"}}
	spec, err := config.Parse("vault.yaml", []byte(refunderFile))
	require.NoError(t, err)
	require.NoError(t, checkHandler(h))
	require.NoError(t, adapt(h).CheckFile(spec), "only the undo's output has the redacted field")

	f := setupRefund(t, h)
	for _, f.step.LookingUp = range []bool{false, true} {
		got := f.Attempt(t.Context(), f.step)
		require.Equal(t, saga.OutcomeSucceeded, got.Result.Outcome)
		require.JSONEq(t, `{"id":"re_1","cents":8000,"iban":"***"}`, string(got.Exchange.Body))
	}
}

func TestUndo_StoresNoOutputThatIsEmptyOrHasFailed(t *testing.T) {
	t.Parallel()
	for want, h := range map[saga.Outcome]*refunder{
		saga.OutcomeSucceeded: {},
		saga.OutcomeUnknown:   {output: refund{Cents: 8000}, err: errors.New("connection reset")},
		saga.OutcomeRejected:  {output: refund{Cents: 8000}, err: WithCode("too_late", Reject(nil))},
	} {
		f := setupRefund(t, h)
		got := f.Attempt(t.Context(), f.step)
		require.Equal(t, want, got.Result.Outcome)
		require.Empty(t, got.Exchange.Body)
	}
}

func TestFindUndo_DoesNotTakeAnEmptyOutputForARefund(t *testing.T) {
	t.Parallel()
	f := setupRefund(t, &refunder{})
	f.step.LookingUp = true
	require.Equal(t, saga.OutcomeUnknown, f.Attempt(t.Context(), f.step).Result.Outcome)
}

func TestPollUndo_SuppliesTheOutput(t *testing.T) {
	t.Parallel()
	for _, h := range []*refunder{{err: PendingUndo("re_1")}, {output: refund{ID: "re_1"}, err: ErrPending}} {
		f := setupRefund(t, h)
		f.makePending(t)

		*h = refunder{err: ErrPending}
		require.JSONEq(t, `{"id":"re_1"}`, string(f.Attempt(t.Context(), f.step).Exchange.Body))

		*h = refunder{output: refund{ID: "re_1", Cents: 8000}}
		require.JSONEq(t, `{"id":"re_1","cents":8000}`, string(f.Attempt(t.Context(), f.step).Exchange.Body))
		require.Equal(t, "re_1", h.polled)
	}
}

type findsNoOutput struct{ *refunder }

func (findsNoOutput) FindUndo(context.Context, Call[record], record) error { return nil }

type hidesOutput struct{ withoutUndo }

func (hidesOutput) Undo(context.Context, Call[record], record) (struct{ id string }, error) {
	return struct{ id string }{"re_1"}, nil
}

func TestAdd_RefusesAnUndoOutputThatWouldBeLost(t *testing.T) {
	t.Parallel()
	require.ErrorContains(t, checkHandler(findsNoOutput{}), "methods Undo and FindUndo must return the same type")
	require.ErrorContains(t, checkHandler(hidesOutput{}), "has no exported fields")
	require.ErrorContains(t, checkHandler(refunder{}), "method Undo has a pointer receiver")
}
