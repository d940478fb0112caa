package orderpages

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"
)

// maxFormSize is the maximum size of a request body in bytes.
const maxFormSize = 64 << 10

// readForm returns the fields of a request's query and body. It rejects repeated fields, and text
// that PostgreSQL cannot store.
func readForm(r *http.Request) (url.Values, error) {
	if err := r.ParseForm(); err != nil {
		return nil, badRequest(err)
	}
	for _, name := range slices.Sorted(maps.Keys(r.Form)) {
		if len(r.Form[name]) > 1 {
			return nil, badRequest(fmt.Errorf("repeated field %q", name))
		}
		text := name + " " + r.Form.Get(name)
		if !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
			return nil, badRequest(fmt.Errorf("field %q must be valid UTF-8 without NUL characters", name))
		}
	}
	return r.Form, nil
}

// readFields is like readForm, but also rejects the fields that are not listed.
func readFields(r *http.Request, known ...string) (url.Values, error) {
	form, err := readForm(r)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(form)) {
		if !slices.Contains(known, name) {
			return nil, unknownField(name)
		}
	}
	return form, nil
}

func unknownField(name string) error { return badRequest(fmt.Errorf("unknown field %q", name)) }
