package orderpages

import (
	"errors"
	"net/http"
	"net/url"
	"strconv"

	"github.com/ebbline/ebb/producer/sample/order"
)

// pageSize is the number of orders per page.
const pageSize = 25

// listView is one page of orders, latest first.
type listView struct {
	Filters  []filterLink
	Customer string // empty for all customers
	Narrowed bool   // a filter or cursor applies
	Orders   []order.Order
	Older    string // next page path; empty on the last page
	Latest   string // first page path; empty on the first page
}

type filterLink struct {
	Text    string
	Path    string
	Current bool
}

func (s *site) listOrders(w http.ResponseWriter, r *http.Request) error {
	f, err := readFilter(r)
	if err != nil {
		return err
	}
	orders, next, err := s.Store.List(r.Context(), f)
	if err != nil {
		return err
	}
	v := listView{Filters: filters(f), Customer: f.CustomerID, Narrowed: listPath(f, f.Before) != Path, Orders: orders}
	if next > 0 {
		v.Older = listPath(f, next)
	}
	if f.Before > 0 {
		v.Latest = listPath(f, 0)
	}
	return s.render(w, r, http.StatusOK, "orders", v)
}

func readFilter(r *http.Request) (order.Filter, error) {
	query, err := readFields(r, "status", "attention", "customer", "before")
	if err != nil {
		return order.Filter{}, err
	}
	f := order.Filter{Limit: pageSize, CustomerID: query.Get("customer")}
	if query.Has("attention") {
		f.Attention, err = strconv.ParseBool(query.Get("attention"))
		if err != nil {
			return f, badRequest(errors.New(`"attention" must be true or false`))
		}
	}
	if query.Has("status") {
		f.Status, err = order.ParseStatus(query.Get("status"))
		if err != nil {
			return f, badRequest(err)
		}
	}
	if query.Has("before") {
		before, err := strconv.ParseUint(query.Get("before"), 10, 63)
		if err != nil {
			return f, badRequest(errors.New(`"before" must be an order ID`))
		}
		f.Before = int64(before)
	}
	return f, nil
}

// filters returns the links above the list, with the current one marked.
func filters(f order.Filter) []filterLink {
	links := []filterLink{
		{Text: "All", Path: Path, Current: f.Status == "" && !f.Attention && f.CustomerID == ""},
		{Text: "Needs action", Path: listPath(order.Filter{Attention: true}, 0), Current: f.Attention},
	}
	for _, s := range order.Statuses() {
		links = append(links, filterLink{Text: looks[s].Title, Path: listPath(order.Filter{Status: s}, 0), Current: f.Status == s})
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
		return Path
	}
	return Path + "?" + q.Encode()
}
