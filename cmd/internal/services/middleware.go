package services

import (
	"context"
	"net/http"

	"github.com/ebbline/ebb/console/signin"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/store/service"
)

// PublicHandler returns the client-facing handler. It serves health checks without authentication,
// and h to authenticated users.
func PublicHandler(g *signin.Gate, ops *lifecycle.Ops, h http.Handler) http.Handler {
	mux := http.NewServeMux()
	ops.Status(mux)
	mux.Handle("/", g.Handler(h))
	return mux
}

// checkWritable returns an error until the database identity is verified and the schemas are loaded.
func checkWritable(ctx context.Context, s *service.Session) error {
	if err := s.Guard.Verified(); err != nil {
		return err
	}
	return s.Schemas.Check(ctx)
}
