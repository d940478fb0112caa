package worker

import (
	"slices"
	"sync"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// openAttempts tracks the attempts of a process from their start until their results are stored. The zero value has none.
type openAttempts struct {
	mu    sync.Mutex
	steps map[saga.ID][]any // see stepOf
}

// stepOf returns a step's batch key. A transaction may contain at most one result per step.
func stepOf(m sagastore.Claimed) any {
	return struct {
		saga saga.ID
		dir  saga.Direction
		dest string
	}{m.Saga, m.Dir, m.Dest}
}

func (a *openAttempts) add(m sagastore.Claimed) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.steps == nil {
		a.steps = map[saga.ID][]any{}
	}
	a.steps[m.Saga] = append(a.steps[m.Saga], stepOf(m))
}

// remove removes an attempt that was added.
func (a *openAttempts) remove(m sagastore.Claimed) {
	a.mu.Lock()
	defer a.mu.Unlock()
	steps := a.steps[m.Saga]
	if len(steps) == 1 {
		delete(a.steps, m.Saga)
		return
	}
	i := slices.Index(steps, stepOf(m))
	a.steps[m.Saga] = slices.Delete(steps, i, i+1)
}

// stepsOf returns the batch keys of a saga's open attempts.
func (a *openAttempts) stepsOf(id saga.ID) []any {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.steps[id])
}
