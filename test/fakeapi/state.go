package fakeapi

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// A Ledger lists what has taken effect. It only grows and never deduplicates: an undo is an entry of
// its own, and an effect that happens twice has two entries.
type Ledger struct {
	mu      sync.Mutex
	effects map[string][]string
	updated map[string]time.Time
}

// Add records an effect, such as "charge", on an account, such as an order.
func (l *Ledger) Add(account, effect string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.effects == nil {
		l.effects = map[string][]string{}
		l.updated = map[string]time.Time{}
	}
	l.effects[account] = append(l.effects[account], effect)
	l.updated[account] = time.Now()
}

// Effects returns the effects on an account, oldest first.
func (l *Ledger) Effects(account string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.effects[account])
}

// Accounts returns the effects on each account that has any. The caller must not change them.
func (l *Ledger) Accounts() map[string][]string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.effects)
}

// Updated returns the time of an account's latest entry.
func (l *Ledger) Updated(account string) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.updated[account]
}

// Count returns how often an account has had an effect.
func (l *Ledger) Count(account, effect string) int {
	return len(slices.DeleteFunc(l.Effects(account), func(e string) bool { return e != effect }))
}

// Results holds a response for each key, from which an API answers repeats, lookups and polls. To
// finish a pending call, store its final response under the same key.
type Results struct {
	mu        sync.Mutex // makes Once atomic
	responses sync.Map
}

// Once returns the response for a key, even a rejection. If there is none, it calls process and
// stores the result. Calls of process do not overlap. An empty key is never a repeat.
func (s *Results) Once(key string, process func() Response) Response {
	s.mu.Lock()
	defer s.mu.Unlock()
	response, repeated := s.Lookup(key)
	if !repeated || key == "" {
		response = process()
		s.Store(key, response)
	}
	return response
}

// Idempotent returns a handler that calls handle once for each Idempotency-Key, and replays its response.
func (s *Results) Idempotent(handle Handler) Handler {
	return func(r Request) Response {
		return s.Once(r.Key, func() Response { return handle(r) })
	}
}

// Store sets the response for a key.
func (s *Results) Store(key string, response Response) { s.responses.Store(key, response) }

// Lookup returns the response for a key.
func (s *Results) Lookup(key string) (response Response, found bool) {
	stored, _ := s.responses.Load(key)
	response, found = stored.(Response)
	return response, found
}

// Forget removes a key, so that its next request takes effect again.
func (s *Results) Forget(key string) { s.responses.Delete(key) }

// An Outcome is the body of Ebb's webhook. See docs/reference/outcomes.md.
type Outcome struct {
	AggregateID, EventID, EventKind, State string
	Revision                               int64
	RequiresAction, Kept                   bool
}

// Outcomes holds the outcome with the highest revision for each ID, as a service does.
type Outcomes struct {
	// AcceptRepeats lets an outcome replace one with the same revision. The reference allows both.
	AcceptRepeats bool

	mu     sync.Mutex
	latest map[string]Outcome
}

// Receive stores an outcome unless it is out of date, and reports whether it did.
func (s *Outcomes) Receive(id string, o Outcome) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	seen := s.latest[id].Revision
	if o.Revision < seen || o.Revision == seen && !s.AcceptRepeats {
		return false
	}
	if s.latest == nil {
		s.latest = map[string]Outcome{}
	}
	s.latest[id] = o
	return true
}

// Latest returns the stored outcome for an ID, or the zero value.
func (s *Outcomes) Latest(id string) Outcome {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.latest[id]
}
