package console

import (
	"errors"
	"net/http"
	"strconv"

	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/producer/order"
	"github.com/ebbline/ebb/saga/sagastore"
)

// maxSagas limits the sagas shown on the order page, because an order can have any number of them.
const maxSagas = 50

// orderView is an order, or another aggregate, with its sagas.
type orderView struct {
	ID             string
	Order          *order.Order // nil if the order service does not know this ID
	Explanation    inspect.Explanation
	NeedsAttention bool // requires operator action
	ActionForms    []actionForm
	Sagas          []sagaView
	Actions        []inspect.OperatorAction
}

func (c *Console) order(r *http.Request) (v orderView, err error) {
	v.ID = r.PathValue("id")
	o, err := c.orderOf(r)
	var missing *order.NotFoundError
	switch {
	case err == nil:
		v.Order = &o
	case !errors.As(err, &missing):
		return v, err
	}
	ctx := r.Context()
	ref := v.ID
	if v.Order != nil {
		ref = "order/" + ref
	}
	sagas, err := inspect.Sagas(ctx, c.StatusConfig, ref)
	if errors.Is(err, sagastore.ErrNoSaga) && v.Order != nil { // no consumer has read its event yet
		v.Explanation, err = c.explainOrder(r, ref)
	} else if err == nil {
		if err = inspect.Explain(ctx, c.Pool, c.Store, sagas); err == nil {
			v.Explanation, err = inspect.WhySagas(ctx, c.StatusConfig, sagas)
		}
	}
	if err != nil {
		return v, err
	}
	omitExplained(sagas)
	sagas = sagas[max(0, len(sagas)-maxSagas):]
	if err := inspect.Details(ctx, c.Pool, c.Store, false, sagas); err != nil {
		return v, err
	}
	for _, s := range sagas {
		v.Sagas = append(v.Sagas, viewOf(s))
		v.NeedsAttention = v.NeedsAttention || s.Attention != ""
	}
	if v.ActionForms, err = c.actionForms(ctx, v.Order, sagas); err != nil {
		return v, err
	}
	if len(v.ActionForms) > 0 && v.ActionForms[0].First { // the form already shows the command
		v.Explanation.Next = ""
	}
	v.Actions, err = inspect.OperatorActions(ctx, c.Pool, v.Explanation.Key(), sagas)
	return v, err
}

// omitExplained clears the details of the deciding saga that the page's explanation already
// shows.
func omitExplained(sagas []sagastore.SagaView) {
	if len(sagas) == 0 {
		return
	}
	v := inspect.DecidingSaga(sagas)
	v.Reason = ""
	for i := range v.Steps {
		if t := &v.Steps[i]; t.Waits != "" && t.Waits == v.Waits {
			t.Waits, t.Reason = "", ""
		}
	}
}

// orderOf returns the order identified by the request path.
func (c *Console) orderOf(r *http.Request) (order.Order, error) {
	id, err := strconv.ParseInt(r.PathValue("id"), 10, 64)
	if err != nil || strconv.FormatInt(id, 10) != r.PathValue("id") {
		return order.Order{}, &order.NotFoundError{}
	}
	return c.Orders.Get(r.Context(), id)
}

// commands maps path elements to order status transitions.
var commands = map[string]order.Trigger{"ship": order.Ship, "deliver": order.Deliver, "cancel": order.Cancel}

// cancelView is a cancelable order with a preview of what would be undone.
type cancelView struct {
	Order order.Order
	Plan  bulk.Plan
}

func (c *Console) cancelPreview(r *http.Request) (v cancelView, err error) {
	if r.PathValue("action") != "cancel" {
		return v, errNotFound
	}
	if v.Order, err = c.orderOf(r); err != nil {
		return v, err
	}
	if _, _, err := v.Order.Command(order.Cancel); err != nil {
		return v, err
	}
	v.Plan, err = bulk.NewPlan(r.Context(), c.StatusConfig, bulk.Selection{Action: bulk.Cancel, ID: "order/" + v.Order.Number()}, 0)
	if errors.Is(err, sagastore.ErrNoSaga) { // the order is confirmed and its saga was deleted
		err = nil
	}
	return v, err
}

// changeOrder ships, delivers or cancels an order. Programmatic clients use the order API instead.
func (c *Console) changeOrder(r *http.Request, in reasonInput, by sagastore.Action) (d actionResult, err error) {
	command, known := commands[r.PathValue("action")]
	if !known {
		return d, errNotFound
	}
	o, err := c.orderOf(r)
	if err != nil {
		return d, err
	}
	after, changed, err := o.Command(command)
	d = actionResult{Result: after, Page: "/orders/" + o.Number()}
	if err != nil || !changed {
		return d, err
	}
	if err := c.Store.RecordAction(r.Context(), r.PathValue("action"), "order "+o.Number(), by); err != nil {
		return d, err
	}
	if command == order.Cancel {
		_, err = c.Orders.Cancel(r.Context(), o.ID, in.Reason, order.Request{By: by.Who})
	} else {
		_, err = c.Orders.UpdateStatus(r.Context(), o.ID, after.Status, order.Request{})
	}
	return d, err
}
