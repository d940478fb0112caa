package worker

import (
	"context"
	"time"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/saga/sagastore"
)

// Endpoint renders and makes the calls of one destination.
type Endpoint interface {
	// Prepare renders the request of a step's first attempt, see sagastore.ClaimRequest. It must not wait for another system: the aggregate is
	// locked.
	Prepare(ctx context.Context, c sagastore.Claimed, replies map[string]sagastore.Response) sagastore.Prepared
	// Attempt makes one call, at most one request on the wire, and returns once nothing more of it can happen in this process. Claimed and Worker
	// of the result need not be set.
	Attempt(ctx context.Context, c sagastore.Claimed) sagastore.AttemptResult
}

// Destination is an external system that is called.
type Destination struct {
	// Name of the destination; a version of it must be registered.
	Name string
	// Aggregate is the type of the aggregates whose events it gets.
	Aggregate string
	// Endpoint makes the calls.
	Endpoint Endpoint
	// Timeout is the longest a call takes.
	Timeout time.Duration
	// LeaseMargin is how much longer than the timeout a claim is held.
	LeaseMargin time.Duration
	// LookupLease, if longer than the regular lease, replaces it for lookups.
	LookupLease time.Duration
	// ClaimAhead lets steps be claimed beyond Concurrency: as many as the destination has lately processed in this time, at most two batches.
	// They wait for a slot in this process, and can be claimed in the transactions that make them due. Steps that wait when a process dies
	// count as sent, so this is for destinations where repeating is safe, and without a rate limit. Zero means none.
	ClaimAhead time.Duration
	config.Limits
}

// lease is how long a claim is held.
func (d Destination) lease() time.Duration { return d.Timeout + d.LeaseMargin }
