package export

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
)

// Call is a call in doubt, with the references by which a row may name it.
type Call struct {
	// Key is the idempotency key of its request.
	Key string
	// IDs name no other call to the destination in the same direction. An example is the ID of an order with one charge.
	IDs []string
	// SharedIDs may also name another call, or an earlier request of the same step.
	SharedIDs []string
	Undo      bool
	// SentAt is when its latest known request ended. It is never before the time of its event.
	SentAt time.Time
}

func (c Call) references() []string { return slices.Concat([]string{c.Key}, c.IDs, c.SharedIDs) }

// Reasons why an export has no answer for a call.
var (
	ErrNoRow       = errors.New("the export has no row for it, and you have not confirmed with --complete that it has every call")
	ErrExcluded    = errors.New("its rows do not match --where")
	ErrSeveralRows = errors.New("it has several different rows, so it may have taken effect twice")
	ErrSharedID    = errors.New("its row may be about another call or attempt with the same ID; match the idempotency key instead")
	ErrMayBeCall   = errors.New("its row may be about the call instead of the undo; select undos with --where Type=refund or 'Refund ID=*'")
	ErrMixedTypes  = errors.New("its row may be about another type of call")
	ErrSentLater   = errors.New("it is more recent than the export; take a new export")
	ErrSimilarID   = errors.New("a row has a similar reference, which may be meant for it")
)

// canonical returns a reference in the form that is compared. Some destinations change the case of a UUID, or drop its hyphens.
func canonical(reference string) string {
	id, err := uuid.Parse(reference)
	if err != nil {
		return reference
	}
	return id.String()
}

// References returns the value of the matched column for each row.
func (f *File) References() []string {
	references := make([]string, len(f.rows))
	for i, r := range f.rows {
		references[i] = r.text(f.options.Match)
	}
	return references
}

// Find returns the response to a call as JSON, or the reason why the export has none.
func (f *File) Find(c Call, unknown Unknown) (string, error) {
	rows := f.rowsOf(c, append([]string{c.Key}, c.IDs...))
	if len(rows) == 0 {
		return "", f.explainAbsence(c, unknown)
	}
	if len(f.byReference[c.Key]) == 0 {
		if err := f.checkType(c); err != nil {
			return "", err
		}
	}
	rows = slices.DeleteFunc(rows, func(r row) bool { return len(f.unmetColumns(r)) > 0 })
	if len(rows) == 0 {
		return "", ErrExcluded
	}
	// Identical rows come from pages that overlap.
	if slices.ContainsFunc(rows[1:], func(r row) bool { return !reflect.DeepEqual(r.object, rows[0].object) }) {
		return "", ErrSeveralRows
	}
	return f.response(rows[0]), nil
}

// Predates reports whether the export is known to be older than the call's latest request.
func (f *File) Predates(c Call) bool {
	return !f.options.ExportedAt.IsZero() && f.options.ExportedAt.Before(c.SentAt)
}

// HasExcludedRow reports whether a row that names the call does not match Options.Where.
func (f *File) HasExcludedRow(c Call) bool {
	return slices.ContainsFunc(f.rowsOf(c, c.references()), func(r row) bool { return len(f.unmetColumns(r)) > 0 })
}

// rowsOf returns the rows with any of the references that may be about c.
func (f *File) rowsOf(c Call, references []string) (rows []row) {
	for _, reference := range references {
		for _, r := range f.byReference[canonical(reference)] {
			// With type=refund, the row of a charge says nothing about its refund. The reverse does not hold.
			isCharge := slices.ContainsFunc(f.excludedTypes(r), chargeType.MatchString)
			if !c.Undo || !isCharge || reference == c.Key {
				rows = append(rows, r)
			}
		}
	}
	return rows
}

func (f *File) explainAbsence(c Call, unknown Unknown) error {
	switch {
	case len(f.rowsOf(c, c.SharedIDs)) > 0:
		return ErrSharedID
	case slices.ContainsFunc(c.references(), unknown.resembles):
		return ErrSimilarID
	case f.Predates(c):
		return ErrSentLater
	}
	return ErrNoRow
}

// Unknown holds the rows whose references name nothing that Ebb knows. They may belong to another system, or be misspelled.
type Unknown struct {
	references []string
	words      string // one line for each reference, or for each cell of a row without one
}

