package console

import (
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// selectionInput is a selection as entered by the user. Its field names match the CLI flags.
type selectionInput struct {
	Action bulk.Action `json:"action"`
	inspect.Filter
	// Selected limits the selection to these aggregates, each as SOURCE/ID.
	Selected []string `json:"ids,omitempty"`
	Rate     int      `json:"rate,omitempty"` // maximum per second; 0 means unlimited

	Resolution      explain.Action `json:"resolution,omitempty"`
	Reference       string         `json:"reference,omitempty"`
	WithoutResponse bool           `json:"withoutResponse,omitempty"`
}

// choice is an action and its description.
type choice struct {
	Action bulk.Action
	Text   string
}

// choices returns the actions of an operation on the sources of a scope.
func choices(s scope) []choice {
	return []choice{
		{bulk.Retry, "Retry blocked steps"},
		{bulk.Resolve, "Record or skip blocked steps"},
		{bulk.Replay, "Replay missed events"},
		{bulk.Resend, "Resend events that a destination lost"},
		{bulk.Redo, "Undo and redo with the latest destination file"},
		{bulk.Cancel, "Cancel " + s.Nouns()},
	}
}

// selection converts in to a bulk.Selection.
func (in selectionInput) selection() (bulk.Selection, error) {
	if !slices.ContainsFunc(choices(scope{}), func(c choice) bool { return c.Action == in.Action }) {
		err := errors.New("action must be retry, resolve, replay, resend, redo or cancel")
		return bulk.Selection{}, invalidField("action", "choose one of the listed actions", err)
	}
	if in.Rate < 0 || in.Rate > math.MaxInt32 {
		err := fmt.Errorf("rate %d is out of range", in.Rate)
		return bulk.Selection{}, invalidField("rate", "enter a number such as 10, or nothing for no limit", err)
	}
	filter := in.Filter
	if len(in.Selected) > 0 {
		filter.IDs = &inspect.IDList{Refs: in.Selected}
	}
	resolution := resolve.Request{Action: in.Resolution, Reference: in.Reference, WithoutResponse: in.WithoutResponse}
	return bulk.Selection{Action: in.Action, Filter: filter.Normalize(), Resolution: resolution}, nil
}

// plan previews an operation.
func (c *Console) plan(r *http.Request) (bulk.Plan, error) {
	if err := requireOffsets(r); err != nil {
		return bulk.Plan{}, err
	}
	var in selectionInput
	if err := readQuery(r, &in); err != nil {
		return bulk.Plan{}, err
	}
	s, err := in.selection()
	if err != nil {
		return bulk.Plan{}, err
	}
	return bulk.Preview(r.Context(), c.configFor(r), s, in.Rate, c.Backfill)
}

// selectionForm is the form that chooses an action and its filters.
type selectionForm struct {
	selectionInput
	scope
	Sources, Destinations []string
	// Kept has the filters that have no field, so that changing another does not drop them.
	Kept url.Values
	// Entered is the whole query. It has the times as the user entered them.
	Entered url.Values
}

// selectionFields are the parameters that have a field in the template "selection".
var selectionFields = []string{
	"action", "resolution", "reference", "withoutResponse", "source", "status", "destination", "direction", "step", "error",
	"id", "customer", "since", "until", "rate",
}

// The choices of the form's fields.
func (f selectionForm) Actions() []choice            { return choices(f.scope) }
func (selectionForm) Statuses() []wording.Status     { return wording.Statuses }
func (selectionForm) Steps() []string                { return inspect.FilterSteps }
func (selectionForm) Resolutions() []resolve.Request { return resolve.Resolutions() }

// planView is a plan with its filters and the form that confirms it.
type planView struct {
	Form        *selectionForm // nil for a hold or an answer sheet, which have no filters to choose
	IsSheet     bool
	Chips       []chip
	Table       *planTable // nil until there is a valid selection
	Destination string
	Submit      string // path that executes the plan
	Back        string
}

// Ready reports whether there is a plan to confirm.
func (v planView) Ready() bool { return v.Table != nil && v.Table.Plan.ID != "" }

// Title returns the page's heading.
func (v planView) Title() string {
	switch {
	case v.Ready():
		return v.command() + "?"
	case v.Table != nil:
		return "Nothing to do"
	}
	return "New operation"
}

// Button returns the label of the button that executes the plan.
func (v planView) Button() string { return strings.TrimSpace(v.command() + " " + v.Table.Amount()) }

func (v planView) command() string {
	orders := v.Table.Count(v.Table.Affected)
	switch action := v.Table.Plan.Action; action {
	case bulk.Compensate:
		if v.Table.Affected == 0 {
			return "Release the hold"
		}
		return "Release the hold and undo " + orders
	case bulk.Redo:
		return "Undo and redo " + orders
	case bulk.Resolve:
		if v.IsSheet {
			return "Record answers for " + orders
		}
		return v.Table.Plan.Summary + " for " + orders
	default:
		return wording.Capitalize(string(action)) + " " + orders
	}
}

// warnings has the actions that are hard to take back.
var warnings = map[bulk.Action]string{
	bulk.Cancel:     "Canceling cannot be reversed.",
	bulk.Compensate: "Undoing cannot be reversed.",
	bulk.Redo:       "The earlier calls are undone first, which cannot be reversed.",
	bulk.Resolve:    "Ebb records your answer without checking it.",
}

// Warning returns what makes the plan hard to take back, or "".
func (v planView) Warning() string {
	if v.Skips() {
		return "Ebb will not send these steps. If you skip a refund, the customer stays charged."
	}
	return warnings[v.Table.Plan.Action]
}

// Skips reports whether the plan ends steps without sending them.
func (v planView) Skips() bool {
	return v.Form != nil && (v.Form.Resolution == explain.Skip || v.Form.Resolution == explain.StopUndo)
}

func (c *Console) newOperation(r *http.Request) (v planView, err error) {
	form := &selectionForm{Kept: r.URL.Query(), Entered: r.URL.Query()}
	if err := readQuery(r, &form.selectionInput); err != nil {
		return v, err
	}
	form.Filter = form.Normalize()
	for _, name := range selectionFields {
		form.Kept.Del(name)
	}
	form.Sources, form.Destinations, err = c.filterChoices(r)
	if err != nil {
		return v, err
	}
	form.scope, err = c.readScope(r.Context(), form.Source)
	if err != nil {
		return v, err
	}
	v = planView{Form: form, Chips: chipsOf(r.URL, "action"), Destination: form.Destination, Submit: "/api/operations", Back: "/operations"}
	if form.Source != "" {
		v.Back = listPath(form.Source, "")
	}
	// A link or a button names only the action, and leaves the resolution to the form.
	if form.Action == "" || form.Action == bulk.Resolve && !r.URL.Query().Has("resolution") {
		return v, nil
	}
	table, err := c.previewTable(r, form.selectionInput)
	v.Table = &table
	return v, err
}

// previewTable saves the plan for a selection and returns its table.
func (c *Console) previewTable(r *http.Request, in selectionInput) (planTable, error) {
	s, err := in.selection()
	if err != nil {
		return planTable{}, err
	}
	plan, err := bulk.Preview(r.Context(), c.configFor(r), s, in.Rate, c.Backfill)
	if err != nil {
		return planTable{}, err
	}
	leftOut, err := c.leftOut(r, s, plan)
	if err != nil {
		return planTable{}, err
	}
	return c.newPlanTable(r.Context(), plan, leftOut...)
}

// maxCompared is the size of the largest plan that is compared with the list of matching orders.
const maxCompared = 1000

// leftOut returns the orders that a user would expect in a plan, but that it does not mention: those selected
// by ID, and for a cancel those that match. It may stop once it has more than a table lists.
func (c *Console) leftOut(r *http.Request, s bulk.Selection, plan bulk.Plan) ([]inspect.Summary, error) {
	expected := inspect.ListFilter{Limit: len(plan.Aggregates) + maxPlanRows + 1}
	switch {
	case len(plan.Aggregates) > maxCompared:
		return nil, nil
	case s.IDs != nil:
		expected.Filter = inspect.Filter{Source: s.Source, IDs: s.IDs}
	case s.ID != "":
		expected.Key = plan.Aggregate()
	case s.Action == bulk.Cancel:
		expected.Filter = s.Filter
	default: // the action applies to steps, and most orders that match have none to act on
		return nil, nil
	}
	orders, err := inspect.List(r.Context(), c.configFor(r), expected)
	if err != nil {
		return nil, err
	}
	planned := map[sagastore.Key]bool{}
	for _, order := range plan.Aggregates {
		planned[order.Key()] = true
	}
	return slices.DeleteFunc(orders, func(o inspect.Summary) bool { return planned[o.Key()] }), nil
}

// holdPage previews the release of a destination's compensation hold.
func (c *Console) holdPage(r *http.Request) (planView, error) {
	plan, err := c.planHold(r)
	if err != nil {
		return planView{}, err
	}
	table, err := c.newPlanTable(r.Context(), plan)
	name := r.PathValue("name")
	return planView{
		Chips: []chip{{Label: "Rejected by", Value: name}}, Table: &table, Destination: name,
		Submit: "/api" + r.URL.EscapedPath(), Back: destinationPath(name),
	}, err
}

// planInput confirms a previewed plan.
type planInput struct {
	reasonInput
	Plan string `json:"plan"`
}
