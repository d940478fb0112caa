package render

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"github.com/ebbline/ebb/consumers/config"
)

// Response exposes an HTTP response to conditions and placeholders. It is parsed lazily and
// leniently, so the leading fields of a truncated body are still readable. The zero value has no
// body.
type Response struct {
	header http.Header
	src    *sources
}

// NewResponse returns a response; header may be nil.
func NewResponse(header http.Header, body []byte) Response {
	return Response{header, &sources{event: document{data: body, parse: parseResponse}}}
}

// Body returns the raw body.
func (r Response) Body() []byte {
	if r.src == nil {
		return nil
	}
	return r.src.event.data
}

// IsJSON reports whether a body is one JSON document.
func IsJSON(body []byte) bool { return parseDocument(body) != nil }

func (r Response) root() *node {
	if r.src == nil {
		return nil
	}
	return r.src.event.node()
}

// IsComplete reports whether the body is a complete JSON object or array.
func (r Response) IsComplete() bool {
	root := r.root()
	return root != nil && !root.invalid && (root.kind == kindObject || root.kind == kindArray)
}

// IsHTML reports whether the body is HTML, which indicates a proxy or login page rather than
// an API.
func (r Response) IsHTML() bool {
	if r.src == nil {
		return false
	}
	start := bytes.ToLower(r.src.event.data[:min(len(r.src.event.data), 1024)])
	return bytes.HasPrefix(bytes.TrimLeft(start, "\ufeff \t\r\n"), []byte("<")) &&
		(bytes.Contains(start, []byte("<html")) || bytes.Contains(start, []byte("<!doctype html")))
}

// Matches evaluates a condition against the response. See the package documentation.
func (r Response) Matches(c *config.Condition) bool {
	if r.src == nil {
		return (&sources{}).matches(c)
	}
	return r.src.matches(c)
}

// CanEvaluate reports whether a condition's result is reliable: the response is complete, or has
// every value that the condition reads.
func (r Response) CanEvaluate(c *config.Condition) bool {
	return r.IsComplete() || !slices.ContainsFunc(c.Paths(), func(p config.Path) bool { return !r.has(p) })
}

// HasAnyField reports whether the response has a value that the condition reads.
func (r Response) HasAnyField(c *config.Condition) bool { return slices.ContainsFunc(c.Paths(), r.has) }

func (r Response) has(p config.Path) bool { return r.root().find(p).count > 0 }

// Unreadable returns the name of the first placeholder that cannot be read, or "" if there is
// none. A field that is absent from a complete response is not unreadable.
func (r Response) Unreadable(refs []*config.Ref) string {
	for _, ref := range refs {
		if ref.Header != "" && r.header.Get(ref.Header) == "" || ref.Header == "" && !r.IsComplete() && !r.has(ref.Path) {
			return ref.Name
		}
	}
	return ""
}

// Status values that indicate a failed or pending call, lowercased and reduced to letters.
var (
	failureStatuses = []string{
		"error", "fail", "failed", "failure", "decline", "declined", "denied", "rejected",
		"refused", "partial", "partiallycaptured", "partiallyrefunded",
	}
	pendingStatuses = []string{
		"pending", "processing", "inprogress", "queued", "submitted", "accepted", "onhold", "authorized", "requiresaction", "requirescapture",
	}
)

// FailureField returns the name of a field that indicates a full or partial failure, or "" if there
// is none. Some APIs report failures with status 200. If the response is not JSON, it
// returns the word that indicates the failure.
func (r Response) FailureField() string {
	if r.root() == nil {
		return r.failureKeyword()
	}
	return r.field(func(name string, value *node) bool {
		switch name {
		case "error", "errors", "errorcode", "errcode":
			return !value.isEmpty()
		case "success", "ok", "approved":
			text := strings.ToLower(strings.Trim(string(value.raw), `"`))
			return text == "false" || text == "0"
		}
		return value.hasStatus(name, failureStatuses)
	})
}

// PendingField returns the name of a field that indicates that the call is still pending, or ""
// if there is none.
func (r Response) PendingField() string {
	return r.field(func(name string, value *node) bool { return value.hasStatus(name, pendingStatuses) })
}

// field returns the first top-level field that matches. Names are lowercased and stripped of
// underscores. An object whose only member is another object is treated as an envelope and
// unwrapped.
func (r Response) field(match func(name string, value *node) bool) string {
	for n := r.root(); n != nil; n = &n.members[0].value {
		for i := range n.members {
			name := string(n.members[i].name)
			if match(strings.ReplaceAll(strings.ToLower(name), "_", ""), &n.members[i].value) {
				return name
			}
		}
		if len(n.members) != 1 {
			break
		}
	}
	return ""
}

// hasStatus reports whether name is a status field whose value is one of texts.
func (n *node) hasStatus(name string, texts []string) bool {
	switch name {
	case "status", "state", "result", "resultcode", "outcome":
		text, _ := n.textValue()
		return slices.Contains(texts, strings.Join(strings.FieldsFunc(strings.ToLower(text), isNonLetter), ""))
	}
	return false
}

func isNonLetter(c rune) bool { return !unicode.IsLetter(c) }

func (r Response) failureKeyword() string {
	if r.src == nil {
		return ""
	}
	for word := range strings.FieldsFuncSeq(strings.ToLower(string(r.src.event.data)), isNonLetter) {
		if word != "error" && slices.Contains(failureStatuses, word) || word == "fault" { // an empty <error/> is not a failure
			return word
		}
	}
	return ""
}

// IsBlank reports whether the response is empty or has only empty values, like a search
// with no results.
func (r Response) IsBlank() bool {
	root := r.root()
	return root.isEmpty() || !slices.ContainsFunc(root.members, func(m member) bool { return !m.value.isEmpty() }) && len(root.items) == 0
}

// isEmpty reports whether a value is null, false, zero, a blank or all-zero string, or an
// empty object or array.
func (n *node) isEmpty() bool {
	if n == nil {
		return true
	}
	switch string(n.raw) {
	case "null", "false", "0":
		return true
	}
	text, isText := n.textValue()
	return isText && strings.Trim(text, " \t\r\n0") == "" || (n.kind == kindObject || n.kind == kindArray) && len(n.members)+len(n.items) == 0
}

// Value returns a placeholder's value in the response, or "" if it is absent.
func (r Response) Value(ref *config.Ref) string {
	if ref.Header != "" {
		return r.header.Get(ref.Header)
	}
	text, _ := r.Text(ref.Path)
	return text
}

// Text returns the single string or number that path selects. Numbers keep every digit.
func (r Response) Text(path config.Path) (string, bool) {
	found := r.root().find(path)
	switch {
	case found.count != 1:
		return "", false
	case found.one.kind == kindNumber:
		return string(found.one.raw), true
	}
	return found.one.textValue()
}
