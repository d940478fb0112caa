package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/ops/resolve"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// actionForm is an action offered on an aggregate's page.
type actionForm struct {
	inspect.AvailableAction
	Path  string // form action URL
	First bool   // most likely fix, shown with its form expanded
}

// Manual reports whether the form asks for a reference to the manual work.
func (m actionForm) Manual() bool { return m.Action == inspect.Manual }

// Response reports whether the form asks for the destination's response, which is needed to build
// the undo request.
func (m actionForm) Response() bool {
	return m.Direction == saga.Do.String() && (m.Action == inspect.Manual || m.Action == inspect.Happened)
}

// actionForms returns the actions currently available for an aggregate and its sagas, with the most
// helpful first and cancel last.
func (c *Console) actionForms(
	ctx context.Context, a aggregateView, sagas []sagastore.SagaView, cancelable bool,
) (out []actionForm, err error) {
	for i, v := range sagas {
		if i > 0 && v.Waits == "" && len(v.RemainingEffects) == 0 { // the first saga can be compensated even after it finishes
			continue
		}
		id, err := saga.ParseID(v.ID)
		if err != nil {
			return nil, err
		}
		actions, err := inspect.AvailableActions(ctx, c.StatusConfig, id)
		if err != nil && !errors.Is(err, sagastore.ErrNoSaga) {
			return nil, err
		}
		// A saga that needs attention may have a rejection, which only Compensate reports as such.
		cancelSuffices := cancelable && v.Attention == ""
		for j, m := range actions {
			if m.Action == inspect.Cancel || m.Action == inspect.Compensate && cancelSuffices {
				continue
			}
			first := j == 0 && v.Attention != "" && (m.Action == inspect.Retry || m.Action == inspect.Keep)
			out = append(out, actionForm{AvailableAction: m, Path: "/api/actions/preview", First: first})
		}
	}
	if cancelable {
		out = append(out, actionForm{
			AvailableAction: inspect.AvailableAction{Action: inspect.Cancel, Title: "Cancel " + a.Type + "…"},
			Path:            aggregatePath(a.Type, a.ID) + "/cancel",
		})
	}
	return out, nil
}

// availableActions returns the actions currently allowed for a saga.
func (c *Console) availableActions(r *http.Request) ([]inspect.AvailableAction, error) {
	id, err := saga.ParseID(r.PathValue("sagaId"))
	if err != nil {
		return nil, &inputError{err}
	}
	return inspect.AvailableActions(r.Context(), c.StatusConfig, id)
}

// decisionInput is a saga action with the details supplied by the operator.
type decisionInput struct {
	resolve.Request
	Saga string `json:"sagaId"`
}

func (in decisionInput) decision() (bulk.Decision, error) {
	id, err := saga.ParseID(in.Saga)
	if err != nil {
		return bulk.Decision{}, &inputError{err}
	}
	// Browsers convert line breaks, which must not make the confirmation differ from the preview.
	in.Response = strings.ReplaceAll(in.Response, "\r\n", "\n")
	return bulk.Decision{Saga: id, Request: in.Request}, nil
}

// confirmView is the preview of an action on one aggregate, with the form that confirms it.
type confirmView struct {
	sagastore.Key
	Plan   bulk.Plan
	Table  planTable
	Title  string
	Submit string     // path that executes the plan
	Fields url.Values // submitted along with the plan
}

// previewAction previews an operator action on a saga. It takes a POST request, because a
// destination's response does not belong in a URL.
func (c *Console) previewAction(w http.ResponseWriter, r *http.Request) error {
	var in decisionInput
	isForm, err := readInput(r, &in)
	if err != nil {
		return &inputError{err}
	}
	d, err := in.decision()
	if err != nil {
		return err
	}
	plan, err := d.Preview(r.Context(), c.StatusConfig)
	if errors.Is(err, resolve.ErrUnconfirmed) {
		return &inputError{fmt.Errorf("%w; provide the response, or confirm that there is none (withoutResponse)", err)}
	}
	if err != nil {
		return err
	}
	if !isForm {
		return writeJSON(w, http.StatusOK, "application/json", plan)
	}
	v := confirmView{Key: plan.Aggregate(), Plan: plan, Title: plan.Summary, Submit: "/api/actions", Fields: r.PostForm}
	v.Table, err = c.newPlanTable(r.Context(), plan)
	if err != nil {
		return err
	}
	return c.render(w, r, http.StatusOK, "confirm", layoutData{View: v})
}

// actionInput confirms a previewed saga action.
type actionInput struct {
	planInput
	decisionInput
}

// performAction applies a previewed operator action to a saga.
func (c *Console) performAction(r *http.Request, in actionInput, by sagastore.Action) (actionResult, error) {
	d, err := in.decision()
	if err != nil {
		return actionResult{}, err
	}
	v, err := c.Store.SagaOf(r.Context(), d.Saga)
	if err != nil {
		return actionResult{}, err
	}
	err = d.Apply(r.Context(), c.StatusConfig, in.Plan, by)
	return actionResult{Result: in, Page: aggregatePath(v.Aggregate, v.AggregateID)}, err
}
