package httpcall

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/render"
	"github.com/ebbline/ebb/saga"
)

// MaxBody is the largest reply that is kept, in bytes after decompression.
const MaxBody = 1 << 20

const (
	maxHeader      = 64 << 10
	idleTimeout    = 20 * time.Second // below what servers usually allow, so that an idle connection is rarely a dead one
	connectTimeout = 10 * time.Second
	// A busy connection never times out, so it would never follow a DNS change. Connections are
	// replaced at maxConnAge, or at minConnAge once the server looks like the wrong one.
	maxConnAge = time.Minute
	minConnAge = time.Second
)

// Config describes a Sender; FromSpec fills it.
type Config struct {
	// Destination is the name for errors and logs.
	Destination string
	// Resolve returns the address and credentials. It is called for each attempt, so that a rotated credential takes effect at once.
	Resolve func() (*config.Connection, error)
	// Timeout covers one attempt from the call of Send to the last byte of the reply.
	Timeout time.Duration
	// Concurrency is the number of idle connections to keep.
	Concurrency int
	// RetryAfter says how the destination's wish to wait is read.
	RetryAfter config.RetryAfter
	// TLS is used for https addresses; nil means the system's roots.
	TLS *tls.Config
	// AllowPrivate are loopback and private networks that may be connected to
	// although base_url has a host name; see ParseAllowPrivate. nil means none.
	AllowPrivate []netip.Prefix
	// Resolver finds the addresses of host names; nil means the system's.
	Resolver *net.Resolver
	// Logger gets one debug record per attempt.
	Logger *slog.Logger
}

// FromSpec returns the Config for a destination file.
func FromSpec(s *config.Spec, lookup config.Lookup, logger *slog.Logger) Config {
	return Config{
		Destination: s.Name, Resolve: func() (*config.Connection, error) { return s.Resolve(lookup) },
		Timeout: s.Timeout, Concurrency: s.Limits.Concurrency, RetryAfter: s.RetryAfter, Logger: logger,
	}
}

// Sender calls one destination and reuses its connections. It is safe for concurrent use. Close closes its idle connections.
type Sender struct {
	cfg    Config
	tokens *tokens

	mu           sync.Mutex
	certificates config.Certificates
	transport    *http.Transport // for these certificates
	created      time.Time       // of transport
	suspect      bool            // transport has received a response that a retired server would send
}

// NewSender returns a Sender.
func NewSender(cfg Config) *Sender {
	// The token endpoint is another host: it is not shown our certificate.
	forTokens := cfg.transport(cfg.TLS)
	forTokens.DisableKeepAlives = true
	return &Sender{cfg: cfg, transport: cfg.transport(cfg.TLS), created: time.Now(), tokens: newTokens(forTokens, min(connectTimeout, cfg.Timeout))}
}

// Close closes idle connections. Calls in flight go on.
func (s *Sender) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.transport.CloseIdleConnections()
}

// Attempt is one attempt of a step.
type Attempt struct {
	Request render.Request
	// Key is the Idempotency-Key, from [saga.Key]. Required.
	Key string
	// Traceparent is the W3C trace context of the step; empty for none.
	Traceparent string
	Direction   saga.Direction
	// Deadline is the moment from which no first byte may leave. It must have a monotonic reading, so take it from time.Now before the
	// claim. With a lease of timeout and margin, a Deadline of claim plus margin keeps the whole exchange within the lease. Zero means
	// none.
	Deadline time.Time
	// InDoubt is true when an earlier attempt may have done the work.
	InDoubt bool
	// LastAttempt is true when a conflict no longer means that an earlier attempt is in progress.
	LastAttempt bool
	// Early is true for all attempts but the last: an API may answer from a copy that does not have yet what an earlier call has made, and a
	// gateway may lack the route during a deployment.
	Early bool
	// Answer is how the destination's file reads the reply.
	Answer config.Answer
}

