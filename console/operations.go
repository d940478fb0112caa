package console

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ebbline/ebb/console/signin"
	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/ops/resolve"
	"github.com/ebbline/ebb/saga/sagastore"
)

// Admin reports whether the user may run bulk operations.
func (f layoutData) Admin() bool { return f.User.Role >= signin.Admin }

// operations returns the latest operations.
func (c *Console) operations(r *http.Request) ([]bulk.Operation, error) {
	list, err := bulk.List(r.Context(), c.Pool, 50)
	for i := range list {
		maskCustomer(r, &list[i])
	}
	return list, err
}

// maskCustomer masks the customer ID in an operation's selection unless the user is an admin.
func maskCustomer(r *http.Request, o *bulk.Operation) {
	if signin.UserOf(r.Context()).Role < signin.Admin {
		o.Selection = inspect.MaskSelection(o.Selection)
	}
}

func (c *Console) operation(r *http.Request) (p bulk.Progress, err error) {
	id, err := parseID(r.PathValue("id"))
	if err != nil {
		return p, err
	}
	p, err = bulk.GetProgress(r.Context(), c.Pool, c.Store, id)
	maskCustomer(r, &p.Operation)
	return p, err
}

// maxItems is the maximum number of an operation's items on a page.
const maxItems = 1000

// itemsView lists the items of an operation that are in one state.
type itemsView struct {
	ID        int64
	State     string
	Items     []bulk.Item
	Truncated bool
}

func (c *Console) operationItems(r *http.Request) (v itemsView, err error) {
	v.ID, err = parseID(r.PathValue("id"))
	if err != nil {
		return v, err
	}
	v.State = r.PathValue("state")
	if !slices.Contains([]string{"PENDING", "RELEASED", "SUCCEEDED", "FAILED", "SKIPPED"}, v.State) {
		return v, errNotFound
	}
	if _, err := bulk.Get(r.Context(), c.Pool, v.ID); err != nil {
		return v, err
	}
	v.Items, err = bulk.Items(r.Context(), c.Pool, v.ID, v.State, maxItems+1)
	if len(v.Items) > maxItems {
		v.Items = v.Items[:maxItems]
		v.Truncated = true
	}
	return v, err
}

// parseID parses a numeric path parameter.
func parseID(text string) (int64, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, errNotFound
	}
	if n < 1 {
		return 0, errNotFound
	}
	return n, nil
}

// selectionInput is a selection as entered by the user. Its field names match the CLI flags.
type selectionInput struct {
	Action bulk.Action `json:"action"`
	filterInput
	// Selected limits the selection to these aggregates, each as SOURCE/ID.
	Selected []string `json:"ids,omitempty"`
	Rate     int      `json:"rate,omitempty"` // maximum per second; 0 means unlimited

	Resolution      inspect.Action `json:"resolution,omitempty"`
	Reference       string         `json:"reference,omitempty"`
	WithoutResponse bool           `json:"withoutResponse,omitempty"`
}

// choice is an action and its description.
type choice struct {
	Action bulk.Action
	Text   string
}

var choices = []choice{
	{bulk.Retry, "Retry parked steps"},
	{bulk.Resolve, "Resolve parked steps"},
	{bulk.Replay, "Backfill missed events"},
	{bulk.Resend, "Resend events that a destination lost"},
	{bulk.Redo, "Undo and redo with the latest destination file"},
	{bulk.Cancel, "Cancel aggregates"},
}

// selection converts in to a bulk.Selection. It also rewrites relative times in the receiver as
// absolute ones.
func (in *selectionInput) selection() (bulk.Selection, error) {
	if !slices.ContainsFunc(choices, func(c choice) bool { return c.Action == in.Action }) {
		return bulk.Selection{}, &inputError{errors.New("action must be retry, resolve, replay, resend, redo or cancel")}
	}
	in.Filter = in.Normalize()
	filter, err := in.parse()
	if err != nil {
		return bulk.Selection{}, err
	}
	if len(in.Selected) > 0 {
		filter.IDs = &inspect.IDList{Refs: in.Selected}
	}
	if in.SinceText != "" {
		in.SinceText = filter.Since.UTC().Format(time.RFC3339)
	}
	if in.UntilText != "" {
		in.UntilText = filter.Until.UTC().Format(time.RFC3339)
	}
	resolution := resolve.Request{Action: in.Resolution, Reference: in.Reference, WithoutResponse: in.WithoutResponse}
	return bulk.Selection{Action: in.Action, Filter: filter, Resolution: resolution}, nil
}

