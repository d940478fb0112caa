package bulk

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// Action is the kind of an operation.
type Action string

// Action values.
const (
	// Retry resumes parked steps.
	Retry Action = "retry"
	// Replay backfills subscribed events that a destination never received, including notices that ran out
	// of retries. It excludes compensated aggregates.
	Replay Action = "replay"
	// Resend resends calls to a destination that lost its data for a period. It covers the calls
	// that succeeded in that period and later events of the same aggregates.
	Resend Action = "resend"
	// Redo undoes a destination's steps for completed aggregates and reruns them with the latest
	// destination file.
	Redo Action = "redo"
	// Cancel cancels aggregates.
	Cancel Action = "cancel"
	// Resolve records the same resolution for steps that are parked or have a conflict. With explain.NotNeeded,
	// it applies to given-up calls instead.
	Resolve Action = "resolve"
	// Decide applies a Decision.
	Decide Action = "decide"
	// Compensate releases the sagas in a destination's compensation hold; see ReleaseHold.
	Compensate Action = "compensate"
	// ChooseConditions decides the calls that were waiting during a deployment; see PreviewConditions.
	ChooseConditions Action = "choose-conditions"
	// RetryDeadLetters and Dismiss apply to dead letters; see DeadLetterResolver.
	RetryDeadLetters Action = "retry-dead-letters"
	Dismiss          Action = "dismiss"
)

// Selection specifies an action and the sagas that it applies to. The action affects those of the
// sagas, or of their steps, whose state allows it.
//
// For Replay, Resend and Redo, Destination is the receiver, and the period applies to each event rather than to the
// creation of its aggregate. For Resend, it is the period that the destination lost, so it applies to the calls. Sending calls
// now also goes by their events, because a delay counts from the event.
//
// Selecting a resend by its events would silently miss a late call for an early event. A cancel
// does not accept a destination without a step or a cause, which would match nearly everything.
type Selection struct {
	Action Action
	inspect.Filter
	// Resolution is what Resolve records. It names no step and has no response.
	Resolution resolve.Request
	// Sheet, if set, takes the place of Resolution and of all filters. It gives each call in doubt an answer of its own.
	Sheet *Sheet
}

// checkFilters returns ErrInvalid unless the action can apply every filter that is set.
func (s Selection) checkFilters() error {
	step := s.Normalize().Step
	switch {
	case selections[s.Action] == nil:
		return invalidSelection("action", fmt.Sprintf("unknown action %q", s.Action))
	case s.Action != Resolve && (s.Resolution != resolve.Request{} || s.Sheet != nil):
		return invalidSelection("action", string(s.Action)+" records no answer, so it takes no resolution")
	case s.Action.replays() && s.Direction+s.Step+string(s.Code)+s.Error != "":
		return invalidSelection("action", string(s.Action)+" does not support the direction, step, code and error filters")
	case s.Action != Cancel && (step == inspect.StepActive || step == inspect.StepRejected || step == inspect.StepSkipped):
		return invalidSelection("step", s.Action.Verb()+" does not apply to steps that are "+wording.ForCode(step))
	case s.Action == Cancel && s.Destination+s.Direction != "" && s.ID+s.Step+string(s.Code)+s.Error == "" && s.IDs == nil:
		// Almost every saga has a step at a destination, so this is probably not what the operator means.
		const problem = "a destination or direction alone also matches steps that succeeded"
		return &wording.FieldError{
			Field: "step", Problem: problem + ". Choose which steps you mean",
			Err: fmt.Errorf("%w: %s; add a step filter, such as --step %s", ErrInvalid, problem, inspect.StepParked),
		}
	}
	return nil
}

// invalidSelection returns ErrInvalid for one field of a selection.
func invalidSelection(field, problem string) error {
	return &wording.FieldError{Field: field, Err: fmt.Errorf("%w: %s", ErrInvalid, problem)}
}

// Accepts reports whether the action can be applied to what a valid filter selects.
func (a Action) Accepts(f inspect.Filter) bool {
	s := Selection{Action: a, Filter: f}
	return s.HasFilters() && s.checkFilters() == nil
}

// Verb returns the action's word for people. It differs only for Resolve, which stands for several commands.
func (a Action) Verb() string {
	if a == Resolve {
		return "record or skip"
	}
	return string(a)
}

// replays reports whether the action sends events to a destination.
func (a Action) replays() bool { return a == Replay || a == Resend || a == Redo }

// Undoes reports whether the action compensates whole sagas.
func (a Action) Undoes() bool { return a == Cancel || a == Compensate }

func (a Action) needsDestination() bool { return a.replays() || a == Compensate }

// Target returns what a plan is tied to besides its action: the destination if the action requires
// one, the resolution as JSON, or "".
func (s Selection) Target() string {
	switch {
	case s.Action.needsDestination():
		return s.Destination
	case s.Action == Resolve:
		encoded, _ := json.Marshal(s.Resolution) // strings, numbers and booleans always encode
		return string(encoded)
	}
	return ""
}

// leftOutEffect returns the value of Plan.LeftOut.
func (s Selection) leftOutEffect() Effect {
	switch {
	case s.Sheet != nil:
		return StaysInDoubt
	case s.Action == Resolve:
		return Unchanged
	}
	return Skip
}

