package httpapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/ebbline/ebb/internal/parse/jsondoc"
	"github.com/ebbline/ebb/producer/sample/order"
)

// Request limits.
const (
	maxBody   = 64 << 10 // body size in bytes
	maxFields = 20       // body fields or query parameters
)

// body holds the fields of a JSON request body and their validation errors. It is needed because
// encoding/json matches names case-insensitively, keeps the last of any duplicate names, and stops
// at the first error.
type body struct {
	raw    []byte
	fields map[string]json.RawMessage
	validator
}

// readBody reads a single JSON object. If required is false, an empty body is treated as an empty
// object.
func readBody(w http.ResponseWriter, r *http.Request, required bool) (*body, error) {
	raw, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, tooLarge.problem("the body exceeds %d bytes", maxBody)
	}
	if err != nil {
		return nil, malformed("failed to read the body")
	}
	if len(raw) == 0 && !required {
		return &body{}, nil
	}
	if err := checkContentType(r.Header); err != nil {
		return nil, err
	}
	if !utf8.Valid(raw) {
		return nil, malformed("the body is not valid UTF-8")
	}
	b := &body{raw: raw, fields: map[string]json.RawMessage{}}
	return b, b.parse()
}

func checkContentType(h http.Header) error {
	if coding := h.Get("Content-Encoding"); coding != "" && !strings.EqualFold(coding, "identity") {
		return mediaType.problem("the body must not have a Content-Encoding")
	}
	if !isUTF8JSON(h.Get("Content-Type")) {
		return mediaType.problem("the Content-Type must be application/json in UTF-8")
	}
	return nil
}

func isUTF8JSON(contentType string) bool {
	name, params, err := mime.ParseMediaType(contentType)
	if err != nil {
		return false
	}
	charset := params["charset"]
	return name == "application/json" && (charset == "" || strings.EqualFold(charset, "utf-8"))
}

func (b *body) parse() error {
	decoder := json.NewDecoder(bytes.NewReader(b.raw))
	first, err := decoder.Token()
	if err != nil {
		return syntaxError(err)
	}
	if first != json.Delim('{') {
		return malformed("the body is not a JSON object")
	}
	for decoder.More() {
		name, err := decoder.Token()
		if err != nil {
			return syntaxError(err)
		}
		var value json.RawMessage
		if err := decoder.Decode(&value); err != nil {
			return syntaxError(err)
		}
		field, ok := name.(string)
		if !ok {
			return malformed("field names must be strings")
		}
		if _, repeated := b.fields[field]; repeated {
			b.report(field, "is specified more than once")
		} else if len(b.fields) == maxFields {
			return malformed(fmt.Sprintf("the body has more than %d fields", maxFields))
		}
		b.fields[field] = value
	}
	if _, err := decoder.Token(); err != nil {
		return syntaxError(err)
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return malformed("unexpected data after the JSON object")
	}
	return nil
}

// syntaxError returns a problem that includes the error's offset but not the surrounding input.
func syntaxError(err error) error {
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return malformed(fmt.Sprintf("the body is not valid JSON: %v, at byte %d", syntax, syntax.Offset))
	}
	return malformed("the body is not a complete JSON object")
}

func malformed(detail string) error {
	return malformedBody.problem("%s", detail)
}

// validator collects validation errors. It keeps only the first for each field, which is closest to
// the root cause.
type validator struct{ list []order.Problem }

func (v *validator) report(field, format string, args ...any) {
	if !slices.ContainsFunc(v.list, func(p order.Problem) bool { return p.Field == field }) {
		v.list = append(v.list, order.Problem{Field: field, Detail: fmt.Sprintf(format, args...)})
	}
}

// merge adds the problems of an *order.InvalidError.
func (v *validator) merge(err error) {
	if bad, ok := errors.AsType[*order.InvalidError](err); ok {
		for _, p := range bad.Problems {
			v.report(p.Field, "%s", p.Detail)
		}
	}
}

func (v *validator) err(inBody bool) error {
	if len(v.list) == 0 {
		return nil
	}
	return invalid(inBody, v.list)
}

func (b *body) has(field string) bool { _, ok := b.fields[field]; return ok }

func (b *body) text(field string) string {
	raw, ok := b.fields[field]
	if !ok {
		b.report(field, "is required")
		return ""
	}
	if kindOf(raw) != jsondoc.String {
		b.report(field, "must be a string, not %s", kindOf(raw))
		return ""
	}
	text, ok := decodeString(raw)
	if !ok {
		b.report(field, "must not contain an unpaired surrogate")
	}
	return text
}

// kindOf returns the kind of a value that has already been decoded, and so is valid.
func kindOf(raw json.RawMessage) jsondoc.Kind { return jsondoc.Parse(raw).Kind }

// decodeString decodes a JSON string. It rejects unpaired surrogates, because encoding/json would
// replace them and the stored text would differ from what was sent.
func decodeString(raw json.RawMessage) (string, bool) {
	var text *string
	if err := json.Unmarshal(raw, &text); err != nil {
		return "", false
	}
	if text == nil {
		return "", false
	}
	if strings.ContainsRune(*text, utf8.RuneError) && !bytes.ContainsRune(raw, utf8.RuneError) &&
		!bytes.Contains(bytes.ToLower(raw), []byte(`\ufffd`)) {
		return "", false
	}
	return *text, true
}

func (b *body) amount(field string, scale int) order.Amount {
	raw, ok := b.fields[field]
	if !ok {
		b.report(field, "is required")
		return order.Amount{}
	}
	text := string(raw)
	switch kindOf(raw) {
	case jsondoc.Number:
	case jsondoc.String:
		text, _ = decodeString(raw)
	default:
		b.report(field, "must be a number or a numeric string, not %s", kindOf(raw))
		return order.Amount{}
	}
	amount, err := order.ParseAmount(text, scale)
	if bad, ok := errors.AsType[*order.AmountError](err); ok {
		b.report(field, "%s", bad.Detail)
	}
	return amount
}

// rejectUnknown reports every unknown field.
func (b *body) rejectUnknown(known ...string) {
	var unknown []string
	for field := range b.fields {
		if !slices.Contains(known, field) {
			unknown = append(unknown, field)
		}
	}
	slices.Sort(unknown)
	for _, field := range unknown {
		b.report(field, "is not a known field; valid fields are %s", strings.Join(known, ", "))
	}
}
