package bulk

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// PlannedStep is what a plan does to one step.
type PlannedStep struct {
	Saga        saga.ID `json:"-"`
	Destination string  `json:"destination,omitempty"` // empty for a whole aggregate
	Direction   string  `json:"direction,omitempty"`
	Effect      Effect  `json:"effect"`
	Reason      string  `json:"reason,omitempty"` // as in PlannedSteps
	// Undo describes the undo request, such as "refund 467.48 USD (TXN-1)", if the plan sends one.
	Undo string `json:"undo,omitempty"`
	// StoredUndo describes the undo request that a resolution stores, if the plan does not send it. It is sent if the
	// saga is compensated later.
	StoredUndo string `json:"storedUndo,omitempty"`
}

// Group returns the entry of Plan.Steps that counts the step, without its count.
func (s PlannedStep) Group() PlannedSteps {
	return PlannedSteps{Destination: s.Destination, Effect: s.Effect, Reason: s.Reason}
}

func (s PlannedStep) call() inspect.Call {
	return inspect.Call{Saga: s.Saga, Destination: s.Destination}
}

func (s PlannedStep) undoes() bool {
	return s.Effect == Undo || s.Effect == UndoLater || s.Effect == UndoAndDo
}

// PlannedAggregate is what a plan does to one aggregate.
type PlannedAggregate struct {
	Aggregate   string `json:"source"`      // type
	AggregateID string `json:"aggregateId"` // ID
	// Steps has the undos in execution order.
	Steps []PlannedStep `json:"steps,omitempty"`
	// Sagas are those of the plan's items, except for a second create that waits. There are none if
	// the aggregate is skipped.
	Sagas []saga.ID `json:"-"`
}

// Key returns the aggregate's key.
func (a PlannedAggregate) Key() sagastore.Key {
	return sagastore.Key{Type: a.Aggregate, ID: a.AggregateID}
}

// Undos describes the undo requests in execution order.
func (a PlannedAggregate) Undos() []string {
	var undos []string
	for _, step := range a.Steps {
		switch {
		case step.Effect == UndoLater:
			undos = append(undos, step.Undo+" later")
		case step.Undo != "":
			undos = append(undos, step.Undo)
		}
	}
	return undos
}

// StoredUndos returns the steps that have a StoredUndo.
func (a PlannedAggregate) StoredUndos() []PlannedStep {
	return slices.DeleteFunc(slices.Clone(a.Steps), func(step PlannedStep) bool { return step.StoredUndo == "" })
}

// include returns the plan's entry for an aggregate, and adds it if there is none. The pointer is valid
// until the next call.
func (p *planner) include(key sagastore.Key) *PlannedAggregate {
	at, known := p.included[key]
	if !known {
		at = len(p.plan.Aggregates)
		p.included[key] = at
		p.plan.Aggregates = append(p.plan.Aggregates, PlannedAggregate{Aggregate: key.Type, AggregateID: key.ID})
	}
	return &p.plan.Aggregates[at]
}

// addStep lists a step under its aggregate, and counts it.
func (p *planner) addStep(key sagastore.Key, step PlannedStep) {
	aggregate := p.include(key)
	aggregate.Steps = append(aggregate.Steps, step)
	p.count(step.Group(), 1)
}

// A Transfer is a plan's calls that move the amounts of their aggregates, such as its refunds.
type Transfer struct {
	// Noun is the destination's label for the calls.
	Noun string
	// Sagas has the create sagas whose amounts move, by aggregate.
	Sagas map[sagastore.Key][]saga.ID
}

// Transfer returns the calls that move money, given the destinations' labels. It returns the zero Transfer
// unless the amount that moves is known: Ebb cannot tell how several destinations share an amount, what a
// later event moves, whether a call in doubt or a blocked undo will be made, or what the steps after a resumed one will move.
func (p Plan) Transfer(ctx context.Context, pool *pgxpool.Pool, labels map[string]wording.Labels) (Transfer, error) {
	transfer := Transfer{Sagas: map[sagastore.Key][]saga.ID{}}
	kinds := map[PlannedSteps]bool{}
	var sagas []saga.ID
	var destination string
	for _, aggregate := range p.Aggregates {
		for _, step := range aggregate.Steps {
			label := labels[step.Destination]
			if label.Effect == "" {
				continue
			}
			switch step.Effect {
			case Call, Repeat:
				transfer.Noun = label.Do
			case Undo:
				transfer.Noun = label.Undo
			case UndoLater, UndoAndDo, InDoubt, UndoInDoubt, MayStay, Reclassify:
				return Transfer{}, nil
			case AlreadyDone, Manual, Record, Skip, Unchanged, StaysInDoubt, StaysInEffect:
				continue
			}
			kinds[PlannedSteps{Destination: step.Destination, Effect: step.Effect}] = true
			destination = step.Destination
			sagas = append(sagas, step.Saga)
			transfer.Sagas[aggregate.Key()] = append(transfer.Sagas[aggregate.Key()], step.Saga)
		}
	}
	if len(kinds) != 1 || transfer.Noun == "" || p.resumesOthers(transfer) {
		return Transfer{}, nil
	}
	whole, err := inspect.MovesWholeAmounts(ctx, pool, sagas, destination, labels)
	if err != nil {
		return Transfer{}, err
	}
	if !whole {
		return Transfer{}, nil
	}
	return transfer, nil
}

// resumesOthers reports whether the plan may resume an aggregate that is not part of the transfer. Its later
// steps are not in the plan, and may move money too.
func (p Plan) resumesOthers(transfer Transfer) bool {
	if p.Action.Undoes() {
		return false
	}
	return slices.ContainsFunc(p.Aggregates, func(a PlannedAggregate) bool { return len(a.Sagas) > 0 && transfer.Sagas[a.Key()] == nil })
}
