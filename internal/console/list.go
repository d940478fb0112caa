package console

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// pageSize is the number of rows per page.
const pageSize = 25

// listFilter is the query string of the list.
type listFilter struct {
	inspect.Filter
	// Entered is the query that the filter was read from, if any. It has the times as the user entered them.
	Entered url.Values `json:"-"`
	// After is the cursor of the last aggregate on the previous page.
	After string `json:"after,omitempty"`
}

func (f listFilter) path() string { return withQuery("/aggregates", f.Values()) }

// Values returns the parameters that are set. A time that was entered as "2h" stays relative.
func (f listFilter) Values() url.Values {
	values, _ := formEncoder.Encode(f) // strings, booleans and times always encode
	for name := range values {
		if inspect.TermNamed(name).IsTime() && f.Entered.Has(name) {
			values.Set(name, f.Entered.Get(name))
		}
	}
	return values
}

// operationPath returns the preview of an action on everything that the filter selects.
func (f listFilter) operationPath(action bulk.Action) string {
	values := f.Values()
	values.Set("action", string(action))
	return withQuery("/operations/new", values)
}

// withQuery returns a path with its query string, if there is one.
func withQuery(path string, values url.Values) string {
	return strings.TrimSuffix(path+"?"+values.Encode(), "?")
}

// listPath returns the list of a source's or a customer's aggregates.
func listPath(source, customer string) string {
	return listFilter{Filter: inspect.Filter{Source: source, Customer: customer}}.path()
}

// affectedPath returns the list of the aggregates that a problem's filter selects, or "" if the filter is zero.
func affectedPath(filter inspect.Filter) string {
	if filter == (inspect.Filter{}) {
		return ""
	}
	return listFilter{Filter: filter}.path()
}

// aggregates returns the matching aggregates with their headlines.
func (c *Console) aggregates(r *http.Request, f inspect.ListFilter) ([]inspect.Summary, error) {
	list, err := inspect.List(r.Context(), c.configFor(r), f)
	if err != nil {
		return nil, err
	}
	err = inspect.ExplainList(r.Context(), c.StatusConfig, list)
	return list, err
}

// explainedSummaries returns those of the aggregates that have a saga, with their headlines.
func (c *Console) explainedSummaries(ctx context.Context, keys []sagastore.Key) (map[sagastore.Key]inspect.Summary, error) {
	orders, err := inspect.Summaries(ctx, c.StatusConfig, keys)
	if err != nil {
		return nil, err
	}
	if err := inspect.ExplainList(ctx, c.StatusConfig, orders); err != nil {
		return nil, err
	}
	return summariesByKey(orders), nil
}

func summariesByKey(orders []inspect.Summary) map[sagastore.Key]inspect.Summary {
	summaries := map[sagastore.Key]inspect.Summary{}
	for _, order := range orders {
		summaries[order.Key()] = order
	}
	return summaries
}

// filterChoices returns the sorted names of the sources and destinations.
func (c *Console) filterChoices(r *http.Request) (sources, destinations []string, err error) {
	versions, err := c.Store.Definitions.Versions(r.Context())
	if err != nil {
		return nil, nil, err
	}
	sources, err = inspect.AggregateTypes(r.Context(), c.Store.Definitions)
	return sources, slices.Sorted(maps.Keys(sagastore.Latest(versions))), err
}
