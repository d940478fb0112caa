package console

import (
	"io"
	"mime"
	"net/http"
	"net/url"
	"strings"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/wording"
)

// withoutUnusedFields returns a form's request without the fields that its chosen answer does not use. A browser submits
// them although they are hidden. JSON clients choose their fields, so their requests stay as they are.
//
// It reads the body of a form into r.PostForm even if that exceeds maxInput, so that a refusal can show the text again.
func withoutUnusedFields(w http.ResponseWriter, r *http.Request) (*http.Request, error) {
	if r.URL.Path == "/operations/new" {
		return withoutUnusedFilters(r), nil
	}
	kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if r.Method != http.MethodPost || kind != "application/x-www-form-urlencoded" {
		return r, nil
	}
	r.Body = http.MaxBytesReader(w, r.Body, maxSheetInput)
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	used := r.Clone(r.Context())
	r.PostForm, err = url.ParseQuery(string(body))
	if err != nil {
		return nil, &wording.FieldError{Problem: "the form was damaged on its way. Open the page again", Err: err}
	}
	values := r.PostForm.Clone()
	if values.Has("sagaId") {
		dropUnusedDetails(values, explain.Action(values.Get("action")))
	}
	used.Body = io.NopCloser(strings.NewReader(values.Encode()))
	return used, nil
}

// withoutUnusedFilters is withoutUnusedFields for the form of a new operation. A link has no field for the resolution, and
// is left alone: a filter that it names must not be dropped unseen.
func withoutUnusedFilters(r *http.Request) *http.Request {
	values, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil { // validate reports it
		return r
	}
	if !values.Has("resolution") {
		return r
	}
	action := bulk.Action(values.Get("action"))
	if action != bulk.Resolve {
		values.Del("resolution")
	}
	dropUnusedDetails(values, explain.Action(values.Get("resolution")))
	if action == bulk.Replay || action == bulk.Resend || action == bulk.Redo {
		values.Del("direction")
		values.Del("step")
		values.Del("error")
	}
	used := r.Clone(r.Context())
	used.URL.RawQuery = values.Encode()
	return used
}

// dropUnusedDetails deletes the details that an answer about a step does not take.
func dropUnusedDetails(values url.Values, answer explain.Action) {
	if answer != explain.Manual {
		values.Del("reference")
	}
	if answer != explain.Manual && answer != explain.Happened {
		values.Del("response")
		values.Del("withoutResponse")
	}
}
