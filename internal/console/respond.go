package console

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"mime"
	"net/http"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/ops/sheet"
	"github.com/ebbline/ebb/internal/outcomes"
	"github.com/ebbline/ebb/internal/parse/jsondoc"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// handler handles a request for a route.
type handler = func(c *Console, w http.ResponseWriter, r *http.Request) error

// livePage returns a handler that renders the result of read with the named template. With JavaScript, the page
// refreshes automatically.
func livePage[T any](template string, read func(c *Console, r *http.Request) (T, error)) handler {
	return pageHandler(template, layoutData{Live: true}, live(read))
}

// reloadingPage is like livePage, but reloads itself without JavaScript. It must have no fields, whose input that would discard.
func reloadingPage[T any](template string, read func(c *Console, r *http.Request) (T, error)) handler {
	return pageHandler(template, layoutData{Live: true, Reloads: true}, live(read))
}

// staticPage is like livePage but does not refresh, because that would discard form input.
func staticPage[T any](template string, read func(c *Console, r *http.Request) (T, error)) handler {
	return pageHandler(template, layoutData{}, read)
}

// pageHandler renders the result of read. A view that knows whether it has fields reloads itself while it has none.
func pageHandler[T any](template string, layout layoutData, read func(c *Console, r *http.Request) (T, error)) handler {
	return func(c *Console, w http.ResponseWriter, r *http.Request) error {
		view, err := read(c, r)
		if err != nil {
			return err
		}
		data := layout
		data.View = view
		if page, ok := any(view).(interface{ hasFields() bool }); ok {
			data.Reloads = !page.hasFields()
		}
		return c.render(w, r, http.StatusOK, template, data)
	}
}

// query returns a handler that responds with the result of read as JSON.
func query[T any](read func(c *Console, r *http.Request) (T, error)) handler {
	return func(c *Console, w http.ResponseWriter, r *http.Request) error {
		view, err := read(c, r)
		if err != nil {
			return err
		}
		return writeJSON(w, http.StatusOK, "application/json", view)
	}
}

// actionResult is the result of an action.
type actionResult struct {
	Result any    // response body for JSON requests
	Page   string // redirect target for form submissions
}

// reasonInput holds the reason that every action requires.
type reasonInput struct {
	Reason string `json:"reason"`
}

func (in reasonInput) reason() string { return in.Reason }

// actionHandler returns a handler for an action. It decodes the input from a form or a JSON object.
func actionHandler[In interface{ reason() string }](
	do func(c *Console, r *http.Request, in In, by sagastore.Action) (actionResult, error),
) handler {
	return func(c *Console, w http.ResponseWriter, r *http.Request) error {
		var in In
		isForm, err := readInput(r, &in)
		if err != nil {
			return &inputError{err}
		}
		by, err := actionOf(r, in.reason())
		if err != nil {
			return err
		}
		d, err := do(c, r, in, by)
		if err != nil {
			return err
		}
		c.sharedChecks.invalidate() // the next page must not show checks that began before the action
		if isForm {
			http.Redirect(w, r, d.Page, http.StatusSeeOther)
			return nil
		}
		return writeJSON(w, http.StatusOK, "application/json", d.Result)
	}
}

// actionOf validates the reason and attributes it to the request's user.
func actionOf(r *http.Request, reason string) (sagastore.Action, error) {
	reason, err := sagastore.ParseReason(reason)
	if err != nil {
		return sagastore.Action{}, invalidField("reason", "the reason "+err.Error(), fmt.Errorf("reason %w", err))
	}
	return sagastore.Action{Who: signin.UserOf(r.Context()).Name, Reason: reason}, nil
}

// hasRole reports whether the request's user has the role or a higher one.
func hasRole(r *http.Request, role signin.Role) bool { return signin.UserOf(r.Context()).Role >= role }

// maxInput is the maximum request body size in bytes.
const maxInput = 64 << 10

// maxSheetInput replaces maxInput for an answer sheet. It is the most that http.Request.ParseForm reads.
const maxSheetInput = 10 << 20

func isJSON(r *http.Request) bool {
	kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	return kind == "application/json"
}

// isFromPage reports whether a request is for a page, or comes from a form.
func isFromPage(r *http.Request) bool {
	return !strings.HasPrefix(r.URL.Path, "/api/") || signin.IsForm(r) || isNavigation(r)
}

// isNavigation reports whether a browser will show the response. Accepting HTML does not tell, because Java's client
// does so by default.
func isNavigation(r *http.Request) bool {
	return strings.Contains(r.Header.Get("Accept"), "application/xhtml+xml")
}

// readInput reads a form or a JSON object. It rejects unknown fields.
func readInput(r *http.Request, in any) (isForm bool, err error) {
	if r.URL.RawQuery != "" {
		return false, errors.New("query parameters are not supported here; send the fields in the body")
	}
	if r.Header.Get("Content-Type") == "" { // not from a page, so the response must not be HTML
		return false, errors.New("send a JSON request body with Content-Type: application/json")
	}
	if !isJSON(r) {
		if err := r.ParseForm(); err != nil {
			return true, err
		}
		return true, decodeForm(in, r.PostForm)
	}
	d := json.NewDecoder(r.Body)
	d.DisallowUnknownFields()
	if err := d.Decode(in); err != nil {
		return false, err
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return false, errors.New("request body must contain a single JSON value")
	}
	return false, nil
}

func writeJSON(w http.ResponseWriter, status int, kind string, v any) error {
	text, err := jsondoc.Marshal(v)
	if err != nil {
		return err
	}
	write(w, status, kind, append(text, '\n'))
	return nil
}

