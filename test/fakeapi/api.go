// Package fakeapi stands in for the external systems that Ebb calls. A test declares what a system
// does in a [Handler], and an [API] serves it, records its calls and injects faults:
//
//	var ledger fakeapi.Ledger
//	var results fakeapi.Results
//	api := &fakeapi.API{Handler: fakeapi.Routes{
//		"POST /charges": results.Idempotent(func(r fakeapi.Request) fakeapi.Response {
//			ledger.Add(r.Aggregate, "charge")
//			return fakeapi.JSON(201, `{"id": "ch_1"}`)
//		}),
//	}.Serve}
//	url := api.Start(t)
//	api.InjectOnce("1", "POST /charges", fakeapi.LoseResponse)
//
// Use url as the base_url of a destination file. The fault in this example applies to the aggregate
// with ID 1.
//
// A handler keeps its state in a [Ledger] of effects, in [Results] for replays, lookups and polls,
// and in [Outcomes] for a service's webhook. The zero value of each is ready for concurrent use.
//
// Tests judge Ebb by these records, so the package imports only the standard library. For the
// destinations of the sample, use package simulator instead.
//
// This package is not a supported API, and can change in any release.
package fakeapi

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"path"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// A Request is a call that has arrived in full.
type Request struct {
	Method string
	Target string // as it was sent, with the query
	Path   string // unescaped
	Header http.Header
	Body   string
	At     time.Time // of the arrival

	// These are the headers Idempotency-Key, X-Aggregate-Id and X-Destination.
	Key, Aggregate, Destination string
	// Nth counts the requests with this key, from 1. It is 0 unless [API.RecordCalls] is set.
	Nth int
}

// Segment returns a part of the path. In "/charges/7", segment 0 is "charges" and segment 1 is "7".
// It panics if the path has no such part.
func (r Request) Segment(i int) string { return strings.Split(r.Path, "/")[i+1] }

// matches reports whether the request fits a route, as described at [Routes].
func (r Request) matches(route string) bool {
	matched, err := path.Match(route, r.Method+" "+r.Path)
	if err != nil {
		panic("fakeapi: malformed route " + route)
	}
	return matched
}

// A Response is the answer to a request. The zero value is an immediate 200 without a body.
type Response struct {
	Status      int
	ContentType string // if empty, net/http guesses it from the body
	Header      http.Header
	Body        string

	// Latency is the least time from the arrival of the request to the response.
	Latency time.Duration
	// Hold, if not nil, keeps the response back until the channel is closed or the caller has gone.
	Hold <-chan struct{}
	// Lost closes the connection instead of responding.
	Lost bool
}

// JSON returns a response whose body is the given JSON text.
func JSON(status int, body string) Response {
	return Response{Status: status, ContentType: "application/json", Body: body}
}

// EncodeJSON returns a 200 whose body is a value. It panics if the value has no JSON form.
func EncodeJSON(value any) Response {
	body, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return JSON(http.StatusOK, string(body))
}

// DecodeJSON returns the body of a request. It panics if the body is malformed.
func DecodeJSON[T any](r Request) (body T) {
	if err := json.Unmarshal([]byte(r.Body), &body); err != nil {
		panic(err)
	}
	return body
}

// A Handler carries out a request. It is called concurrently.
type Handler func(Request) Response

// Routes holds handlers by route. A route is a method and a path, in which * stands for one segment:
// "POST /charges/*/refunds". It ignores the query.
type Routes map[string]Handler

// Serve calls the handler whose route fits the request, or returns a 404. It panics if several fit.
func (routes Routes) Serve(r Request) Response {
	var fitting []string
	for route := range routes {
		if r.matches(route) {
			fitting = append(fitting, route)
		}
	}
	switch len(fitting) {
	case 0:
		return Response{Status: http.StatusNotFound}
	case 1:
		return routes[fitting[0]](r)
	}
	panic(fmt.Sprintf("fakeapi: routes %q overlap", fitting))
}

// An API serves a [Handler]. Set its fields before the first request. A test calls [API.Start], and a
// program passes the API to its own [http.Server].
type API struct {
	Handler Handler
	// RecordCalls keeps every request in memory, for [API.Calls] and [Request.Nth].
	RecordCalls bool

	mu         sync.Mutex
	calls      []Request
	callsByKey map[string]int
	injections []*injection // oldest first
}

// Start serves the API on a free port until the test finishes, and returns its URL. The test fails
// if a handler panics, or if a fault from [API.InjectOnce] never meets a request.
func (a *API) Start(t testing.TB) (url string) {
	t.Cleanup(func() { a.reportUnusedFaults(t) })
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer reportPanic(t)
		a.ServeHTTP(w, r)
	}))
	// Close waits for held responses, so they must end with the test.
	server.Config.BaseContext = func(net.Listener) context.Context { return t.Context() }
	server.Start()
	t.Cleanup(server.Close)
	return server.URL
}

// reportPanic fails the test if a handler has panicked. Otherwise, the caller would only see a
// closed connection, as it does after [LoseRequest].
func reportPanic(t testing.TB) {
	reason := recover()
	if reason == nil {
		return
	}
	if reason != any(http.ErrAbortHandler) {
		t.Errorf("fakeapi: handler panicked: %v\n%s", reason, debug.Stack())
	}
	panic(http.ErrAbortHandler)
}

// ServeHTTP implements [http.Handler]. It ignores a request whose sender died while sending it.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	arrival := time.Now()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	request := Request{
		Method: r.Method, Target: r.RequestURI, Path: r.URL.Path, Header: r.Header, Body: string(body), At: arrival,
		Key: r.Header.Get("Idempotency-Key"), Aggregate: r.Header.Get("X-Aggregate-Id"), Destination: r.Header.Get("X-Destination"),
	}
	if a.RecordCalls {
		a.record(&request)
	}
	response := a.handle(request)
	if response.Latency > 0 {
		await(r.Context(), time.After(response.Latency-time.Since(arrival)))
	}
	if response.Hold != nil {
		await(r.Context(), response.Hold)
	}
	if response.Lost {
		panic(http.ErrAbortHandler)
	}
	maps.Copy(w.Header(), response.Header)
	if response.ContentType != "" {
		w.Header().Set("Content-Type", response.ContentType)
	}
	if response.Status != 0 {
		w.WriteHeader(response.Status)
	}
	_, _ = io.WriteString(w, response.Body) // the caller may have gone
}

func await[T any](ctx context.Context, c <-chan T) {
	select {
	case <-c:
	case <-ctx.Done():
	}
}

// record numbers a request and keeps a copy of it.
func (a *API) record(r *Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.callsByKey == nil {
		a.callsByKey = map[string]int{}
	}
	a.callsByKey[r.Key]++
	r.Nth = a.callsByKey[r.Key]
	a.calls = append(a.calls, *r)
}

// Calls returns the requests for an aggregate at a destination, oldest first, including those that
// met a fault. An empty argument matches any value. Calls panics unless RecordCalls is set.
func (a *API) Calls(aggregate, destination string) []Request {
	if !a.RecordCalls {
		panic("fakeapi: calls are not recorded")
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(a.calls), func(r Request) bool {
		return !selects(aggregate, r.Aggregate) || !selects(destination, r.Destination)
	})
}

func selects(filter, value string) bool { return filter == "" || filter == value }
