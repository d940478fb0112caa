package simulation

import (
	"context"
	"slices"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/simulation/oracle"
	"github.com/ebbline/ebb/test/simulation/story"
)

// actByFilter previews and confirms an action on all parked steps at a destination, without a look at their orders.
func (w *world) actByFilter(ctx context.Context, m story.Move) error {
	plan, err := w.previewSelection(ctx, selectionOf(m))
	if bulk.IsRejected(err) {
		return errImpossible
	}
	if err != nil {
		return err
	}

	offers := w.selectedBy(plan, m)
	var violations []*oracle.Violation
	for _, offer := range offers {
		if v := w.order(offer.Order).CheckSelection(offer); v != nil {
			violations = append(violations, v)
		}
	}
	if len(violations) > 0 {
		for _, v := range violations {
			w.report(v)
		}
		return nil
	}
	if slices.ContainsFunc(offers, func(offer oracle.Offer) bool { return !w.isTruthful(offer) }) {
		return errImpossible
	}

	w.tick()
	operation, err := bulk.Start(ctx, w.Pool, plan.ID, byOperator)
	if err != nil {
		return err
	}
	return w.runOperation(ctx, operation, m.What)
}

func selectionOf(m story.Move) bulk.Selection {
	filter := inspect.Filter{Destination: m.At, Direction: directionOf(m.Call).String(), Step: inspect.StepParked}
	action := explain.Action(m.What)
	if action == explain.Retry {
		return bulk.Selection{Action: bulk.Retry, Filter: filter}
	}
	resolution := resolve.Request{Action: action, WithoutResponse: action == explain.Happened}
	return bulk.Selection{Action: bulk.Resolve, Filter: filter, Resolution: resolution}
}

// selectedBy returns the action of a move on each step that its plan takes.
func (w *world) selectedBy(plan bulk.Plan, m story.Move) []oracle.Offer {
	var offers []oracle.Offer
	for _, aggregate := range plan.Aggregates {
		for _, id := range aggregate.Sagas {
			offers = append(offers, oracle.Offer{Call: w.callOf(id, m.At, directionOf(m.Call).String()), Action: m.What})
		}
	}
	return offers
}

// runOperation alternates an operation's releases with Ebb's other work, and stops the operation once it has to wait.
// It is paused during that work, so that the oracle learns of each release before the calls that follow from it.
func (w *world) runOperation(ctx context.Context, operation int64, action string) error {
	released := map[int]bool{}
	for {
		progressed, err := w.releaseItems(ctx, operation, action, released)
		if err != nil {
			return err
		}
		o, err := bulk.Get(ctx, w.Pool, operation)
		if err != nil {
			return err
		}
		if o.Pending == 0 {
			return w.workAndCheck(ctx)
		}
		if !progressed {
			if err := bulk.Stop(ctx, w.Pool, operation, byOperator); err != nil {
				return err
			}
			return w.workAndCheck(ctx)
		}

		if err := bulk.Pause(ctx, w.Pool, operation, byOperator); err != nil {
			return err
		}
		if err := w.workAndCheck(ctx); err != nil {
			return err
		}
		if err := bulk.Resume(ctx, w.Pool, operation, byOperator); err != nil {
			return err
		}
	}
}

// releaseItems advances the operations once, and adds an action to the order of each item that this one has released.
// released holds the numbers of the items that have one.
func (w *world) releaseItems(ctx context.Context, operation int64, action string, released map[int]bool) (progressed bool, err error) {
	taken := w.nextMoment()
	progressed, err = w.operations.RunOnce(ctx)
	if err != nil {
		return false, err
	}
	for _, state := range []string{"RELEASED", "SUCCEEDED"} {
		items, err := bulk.Items(ctx, w.Pool, operation, state, 0, everything)
		if err != nil {
			return false, err
		}
		for _, item := range items {
			if released[item.Number] {
				continue
			}
			released[item.Number] = true
			id, err := saga.ParseID(item.Saga)
			if err != nil {
				return false, err
			}
			offer := oracle.Offer{Call: w.callOf(id, item.Destination, item.Direction), Action: action}
			o := w.order(offer.Order)
			o.Actions = append(o.Actions, oracle.Action{Offer: offer, Code: o.Step(offer.Call).Code, Taken: taken})
			o.changed = true
		}
	}
	return progressed, nil
}
