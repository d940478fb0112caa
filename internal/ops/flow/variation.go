package flow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/wording"
)

// Variation is how a flow ends if one thing goes differently.
type Variation struct {
	// If is what goes differently, such as "capture is rejected".
	If string `json:"if"`
	// Repeated names the event that the variation writes again, such as "item.returned #2". It is empty for other variations.
	Repeated string `json:"repeated,omitempty"`
	// RejectedUndo likewise names the request whose undo the variation rejects, such as "label".
	RejectedUndo string `json:"rejectedUndo,omitempty"`
	// Calls lists the calls from then on.
	Calls  []Call  `json:"calls,omitempty"`
	Ending *Ending `json:"ending,omitempty"`
	// NotRun, if not empty, says which sample the variation lacks, or which one does not fit it. It then has no calls and no ending.
	NotRun string `json:"notRun,omitempty"`

	// departure is the number of calls that precede Calls.
	departure int
}

// plan describes a variation.
type plan struct {
	title string
	// steps is the part of the flow that is played.
	steps []config.FlowStep
	// then happens after them. The calls of its steps need not be made, and only supply their responses.
	then []config.FlowStep
	// later holds events of the flow that follow then. If there are any, the variation lists only their calls.
	later []config.FlowStep
	// changes holds the calls that get another result, in order. The variation lists the calls after the last.
	changes []change
	// blocked, if not zero, is a request of the last of steps that parks instead of being sent.
	blocked stepID
	// addsCancel is set if then is a cancel.
	addsCancel bool
	// repeated, if not nil, is the event that then writes again.
	repeated *repeatedEvent
	// rejectedUndo, if not empty, names the request whose undo the last of changes rejects.
	rejectedUndo string
}

// repeatedEvent is an event of a flow, with the index of its step.
type repeatedEvent struct {
	name string
	step int
}

// planner lists the variations of a flow that has passed.
type planner struct {
	project Project
	source  *sources.Spec
	steps   []config.FlowStep
	result  Result
}

// variations returns the variations of a flow in the order of its steps, followed by the repeated events and by the
// events for an unknown aggregate.
func (pl planner) variations() []plan {
	var plans, repeats []plan
	for i, step := range pl.steps {
		for index, call := range pl.result.Calls {
			if call.step == i && call.first {
				plans = append(plans, pl.varyRequest(index)...)
				plans = append(plans, pl.blockRequest(index)...)
			}
		}
		if step.Event != "" {
			plans = append(plans, pl.cancelAfter(i, pl.eventName(i))...)
			repeats = append(repeats, pl.repeat(i))
		}
		if step.Wait > 0 {
			plans = append(plans, pl.varyWait(i)...)
		}
	}
	// A flow can end with a webhook or a timeout, and its finished order can be canceled too.
	cancelsAtEnd := func(v plan) bool { return v.addsCancel && len(v.changes) == 0 && len(v.steps) == len(pl.steps) }
	if !slices.ContainsFunc(plans, cancelsAtEnd) {
		plans = append(plans, pl.cancelAfter(len(pl.steps)-1, "the last step")...)
	}
	return slices.Concat(plans, repeats, pl.withoutCreate())
}

// repeat returns the variation in which the event of a step is written again after the last step.
func (pl planner) repeat(step int) plan {
	name := pl.eventName(step)
	again := []config.FlowStep{replayed(pl.steps[step])}
	return plan{title: name + " is written again", steps: pl.steps, then: again, repeated: &repeatedEvent{name, step}}
}

// eventsFrom returns the events of the steps from an index on, for use in another place, and their names.
func (pl planner) eventsFrom(step int) (events []config.FlowStep, names []string) {
	for i := step; i < len(pl.steps); i++ {
		if pl.steps[i].Event != "" {
			events = append(events, replayed(pl.steps[i]))
			names = append(names, pl.eventName(i))
		}
	}
	return events, names
}

