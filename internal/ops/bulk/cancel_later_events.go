package bulk

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// LaterEvent is an event that has followed the create of aggregates that a plan cancels, such as a delivery.
// It may also be an undelivered event of aggregates that a plan sends calls for.
type LaterEvent struct {
	Type string `json:"eventType"`
	// Effect says what the cancel does to the event's calls.
	Effect string `json:"effect"`
	// Events counts the events of this Type and Effect.
	Events int `json:"events"`
	// Aggregates has those with such an event and this Effect, each once as SOURCE/ID.
	Aggregates []string `json:"aggregates"`
}

// Subjects names the first aggregates, as in "order/1, order/2, order/3 and 2 more".
func (e LaterEvent) Subjects() string {
	const maxNames = 3
	names := slices.Clone(e.Aggregates[:min(len(e.Aggregates), maxNames)])
	if more := len(e.Aggregates) - len(names); more > 0 {
		names = append(names, wording.Number(more)+" more")
	}
	return wording.List(names)
}

// addLaterEvents lists the events that follow the creates of simulated cancels. Other actions have none.
func (p *planner) addLaterEvents(ctx context.Context, cancels []sagastore.Released) error {
	if p.action != Cancel {
		return nil
	}
	var creates []saga.ID
	for _, cancel := range cancels {
		creates = append(creates, cancel.Saga)
	}
	aggregates, env, err := p.cfg.Store.Views.Snapshot(ctx, creates)
	if err != nil {
		return err
	}
	described := map[saga.ID]bool{} // an aggregate has a second cancel if a second create waits
	for _, cancel := range cancels {
		before := aggregates[cancel.Saga]
		if before == nil || p.skipped[cancel.SelectedStep] {
			continue
		}
		after := before.Clone()
		if err := after.CancelByOperator(env, cancel.Saga, dryRunAction.Reason); err != nil {
			continue // it has been canceled since it was selected
		}
		create := slices.Index(before.Sagas, before.Find(cancel.Saga))
		for _, s := range before.Sagas[create+1:] {
			if described[s.ID] || s.Kind == saga.Repeat || isUndone(s) {
				continue
			}
			described[s.ID] = true
			effect := describeLaterEvent(s, isUndone(after.Find(s.ID)), cancel.Impact)
			p.addLaterEvent(s.EventType, effect, p.aggregates[cancel.Saga])
		}
	}
	return nil
}

// addUndeliveredEvents lists the dead letters of the aggregates that the plan cancels, or sends calls for. An operator who
// knows of an undelivered delivery may not want to refund its order, and one who knows of an undelivered cancel may not
// want to charge it. It also completes the basis of each cancel.
func (p *planner) addUndeliveredEvents(ctx context.Context, results []sagastore.Released) error {
	if p.action != Cancel && !p.sendsCalls() {
		return nil
	}
	var keys []sagastore.Key
	for _, r := range results {
		if !p.skipped[r.SelectedStep] {
			keys = append(keys, p.aggregates[r.Saga])
		}
	}
	events, err := inspect.UndeliveredEvents(ctx, p.cfg, keys)
	if err != nil {
		return err
	}
	if p.action == Cancel {
		for _, cancel := range results {
			b := basisOf(explain.Cancel, cancel.Impact)
			b.DeadLetter = events[p.aggregates[cancel.Saga]].DeadLetter
			p.bases[cancel.SelectedStep] = b
		}
	}
	for _, key := range keys {
		if event, exists := events[key]; exists {
			p.addLaterEvent(cmp.Or(event.Type, "(unknown type)"), p.describeUndelivered(event), key)
			delete(events, key) // an aggregate may have several items
		}
	}
	return nil
}

func (p *planner) describeUndelivered(event inspect.UndeliveredEvent) string {
	const disregarded = "it is an undelivered dead letter, so this preview does not take it into account"
	switch {
	case p.action == Cancel:
		return disregarded + "; check it before you cancel"
	case event.Cancels:
		return "it is an undelivered cancel, so these calls may be unwanted; check its dead letter before you send them"
	}
	return disregarded + "; check it before you send these calls"
}

func isUndone(s *saga.Saga) bool { return s.State.BeingCompensated() || s.State == saga.Compensated }

func (p *planner) addLaterEvent(eventType, effect string, key sagastore.Key) {
	at := slices.IndexFunc(p.plan.LaterEvents, func(e LaterEvent) bool { return e.Type == eventType && e.Effect == effect })
	if at < 0 {
		at = len(p.plan.LaterEvents)
		p.plan.LaterEvents = append(p.plan.LaterEvents, LaterEvent{Type: eventType, Effect: effect})
	}
	event := &p.plan.LaterEvents[at]
	event.Events++
	if n := len(event.Aggregates); n == 0 || event.Aggregates[n-1] != key.String() { // an aggregate's events are adjacent
		event.Aggregates = append(event.Aggregates, key.String())
	}
}

// describeLaterEvent says what a cancel does to the calls of s. undone reports whether the cancel covers s,
// and impact is that of the cancel.
func describeLaterEvent(s *saga.Saga, undone bool, impact saga.Impact) string {
	work := impact.Work
	mayOweCall := slices.ContainsFunc(impact.Consequences, func(c saga.Consequence) bool {
		return c.Kind == saga.CallMayBeOwed && c.Saga == s.ID
	})
	var clauses []string
	for _, t := range s.Steps {
		madeNoCall := t.State.Terminal() && t.State != saga.Succeeded
		if t.Dir != saga.Do || madeNoCall {
			continue
		}
		at := slices.IndexFunc(work, func(w saga.Work) bool { return w.Saga == s.ID && w.Dest == t.Dest })
		var fate string
		switch {
		case !undone && t.State == saga.Succeeded:
			fate = "stays in effect"
		case !undone:
			fate = "is not dropped"
		case slices.Contains(impact.Consequences, saga.Consequence{Kind: saga.CallMayBeOwed, Saga: s.ID, Dest: t.Dest}):
			fate = "may still be owed, and is left to you"
		case at >= 0 && work[at].Manual != "":
			fate = "is left to you"
		case at >= 0 && t.State == saga.Succeeded:
			fate = "is undone"
		case t.State == saga.Succeeded && t.UndoMode == saga.UndoNone:
			fate = "stays in effect, because it has no undo"
		case t.State == saga.Succeeded:
			fate = "is already being undone or given up"
		case at >= 0 && work[at].NoUndo:
			fate = "stays in effect if it happened, because it has no undo"
		case at >= 0:
			fate = "may have taken effect, and is undone if so"
		case mayOweCall:
			fate = "waits for your decision"
		default:
			fate = "is never made"
		}
		clauses = append(clauses, "its call to "+t.Dest+" "+fate)
	}
	if len(clauses) == 0 {
		return "it has no call to undo"
	}
	effect := strings.Join(clauses, "; ")
	if slices.ContainsFunc(work, isDecision) {
		effect += ", unless you then decide to undo the completed steps"
	}
	return effect
}
