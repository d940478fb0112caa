package render

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"github.com/ebbline/ebb/consumers/config"
)

// Response is a response to a call, for conditions and placeholders. It is parsed at its first use, and
// as far as it can be read: one that is cut off still has its first fields. The zero value has no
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

// IsWhole reports whether the body is a JSON object or array, and nothing of it is missing.
func (r Response) IsWhole() bool {
	root := r.root()
	return root != nil && !root.broken && (root.kind == kindObject || root.kind == kindArray)
}

// IsPage reports whether the body is a web page: such a response is from a proxy or a login, not from
// an API.
func (r Response) IsPage() bool {
	if r.src == nil {
		return false
	}
	start := bytes.ToLower(r.src.event.data[:min(len(r.src.event.data), 1024)])
	return bytes.HasPrefix(bytes.TrimLeft(start, "\ufeff \t\r\n"), []byte("<")) &&
		(bytes.Contains(start, []byte("<html")) || bytes.Contains(start, []byte("<!doctype html")))
}

// Matches evaluates a condition over the response, by the truth table of this package.
func (r Response) Matches(c *config.Condition) bool {
	if r.src == nil {
		return (&sources{}).matches(c)
	}
	return r.src.matches(c)
}

// Decides reports whether the result of a condition can be relied on: the response is whole, or has
// every value that the condition reads.
func (r Response) Decides(c *config.Condition) bool {
	return r.IsWhole() || !slices.ContainsFunc(c.Paths(), func(p config.Path) bool { return !r.has(p) })
}

// Mentions reports whether the response has a value that the condition reads.
func (r Response) Mentions(c *config.Condition) bool { return slices.ContainsFunc(c.Paths(), r.has) }

func (r Response) has(p config.Path) bool { return r.root().find(p).count > 0 }

// Unreadable returns the first of the placeholders whose value cannot be read, "" where there is
// none. A whole response may lack a field.
func (r Response) Unreadable(refs []*config.Ref) string {
	for _, ref := range refs {
		if ref.Header != "" && r.header.Get(ref.Header) == "" || ref.Header == "" && !r.IsWhole() && !r.has(ref.Path) {
			return ref.Name
		}
	}
	return ""
}

// Texts by which a response says how far the work is, in lower case and without what is no letter.
var (
	failed     = []string{"error", "fail", "failed", "failure", "decline", "declined", "denied", "rejected", "refused", "partial", "partiallycaptured", "partiallyrefunded"}
	unfinished = []string{"pending", "processing", "inprogress", "queued", "submitted", "accepted", "onhold", "authorized", "requiresaction", "requirescapture"}
)

// Denial returns the field of the response that says that the request has failed, wholly or in part,
// "" where there is none. Some APIs answer so with status 200. Of a response that is not JSON, it
// returns the word that says it.
func (r Response) Denial() string {
	if r.root() == nil {
		return r.failedWord()
	}
	return r.field(func(name string, value *node) bool {
		switch name {
		case "error", "errors", "errorcode", "errcode":
			return !value.isEmpty()
		case "success", "ok", "approved":
			text := strings.ToLower(strings.Trim(string(value.raw), `"`))
			return text == "false" || text == "0"
		}
		return value.says(name, failed)
	})
}

// Unfinished returns the field of the response that says that the work is accepted and not done, ""
// where there is none.
func (r Response) Unfinished() string {
	return r.field(func(name string, value *node) bool { return value.says(name, unfinished) })
}

// field returns the first field at the top of the response that fits, by its name in lower case
// without underscores. An object whose only member is an object is an envelope: the fields are in
// there.
func (r Response) field(fits func(name string, value *node) bool) string {
	for n := r.root(); n != nil; n = &n.members[0].value {
		for i := range n.members {
			name := string(n.members[i].name)
			if fits(strings.ReplaceAll(strings.ToLower(name), "_", ""), &n.members[i].value) {
				return name
			}
		}
		if len(n.members) != 1 {
			break
		}
	}
	return ""
}

// says reports whether a field is one for the state of the work, and has one of the texts.
func (n *node) says(name string, texts []string) bool {
	switch name {
	case "status", "state", "result", "resultcode", "outcome":
		text, _ := n.textValue()
		return slices.Contains(texts, strings.Join(strings.FieldsFunc(strings.ToLower(text), isNoLetter), ""))
	}
	return false
}

func isNoLetter(c rune) bool { return !unicode.IsLetter(c) }

func (r Response) failedWord() string {
	if r.src == nil {
		return ""
	}
	for word := range strings.FieldsFuncSeq(strings.ToLower(string(r.src.event.data)), isNoLetter) {
		if word != "error" && slices.Contains(failed, word) || word == "fault" { // <errors/> is none
			return word
		}
	}
	return ""
}

// IsBlank reports whether there is nothing in the response, or only an empty list, as a search answers
// that finds nothing.
func (r Response) IsBlank() bool {
	root := r.root()
	return root.isEmpty() || !slices.ContainsFunc(root.members, func(m member) bool { return !m.value.isEmpty() }) && len(root.items) == 0
}

// isEmpty reports whether a value says nothing: null, false, 0, also as text, blank text, or an
// object or array without content.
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

// Value returns the text of a placeholder over the response, "" where it has none.
func (r Response) Value(ref *config.Ref) string {
	if ref.Header != "" {
		return r.header.Get(ref.Header)
	}
	text, _ := r.Text(ref.Path)
	return text
}

// Text returns the only text or number that a path selects as text, digit for digit.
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
