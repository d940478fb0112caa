package worker

import (
	"context"
	"time"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Endpoint renders and makes the calls of one destination.
type Endpoint interface {
	// Prepare renders the request for a step's first attempt; see sagastore.ClaimRequest. It runs
	// with the aggregate locked, so it must not block on external systems.
	Prepare(ctx context.Context, c sagastore.Claimed, responses map[string]sagastore.Response) sagastore.Prepared
	// TestConditions is a [sagastore.TestConditionsFunc].
	TestConditions(v *sagastore.Version, c sagastore.Claimed, responses map[string]sagastore.Response) saga.Verdict
	// Attempt makes one call, sending at most one request, and returns only after all local work on
	// it has stopped. It need not set Claimed or Worker in the result.
	Attempt(ctx context.Context, c sagastore.Claimed) sagastore.AttemptResult
}

// Destination configures the calls to an external system.
type Destination struct {
	// Name identifies the destination, which must have a registered version.
	Name string
	// Version is the version whose file Endpoint uses; see [sagastore.ClaimRequest.Version].
	Version int
	// Aggregate is the aggregate type whose events the destination receives.
	Aggregate string
	// Endpoint makes the calls.
	Endpoint Endpoint
	// Connection, if not nil, returns the connection that calls currently use.
	Connection func() saga.Connection
	// Timeout is the maximum duration of a call.
	Timeout time.Duration
	// LeaseMargin is the amount by which a lease exceeds Timeout.
	LeaseMargin time.Duration
	// LookupLease, if longer than the regular lease, replaces it for lookups.
	LookupLease time.Duration
	// ClaimAhead allows claims beyond Concurrency, up to the number of steps that the destination
	// can process in this duration at its recent latency, and at most two batches. Steps can then
	// be claimed in the transaction that makes them due, and wait for a slot in memory. If the
	// process crashes, waiting steps count as sent, so use this only for idempotent destinations
	// without a rate limit. Zero disables it.
	ClaimAhead time.Duration
	config.Limits
}

const (
	// leaseMargin is the amount by which a lease exceeds the call timeout.
	leaseMargin = 3 * time.Second
	// claimAhead exceeds the time a step waits for a slot with a thousand open sagas. It is less than
	// leaseMargin, half of which is reserved for acquiring a slot.
	claimAhead = time.Second
)

// DestinationOf returns the configuration for an endpoint's latest spec, which has the given version.
func DestinationOf(e *endpoint.Endpoint, version int) Destination {
	s := e.Spec()
	d := Destination{
		Name: s.Name, Version: version, Aggregate: s.Aggregate, Endpoint: e, Timeout: s.Timeout, LeaseMargin: leaseMargin, Limits: s.Limits,
	}
	if s.Handler {
		d.LookupLease = endpoint.MaxFinds*s.Timeout + leaseMargin
	} else {
		d.Connection = e.Connection
	}
	idempotent := s.Rules.Idempotency != saga.NotIdempotent && s.Rules.KeyPolicy(saga.Undo).Idempotency != saga.NotIdempotent
	if s.Limits.RateInterval == 0 && idempotent {
		d.ClaimAhead = claimAhead
	}
	return d
}

// lease returns the duration of a claim's lease.
func (d Destination) lease() time.Duration { return d.Timeout + d.LeaseMargin }

// leaseCheckInterval returns how often to check for expired leases.
func (d Destination) leaseCheckInterval() time.Duration {
	return min(max(d.lease()/8, 50*time.Millisecond), time.Second)
}

// maxStall returns how long a lease check may take. The lease margin covers the time that results
// wait in memory, so any longer database stall must be detected.
func (d Destination) maxStall() time.Duration {
	return max(d.LeaseMargin-d.leaseCheckInterval(), d.LeaseMargin/2)
}
