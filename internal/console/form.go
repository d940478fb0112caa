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

// valueError reports a field whose value does not fit its type. The other fields have been decoded.
type valueError struct {
	field string
	err   error
}

func (e *valueError) Error() string { return e.field + ": " + e.err.Error() }

// readQuery decodes the query string like decodeForm. The API also rejects empty values, so that
// customer=$UNSET does not select all customers. Pages accept them because forms submit unused
// fields.
func readQuery(r *http.Request, in any) error {
	values, err := url.ParseQuery(r.URL.RawQuery) // URL.Query would drop malformed pairs
	if err == nil {
		err = decodeForm(in, values)
	}
	if err != nil {
		return &inputError{err}
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if slices.Contains(values[key], "") && strings.HasPrefix(r.URL.Path, "/api/") {
			return &inputError{fmt.Errorf("parameter %q must not be empty", key)}
		}
	}
	return nil
}

// decodeForm decodes values into the struct that in points to. It rejects unknown fields, and repeated
// ones other than slices. The decoder would ignore them, and a misspelled filter would widen a selection.
func decodeForm(in any, values url.Values) error {
	kinds := map[string]reflect.Kind{}
	for _, f := range reflect.VisibleFields(reflect.TypeOf(in).Elem()) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && name != "-" {
			kinds[name] = f.Type.Kind()
		}
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		name, _, indexed := strings.Cut(key, "[")
		kind, known := kinds[name]
		if !known || indexed != (kind == reflect.Map) {
			return fmt.Errorf("unknown field %q", key)
		}
		if len(values[key]) > 1 && kind != reflect.Slice {
			return fmt.Errorf("repeated field %q", key)
		}
	}
	err := formDecoder.Decode(in, values)
	if invalid, ok := errors.AsType[form.DecodeErrors](err); ok {
		first := slices.Sorted(maps.Keys(invalid))[0]
		return &valueError{field: first, err: invalid[first]}
	}
	return err
}
