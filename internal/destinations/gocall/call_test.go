package gocall

import (
	"context"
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