// plan previews an operation.
func (c *Console) plan(r *http.Request) (bulk.Plan, error) {
	var in selectionInput
	if err := readQuery(r, &in); err != nil {
		return bulk.Plan{}, err
	}
	return c.planOf(r, &in)
}

func (c *Console) planOf(r *http.Request, in *selectionInput) (plan bulk.Plan, err error) {
	s, err := in.selection()
	if err != nil {
		return plan, err
	}
	return bulk.Preview(r.Context(), c.configFor(r), s, in.Rate, c.Backfill)
}

// planView is the new operation form and, once the form is filled in, its plan.
type planView struct {
	selectionInput
	Choices      []choice
	Sources      []string
	Destinations []string
	Problem      string
	Plan         *bulk.Plan
	Submit       string // path that executes the plan
}

// maxUndoPreviews is the maximum number of aggregates for which a plan shows undo details.
const maxUndoPreviews = 20

// UndoPreviews returns up to maxUndoPreviews aggregates with steps that would be undone.
func (v planView) UndoPreviews() []bulk.UndoneAggregate {
	return v.Plan.Undone[:min(len(v.Plan.Undone), maxUndoPreviews)]
}

// Steps returns the choices of the step filter.
func (planView) Steps() []string { return inspect.FilterSteps }

// Resolutions returns the choices for resolving steps.
func (planView) Resolutions() []resolve.Request { return resolve.Resolutions() }

// Count returns n with the noun for the plan's aggregates, such as "1 booking".
func (v planView) Count(n int) string {
	return inspect.Count(n, []string{strings.TrimSuffix(v.Plan.Noun(), "s")})
}

func (c *Console) newOperation(r *http.Request) (v planView, err error) {
	v.Choices = choices
	v.Submit = "/api/operations"
	if err := readQuery(r, &v.selectionInput); err != nil {
		return v, err
	}
	v.Sources, v.Destinations, err = c.filterChoices(r)
	if err != nil {
		return v, err
	}
	if v.Action == "" {
		return v, nil
	}
	plan, err := c.planOf(r, &v.selectionInput)
	switch {
	case err != nil && statusOf(err) < http.StatusInternalServerError:
		v.Problem = err.Error()
		return v, nil
	case err != nil:
		return v, err
	}
	v.Plan = &plan
	return v, nil
}

// planInput confirms a previewed plan.
type planInput struct {
	reasonInput
	Plan string `json:"plan"`
}

// startOperation starts an operation, which a pipeline service then executes.
func (c *Console) startOperation(r *http.Request, in planInput, by sagastore.Action) (actionResult, error) {
	id, err := bulk.Start(r.Context(), c.Pool, in.Plan, by)
	if err != nil {
		return actionResult{}, err
	}
	return c.operationResult(r, id)
}

// operationResult returns the operation's current state as the result of an action.
func (c *Console) operationResult(r *http.Request, id int64) (actionResult, error) {
	o, err := bulk.Get(r.Context(), c.Pool, id)
	return actionResult{Result: o, Page: fmt.Sprintf("/operations/%d", id)}, err
}

// changeOperation pauses, resumes or stops an operation.
func (c *Console) changeOperation(r *http.Request, _ reasonInput, by sagastore.Action) (actionResult, error) {
	id, err := parseID(r.PathValue("id"))
	if err != nil {
		return actionResult{}, err
	}
	switch r.PathValue("action") {
	case "pause":
		err = bulk.Pause(r.Context(), c.Pool, id, by)
	case "resume":
		err = bulk.Resume(r.Context(), c.Pool, id, by)
	case "stop":
		err = bulk.Stop(r.Context(), c.Pool, id, by)
	default:
		err = errNotFound
	}
	if err != nil {
		return actionResult{}, err
	}
	return c.operationResult(r, id)
}
