package sagastore

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ebbline/ebb/internal/saga"
)

// ReserveFunc reserves slots for up to n of a destination's steps that are ready to send. The
// returned Limit is the number that may be claimed, possibly zero. It runs with aggregates locked,
// so it must be fast and must not block on other systems.
type ReserveFunc func(destination string, n int) ClaimRequest

// RecordResult is the result of RecordAndClaimNext.
type RecordResult struct {
	// Errs holds one error per member; see Record.
	Errs []error
	// StepsAfter holds the resulting state of each member's step.
	StepsAfter []StepAfter
	// Claimed lists the steps that these results unblocked and the same transaction claimed.
	Claimed []Claimed
}

// StepAfter is the state of a step after an attempt.
type StepAfter struct {
	State saga.StepState
	// Wait is the time until the next attempt is due, or zero if none is scheduled.
	Wait time.Duration
}

// RecordAndClaimNext is like Record but also claims the steps that the results unblock, up to the
// number of slots that offer reserves. This saves dependent steps a separate claim transaction.
// Steps that cannot be rendered without another query are left to Claim.
func (s *Steps) RecordAndClaimNext(ctx context.Context, results []AttemptResult, reserve ReserveFunc) (RecordResult, error) {
	var out RecordResult
	var u *unitOfWork
	errs, err := applyEach(ctx, s, "record", results, recordedClaim, (*unitOfWork).record, func(of *unitOfWork) {
		u = of
		out.StepsAfter = u.stepsAfter(results)
		out.Claimed = u.claimNext(ctx, u.nextSteps(results), reserve)
	})
	if err != nil {
		return RecordResult{}, err
	}
	s.responses.add(u.settled)
	out.Errs = errs
	return out, nil
}

func (u *unitOfWork) stepsAfter(results []AttemptResult) []StepAfter {
	out := make([]StepAfter, len(results))
	for i := range results {
		m := &results[i]
		t := step(u.aggs[m.Aggregate].agg, m.Saga, m.Dest, m.Dir)
		if t == nil {
			continue
		}
		out[i].State = t.State
		if t.Due > u.env.Now {
			out[i].Wait = time.Duration(t.Due-u.env.Now) * time.Microsecond
		}
	}
	return out
}

// nextStep is a step that became READY, with the data for its request.
type nextStep struct {
	candidate
	dest  string
	input *requestInput
}

// nextSteps returns the do steps that this transaction made READY and that can be rendered from
// data in memory. These are dependents of finished steps and steps of the aggregates' next events.
// A step whose destination has a newer version is left to Claim because it may need different
// responses. So is a delayed step, which must not take a slot ahead of new orders.
func (u *unitOfWork) nextSteps(results []AttemptResult) []nextStep {
	events := make(map[saga.ID]eventData, len(results))
	for i := range results {
		m := &results[i]
		events[m.Saga] = eventData{m.EventBody, m.EventTime, m.TraceParent}
	}
	var out []nextStep
	for _, k := range u.keys {
		l := u.aggs[k]
		for _, s := range l.agg.Sagas {
			was := l.sagas[s.ID].steps
			for i, t := range s.Steps {
				if i >= len(was) || was[i].State != saga.Waiting || !u.isFirstAttemptDue(t) || u.hasChangedFile(t) {
					continue
				}
				if l.marks.delayed[t] {
					continue
				}
				if m, ok := u.requestInputOf(events, s, t); ok {
					out = append(out, nextStep{candidate{s.ID, k}, t.Dest, m})
				}
			}
		}
	}
	return out
}

// isFirstAttemptDue reports whether a do step may be sent now for the first time.
func (u *unitOfWork) isFirstAttemptDue(t *saga.Step) bool {
	return t.Dir == saga.Do && t.State == saga.Ready && t.Epoch == 0 && t.Due <= u.env.Now
}

// requestInputOf returns the data needed to render a step's request, if it is all in memory.
func (u *unitOfWork) requestInputOf(events map[saga.ID]eventData, s *saga.Saga, t *saga.Step) (*requestInput, bool) {
	e, ok := events[s.ID]
	if !ok {
		e, ok = u.store.texts.find(s.ID)
	}
	if !ok {
		return nil, false
	}
	out := &requestInput{body: e.body, at: e.at, traceparent: e.traceparent, responses: make(map[string]Response, len(t.Rules.After))}
	for _, dest := range t.Rules.After {
		d := s.Step(dest, saga.Do)
		if d == nil { // an earlier event's response is read from the database, which lacks this transaction's results
			return nil, false
		}
		if d.State != saga.Succeeded {
			continue // no response
		}
		k := responseKey{s.ID, dest, d.Since}
		r, ok := u.settled[k]
		if !ok {
			r, ok = u.store.responses.find(k)
		}
		if !ok {
			return nil, false
		}
		out.responses[dest] = r
	}
	return out, true
}

// claimNext claims the steps for which slots can be reserved.
func (u *unitOfWork) claimNext(ctx context.Context, ready []nextStep, reserve ReserveFunc) []Claimed {
	wanted := map[string]int{}
	for _, n := range ready {
		wanted[n.dest]++
	}
	requests := map[string]ClaimRequest{}
	var out ClaimBatch
	for _, n := range ready {
		req, requested := requests[n.dest]
		if !requested {
			req = reserve(n.dest, wanted[n.dest])
			req.Direction = saga.Do
		}
		if req.Limit > 0 {
			before := len(out.Claimed)
			u.claimedFor(n.dest)
			u.claim(ctx, req, n.candidate, n.input, &out)
			req.Limit -= len(out.Claimed) - before
		}
		requests[n.dest] = req
	}
	return out.Claimed
}

// eventData is the part of an event that requests are rendered from.
type eventData struct {
	body        []byte
	at          time.Time
	traceparent string
}

func (e eventData) size() int { return len(e.body) + len(e.traceparent) }

// responseKey identifies the response that resolved a step.
type responseKey struct {
	saga  saga.ID
	dest  string
	since int64 // see saga.Step.Since
}

func (r Response) size() int { return len(r.Body) }

// recentCache caches data recently stored by this process for use in rendering requests. Entries
// are immutable, and evicted data is read from the database.
type recentCache[K comparable, V interface{ size() int }] struct {
	mu    sync.Mutex
	known map[K]V
	order []K
	bytes int
}

// Cache limits. A typical entry is needed again within a second.
const (
	maxRecent       = 8192
	maxRecentBytes  = 16 << 20
	maxRecentLength = 64 << 10
)

func newRecent[K comparable, V interface{ size() int }]() *recentCache[K, V] {
	return &recentCache[K, V]{known: map[K]V{}}
}

func (r *recentCache[K, V]) find(k K) (V, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	out, ok := r.known[k]
	return out, ok
}

// add adds committed data and evicts the oldest entries.
func (r *recentCache[K, V]) add(durable map[K]V) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for k, v := range durable {
		if _, ok := r.known[k]; ok || v.size() > maxRecentLength {
			continue
		}
		r.known[k] = v
		r.order = append(r.order, k)
		r.bytes += v.size()
	}
	evicted := 0
	for len(r.order)-evicted > maxRecent || r.bytes > maxRecentBytes {
		k := r.order[evicted]
		r.bytes -= r.known[k].size()
		delete(r.known, k)
		evicted++
	}
	r.order = slices.Delete(r.order, 0, evicted)
}
