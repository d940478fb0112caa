package render

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"github.com/ebbline/ebb/consumers/config"
)

// Reply is a reply to a call, for conditions and placeholders. It is parsed at its first use, and
// as far as it can be read: one that is cut off still has its first fields. The zero value has no
// body.
type Reply struct {
	header http.Header
	src    *sources
}

// NewReply returns a reply; header may be nil.
func NewReply(header http.Header, body []byte) Reply {
	return Reply{header, &sources{event: document{data: body, parse: parseReply}}}
}

// Body returns the raw body.
func (r Reply) Body() []byte {
	if r.src == nil {
		return nil
	}
	return r.src.event.data
}

// IsJSON reports whether a body is one JSON document.
func IsJSON(body []byte) bool { return parseDocument(body) != nil }

func (r Reply) root() *node {
	if r.src == nil {
		return nil
	}
	return r.src.event.node()
}

// IsWhole reports whether the body is a JSON object or array, and nothing of it is missing.
func (r Reply) IsWhole() bool {
	root := r.root()
	return root != nil && !root.broken && (root.kind == kindObject || root.kind == kindArray)
}

// IsPage reports whether the body is a web page: such a reply is from a proxy or a login, not from
// an API.
func (r Reply) IsPage() bool {
	if r.src == nil {
		return false
	}
	start := bytes.ToLower(r.src.event.data[:min(len(r.src.event.data), 1024)])
	return bytes.HasPrefix(bytes.TrimLeft(start, "\ufeff \t\r\n"), []byte("<")) &&
		(bytes.Contains(start, []byte("<html")) || bytes.Contains(start, []byte("<!doctype html")))
}

// Matches evaluates a condition over the reply, by the truth table of this package.
func (r Reply) Matches(c *config.Condition) bool {
	if r.src == nil {
		return (&sources{}).matches(c)
	}
	return r.src.matches(c)
}

// Decides reports whether the result of a condition can be relied on: the reply is whole, or has
// every value that the condition reads.
func (r Reply) Decides(c *config.Condition) bool {
	return r.IsWhole() || !slices.ContainsFunc(c.Paths(), func(p config.Path) bool { return !r.has(p) })
}

// Mentions reports whether the reply has a value that the condition reads.
func (r Reply) Mentions(c *config.Condition) bool { return slices.ContainsFunc(c.Paths(), r.has) }

func (r Reply) has(p config.Path) bool { return r.root().find(p).count > 0 }

// Unreadable returns the first of the placeholders whose value cannot be read, "" where there is
// none. A whole reply may lack a field.
func (r Reply) Unreadable(refs []*config.Ref) string {
	for _, ref := range refs {
		if ref.Header != "" && r.header.Get(ref.Header) == "" || ref.Header == "" && !r.IsWhole() && !r.has(ref.Path) {
			return ref.Name
		}
	}
	return ""
}

// Texts by which a reply says how far the work is, in lower case and without what is no letter.
var (
	failed     = []string{"error", "fail", "failed", "failure", "decline", "declined", "denied", "rejected", "refused", "partial", "partiallycaptured", "partiallyrefunded"}
	unfinished = []string{"pending", "processing", "inprogress", "queued", "submitted", "accepted", "onhold", "authorized", "requiresaction", "requirescapture"}
)

// Denial returns the field of the reply that says that the request has failed, wholly or in part,
// "" where there is none. Some APIs answer so with status 200. Of a reply that is not JSON, it
// returns the word that says it.
func (r Reply) Denial() string {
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

// Unfinished returns the field of the reply that says that the work is accepted and not done, ""
// where there is none.
func (r Reply) Unfinished() string {
	return r.field(func(name string, value *node) bool { return value.says(name, unfinished) })
}

// field returns the first field at the top of the reply that fits, by its name in lower case
// without underscores. An object whose only member is an object is an envelope: the fields are in
// there.
func (r Reply) field(fits func(name string, value *node) bool) string {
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

func (r Reply) failedWord() string {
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

// IsBlank reports whether there is nothing in the reply, or only an empty list, as a search answers
// that finds nothing.
func (r Reply) IsBlank() bool {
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

// Value returns the text of a placeholder over the reply, "" where it has none.
func (r Reply) Value(ref *config.Ref) string {
	if ref.Header != "" {
		return r.header.Get(ref.Header)
	}
	text, _ := r.Text(ref.Path)
	return text
}

// Text returns the only text or number that a path selects as text, digit for digit.
func (r Reply) Text(path config.Path) (string, bool) {
	found := r.root().find(path)
	switch {
	case found.count != 1:
		return "", false
	case found.one.kind == kindNumber:
		return string(found.one.raw), true
	}
	return found.one.textValue()
}
