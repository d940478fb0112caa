package saga

import (
	"cmp"
	"slices"
	"time"
)

// Aggregate is the state of one aggregate, loaded under its lock. Transitions change it in place; the emissions that they cause are
// collected until TakeEmissions.
type Aggregate struct {
	Type string
	Key  string
	// Sagas are in ascending order of Version, then of ID. For an aggregate with a long history, the sagas that the transition neither depends
	// on nor changes may be left out: those that have ended, need no attention, are not reopened and are no compensated create. Never left
	// out are the saga that the transition is about; for Ingest, sagas of a version that is not below the event's (a later one that was sent
	// supersedes it); for Record, completed sagas later than an open create (its refusal compensates them); and for Cancel and operators' actions,
	// all.
	Sagas []*Saga
	// SeqBase is above every Seq that was ever assigned, from a database sequence that is read under the lock; zero where all sagas are
	// loaded.
	SeqBase int64
	// Tombstone is the version of the latest cancel: events below it are cancelled. Zero for none.
	Tombstone int64

	emissions []Emission
	skip      mutation
}

// Saga is the processing of one event of the aggregate by its plan.
type Saga struct {
	ID        ID
	EventType string
	Role      Role
	Version   int64
	State     State
	// Revision counts the saga's published events; consumers ignore lower ones.
	Revision int64
	// Attention is the reason why an operator has to act, empty for none.
	Attention string
	// Reason says why the saga is or was compensated.
	Reason string
	// CancelVersion is the version of the cancel that compensated the saga, zero if none did.
	CancelVersion int64
	// FailingSince is when the saga became FAILING, zero before.
	FailingSince Instant
	// Cause is the destination whose refusal compensates the saga; empty for none, a cancel and an operator's decision.
	Cause string
	// OnHold says that the saga stays FAILING: too many sagas fail because of Cause.
	OnHold bool
	// PendingDecision says why the saga should be compensated although it is past its pivot, for an operator to decide; empty for none.
	PendingDecision string
	// PendingCancelVersion is the version of the latest cancel that was held back, even after it has been decided; zero for none.
	PendingCancelVersion int64
	// LostFrom and LostUntil bound a period for which the saga store has lost its data: an undo that is made now may have been made then. Zero
	// for none.
	LostFrom, LostUntil Instant
	// Steps are the do steps in the plan's order, then the undo steps in the order in which they were created.
	Steps []*Step
}

// Step is one direction of one destination's part in a saga.
type Step struct {
	Dest  string
	Dir   Direction
	State StepState
	// InDoubt is set once an attempt may have had its effect without an answer that proves it (G3).
	InDoubt bool
	// Attempt counts charged attempts: those without an answer that are not due to an outage. Epoch counts all claims and fences their results.
	Attempt int
	Epoch   int64
	// Since is the first epoch that counts since the step was last begun again, by Again or Redo: even a success is no proof under an earlier one.
	Since  int64
	Worker string
	// Lease is when the current claim runs out.
	Lease Instant
	// LookingUp marks a claim for a lookup at the destination instead of the step's request.
	LookingUp bool
	// SentUntil is when the lease of the last attempt that may have sent the request ran out, or will.
	SentUntil Instant
	// Due is when the step may next be claimed.
	Due Instant
	// FirstAttempt is the time from which Rules.Patience is counted.
	FirstAttempt Instant
	// FirstSent is the earliest moment at which a byte may have left under the step's key; nothing resets it.
	FirstSent Instant
	// ExpectBy is when an EXPECTED step gets attention.
	ExpectBy Instant
	// Seq is the position of a success in the aggregate's completion order (G7), zero before it; a step keeps it when it is sent again. For an
	// undo step it is that of the success that it undoes.
	Seq int64
	// SpecVersion is the destination's version that the step is pinned to.
	SpecVersion int
	// Superseded marks a parked step whose event came after a later one had been claimed: it holds nothing back.
	Superseded bool
	// ParkRefusal marks a step that is sent because an operator wants it: a refusal parks it and does not compensate its saga.
	ParkRefusal bool
	// Held marks a parked step that was refused by a request of a file that has never succeeded. It is to be retried once the file's version
	// has succeeded for another saga, or there is a newer one.
	Held bool
	// Outage marks a step whose last attempt was not charged: its destination is down, misconfigured or asks to come back later.
	Outage bool
	// UndoByKey marks a do step that was given up although it may have happened, to be undone by its key.
	UndoByKey bool
	// Revert says how a succeeded do step is undone.
	Revert Revert
	// Outcome says for people how the step settled; Reason says why it is parked, refused or retried.
	Outcome string
	Reason  string
	// Code classifies Reason. CodeArg is its argument, if the code has one.
	Code    ReasonCode
	CodeArg string
	// Rules are those of the destination's version that the step is pinned to.
	Rules *Rules
}

