package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/parse/hostname"
)

// AddrInUseError indicates that an address is in use. It names the flag that sets the address.
type AddrInUseError struct {
	Addr string
	Flag string
	Err  error
}

func (e *AddrInUseError) Error() string {
	return fmt.Sprintf("cannot listen on %s: %v; choose another address with %s", e.Addr, errors.Unwrap(e.Err), e.Flag)
}

func (e *AddrInUseError) Unwrap() error { return e.Err }

// Listen opens a listener. Its error names the flag that sets the address.
func Listen(ctx context.Context, addr, flag string) (net.Listener, error) {
	var lc net.ListenConfig
	ln, err := lc.Listen(ctx, "tcp", addr)
	if err != nil {
		return nil, &AddrInUseError{Addr: addr, Flag: flag, Err: err}
	}
	return ln, nil
}

// Server limits that bound the cost of slow or numerous clients.
const (
	maxConns      = 1000
	maxHeader     = 64 << 10 // bytes
	timeout       = time.Minute
	headerTimeout = 10 * time.Second
)

// server returns a server that allows a client timeout to send a request, plus the same duration to
// read the response.
func server(h http.Handler, timeout time.Duration) *http.Server {
	return &http.Server{
		Handler: h, ReadHeaderTimeout: min(headerTimeout, timeout), ReadTimeout: timeout, WriteTimeout: 2 * timeout, IdleTimeout: 2 * timeout,
		MaxHeaderBytes: maxHeader,
	}
}

// Serve serves HTTP on ln until ctx is canceled, then waits up to grace for in-flight requests, or
// 10 seconds if grace is zero.
// names lists hostnames to accept in addition to those that [RestrictHosts] always allows.
func Serve(ctx context.Context, ln net.Listener, h http.Handler, grace time.Duration, names ...string) error {
	srv := server(RestrictHosts(h, names...), timeout)
	srv.BaseContext = func(net.Listener) context.Context { return context.WithValue(context.Background(), serverKey{}, ctx) }
	done := make(chan error, 1)
	ln = limitConns(srv, ln, maxConns)
	go func() { done <- srv.Serve(ln) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	stop, cancel := context.WithTimeout(context.WithoutCancel(ctx), cmp.Or(grace, 10*time.Second))
	defer cancel()
	if err := srv.Shutdown(stop); err != nil {
		_ = srv.Close()
	}
	if err := <-done; !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

type serverKey struct{}

// ServerContext returns a context that is canceled when the server of a request begins to shut down.
// The request's own context outlasts that, so a handler that only waits can still respond. Outside
// [Serve], the result is never canceled.
func ServerContext(request context.Context) context.Context {
	if ctx, ok := request.Value(serverKey{}).(context.Context); ok {
		return ctx
	}
	return context.WithoutCancel(request)
}

// ServeAndKeep is like Serve, but leaves ln open, so that the next server has the same address and
// receives the connections that arrive in between. It returns nil if ln is already closed.
func ServeAndKeep(ctx context.Context, ln net.Listener, h http.Handler, grace time.Duration, names ...string) error {
	tcp, ok := ln.(*net.TCPListener)
	if !ok {
		return fmt.Errorf("cannot share a listener of type %T", ln)
	}
	socket, err := tcp.File()
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	if err != nil {
		return err
	}
	duplicate, err := net.FileListener(socket)
	_ = socket.Close()
	if err != nil {
		return err
	}
	return Serve(ctx, duplicate, h, grace, names...)
}

// RestrictHosts protects against DNS rebinding by rejecting requests for hosts that an attacker
// could control. Browsers treat a site that resolves to this address as same-origin, but its
// requests still carry the site's name in the Host header. RestrictHosts accepts IP addresses, the
// given names and private names (see package hostname).
func RestrictHosts(next http.Handler, names ...string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := canonicalHost(r.Host)
		matches := func(name string) bool { return canonicalHost(name) == host }
		if net.ParseIP(host) == nil && !hostname.Private(host) && !slices.ContainsFunc(names, matches) {
			http.Error(w, "Host header is not allowed; to allow it, add the hostname to EBB_HOSTS", http.StatusMisdirectedRequest)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// canonicalHost returns a host in lower case, without port, brackets or trailing dot.
func canonicalHost(host string) string {
	host = strings.ToLower(strings.TrimSpace(host))
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.TrimSuffix(strings.Trim(host, "[]"), ".")
}
