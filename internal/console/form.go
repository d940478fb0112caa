package console

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/go-playground/form/v4"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/parse/pasted"
	"github.com/ebbline/ebb/internal/parse/timetext"
	"github.com/ebbline/ebb/internal/wording"
)

var formDecoder, formEncoder = func() (*form.Decoder, *form.Encoder) {
	d := form.NewDecoder()
	d.SetTagName("json")
	d.RegisterCustomTypeFunc(func(values []string) (any, error) { return timetext.ParseTime(values[0], time.Now()) }, time.Time{})
	e := form.NewEncoder()
	e.SetTagName("json")
	e.RegisterCustomTypeFunc(func(t any) ([]string, error) { return []string{wording.ISO(t.(time.Time))}, nil }, time.Time{})
	return d, e
}()

// readQuery decodes the query string like decodeForm. The API also rejects empty values, so that
// customer=$UNSET does not select all customers. Pages accept them because forms submit unused
// fields.
func readQuery(r *http.Request, in any) error {
	values, err := url.ParseQuery(r.URL.RawQuery) // URL.Query would drop malformed pairs
	if err == nil {
		values.Del(trailParameter) // only a pager reads it
		err = decodeForm(in, values)
	}
	if err != nil {
		return &inputError{err}
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if slices.ContainsFunc(values[key], isBlank) && !isFromPage(r) {
			return &inputError{fmt.Errorf("parameter %q must not be empty", key)}
		}
	}
	return nil
}

// requireOffsets rejects a clock time or a date without an offset in the query of an API request that makes a plan.
// Pages accept one, because their forms name the zone.
func requireOffsets(r *http.Request) error {
	query := r.URL.Query()
	for _, name := range slices.Sorted(maps.Keys(query)) {
		text := query.Get(name)
		if inspect.TermNamed(name).IsTime() && timetext.LacksOffset(text) {
			inUTC, _ := timetext.ParseTime(text, time.Now()) // LacksOffset has parsed it
			const noOffset = "%s: %q has no offset from UTC; write %s if you mean UTC, or replace Z with an offset such as -05:00 or %%2B01:00"
			return invalidField(name, "add Z or an offset such as -05:00", fmt.Errorf(noOffset, name, text, wording.ISO(inUTC)))
		}
	}
	return nil
}

func isBlank(text string) bool { return pasted.TrimToEmpty(text) == "" }

// decodeForm decodes values into the struct that in points to. It rejects unknown fields, and repeated
// ones other than slices. The decoder would ignore them, and a misspelled filter would widen a selection.
func decodeForm(in any, values url.Values) error {
	types := map[string]reflect.Type{}
	for _, f := range reflect.VisibleFields(reflect.TypeOf(in).Elem()) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && name != "-" {
			types[name] = f.Type
		}
	}
	trimmed := url.Values{}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		name, _, indexed := strings.Cut(key, "[")
		fieldType, known := types[name]
		if !known || indexed != (fieldType.Kind() == reflect.Map) {
			return &wording.FieldError{Field: key, Problem: "this page has no such field", Err: fmt.Errorf("unknown field %q", key)}
		}
		if len(values[key]) > 1 && fieldType.Kind() != reflect.Slice {
			return &wording.FieldError{Field: key, Problem: "this is given more than once", Err: fmt.Errorf("repeated field %q", key)}
		}
		for _, value := range values[key] {
			if !isText(fieldType) || slices.Contains(pastedIDs, name) {
				value = pasted.TrimToEmpty(value)
			}
			trimmed.Add(key, value)
		}
	}
	err := formDecoder.Decode(in, trimmed)
	if invalid, ok := errors.AsType[form.DecodeErrors](err); ok {
		first := slices.Sorted(maps.Keys(invalid))[0]
		name, _, _ := strings.Cut(first, "[")
		expected := expectedValue(types[name])
		return &wording.FieldError{Field: name, Problem: "this must be " + expected, Err: fmt.Errorf("%s: must be %s", name, expected)}
	}
	return err
}

// pastedIDs are the text fields in which surrounding spaces never mean anything. The same goes for all numbers and times.
var pastedIDs = []string{"plan", "reference", "sagaId"}

func isText(t reflect.Type) bool {
	if t.Kind() == reflect.Slice || t.Kind() == reflect.Map {
		return isText(t.Elem())
	}
	return t.Kind() == reflect.String
}

// expectedValue describes the values of a field that is not text.
func expectedValue(t reflect.Type) string {
	switch {
	case t == reflect.TypeFor[time.Time]():
		return "a time such as 09:00Z, 2026-12-24Z or 2026-12-24 09:00-05:00, or a period such as 2h, 1d or 1w"
	case t.Kind() == reflect.Bool:
		return "yes or no"
	}
	return "a whole number"
}
