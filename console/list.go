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
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

const (
	pageSize  = 25     // rows per page
	maxExport = 10_000 // rows per CSV file
)

// listFilter is the query string of the list. Its names match the flags of `ebb saga list`.
type listFilter struct {
	inspect.ListFilter
	// The times as entered.
	FromText     string `json:"from,omitempty"`
	ToText       string `json:"to,omitempty"`
	RejectedText string `json:"rejected_since,omitempty"`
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
	f.Source, f.Customer = source, customer
	return f.path()
}

// affectedPath returns the list of the aggregates that a cause counts, or "" if they have no saga.
func affectedPath(c inspect.Cause) string {
	var f listFilter
	f.Destination = c.Destination
	switch {
	case c.Kind == inspect.Decision && c.Destination == "":
		f.Attention, f.Cause = true, c.Reason
	case c.Kind == inspect.Decision:
		f.Step, f.Cause = "parked", c.Reason
	case c.Kind == inspect.Held:
		f.Step = "parked"
		f.Cause = saga.HoldKeyword
	case c.Kind == inspect.Rejecting:
		f.Step, f.RejectedText = "rejected", iso(c.Since)
	case c.Destination != "":
		f.Step = "waiting"
	case c.Kind == inspect.Unattended: // no compensator
		f.State = saga.Failing.String()
	default:
		return ""
	}
	return f.path()
}

// aggregates returns up to limit matching aggregates with their wait reasons.
func (c *Console) aggregates(r *http.Request, f listFilter, limit int) (list []inspect.Summary, err error) {
	now := time.Now()
	if f.From, err = timetext.ParseTime(f.FromText, now); err != nil {
		return nil, &inputError{fmt.Errorf("from: %w", err)}
	}
	if f.Until, err = timetext.ParseTime(f.ToText, now); err != nil {
		return nil, &inputError{fmt.Errorf("to: %w", err)}
	}
	if f.RejectedSince, err = timetext.ParseTime(f.RejectedText, now); err != nil {
		return nil, &inputError{fmt.Errorf("rejected_since: %w", err)}
	}
	f.Limit = limit
	list, err = inspect.List(r.Context(), c.configFor(r), f.ListFilter)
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
	f := v.listFilter
	if v.Aggregates, err = c.aggregates(r, f, pageSize+1); err != nil {
		return v, err
	}
	if len(v.Aggregates) > pageSize {
		v.Aggregates = v.Aggregates[:pageSize]
		f.After = v.Aggregates[pageSize-1].Cursor
		v.Older = f.path()
	}
	if f.After = ""; v.After != "" {
		v.Latest = f.path()
	}
	v.Filtered, v.Export, v.States, v.Steps = f != listFilter{}, "/aggregates.csv"+f.query(), inspect.FilterStates, inspect.FilterSteps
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
		{"source", "id", "state", "customer", "amount", "currency", "created_at", "attention", "wait_reason", "remaining_effects"},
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
