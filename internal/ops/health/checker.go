package health

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/wording/suggest"
	"github.com/ebbline/ebb/schemas"
)

// CheckFailed is the code of a check that could not run.
const CheckFailed inspect.Code = "check.failed"

const (
	// checkTimeout limits a check, so that one that hangs does not hide the others.
	checkTimeout = 15 * time.Second
	// connectTimeout limits the first contact with a server other than Ebb's database.
	connectTimeout = 5 * time.Second
	// monitorMaxAge is the age at which a result of the monitor no longer stands in for a check.
	monitorMaxAge = 5 * time.Minute
)

// Config configures a [Checker]. Env and Store are required. Without KafkaClient, Kafka is reported as
// unchecked. For the other settings that are missing, the monitor's results are used.
type Config struct {
	inspect.StatusConfig
	// Identity compares the database with Kafka, and returns a *dbidentity.RejectedError if services
	// would reject it.
	Identity func(ctx context.Context) error
	// Topics returns the minimum retention of each topic that Ebb creates for the sources.
	Topics func(sources.Set) map[string]time.Duration
	// Registry locates the schema registry.
	Registry schemas.ClientConfig
	// Connect is the client for Kafka Connect.
	Connect *connector.Client
	// CDCRole is the role that streams the outboxes in Ebb's database.
	CDCRole string
	// Lossless reports whether the failovers of Ebb's database are declared lossless. It is nil if that
	// is unknown.
	Lossless *bool
}

// Checker runs the catalog of checks. It is safe for concurrent use.
type Checker struct {
	cfg Config
	// slots is set only in the monitor, which sees each slot often enough to measure its progress.
	slots *slotHistory
	// readWork reads less in the monitor, which needs only the findings.
	readWork func(context.Context, inspect.StatusConfig) (inspect.Work, error)

	mu    sync.Mutex
	cache map[resultKey]result // of the slow checks
}

// NewChecker returns a Checker. It does not connect.
func NewChecker(cfg Config) *Checker {
	return &Checker{cfg: cfg, readWork: inspect.ReadWork, cache: map[resultKey]result{}}
}

type resultKey struct{ check, subject string }

// result is the outcome of one check for one subject. The monitor's heartbeat holds it as JSON.
type result struct {
	Check     string            `json:"check"`
	Subject   string            `json:"subject"`
	Findings  []inspect.Finding `json:"findings,omitempty"`
	Summary   []string          `json:"summary,omitempty"`
	Detail    string            `json:"detail,omitempty"`
	Skipped   bool              `json:"skipped,omitempty"`
	CheckedAt time.Time         `json:"checkedAt"`
	// Stream and LastEvent are set by the checks that observe them. See [Source].
	Stream    *Stream    `json:"stream,omitempty"`
	LastEvent *time.Time `json:"lastEventAt,omitempty"`

	monitored bool
}

// Status runs every check. A server that is unreachable is a finding, so the only error is that of
// ctx. The cost does not depend on the number of finished sagas.
func (c *Checker) Status(ctx context.Context) (Status, error) {
	r := c.run(ctx)
	s := r.status()
	backlog, err := r.readBacklog(ctx, s.Findings)
	if err != nil && ctx.Err() == nil { // the summary omits the totals, and each finding still has its own
		r.Logger.WarnContext(ctx, "health: failed to sum order totals", "error", err)
	}
	s.Backlog = backlog
	return s, ctx.Err()
}

// run runs the checks of each subject in order, and the subjects concurrently.
func (c *Checker) run(ctx context.Context) *round {
	r := newRound(ctx, c)
	if r.failure != nil {
		return r
	}
	var mu sync.Mutex
	results := map[resultKey]result{}
	var running sync.WaitGroup
	probes := r.probes()
	for _, p := range probes {
		running.Go(func() {
			defer p.close(ctx)
			for _, k := range catalog {
				if !p.isSubjectOf(k) {
					continue
				}
				got := c.resultOf(ctx, p, k)
				mu.Lock()
				results[resultKey{k.name, p.subject}] = got
				mu.Unlock()
			}
		})
	}
	running.Wait()
	for _, k := range catalog {
		for _, p := range probes {
			if p.isSubjectOf(k) {
				r.results = append(r.results, results[resultKey{k.name, p.subject}])
			}
		}
	}
	return r
}

