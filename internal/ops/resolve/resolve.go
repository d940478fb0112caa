// Package resolve applies an operator's decision about a saga or one of its steps. The CLI and the
// console reach [Apply] through package bulk, which previews it first.
package resolve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Errors returned by Apply. Nothing is changed in any of these cases.
var (
	ErrInvalid = errors.New("invalid request")
	// ErrUnconfirmed means that the step could not be undone automatically afterward, and
	// Request.WithoutResponse is not set. [UnusableResponse] gives the reason.
	ErrUnconfirmed = errors.New("the undo cannot be built from this response")
	// ErrNotSuccess means that Request.Response contradicts the action.
	ErrNotSuccess = errors.New("by the result rules, the response is not a success")
	// ErrNoEffect takes the place of saga.ErrNoEffect, and says what to do instead.
	ErrNoEffect = errors.New(saga.ErrNoEffect.Error() + "; if you did the work yourself, use `ebb saga record manual`")
)

// Request is an operator's decision.
type Request struct {
	Action explain.Action `json:"action"`
	// Destination and Direction (do or undo) name the step. The default is do, except for StopUndo.
	// Keep and Compensate apply to the whole saga and take neither.
	Destination string `json:"destination"`
	Direction   string `json:"direction"`
	// Reference refers to the record of manual work, such as a ticket. Manual requires it.
	Reference string `json:"reference"`
	// Response and Status (200 by default) are the destination's response, for Happened and Manual.
	Response string `json:"response"`
	Status   int    `json:"status,omitempty"`
	// WithoutResponse confirms that the step may have to be undone manually.
	WithoutResponse bool `json:"withoutResponse,omitempty"`
}

// Validate returns ErrInvalid if the request lacks a field, or has one that its action ignores.
func (r Request) Validate() error {
	var field, problem string
	switch succeeded := r.Action == explain.Happened || r.Action == explain.Manual; {
	case (r.Action == explain.Keep || r.Action == explain.Compensate) && r.Destination+r.Direction != "":
		problem = string(r.Action) + " applies to the whole saga and takes no destination or direction"
	case r.Action == explain.SendNow && r.Direction == saga.Undo.String():
		problem = "an undo has no delay"
	case r.Action == explain.StopUndo && r.Direction == saga.Do.String():
		problem = "undoing can be stopped only at an undo"
	case r.Action == explain.Manual && strings.TrimSpace(r.Reference) == "":
		field = "reference"
		problem = "a reference to the manual work is required, such as a ticket number"
	case suggest.IsPlaceholder(r.Reference):
		field = "reference"
		problem = "the reference is still the placeholder " + r.Reference + "; replace it with a ticket number or transaction ID"
	case r.Action != explain.Manual && r.Reference != "":
		problem = "reference applies only to a step that was completed manually"
	case !succeeded && (r.Response != "" || r.WithoutResponse):
		problem = "the response options apply only to a step that happened or was completed manually"
	case r.Status != 0 && (r.Response == "" || r.Status < 100 || r.Status > 599):
		field = "status"
		problem = "status must be an HTTP status code and requires a response"
	default:
		return nil
	}
	return &wording.FieldError{Field: field, Err: fmt.Errorf("%w: %s", ErrInvalid, problem)}
}

// StepDirection returns the direction of the step that the request names, or ErrInvalid.
func (r Request) StepDirection() (saga.Direction, error) {
	if r.Action == explain.StopUndo && r.Direction == "" {
		return saga.Undo, nil
	}
	dir, err := saga.ParseDirection(cmp.Or(r.Direction, saga.Do.String()))
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	return dir, nil
}

// verdicts holds what each action on a step records about it.
var verdicts = map[explain.Action]string{
	explain.Happened:        "took effect",
	explain.NotHappened:     "had no effect",
	explain.Rejected:        "was rejected",
	explain.AcceptConflict:  "takes the conflicting result",
	explain.Manual:          "was completed manually",
	explain.Skip:            "is skipped",
	explain.StopUndo:        "is given up, with the undos that wait for it",
	explain.NotNeeded:       "is no longer needed",
	explain.SendNow:         "is sent without its delay",
	explain.DismissConflict: "keeps its result despite the conflict",
}

// titles holds the title of each action on steps, with a placeholder for the steps. Each starts with the verb of its command.
var titles = map[explain.Action]string{
	explain.Happened:        "Record %s as done",
	explain.NotHappened:     "Record %s as not processed",
	explain.Rejected:        "Record %s as rejected",
	explain.Manual:          "Record %s as completed manually",
	explain.NotNeeded:       "Record %s as no longer needed",
	explain.Skip:            "Skip %s",
	explain.StopUndo:        "Stop undoing at %s",
	explain.SendNow:         "Send %s now",
	explain.AcceptConflict:  "Accept the conflicting result of %s",
	explain.DismissConflict: "Dismiss the conflict of %s",
}

// Title says what the request does to the given steps, as in "Skip 3 steps". It returns "" unless the action
// resolves a step.
func (r Request) Title(steps string) string { return strings.Replace(titles[r.Action], "%s", steps, 1) }

// Verb returns the first word of the Title in lowercase, such as "record" or "skip".
func (r Request) Verb() string {
	verb, _, _ := strings.Cut(titles[r.Action], " ")
	return strings.ToLower(verb)
}

// Resolutions returns a request for each action that resolves a step, sorted by action.
func Resolutions() []Request {
	var requests []Request
	for _, action := range slices.Sorted(maps.Keys(verdicts)) {
		requests = append(requests, Request{Action: action})
	}
	return requests
}

