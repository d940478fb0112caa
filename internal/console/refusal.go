package console

import (
	"cmp"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"strings"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/ops/sheet"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// refusal is an error in the words of a page.
type refusal struct {
	field   string // its name in the API, or "" if the error is about no single field
	problem string // one or more lines
}

// invalidField returns the error for a field's value. The API reports err, and a page says problem beside the field.
func invalidField(field, problem string, err error) error {
	return &inputError{&wording.FieldError{Field: field, Problem: problem, Err: err}}
}

// knownRefusals has the field and the words for the errors that do not carry them. Without a problem, a page uses the
// error's own words.
var knownRefusals = []struct {
	err error
	refusal
}{
	{sagastore.ErrNoSource, refusal{field: "source"}},
	{sagastore.ErrNoDestination, refusal{field: "destination"}},
	{sagastore.ErrNoSaga, refusal{"id", "nothing has this ID. To find something by another ID, use the search"}},
	{sagastore.ErrForeignResponse, refusal{field: "response"}},
	{inspect.ErrConfidential, refusal{field: "customer"}},
	{resolve.ErrNotSuccess, refusal{"response", "by the destination's result rules, this response is not a success. " +
		"Correct it, or choose another answer"}},
	{sheet.ErrInvalid, refusal{field: "sheet"}},
	{bulk.ErrState, refusal{problem: "the operation's state no longer allows this"}},
}

// refusalOf returns what a page says about the error of a request.
func refusalOf(r *http.Request, err error) refusal {
	if about, ok := errors.AsType[*wording.FieldError](err); ok {
		return refusal{about.Field, cmp.Or(about.Problem, ownWords(about.Err))}
	}
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return refusal{longestField(r), fmt.Sprintf("this is too long. The form can hold %s KiB", wording.Number(tooLarge.Limit>>10))}
	}
	if _, ok := errors.AsType[*inspect.AmbiguousError](err); ok {
		return refusal{"id", ownWords(err)}
	}
	for _, known := range knownRefusals {
		if errors.Is(err, known.err) {
			return refusal{known.field, cmp.Or(known.problem, ownWords(err))}
		}
	}
	return refusal{problem: ownWords(err)}
}

// ownWords returns the text of an error without the prefixes that its callers have added, as in "operate: ". Those name Go
// functions and actions of the API. It also omits a prefix that only classifies the error.
func ownWords(err error) string {
	text := err.Error()
	if inner := errors.Unwrap(err); inner != nil && strings.HasSuffix(": "+text, ": "+inner.Error()) {
		return ownWords(inner)
	}
	for _, class := range []error{bulk.ErrInvalid, resolve.ErrInvalid, inspect.ErrInvalidFilter} {
		text = strings.TrimPrefix(text, class.Error()+": ")
	}
	return text
}

func longestField(r *http.Request) (name string) {
	for other := range r.PostForm {
		if len(r.PostForm.Get(other)) > len(r.PostForm.Get(name)) {
			name = other
		}
	}
	return name
}

// message returns the problem with a paragraph for each line. A field refers to it by its ID.
func (f refusal) message() template.HTML {
	var out strings.Builder
	out.WriteString(`<div id="problem">`)
	for line := range strings.Lines(f.problem) {
		sentence := wording.Capitalize(strings.TrimSpace(line))
		if !strings.ContainsAny(sentence[max(len(sentence)-1, 0):], ".?:") {
			sentence += "."
		}
		fmt.Fprintf(&out, "<p>%s</p>", formatCode(sentence))
	}
	out.WriteString("</div>")
	return template.HTML(out.String()) //nolint:gosec // formatCode escapes the text
}
