package httpcall_test

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/testkit"
)

// wire is a raw TCP server that sends scripted responses and records every request verbatim.
type wire struct {
	listener net.Listener
	respond  func(n int, conn net.Conn) (keep bool)

	mu       sync.Mutex
	requests []string
	conns    sync.WaitGroup
}

func serveWire(t *testing.T, respond func(n int, conn net.Conn) bool) *wire {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	w := &wire{listener: listener, respond: respond}
	w.conns.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			w.conns.Go(func() { w.serve(conn) })
		}
	})
	t.Cleanup(func() {
		_ = listener.Close()
		w.conns.Wait()
	})
	return w
}

func (w *wire) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	var raw strings.Builder
	reader := bufio.NewReader(io.TeeReader(conn, &raw))
	for {
		raw.Reset()
		request, err := http.ReadRequest(reader)
		if err != nil {
			return
		}
		_, _ = io.Copy(io.Discard, request.Body)
		w.mu.Lock()
		w.requests = append(w.requests, raw.String())
		n := len(w.requests)
		w.mu.Unlock()
		if !w.respond(n, conn) {
			return
		}
	}
}

func (w *wire) seen() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return append([]string(nil), w.requests...)
}

func (w *wire) url() string { return "http://" + w.listener.Addr().String() }

// anyCall completes a destination file. Senders do not use its keys.
const anyCall = "\nrequest: { url: /a }\nresult: [ { succeeded: status == 200 } ]\nundo: none\n"

// connectionResolver returns a function that resolves a spec with the given base URL and auth.
func connectionResolver(t *testing.T, base, auth string) func() (*config.Connection, error) {
	t.Helper()
	text := "destination: billing\non: E\nbase_url: \"${env:URL}\"\nidempotent: true\n" + auth + anyCall
	s, err := config.Parse("t.yaml", []byte(text))
	require.NoError(t, err)
	return func() (*config.Connection, error) {
		return s.Resolve(config.Lookup{Env: func(name string) (string, bool) {
			value, ok := map[string]string{"URL": base, "TOKEN": "canary-token \"1\""}[name]
			return value, ok
		}})
	}
}

func newSender(t *testing.T, cfg httpcall.Config) *httpcall.Sender {
	t.Helper()
	cfg.Destination = "billing"
	if cfg.Timeout == 0 {
		cfg.Timeout = testkit.Timeout
	}
	cfg.Concurrency = 16
	cfg.RetryAfter.Header = cmp.Or(cfg.RetryAfter.Header, "Retry-After")
	cfg.RetryAfter.Cap = cmp.Or(cfg.RetryAfter.Cap, 10*time.Minute)
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	s := httpcall.NewSender(cfg)
	t.Cleanup(s.Close)
	return s
}

func attempt(method, url, body string) httpcall.Attempt {
	r := render.Request{Method: method, Base: "${env:URL}", URL: url, Header: []render.Header{{Name: "X-Event-Id", Value: "e1"}}}
	if body != "" {
		r.Body = []byte(body)
		r.Header = append(r.Header, render.Header{Name: "Content-Type", Value: "application/json"})
	}
	return httpcall.Attempt{Request: r, Key: "e1:billing:do"}
}

func response(conn net.Conn, text string) {
	_, _ = io.WriteString(conn, text)
}

const okResponse = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}"

var wireMethods = []struct{ method, body string }{
	{"GET", ""}, {"HEAD", ""}, {"POST", `{"a":1}`}, {"POST", ""}, {"PUT", `{"a":1}`}, {"PUT", ""},
	{"PATCH", `{"a":1}`}, {"PATCH", ""}, {"DELETE", ""}, {"DELETE", `{"a":1}`},
}

// G4: a request is not resent when a reused connection fails after the server has read it.
func TestG04_SendsOneRequestPerAttempt(t *testing.T) {
	t.Parallel()
	for _, m := range wireMethods {
		t.Run(m.method+m.body, func(t *testing.T) {
			t.Parallel()
			w := serveWire(t, func(n int, conn net.Conn) bool {
				if n > 1 {
					return false // close without responding
				}
				response(conn, "HTTP/1.1 204 No Content\r\n\r\n")
				return true
			})
			s := newSender(t, httpcall.Config{Resolve: connectionResolver(t, w.url(), "")})
			first := s.Send(t.Context(), attempt(m.method, "/a", m.body))
			require.Equal(t, saga.OutcomeSucceeded, first.Outcome, first.Err)
			second := s.Send(t.Context(), attempt(m.method, "/a", m.body))
			require.Equal(t, saga.OutcomeUnknown, second.Outcome)
			require.True(t, second.Sent)
			require.True(t, second.InDoubt)
			require.Len(t, w.seen(), 2, "one request per attempt")
			var failure *httpcall.Error
			require.ErrorAs(t, second.Err, &failure)
			require.Equal(t, httpcall.KindConnClosed, failure.Kind)
		})
	}
}

