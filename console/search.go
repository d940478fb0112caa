package console

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/sagastore"
)

// searchView lists the aggregates that match a value.
type searchView struct {
	inspect.Explanation
	Value string
}

// find redirects to the aggregate or customer that a value unambiguously identifies. Otherwise it
// lists the matches, so that an operator does not act on the wrong one.
func (c *Console) find(w http.ResponseWriter, r *http.Request) (err error) {
	v := searchView{Value: strings.TrimSpace(r.URL.Query().Get("id"))}
	v.Explanation, err = inspect.Why(r.Context(), c.configFor(r), v.Value)
	switch {
	case errors.Is(err, sagastore.ErrNoSaga):
		return c.render(w, r, http.StatusNotFound, "message", layoutData{View: problem{Title: "No results for " + v.Value, Detail: err.Error()}})
	case err != nil:
		return err
	case len(v.Matches) == 0 && v.Next == "":
		return c.render(w, r, http.StatusOK, "message", layoutData{View: problem{Title: v.Value, Detail: v.Why + "."}})
	case len(v.Matches) == 0:
		return c.render(w, r, http.StatusOK, "message", layoutData{View: problem{Title: v.Value, Detail: v.Why + ". Next: " + v.Next}})
	case v.Only(inspect.MatchID) && !v.Ambiguous():
		http.Redirect(w, r, aggregatePath(v.Matches[0].Aggregate, v.Matches[0].AggregateID), http.StatusSeeOther)
	case v.Only(inspect.MatchCustomer):
		http.Redirect(w, r, listPath("", v.Value), http.StatusSeeOther)
	default:
		return c.render(w, r, http.StatusOK, "search", layoutData{View: v})
	}
	return nil
}

// types returns the aggregate types of the matches.
func (v searchView) types() (out []string) {
	for _, m := range v.Matches {
		if !slices.Contains(out, m.Aggregate) {
			out = append(out, m.Aggregate)
		}
	}
	return out
}

// Count returns the number of matches with their noun, such as "2 bookings".
func (v searchView) Count() string { return inspect.Count(len(v.Matches), v.types()) }
