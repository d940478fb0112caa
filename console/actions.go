package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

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
		if i > 0 && v.Waits == "" { // the first saga can be compensated even after it finishes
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
		decision := slices.ContainsFunc(actions, func(m inspect.AvailableAction) bool { return m.Action == inspect.Keep })
		for j, m := range actions {
			if m.Action == inspect.Cancel || m.Action == inspect.Compensate && cancelable && !decision {
				continue
			}
			first := j == 0 && v.Attention != "" && (m.Action == inspect.Retry || m.Action == inspect.Keep)
			out = append(out, actionForm{AvailableAction: m, Path: "/api/actions", First: first})
		}
	}
	for _, command := range a.Commands {
		out = append(out, actionForm{
			AvailableAction: inspect.AvailableAction{Title: command.Title, Description: command.Description}, Path: command.Path,
		})
	}
	if cancelable {
		out = append(out, actionForm{
			AvailableAction: inspect.AvailableAction{Action: inspect.Cancel, Title: "Cancel " + a.Type + "…"},
			Path:            AggregatePath(a.Type, a.ID) + "/cancel",
		})
	}
	return out, nil
}

// availableActions returns the actions currently allowed for a saga.
func (c *Console) availableActions(r *http.Request) ([]inspect.AvailableAction, error) {
	id, err := saga.ParseID(r.PathValue("saga"))
	if err != nil {
		return nil, &inputError{err}
	}
	return inspect.AvailableActions(r.Context(), c.StatusConfig, id)
}

// actionInput is a saga action with the details supplied by the operator.
type actionInput struct {
	reasonInput
	resolve.Request
	Saga string `json:"saga"`
}

// performAction applies an operator action to a saga.
func (c *Console) performAction(r *http.Request, in actionInput, by sagastore.Action) (d actionResult, err error) {
	ctx := r.Context()
	id, err := saga.ParseID(in.Saga)
	if err != nil {
		return d, &inputError{err}
	}
	v, err := c.Store.SagaOf(ctx, id)
	if err != nil {
		return d, err
	}
	d = actionResult{Result: in, Page: AggregatePath(v.Aggregate, v.AggregateID)}
	if in.Action == inspect.Retry {
		return d, c.retry(ctx, v, in.Request, by)
	}
	err = resolve.Apply(ctx, c.Store, id, in.Request, by)
	if errors.Is(err, resolve.ErrUnconfirmed) {
		err = &inputError{fmt.Errorf("%w; provide the response, or confirm that there is none (withoutResponse)", err)}
	}
	return d, err
}

// retry retries the parked steps of one saga, like `ebb retry SAGA --yes`.
func (c *Console) retry(ctx context.Context, v sagastore.SagaView, in resolve.Request, by sagastore.Action) error {
	if err := in.Validate(); err != nil {
		return err
	}
	for _, t := range v.Steps {
		selected := t.State == saga.Parked.String() && (in.Destination == "" || t.Destination == in.Destination)
		if selected && in.Direction != "" && t.Direction != in.Direction {
			return fmt.Errorf("%w: the parked step is %s %s", bulk.ErrBlocked, t.Destination, t.Direction)
		}
	}
	plan, err := bulk.Preview(ctx, c.StatusConfig, bulk.Selection{Action: bulk.Retry, ID: v.ID, Destination: in.Destination}, 0, nil)
	if err != nil || plan.ID == "" {
		return cmp.Or(err, plan.Blocked(), bulk.ErrEmptyPlan)
	}
	_, err = bulk.Start(ctx, c.Pool, plan.ID, by)
	return err
}
