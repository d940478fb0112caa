package console

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/sagastore"
)

// pageSize is the number of rows per page.
const pageSize = 25

// filterInput is an inspect.Filter as entered by the user. Its names match the CLI's flags.
type filterInput struct {
	inspect.Filter
	// The times as entered.
	SinceText         string `json:"since,omitempty"`
	UntilText         string `json:"until,omitempty"`
	RejectedSinceText string `json:"rejectedSince,omitempty"`
	RejectedUntilText string `json:"rejectedUntil,omitempty"`
}

// parse returns the filter with its times.
func (in filterInput) parse() (f inspect.Filter, err error) {
	f = in.Filter
	f.Since, f.Until, err = parseTimeRange(in.SinceText, in.UntilText)
	if err != nil {
		return f, err
	}
	f.RejectedSince, err = parseTime("rejectedSince", in.RejectedSinceText, time.Now())
	if err != nil {
		return f, err
	}
	f.RejectedUntil, err = parseTime("rejectedUntil", in.RejectedUntilText, time.Now())
	return f, err
}

// listFilter is the query string of the list.
type listFilter struct {
	filterInput
	// After is the cursor of the last aggregate on the previous page.
	After string `json:"after,omitempty"`
}

func (f listFilter) path() string { return withQuery("/aggregates", f.values()) }

// values returns the parameters that are set.
func (f listFilter) values() url.Values {
	values, _ := formEncoder.Encode(f) // strings and booleans always encode
	return values
}

// operationPath returns the preview of an action on everything that the filter selects.
func (f listFilter) operationPath(action bulk.Action) string {
	values := f.values()
	values.Set("action", string(action))
	return withQuery("/operations/new", values)
}

// withQuery returns a path with its query string, if there is one.
func withQuery(path string, values url.Values) string {
	return strings.TrimSuffix(path+"?"+values.Encode(), "?")
}

// listPath returns the list of a source's or a customer's aggregates.
func listPath(source, customer string) string {
	var f listFilter
	f.Source = source
	f.Customer = customer
	return f.path()
}

// affectedPath returns the list of the aggregates that a problem's filter selects, or "" if the filter is zero.
func affectedPath(filter inspect.Filter) string {
	if filter == (inspect.Filter{}) {
		return ""
	}
	var f listFilter
	f.Filter = filter
	if !filter.RejectedSince.IsZero() {
		f.RejectedSinceText = wording.ISO(filter.RejectedSince)
	}
	if !filter.RejectedUntil.IsZero() {
		f.RejectedUntilText = wording.ISO(filter.RejectedUntil)
	}
	return f.path()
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
	versions, err := c.Store.Versions(r.Context())
	if err != nil {
		return nil, nil, err
	}
	sources, err = inspect.AggregateTypes(r.Context(), c.Store)
	return sources, slices.Sorted(maps.Keys(sagastore.Latest(versions))), err
}
