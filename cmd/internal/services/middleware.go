package services

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/ebbline/ebb/console/signin"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/saga/service"
)

// PublicHandler returns the client-facing handler. It serves health checks without authentication,
// and h to authenticated users.
func PublicHandler(g *signin.Gate, ops *lifecycle.Ops, h http.Handler) http.Handler {
	mux := http.NewServeMux()
	ops.Status(mux)
	mux.Handle("/", g.Handler(h))
	return mux
}

// requireReady rejects writes with 503 until the database identity is verified and the schemas are
// loaded.
func requireReady(s *service.Session, next http.Handler) http.Handler {
	verified := func(context.Context) error { return s.Guard.Verified() }
	return gateWrites(requireSchemas(next, s.Schemas.Check), verified, problem{"database-not-admitted", "Database verification in progress",
		"the database identity has not been verified yet; nothing was changed, so retry the request"})
}

// requireSchemas rejects writes until check reports that the schema IDs are known.
func requireSchemas(next http.Handler, check func(context.Context) error) http.Handler {
	return gateWrites(next, check, problem{"schemas-unknown", "Schema registry unavailable",
		"event schemas have not been loaded yet; nothing was changed, so retry the request"})
}

// problem describes why a write is rejected with 503.
type problem struct{ kind, title, detail string }

// gateWrites rejects writes with the given problem until check returns nil. Reads are always
// served.
func gateWrites(next http.Handler, check func(context.Context) error, p problem) http.Handler {
	return http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet || r.Method == http.MethodHead || check(r.Context()) == nil {
			next.ServeHTTP(rw, r)
			return
		}
		rw.Header().Set("Content-Type", "application/problem+json")
		rw.Header().Set("Retry-After", "1")
		rw.WriteHeader(http.StatusServiceUnavailable)
		_ = json.NewEncoder(rw).Encode(map[string]any{
			"type": "urn:ebb:problem:" + p.kind, "title": p.title, "status": http.StatusServiceUnavailable,
			"detail": p.detail, "instance": r.URL.Path,
		})
	})
}
