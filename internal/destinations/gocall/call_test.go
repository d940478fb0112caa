package gocall

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

func TestCaller_ReportsHungCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		finish := make(chan struct{})
		caller := Caller{Handler: Handler{Find: func(context.Context, Call) ([]byte, error) {
			<-finish
			return nil, nil
		}}, Hung: new(Hung)}
		go caller.Find(t.Context(), saga.Do, Call{Timeout: time.Minute})

		<-time.After(time.Minute + time.Second) // the clock is simulated
		require.NoError(t, caller.Hung.Err(), "the handler may still be cleaning up")
		<-time.After(hungAfter)
		require.ErrorContains(t, caller.Hung.Err(), "1 still running")

		close(finish)
		synctest.Wait()
		require.NoError(t, caller.Hung.Err())
	})
}

func TestFind_QuotesALateErrorButDiscardsALateResult(t *testing.T) {
	for want, late := range map[string]error{
		"lookup: timed out or canceled: no free connection":        errors.New("no free connection"),
		"lookup: timed out or canceled: context deadline exceeded": &Error{Outcome: saga.OutcomePending, Summary: "pending"},
	} {
		caller := Caller{Handler: Handler{Find: func(ctx context.Context, _ Call) ([]byte, error) {
			<-ctx.Done()
			return nil, late
		}}}
		got := caller.Find(t.Context(), saga.Do, Call{Timeout: time.Millisecond})
		require.Equal(t, saga.OutcomeUnknown, got.Outcome)
		require.Equal(t, saga.ReasonHandlerTimeout, got.Code)
		require.Equal(t, want, got.Reason)
	}
}

func TestCaller_SurvivesErrorsWhoseMethodsPanic(t *testing.T) {
	t.Parallel()
	returns := func(context.Context, Call) ([]byte, error) { return nil, &explosive{} }
	panics := func(context.Context, Call) ([]byte, error) { panic(&explosive{}) }
	for _, do := range []Func{returns, panics} {
		for _, sensitive := range []bool{false, true} {
			caller := Caller{Handler: Handler{Do: do}, Locks: NoLocks{}}
			got := caller.Do(t.Context(), Call{Timeout: time.Hour, Sensitive: sensitive})
			require.Equal(t, saga.OutcomeUnknown, got.Outcome)
			require.Equal(t, saga.ReasonHandlerPanicked, got.Code)
		}
	}
}
