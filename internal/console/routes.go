package console

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/console/signin"
)

// route binds a method and path to a handler.
type route struct {
	method string
	path   string
	role   signin.Role // minimum required role
	handle func(c *Console, w http.ResponseWriter, r *http.Request) error
}

// routeTable lists all routes with their minimum roles. A scoped token reaches only the routes that
// name its role. A route for signin.Outcomes must serve nothing but the {source} in its path.
var routeTable = []route{
	{"GET", "/{$}", signin.Viewer, reloadingPage("status", (*Console).statusPage)},
	{"GET", "/find", signin.Viewer, (*Console).find},
	{"GET", "/aggregates", signin.Viewer, livePage("aggregates", (*Console).list)},
	{"GET", "/aggregates.csv", signin.Viewer, (*Console).export},
	{"GET", "/aggregates.xlsx", signin.Viewer, (*Console).export},
	{"GET", "/aggregates/{source}/{aggregateId}", signin.Viewer, livePage("aggregate", (*Console).aggregatePage)},
	{"GET", "/aggregates/{source}/{aggregateId}/cancel", signin.Operator, staticPage("confirm", (*Console).cancelPreview)},
	{"POST", "/api/aggregates/{source}/{aggregateId}/cancel", signin.Operator, actionHandler((*Console).cancel)},

	{"GET", "/api/status", signin.Viewer, query(live((*Console).status))},
	{"GET", "/api/activity", signin.Viewer, query((*Console).activity)},
	{"GET", "/api/why/{id}", signin.Viewer, query((*Console).why)},
	{"GET", "/api/aggregates/{source}/{aggregateId}", signin.Outcomes, query((*Console).outcomes)},
	{"GET", "/api/actions/{sagaId}", signin.Viewer, query((*Console).availableActions)},
	{"POST", "/api/actions/preview", signin.Operator, (*Console).previewAction},
	{"POST", "/api/actions", signin.Operator, actionHandler((*Console).performAction)},
	{"POST", "/api/results", signin.Callback, (*Console).deliverResult},

	{"GET", "/operations", signin.Viewer, reloadingPage("operations", (*Console).operationsPage)},
	{"GET", "/operations/new", signin.Operator, staticPage("plan", (*Console).newOperation)},
	{"GET", "/operations/{id}", signin.Viewer, livePage("operation", (*Console).operationPage)},
	{"GET", "/operations/{id}/items/{state}", signin.Viewer, staticPage("items", (*Console).operationItems)},
	{"GET", "/api/operations", signin.Viewer, query((*Console).operations)},
	{"POST", "/api/operations", signin.Admin, actionHandler((*Console).startOperation)},
	{"GET", "/api/operations/{id}", signin.Viewer, query((*Console).operation)},
	{"POST", "/api/operations/{id}/{action}", signin.Admin, actionHandler((*Console).changeOperation)},
	{"GET", "/api/plan", signin.Operator, query((*Console).plan)},
	{"GET", "/operations/sheet", signin.Operator, staticPage("sheet", (*Console).sheetPage)},
	{"GET", "/api/sheet", signin.Operator, (*Console).downloadSheet},
	{"POST", sheetPlanPath, signin.Operator, (*Console).previewSheet},

	{"GET", "/deadletters", signin.Viewer, reloadingPage("deadletters", (*Console).deadLettersPage)},
	{"GET", "/deadletters/retry", signin.Operator, staticPage("deadletters_retry", (*Console).planDeadLetterRetry)},
	{"GET", "/deadletters/results/{plan}", signin.Viewer, reloadingPage("deadletters_result", (*Console).deadLetterResult)},
	{"GET", "/deadletters/{id}", signin.Viewer, livePage("deadletter", (*Console).deadLetter)},
	{"GET", "/api/deadletters", signin.Viewer, query((*Console).deadLetters)},
	{"GET", "/api/deadletters/{id}", signin.Viewer, query((*Console).deadLetter)},
	{"GET", "/api/deadletters/retry", signin.Operator, query((*Console).planDeadLetters)},
	{"GET", "/api/deadletters/dismiss", signin.Operator, query((*Console).planDeadLetters)},
	{"POST", "/api/deadletters/retry", signin.Admin, actionHandler((*Console).resolveDeadLetters)},
	{"POST", "/api/deadletters/dismiss", signin.Admin, actionHandler((*Console).resolveDeadLetters)},

	{"GET", "/destinations", signin.Viewer, reloadingPage("destinations", (*Console).destinations)},
	{"GET", "/destinations/{name}", signin.Viewer, livePage("destination", (*Console).destinationPage)},
	{"GET", "/api/destinations", signin.Viewer, query((*Console).destinations)},
	{"GET", "/api/destinations/{name}", signin.Viewer, query((*Console).destination)},
	{"GET", "/api/destinations/{name}/calls", signin.Viewer, query((*Console).recentCalls)},
	{"POST", "/api/destinations/{name}/{action}", signin.Operator, actionHandler((*Console).changeDestination)},
	{"GET", "/destinations/{name}/compensate", signin.Operator, staticPage("plan", (*Console).holdPage)},
	{"GET", "/api/destinations/{name}/compensate", signin.Operator, query((*Console).planHold)},
	{"POST", "/api/destinations/{name}/compensate", signin.Admin, actionHandler((*Console).releaseHold)},
	{"GET", "/destinations/{name}/conditions/{version}", signin.Viewer, staticPage("conditions", (*Console).conditionsPage)},
	{"GET", "/api/destinations/{name}/conditions/{version}", signin.Viewer, query((*Console).conditionsPlan)},
	{"POST", "/api/destinations/{name}/conditions/{version}", signin.Admin, actionHandler((*Console).chooseConditions)},

	{"GET", "/sources", signin.Viewer, reloadingPage("sources", (*Console).sourcesPage)},

	{"GET", "/audit", signin.Viewer, staticPage("audit", (*Console).audit)},

	{"GET", "/api/openapi.yaml", signin.Viewer, serveDocument},
	{"GET", "/assets/{name}", signin.NoRole, serveAsset},
}

