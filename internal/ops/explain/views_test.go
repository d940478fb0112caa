package explain

import (
	"time"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

var testEnv = saga.Env{Now: saga.At(time.Unix(1e9, 0))}

func doStep(dest string, state saga.StepState, after ...string) *saga.Step {
	return &saga.Step{Dest: dest, Dir: saga.Do, State: state, Rules: &saga.Rules{After: after}}
}

func undoStep(dest string, state saga.StepState) *saga.Step {
	return &saga.Step{Dest: dest, Dir: saga.Undo, State: state, Rules: &saga.Rules{}}
}

// with returns a changed copy of a step.
func with(t *saga.Step, change func(*saga.Step)) *saga.Step {
	changed := *t
	changed.Rules = new(*t.Rules)
	change(&changed)
	return &changed
}

func createSaga(state saga.State, steps ...*saga.Step) *saga.Saga {
	return &saga.Saga{EventType: "placed", Kind: saga.Create, State: state, Steps: steps}
}

// aggregateOf returns an aggregate with copies of the sagas, which it numbers from 1.
func aggregateOf(sagas ...*saga.Saga) *saga.Aggregate {
	a := (&saga.Aggregate{Type: "order", Key: "1", Sagas: sagas}).Clone()
	for i, s := range a.Sagas {
		s.ID = saga.ID{byte(i + 1)}
		s.Version = int64(i + 1)
	}
	return a
}

// viewsWithAmounts returns the views of an aggregate, with what the database would add. Every event is worth 5.00 EUR.
func viewsWithAmounts(labels map[string]wording.Labels, a *saga.Aggregate) []sagastore.SagaView {
	views := sagastore.ViewsOf(a, testEnv)
	for i, v := range views {
		isUndoneAlone := v.CancelLimit == 0 && !v.UndoneWithCreate()
		views[i].UndoneChange = v.Kind == saga.Change && v.State == saga.Compensated && (v.Cause != "" || isUndoneAlone)
		for j, t := range v.Steps {
			if labels[t.Dest].Effect != "" && IsInEffect(t, v) {
				v.Steps[j].Amount = "5.00 EUR"
			}
		}
	}
	return views
}

// headlines returns the views of an aggregate with their headlines. It tries no actions, so the aggregate may be in a
// state that the state machine never reaches.
func headlines(labels map[string]wording.Labels, a *saga.Aggregate) []sagastore.SagaView {
	views := viewsWithAmounts(labels, a)
	for i, v := range views {
		x := explainer{Surroundings: Surroundings{Words: Vocabulary{Labels: labels}}, saga: v}
		for j := range v.Steps {
			x.annotateStep(&v.Steps[j])
		}
		x.annotateSaga(&views[i])
	}
	return views
}
