package console

import (
	"fmt"
	"hash/fnv"
	"time"

	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/ops/health"
	"github.com/ebbline/ebb/ops/inspect"
)

// problemGroup is a group of rows on the Status page.
type problemGroup struct {
	health.Group
	// Look is the status whose color and icon the heading has.
	Look any
	Rows []problemRow
}

var groupLooks = map[health.Group]any{
	health.NeedsAction: wording.NeedsAction,
	health.Retrying:    wording.Waiting,
	health.Paused:      wording.Paused,
	health.Warnings:    wording.Waiting,
}

// problemRow is a finding as one line.
type problemRow struct {
	health.Finding
	// ID stays the same while the problem lasts, so that its menu stays open when the page updates.
	ID string
	// Cause is zero if the finding is not about certain orders.
	Cause inspect.Cause
	// Affected counts the orders. It is zero if there are none.
	Affected figure
	Age      string // "" if unknown
	// Undone links to the orders that were undone before a compensation hold began. It is zero if there are none.
	Undone figure
	// Remedies is empty if the problem is solved outside the console. The safest comes first.
	Remedies []remedy
}

// remedy is a button of a problem.
type remedy struct{ Title, Path string }

// problemGroups returns the findings of s, most urgent first.
func problemGroups(s health.Status, operator bool) []problemGroup {
	var groups []problemGroup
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

func problemRowOf(f health.Finding, now time.Time, operator bool) problemRow {
	row := problemRow{Finding: f, Age: problemAge(now, f.Since)}
	if f.Impact != nil {
		row.Cause = f.Impact.Cause
		row.Remedies = remediesOf(row.Cause, operator)
	}
	if c := row.Cause; c.Aggregates > 0 {
		row.Affected = figure{Text: c.Affected(), Path: affectedPath(c.Filter)}
	}
	if hold := row.Cause.Hold; hold != nil && hold.Undone > 0 {
		row.Undone = figure{Text: hold.DescribeUndone(), Path: affectedPath(hold.UndoneFilter)}
	}
	hash := fnv.New32a()
	fmt.Fprint(hash, f.Code, f.Subject, row.Affected.Path)
	row.ID = fmt.Sprintf("problem-%x", hash.Sum32())
	return row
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

// remediesOf returns the pages on which a user can best deal with a cause.
func remediesOf(c inspect.Cause, operator bool) []remedy {
	destination := destinationPath(c.Destination)
	selection := listFilter{filterInput: filterInput{Filter: c.Filter}}
	retry := remedy{"Retry " + wording.Number(c.Aggregates) + "…", selection.operationPath(bulk.Retry)}
	switch {
	case operator && c.Kind == inspect.Paused:
		return []remedy{{"Resume…", destination}}
	case operator && c.Kind == inspect.Held && c.Aggregates == 0:
		return []remedy{{"Release…", destination + "/compensate"}}
	case operator && c.Kind == inspect.Held:
		return []remedy{retry, {"Undo " + wording.Number(c.Aggregates) + "…", destination + "/compensate"}}
	case operator && c.BulkRetry:
		return []remedy{retry}
	}
	switch c.Kind {
	case inspect.Unreadable, inspect.UnmatchedCancel:
		return []remedy{{"Review…", "/deadletters"}}
	case inspect.Decision, inspect.InDoubt, inspect.NotCanceled:
		return []remedy{{"Review…", aggregatePath(c.OldestAggregate, c.Oldest)}}
	case inspect.Paused, inspect.Held, inspect.Failing, inspect.Busy:
		return []remedy{{"View calls", destination}}
	}
	return nil
}