// Idempotency says what a destination does with a call that is repeated under the same key.
type Idempotency uint8

// The kinds of idempotency.
const (
	NotIdempotent Idempotency = iota // it may do the work again
	Idempotent                       // it does the work once; that it refuses the repeat says nothing about the first call
	SameReply                        // it repeats its reply to the first call, a refusal too
)

// Rules are the parts of a destination's specification that decide transitions.
type Rules struct {
	// After names the destinations whose steps come first, where they are in the plan.
	After       []string
	Idempotency Idempotency
	// Lookup says that the destination can report whether a do step happened; a result of "not found" counts once Settle has passed since the
	// last attempt's lease.
	Lookup bool
	Settle time.Duration
	// UndoLookup and UndoSettle are the same for an undo step.
	UndoLookup bool          `json:",omitempty"`
	UndoSettle time.Duration `json:",omitempty"`
	// Tombstones says that the undo request renders without a reply, and that the destination, once it has processed it, does not do the work
	// any more: a step in doubt can be undone by its key.
	Tombstones bool `json:",omitempty"`
	// Pivot says that once the step has succeeded its saga is only ever driven forward.
	Pivot bool `json:",omitempty"`
	// Window is how long the destination remembers a key, counted from the first send; zero means forever.
	Window time.Duration
	// IgnoreRefusals says that a refusal does not compensate the saga.
	IgnoreRefusals bool `json:",omitempty"`
	// MaxAttempts bounds the attempts without an answer, at least 1, while other sagas pass. An undo gets twice as many.
	MaxAttempts int
	// BackoffBase doubles with every attempt up to BackoffMax.
	BackoffBase time.Duration
	BackoffMax  time.Duration
	// Hold says when too many sagas fail because of the destination. The store applies it: sagas only see whether they are on hold.
	Hold HoldPolicy `json:",omitzero"`
	// Patience is the longest wait for a destination that is down or asks to come back later, from the first attempt; zero means no limit.
	Patience time.Duration
}

// Attempts returns how many attempts without an answer a step of the direction gets.
func (r *Rules) Attempts(dir Direction) int {
	if dir == Undo {
		return 2 * r.MaxAttempts
	}
	return r.MaxAttempts
}

// repeatable reports whether sending a request again does no more than the first did.
func (r *Rules) repeatable(dir Direction) bool {
	return r.Idempotency != NotIdempotent || dir == Undo && r.Tombstones
}

// resolvable reports whether Ebb can find out if a step of the direction happened.
func (r *Rules) resolvable(dir Direction) bool { return r.repeatable(dir) || r.HasLookup(dir) }

// HasLookup reports whether a lookup can find that out.
func (r *Rules) HasLookup(dir Direction) bool {
	if dir == Undo {
		return r.UndoLookup
	}
	return r.Lookup
}

// SettlesAfter returns how long after an attempt's lease its request may still take effect.
func (r *Rules) SettlesAfter(dir Direction) time.Duration {
	if dir == Undo {
		return r.UndoSettle
	}
	return r.Settle
}

