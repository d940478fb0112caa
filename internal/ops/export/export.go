// Package export reads a destination's own list of the calls that it has processed, such as a payment provider's
// CSV file of charges. It performs no I/O. Package bulk uses it to resolve many calls in doubt at once.
//
// A row shows that a call happened. The lack of a row shows nothing, because the file may be cut off or may be the wrong
// one. It counts only if the operator sets [Options.Complete], and [File.CheckComplete] finds no sign of such a mistake.
package export

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// MaxBytes is the maximum size of an export.
const MaxBytes = 32 << 20

// ErrInvalid is returned for an export or options that cannot be used.
var ErrInvalid = errors.New("cannot use the export")

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrInvalid, fmt.Sprintf(format, args...))
}

// Options says how to read an export. The tags make each field a flag of the CLI and a field of the API.
// A nested JSON member is a column with dots in its name, such as metadata.order.
type Options struct {
	Match string `json:"match,omitempty" help:"Column of the export that has each call's idempotency key or aggregate ID." placeholder:"COLUMN" nonempty:""`

	Where []string `json:"where,omitempty" help:"Apply the answer only to rows with this value, such as status=paid. A final * matches any ending. Repeat it for other values or columns." placeholder:"COLUMN=VALUE" sep:"none"`

	Field []string `json:"field,omitempty" help:"Build the response from these columns instead of the whole row, such as 'id=Charge ID'. Repeat it for each field." placeholder:"NAME=COLUMN" sep:"none"`

	Complete *int `json:"complete,omitempty" help:"Confirm that the export is complete, with the number of rows that the destination reports. Calls without a row did not happen, and are sent." placeholder:"ROWS"`

	// ExportedAt is when the export was taken. Complete requires it. The CLI uses the file's modification time.
	ExportedAt time.Time `json:"exportedAt,omitzero" kong:"-"`
}

// IsZero reports whether no option is set.
func (o Options) IsZero() bool {
	return o.Match == "" && len(o.Where)+len(o.Field) == 0 && o.Complete == nil
}

// File is a parsed export.
type File struct {
	options Options
	rows    []row
	columns []string
	where   map[string][]string // the accepted values, by column
	fields  map[string]string   // the column, by name in the response

	byReference map[string][]row
	// mixedTypeColumn is a type column with several values, among which Options.Where does not choose, or "".
	mixedTypeColumn string
}

// Parse reads CSV with a header, a JSON array of objects, or JSON lines. Its errors wrap ErrInvalid.
func Parse(data []byte, o Options) (*File, error) {
	rows, err := readRows(data)
	if err != nil {
		return nil, invalid("%v", err)
	}
	if len(rows) == 0 {
		return nil, invalid("it has no rows")
	}
	if o.Complete != nil && *o.Complete != len(rows) {
		return nil, invalid("it has %d rows instead of %d, so it may be cut off or be another file", len(rows), *o.Complete)
	}
	if o.Complete != nil && o.ExportedAt.IsZero() {
		return nil, invalid("a complete export needs the time at which it was taken; use a saved file, or set exportedAt in the API")
	}
	f := &File{options: o, rows: rows, where: map[string][]string{}, fields: map[string]string{}, byReference: map[string][]row{}}
	columns := map[string]any{}
	for _, r := range rows {
		maps.Copy(columns, r.cells)
		reference := canonical(r.text(o.Match))
		f.byReference[reference] = append(f.byReference[reference], r)
	}
	f.columns = slices.Sorted(maps.Keys(columns))
	if err := f.parseOptions(); err != nil {
		return nil, err
	}
	if err := f.checkStatuses(); err != nil {
		return nil, err
	}
	f.mixedTypeColumn = f.findMixedTypeColumn()
	return f, nil
}

// IsComplete reports whether the operator has confirmed that the export has every call.
func (f *File) IsComplete() bool { return f.options.Complete != nil }

func (f *File) parseOptions() error {
	if f.options.Match == "" {
		return invalid("name the column to match, which is one of %q", f.columns)
	}
	used := []string{f.options.Match}
	for _, condition := range f.options.Where {
		column, value, ok := strings.Cut(condition, "=")
		if !ok {
			return invalid("where %q must have the form COLUMN=VALUE", condition)
		}
		f.where[column] = append(f.where[column], value)
		used = append(used, column)
	}
	for _, field := range f.options.Field {
		name, column, ok := strings.Cut(field, "=")
		if !ok || name == "" || f.fields[name] != "" {
			return invalid("field %q must have the form NAME=COLUMN, with a name of its own", field)
		}
		f.fields[name] = column
		used = append(used, column)
	}
	for _, column := range used {
		if !slices.Contains(f.columns, column) {
			return invalid("it has no column %q, only %q", column, f.columns)
		}
	}
	return nil
}

// statusColumn matches the name of a column that probably tells a success from a failure, such as "Payment Status".
var statusColumn = regexp.MustCompile(`(?i)^([^.]*(status|result|result.?code|outcome)|state|success)$`)

// failureValue matches a value that makes any column a status, whatever its name.
var failureValue = regexp.MustCompile(`(?i)^(\w+_)?(declined?|denied|error|failed|failure|refused|rejected)$`)

// checkStatuses requires the operator to choose among the statuses of the rows, because exports list declined calls too.
func (f *File) checkStatuses() error {
	selected := slices.DeleteFunc(slices.Clone(f.rows), func(r row) bool { return len(f.unmetColumns(r)) > 0 })
	if len(selected) == 0 {
		return invalid("no row has %q", f.options.Where)
	}
	if slices.ContainsFunc(slices.Collect(maps.Keys(f.where)), statusColumn.MatchString) {
		return nil
	}
	for _, column := range f.columns {
		values := valuesOf(selected, column)
		isStatus := statusColumn.MatchString(column) || slices.ContainsFunc(values, failureValue.MatchString)
		if isStatus && len(values) > 1 && f.where[column] == nil {
			return invalid("column %q has several values, such as %q; say which of them your answer is for, with --where", column, examples(values))
		}
	}
	return nil
}

// valuesOf returns the distinct values of a column, sorted.
func valuesOf(rows []row, column string) []string {
	values := make([]string, len(rows))
	for i, r := range rows {
		values[i] = canonical(r.text(column))
	}
	slices.Sort(values)
	return slices.Compact(values)
}

func examples(values []string) []string { return values[:min(len(values), 5)] }

// unmetColumns returns the columns in which a row lacks the values of Options.Where.
func (f *File) unmetColumns(r row) (unmet []string) {
	for column, accepted := range f.where {
		if !slices.ContainsFunc(accepted, func(pattern string) bool { return matchesValue(pattern, r.text(column)) }) {
			unmet = append(unmet, column)
		}
	}
	return unmet
}

func matchesValue(pattern, value string) bool {
	prefix, isPrefix := strings.CutSuffix(pattern, "*")
	return value == pattern || isPrefix && value != "" && strings.HasPrefix(value, prefix)
}

// response returns the JSON object that stands in for the response to a row's call.
func (f *File) response(r row) string {
	object := r.object
	if len(f.fields) > 0 {
		object = map[string]any{}
		for _, name := range slices.Sorted(maps.Keys(f.fields)) {
			setMember(object, name, r.cells[f.fields[name]])
		}
	}
	encoded, _ := json.Marshal(object) // decoded values always encode
	return string(encoded)
}