// This is the control for TestG04_SendsOneRequestPerAttempt. It shows that such a server makes
// net/http resend an ordinary request.
func TestTransport_ResendsByDefault(t *testing.T) {
	t.Parallel()
	for _, method := range []string{"GET", "POST"} {
		var used sync.Map
		w := serveWire(t, func(_ int, conn net.Conn) bool {
			if _, reused := used.LoadOrStore(conn, true); reused {
				return false
			}
			response(conn, "HTTP/1.1 204 No Content\r\n\r\n")
			return true
		})
		transport := &http.Transport{}
		sent := 0
		t.Cleanup(transport.CloseIdleConnections)
		testkit.Eventually(t, func() (bool, string) { // until a connection is reused; see TestReuse
			r, err := http.NewRequestWithContext(t.Context(), method, w.url(), strings.NewReader(`{}`))
			require.NoError(t, err)
			r.Header.Set("Idempotency-Key", "k")
			response, err := transport.RoundTrip(r)
			require.NoError(t, err)
			require.NoError(t, response.Body.Close())
			sent++
			return len(w.seen()) > sent, "net/http did not resend any request"
		})
	}
}

// TestRequestBytes pins what each method looks like on the wire.
func TestRequestBytes(t *testing.T) {
	t.Parallel()
	for _, m := range wireMethods {
		w := serveWire(t, func(_ int, conn net.Conn) bool {
			response(conn, "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
			return false
		})
		s := newSender(t, httpcall.Config{Resolve: connectionResolver(t, w.url()+"/v1/", `auth: { bearer: "${env:TOKEN}" }`)})
		a := attempt(m.method, "/a%2Fb?q=x%20y&z=1", m.body)
		x := s.Send(t.Context(), a)
		require.Equal(t, saga.OutcomeSucceeded, x.Outcome, x.Err)
		require.Len(t, w.seen(), 1)
		raw := w.seen()[0]
		require.True(t, strings.HasPrefix(raw, m.method+" /v1/a%2Fb?q=x%20y&z=1 HTTP/1.1\r\nHost: "+w.listener.Addr().String()+"\r\n"), raw)
		head, body, _ := strings.Cut(raw, "\r\n\r\n")
		require.Equal(t, m.body, body)
		lower := strings.ToLower(head)
		require.Equal(t, 1, strings.Count(lower, "\r\nidempotency-key: e1:billing:do"))
		require.Contains(t, head, "\r\nX-Event-Id: e1")
		require.Contains(t, head, "\r\nAuthorization: Bearer canary-token")
		require.NotContains(t, lower, "transfer-encoding")
		require.NotContains(t, lower, "expect:")
		require.Equal(t, m.method == "DELETE" && m.body != "", strings.Contains(lower, "\r\nconnection: close"),
			"a DELETE with a body closes the connection")
		switch {
		case m.body != "":
			require.Contains(t, lower, "\r\ncontent-length: 7")
		case m.method == "GET" || m.method == "HEAD" || m.method == "DELETE":
			require.NotContains(t, lower, "content-length")
		default:
			require.Contains(t, lower, "\r\ncontent-length: 0")
		}
		for _, h := range a.Request.Header {
			require.NotEqual(t, "Authorization", h.Name, "credentials never enter the stored request")
		}
	}
}

// The server closes each connection after one response. Attempts must still succeed, each sending
// at most one request.
func TestSend_ReplacesStaleConnection(t *testing.T) {
	t.Parallel()
	w := serveWire(t, func(_ int, conn net.Conn) bool { response(conn, okResponse); return false })
	s := newSender(t, httpcall.Config{Resolve: connectionResolver(t, w.url(), "")})
	attempts := 0
	for range 5 {
		testkit.Eventually(t, func() (bool, string) {
			attempts++
			x := s.Send(t.Context(), attempt("POST", "/a", `{}`))
			if x.Outcome == saga.OutcomeUnknown {
				require.True(t, x.Sent, "the request raced with the close")
				return false, x.Err.Error()
			}
			require.Equal(t, saga.OutcomeSucceeded, x.Outcome, x.Err)
			return true, ""
		})
	}
	require.LessOrEqual(t, len(w.seen()), attempts)
}

// TestReuse waits until one connection has carried many requests. Not every connection does,
// because net/http discards one whose write has not completed within 50 ms of the response.
func TestReuse(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	requests := map[net.Conn]int{}
	most := 0
	w := serveWire(t, func(_ int, conn net.Conn) bool {
		mu.Lock()
		requests[conn]++
		most = max(most, requests[conn])
		mu.Unlock()
		response(conn, okResponse)
		return true
	})
	s := newSender(t, httpcall.Config{Resolve: connectionResolver(t, w.url(), "")})
	testkit.Eventually(t, func() (bool, string) {
		require.Equal(t, saga.OutcomeSucceeded, s.Send(t.Context(), attempt("POST", "/a", `{}`)).Outcome)
		mu.Lock()
		defer mu.Unlock()
		return most >= 20, "no connection has carried 20 requests"
	})
}

func TestSend_FailsBeforeSending(t *testing.T) {
	t.Parallel()
	w := serveWire(t, func(_ int, conn net.Conn) bool { response(conn, okResponse); return true })
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	cases := map[string]struct {
		base    string
		change  func(*httpcall.Attempt)
		ctx     context.Context
		kind    httpcall.Kind
		outcome saga.Outcome
		cause   error
	}{
		"rejected":     {base: "http://127.0.0.1:1", kind: httpcall.KindConnect, outcome: saga.OutcomeNotSent},
		"unknown host": {base: "http://billing.invalid", kind: httpcall.KindDNS, outcome: saga.OutcomeNotSent},
		"server without TLS": {
			base: strings.Replace(w.url(), "http:", "https:", 1), kind: httpcall.KindConnClosed, outcome: saga.OutcomeNotSent,
		},
		"canceled": {
			base: w.url(), ctx: canceled, kind: httpcall.KindCanceled, outcome: saga.OutcomeNotSent, cause: context.Canceled,
		},
		"deadline passed": {base: w.url(), change: func(a *httpcall.Attempt) {
			a.Deadline = time.Now().Add(-time.Millisecond)
		}, kind: httpcall.KindDeadline, outcome: saga.OutcomeNotSent},
		"wall-clock time": {base: w.url(), change: func(a *httpcall.Attempt) {
			a.Deadline = time.Now().Add(time.Hour).Round(0)
		}, kind: httpcall.KindSetup, outcome: saga.OutcomeMisconfigured},
		"no key": {base: w.url(), change: func(a *httpcall.Attempt) {
			a.Key = ""
		}, kind: httpcall.KindSetup, outcome: saga.OutcomeMisconfigured},
		"bad key": {base: w.url(), change: func(a *httpcall.Attempt) {
			a.Key = "a\r\nb"
		}, kind: httpcall.KindSetup, outcome: saga.OutcomeMisconfigured},
		"address not set": {base: "", kind: httpcall.KindSetup, outcome: saga.OutcomeMisconfigured},
		"URL outside base_url": {base: w.url(), change: func(a *httpcall.Attempt) {
			a.Request.URL = "@evil.example/x"
		}, kind: httpcall.KindSetup, outcome: saga.OutcomeMisconfigured},
		"fragment": {base: w.url(), change: func(a *httpcall.Attempt) {
			a.Request.URL = "/x#y"
		}, kind: httpcall.KindSetup, outcome: saga.OutcomeMisconfigured},
		"invalid in header": {base: w.url(), change: func(a *httpcall.Attempt) {
			a.Request.Header[0].Value = "a\nb"
		}, kind: httpcall.KindConnClosed, outcome: saga.OutcomeNotSent},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			s := newSender(t, httpcall.Config{Resolve: connectionResolver(t, c.base, ""), Resolver: fakeResolver(t)})
			a := attempt("POST", "/a?api_key=canary", `{}`)
			if c.change != nil {
				c.change(&a)
			}
			ctx := c.ctx
			if ctx == nil {
				ctx = t.Context()
			}
			x := s.Send(ctx, a)
			require.Equal(t, c.outcome, x.Outcome, x.Err)
			require.False(t, x.Sent)
			require.False(t, x.InDoubt)
			require.Zero(t, x.Status)
			var failure *httpcall.Error
			require.ErrorAs(t, x.Err, &failure)
			require.Equal(t, c.kind, failure.Kind, x.Err)
			require.ErrorContains(t, x.Err, "call billing")
			require.NotContains(t, x.Err.Error(), "canary")
			require.NotContains(t, x.Err.Error(), "/a")
			if c.cause != nil {
				require.ErrorIs(t, x.Err, c.cause)
			}
		})
	}
	require.Empty(t, w.seen(), "no request has arrived")
}

// The deadline also applies to a connection that is already open.
func TestDeadlineOnReusedConnection(t *testing.T) {
	t.Parallel()
	w := serveWire(t, func(_ int, conn net.Conn) bool { response(conn, okResponse); return true })
	s := newSender(t, httpcall.Config{Resolve: connectionResolver(t, w.url(), "")})
	a := attempt("POST", "/a", strings.Repeat(" ", 100_000))
	a.Deadline = time.Now().Add(time.Hour)
	require.Equal(t, saga.OutcomeSucceeded, s.Send(t.Context(), a).Outcome)
	a.Deadline = time.Now()
	require.Equal(t, saga.OutcomeNotSent, s.Send(t.Context(), a).Outcome)
	require.Len(t, w.seen(), 1)
}
