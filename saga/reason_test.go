package saga_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/saga"
)

// A code is cleared with the reason it classifies. In particular, a terminal step must not keep a
// result's code, because recovery could not restore it from the step's event.
func TestRecord_CodeFollowsReason(t *testing.T) {
	t.Parallel()
	for class, kept := range map[saga.Class]bool{
		saga.ClassRetry: true, saga.ClassNotSent: true, saga.ClassUnknown: true, saga.ClassMisconfigured: true, saga.ClassParked: true,
		saga.ClassSucceeded: false, saga.ClassSkipped: false, saga.ClassRefused: false, saga.ClassPending: false,
	} {
		a, s, env := done(t, saga.Rules{Idempotency: saga.SameReply, IgnoreRefusals: true})
		require.NoError(t, a.Again(env, s.ID, "A", saga.Do))
		epoch, err := a.Claim(env, s.ID, "A", saga.Do, "w", env.Now)
		require.NoError(t, err)
		step := s.Step("A", saga.Do)
		step.Code, step.CodeArg = saga.ReasonHTTPStatus, "stale"
		result := saga.Result{Class: class, Reason: "any text", Code: saga.ReasonInvalidEnv, CodeArg: "URL"}
		require.NoError(t, a.Record(env, s.ID, "A", saga.Do, epoch, result))
		if !kept {
			result = saga.Result{}
		}
		require.Equal(t, result.Code, step.Code, class)
		require.Equal(t, result.CodeArg, step.CodeArg, class)
	}
}
