package bulk

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// intent is how deliberately an operator has selected dead letters.
type intent int

const (
	// byFilter matches held events only by accident, so it leaves them alone.
	byFilter intent = iota
	// byHeldCause asks for held events, but states no order.
	byHeldCause
	// byID states the order. So does a saved plan, whose preview has checked it.
	byID
)

func intentOf(f inspect.DeadLetterFilter) intent {
	switch {
	case len(f.IDs) > 0:
		return byID
	case sagastore.DeadLetterCode(f.Cause) == sagastore.DeadLetterHeld:
		return byHeldCause
	}
	return byFilter
}

// Reasons why a held event stays held.
const (
	skipNotAsked     skipError = "a recovery has held the event; select it by ID, or with the cause 'held'"
	skipUnknownOrder skipError = "the order of the aggregate's held events is unknown; name all of their IDs, " +
		"in the order in which the service committed them"
	skipOvertaken skipError = "an event of the aggregate that may be later would be applied first; " +
		"show the dead letter, and retry or dismiss it by ID"
	skipVersionOrder skipError = "the events have versions, so they cannot be released in another order"
	skipIncomplete   skipError = "the aggregate has other held events; retry them together, or dismiss those first"
	skipWaiting      skipError = "the event follows by itself once the held events before it are decided"
)

// decideHeld returns the decision on the selected ones of an aggregate's held events, or a skipError.
//
// A release covers all events that need a decision, so that none is left behind by mistake. For example, a cancel
// that is released alone would not undo a change that is released after it.
func decideHeld(action Action, how intent, held, selected []sagastore.HeldEvent) (sagastore.HeldDecision, error) {
	d := sagastore.HeldDecision{Aggregate: held[0].Aggregate}
	complete := len(sagastore.NeedDecision(selected)) == len(sagastore.NeedDecision(held))
	versioned := slices.DeleteFunc(slices.Clone(selected), func(e sagastore.HeldEvent) bool { return e.Version == 0 })
	switch {
	case how == byFilter:
		return d, skipNotAsked
	case action == Dismiss && how == byID:
		d.Dismiss = heldIDs(selected)
	case action == Dismiss: // the later events are ordinary ones, which the operator has not looked at
		d.Dismiss = heldIDs(sagastore.NeedDecision(selected))
	case sagastore.MayBeOvertaken(held) && how != byID:
		return d, skipOvertaken
	case !sagastore.OrderKnown(held) && (how != byID || !complete):
		return d, skipUnknownOrder
	case !complete:
		return d, skipIncomplete
	case !slices.IsSortedFunc(versioned, func(x, y sagastore.HeldEvent) int { return cmp.Compare(x.Version, y.Version) }):
		return d, skipVersionOrder
	default:
		d.Release = heldIDs(selected)
	}
	return d, nil
}

func heldIDs(events []sagastore.HeldEvent) []sagastore.HeldID {
	ids := make([]sagastore.HeldID, len(events))
	for i, e := range events {
		ids[i] = e.HeldID
	}
	return ids
}

// heldSelection holds the undecided events of one aggregate, and those of them that an action applies to.
type heldSelection struct{ held, selected []sagastore.HeldEvent }

// selectHeld returns the held events among the dead letters by aggregate, and the IDs of the other dead letters.
func (r DeadLetterResolver) selectHeld(
	ctx context.Context, ids []int64, how intent,
) (aggregates []heldSelection, others []int64, err error) {
	events, err := r.Store.DeadLetters.HeldWith(ctx, ids...)
	if err != nil {
		return nil, nil, err
	}
	rank := map[int64]int{}
	for i, id := range ids {
		rank[id] = i
	}
	isHeld := map[int64]bool{}
	for i, e := range events {
		if i == 0 || e.Aggregate != events[i-1].Aggregate {
			aggregates = append(aggregates, heldSelection{})
		}
		a := &aggregates[len(aggregates)-1]
		a.held = append(a.held, e)
		if _, selected := rank[e.DeadLetter]; selected {
			a.selected = append(a.selected, e)
		}
		isHeld[e.DeadLetter] = true
	}
	if how == byID {
		for _, a := range aggregates {
			slices.SortFunc(a.selected, func(x, y sagastore.HeldEvent) int { return rank[x.DeadLetter] - rank[y.DeadLetter] })
		}
	}
	return aggregates, slices.DeleteFunc(slices.Clone(ids), func(id int64) bool { return isHeld[id] }), nil
}