// UnknownRows returns the rows whose [File.References] are not among the known ones.
func (f *File) UnknownRows(known map[string]bool) Unknown {
	var unknown Unknown
	var lines []string
	for i, reference := range f.References() {
		if known[reference] {
			continue
		}
		unknown.references = append(unknown.references, reference)
		if uuid.Validate(reference) == nil { // its digits would resemble short IDs by chance
			continue
		}
		if reference != "" {
			lines = append(lines, wordsOf(reference))
			continue
		}
		for _, column := range f.columns {
			lines = append(lines, wordsOf(f.rows[i].text(column)))
		}
	}
	unknown.words = strings.Join(lines, "\n")
	return unknown
}

// resembles reports whether an unknown row contains a reference, as "Order #0042" contains 42.
func (u Unknown) resembles(reference string) bool {
	return strings.Contains(u.words, wordsOf(reference))
}

// wordPattern matches a run of letters or of digits, so ORD1041 has two words.
var wordPattern = regexp.MustCompile(`\pL+|\p{Nd}+`)

// wordsOf returns the words of text in lowercase and without leading zeros, with a space around each.
func wordsOf(text string) string {
	words := wordPattern.FindAllString(strings.ToLower(text), -1)
	for i, word := range words {
		words[i] = strings.TrimLeft(word, "0")
	}
	return " " + strings.Join(words, " ") + " "
}

// Describe returns sentences about the export, by which an operator can tell whether it is the right one.
func (f *File) Describe(unknown Unknown) []string {
	notes := []string{fmt.Sprintf("Rows in the export: %d.", len(f.rows))}
	if at := f.options.ExportedAt; !at.IsZero() {
		notes = append(notes, fmt.Sprintf("The export is assumed to cover calls until %s.", at.UTC().Format(time.RFC3339)))
	}
	if n := len(unknown.references); n > 0 {
		notes = append(notes, fmt.Sprintf("Rows that name nothing that Ebb knows: %d, such as %q.", n, examples(unknown.references)))
	}
	for _, column := range f.columns {
		if statusColumn.MatchString(column) || typeColumn.MatchString(column) {
			notes = append(notes, fmt.Sprintf("Values of column %q: %q.", column, examples(valuesOf(f.rows, column))))
		}
	}
	return notes
}

// CheckMatch returns ErrInvalid if no row names anything that Ebb knows.
func (f *File) CheckMatch(unknown Unknown) error {
	if len(unknown.references) < len(f.rows) {
		return nil
	}
	return invalid("column %q has no idempotency key or ID that Ebb knows for these calls; its values include %q",
		f.options.Match, examples(unknown.references))
}

// roundedNumber matches what may remain of a long ID that a spreadsheet has treated as a floating-point number.
var roundedNumber = regexp.MustCompile(`^(\d{16,}|[\d.,]+[eE]\+\d+)$`)

// CheckComplete returns ErrInvalid if a call might lack a row although it happened.
func (f *File) CheckComplete(calls []Call, unknown Unknown) error {
	const advice = "correct that, or leave out --complete"
	if 2*len(unknown.references) > len(f.rows) {
		return invalid("most rows name nothing that Ebb knows, such as %q; %s", examples(unknown.references), advice)
	}
	if i := slices.IndexFunc(unknown.references, roundedNumber.MatchString); i >= 0 {
		return invalid("the unknown ID %s may have been rounded by a spreadsheet; %s", unknown.references[i], advice)
	}
	for i, r := range f.rows {
		if r.text(f.options.Match) == "" && len(f.excludedTypes(r)) == 0 {
			return invalid("row %d has no value in column %q, so it may be about any call; %s", i+1, f.options.Match, advice)
		}
	}
	matched := f.countNamed(calls, f.options.Match)
	for _, column := range f.columns {
		if f.countNamed(calls, column) > matched {
			return invalid("column %q names more of the calls than %q, which may be the wrong one; %s", column, f.options.Match, advice)
		}
	}
	return nil
}

// countNamed returns how many of the calls a column names.
func (f *File) countNamed(calls []Call, column string) (n int) {
	values := valuesOf(f.rows, column)
	isListed := func(reference string) bool {
		_, found := slices.BinarySearch(values, canonical(reference))
		return found
	}
	for _, c := range calls {
		if slices.ContainsFunc(c.references(), isListed) {
			n++
		}
	}
	return n
}