// replayed returns the event of a step for use in another place. Its requests keep the successful responses that the flow
// gives them, so that they need no sample and have the same IDs.
func replayed(step config.FlowStep) config.FlowStep {
	again := config.FlowStep{Event: step.Event, Payload: step.Payload}
	for _, call := range step.Calls {
		if call.Kind == "request" && call.Result == "succeeded" && call.Response != nil {
			again.Calls = append(again.Calls, call)
		}
	}
	return again
}

// varyRequest returns the variations of the request with an index in the flow's calls.
func (pl planner) varyRequest(index int) []plan {
	call := pl.result.Calls[index]
	d := pl.project.destination(call.Destination)
	name := pl.requestName(index)
	steps := pl.steps[:call.step+1]
	var plans []plan
	if call.Result != "rejected" {
		plans = append(plans, plan{title: name + " is rejected", steps: steps, changes: []change{{index, "rejected"}}})
	}
	// An invented pending call would leave a real handler with nothing to poll or abort.
	canInventPending := !call.real && d.hasSample("request", "pending", call.route)
	if call.Result != "pending" && !canInventPending {
		return plans
	}
	pending := []change{{index, "pending"}}
	if timeout := cmp.Or(d.Rules.PendingTimeout, d.Rules.MaxElapsed); timeout > 0 {
		title := fmt.Sprintf("%s is still pending after %s", name, wording.Duration(timeout))
		timedOut := config.FlowStep{Wait: timeout + time.Second}
		plans = append(plans, plan{title: title, steps: steps, changes: pending, then: []config.FlowStep{timedOut}})
		// Without an abort, compensation waits for the result, and the order's ending comes later.
		if d.Rules.CompensateOnTimeout && d.Call(saga.Do, call.route).Abort == nil {
			title += fmt.Sprintf(", and %s later", wording.Duration(d.Rules.MaxElapsed))
			gaveUp := config.FlowStep{Wait: d.Rules.MaxElapsed + time.Second}
			plans = append(plans, plan{title: title, steps: steps, changes: pending, then: []config.FlowStep{timedOut, gaveUp}})
		}
	}
	for _, cancel := range pl.result.Cancels {
		title := fmt.Sprintf("%s arrives while %s is pending", cancel.Event, name)
		then := []config.FlowStep{cancel.stepAfter(pl.source, steps)}
		plans = append(plans, plan{title: title, steps: steps, changes: pending, then: then, addsCancel: true})
	}
	return plans
}

// blockRequest returns the variation in which the flow's next event, if there is one, arrives while the request with an
// index in the flow's calls waits for an operator.
func (pl planner) blockRequest(index int) []plan {
	call := pl.result.Calls[index]
	events, names := pl.eventsFrom(call.step + 1)
	if len(events) == 0 {
		return nil
	}
	title := fmt.Sprintf("%s arrives while %s is blocked", names[0], pl.requestName(index))
	return []plan{{title: title, steps: pl.steps[:call.step+1], blocked: stepID{call.saga, call.Destination}, later: events[:1]}}
}

// varyWait returns the variations of a step that waits for delayed requests. Either the flow's next event arrives before
// the wait, or a cancel follows it. A cancel before the wait is a variation of the previous event.
func (pl planner) varyWait(step int) []plan {
	var delayed []string
	for index, call := range pl.result.Calls {
		if call.step == step && !call.SentAt.IsZero() {
			delayed = append(delayed, pl.requestName(index))
		}
	}
	if len(delayed) == 0 {
		return nil
	}
	name := "the delay of " + wording.List(delayed)
	var plans []plan
	events, names := pl.eventsFrom(step)
	if len(events) > 0 && !slices.Contains(pl.source.CanceledBy, events[0].Event) {
		plans = append(plans, plan{title: names[0] + " arrives during " + name, steps: pl.steps[:step], later: events[:1]})
	}
	return append(plans, pl.cancelAfter(step, name)...)
}

