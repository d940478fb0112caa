package orderpages

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"html/template"
	"log/slog"
	"net/http"
	"strings"

	"github.com/ebbline/ebb/internal/wording/theme"
	"github.com/ebbline/ebb/producer/sample/order"
	"github.com/ebbline/ebb/schemas"
)

//go:embed templates assets
var files embed.FS

var assets = theme.Assets{Prefix: Path + "assets/", Files: files}

func (s *site) serveAsset(w http.ResponseWriter, r *http.Request) {
	if !assets.Serve(w, r, r.PathValue("name")) {
		s.fail(w, r, errNotFound)
	}
}

// loadTemplates parses each page together with the layout. A page defines "title" and "content".
func (s *site) loadTemplates() error {
	funcs := template.FuncMap{
		"console": s.consoleLink,
		"look":    func(status order.Status) look { return looks[status] },
	}
	s.templates = map[string]*template.Template{}
	for _, name := range []string{"orders", "new", "order", "incidents", "simulator", "error"} {
		t, err := theme.Template(name, assets).Funcs(funcs).ParseFS(files, "templates/layout.html", "templates/"+name+".html")
		if err != nil {
			return err
		}
		s.templates[name] = t
	}
	return nil
}

// consoleLink returns the URL of a path in Ebb's console, or "" if the console's URL is unknown.
func (s *site) consoleLink(path string) string {
	if s.ConsoleURL == "" {
		return ""
	}
	return strings.TrimSuffix(s.ConsoleURL, "/") + path
}

// consoleOrderLink returns the URL of an order in Ebb's console, or "" if the console's URL is unknown.
func (s *site) consoleOrderLink(o order.Order) string {
	return s.consoleLink("/aggregates/" + schemas.AggregateOrder + "/" + o.Number())
}

// page is the data of the layout template.
type page struct {
	View         any
	Name         string // of the template
	HasSimulator bool

	CanChangeOrders    bool
	CanChangeSimulator bool
}

// render writes the named page, or nothing if it fails.
func (s *site) render(w http.ResponseWriter, r *http.Request, status int, name string, view any) error {
	p := page{
		View:               view,
		Name:               name,
		HasSimulator:       s.Simulator != nil,
		CanChangeOrders:    s.allows(r, ChangeOrders),
		CanChangeSimulator: s.allows(r, ChangeSimulator),
	}
	var b bytes.Buffer
	if err := s.templates[name].ExecuteTemplate(&b, "layout", p); err != nil {
		return fmt.Errorf("render %s: %w", name, err)
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_, _ = b.WriteTo(w) // the client may have disconnected
	return nil
}

func (s *site) allows(r *http.Request, p Permission) bool {
	_, err := s.Authorize(r, p)
	return err == nil
}

// statusError is an error whose message may be shown to the user.
type statusError struct {
	status int
	err    error
}

func (e *statusError) Error() string { return e.err.Error() }
func (e *statusError) Unwrap() error { return e.err }

func badRequest(err error) error { return &statusError{http.StatusBadRequest, err} }

var (
	errNotFound    = &statusError{http.StatusNotFound, errors.New("page not found")}
	errCrossOrigin = &statusError{http.StatusForbidden, errors.New("cross-origin request rejected")}
)

// errorView is an error as the user sees it.
type errorView struct{ Title, Detail string }

// fail responds with an error page.
func (s *site) fail(w http.ResponseWriter, r *http.Request, err error) {
	if r.Context().Err() != nil {
		return // the client has disconnected
	}
	status, detail := describe(err)
	if status == http.StatusForbidden {
		s.Logger.WarnContext(r.Context(), "request denied", "remote", r.RemoteAddr, "path", r.URL.Path, "reason", detail)
	}
	if status >= http.StatusInternalServerError {
		s.logError(r, err)
	}
	if err := s.render(w, r, status, "error", errorView{theme.ErrorTitle(status), detail}); err != nil {
		http.Error(w, detail, status)
	}
}

func (s *site) logError(r *http.Request, err error) {
	s.Logger.ErrorContext(r.Context(), "order pages: request failed", slog.String("path", r.URL.Path), slog.Any("error", err))
}

// describe returns the HTTP status of an error and a message for the user. Only errors of known
// types expose their own message.
func describe(err error) (status int, message string) {
	var known *statusError
	var down *order.UnavailableError
	switch {
	case errors.As(err, new(*http.MaxBytesError)):
		return http.StatusRequestEntityTooLarge, err.Error()
	case errors.As(err, &known):
		return known.status, err.Error()
	case errors.As(err, new(*order.InvalidError)):
		return http.StatusBadRequest, err.Error()
	case errors.As(err, new(*order.NotFoundError)):
		return http.StatusNotFound, err.Error()
	case errors.As(err, new(*order.TransitionError)):
		return http.StatusConflict, err.Error()
	case errors.As(err, &down) && down.InDoubt:
		return http.StatusServiceUnavailable,
			"The database connection was lost, and your change may have been saved. You can safely resubmit the form."
	case errors.As(err, &down):
		return http.StatusServiceUnavailable, "The database is unavailable, so nothing was changed. Try again."
	}
	return http.StatusInternalServerError, "Internal error; see the order service's log for details."
}
