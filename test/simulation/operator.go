package simulation

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/simulation/oracle"
	"github.com/ebbline/ebb/test/simulation/story"
)

var byOperator = sagastore.Action{Who: "operator", Reason: "simulation"}

// offersFor returns the actions that the console offers for an event. Those of `ebb why` are among them.
func (w *world) offersFor(ctx context.Context, o *order, e *oracle.Event) ([]oracle.Offer, error) {
	if e == nil || e.Shown.State == "" {
		return nil, nil
	}
	id := w.sagaID(o.Number, e.Number)
	actions, err := inspect.AvailableActions(ctx, w.StatusConfig, id)
	var offers []oracle.Offer
	for _, a := range actions {
		offers = append(offers, oracle.Offer{Call: w.callOf(id, a.Destination, a.Direction), Action: string(a.Action)})
	}
	slices.SortFunc(offers, func(a, b oracle.Offer) int { return strings.Compare(a.String()+a.Action, b.String()+b.Action) })
	return offers, err
}

// look shows the oracle the offers and the advice for an order's events that require action.
func (w *world) look(ctx context.Context, m story.Move) error {
	o := w.order(m.Order)
	if o == nil {
		return errImpossible
	}
	var page oracle.Page
	var parked []story.Call
	for _, e := range o.Events {
		calls := parkedCalls(e)
		if len(calls) == 0 {
			continue
		}
		offers, err := w.offersFor(ctx, o, e)
		if err != nil {
			return err
		}
		page.Offers = append(page.Offers, offers...)
		parked = append(parked, calls...)
	}
	for _, c := range parked {
		if err := w.examine(ctx, c, &page); err != nil {
			return err
		}
	}
	w.report(o.CheckPage(page))
	return nil
}

func parkedCalls(e *oracle.Event) []story.Call {
	var calls []story.Call
	for _, step := range e.Steps {
		if step.State == saga.Parked.String() {
			calls = append(calls, step.Call)
		}
	}
	return calls
}

// examine adds to a page whether a parked step has a hidden retry, and what the advice is if it is a notice.
func (w *world) examine(ctx context.Context, c story.Call, page *oracle.Page) error {
	retry := oracle.Offer{Call: c, Action: string(explain.Retry)}
	if !slices.Contains(page.Offers, retry) {
		_, err := w.preview(ctx, new(w.decisionFor(retry)))
		if err == nil {
			page.Retryable = append(page.Retryable, c)
		} else if !bulk.IsRejected(err) {
			return err
		}
	}
	if !w.project.Destination(c.At).IsNotice() {
		return nil
	}
	views, err := w.Store.Views.SagasByID(ctx, []saga.ID{w.sagaID(c.Order, c.Event)})
	if err != nil {
		return err
	}
	if err := inspect.Explain(ctx, w.Pool, w.Store, views); err != nil {
		return err
	}
	for _, answer := range views[0].FindStep(c.At, directionOf(c)).Next.Choice.Answers {
		if strings.HasPrefix(answer.Command(), "ebb saga undo") {
			page.UndoAdvised = append(page.UndoAdvised, c)
		}
	}
	return nil
}

// isTruthful reports whether the ledger bears out what an action asserts. The action may still be unwise.
func (w *world) isTruthful(offer oracle.Offer) bool {
	o := w.order(offer.Order)
	hadNoEffect := o.Latest(offer.Call, oracle.Done, oracle.Pending) == nil
	switch explain.Action(offer.Action) {
	case explain.Happened:
		return o.Latest(offer.Call, oracle.Done) != nil
	case explain.NotHappened, explain.Manual:
		return hadNoEffect
	case explain.Rejected:
		return hadNoEffect && o.Latest(offer.Call, oracle.Declined) != nil
	}
	return true
}

// act previews and confirms an offered action, lets Ebb work, and compares the result with the preview.
func (w *world) act(ctx context.Context, m story.Move) error {
	o := w.order(m.Order)
	if o == nil {
		return errImpossible
	}
	offers, err := w.offersFor(ctx, o, o.Event(m.Event))
	if err != nil {
		return err
	}
	offer := oracle.Offer{Call: m.Call, Action: m.What}
	if !slices.Contains(offers, offer) || !w.isTruthful(offer) {
		return errImpossible
	}
	w.tick()
	w.run.Reached["action "+m.What] = true
	err = w.take(ctx, o, offer)
	if errors.Is(err, bulk.ErrBlocked) && w.lacksRule(offer) {
		return nil
	}
	if err != nil {
		w.report(o.Violation("T5/offer-refused/"+m.What, "Ebb refuses what it has offered: %v", err))
		return ctx.Err()
	}
	if err := w.workAndCheck(ctx); err != nil {
		return err
	}
	w.report(o.CheckPreview())
	return nil
}

// lacksRule reports whether the operator has ignored the first half of the offer "Add a result rule, then retry". A rule
// does not count if the same edit has changed the request, as a correction does with an undo that reads the response.
func (w *world) lacksRule(offer oracle.Offer) bool {
	isUnmatched := w.order(offer.Order).Step(offer.Call).Code == string(saga.ReasonUnmatched)
	d := w.project.Destination(offer.At)
	changesRequest := offer.Undo && d.Undo == ""
	return offer.Action == string(explain.Retry) && isUnmatched && (!d.Corrected || changesRequest)
}