// Env is the outside state that transitions read.
type Env struct {
	// Now is the database's time.
	Now Instant
	// Jitter returns a random part of at most the given duration; nil means none.
	Jitter func(atMost time.Duration) time.Duration
	// OnHold reports whether too many sagas fail because of the destination; nil means that none is on hold.
	OnHold func(dest string) bool
	// Proven reports whether a version of a destination's file has succeeded for any saga; nil means that all have.
	Proven func(dest string, version int) bool
	// Paused reports whether claims for the destination are paused; nil means that none is paused.
	Paused func(dest string) bool
}

// HoldPolicy says when compensations are held: once more than Count sagas have failed within Window because of a destination, and they are
// more than Percent of its results in that time. Zero values mean 50, a minute and 50 percent.
type HoldPolicy struct {
	Count   int           `json:",omitzero"`
	Window  time.Duration `json:",omitzero"`
	Percent int           `json:",omitzero"`
}

// OrDefault returns the policy with defaults for its zero values.
func (b HoldPolicy) OrDefault() HoldPolicy {
	return HoldPolicy{Count: cmp.Or(b.Count, 50), Window: cmp.Or(b.Window, time.Minute), Percent: cmp.Or(b.Percent, 50)}
}

func (e Env) isOnHold(dest string) bool { return e.OnHold != nil && dest != "" && e.OnHold(dest) }

func (e Env) proven(t *Step) bool { return e.Proven == nil || e.Proven(t.Dest, t.SpecVersion) }

func (e Env) paused(dest string) bool { return e.Paused != nil && e.Paused(dest) }

// Clone returns a copy on which a transition can be tried.
func (a *Aggregate) Clone() *Aggregate {
	c := *a
	c.emissions, c.Sagas = nil, make([]*Saga, len(a.Sagas))
	for i, s := range a.Sagas {
		same := s.snapshot()
		c.Sagas[i] = &same
	}
	return &c
}

// Find returns the saga with the id, or nil.
func (a *Aggregate) Find(id ID) *Saga {
	for _, s := range a.Sagas {
		if s.ID == id {
			return s
		}
	}
	return nil
}

// Step returns the saga's step of the destination and direction, or nil.
func (s *Saga) Step(dest string, dir Direction) *Step {
	for _, t := range s.Steps {
		if t.Dir == dir && t.Dest == dest {
			return t
		}
	}
	return nil
}

// insert adds a saga in order.
func (a *Aggregate) insert(s *Saga) {
	i, _ := slices.BinarySearchFunc(a.Sagas, s, compareSagas)
	a.Sagas = slices.Insert(a.Sagas, i, s)
}

func compareSagas(x, y *Saga) int {
	switch {
	case x.Version != y.Version:
		if x.Version < y.Version {
			return -1
		}
		return 1
	default:
		return slices.Compare(x.ID[:], y.ID[:])
	}
}

// Sort sorts Sagas into the order that transitions rely on.
func (a *Aggregate) Sort() { slices.SortFunc(a.Sagas, compareSagas) }

// Reopened reports whether the saga is completed and has a step that is not settled: one of Join, Again or Redo.
func (s *Saga) Reopened() bool {
	return s.State == Completed && slices.ContainsFunc(s.Steps, func(t *Step) bool { return !t.State.Settled() })
}

// undoOf returns the step that undoes the latest success of the do step, nil if there is none yet.
func (s *Saga) undoOf(t *Step) *Step {
	if u := s.Step(t.Dest, Undo); u != nil && u.Seq == t.Seq && t.Seq != 0 {
		return u
	}
	return nil
}

// nextSeq returns the position of the next success: one above all others. The aggregate's lock makes it unique.
func (a *Aggregate) nextSeq() int64 {
	top := a.SeqBase
	for _, s := range a.Sagas {
		for _, t := range s.Steps {
			top = max(top, t.Seq)
		}
	}
	return top + 1
}

// before reports whether x comes before y in the aggregate's order of events.
func before(x, y *Saga) bool { return compareSagas(x, y) < 0 }