// resultOf returns the result of a check from the cache, or else runs it.
func (c *Checker) resultOf(ctx context.Context, p *probe, k check) result {
	key := resultKey{k.name, p.subject}
	c.mu.Lock()
	cached := c.cache[key]
	c.mu.Unlock()
	if p.now.Sub(cached.CheckedAt).Abs() < k.maxAge {
		return cached
	}
	got := p.runCheck(ctx, k)
	if k.maxAge > 0 && !got.Skipped && Count(got.Findings, inspect.Error) == 0 {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.cache[key] = got
	}
	return got
}

// runCheck runs a check, and falls back to the monitor's result if this process lacks the access.
func (p *probe) runCheck(ctx context.Context, k check) result {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	p.result = result{Check: k.name, Subject: p.subject, CheckedAt: p.now, monitored: k.monitored}
	err := k.run(ctx, p)
	if err == nil {
		return p.result
	}
	if k.monitored && lacksAccess(err) {
		if reported, ok := p.monitorResult(k); ok {
			return reported
		}
	}
	if skip, ok := errors.AsType[*skipError](err); ok {
		p.result.Skipped = true
		p.result.Detail = skip.reason
		return p.result
	}
	if code := sqlState(err); p.source == nil && (code == diskFull || code == tooManyConnections) { // no fault of this check
		p.report(DatabaseFinding(err))
		return p.result
	}
	fix := suggest.Fix{Note: "fix that error; the check runs again each time"}
	if lacksAccess(err) {
		fix.Note = "give the monitor that access and start it, or give it to this command"
	}
	p.fail(CheckFailed, fix, "failed to check %s: %s", p.subject, oneLine(err))
	return p.result
}

// monitorResult returns the latest result of a check that a running monitor has published.
func (p *probe) monitorResult(k check) (_ result, ok bool) {
	if p.slots != nil { // this is the monitor
		return result{}, false
	}
	for _, in := range p.instances {
		var published []result
		if !in.Alive() || json.Unmarshal(in.Report, &published) != nil {
			continue
		}
		i := slices.IndexFunc(published, func(r result) bool { return r.Check == k.name && r.Subject == p.subject })
		if i >= 0 && p.now.Sub(published[i].CheckedAt) < monitorMaxAge {
			return published[i], true
		}
	}
	return result{}, false
}

// skipError means that a check does not apply, or that another one reports why it cannot run.
type skipError struct {
	reason string
	// unconfigured means that this process lacks an optional setting, which the monitor may have.
	unconfigured bool
}

func (e *skipError) Error() string { return e.reason }

func skip(reason string) error { return &skipError{reason: reason} }

func unconfigured(reason string) error { return &skipError{reason: reason, unconfigured: true} }

// unresolvedError means that this process cannot resolve the connection string of a source.
type unresolvedError struct{ error }

// lacksAccess reports whether a process with other settings or credentials might not get err.
func lacksAccess(err error) bool {
	if skip, ok := errors.AsType[*skipError](err); ok {
		return skip.unconfigured
	}
	if denied, ok := errors.AsType[*pgconn.PgError](err); ok {
		return denied.Code == insufficientPrivilege
	}
	_, unresolved := errors.AsType[*unresolvedError](err)
	return unresolved || errors.Is(err, kerr.TopicAuthorizationFailed)
}

// within calls read, and gives up after connectTimeout even if read does not. A Kafka client ignores
// its context during a connection's handshake, which a frozen broker never completes.
func within(ctx context.Context, read func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- read(ctx) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("no response within %s", connectTimeout)
	}
}
