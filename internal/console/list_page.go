package console

import (
	"net/http"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording"
)

// listView is one page of the list.
type listView struct {
	scope
	listFilter                     // without the cursor
	Sources, Destinations []string // filter choices
	Rows                  []listRow
	Problems              []problemChip
	Chips                 []chip // the filters, unless one of Problems stands for them
	Pager                 pager

	counts map[wording.Status]inspect.Tally
}

func (c *Console) list(r *http.Request) (v listView, err error) {
	if err := readQuery(r, &v.listFilter); err != nil {
		return v, err
	}
	after := v.After
	v.After = ""
	v.Filter = v.Normalize()
	v.Entered = r.URL.Query()
	var list []inspect.Summary
	var reads errgroup.Group
	reads.Go(func() (err error) {
		list, err = c.aggregates(r, inspect.ListFilter{Filter: v.Filter, After: after, Limit: pageSize + 1})
		return err
	})
	reads.Go(func() (err error) {
		v.counts, err = inspect.CountByStatus(r.Context(), c.configFor(r), v.Filter)
		return err
	})
	reads.Go(func() (err error) {
		v.Problems, err = c.problemChips(r, v.listFilter)
		return err
	})
	if err := reads.Wait(); err != nil {
		return v, err
	}
	v.Sources, v.Destinations, err = c.filterChoices(r)
	if err != nil {
		return v, err
	}
	v.scope, err = c.readScope(r.Context(), v.Source)
	if err != nil {
		return v, err
	}
	if len(v.Problems) == 0 {
		v.Chips = chipsOf(r.URL, "source", "status")
	}
	list, v.Pager = paginate(r.URL, list, func(s inspect.Summary) any { return s.Cursor })
	if v.Pager == (pager{}) { // the count was read separately, and may not be exact
		v.counts[v.Status] = inspect.Tally{Number: int64(len(list))}
	}
	for _, s := range list {
		v.Rows = append(v.Rows, newListRow(s, v.allowsCancel(s.Aggregate)))
	}
	return v, nil
}

// allowsCancel reports whether operators may cancel the aggregates of a source.
func (v listView) allowsCancel(source string) bool {
	registered := v.files.Get(source)
	return registered.Number == 0 || registered.OperatorsCancel
}

// Total returns the number of aggregates on all pages.
func (v listView) Total() inspect.Tally { return v.counts[v.Status] }

// Export returns the path of the CSV file.
func (v listView) Export() string { return withQuery("/aggregates.csv", v.Values()) }

// tab is a link to the same filter with another status.
type tab struct {
	Title, Path     string
	Count           inspect.Tally
	Current, Urgent bool
}

// Tabs returns a tab for each status, and one for all. To fit on one line, it omits the empty tabs of the statuses
// that only an operator can cause.
func (v listView) Tabs() []tab {
	var tabs []tab
	for _, status := range append(slices.Clone(wording.Statuses), "") {
		f := v.listFilter
		f.Status = status
		t := tab{Title: status.Title(), Path: f.path(), Count: v.counts[status], Current: status == v.Status}
		isRare := status == wording.PartlyCompleted || status == wording.PartlyUndone
		if isRare && !t.Current && t.Count == (inspect.Tally{}) {
			continue
		}
		t.Urgent = status == wording.NeedsAction && t.Count.Number > 0
		if status == "" {
			t.Title = "All"
		}
		tabs = append(tabs, t)
	}
	return tabs
}

// bulkLink is a link to the preview of an operation on everything that matches the filter.
type bulkLink struct{ Verb, Path string }

// ActionLabel returns the text of the link or button that leads to an action's form.
func (listView) ActionLabel(action bulk.Action) string { return wording.Capitalize(action.Verb()) }

// BulkActions returns the operations that apply to the filter.
func (v listView) BulkActions() []bulkLink {
	if len(v.Rows) == 0 {
		return nil
	}
	var actions []bulk.Action
	stopped := v.Status == wording.NeedsAction || v.Status == "" && v.counts[wording.NeedsAction].Number > 0
	if stopped && !v.Code.NeedsApproval() { // each such step needs a decision of its own
		actions = append(actions, bulk.Retry, bulk.Resolve)
	}
	// Nobody means to cancel the whole history of a source.
	narrowed := v.OldestFirst() || v.Filtered()
	undone := v.Status == wording.Undone || v.Status == wording.PartlyUndone
	if narrowed && !undone && slices.ContainsFunc(v.types, v.allowsCancel) {
		actions = append(actions, bulk.Cancel)
	}
	var links []bulkLink
	for _, action := range actions {
		if action.Accepts(v.Filter) {
			links = append(links, bulkLink{v.ActionLabel(action), v.operationPath(action)})
		}
	}
	return links
}

// SelectionActions returns the operations that may apply to selected rows.
func (v listView) SelectionActions() []bulk.Action {
	filter := v.Filter
	filter.IDs = &inspect.IDList{}
	return slices.DeleteFunc([]bulk.Action{bulk.Retry, bulk.Resolve, bulk.Cancel}, func(a bulk.Action) bool { return !a.Accepts(filter) })
}

// Empty returns the heading of a tab without rows.
func (v listView) Empty() string {
	predicates := map[wording.Status]string{
		"": "yet", wording.NeedsAction: "need action", wording.InProgress: "are in progress", wording.Waiting: "are waiting",
		wording.Completed: "have completed", wording.Undone: "have been undone", wording.PartlyUndone: "are partly undone",
		wording.ChangeUndone: "have an undone change", wording.PartlyCompleted: "are partly completed",
	}
	return v.None() + " " + predicates[v.Status]
}