// applyHeld applies the action to the selected events of one aggregate, in one transaction.
func (r DeadLetterResolver) applyHeld(ctx context.Context, job deadLetterJob, a heldSelection) ([]RecordResult, error) {
	set, err := r.Store.Definitions.Sources(ctx)
	if err != nil {
		return nil, err
	}
	d, err := r.decide(ctx, job, a)
	reason, skipped := skipReasonOf(err)
	if err != nil && !skipped {
		return nil, fmt.Errorf("held events of %s: %w", d.Aggregate, err)
	}
	results := make([]RecordResult, len(a.selected))
	for i, e := range a.selected {
		result := RecordResult{ID: e.DeadLetter, Topic: e.Topic, Action: string(Skip), Result: reason, Code: sagastore.DeadLetterHeld}
		result.setEvent(set, &sagastore.Event{Aggregate: e.Aggregate, Type: e.Type, Body: e.Body})
		switch {
		case skipped:
		case job.action == RetryDeadLetters:
			result.Action = actionRelease
			result.Result = a.describeRelease(i, job.how)
		case slices.Contains(d.Dismiss, e.HeldID):
			result.Action = string(Dismiss)
			result.Result = "never sends the held event" + heldBecause(e) + "; the events that only wait behind it continue"
		default:
			result.Result = string(skipWaiting)
		}
		results[i] = result
	}
	return results, nil
}

// heldBecause returns an event's reason in parentheses, or "". The cause "held" selects events with any reason, so
// a preview has to tell those that may have been sent before from those that are only out of order.
func heldBecause(e sagastore.HeldEvent) string {
	if e.Reason == "" {
		return ""
	}
	return " (" + e.Reason + ")"
}

// actionRelease is the Action of a held event that is retried.
const actionRelease = "release"

// describeRelease returns the Result of the selected event i. A filter's results name no event, so that they add up.
func (a heldSelection) describeRelease(i int, how intent) string {
	e := a.selected[i]
	verb := "sends"
	note := ""
	if e.NoDestination {
		verb = "releases"
		note = "; the event causes no call, because no destination received its type when it was written"
	}
	if how != byID {
		return verb + " the held event" + heldBecause(e) + ", and the events that wait behind it" + note
	}
	text := fmt.Sprintf("%s %s of %s", verb, e.Type, e.Aggregate)
	if len(a.selected) > 1 {
		text += fmt.Sprintf(" as event %d of %d", i+1, len(a.selected))
	}
	if waiting := len(a.held) - len(a.selected); waiting > 0 && i == len(a.selected)-1 {
		text += ", and releases " + wording.Quantity(waiting, "waiting event")
	}
	return text + note
}

// decide returns the decision on an aggregate, and applies it unless the job is a dry run.
func (r DeadLetterResolver) decide(ctx context.Context, job deadLetterJob, a heldSelection) (sagastore.HeldDecision, error) {
	d, err := decideHeld(job.action, job.how, a.held, a.selected)
	if err != nil {
		return d, err
	}
	for _, e := range a.selected {
		name := sagastore.EventName{Type: e.Type}
		mentioned := r.Store.Definitions.Handles(e.Aggregate.Type, name) || r.Store.Definitions.Excuses(e.Aggregate.Type, name)
		if job.action == RetryDeadLetters && !mentioned { // the release would drop an event that may be a renamed cancel
			return d, skipError("no file delivers or ignores type " + e.Type + "; first correct the files, or dismiss that event")
		}
	}
	gaps, err := cdc.OpenGaps(ctx, r.Pool)
	if err != nil {
		return d, err
	}
	if len(gaps.Of(d.Aggregate.Type).Stopping()) > 0 { // the aggregate's other events may not have been published yet
		return d, skipError("the source's recovery is unfinished; first run " + suggest.Recover(d.Aggregate.Type).Code())
	}
	if job.dryRun {
		return d, nil
	}
	return d, r.Store.DeadLetters.DecideHeld(ctx, d, job.by)
}
