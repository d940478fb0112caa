package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/pprof"

	"github.com/ebbline/ebb/internal/lifecycle"
)

// listenPprof opens the pprof listener. addr must be a loopback address because profiles expose
// memory and command-line arguments.
func listenPprof(ctx context.Context, addr string) (net.Listener, error) {
	if _, _, err := net.SplitHostPort(addr); err != nil {
		return nil, &usageError{fmt.Errorf("--pprof %s: give HOST:PORT, such as 127.0.0.1:6060: %w", addr, err)}
	}
	if !loopback(addr) {
		return nil, &usageError{fmt.Errorf("--pprof %s: profiles are served on loopback only, such as 127.0.0.1:6060", addr)}
	}
	return lifecycle.Listen(ctx, addr, "--pprof")
}

// profiles returns the net/http/pprof handlers on a separate mux so that the API does not serve
// them.
func profiles() *http.ServeMux {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/cmdline", pprof.Cmdline)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	return mux
}
