package sources

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/theory/jsonpath"
)

// RecordKey is the Field.Name that selects the key of a Kafka record.
const RecordKey = "$key"

// Field locates one value in a row or record. The zero value is unset. A file writes it as one of:
//
//	event_type          a column or header
//	headers:$.type      a JSONPath into a column or header that holds JSON
//	$.type              a JSONPath into the payload column or the record value
//	{const: Placed}     a constant
//
// A path that continues into a string reads the JSON in that string, which may be base64-encoded.
type Field struct {
	// Name is a column, a header or RecordKey. It is empty for the payload and for a constant.
	Name string
	// Path selects at most one value. It is nil if the whole value is used.
	Path *jsonpath.Path
	// Const is the constant value, or "".
	Const string

	pathText string
}

// IsZero reports whether the field is unset.
func (f Field) IsZero() bool { return f.Name == "" && f.Path == nil && f.Const == "" }

// String returns the field as it is written in a file.
func (f Field) String() string {
	switch {
	case f.Const != "":
		return "{const: " + strconv.Quote(f.Const) + "}"
	case f.Name != "" && f.Path != nil:
		return f.Name + ":" + f.pathText
	}
	return f.Name + f.pathText
}

// ParseField parses a field that is not a constant.
func ParseField(text string) (Field, error) {
	f := Field{Name: text}
	if name, path, ok := strings.Cut(text, ":$"); ok && (name == RecordKey || !strings.HasPrefix(name, "$")) {
		f.Name = name
		f.pathText = "$" + path
	} else if text != RecordKey && strings.HasPrefix(text, "$") {
		f.Name = ""
		f.pathText = text
	}
	if f.pathText == "" {
		if text == "" {
			return Field{}, errors.New("expected a name, a JSONPath or {const: VALUE}")
		}
		return f, nil
	}
	var err error
	f.Path, err = jsonpath.Parse(f.pathText)
	if err != nil {
		return Field{}, fmt.Errorf("invalid path %s: %w", f.pathText, err)
	}
	if f.Path.Query().Singular() == nil {
		return Field{}, fmt.Errorf("path %s may select several values; use only member names and indexes", f.pathText)
	}
	return f, nil
}

// Document is a JSON value with exact numbers. The zero value is null.
type Document struct{ root any }

var errNotJSON = errors.New("not valid JSON")

// ParseDocument parses JSON, which may be encoded in standard base64 (RFC 4648, section 4). That is
// unambiguous, because no encoded object or array is valid JSON. The error never includes the data.
func ParseDocument(data []byte) (Document, error) {
	if !json.Valid(data) {
		decoded, err := base64.StdEncoding.AppendDecode(nil, data)
		if err != nil {
			return Document{}, errNotJSON
		}
		if !json.Valid(decoded) {
			return Document{}, errNotJSON
		}
		data = decoded
	}
	var d Document
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.UseNumber()
	if err := dec.Decode(&d.root); err != nil {
		return Document{}, errNotJSON
	}
	return d, nil
}

// maxEncodings limits how many times one value can have been encoded as a string.
const maxEncodings = 5

// unwrap returns the JSON value in a string, or nil if it has none. It returns other values as they are.
func unwrap(value any) any {
	for range maxEncodings {
		text, ok := value.(string)
		if !ok {
			break
		}
		inner, _ := ParseDocument([]byte(text)) // null if invalid
		value = inner.root
	}
	return value
}

// HasString reports whether a path could select the string s in d.
func (d Document) HasString(s string) bool { return hasString(d.root, s) }

func hasString(value any, s string) bool {
	if value == s {
		return true
	}
	switch v := unwrap(value).(type) {
	case []any:
		return slices.ContainsFunc(v, func(item any) bool { return hasString(item, s) })
	case map[string]any:
		for _, member := range v {
			if hasString(member, s) {
				return true
			}
		}
	}
	return false
}

// Text returns the field's constant, or the string, number or boolean that its path selects in d.
// Numbers keep every digit. It returns false for a missing value, null, an object or an array.
func (f Field) Text(d Document) (string, bool) {
	if f.Const != "" {
		return f.Const, true
	}
	switch v := f.selectIn(d).(type) {
	case string:
		return v, true
	case json.Number:
		return v.String(), true
	case bool:
		return strconv.FormatBool(v), true
	}
	return "", false
}

// JSON returns the value that the field's path selects in d. It returns false for a missing value
// or null.
func (f Field) JSON(d Document) ([]byte, bool) {
	v := f.selectIn(d)
	data, err := json.Marshal(v)
	return data, v != nil && err == nil
}

func (f Field) selectIn(d Document) any {
	if f.Path == nil {
		return nil
	}
	value := d.root
	for _, segment := range f.Path.Query().Segments() {
		found := segment.Select(unwrap(value), d.root)
		if len(found) != 1 {
			return nil
		}
		value = found[0]
	}
	return value
}
