package orderpages

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/ebbline/ebb/console"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/producer/order"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// pageSize is the number of orders per page.
const pageSize = 25

// listView is one page of orders, latest first.
type listView struct {
	Filters []filterLink
	// Customer is the customer filter, or empty for all customers. Explanation describes that
	// customer's most urgent order.
	Customer    string
	Explanation inspect.Explanation
	Orders      []order.Order
	Older       string // next page path; empty on the last page
	Latest      string // first page path; empty on the first page
}

type filterLink struct {
	Text    string
	Path    string
	Current bool
}

func (s Service) list(r *http.Request) (console.Response, error) {
	v, err := s.orders(r)
	return console.Response{Template: "orders", View: v}, err
}

func invalid(err error) error { return &console.StatusError{Status: http.StatusBadRequest, Err: err} }

func (s Service) orders(r *http.Request) (v listView, err error) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return v, invalid(err)
	}
	f, err := filterOf(query)
	if err != nil {
		return v, err
	}
	orders, next, err := s.Orders.List(r.Context(), f)
	if err != nil {
		return v, err
	}
	v = listView{Filters: filters(f), Customer: f.CustomerID, Orders: orders}
	if f.CustomerID != "" && len(orders) > 0 {
		urgent := sagastore.Key{Type: schemas.AggregateOrder, ID: mostUrgent(orders).Number()}
		if v.Explanation, err = inspect.WhyOrder(r.Context(), s.Ebb, urgent.String()); err != nil {
			return v, err
		}
	}
	if next > 0 {
		v.Older = listPath(f, next)
	}
	if f.Before > 0 {
		v.Latest = listPath(f, 0)
	}
	return v, nil
}

// mostUrgent returns the order a customer is most likely asking about. It prefers one that needs
// attention, then one in progress, then the latest.
func mostUrgent(orders []order.Order) order.Order {
	for _, is := range []func(order.Order) bool{
		func(o order.Order) bool { return o.Attention != "" },
		func(o order.Order) bool { return o.Status == order.StatusPending || o.Status == order.StatusCanceling },
	} {
		if i := slices.IndexFunc(orders, is); i >= 0 {
			return orders[i]
		}
	}
	return orders[0]
}

func filterOf(query url.Values) (f order.Filter, err error) {
	f.Limit = pageSize
	f.Attention = query.Get("attention") == "true"
	f.CustomerID = query.Get("customer")
	if s := query.Get("status"); s != "" {
		if f.Status, err = order.ParseStatus(s); err != nil {
			return f, invalid(err)
		}
	}
	if before := query.Get("before"); before != "" {
		if f.Before, err = strconv.ParseInt(before, 10, 64); err != nil || f.Before < 1 {
			return f, invalid(errors.New(`"before" must be an order ID`))
		}
	}
	return f, nil
}

// filters returns the links above the list, with the current one marked.
func filters(f order.Filter) []filterLink {
	links := []filterLink{
		{Text: "All", Path: "/orders", Current: f.Status == "" && !f.Attention && f.CustomerID == ""},
		{Text: "Needs attention", Path: "/orders?attention=true", Current: f.Attention},
	}
	for _, s := range order.Statuses() {
		links = append(links, filterLink{Text: string(s), Path: "/orders?status=" + string(s), Current: f.Status == s})
	}
	return links
}

// listPath returns the order list path for the given filter and cursor.
func listPath(f order.Filter, before int64) string {
	q := url.Values{}
	if f.Status != "" {
		q.Set("status", string(f.Status))
	}
	if f.Attention {
		q.Set("attention", "true")
	}
	if f.CustomerID != "" {
		q.Set("customer", f.CustomerID)
	}
	if before > 0 {
		q.Set("before", strconv.FormatInt(before, 10))
	}
	if len(q) == 0 {
		return "/orders"
	}
	return "/orders?" + q.Encode()
}