// HasFilters reports whether anything but the action and its target is set.
func (s Selection) HasFilters() bool {
	unfiltered := Selection{Action: s.Action, Resolution: s.Resolution}
	if s.Action.needsDestination() {
		unfiltered.Destination = s.Destination
	}
	if s.Action == Compensate { // it applies only to held steps anyway
		unfiltered.Step = s.Step
	}
	return s != unfiltered
}

// Validate returns ErrInvalid or inspect.ErrInvalidFilter for a selection that is unsupported,
// contradictory or unbounded.
func (s Selection) Validate() error {
	if err := s.Filter.Validate(); err != nil {
		return err
	}
	if err := s.checkFilters(); err != nil {
		return err
	}
	bounds := s
	bounds.ExceptIDs = nil
	switch {
	case s.Action.needsDestination() && s.Destination == "":
		return invalidSelection("destination", string(s.Action)+" requires a destination")
	case !bounds.HasFilters() && s.Action != Compensate:
		return fmt.Errorf("%w: the selection matches everything; specify an ID or a filter, such as a customer or time range", ErrInvalid)
	case s.Sheet != nil:
		return s.validateSheet()
	case s.Action == Resolve:
		return validateResolution(s.Resolution)
	}
	return nil
}

func validateResolution(r resolve.Request) error {
	switch {
	case r.Response != "":
		return fmt.Errorf("%w: a response belongs to one step, so use an answer sheet to supply one for each", ErrInvalid)
	case r.Action == "":
		return &wording.FieldError{
			Field: "resolution", Problem: "choose what to record",
			Err: fmt.Errorf("%w: choose a resolution to record for each step", ErrInvalid),
		}
	case r.Verdict() == "":
		return &wording.FieldError{
			Field: "resolution", Problem: "choose one of the listed answers",
			Err: fmt.Errorf("%w: unknown resolution %q", ErrInvalid, r.Action),
		}
	}
	return r.Validate()
}

// Backfill stores the destination's events in the given time range that are missing from the saga
// store. See Topic.Backfill.
type Backfill func(ctx context.Context, destination *sagastore.Version, from, until time.Time) error

// backfill stores the events that a Replay of more than one aggregate may select.
func (s Selection) backfill(ctx context.Context, store *sagastore.Inbox, backfill Backfill) error {
	if !s.Action.replays() { // the others are also valid for a removed destination
		return nil
	}
	destination, err := store.Latest(ctx, s.Destination)
	if err != nil {
		return err
	}
	if s.Action != Replay || s.ID != "" && s.Since.IsZero() && s.Until.IsZero() {
		return nil
	}
	return backfill(ctx, destination, s.Since, s.Until)
}

// compile returns the selection's filter as SQL conditions.
func (s Selection) compile(ctx context.Context, cfg inspect.StatusConfig) (inspect.Predicate, error) {
	if s.Action == Cancel {
		return s.Compile(ctx, cfg, resolveCancelable)
	}
	p, err := s.Compile(ctx, cfg, inspect.Resolve)
	if err != nil {
		return p, err
	}
	p.ByEventTime = s.Action.replays() || s.Resolution.Action == explain.SendNow
	if s.ID != "" {
		_, err = p.Target.Sagas(ctx, cfg.Store.Views) // unlike a cancel, which reports why there is no saga
	}
	return p, err
}

// resolveCancelable is an [inspect.Lookup] that accepts only an aggregate or its create event.
func resolveCancelable(ctx context.Context, cfg inspect.StatusConfig, ref string) (inspect.Target, error) {
	t, err := inspect.ResolveAggregate(ctx, cfg, ref)
	if err != nil {
		return t, err
	}
	if t.Saga == (saga.ID{}) {
		return t, nil
	}
	var isCreate bool
	err = cfg.Pool.QueryRow(ctx, "SELECT kind = 'create' FROM ebb.sagas WHERE id = $1", [16]byte(t.Saga)).Scan(&isCreate)
	if err != nil {
		return t, err
	}
	if !isCreate {
		return t, invalidSelection("id", fmt.Sprintf("%q is not an aggregate or its create event; it belongs to %s", ref, t.Key))
	}
	return t, nil
}

// describe describes the selection, given the plural noun for its aggregates.
func (s Selection) describe(aggregates string) string {
	if s.Sheet != nil {
		return "calls in doubt from an answer sheet"
	}
	desc := map[Action]string{
		Retry: "blocked steps", Replay: "events missed by " + s.Destination, Resend: "successful calls", Redo: "completed " + aggregates,
		Cancel: aggregates, Compensate: aggregates + " on hold", Resolve: "blocked steps",
	}[s.Action]
	switch s.Resolution.Action {
	case explain.NotNeeded:
		desc = "given-up calls"
	case explain.StopUndo:
		desc = "undoing at rejected undos"
	case explain.SendNow:
		desc = "delayed calls"
	case explain.AcceptConflict, explain.DismissConflict:
		desc = "conflicts"
	}
	f := s.Filter
	if s.Action == Replay { // its destination is the target, not a filter
		f.Destination = ""
	}
	if s.Resolution.Verb() != "record" { // any other verb says it all
		return desc + f.Describe()
	}
	// The customer must stay last, because inspect.MaskSelection drops what follows it.
	customer := inspect.Filter{Customer: f.Customer}
	f.Customer = ""
	return desc + f.Describe() + " as " + string(s.Resolution.Action) + customer.Describe()
}
