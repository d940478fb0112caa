package mapping

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/sources"
)

const (
	// shownRows is the number of rows in a Report.
	shownRows = 5
	// shownValues is the number of problems or names in a message.
	shownValues = 5
)

// Report is the preview of one mapping.
type Report struct {
	// Read is the number of rows that were examined, and Matched the number of events among them.
	Read    int `json:"read"`
	Matched int `json:"matched"`
	// Rows holds the latest few rows, oldest first. It omits skipped rows if there are others.
	Rows []Row `json:"rows,omitempty"`
	// EventTypes lists the types of the rows that are not skipped, and OtherAggregates the values of fields.aggregate
	// that are neither the source's nor listed under ignore. Both are sorted.
	EventTypes      []string `json:"eventTypes,omitempty"`
	OtherAggregates []string `json:"otherAggregates,omitempty"`
	// Warnings lists the likely mistakes, each with its remedy.
	Warnings []string `json:"-"`
	// Err is a [*MismatchError] if the mapping matches none of the rows that it should.
	Err error `json:"-"`
}

// MismatchError indicates that some recent rows of a source, or all of them, do not match its mapping.
type MismatchError struct {
	// Origin is the table or topic, as [sources.Spec.Origin] describes it.
	Origin string
	// Mismatched and Matched are numbers of rows. Skipped rows are in neither.
	Mismatched, Matched int
	// Problems names the fields that do not match, each with the reason.
	Problems []string
	// EventTypes lists the types of the mismatched rows, except creates and cancels, which cannot be ignored.
	EventTypes []string
}

func (e *MismatchError) Error() string {
	text := fmt.Sprintf("the mapping matches %d of %d recent rows of %s: %s",
		e.Matched, e.Matched+e.Mismatched, e.Origin, abridge(e.Problems, "; "))
	if len(e.EventTypes) == 0 {
		return text
	}
	return text + "; if some of their types need no delivery, list those under ignore: " + abridge(e.EventTypes, ", ")
}

// newReport summarizes rows, which are oldest first.
func newReport(spec *sources.Spec, rows []row) *Report {
	events := filter(rows, row.isEvent)
	report := &Report{Read: len(rows), Matched: len(events), Rows: latest(rows)}
	own := filter(rows, func(r row) bool { return r.Result != Skipped })
	report.EventTypes = distinct(own, func(r row) string { return r.EventType })
	report.OtherAggregates = slices.DeleteFunc(distinct(rows, func(r row) string { return r.otherAggregate }), spec.Ignores)
	unchecked := withResult(rows, Unchecked)
	if mismatched := withResult(rows, Mismatch); len(mismatched) > 0 {
		err := newMismatchError(spec, mismatched, len(events))
		// If the service deletes its rows, only the faulty ones may remain.
		mayBeLeftovers := spec.HasStream() && spec.Outbox.RowsDeleted()
		// A cancel without a payload proves nothing, because it matches even if fields.payload is wrong.
		matchesPayload := slices.ContainsFunc(events, func(r row) bool { return r.hasPayload })
		if !matchesPayload && len(unchecked) == 0 && !mayBeLeftovers {
			report.Err = err
		} else {
			report.warnf("%v", err)
		}
	}
	if len(unchecked) > 0 {
		report.warnf("%d of the recent rows could not be checked: %v", len(unchecked), unchecked[0].registryErr)
	}
	report.warnOfOtherAggregates(spec, rows)
	report.warnOfUnseenTypes(spec)
	report.warnOfSharedIDs(events)
	report.warnOfUniqueBy(spec, events)
	report.warnOfMissingFacts(spec, withResult(rows, Create))
	return report
}

func newMismatchError(spec *sources.Spec, mismatched []row, matched int) *MismatchError {
	e := &MismatchError{Origin: spec.Origin(), Mismatched: len(mismatched), Matched: matched}
	for _, r := range mismatched {
		e.Problems = append(e.Problems, r.Problems...)
	}
	slices.Sort(e.Problems)
	e.Problems = slices.Compact(e.Problems)
	ignorable := filter(mismatched, func(r row) bool {
		return !slices.Contains(spec.CreatedBy, r.EventType) && !slices.Contains(spec.CanceledBy, r.EventType)
	})
	e.EventTypes = distinct(ignorable, func(r row) string { return r.EventType })
	return e
}

// latest returns the rows for [Report.Rows].
func latest(rows []row) []Row {
	if own := filter(rows, func(r row) bool { return r.Result != Skipped }); len(own) > 0 {
		rows = own
	}
	var out []Row
	for _, r := range rows[max(len(rows)-shownRows, 0):] {
		out = append(out, r.Row)
	}
	return out
}

func filter(rows []row, keep func(row) bool) []row {
	return slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return !keep(r) })
}

func withResult(rows []row, result Result) []row {
	return filter(rows, func(r row) bool { return r.Result == result })
}

// distinct returns the sorted values of the rows, except "".
func distinct(rows []row, value func(row) string) []string {
	var values []string
	for _, r := range rows {
		if v := value(r); v != "" {
			values = append(values, v)
		}
	}
	slices.Sort(values)
	return slices.Compact(values)
}

// abridge joins the first few values, and counts the rest.
func abridge(values []string, separator string) string {
	if len(values) <= shownValues {
		return strings.Join(values, separator)
	}
	return fmt.Sprintf("%s and %d more", strings.Join(values[:shownValues], separator), len(values)-shownValues)
}
