package testkit

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

// ReverseProxy returns a handler that forwards each request to target, after it has read the whole
// body. A plain [httputil.ReverseProxy] sometimes cuts off a fast response, because its server closes
// the request's body while the transport still reads it (https://go.dev/issue/40747).
func ReverseProxy(target *url.URL, transport http.RoundTripper) http.Handler {
	proxy := &httputil.ReverseProxy{Transport: transport, Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		buffered := r.Clone(r.Context())
		buffered.Body = io.NopCloser(bytes.NewReader(body))
		proxy.ServeHTTP(w, buffered)
	})
}

// Proxy is an HTTP reverse proxy that can simulate an outage of its upstream server.
type Proxy struct {
	URL string

	t        testing.TB
	target   atomic.Pointer[url.URL]
	status   atomic.Int32 // forced response status, or 0 to proxy
	requests atomic.Int64
}

// dropConnection is a pseudo-status that drops the connection without a response.
const dropConnection = 1

// NewProxy starts a proxy that stops when the test finishes. Call SetTarget to set its upstream server.
func NewProxy(t testing.TB) *Proxy {
	t.Helper()
	f := &Proxy{t: t}
	transport := &http.Transport{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f.requests.Add(1)
		switch status := f.status.Load(); status {
		case 0:
			ReverseProxy(f.target.Load(), transport).ServeHTTP(w, r)
		case dropConnection:
			panic(http.ErrAbortHandler)
		default:
			w.WriteHeader(int(status))
			if status == http.StatusNotFound {
				_, _ = w.Write([]byte(`{"error_code":40403}`))
			}
		}
	}))
	t.Cleanup(func() {
		server.Close()
		transport.CloseIdleConnections()
	})
	f.URL = server.URL
	return f
}

// SetTarget sets the upstream server's base URL.
func (f *Proxy) SetTarget(base string) {
	f.t.Helper()
	target, err := url.Parse(base)
	require.NoError(f.t, err)
	f.target.Store(target)
}

// Fail makes the proxy respond to every request with status, or close the connection if status is
// 0. A 404 carries the schema registry's "schema not found" error code.
func (f *Proxy) Fail(status int) {
	if status == 0 {
		status = dropConnection
	}
	f.status.Store(int32(status))
}

// Restore resumes proxying after Fail.
func (f *Proxy) Restore() { f.status.Store(0) }

// Requests returns the number of requests received, including during outages.
func (f *Proxy) Requests() int64 { return f.requests.Load() }
