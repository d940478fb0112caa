package console

import (
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/producer/order"
	"github.com/ebbline/ebb/saga/sagastore"
)

// searchView lists the orders that match a value.
type searchView struct {
	inspect.Explanation
	Value string
}

// Page returns the path of a match's page.
func (searchView) Page(m inspect.Match) string { return "/orders/" + url.PathEscape(m.Order) }

// find redirects to the order or customer that a value unambiguously identifies. Otherwise it lists
// the matches, so that an operator does not act on the wrong order.
func (c *Console) find(w http.ResponseWriter, r *http.Request) (err error) {
	v := searchView{Value: strings.TrimSpace(r.URL.Query().Get("id"))}
	v.Explanation, err = inspect.Why(r.Context(), c.StatusConfig, v.Value)
	switch {
	case errors.Is(err, sagastore.ErrNoSaga):
		return c.render(w, r, http.StatusNotFound, "message", layoutData{View: problem{Title: "No results for " + v.Value, Detail: err.Error()}})
	case err != nil:
		return err
	case len(v.Matches) == 0:
		return c.render(w, r, http.StatusOK, "message", layoutData{View: problem{Title: v.Value, Detail: v.Why + ". Next: " + v.Next}})
	case v.Only(inspect.MatchID) && !v.Ambiguous():
		http.Redirect(w, r, v.Page(v.Matches[0]), http.StatusSeeOther)
	case v.Only(inspect.MatchCustomer):
		http.Redirect(w, r, listPath(order.Filter{CustomerID: v.Value}, 0), http.StatusSeeOther)
	default:
		return c.render(w, r, http.StatusOK, "search", layoutData{View: v})
	}
	return nil
}
