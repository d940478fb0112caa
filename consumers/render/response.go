package render

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/expr"
	"github.com/ebbline/ebb/internal/jsondoc"
)

// Response exposes an HTTP response to expressions. It is parsed lazily and leniently, so the
// leading fields of a truncated body are still readable. The zero value stands for no response.
type Response struct {
	status    int
	header    http.Header
	body      []byte
	stored    bool
	truncated bool
	parse     func() *jsondoc.Node
}

// NewResponse returns a response as it was received. If status is 0 or header is nil, reading that
// variable is an evaluation error.
func NewResponse(status int, header http.Header, body []byte) Response {
	return Response{status: status, header: header, body: body}.parsed()
}

// StoredResponse is NewResponse for a response that was redacted, and possibly truncated, for
// storage. An expression that depends on a value containing Mask, or on the missing part, fails with
// an error that wraps [expr.ErrUnavailable].
func StoredResponse(status int, header http.Header, body []byte, truncated bool) Response {
	return Response{status: status, header: header, body: body, stored: true, truncated: truncated}.parsed()
}

func (r Response) parsed() Response {
	body, truncated := r.body, r.truncated
	r.parse = sync.OnceValue(func() *jsondoc.Node {
		root := jsondoc.ParsePartial(body)
		if root != nil && truncated {
			root.Invalid = true
		}
		return root
	})
	return r
}

// Status returns the status code, or 0 if it is unknown.
func (r Response) Status() int { return r.status }

// Body returns the raw body.
func (r Response) Body() []byte { return r.body }

// IsJSON reports whether a body is one JSON document.
func IsJSON(body []byte) bool { return jsondoc.Parse(body) != nil }

func (r Response) root() *jsondoc.Node {
	if r.parse == nil {
		return nil
	}
	return r.parse()
}

// document returns the parsed body. name identifies the response in errors.
func (r Response) document(name string) expr.Value {
	switch {
	case r.parse == nil:
		return expr.Unavailable(name + " is not available")
	case r.root() == nil:
		return expr.Unavailable(name + " is not JSON")
	}
	return expr.Document(r.root(), r.stored)
}

// variable returns the value of status, header or body.
func (r Response) variable(name string) expr.Value {
	switch {
	case name == expr.Status && r.status != 0:
		return expr.Int(r.status)
	case name == expr.Header && r.header != nil:
		return expr.Headers(r.header, r.stored)
	case name != expr.Body || r.parse == nil:
		return expr.Unavailable("the response " + name + " is not available")
	case r.truncated || r.stored && bytes.Contains(r.body, []byte(Mask)):
		return expr.Unavailable("the stored body is truncated or redacted")
	}
	return expr.String(string(r.body))
}

// IsComplete reports whether the body is a complete JSON object or array.
func (r Response) IsComplete() bool {
	root := r.root()
	return root != nil && !root.Invalid && (root.Kind == jsondoc.Object || root.Kind == jsondoc.Array)
}

// IsHTML reports whether the body is HTML, which indicates a proxy or login page rather than
// an API.
func (r Response) IsHTML() bool {
	start := bytes.ToLower(r.body[:min(len(r.body), 1024)])
	return bytes.HasPrefix(bytes.TrimLeft(start, "\ufeff \t\r\n"), []byte("<")) &&
		(bytes.Contains(start, []byte("<html")) || bytes.Contains(start, []byte("<!doctype html")))
}

// Matches reports whether a condition is nil or true for the response.
func (r Response) Matches(c *expr.Expr) bool {
	if c == nil {
		return true
	}
	ok, _ := Scope{Response: r}.Test(c)
	return ok
}

// CanEvaluate reports whether a condition evaluates without an error.
func (r Response) CanEvaluate(c *expr.Expr) bool {
	_, err := Scope{Response: r}.Test(c)
	return err == nil
}

// Unreadable returns the name of the first value that cannot be read, or "" if there is none. A
// field that is absent from a complete response is not unreadable.
func (r Response) Unreadable(refs []*config.Ref) string {
	for _, ref := range refs {
		if ref.Header != "" && !ref.Optional && r.header.Get(ref.Header) == "" ||
			ref.Header == "" && !r.IsComplete() && find(r.root(), ref.Path) == nil {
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
	return r.field(func(name string, value *jsondoc.Node) bool {
		switch name {
		case "error", "errors", "errorcode", "errcode":
			return !isEmpty(value)
		case "success", "ok", "approved":
			text := strings.ToLower(strings.Trim(string(value.Raw), `"`))
			return text == "false" || text == "0"
		}
		return hasStatus(value, name, failureStatuses)
	})
}

// PendingField returns the name of a field that indicates that the call is still pending, or ""
// if there is none.
func (r Response) PendingField() string {
	return r.field(func(name string, value *jsondoc.Node) bool { return hasStatus(value, name, pendingStatuses) })
}

// field returns the first top-level field that matches. Names are lowercased and stripped of
// underscores. An object whose only member is another object is treated as an envelope and
// unwrapped.
func (r Response) field(match func(name string, value *jsondoc.Node) bool) string {
	for n := r.root(); n != nil; n = &n.Members[0].Value {
		for i := range n.Members {
			name := string(n.Members[i].Name)
			if match(strings.ReplaceAll(strings.ToLower(name), "_", ""), &n.Members[i].Value) {
				return name
			}
		}
		if len(n.Members) != 1 {
			break
		}
	}
	return ""
}

// hasStatus reports whether name is a status field whose value is one of texts.
func hasStatus(n *jsondoc.Node, name string, texts []string) bool {
	switch name {
	case "status", "state", "result", "resultcode", "outcome":
		text := scalar(n)
		return slices.Contains(texts, strings.Join(strings.FieldsFunc(strings.ToLower(text), isNonLetter), ""))
	}
	return false
}

func isNonLetter(c rune) bool { return !unicode.IsLetter(c) }

func (r Response) failureKeyword() string {
	for word := range strings.FieldsFuncSeq(strings.ToLower(string(r.body)), isNonLetter) {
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
	return isEmpty(root) || !slices.ContainsFunc(root.Members, func(m jsondoc.Member) bool { return !isEmpty(&m.Value) }) && len(root.Items) == 0
}

// isEmpty reports whether a value is null, false, zero, a blank or all-zero string, or an
// empty object or array.
func isEmpty(n *jsondoc.Node) bool {
	if n == nil {
		return true
	}
	switch string(n.Raw) {
	case "null", "false", "0":
		return true
	}
	text, isText := scalar(n), n.Kind == jsondoc.String
	return isText && strings.Trim(text, " \t\r\n0") == "" || (n.Kind == jsondoc.Object || n.Kind == jsondoc.Array) && len(n.Members)+len(n.Items) == 0
}

// Value returns the string or number that ref selects, or "" if there is none.
func (r Response) Value(ref *config.Ref) string {
	if ref.Header != "" {
		return r.header.Get(ref.Header)
	}
	text, _ := r.Text(ref.Path)
	return text
}

// Text returns the single string or number that path selects. Numbers keep every digit.
func (r Response) Text(path config.Path) (string, bool) {
	switch n := find(r.root(), path); {
	case n != nil && n.Kind == jsondoc.Number:
		return string(n.Raw), true
	case n != nil && n.Kind == jsondoc.String:
		return n.Text()
	}
	return "", false
}
