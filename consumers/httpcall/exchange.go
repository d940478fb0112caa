package httpcall

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"time"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/render"
	"github.com/ebbline/ebb/saga"
)

// errAttemptTimeout is the cause of a context that ran out of the attempt's own time, as opposed to the caller's.
var errAttemptTimeout = errors.New("attempt timed out")

// maxFreshConns bounds how often a connection that died while idle is replaced before anything was sent.
const maxFreshConns = 3

// exchange fills x, and returns why there is no complete reply.
func (s *Sender) exchange(ctx context.Context, a Attempt, x *Exchange) *Error {
	live, err := s.cfg.Resolve()
	if err != nil {
		return &Error{Kind: KindSetup, Detail: err.Error(), cause: err}
	}
	ctx, cancel := context.WithTimeoutCause(ctx, s.cfg.Timeout, errAttemptTimeout)
	defer cancel()
	token := ""
	if live.OAuth2 != nil {
		var failure *Error
		if token, failure = s.tokens.get(ctx, live.OAuth2); failure != nil {
			return failure
		}
		live.Header, live.Value, live.Secrets = "Authorization", "Bearer "+token, append(live.Secrets, token)
	}
	transport, failure := s.transportFor(live.TLS)
	if failure != nil {
		return failure
	}
	request, failure := build(a, live)
	if failure != nil {
		return failure
	}
	if live.Header != "" && request.URL.Scheme == "http" {
		ctx = context.WithValue(ctx, inClear{}, true)
	}
	host := request.URL.Host
	reply, sent, err := roundTrip(ctx, transport, request, a)
	if x.Sent = sent; err != nil {
		failure := diagnose(ctx, host, err)
		// A handshake that the other side ends was not followed by reading a request, although TLS 1.3 lets us write one before we know.
		x.Sent = sent && failure.Kind != KindRejected
		return failure
	}
	if failure = s.receive(ctx, reply, newScrubber(live.Secrets), a, x); failure != nil {
		failure.Host = host
	}
	// A token also keeps getting 403 after its client has been granted the missing scope.
	forbidden := x.Status == http.StatusForbidden && Classify(a, *x).Class == saga.ClassMisconfigured
	if token != "" && (x.Status == http.StatusUnauthorized || forbidden) {
		s.tokens.drop(token)
	}
	return failure
}

// roundTrip sends the request on one connection and reports whether any byte of it has left. A connection that was dead already, before a
// byte left, is replaced.
func roundTrip(ctx context.Context, transport *http.Transport, request *http.Request, a Attempt) (*http.Response, bool, error) {
	for try := 1; ; try++ {
		g := &sendGuard{deadline: a.Deadline}
		trace := &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) {
			g.reused.Store(info.Reused)
			if conn := counting(info.Conn); conn != nil {
				conn.guard.Store(g)
			} else {
				g.assumeSent()
			}
		}}
		reply, err := transport.RoundTrip(fresh(httptrace.WithClientTrace(ctx, trace), request, a.Request.Body))
		if err == nil {
			return reply, true, nil
		}
		sent, refusal := g.seal()
		if refusal != nil {
			err = refusal
		}
		if sent || !g.reused.Load() || try == maxFreshConns || ctx.Err() != nil || errors.Is(err, errDeadline) {
			return nil, sent, err
		}
	}
}

// build makes the request without its body. It compares the resolved target
// with the base address once more: nothing in a path may change the host.
func build(a Attempt, live *config.Connection) (*http.Request, *Error) {
	base := live.BaseURL
	switch {
	case a.Key == "" || !printable(a.Key):
		return nil, &Error{Kind: KindSetup, Host: base.Host, Detail: "the idempotency key is empty or not printable"}
	case !a.Deadline.IsZero() && !monotonic(a.Deadline):
		return nil, &Error{Kind: KindSetup, Host: base.Host, Detail: "the deadline has no monotonic reading; take it from time.Now"}
	}
	prefix := strings.TrimSuffix(base.EscapedPath(), "/")
	target, err := url.Parse(base.Scheme + "://" + base.Host + prefix + a.Request.URL)
	if err != nil || target.Scheme != base.Scheme || target.Host != base.Host || target.User != nil || target.Fragment != "" ||
		!strings.HasPrefix(a.Request.URL, "/") || !strings.HasPrefix(target.EscapedPath(), prefix+"/") {
		return nil, &Error{Kind: KindSetup, Host: base.Host, Detail: "the stored URL does not stay below base_url"}
	}
	return &http.Request{
		Method: a.Request.Method, URL: target, Host: target.Host, Header: headerOf(a, live),
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
	}, nil
}

