package console

import (
	"context"
	"net/http"
	"time"

	"github.com/ebbline/ebb/internal/console/signin"
)

// liveTimeout bounds the queries of a live page. It is shorter than the request timeout in
// console.js, so that the page can distinguish a hung database from a hung console.
const liveTimeout = 8 * time.Second

// isPoll reports whether the request comes from an open page that refreshes its content.
func isPoll(r *http.Request) bool { return r.Header.Get(signin.PollHeader) != "" }

// live wraps read so that it fails within liveTimeout if the database is unreachable or hangs, even
// if read itself uses a cache or does not need the database.
func live[T any](read func(c *Console, r *http.Request) (T, error)) func(c *Console, r *http.Request) (T, error) {
	return func(c *Console, r *http.Request) (view T, err error) {
		ctx, cancel := context.WithTimeout(r.Context(), liveTimeout)
		defer cancel()
		if err := c.Pool.Ping(ctx); err != nil {
			return view, &statusError{http.StatusServiceUnavailable, err}
		}
		return read(c, r.WithContext(ctx))
	}
}
