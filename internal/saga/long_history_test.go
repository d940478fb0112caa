package saga_test

import (
	"encoding/binary"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// completed returns an aggregate whose events have succeeded at every destination. Each destination
// depends on all that precede it.
func completed(events, destinations int) *saga.Aggregate {
	a := &saga.Aggregate{}
	seq := int64(0)
	for e := range events {
		s := &saga.Saga{Kind: saga.Change, Version: int64(e + 1), State: saga.Completed}
		binary.BigEndian.PutUint32(s.ID[:], uint32(e+1))
		var earlier []string
		for d := range destinations {
			seq++
			s.Steps = append(s.Steps, &saga.Step{
				Dest: fmt.Sprint(d), Dir: saga.Do, State: saga.Succeeded, Seq: seq, UndoMode: saga.UndoPinned, Rules: &saga.Rules{After: earlier},
			})
			earlier = append(earlier, fmt.Sprint(d))
		}
		a.Sagas = append(a.Sagas, s)
	}
	return a
}

// The number of dependency paths is exponential in these histories, so a search that follows each
// path never finishes.
func TestG07_UndoesLongHistoryInReverse(t *testing.T) {
	t.Parallel()
	for _, size := range []struct{ events, destinations int }{{100, 2}, {2, 40}} {
		a := completed(size.events, size.destinations)
		env := saga.Env{Now: early}
		a.Cancel(env, int64(size.events+1), "canceled")
		for _, s := range a.Sagas {
			a.StartCompensation(env, s.ID)
		}
		for want := int64(size.events * size.destinations); want > 0; want-- {
			s, step := onlyReady(t, a)
			require.Equal(t, want, step.Seq)
			epoch, err := a.Claim(env, s.ID, step.Dest, saga.Undo, "w", env.Now.Add(time.Minute))
			require.NoError(t, err)
			require.NoError(t, a.Record(env, s.ID, step.Dest, saga.Undo, epoch, saga.Result{Outcome: saga.OutcomeSucceeded}))
		}
		require.Equal(t, saga.Compensated, a.Sagas[0].State)
	}
}

// onlyReady returns the aggregate's only READY step.
func onlyReady(t *testing.T, a *saga.Aggregate) (of *saga.Saga, ready *saga.Step) {
	t.Helper()
	for _, s := range a.Sagas {
		for _, step := range s.Steps {
			if step.State == saga.Ready {
				require.Nil(t, ready)
				of = s
				ready = step
			}
		}
	}
	require.NotNil(t, ready)
	return of, ready
}