func (w *world) take(ctx context.Context, o *order, offer oracle.Offer) error {
	decision := w.decisionFor(offer)
	plan, err := w.preview(ctx, &decision)
	if err != nil {
		return err
	}
	action := oracle.Action{Offer: offer, Code: o.Step(offer.Call).Code, Taken: w.nextMoment()}
	for _, aggregate := range plan.Aggregates {
		for _, step := range aggregate.Steps {
			line := oracle.Previewed{Call: w.callOf(step.Saga, step.Destination, step.Direction), Effect: string(step.Effect)}
			action.Preview = append(action.Preview, line)
			if step.Effect == bulk.StaysInEffect { // the operator has agreed to give up these undos, and no others
				skip := oracle.Offer{Call: line.Call, Action: string(explain.Skip)}
				o.Actions = append(o.Actions, oracle.Action{Offer: skip, Taken: action.Taken})
			}
		}
	}
	o.Actions = append(o.Actions, action)
	o.changed = true
	w.doManualWork(offer)
	if decision.Action == explain.Cancel {
		return bulk.CancelAggregate(ctx, w.StatusConfig, o.key(), plan.ID, byOperator)
	}
	return decision.Apply(ctx, w.StatusConfig, plan.ID, byOperator)
}

// doManualWork changes the ledger as an action says that the operator has.
func (w *world) doManualWork(offer oracle.Offer) {
	switch explain.Action(offer.Action) {
	case explain.Manual:
		w.end(w.addRecord(offer.Call, ""), oracle.Done)
	case explain.DismissConflict:
		if r := w.latestRecord(offer.Call); r != nil && r.Reversed {
			r.State = oracle.Done
		}
	}
}

// decisionFor fills in the form of an offer from the ledger.
func (w *world) decisionFor(offer oracle.Offer) bulk.Decision {
	request := resolve.Request{Action: explain.Action(offer.Action)}
	if offer.At != "" {
		request.Destination = offer.At
		request.Direction = directionOf(offer.Call).String()
	}
	switch request.Action {
	case explain.Happened:
		done := w.order(offer.Order).Latest(offer.Call, oracle.Done)
		request.Response = string(w.byID[done.ID].response().Body)
	case explain.Manual:
		planned := record{Record: &oracle.Record{ID: w.nextRecordID(), State: oracle.Done}}
		request.Reference = planned.ID
		request.Response = string(planned.response().Body)
	}
	return bulk.Decision{Saga: w.sagaID(offer.Order, offer.Event), Request: request}
}

// preview returns the plan for a decision. If Ebb asks whether to go on without a usable response, it sets that in d.
func (w *world) preview(ctx context.Context, d *bulk.Decision) (bulk.Plan, error) {
	if d.Action == explain.Cancel {
		key := w.order(w.events[d.Saga].Order).key()
		return w.previewSelection(ctx, bulk.Selection{Action: bulk.Cancel, Filter: inspect.Filter{ID: key.String()}})
	}
	w.previewing = true
	defer func() { w.previewing = false }()
	plan, err := d.Preview(ctx, w.StatusConfig)
	if errors.Is(err, resolve.ErrUnconfirmed) {
		d.WithoutResponse = true
		return d.Preview(ctx, w.StatusConfig)
	}
	return plan, err
}

func (w *world) previewSelection(ctx context.Context, s bulk.Selection) (bulk.Plan, error) {
	w.previewing = true
	defer func() { w.previewing = false }()
	plan, err := bulk.Preview(ctx, w.StatusConfig, s, 0, nil)
	if err != nil {
		return plan, err
	}
	return plan, plan.Require()
}

func (w *world) releaseHold(ctx context.Context, destination string) error {
	plan, err := w.previewSelection(ctx, bulk.Selection{Action: bulk.Compensate, Filter: inspect.Filter{Destination: destination}})
	if bulk.IsRejected(err) {
		return errImpossible
	}
	if err != nil {
		return err
	}
	for _, aggregate := range plan.Aggregates {
		for _, id := range aggregate.Sagas {
			o := w.order(w.events[id].Order)
			offer := oracle.Offer{Call: w.events[id], Action: string(explain.Compensate)}
			o.Actions = append(o.Actions, oracle.Action{Offer: offer, Taken: w.nextMoment()})
		}
	}
	w.tick()
	w.touchOpenOrders()
	w.run.Reached["action release"] = true
	_, err = bulk.ReleaseHold(ctx, w.Pool, w.Store.Compensations, destination, plan.ID, byOperator)
	return err
}

func (w *world) setPaused(ctx context.Context, destination string, paused bool) error {
	if w.paused[destination] == paused {
		return errImpossible
	}
	w.touchOpenOrders()
	if paused {
		w.paused[destination] = true
		return w.Store.Operator.Pause(ctx, destination, 0, byOperator)
	}
	delete(w.paused, destination)
	return w.Store.Operator.Resume(ctx, destination, byOperator)
}
