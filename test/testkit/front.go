package testkit

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

// Front is an HTTP reverse proxy that can simulate an outage of its upstream server.
type Front struct {
	URL string

	t      testing.TB
	target atomic.Pointer[url.URL]
	status atomic.Int32 // forced response status, or 0 to proxy
	asked  atomic.Int64
}

// cutOff is a pseudo-status that drops the connection without a response.
const cutOff = 1

// NewFront starts a proxy that stops when the test finishes. Call Pass to set its upstream server.
func NewFront(t testing.TB) *Front {
	t.Helper()
	f := &Front{t: t}
	transport := &http.Transport{}
	proxy := &httputil.ReverseProxy{Transport: transport, Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(f.target.Load()) }}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f.asked.Add(1)
		switch status := f.status.Load(); status {
		case 0:
			proxy.ServeHTTP(w, r)
		case cutOff:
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

// Pass sets the upstream server's base URL.
func (f *Front) Pass(base string) {
	f.t.Helper()
	target, err := url.Parse(base)
	require.NoError(f.t, err)
	f.target.Store(target)
}

// Away makes the proxy respond to every request with status, or close the connection if status is
// 0. A 404 carries the schema registry's "schema not found" error code.
func (f *Front) Away(status int) {
	if status == 0 {
		status = cutOff
	}
	f.status.Store(int32(status))
}

// Back resumes proxying after Away.
func (f *Front) Back() { f.status.Store(0) }

// Asked returns the number of requests received, including during outages.
func (f *Front) Asked() int64 { return f.asked.Load() }