// Verdict completes a sentence about the step, as in "took effect". It returns "" unless the action
// resolves a step.
func (r Request) Verdict() string {
	if r.Reference != "" {
		return verdicts[r.Action] + " (" + r.Reference + ")"
	}
	return verdicts[r.Action]
}

// Apply applies the decision to the saga. Retries and cancels are handled by package bulk. Apply
// may return ErrInvalid, ErrUnconfirmed, ErrNotSuccess, ErrNoEffect or a saga store error.
func Apply(ctx context.Context, store *sagastore.Store, id saga.ID, r Request, by sagastore.Action) error {
	if err := r.Validate(); err != nil {
		return err
	}
	dir, err := r.StepDirection()
	if err != nil {
		return err
	}
	switch r.Action {
	case explain.Keep:
		return store.Operator.KeepPastPivot(ctx, id, by)
	case explain.Compensate:
		return store.Operator.CompensateSaga(ctx, id, by)
	case explain.NotHappened:
		return store.Operator.ResolveNotHappened(ctx, id, r.Destination, dir, by)
	case explain.Rejected:
		return store.Operator.ResolveRejected(ctx, id, r.Destination, dir, by)
	case explain.AcceptConflict:
		return store.Operator.AcceptConflict(ctx, id, r.Destination, dir, endpoint.NewReviser(endpoint.StoreOf(store)), by)
	case explain.Skip:
		return store.Operator.Skip(ctx, id, r.Destination, dir, by)
	case explain.StopUndo:
		return store.Operator.StopUndo(ctx, id, r.Destination, by)
	case explain.SendNow:
		return store.Operator.SendNow(ctx, id, r.Destination, by)
	case explain.NotNeeded:
		return store.Operator.ResolveNotNeeded(ctx, id, r.Destination, dir, by)
	case explain.DismissConflict:
		return store.Operator.DismissConflict(ctx, id, r.Destination, dir, by)
	case explain.Happened, explain.Manual:
		return markSucceeded(ctx, store, id, dir, r, by)
	default:
		return fmt.Errorf("%w: unsupported action %q", ErrInvalid, r.Action)
	}
}

func markSucceeded(ctx context.Context, store *sagastore.Store, id saga.ID, dir saga.Direction, r Request, by sagastore.Action) error {
	step, err := store.Steps.OpenStep(ctx, id, r.Destination, dir)
	if err != nil {
		return err
	}
	resolution, err := resolutionOf(ctx, store, step, r)
	if err != nil {
		return err
	}

	// The step's own refusal comes first, so that nobody looks for the response to a call that was never sent.
	var unusable error
	if resolution.UndoMode == saga.UndoBroken && !r.WithoutResponse {
		unusable = UnusableResponse(r.Response, resolution.MissingValue)
		by.BeforeCommit = func(context.Context, pgx.Tx, []sagastore.Released) error { return unusable }
	}
	if r.Action == explain.Manual {
		err = store.Operator.ResolveManually(ctx, id, r.Destination, dir, r.Reference, resolution, by)
	} else {
		err = store.Operator.ResolveHappened(ctx, id, r.Destination, dir, resolution, by)
	}
	if errors.Is(err, saga.ErrNoEffect) {
		return ErrNoEffect
	}
	if errors.Is(err, ErrUnconfirmed) {
		return unusable // without the store's context
	}
	if foreign, ok := errors.AsType[*sagastore.ForeignResponseError](err); ok {
		return foreign // the console shows its text, which needs no context
	}
	return err
}

// resolutionOf renders the step's undo from the response in r, and identifies that response. The latest file's undo
// applies if that of the step's own version cannot be rendered.
func resolutionOf(ctx context.Context, store *sagastore.Store, step sagastore.OpenStep, r Request) (sagastore.Resolution, error) {
	withoutResponse, err := endpoint.ResolutionOf(ctx, endpoint.StoreOf(store), step, nil)
	if err != nil {
		return withoutResponse, err
	}
	undoNeedsResponse := withoutResponse.UndoMode == saga.UndoBroken
	reviser := endpoint.NewReviser(endpoint.StoreOf(store))
	if undoNeedsResponse {
		withoutResponse, err = reviser.Resolve(ctx, step, nil)
		if err != nil {
			return withoutResponse, err
		}
	}
	if r.Response == "" {
		return withoutResponse, nil
	}
	review, err := r.ReviewResponse(ctx, reviser, step)
	if err != nil {
		return withoutResponse, err
	}
	response := r.response()
	if undoNeedsResponse && render.NewResponse(response.Status, nil, response.Body).HasBlankID() {
		return withoutResponse, nil // the undo would find nothing, which can pass for "already undone"
	}
	resolution, err := reviser.Resolve(ctx, step, &response)
	if err != nil {
		return resolution, err
	}
	resolution.Identity = review.Identity
	resolution.VendorID = review.VendorID
	return resolution, nil
}

// ReviewResponse returns what the destination's files make of the request's response, if it is recorded as the success of a
// step. It returns ErrNotSuccess if a result rule says otherwise, as for a declined card.
func (r Request) ReviewResponse(ctx context.Context, reviser *endpoint.Reviser, step sagastore.OpenStep) (endpoint.Review, error) {
	response := r.response()
	review, err := reviser.ReviewResponse(ctx, step, response)
	if err != nil {
		return review, err
	}
	if r.Response != "" && review.Contradicts {
		return review, fmt.Errorf("%w with status %d", ErrNotSuccess, response.Status)
	}
	return review, nil
}

func (r Request) response() sagastore.Response {
	return sagastore.Response{Status: cmp.Or(r.Status, http.StatusOK), Body: []byte(r.Response)}
}
