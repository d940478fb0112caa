package console

import (
	"errors"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/ebbline/ebb/console/signin"
	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/ops/health"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/sagastore"
)

// status returns the pipeline's current status and problems.
func (c *Console) status(r *http.Request) (health.Status, error) {
	return c.Checks.Status(r.Context())
}

// statusView is the status with the API's own error for each problem.
type statusView struct {
	health.Status
	Causes   []inspect.Cause // of each finding; zero for one that has no impact
	Activity *activityView   // nil if it could not be read
	Graphs   []graph
}

func (c *Console) statusPage(r *http.Request) (v statusView, err error) {
	name, err := rangeName(r)
	if err != nil {
		return v, err
	}
	var reads errgroup.Group
	reads.Go(func() error {
		activity, err := c.activityView(r.Context(), name)
		if err != nil && !errors.Is(err, inspect.ErrInvalidFilter) {
			// The problems matter most when the database is too slow for the charts.
			c.Logger.WarnContext(r.Context(), "failed to read activity", "error", err)
			return nil
		}
		v.Activity = &activity
		return err
	})
	reads.Go(func() (err error) { v.Status, err = c.status(r); return err })
	if err := reads.Wait(); err != nil {
		return v, err
	}
	versions, err := c.Store.Versions(r.Context())
	if err != nil {
		return v, err
	}
	v.Graphs = graphsOf(v.Status, sagastore.Latest(versions))
	v.Causes = make([]inspect.Cause, len(v.Findings))
	for i, f := range v.Findings {
		if f.Impact != nil {
			v.Causes[i] = f.Impact.Cause
		}
	}
	return v, nil
}

// sourceOf returns the source that a pipeline component stands for, or "".
func sourceOf(c health.Component) string {
	if name, ok := strings.CutPrefix(c.Name, "source "); ok {
		return name
	}
	return ""
}

// remedy is a button for the action that unblocks waiting aggregates.
type remedy struct {
	Title string
	Path  string
	// ReadOnly reports whether a viewer may open Path.
	ReadOnly bool
}

// remedyOf returns the remedy for a cause, or nil if the console does not offer one.
func remedyOf(c inspect.Cause) *remedy {
	at := "/destinations/" + url.PathEscape(c.Destination)
	switch {
	case c.Kind == inspect.Paused:
		return &remedy{Title: "Resume " + c.Destination + "…", Path: at, ReadOnly: true}
	case c.Kind == inspect.Held:
		return &remedy{Title: "Review held sagas…", Path: at + "/compensate"}
	case c.Kind == inspect.Unreadable:
		return &remedy{Title: "View dead letters", Path: "/deadletters", ReadOnly: true}
	case c.BulkRetry:
		selection := url.Values{"action": {string(bulk.Retry)}, "destination": {c.Destination},
			"direction": {c.Filter.Direction}, "code": {string(c.Filter.Code)}, "error": {c.Filter.Error},
		}
		return &remedy{Title: "Retry all…", Path: "/operations/new?" + selection.Encode()}
	}
	return nil
}

// why explains the state of the aggregate that matches an arbitrary ID.
func (c *Console) why(r *http.Request) (inspect.Explanation, error) {
	return inspect.Why(r.Context(), c.configFor(r), r.PathValue("id"))
}

// configFor returns the configuration for a query that may match confidential values.
func (c *Console) configFor(r *http.Request) inspect.StatusConfig {
	cfg := c.StatusConfig
	cfg.Admin = signin.UserOf(r.Context()).Role >= signin.Admin
	return cfg
}
