package flow

import (
	"cmp"
	"context"
	"slices"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// Ending is the state in which a run leaves its order.
type Ending struct {
	// Status is empty if no destination has received an event and nothing needs action.
	Status wording.Status `json:"status,omitempty"`
	// Headline is the one that the console shows. It is nil if the order has simply been completed or undone.
	Headline *wording.Headline `json:"headline,omitempty"`
	// Effects lists the calls that are still in effect, or may be, oldest first.
	Effects []Effect `json:"effects,omitempty"`
	// Delays lists the requests that wait only for their time, earliest first.
	Delays []Delay `json:"delays,omitempty"`
	// Waiting names the calls that wait for another one, such as "capture" or "undo stock".
	Waiting []string `json:"waiting,omitempty"`
	// DeadLetters holds the reason for each event that was not accepted. Any of them makes Status wording.NeedsAction.
	DeadLetters []string `json:"deadLetters,omitempty"`
}

// Title returns the status as a label.
func (e Ending) Title() string { return config.StatusTitle(e.Status) }

// Effect is a call that has not been undone.
type Effect struct {
	Destination string `json:"destination"`
	// Record is the field id of the destination's response, or else the first value that the undo reads from it, or "".
	Record string `json:"record,omitempty"`
	// Uncertain is set if the call or its undo is pending or in doubt.
	Uncertain bool `json:"uncertain,omitempty"`
	// Twice is set if a variation wrote the call's event again, and that had the same effect a second time.
	Twice bool `json:"twice,omitempty"`

	saga saga.ID
}

// mergeDuplicates replaces each effect that both a saga and its repeat have with one that is marked Twice. Equal records or
// requests would prove nothing: two returns can have the same amount, and take the same sample.
func (e *Ending) mergeDuplicates(original, repeat saga.ID) {
	var merged []Effect
	for _, effect := range e.Effects {
		first := slices.IndexFunc(merged, func(other Effect) bool {
			return other.saga == original && other.Destination == effect.Destination && other.Uncertain == effect.Uncertain
		})
		if effect.saga == repeat && first >= 0 {
			merged[first].Twice = true
			continue
		}
		merged = append(merged, effect)
	}
	e.Effects = merged
}

// maxDeadLetters exceeds the number of events in a flow.
const maxDeadLetters = 1000

// finish ends a run. It sends a heartbeat, so that no wait is blamed on a missing process, and returns the aggregate's state.
func (p *player) finish(ctx context.Context) (Ending, error) {
	if err := p.Heartbeat(ctx); err != nil {
		return Ending{}, err
	}
	ending, err := p.readSagas(ctx, p.key)
	if err != nil {
		return Ending{}, err
	}
	for i, effect := range ending.Effects {
		ending.Effects[i].Record = p.script.aliases.hideKeys(effect.Record)
	}
	letters, err := inspect.DeadLetters(ctx, p.Pool, inspect.DeadLetterFilter{}, 0, maxDeadLetters)
	if err != nil {
		return Ending{}, err
	}
	for _, letter := range letters {
		if string(letter.Key) == p.key.ID {
			ending.Status = wording.NeedsAction
			ending.DeadLetters = append(ending.DeadLetters, letter.Reason)
		}
	}
	return ending, nil
}

// readSagas returns the ending of an aggregate without its dead letters.
func (e *Engine) readSagas(ctx context.Context, key sagastore.Key) (Ending, error) {
	summaries, err := inspect.List(ctx, e.StatusConfig, inspect.ListFilter{Key: key, Limit: 1})
	if err != nil {
		return Ending{}, err
	}
	if len(summaries) == 0 {
		return Ending{}, nil
	}
	sagas, err := e.Store.Views.SagasOf(ctx, key)
	if err != nil {
		return Ending{}, err
	}
	if err := inspect.Explain(ctx, e.Pool, e.Store, sagas); err != nil {
		return Ending{}, err
	}
	if err := inspect.Details(ctx, e.Pool, e.Store, false, sagas); err != nil {
		return Ending{}, err
	}
	ending := Ending{Status: summaries[0].Status, Effects: e.project.effectsOf(sagas), Delays: delaysOf(sagas), Waiting: waitingCalls(sagas)}
	kept := slices.ContainsFunc(sagas, func(v sagastore.SagaView) bool { return v.Kept() })
	isPlain := ending.Status == wording.Undone || ending.Status == wording.Completed && !kept
	if !isPlain {
		ending.Headline = new(explain.OrderHeadline(sagas))
	}
	return ending, nil
}

func waitingCalls(sagas []sagastore.SagaView) []string {
	var names []string
	for _, s := range sagas {
		for _, step := range s.Steps {
			if step.State != saga.Waiting {
				continue
			}
			name := step.Dest
			if step.Dir == saga.Undo {
				name = "undo " + name
			}
			names = append(names, name)
		}
	}
	return names
}

// effectsOf returns what is left of the sagas' calls, in the order in which they succeeded. Uncertain effects come last.
func (p Project) effectsOf(sagas []sagastore.SagaView) []Effect {
	sagaOf := map[*saga.Step]saga.ID{}
	for _, s := range sagas {
		for _, step := range s.Steps {
			sagaOf[step.Step] = s.ID
		}
	}
	all := explain.EffectsOf(sagas)
	left := slices.Concat(all.Standing, all.Final)
	slices.SortStableFunc(left, func(a, b explain.Effect) int { return cmp.Compare(a.Do.Seq, b.Do.Seq) })
	var certain, uncertain []Effect
	for _, e := range left {
		effect := Effect{Destination: e.Do.Dest, Record: p.recordOf(e.Do), Uncertain: e.Uncertain, saga: sagaOf[e.Do.Step]}
		if e.Uncertain {
			uncertain = append(uncertain, effect)
		} else {
			certain = append(certain, effect)
		}
	}
	return slices.Concat(certain, uncertain)
}

// recordOf returns the first ID that the response to a step has, or "".
func (p Project) recordOf(step sagastore.StepView) string {
	for _, id := range p.destination(step.Dest).recordIDs(anyRoute) {
		if value := explain.ResponseValue(step, id); value != "" {
			return value
		}
	}
	return ""
}