// routes builds the HTTP handler from routeTable.
func (c *Console) routes() http.Handler {
	mux := http.NewServeMux()
	paths := map[string][]route{}
	for _, t := range routeTable {
		paths[t.path] = append(paths[t.path], t)
	}
	for path, methods := range paths {
		mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
			if err := c.serve(methods, w, r); err != nil {
				c.fail(w, r, err)
			}
		})
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { c.fail(w, r, errNotFound) })
	guard := http.NewCrossOriginProtection()
	guard.SetDenyHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { c.fail(w, r, errCrossOrigin) }))
	return guard.Handler(mux)
}

// serve dispatches on the request method after checking that the user has the required role.
func (c *Console) serve(methods []route, w http.ResponseWriter, r *http.Request) error {
	takesForms := slices.ContainsFunc(methods, func(m route) bool { return m.method == http.MethodPost })
	if takesForms && r.Method == http.MethodGet && r.URL.RawQuery == "" && isNavigation(r) {
		// A refused form leaves this path in the address bar.
		http.Redirect(w, r, c.pageOf(r), http.StatusSeeOther)
		return nil
	}
	var allowed []string
	for _, m := range methods {
		if m.method == r.Method || m.method == http.MethodGet && r.Method == http.MethodHead {
			if err := signin.RequireForSource(r.Context(), m.role, r.PathValue("source")); err != nil {
				return err
			}
			return c.handle(m, w, r)
		}
		allowed = append(allowed, m.method)
	}
	w.Header().Set("Allow", strings.Join(allowed, ", "))
	return errMethodNotAllowed
}

// handle validates a request and passes it to its route. It leaves in r what a form has submitted, for a refusal to show.
func (c *Console) handle(m route, w http.ResponseWriter, r *http.Request) error {
	used, invalid := withoutUnusedFields(w, r)
	if err := c.admit(r.Context(), m); err != nil {
		return err
	}
	if invalid != nil {
		return &inputError{invalid}
	}
	if err := validate(w, used); err != nil {
		return &inputError{err}
	}
	return m.handle(c, w, used)
}

// admit returns errNotWritable for a write that the process is not ready for. Reads are always served.
func (c *Console) admit(ctx context.Context, m route) error {
	if m.method == http.MethodGet || c.CheckWritable == nil {
		return nil
	}
	if err := c.CheckWritable(ctx); err != nil {
		return fmt.Errorf("%w: %w", errNotWritable, err)
	}
	return nil
}
