package console

import (
	"strings"

	"github.com/ebbline/ebb/internal/outcomes"
)

// APIRoutes maps each API route to its minimum role.
func APIRoutes() map[string]string {
	out := map[string]string{}
	for _, r := range routeTable {
		if strings.HasPrefix(r.path, "/api/") {
			out[r.method+" "+r.path] = r.role.String()
		}
	}
	return out
}

// Routes returns the method and the path pattern of every route.
func Routes() (out [][2]string) {
	for _, r := range routeTable {
		out = append(out, [2]string{r.method, r.path})
	}
	return out
}

// Waiting returns the number of requests that are waiting for an outcome.
func (c *Console) Waiting() int { return c.querier.Waiters() }

// LimitWaiting replaces maxWaiting. It must precede all requests.
func (c *Console) LimitWaiting(n int) { c.querier = outcomes.NewQuerier(c.Pool, c.Store, n) }
