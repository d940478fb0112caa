package console

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/timetext"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/sagastore"
)

const (
	pageSize  = 25     // rows per page
	maxExport = 10_000 // rows per CSV file
)

// filterInput is an inspect.Filter as entered by the user. Its names match the CLI's flags.
type filterInput struct {
	inspect.Filter
	// The times as entered.
	SinceText    string `json:"since,omitempty"`
	UntilText    string `json:"until,omitempty"`
	RejectedText string `json:"rejectedSince,omitempty"`
}

// parse returns the filter with its times.
func (in filterInput) parse() (inspect.Filter, error) {
	f := in.Filter
	now := time.Now()
	for _, t := range []struct {
		name string
		text string
		at   *time.Time
	}{{"since", in.SinceText, &f.Since}, {"until", in.UntilText, &f.Until}, {"rejectedSince", in.RejectedText, &f.RejectedSince}} {
		at, err := timetext.ParseTime(t.text, now)
		if err != nil {
			return f, &inputError{fmt.Errorf("%s: %w", t.name, err)}
		}
		*t.at = at
	}
	return f, nil
}

// listFilter is the query string of the list.
type listFilter struct {
	filterInput
	// After is the cursor of the last aggregate on the previous page.
	After string `json:"after,omitempty"`
}

func (f listFilter) path() string { return "/aggregates" + f.query() }

// query returns the query string with its question mark, or "".
func (f listFilter) query() string {
	q, _ := formEncoder.Encode(f) // strings and booleans always encode
	return strings.TrimSuffix("?"+q.Encode(), "?")
}

// listPath returns the list of a source's or a customer's aggregates.
func listPath(source, customer string) string {
	var f listFilter
	f.Source = source
	f.Customer = customer
	return f.path()
}

// affectedPath returns the list of the aggregates that a cause counts, or "" if they have no saga.
func affectedPath(c inspect.Cause) string {
	if c.Filter == (inspect.Filter{}) {
		return ""
	}
	var f listFilter
	f.Filter = c.Filter
	if !c.Filter.RejectedSince.IsZero() {
		f.RejectedText = iso(c.Filter.RejectedSince)
	}
	return f.path()
}

// aggregates returns up to limit matching aggregates with their wait reasons.
func (c *Console) aggregates(r *http.Request, f listFilter, limit int) (list []inspect.Summary, err error) {
	filter, err := f.parse()
	if err != nil {
		return nil, err
	}
	list, err = inspect.List(r.Context(), c.configFor(r), inspect.ListFilter{Filter: filter, After: f.After, Limit: limit})
	if err != nil {
		return nil, err
	}
	return list, inspect.ExplainList(r.Context(), c.StatusConfig, list)
}

// listView is one page of aggregates, latest first.
type listView struct {
	listFilter
	Sources, States, Destinations, Steps []string // filter choices
	Aggregates                           []inspect.Summary
	Filtered                             bool
	Export                               string // path of the CSV file
	Older                                string // next page path; empty on the last page
	Latest                               string // first page path; empty on the first page
}

func (c *Console) list(r *http.Request) (v listView, err error) {
	if err := readQuery(r, &v.listFilter); err != nil {
		return v, err
	}
	v.Filter = v.Normalize()
	f := v.listFilter
	v.Aggregates, err = c.aggregates(r, f, pageSize+1)
	if err != nil {
		return v, err
	}
	if len(v.Aggregates) > pageSize {
		v.Aggregates = v.Aggregates[:pageSize]
		f.After = v.Aggregates[pageSize-1].Cursor
		v.Older = f.path()
	}
	f.After = ""
	if v.After != "" {
		v.Latest = f.path()
	}
	v.Filtered = f != listFilter{}
	v.Export = "/aggregates.csv" + f.query()
	v.States = inspect.FilterStates
	v.Steps = inspect.FilterSteps
	v.Sources, v.Destinations, err = c.filterChoices(r)
	return v, err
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

// export responds with the list as CSV. It fails rather than truncates, so a file is never partial.
func (c *Console) export(w http.ResponseWriter, r *http.Request) error {
	var f listFilter
	if err := readQuery(r, &f); err != nil {
		return err
	}
	list, err := c.aggregates(r, f, maxExport+1)
	if err != nil {
		return err
	}
	if len(list) > maxExport {
		return &inputError{fmt.Errorf("more than %d aggregates match; narrow the time range to export them", maxExport)}
	}
	rows := [][]string{
		{"source", "aggregateId", "state", "customer", "amount", "currency", "createdAt", "attention", "waits", "remainingEffects"},
	}
	for _, s := range list {
		rows = append(rows, []string{
			csvText(s.Aggregate), csvText(s.ID), s.State, csvText(s.Customer), s.Amount, csvText(s.Currency), iso(s.CreatedAt),
			csvText(s.Attention), csvText(s.Waits), csvText(strings.Join(s.RemainingEffects, " ")),
		})
	}
	var b bytes.Buffer
	if err := csv.NewWriter(&b).WriteAll(rows); err != nil {
		return err
	}
	w.Header().Set("Content-Disposition", `attachment; filename="aggregates.csv"`)
	write(w, http.StatusOK, "text/csv; charset=utf-8", b.Bytes())
	return nil
}

// formulaStart matches the start of a cell that a spreadsheet would evaluate. In many locales, a
// semicolon or tab also starts a cell.
var formulaStart = regexp.MustCompile(`(^|[;\t\r\n])([ \f"]*[=+\-@])`)

// csvText prefixes formulas with an apostrophe; see
// https://owasp.org/www-community/attacks/CSV_Injection.
func csvText(text string) string { return formulaStart.ReplaceAllString(text, "$1'$2") }
