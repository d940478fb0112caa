package console

import (
	"net/http"
	"strings"

	"github.com/ebbline/ebb/console/signin"
)

// route binds a method and path to a handler.
type route struct {
	method string
	path   string
	role   signin.Role // minimum required role
	handle func(c *Console, w http.ResponseWriter, r *http.Request) error
}

// table lists all routes.
var table = []route{
	{"GET", "/{$}", signin.Viewer, page("status", (*Console).status)},
	{"GET", "/find", signin.Viewer, (*Console).find},
	{"GET", "/orders", signin.Viewer, page("orders", (*Console).orders)},
	{"GET", "/orders/new", signin.Operator, still("new", (*Console).blank)},
	{"POST", "/orders", signin.Operator, (*Console).create},
	{"GET", "/orders/{id}", signin.Viewer, page("order", (*Console).order)},
	{"GET", "/orders/{id}/{action}", signin.Operator, still("cancel", (*Console).cancelPreview)},
	{"POST", "/orders/{id}/{action}", signin.Operator, move((*Console).changeOrder)},

	{"GET", "/api/status", signin.Viewer, query(live((*Console).status))},
	{"GET", "/api/why/{id}", signin.Viewer, query((*Console).why)},
	{"GET", "/api/actions/{saga}", signin.Viewer, query((*Console).moves)},
	{"POST", "/api/actions", signin.Operator, move((*Console).makeMove)},

	{"GET", "/operations", signin.Viewer, page("operations", (*Console).operations)},
	{"GET", "/operations/new", signin.Operator, still("plan", (*Console).newOperation)},
	{"GET", "/operations/{id}", signin.Viewer, page("operation", (*Console).operation)},
	{"GET", "/api/operations", signin.Viewer, query((*Console).operations)},
	{"POST", "/api/operations", signin.Admin, move((*Console).begin)},
	{"GET", "/api/operations/{id}", signin.Viewer, query((*Console).operation)},
	{"POST", "/api/operations/{id}/{action}", signin.Admin, move((*Console).changeOperation)},
	{"GET", "/api/plan", signin.Operator, query((*Console).plan)},

	{"GET", "/deadletters", signin.Viewer, page("deadletters", (*Console).deadLetters)},
	{"GET", "/deadletters/redrive", signin.Operator, still("redrive", (*Console).planRedrive)},
	{"GET", "/deadletters/{id}", signin.Viewer, page("deadletter", (*Console).deadLetter)},
	{"GET", "/api/deadletters", signin.Viewer, query((*Console).deadLetters)},
	{"GET", "/api/deadletters/{id}", signin.Viewer, query((*Console).deadLetter)},
	{"GET", "/api/deadletters/redrive", signin.Operator, query((*Console).planLetters)},
	{"GET", "/api/deadletters/dismiss", signin.Operator, query((*Console).planLetters)},
	{"POST", "/api/deadletters/redrive", signin.Admin, move((*Console).endLetters)},
	{"POST", "/api/deadletters/dismiss", signin.Admin, move((*Console).endLetters)},

	{"GET", "/destinations", signin.Viewer, page("destinations", (*Console).destinations)},
	{"GET", "/destinations/{name}", signin.Viewer, page("destination", (*Console).destination)},
	{"GET", "/api/destinations", signin.Viewer, query((*Console).destinations)},
	{"GET", "/api/destinations/{name}", signin.Viewer, query((*Console).destination)},
	{"POST", "/api/destinations/{name}/compare", signin.Operator, (*Console).compare},
	{"POST", "/api/destinations/{name}/{action}", signin.Operator, move((*Console).changeDestination)},
	{"GET", "/destinations/{name}/compensate", signin.Operator, still("plan", (*Console).holdPage)},
	{"GET", "/api/destinations/{name}/compensate", signin.Operator, query((*Console).planHold)},
	{"POST", "/api/destinations/{name}/compensate", signin.Admin, move((*Console).releaseHold)},

	{"GET", "/simulator", signin.Viewer, page("simulator", (*Console).simulated)},
	{"GET", "/api/simulator", signin.Viewer, query((*Console).simulated)},
	{"POST", "/api/simulator", signin.Admin, move((*Console).changeRates)},

	{"GET", "/api/openapi.yaml", signin.Viewer, serveDocument},
	{"GET", "/assets/{name}", signin.NoRole, serveAsset},
}

// routes builds the HTTP handler from table.
func (c *Console) routes() http.Handler {
	mux := http.NewServeMux()
	paths := map[string][]route{}
	for _, t := range table {
		paths[t.path] = append(paths[t.path], t)
	}
	for path, methods := range paths {
		mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
			if err := c.serve(methods, w, r); err != nil {
				c.fail(w, r, err)
			}
		})
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { c.fail(w, r, errNoPage) })
	guard := http.NewCrossOriginProtection()
	guard.SetDenyHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { c.fail(w, r, errForeign) }))
	return guard.Handler(mux)
}

// serve dispatches on the request method after checking that the user has the required role.
func (c *Console) serve(methods []route, w http.ResponseWriter, r *http.Request) error {
	var allowed []string
	for _, m := range methods {
		if m.method == r.Method || m.method == http.MethodGet && r.Method == http.MethodHead {
			if err := signin.Require(r.Context(), m.role); err != nil {
				return err
			}
			if err := validate(w, r); err != nil {
				return &inputError{err}
			}
			return m.handle(c, w, r)
		}
		allowed = append(allowed, m.method)
	}
	w.Header().Set("Allow", strings.Join(allowed, ", "))
	return errMethod
}
