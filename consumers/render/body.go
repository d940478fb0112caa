package render

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/ebbline/ebb/consumers/config"
)

func (s *sources) body(v config.Value) ([]byte, *renderError) {
	out, bad := s.appendValue(make([]byte, 0, 256), v)
	if bad != nil {
		return nil, bad.within("body")
	}
	if !json.Valid(out) {
		// Unreachable by construction, but invalid JSON must never be sent.
		return nil, &renderError{"body", "the rendered body is not JSON"}
	}
	return out, nil
}

func (s *sources) appendValue(out []byte, v config.Value) ([]byte, *renderError) {
	var bad *renderError
	switch v.Kind {
	case config.ValueRaw:
		return append(out, v.Raw...), nil
	case config.ValueList:
		out = append(out, '[')
		for i, item := range v.Items {
			if i > 0 {
				out = append(out, ',')
			}
			if out, bad = s.appendValue(out, item); bad != nil {
				return nil, bad.within(fmt.Sprintf("[%d]", i))
			}
		}
		return append(out, ']'), nil
	case config.ValueObject:
		out = append(out, '{')
		for i, field := range v.Fields {
			if i > 0 {
				out = append(out, ',')
			}
			out = append(AppendText(out, field.Name), ':')
			if out, bad = s.appendValue(out, field.Value); bad != nil {
				return nil, bad.within("." + field.Name)
			}
		}
		return append(out, '}'), nil
	}
	return s.appendTemplate(out, v.Text)
}

func (s *sources) appendTemplate(out []byte, t config.Template) ([]byte, *renderError) {
	if ref, whole := t.Whole(); whole {
		value, bad := s.value(ref)
		if bad != "" {
			return nil, &renderError{message: bad}
		}
		return append(out, value...), nil
	}
	text, bad := s.expand(t)
	if bad != "" {
		return nil, &renderError{message: bad}
	}
	return AppendText(out, text), nil
}

// expand fills a template in one pass: inserted values are not expanded again.
func (s *sources) expand(t config.Template) (text, bad string) {
	if literal, ok := t.Literal(); ok {
		return literal, ""
	}
	var b strings.Builder
	for _, part := range t.Parts {
		if part.Ref == nil {
			b.WriteString(part.Literal)
			continue
		}
		value, bad := s.text(part.Ref)
		if bad != "" {
			return "", bad
		}
		b.WriteString(value)
	}
	return b.String(), ""
}

// AppendText appends a JSON string. Unlike json.Marshal it leaves <, > and & readable.
func AppendText(out []byte, text string) []byte {
	if plain(text) {
		out = append(out, '"')
		out = append(out, text...)
		return append(out, '"')
	}
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	// Encoding a string into a buffer cannot fail.
	_ = encoder.Encode(text)
	return append(out, bytes.TrimSuffix(b.Bytes(), []byte("\n"))...)
}

// plain reports whether text needs no escaping in JSON.
func plain(text string) bool {
	for i := range len(text) {
		if c := text[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			return false
		}
	}
	return true
}
