package console

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// recordDenial logs a request that is answered with 403, and adds it to the audit log. It omits the query, which may name
// a customer.
func (c *Console) recordDenial(r *http.Request, reason error) {
	// A client must not be able to prevent the entry by disconnecting.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), liveTimeout)
	defer cancel()
	user := signin.UserOf(ctx).Name
	c.Logger.WarnContext(ctx, "request denied", "user", user, "remote", r.RemoteAddr, "method", r.Method, "path", r.URL.Path, "reason", reason)
	if c.CheckWritable != nil && c.CheckWritable(ctx) != nil {
		return
	}
	route := cmp.Or(r.Pattern, "console") // a cross-origin request is denied before it has a route
	if r.Method == http.MethodPost {
		route = "POST " + route
	}
	by := sagastore.Action{Who: user, Reason: fmt.Sprintf("%.200s: %.250s", r.URL.Path, reason)}
	if err := sagastore.RecordDenial(ctx, c.Pool, route, by); err != nil {
		c.Logger.ErrorContext(ctx, "failed to add a denied request to the audit log", "error", err)
	}
}