// cancelAfter returns the variations in which a cancel follows the step with a name, unless that is a cancel itself.
func (pl planner) cancelAfter(step int, name string) []plan {
	if slices.Contains(pl.source.CanceledBy, pl.steps[step].Event) {
		return nil
	}
	steps := pl.steps[:step+1]
	var plans []plan
	for _, cancel := range pl.result.Cancels {
		title := cancel.Event + " follows " + name
		plans = append(plans, plan{title: title, steps: steps, then: []config.FlowStep{cancel.stepAfter(pl.source, steps)}, addsCancel: true})
	}
	return plans
}

// withoutCreate returns a variation for each type of event that is not a create. In it, that event is the aggregate's first.
func (pl planner) withoutCreate() []plan {
	events := slices.Clone(pl.steps)
	for _, cancel := range pl.result.Cancels {
		events = append(events, cancel.stepAfter(pl.source, nil))
	}
	var plans []plan
	covered := slices.Clone(pl.source.CreatedBy)
	for _, step := range events {
		if step.Event == "" || slices.Contains(covered, step.Event) {
			continue
		}
		covered = append(covered, step.Event)
		title := fmt.Sprintf("%s arrives for an unknown %s", step.Event, wording.Noun(pl.source.Aggregate))
		plans = append(plans, plan{title: title, then: []config.FlowStep{replayed(step)}})
	}
	return plans
}

func (pl planner) requestName(index int) string {
	destination := pl.result.Calls[index].Destination
	return nameAmong(destination, pl.result.Calls, index, func(c Call) bool { return c.first && c.Destination == destination })
}

func (pl planner) eventName(step int) string {
	eventType := pl.steps[step].Event
	return nameAmong(eventType, pl.steps, step, func(s config.FlowStep) bool { return s.Event == eventType })
}

// nameAmong returns the name of the item with an index. If other items have the same name, it adds a number, as in "refund #2".
func nameAmong[T any](name string, items []T, index int, hasName func(T) bool) string {
	count := func(items []T) int {
		return len(slices.DeleteFunc(slices.Clone(items), func(item T) bool { return !hasName(item) }))
	}
	if count(items) == 1 {
		return name
	}
	return fmt.Sprintf("%s #%d", name, count(items[:index+1]))
}

// playVariation plays a variation of a flow that has passed.
func (e *Engine) playVariation(ctx context.Context, f *config.Flow, v plan) (Variation, error) {
	p, err := e.newPlayer(f)
	if err != nil {
		return Variation{}, err
	}
	departure, err := p.vary(ctx, v)
	if failure, failed := errors.AsType[*Failure](err); failed {
		return Variation{If: v.title, NotRun: failure.Error()}, nil
	}
	if err != nil {
		return Variation{}, err
	}
	ending, err := p.finish(ctx)
	if err != nil {
		return Variation{}, err
	}
	variation := Variation{If: v.title, RejectedUndo: v.rejectedUndo, Calls: p.calls[departure:], Ending: &ending, departure: departure}
	if v.repeated != nil {
		variation.Repeated = v.repeated.name
		ending.mergeDuplicates(p.sagas[v.repeated.step], p.sagas[len(v.steps)])
	}
	return variation, nil
}

// vary plays a plan, and returns the number of calls that precede those which the variation lists.
func (p *player) vary(ctx context.Context, v plan) (departure int, err error) {
	p.script.changes = v.changes
	p.script.blocked = v.blocked
	if err := p.playSteps(ctx, v.steps); err != nil {
		return 0, err
	}
	departure = len(p.calls)
	p.script.improvising = true
	if err := p.playSteps(ctx, v.then); err != nil {
		return 0, err
	}
	switch {
	case len(v.later) > 0:
		departure = len(p.calls)
	case len(v.changes) > 0:
		departure = v.changes[len(v.changes)-1].index + 1
	}
	if err := p.playSteps(ctx, v.later); err != nil {
		return 0, err
	}
	if slices.ContainsFunc(v.then, func(s config.FlowStep) bool { return s.Wait > 0 }) {
		return departure, nil // its title says when it ends
	}
	return departure, p.waitOutDelays(ctx, v)
}
