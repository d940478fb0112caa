package console

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// confirmView is the preview of an action on one aggregate, with the form that confirms it.
type confirmView struct {
	sagastore.Key
	Action explain.AvailableAction
	Table  planTable
	Submit string     // path that executes the plan
	Fields url.Values // submitted along with the plan
}

// Title returns the page's heading, such as "Retry refund for booking 7".
func (v confirmView) Title() string {
	if v.Action.Action == explain.Cancel {
		return v.Action.Title + " " + v.ID
	}
	return v.Action.Title + " for " + v.Table.Noun() + " " + v.ID
}

// Button returns the label of the button that executes the plan. It names the amount that moves if that is
// known, and otherwise the aggregate's value.
func (v confirmView) Button() string {
	transfer := v.Table.Transfer.Noun
	titleNamesTransfer := transfer != "" && v.Action.Resends == transfer
	switch {
	case len(v.Table.Totals) == 0:
		return v.Action.Title
	case titleNamesTransfer && v.Table.Totals[0].Currency != "": // as in "Retry refund of 612.50 EUR"
		return v.Action.Title + " of " + inspect.DescribeTotals(v.Table.Totals)
	case transfer != "", v.Action.Action == explain.Cancel:
		return v.Action.Title + " " + v.Table.Amount()
	}
	return v.Action.Title + " (" + v.Table.Noun() + " " + v.Table.Amount() + ")"
}

// Irreversible reports whether the action undoes the aggregate's steps, or gives one up.
func (v confirmView) Irreversible() bool {
	return slices.Contains([]explain.Action{explain.Cancel, explain.Compensate, explain.Skip, explain.StopUndo}, v.Action.Action)
}

// newConfirmView returns the page that confirms the plan of a decision.
func (c *Console) newConfirmView(ctx context.Context, d bulk.Decision, plan bulk.Plan) (v confirmView, err error) {
	v = confirmView{Key: plan.Aggregate(), Submit: "/api/actions"}
	v.Action, err = c.describeDecision(ctx, d)
	if err != nil {
		return v, err
	}
	v.Table, err = c.newPlanTable(ctx, plan)
	return v, err
}

// describeDecision returns the available action that a decision stands for.
func (c *Console) describeDecision(ctx context.Context, d bulk.Decision) (explain.AvailableAction, error) {
	actions, err := inspect.AvailableActions(ctx, c.StatusConfig, d.Saga)
	if err != nil {
		return explain.AvailableAction{}, err
	}
	for _, a := range actions {
		if a.Action == d.Action && a.Destination == d.Destination && a.Direction == d.Direction {
			return a, nil
		}
	}
	// The page offers no such form, or the saga has changed since the preview.
	return explain.AvailableAction{Action: d.Action, Title: "Apply this decision"}, nil
}

// cancelPreview previews the cancel of an aggregate.
func (c *Console) cancelPreview(r *http.Request) (v confirmView, err error) {
	ctx := r.Context()
	v.Key = keyOf(r)
	if _, err := c.summary(ctx, v.Key); err != nil {
		return v, err
	}
	rejection, err := inspect.CancelRejection(ctx, c.StatusConfig, v.Key)
	if err != nil {
		return v, err
	}
	if rejection != "" {
		return v, fmt.Errorf("%w: %s", sagastore.ErrCancelRejected, rejection)
	}
	plan, err := bulk.Preview(ctx, c.StatusConfig, bulk.Selection{Action: bulk.Cancel, Filter: inspect.Filter{ID: v.Key.String()}}, 0, nil)
	if err != nil {
		return v, err
	}
	if err := plan.Require(); err != nil {
		return v, err
	}
	v.Action = explain.CancelAction(v.Key)
	if plan.AsksForDecision {
		v.Action.Description = "Ebb undoes nothing yet. You then choose whether to keep or undo the completed steps."
	}
	v.Submit = "/api" + aggregatePath(v.Type, v.ID) + "/cancel"
	v.Table, err = c.newPlanTable(ctx, plan)
	return v, err
}

// cancel executes the previewed cancel of an aggregate.
func (c *Console) cancel(r *http.Request, in planInput, by sagastore.Action) (actionResult, error) {
	k := keyOf(r)
	err := bulk.CancelAggregate(r.Context(), c.StatusConfig, k, in.Plan, by)
	return actionResult{Result: map[string]string{"source": k.Type, "aggregateId": k.ID}, Page: aggregatePath(k.Type, k.ID)}, err
}
