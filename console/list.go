package console

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga"
)

// pageSize is the number of aggregates per page.
const pageSize = 25

// listFilter is the query string of the list.
type listFilter struct {
	Source    string `json:"source"`
	State     string `json:"state"`
	Attention bool   `json:"attention"`
	Customer  string `json:"customer"`
	After     string `json:"after"`
}

func (f listFilter) path() string {
	q := url.Values{}
	for name, value := range map[string]string{"source": f.Source, "state": f.State, "customer": f.Customer, "after": f.After} {
		if value != "" {
			q.Set(name, value)
		}
	}
	if f.Attention {
		q.Set("attention", "true")
	}
	return strings.TrimSuffix("/aggregates?"+q.Encode(), "?")
}

// listView is one page of aggregates, latest first.
type listView struct {
	Customer        string
	Sources, States []tab
	Aggregates      []inspect.Summary
	Older           string // next page path; empty on the last page
	Latest          string // first page path; empty on the first page
}

func (c *Console) list(r *http.Request) (v listView, err error) {
	var f listFilter
	if err := readQuery(r, &f); err != nil {
		return v, err
	}
	v.Aggregates, err = inspect.List(r.Context(), c.configFor(r), inspect.ListFilter{
		Source: f.Source, State: f.State, Attention: f.Attention, Customer: f.Customer, After: f.After, Limit: pageSize + 1,
	})
	if err != nil {
		return v, err
	}
	paged := f.After != ""
	if len(v.Aggregates) > pageSize {
		v.Aggregates = v.Aggregates[:pageSize]
		f.After = v.Aggregates[pageSize-1].Cursor
		v.Older = f.path()
	}
	if f.After = ""; paged {
		v.Latest = f.path()
	}
	types, err := inspect.AggregateTypes(r.Context(), c.Store)
	v.Customer, v.Sources, v.States = f.Customer, f.sourceLinks(types), f.stateLinks()
	return v, err
}

// sourceLinks returns the links that change the source and keep the other filters.
func (f listFilter) sourceLinks(types []string) []tab {
	link := func(text, source string) tab {
		to := f
		to.Source = source
		return tab{to.path(), text, to == f}
	}
	links := []tab{link("All sources", "")}
	for _, name := range types {
		links = append(links, link(name, name))
	}
	return links
}

// stateLinks returns the links that change the state and keep the other filters.
func (f listFilter) stateLinks() []tab {
	link := func(text, state string, attention bool) tab {
		to := f
		to.State, to.Attention = state, attention
		return tab{to.path(), text, to == f}
	}
	links := []tab{link("All states", "", false), link("Needs attention", "", true)}
	for _, s := range []saga.State{saga.Running, saga.Completed, saga.Failing, saga.Compensating, saga.Compensated} {
		links = append(links, link(s.String(), s.String(), false))
	}
	return links
}