// Exchange is what happened in an attempt. It holds no credential.
type Exchange struct {
	// Result is the meaning of the attempt. Revert, Healthy and Outage are not set.
	saga.Result
	// Sent is true when any byte of the request reached the socket.
	Sent bool
	// Status is 0 when there is no reply.
	Status int
	// Header is the reply's, with sensitive values masked.
	Header http.Header
	// Body is the reply's, decompressed, at most MaxBody bytes.
	Body []byte
	// Complete is true when the reply was read to its end, or to MaxBody.
	Complete bool
	// Reply is Header and Body for placeholders and conditions; the zero value where the reply is not complete.
	Reply render.Reply
	// AsksToWait is true when the reply names a time to come back, readable or not.
	AsksToWait bool
	// Err is nil when there is a complete reply. It is an *Error.
	Err error
	// Started and Ended are this process's times.
	Started time.Time
	Ended   time.Time
}

// Send makes one attempt and waits for its end. It does not return before the transport has finished with the request.
func (s *Sender) Send(ctx context.Context, a Attempt) Exchange {
	x := Exchange{Started: time.Now()}
	if failure := s.exchange(ctx, a, &x); failure != nil {
		failure.Destination = s.cfg.Destination
		x.Err = failure
	}
	x.Ended = time.Now()
	wait := x.RetryAfter
	if x.Result = Classify(a, x); x.Class == saga.ClassRetry {
		x.RetryAfter = wait
	}
	if x.Status >= 500 || x.Status == http.StatusNotFound || x.Status == http.StatusGone || x.Class == saga.ClassMisconfigured {
		s.mu.Lock()
		s.suspect = true
		s.mu.Unlock()
	}
	s.cfg.Logger.LogAttrs(ctx, slog.LevelDebug, "httpcall: attempt ended",
		slog.String("destination", s.cfg.Destination),
		slog.String("key", a.Key),
		slog.String("class", x.Class.String()),
		slog.Int("status", x.Status),
		slog.Bool("sent", x.Sent),
		slog.Duration("took", x.Ended.Sub(x.Started)),
		slog.Any("error", x.Err))
	return x
}

func (c Config) transport(config *tls.Config) *http.Transport {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	dialTimeout := min(connectTimeout, c.Timeout)
	return &http.Transport{
		Proxy:                  nil, // never from the environment
		DialContext:            countedDial(egressPolicy{c.AllowPrivate}.dial(dialTimeout, c.Resolver)),
		TLSClientConfig:        config,
		TLSHandshakeTimeout:    dialTimeout,
		MaxIdleConns:           c.Concurrency,
		MaxIdleConnsPerHost:    c.Concurrency,
		IdleConnTimeout:        idleTimeout,
		MaxResponseHeaderBytes: maxHeader,
		Protocols:              protocols,
	}
}

// transportFor returns the transport for a client certificate. A certificate that has changed gets a new one; calls in flight end on the old
// one.
func (s *Sender) transportFor(c config.Certificates) (*http.Transport, *Error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c == s.certificates {
		if age := time.Since(s.created); age > maxConnAge || s.suspect && age > minConnAge {
			s.transport.CloseIdleConnections()
			s.transport, s.created, s.suspect = s.transport.Clone(), time.Now(), false
		}
		return s.transport, nil
	}
	config, bad := clientTLS(c)
	if bad != "" {
		return nil, &Error{Kind: KindSetup, Detail: bad}
	}
	s.transport.CloseIdleConnections()
	s.transport, s.certificates = s.cfg.transport(config), c
	return s.transport, nil
}

// clientTLS returns the configuration with a client certificate, or what is wrong with that.
func clientTLS(c config.Certificates) (*tls.Config, string) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	pair, err := tls.X509KeyPair([]byte(c.Cert), []byte(c.Key))
	if err != nil {
		return nil, "auth.mtls.cert and auth.mtls.key are not PEM, or do not belong together"
	}
	if leaf := pair.Leaf; leaf != nil && time.Now().After(leaf.NotAfter) {
		return nil, "auth.mtls.cert has expired on " + leaf.NotAfter.UTC().Format(time.DateOnly)
	}
	config.Certificates = []tls.Certificate{pair}
	if c.CA != "" {
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM([]byte(c.CA)) {
			return nil, "auth.mtls.ca holds no certificate in PEM"
		}
	}
	return config, ""
}
