package saga_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

func TestUndoReasonFor(t *testing.T) {
	t.Parallel()
	for want, s := range map[saga.UndoReason]saga.Saga{
		{Cause: saga.CauseRedo}:                             {State: saga.Completed},
		{Cause: saga.CauseCanceled, Message: "fraud"}:       {State: saga.Compensating, Reason: "fraud"},
		{Cause: saga.CauseRejected, RejectedBy: "shipping"}: {State: saga.Compensating, Cause: "shipping"},
		{Cause: saga.CauseTimedOut}:                         {State: saga.Compensating, Cause: "billing", TimedOut: true},
		{Cause: saga.CauseCreateUndone}:                     {State: saga.Compensating, FailedWithCreate: true},
	} {
		require.Equal(t, want, s.UndoReasonFor(&saga.Step{Dir: saga.Undo}))
		require.Zero(t, s.UndoReasonFor(&saga.Step{Dir: saga.Do}))
	}
}
