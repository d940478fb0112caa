package httpcall

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/render"
)

// Redactor masks redacted fields in one step's data before it is stored or displayed. It remembers
// their values and also masks them elsewhere, such as in a URL, another field or the undo request.
// Values shorter than 6 bytes are masked only in their own field, to avoid false matches. The zero
// value masks nothing.
type Redactor struct {
	rule   config.Redact
	values []string
}

// NewRedactor returns a Redactor for the union of the rules.
func NewRedactor(rules ...config.Redact) *Redactor {
	r := &Redactor{}
	for _, rule := range rules {
		r.rule.Headers = append(r.rule.Headers, rule.Headers...)
		r.rule.Body = append(r.rule.Body, rule.Body...)
	}
	return r
}

// Request returns a masked view of in and reports whether anything was masked. It does not modify
// in.
func (r *Redactor) Request(in render.Request) (view render.Request, hidden bool) {
	if r.rule.IsZero() {
		return in, false
	}
	r.Learn(in)
	view = in
	view.Body, hidden = r.requestBody(in)
	clean := newScrubber(r.values)
	view.URL = string(clean.bytes([]byte(in.URL)))
	hidden = hidden || view.URL != in.URL
	view.Header = make([]render.Header, len(in.Header))
	for i, h := range in.Header {
		value := string(clean.bytes([]byte(h.Value)))
		if r.rule.HasHeader(h.Name) {
			value = render.Mask
		}
		hidden = hidden || value != h.Value
		view.Header[i] = render.Header{Name: h.Name, Value: value}
	}
	return view, hidden
}

// Learn records the values of a request's redacted fields.
func (r *Redactor) Learn(in render.Request) {
	if r.rule.IsZero() {
		return
	}
	for _, h := range in.Header {
		if r.rule.HasHeader(h.Name) {
			r.learn(h.Value)
		}
	}
	input, output, _ := in.UndoArguments()
	for _, body := range [][]byte{in.Body, input, output} {
		r.learn(render.Selected(body, r.rule.Body)...)
	}
}

// LearnResponse records the values of a response's redacted fields.
func (r *Redactor) LearnResponse(body []byte) {
	r.learn(render.Selected(body, r.rule.Body)...)
}

// requestBody masks a request body. For a handler's Undo, paths are relative to each argument.
func (r *Redactor) requestBody(in render.Request) ([]byte, bool) {
	input, output, ok := in.UndoArguments()
	if !ok {
		return r.body(in.Body)
	}
	input, inputMasked := r.body(input)
	output, outputMasked := r.body(output)
	return render.UndoBody(input, output), inputMasked || outputMasked
}

// Response returns a response's header and body masked for storage.
func (r *Redactor) Response(header http.Header, body []byte) (http.Header, []byte) {
	if r.rule.IsZero() {
		return header, body
	}
	out := header.Clone()
	for name, values := range out {
		if r.rule.HasHeader(name) {
			r.learn(values...)
			for i := range values {
				values[i] = render.Mask
			}
		}
	}
	r.LearnResponse(body)
	body, _ = r.body(body)
	newScrubber(r.values).header(out)
	return out, body
}

// Related masks in body the values that only the redacted paths of other select, however short they
// are. Use it if one document was selected from the other, so that a path fits only one of them.
func (r *Redactor) Related(body, other []byte) []byte {
	own := render.Selected(body, r.rule.Body)
	values := render.Selected(other, r.rule.Body)
	r.learn(values...)
	return render.MaskValues(body, slices.DeleteFunc(values, func(v string) bool { return slices.Contains(own, v) }))
}

func (r *Redactor) learn(values ...string) {
	for _, v := range values {
		if len(v) >= minSecret && v != render.Mask && !slices.Contains(r.values, v) {
			r.values = append(r.values, v)
		}
	}
}

// body masks redacted fields and learned values, and reports whether anything changed.
func (r *Redactor) body(body []byte) ([]byte, bool) {
	if len(r.rule.Body) == 0 && !render.IsJSON(body) {
		clean := newScrubber(r.values).bytes(slices.Clone(body))
		return clean, string(clean) != string(body)
	}
	masked, _ := render.Redact(body, r.rule.Body, newScrubber(r.values).forms)
	return masked, string(masked) != string(body)
}

// sensitiveWords are substrings of header names that indicate a credential.
var sensitiveWords = []string{"authorization", "cookie", "token", "secret", "password", "api-key", "apikey", "signature", "session"}

// Mask returns a copy of h with the values of credential headers masked. The names are kept to show
// which headers were present.
func Mask(h http.Header) http.Header {
	out := h.Clone()
	for name, values := range out {
		if !sensitive(name) {
			continue
		}
		for i := range values {
			values[i] = render.Mask
		}
	}
	return out
}

func sensitive(name string) bool {
	name = strings.ToLower(name)
	return slices.ContainsFunc(sensitiveWords, func(word string) bool { return strings.Contains(name, word) })
}

// minSecret is the minimum length of a credential that is scrubbed from responses. Shorter values
// would match by chance and corrupt unrelated data.
const minSecret = 6

// scrubber removes credentials from responses.
type scrubber struct{ forms []string }

func newScrubber(secrets []string) scrubber {
	var s scrubber
	for _, secret := range secrets {
		if len(secret) < minSecret {
			continue
		}
		s.forms = append(s.forms, secret)
		if url.QueryEscape(secret) == secret {
			continue // the other encodings escape even less
		}
		quoted, err := json.Marshal(secret)
		for _, form := range []string{
			url.QueryEscape(secret), url.PathEscape(secret), config.EscapeURL(secret), strings.Trim(string(quoted), `"`),
		} {
			if err == nil && form != secret {
				s.forms = append(s.forms, form)
			}
		}
	}
	return s
}

func (s scrubber) bytes(data []byte) []byte {
	for _, form := range s.forms {
		if bytes.Contains(data, []byte(form)) {
			data = bytes.ReplaceAll(data, []byte(form), []byte(render.Mask))
		}
	}
	return data
}

func (s scrubber) header(h http.Header) {
	for _, values := range h {
		for i, value := range values {
			for _, form := range s.forms {
				value = strings.ReplaceAll(value, form, render.Mask)
			}
			values[i] = value
		}
	}
}
