// Package orderpages adds the sample order service to the console: a list of orders, a form that
// creates one, and an order's details and commands.
package orderpages

import (
	"context"
	"embed"
	"errors"
	"io/fs"
	"net/http"
	"strconv"

	"github.com/ebbline/ebb/console"
	"github.com/ebbline/ebb/console/signin"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/producer/order"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
)

//go:embed templates
var templates embed.FS

// Orders is the order store. Its methods return the errors defined in package order.
type Orders interface {
	Create(ctx context.Context, n order.New, r order.Request) (order.Result, error)
	UpdateStatus(ctx context.Context, id int64, to order.Status, r order.Request) (order.Result, error)
	Cancel(ctx context.Context, id int64, reason string, r order.Request) (order.Result, error)
	Get(ctx context.Context, id int64) (order.Order, error)
	List(ctx context.Context, f order.Filter) (orders []order.Order, nextBefore int64, err error)
}

// Service implements console.Sample. All fields are required.
type Service struct {
	Orders Orders
	Ebb    inspect.StatusConfig
	// CurrencyScale returns the number of fraction digits of an ISO 4217 code, and false for an
	// unknown code.
	CurrencyScale func(code string) (int, bool)
}

// Pages implements console.Sample.
func (s Service) Pages() ([]console.Page, fs.FS) {
	pages := []console.Page{
		{Method: "GET", Path: "/orders", Role: signin.Viewer, Live: true, Serve: s.list},
		{Method: "GET", Path: "/orders/new", Role: signin.Operator, Serve: newOrderForm},
		{Method: "POST", Path: "/orders", Role: signin.Operator, Serve: s.create},
		{Method: "GET", Path: "/orders/{id}", Role: signin.Viewer, Serve: s.show},
		{Method: "POST", Path: "/orders/{id}/{action}", Role: signin.Operator, Serve: s.change},
	}
	for i, p := range pages {
		pages[i].Serve = func(r *http.Request) (console.Response, error) {
			out, err := p.Serve(r)
			return out, withStatus(err)
		}
	}
	return pages, templates
}

// Tab implements console.Sample.
func (Service) Tab() (text, path string) { return "Orders", "/orders" }

func pageOf(id string) console.Response {
	return console.Response{Redirect: console.AggregatePath(schemas.AggregateOrder, id)}
}

func (s Service) show(r *http.Request) (console.Response, error) {
	o, err := s.get(r.Context(), r.PathValue("id"))
	return pageOf(o.Number()), err
}

func (s Service) get(ctx context.Context, text string) (order.Order, error) {
	id, err := strconv.ParseInt(text, 10, 64)
	if err != nil || strconv.FormatInt(id, 10) != text {
		return order.Order{}, &order.NotFoundError{}
	}
	return s.Orders.Get(ctx, id)
}

// Details implements console.Sample.
func (s Service) Details(ctx context.Context, id string) (*console.Details, error) {
	o, err := s.get(ctx, id)
	if _, missing := errors.AsType[*order.NotFoundError](err); missing {
		return nil, nil
	}
	if err != nil {
		return nil, withStatus(err)
	}
	d := &console.Details{Status: string(o.Status), Created: o.CreatedAt, Updated: o.UpdatedAt, Facts: []console.Fact{
		{Name: "Customer", Value: o.CustomerID, Link: listPath(order.Filter{CustomerID: o.CustomerID}, 0)},
		{Name: "Amount", Value: o.Amount.String() + " " + o.Currency},
		{Name: "Shipping", Value: string(o.ShippingType)},
	}}
	for _, c := range []struct{ action, title string }{{"ship", "Mark as shipped"}, {"deliver", "Mark as delivered"}} {
		if _, changed, err := o.Command(commands[c.action]); changed && err == nil {
			d.Commands = append(d.Commands, console.Command{
				Title: c.title, Description: "Updates the order and notifies subscribed destinations.", Path: "/orders/" + id + "/" + c.action,
			})
		}
	}
	return d, nil
}

// commands maps path elements to order status transitions.
var commands = map[string]order.Trigger{"ship": order.Ship, "deliver": order.Deliver, "cancel": order.Cancel}

// change ships, delivers or cancels an order. Programmatic clients use the order API instead.
func (s Service) change(r *http.Request) (console.Response, error) {
	by, err := console.ReadAction(r)
	if err == nil {
		err = s.apply(r.Context(), r.PathValue("id"), r.PathValue("action"), by)
	}
	return pageOf(r.PathValue("id")), err
}

// Cancel implements console.Sample.
func (s Service) Cancel(ctx context.Context, id string, by sagastore.Action) error {
	return withStatus(s.apply(ctx, id, "cancel", by))
}

func (s Service) apply(ctx context.Context, id, action string, by sagastore.Action) error {
	command, known := commands[action]
	if !known {
		return &console.StatusError{Status: http.StatusNotFound, Err: errors.New("page not found")}
	}
	o, err := s.get(ctx, id)
	if err != nil {
		return err
	}
	after, changed, err := o.Command(command)
	if err != nil || !changed {
		return err
	}
	if err := s.Ebb.Store.RecordAction(ctx, action, schemas.AggregateOrder+" "+id, by); err != nil {
		return err
	}
	if command == order.Cancel {
		_, err = s.Orders.Cancel(ctx, o.ID, by.Reason, order.Request{By: by.Who})
	} else {
		_, err = s.Orders.UpdateStatus(ctx, o.ID, after.Status, order.Request{})
	}
	return err
}

// withStatus adds the HTTP status to an error of package order.
func withStatus(err error) error {
	var (
		invalid  *order.InvalidError
		missing  *order.NotFoundError
		rejected *order.TransitionError
		down     *order.UnavailableError
	)
	switch {
	case errors.As(err, &invalid):
		return &console.StatusError{Status: http.StatusBadRequest, Err: err}
	case errors.As(err, &missing):
		return &console.StatusError{Status: http.StatusNotFound, Err: err}
	case errors.As(err, &rejected):
		return &console.StatusError{Status: http.StatusConflict, Err: err}
	case errors.As(err, &down):
		return &console.StatusError{Status: http.StatusServiceUnavailable, InDoubt: down.InDoubt, Err: err}
	}
	return err
}