func write(w http.ResponseWriter, status int, kind string, body []byte) {
	w.Header().Set("Content-Type", kind)
	w.WriteHeader(status)
	_, _ = w.Write(body) // the client may have disconnected
}

// render buffers the whole page before writing it. For a poll, it renders only the content and
// the navigation.
func (c *Console) render(w http.ResponseWriter, r *http.Request, status int, name string, f layoutData) error {
	f.User = signin.UserOf(r.Context())
	f.Path = strings.TrimPrefix(r.URL.Path, "/api")
	f.Query = r.URL.Query()
	if r.Method == http.MethodPost {
		f.StandIn = c.pageOf(r)
	}
	part := "layout"
	if isPoll(r) && f.Live {
		part = "poll"
		w.Header().Set(signin.PollHeader, "1") // distinguishes the response from a proxy's own page
	}
	if f.Viewer() {
		f.Sidebar = c.readSidebar(r)
	}
	var b bytes.Buffer
	if err := c.templates[name].ExecuteTemplate(&b, part, f); err != nil {
		return fmt.Errorf("render %s: %w", name, err)
	}
	write(w, status, "text/html; charset=utf-8", b.Bytes())
	return nil
}

// inputError indicates invalid form or JSON input.
type inputError struct{ error }

func (e *inputError) Unwrap() error { return e.error }

// statusError is an error with an HTTP status. Unless the status is 503, its message is shown.
type statusError struct {
	status int
	err    error
}

func (e *statusError) Error() string { return e.err.Error() }
func (e *statusError) Unwrap() error { return e.err }

var (
	errNotFound         = errors.New("page not found")
	errMethodNotAllowed = errors.New("method not allowed")
	errCrossOrigin      = errors.New("cross-origin request rejected")
	errNotWritable      = errors.New("not ready for writes")
)

// problem is an RFC 9457 problem details response.
type problem struct {
	Title  string `json:"title"`
	Status int    `json:"status"`
	Detail string `json:"detail"`
	// RepeatOf is the ID of the event that the requested one repeats.
	RepeatOf string `json:"repeatOf,omitempty"`
}

// fail responds with an error page, or with problem details for JSON API clients. Only errors of
// known types expose their message.
func (c *Console) fail(w http.ResponseWriter, r *http.Request, err error) {
	if r.Context().Err() != nil && errors.Is(err, r.Context().Err()) {
		return // the client has disconnected
	}
	p := problem{Status: statusOf(err), Detail: err.Error()}
	p.Title = http.StatusText(p.Status)
	if repeat, ok := errors.AsType[*outcomes.RepeatError](err); ok {
		p.RepeatOf = repeat.RepeatOf
	}
	switch {
	case p.Status == http.StatusInternalServerError:
		c.Logger.ErrorContext(r.Context(), "console: request failed", slog.String("path", r.URL.Path), slog.Any("error", err))
		p.Detail = "internal error; see the console log for details"
	case p.Status == http.StatusForbidden:
		c.recordDenial(r, err)
	case errors.Is(err, errNotWritable):
		w.Header().Set("Retry-After", "1")
		p.Detail = "Ebb has not yet verified the database or loaded the event schemas, so nothing was changed. Try again."
	case p.Status == http.StatusServiceUnavailable:
		c.Logger.WarnContext(r.Context(), "console: database unavailable", slog.String("path", r.URL.Path), slog.Any("error", err))
		w.Header().Set("Retry-After", "1")
		p.Detail = "The database is unavailable, so nothing was changed. Try again."
		if isPoll(r) {
			p.Detail = "The database is unreachable or not responding"
		}
	}
	refused := refusal{problem: p.Detail}
	if p.Status < http.StatusInternalServerError {
		refused = refusalOf(r, err)
	}
	switch {
	case isPoll(r): // the page shows the detail
		p.Detail = refused.problem
		err = writeJSON(w, p.Status, "application/problem+json", p)
	case isFromPage(r):
		err = c.renderError(w, r, p.Status, err, refused)
	default:
		err = writeJSON(w, p.Status, "application/problem+json", p)
	}
	if err != nil {
		http.Error(w, p.Detail, p.Status)
	}
}

// statusOf returns the HTTP status for an error.
func statusOf(err error) int {
	var known *statusError
	switch {
	case errors.Is(err, errNotWritable):
		return http.StatusServiceUnavailable
	case errors.As(err, &known):
		return known.status
	case errors.As(err, new(*http.MaxBytesError)):
		return http.StatusRequestEntityTooLarge
	case errors.As(err, new(*inputError)), errors.Is(err, bulk.ErrInvalid), errors.Is(err, resolve.ErrInvalid),
		errors.Is(err, sheet.ErrInvalid),
		errors.Is(err, inspect.ErrInvalidFilter), errors.As(err, new(*inspect.AmbiguousError)):
		return http.StatusBadRequest
	case errors.As(err, new(*signin.ForbiddenError)), errors.Is(err, errCrossOrigin), errors.Is(err, inspect.ErrConfidential):
		return http.StatusForbidden
	case errors.Is(err, errNotFound), bulk.IsNotFound(err):
		return http.StatusNotFound
	case errors.Is(err, errMethodNotAllowed):
		return http.StatusMethodNotAllowed
	case bulk.IsRejected(err), errors.As(err, new(*keyring.KeyError)), errors.As(err, new(*outcomes.RepeatError)):
		return http.StatusConflict
	case errors.As(err, new(*outcomes.TooManyWaitersError)):
		return http.StatusTooManyRequests
	case errors.As(err, new(*pgconn.ConnectError)), errors.Is(err, context.DeadlineExceeded):
		return http.StatusServiceUnavailable
	}
	return http.StatusInternalServerError
}
