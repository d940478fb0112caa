package console

import (
	"fmt"
	"hash/fnv"
	"net/url"
	"time"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording"
)

// problemTable is the groups of problems, most urgent first.
type problemTable []problemGroup

// TotalHeading returns the heading of the column of amounts, or "" if no row has a total.
func (t problemTable) TotalHeading() string {
	var types []string
	for _, group := range t {
		for _, row := range group.Rows {
			if row.Affected.Text != "" && row.Impact.HasTotal {
				types = append(types, row.Impact.Source)
			}
		}
	}
	return totalHeading(types)
}

// problemGroup is a group of rows on the Status page.
type problemGroup struct {
	inspect.Group
	// Look is the status whose color and icon the heading has.
	Look any
	Rows []problemRow
}

var groupLooks = map[inspect.Group]any{
	inspect.NeedsAction: wording.NeedsAction,
	inspect.InProgress:  wording.Waiting,
	inspect.Retrying:    wording.Waiting,
	inspect.Paused:      wording.Paused,
	inspect.Warnings:    wording.Waiting,
}

// problemRow is a finding as one line.
type problemRow struct {
	inspect.Finding
	// ID stays the same while the problem lasts, so that its menu stays open when the page updates.
	ID string
	// Affected counts the orders. It is zero if there are none.
	Affected figure
	Age      string // "" if unknown
	// Rejected links to the orders that were rejected before a compensation hold began. It is zero if there are none.
	Rejected figure
	// Remedies is empty if the problem is solved outside the console. The safest comes first.
	Remedies []remedy
}

// remedy is a button of a problem.
type remedy struct{ Title, Path string }

// problemGroups returns the findings of s, most urgent first.
func problemGroups(s health.Status, operator bool) problemTable {
	var groups problemTable
	seen := map[string]int{}
	for _, section := range health.Sections(s.Findings) {
		group := problemGroup{Group: section.Group, Look: groupLooks[section.Group]}
		for _, f := range section.Findings {
			row := problemRowOf(f, s.CheckedAt, operator)
			seen[row.ID]++
			row.ID = fmt.Sprintf("%s-%d", row.ID, seen[row.ID])
			group.Rows = append(group.Rows, row)
		}
		groups = append(groups, group)
	}
	return groups
}

func problemRowOf(f inspect.Finding, now time.Time, operator bool) problemRow {
	row := problemRow{Finding: f, Age: problemAge(now, f.Since)}
	if f.Impact != nil {
		row.Affected, row.Rejected = figuresOf(f.Impact)
		row.Remedies = remediesOf(f, operator)
	}
	if f.Code == health.EventsHeld {
		row.Remedies = []remedy{{"Review…", "/deadletters"}}
	}
	hash := fnv.New32a()
	fmt.Fprint(hash, f.Code, f.Subject, row.Affected.Path, f.Fix.Args)
	row.ID = fmt.Sprintf("problem-%x", hash.Sum32())
	return row
}

// figuresOf returns the Affected and Rejected of a problemRow.
func figuresOf(impact *inspect.Impact) (affected, rejected figure) {
	if impact.Aggregates > 0 {
		affected = figure{Text: impact.Affected(), Path: affectedPath(impact.Filter)}
	}
	if hold := impact.Hold; hold != nil && hold.Rejected > 0 {
		rejected = figure{Text: hold.DescribeRejected(), Path: affectedPath(hold.RejectedFilter)}
	}
	return affected, rejected
}

// problemAge has no unit below a minute, so that a live page rarely changes.
func problemAge(now, since time.Time) string {
	switch {
	case since.IsZero():
		return ""
	case now.Sub(since) < time.Minute:
		return "<1 min"
	}
	return wording.Duration(now.Sub(since))
}

// remediesOf returns the pages on which a user can best deal with a finding that has an Impact.
func remediesOf(f inspect.Finding, operator bool) []remedy {
	destination := destinationPath(f.Impact.Destination)
	selection := listFilter{Filter: f.Impact.Filter}
	retry := remedy{"Retry " + wording.Number(f.Impact.Aggregates) + "…", selection.operationPath(bulk.Retry)}
	switch {
	case operator && f.Code == inspect.DestinationPaused:
		return []remedy{{"Resume…", destination}}
	case operator && f.Code == inspect.DestinationHeld && f.Impact.Aggregates == 0:
		return []remedy{{"Release…", destination + "/compensate"}}
	case operator && f.Code == inspect.DestinationHeld:
		return []remedy{retry, {"Undo " + wording.Number(f.Impact.Aggregates) + "…", destination + "/compensate"}}
	case operator && f.Impact.BulkRetry:
		return []remedy{retry}
	case operator && f.Impact.SuitsSheet():
		query := url.Values{"destination": {f.Impact.Destination}, "direction": {f.Impact.Filter.Direction}}
		return []remedy{{"Answer " + wording.Number(f.Impact.Aggregates) + "…", withQuery("/operations/sheet", query)}}
	}
	switch f.Code {
	case inspect.DeadLettersOpen, inspect.CancelUnmatched:
		return []remedy{{"Review…", "/deadletters"}}
	case inspect.CancelSkipped:
		title := "Review…"
		if operator {
			title = "Keep or cancel…"
		}
		return []remedy{{title, operationPath(f.Impact.Operation)}}
	case inspect.SagaParked, inspect.SagaRetrying:
		return []remedy{{"Review…", aggregatePath(f.Impact.OldestSource, f.Impact.OldestID)}}
	case inspect.DestinationPaused, inspect.DestinationHeld, inspect.DestinationFailing, inspect.DestinationBehind:
		return []remedy{{"View calls", destination}}
	}
	return nil
}
