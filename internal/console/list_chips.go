package console

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording"
)

// Filtered reports whether anything but the source and the status narrows the list.
func (f listFilter) Filtered() bool { return f.path() != f.Unfiltered() }

// Unfiltered returns the path of the same tab without filters.
func (f listFilter) Unfiltered() string {
	return listFilter{Filter: inspect.Filter{Source: f.Source, Status: f.Status}}.path()
}

// StepFilters returns the choices of the step filter.
func (listView) StepFilters() []string { return inspect.FilterSteps }

// HiddenFields returns the parameters that the filter menu must keep although it has no field for them.
func (v listView) HiddenFields() url.Values {
	values := v.Values()
	for _, name := range []string{"destination", "step", "error", "customer", "since", "until"} {
		values.Del(name)
	}
	if len(v.Sources) > 1 {
		values.Del("source")
	}
	return values
}

// problemChip narrows the list to one problem. The Path of the current one removes it again.
type problemChip struct {
	Text, Path string
	Headline   wording.Headline
	Count      int64
	Current    bool
}

// maxProblemChips keeps the chips from pushing the rows off the screen. The Status page lists all problems.
const maxProblemChips = 8

// problemChips returns the largest problems of the aggregates that need action. It returns none if other
// filters are active, because their counts would not match the rows.
func (c *Console) problemChips(r *http.Request, f listFilter) ([]problemChip, error) {
	if f.Status != wording.NeedsAction {
		return nil, nil
	}
	causes, err := inspect.StoppedCauses(r.Context(), c.StatusConfig)
	if err != nil {
		return nil, err
	}
	causes = slices.DeleteFunc(causes, func(cause inspect.Finding) bool { return f.Source != "" && cause.Impact.Source != f.Source })
	var chips []problemChip
	narrowedByOthers := f.Filtered()
	for i, cause := range causes {
		narrowed := listFilter{Filter: cause.Impact.Filter}
		narrowed.Source = f.Source
		narrowed.Status = f.Status
		chip := problemChip{Text: chipText(cause, causes), Path: narrowed.path(), Headline: cause.Headline, Count: cause.Impact.Aggregates}
		if chip.Path == f.path() {
			chip.Current = true
			chip.Path = f.Unfiltered()
			narrowedByOthers = false
		}
		if i < maxProblemChips || chip.Current {
			chips = append(chips, chip)
		}
	}
	if narrowedByOthers {
		return nil, nil
	}
	return chips, nil
}

// chipText returns the title of a cause, followed by what tells it apart from others with that title.
func chipText(cause inspect.Finding, all []inspect.Finding) string {
	var otherDestination, sameDestination bool
	for _, other := range all {
		if other.Headline.Title == cause.Headline.Title && other.Impact.Filter != cause.Impact.Filter {
			otherDestination = otherDestination || other.Impact.Destination != cause.Impact.Destination
			sameDestination = sameDestination || other.Impact.Destination == cause.Impact.Destination
		}
	}
	text := cause.Headline.Title
	if otherDestination {
		text += " at " + cause.Impact.Destination
	}
	if sameDestination {
		text += " (" + cmp.Or(cause.Headline.Error, cause.Headline.Detail) + ")"
	}
	return text
}
