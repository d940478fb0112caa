package sources

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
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

// ParseDocument parses JSON. The error never includes the data.
func ParseDocument(data []byte) (Document, error) {
	var d Document
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.UseNumber()
	if !json.Valid(data) || dec.Decode(&d.root) != nil {
		return Document{}, errors.New("not valid JSON")
	}
	return d, nil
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
	if found := f.Path.Select(d.root); len(found) == 1 {
		return found[0]
	}
	return nil
}
