package console

import (
	"net/http"
	"sync"

	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// status returns the pipeline's current status and problems, which the caller must not change.
func (c *Console) status(r *http.Request) (health.Status, error) {
	return c.sharedChecks.status(r.Context(), c.Checks.Status)
}

// statusView is the data of the Status page.
type statusView struct {
	health.Status
	Problems problemTable
	Graphs   []graph
	// History is nil if it could not be read.
	History *historyView
}

// historyView is what has happened recently.
type historyView struct {
	Activity activityView
	Undone   undoneTable
}

// undoneTable lists the newest undone aggregates.
type undoneTable struct {
	scope
	Rows []inspect.Summary
}

const (
	// newestUndone is the number of undone orders on the Status page.
	newestUndone = 5
	// maxLeadingHeight is the height in pixels up to which the graphs leave room for problems below them
	// on a laptop's screen.
	maxLeadingHeight = 340
)

// ProblemsFirst reports whether the graphs would push the problems out of view.
func (v statusView) ProblemsFirst() bool {
	height := 0
	for _, g := range v.Graphs {
		height += g.outerHeight()
	}
	return height > maxLeadingHeight
}

func (c *Console) statusPage(r *http.Request) (v statusView, err error) {
	period, err := selectedRange(r)
	if err != nil {
		return v, err
	}
	var reads sync.WaitGroup
	reads.Go(func() {
		history, err := c.history(r, period)
		if err != nil {
			// The problems matter most when the database is too slow for the charts.
			c.Logger.WarnContext(r.Context(), "console: failed to read activity", "error", err)
			return
		}
		v.History = &history
	})
	v.Status, err = c.status(r)
	reads.Wait()
	if err != nil {
		return v, err
	}
	versions, err := c.Store.Definitions.Versions(r.Context())
	if err != nil {
		return v, err
	}
	v.Graphs = graphsOf(v.Status, sagastore.Latest(versions))
	v.Problems = problemGroups(v.Status, hasRole(r, signin.Operator))
	return v, nil
}

func (c *Console) history(r *http.Request, period inspect.Range) (v historyView, err error) {
	v.Activity, err = c.activityView(r.Context(), period)
	if err != nil {
		return v, err
	}
	v.Undone.Rows, err = c.aggregates(r, inspect.ListFilter{Filter: inspect.Filter{Status: wording.Undone}, Limit: newestUndone})
	if err != nil {
		return v, err
	}
	var types []string
	for _, row := range v.Undone.Rows {
		types = append(types, row.Aggregate)
	}
	v.Undone.scope, err = c.readScope(r.Context(), types...)
	return v, err
}

// why explains the state of the aggregate that matches an arbitrary ID.
func (c *Console) why(r *http.Request) (inspect.Explanation, error) {
	return inspect.Why(r.Context(), c.configFor(r), r.PathValue("id"))
}

// configFor returns the configuration for a query that may match confidential values.
func (c *Console) configFor(r *http.Request) inspect.StatusConfig {
	cfg := c.StatusConfig
	cfg.Admin = hasRole(r, signin.Admin)
	return cfg
}