// headerOf returns the header fields of the attempt; their values share one array.
func headerOf(a Attempt, live *config.Connection) http.Header {
	most := len(a.Request.Header) + 4
	header, values := make(http.Header, most), make([]string, 0, most)
	set := func(name, value string) {
		values = append(values, value)
		header[name] = values[len(values)-1 : len(values) : len(values)]
	}
	set("User-Agent", "ebb")
	for _, h := range a.Request.Header {
		set(wireName(h.Name), h.Value)
	}
	if live.Header != "" {
		set(wireName(live.Header), live.Value)
	}
	if a.Traceparent != "" {
		set("Traceparent", a.Traceparent)
	}
	set(keyHeader, a.Key)
	return header
}

// monotonic reports whether t carries a monotonic reading. Round(0) strips it, and == sees the difference that Equal does not.
func monotonic(t time.Time) bool {
	return t != t.Round(0) // Equal would compare the instants only
}

// keyHeader is Idempotency-Key in a form that net/http does not know: in the
// canonical form it would make the transport repeat requests by itself.
const keyHeader = "idempotency-key"

func wireName(name string) string {
	switch canonical := http.CanonicalHeaderKey(name); canonical {
	case "Idempotency-Key", "X-Idempotency-Key":
		return strings.ToLower(name)
	default:
		return canonical
	}
}

func printable(text string) bool {
	for i := range len(text) {
		if text[i] <= ' ' || text[i] > '~' {
			return false
		}
	}
	return true
}

// fresh returns a copy of the request with a body of its own, which the transport cannot rewind. The header is shared, and not changed.
func fresh(ctx context.Context, request *http.Request, body []byte) *http.Request {
	r := request.WithContext(ctx)
	switch {
	case len(body) > 0:
		r.Body = io.NopCloser(bytes.NewReader(body))
		r.ContentLength = int64(len(body))
		r.Close = r.Method == http.MethodDelete // some servers do not read this body, and take it for the beginning of the next request
	case r.Method == http.MethodGet || r.Method == http.MethodHead:
		// With no body at all, the transport would count these as repeatable. It finds this one empty and sends neither length nor chunks.
		r.Body = io.NopCloser(strings.NewReader(""))
	}
	return r
}

// receive reads the reply to its end.
func (s *Sender) receive(ctx context.Context, reply *http.Response, clean scrubber, a Attempt, x *Exchange) *Error {
	defer func() { _ = reply.Body.Close() }()
	x.Status = reply.StatusCode
	x.Header = Mask(reply.Header)
	clean.header(x.Header)
	if reply.StatusCode == http.StatusSwitchingProtocols {
		return &Error{Kind: KindUnreadable}
	}
	body, err := io.ReadAll(io.LimitReader(reply.Body, MaxBody+1))
	x.Body = clean.bytes(body)
	if err != nil {
		failure := diagnose(ctx, "", err)
		if failure.Kind == KindCut && !errors.Is(err, io.ErrUnexpectedEOF) {
			failure.Kind = KindUnreadable
		}
		return failure
	}
	tooLarge := len(body) > MaxBody
	if tooLarge {
		// A status other than success says all that matters without its body. Of a success, what has been read may do.
		x.Body = x.Body[:min(len(x.Body), MaxBody)]
	}
	x.Complete, x.Reply = true, render.NewReply(x.Header, x.Body)
	if x.Status < 200 || x.Status > 299 || len(a.Answer.Classify) > 0 { // any other is done, or judged by its body: it does not ask to wait
		hint := readRetryHint(reply.Header, x.Reply, s.cfg.RetryAfter, time.Now())
		x.AsksToWait, x.RetryAfter = hint.asked, hint.bounded(s.cfg.RetryAfter)
	}
	if tooLarge {
		return &Error{Kind: KindTooLarge}
	}
	return nil
}
