package console

import (
	"context"
	"io/fs"
	"net/http"
	"net/url"
	"time"

	"github.com/ebbline/ebb/console/signin"
	"github.com/ebbline/ebb/saga/sagastore"
)

// Sample adds the pages of the sample order service. The console uses it only while the sample is
// an active source. Its errors are shown if they are a *StatusError.
type Sample interface {
	// Pages returns its routes, and the templates for them as templates/NAME.html.
	Pages() ([]Page, fs.FS)
	// Tab returns the text and path of its list. The list accepts the query parameter "customer".
	Tab() (text, path string)
	// Details returns what the service knows of an order, or nil.
	Details(ctx context.Context, id string) (*Details, error)
	// Cancel cancels an order in the service, which then publishes the cancel event.
	Cancel(ctx context.Context, id string, by sagastore.Action) error
}

// Page is a route of the Sample.
type Page struct {
	Method, Path string
	Role         signin.Role // minimum required role
	Live         bool        // the page refreshes automatically
	Serve        func(r *http.Request) (Response, error)
}

// Response is a redirect, or else a template to render within the console's layout.
type Response struct {
	Redirect string
	Status   int // 0 means 200
	Template string
	View     any
}

// Details is the service's own state of an aggregate. It replaces the state and facts that Ebb has.
type Details struct {
	Status           string
	Facts            []Fact
	Created, Updated time.Time
	Commands         []Command
}

// Fact is a labeled value. Link is optional.
type Fact struct{ Name, Value, Link string }

// Command is a form that posts a reason to Path.
type Command struct{ Title, Description, Path string }

// StatusError is an error with an HTTP status. Unless the status is 503, its message is shown.
type StatusError struct {
	Status int
	// InDoubt is set with status 503 if a change may have been stored.
	InDoubt bool
	Err     error
}

func (e *StatusError) Error() string { return e.Err.Error() }
func (e *StatusError) Unwrap() error { return e.Err }

// AggregatePath returns the path of an aggregate's page.
func AggregatePath(aggregate, id string) string {
	return "/aggregates/" + url.PathEscape(aggregate) + "/" + url.PathEscape(id)
}

// ReadForm decodes the request body into the struct that in points to, by its json tags. It rejects
// unknown fields.
func ReadForm(r *http.Request, in any) error {
	if _, err := readInput(r, in); err != nil {
		return &inputError{err}
	}
	return nil
}

// ReadAction returns the user and the reason of a Command.
func ReadAction(r *http.Request) (sagastore.Action, error) {
	var in reasonInput
	if err := ReadForm(r, &in); err != nil {
		return sagastore.Action{}, err
	}
	return actionOf(r, in.Reason)
}

// route returns the page as a route that exists only while the sample is active.
func (p Page) route() route {
	serve := func(c *Console, r *http.Request) (Response, error) {
		switch active, err := c.hasSample(r.Context()); {
		case err != nil:
			return Response{}, err
		case !active:
			return Response{}, errNotFound
		}
		return p.Serve(r)
	}
	if p.Live {
		serve = live(serve)
	}
	return route{p.Method, p.Path, p.Role, func(c *Console, w http.ResponseWriter, r *http.Request) error {
		out, err := serve(c, r)
		switch {
		case err != nil:
			return err
		case out.Redirect != "":
			http.Redirect(w, r, out.Redirect, http.StatusSeeOther)
			return nil
		}
		return c.render(w, r, max(out.Status, http.StatusOK), out.Template, layoutData{Live: p.Live, View: out.View})
	}}
}

// hasSample reports whether the sample is active. If the database is unavailable, it reports what
// it last knew, so that the sample's pages can respond to the outage themselves.
func (c *Console) hasSample(ctx context.Context) (bool, error) {
	if c.Sample == nil {
		return false, nil
	}
	set, err := c.Store.Sources(ctx)
	if err != nil && c.sampleActive.Load() {
		return true, nil
	}
	if err == nil {
		c.sampleActive.Store(set.HasSample())
	}
	return set.HasSample(), err
}

// isSample reports whether the aggregate type is that of the active sample.
func (c *Console) isSample(ctx context.Context, aggregate string) (bool, error) {
	set, err := c.Store.Sources(ctx)
	return c.Sample != nil && set.HasSample() && set.Get(aggregate).Sample, err
}
