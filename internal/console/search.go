package console

import (
	"context"
	"errors"
	"net/http"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// searchView lists the aggregates that match a value, or explains why there are none.
type searchView struct {
	inspect.Explanation
	scope   // of the matches
	Value   string
	Results []searchResult
}

// searchResult is an aggregate with what matched in it.
type searchResult struct {
	inspect.Summary
	Location string
}

// find redirects to an aggregate if the value is its own ID and matches nothing else. Otherwise it lists
// the matches, so that an operator does not act on the wrong one.
func (c *Console) find(w http.ResponseWriter, r *http.Request) (err error) {
	v := searchView{Value: r.URL.Query().Get("id")}
	v.Explanation, err = inspect.Why(r.Context(), c.configFor(r), v.Value)
	switch {
	case errors.Is(err, sagastore.ErrNoSaga):
		return c.render(w, r, http.StatusNotFound, "search", layoutData{View: v})
	case err != nil:
		return err
	case v.Only(inspect.MatchID) && !v.Ambiguous():
		http.Redirect(w, r, aggregatePath(v.Matches[0].Aggregate, v.Matches[0].AggregateID), http.StatusSeeOther)
		return nil
	}
	v.scope, err = c.readScope(r.Context(), v.matchedTypes()...)
	if err != nil {
		return err
	}
	v.Results, err = c.searchResults(r.Context(), v.Matches)
	if err != nil {
		return err
	}
	return c.render(w, r, http.StatusOK, "search", layoutData{View: v})
}

// searchResults describes the matching aggregates, in the order of the matches.
func (c *Console) searchResults(ctx context.Context, matches []inspect.Match) ([]searchResult, error) {
	keys := make([]sagastore.Key, len(matches))
	for i, m := range matches {
		keys[i] = m.Key()
	}
	summaries, err := c.explainedSummaries(ctx, keys)
	if err != nil {
		return nil, err
	}
	var results []searchResult
	for _, m := range matches {
		if order, found := summaries[m.Key()]; found { // retention may have deleted it
			results = append(results, searchResult{Summary: order, Location: m.Location()})
		}
	}
	return results, nil
}

// matchedTypes returns the aggregate type of each match.
func (v searchView) matchedTypes() (types []string) {
	for _, m := range v.Matches {
		types = append(types, m.Aggregate)
	}
	return types
}

// MayBeMistaken reports whether the best match is an event ID, which may look like an aggregate's.
func (v searchView) MayBeMistaken() bool { return v.Matches[0].Kind == inspect.MatchEventID }

// CustomerPath returns the list of the customer's aggregates, or "" unless the value is only one customer.
func (v searchView) CustomerPath() string {
	switch {
	case v.Customer == "":
		return ""
	case v.MixesSources():
		return listPath("", v.Customer)
	}
	return listPath(v.Matches[0].Aggregate, v.Customer)
}
