package saga

import (
	"cmp"
	"slices"
	"time"
)

// Aggregate is the state of one aggregate, loaded under its lock. Transitions modify it in place
// and buffer their emissions until TakeEmissions is called.
type Aggregate struct {
	Type string
	Key  string
	// Sagas is sorted by Version. At equal versions, creates come first and cancels last, and then the ID decides.
	//
	// To avoid loading a long history or queue, the caller may omit sagas that the transition neither reads
	// nor changes. It must include:
	//
	//   - the sagas that the transition applies to
	//   - sagas that are being compensated, and completed ones that need attention or are reopened
	//   - for each destination, the first other saga whose step there is open and not superseded
	//   - all creates, if one is open, compensated or being ingested, or CancelLimit is set
	//   - for a transition that rejects a create or times it out, all sagas, because it undoes the lifecycle
	//   - for Ingest, the latest saga that has been sent to the destination, which may supersede the event
	//   - sagas that outlive their create
	//   - sagas with a given-up call, and then all sagas if a step may depend on an earlier event
	//   - for EarlierSuccess, all creates and the saga that it returns
	//   - for Cancel, MarkRepeat and operator actions, and if HasUndecidedCancel is true for the above, all sagas
	Sagas []*Saga
	// SeqBase is greater than every Seq assigned so far. It is read from a database sequence under
	// the lock, and is zero if all sagas are loaded.
	SeqBase int64
	// CancelLimit is the limit of the latest cancel, or zero. Events with a lower version are
	// canceled. CancelReason is its reason, which is never empty.
	CancelLimit  int64
	CancelReason string
	Policy       Policy

	emissions []Emission
}

// Policy holds the parts of a source file that affect transitions or the status.
type Policy struct {
	// HasCreates reports whether the source has create events.
	HasCreates bool
	// KeepAfterPivot keeps an aggregate that is canceled after a pivot, instead of asking an operator.
	KeepAfterPivot bool
}

// Saga tracks the execution of the plan for one event of an aggregate.
//
// An ordinary order uses only the first two groups of fields. Each other group belongs to one of the
// special cases in the package documentation, and is zero until that case occurs.
type Saga struct {
	// ID, EventType, Kind and Version are those of the event.
	ID        ID
	EventType string
	Kind      EventKind
	Version   int64
	State     State
	// Steps holds the do steps in plan order, followed by the undo steps in creation order.
	Steps []*Step
	// Revision counts the saga's published events, so that consumers can ignore stale ones.
	Revision int64
	// Attention is the reason the saga requires operator action, if any.
	Attention string

	// Compensation.

	// FailingSince is when the saga became FAILING, or zero if it has not.
	FailingSince Instant
	// Reason is the reason for compensation.
	Reason string
	// Cause is the destination whose rejection or missing callback triggered compensation. It is empty
	// otherwise, including for a cancel, an operator action, or a timeout that a poll has confirmed.
	Cause string
	// CancelLimit is the limit of the service's cancel that compensated the saga, or zero.
	CancelLimit int64
	// CanceledByOperator is set if an operator's cancel compensated the saga.
	CanceledByOperator bool
	// FailedWithCreate is set if the saga is compensated because it follows a create that was rejected, timed out
	// or was compensated by an operator. It is not set if that create was canceled.
	FailedWithCreate bool

	// Pivots. Only the first saga of a lifecycle has these fields.

	// PendingDecision is the reason for a cancel that follows a pivot and awaits an operator's decision.
	PendingDecision string
	// PivotCancelLimit is the [CancelLimit] of the latest cancel that followed a pivot, if that was the
	// service's. PivotCancelByOperator is set if it was an operator's. Both remain after the decision.
	PivotCancelLimit      int64
	PivotCancelByOperator bool

	// Pending results.

	// TimedOut is set if the timeout of one of the saga's pending steps triggered compensation.
	TimedOut bool

	// Events that outlive their create.

	// OutlivesCreate is set if the aggregate's create was undone, and the saga was not compensated with it. It is
	// not set for the cancel itself, or for the notices that follow it.
	OutlivesCreate bool

	// Lost history.

	// LostFrom and LostUntil bound a period for which the saga store lost data. An undo created now
	// may already have been sent in that period.
	LostFrom, LostUntil Instant
}

// Step is a saga's do or undo operation at one destination.
//
// An ordinary order uses only the first four groups of fields. Each other group belongs to one of the
// special cases in the package documentation, and is zero until that case occurs.
type Step struct {
	Dest  string
	Dir   Direction
	State StepState
	// SpecVersion is the destination version that the step is pinned to, and Rules holds its rules.
	SpecVersion int
	Rules       *Rules
	// ExpectBy is the deadline after which an EXPECTED step requires attention.
	ExpectBy Instant
	// Due is when the step may next be claimed.
	Due Instant
	// Superseded marks a step that is parked because a later event was sent to its destination first.
	// It blocks no other step.
	Superseded bool
	// SentByOperator marks a call that an operator has retried, added or replayed. A rejection then
	// parks the step instead of compensating the saga.
	SentByOperator bool

	// Claims and retries.

	// Epoch counts all claims and fences their results.
	Epoch int64
	// Since is the first valid epoch after the latest restart by Resend or Redo, or with a new key.
	// Results from earlier epochs are ignored, even successes.
	Since int64
	// Worker holds the current claim, which expires at Lease.
	Worker string
	Lease  Instant
	// ExpiredLeases counts the claims that have expired since the step's request or poll last had a
	// result.
	ExpiredLeases int
	// Attempt counts attempts without a definitive response, excluding those due to an outage.
	Attempt int
	// FirstAttempt is the time from which Rules.MaxElapsed is counted. It is reset when the step becomes
	// pending.
	FirstAttempt Instant
	// Outage indicates that the last attempt was not counted because the destination is down,
	// misconfigured or throttling.
	Outage bool

	// Calls in doubt.

	// Doubt says which effect of the step is unconfirmed (G3); see [Step.InDoubt].
	Doubt Doubt
	// FirstSent is the earliest time any part of a request may have been sent with the step's
	// current key. It is never reset for that key.
	FirstSent Instant
	// SentUntil is the lease expiry of the last attempt that may have sent the request.
	SentUntil Instant
	// Credential is the [Env.Credential] of the attempts that are in doubt or in flight.
	// CredentialChanged is set if the step was claimed with another one while it was in doubt.
	Credential        string
	CredentialChanged bool
	// LookingUp indicates that the claim is for a lookup or a poll rather than the step's request.
	LookingUp bool
	// UndoByKey marks a do step that was abandoned while in doubt and must be undone by key.
	UndoByKey bool

	// The result.

	// Seq is the step's position in the aggregate's completion order (G7), or zero until it
	// succeeds. Resending does not change it. An undo step has the Seq of the success it undoes.
	Seq int64
	// UndoMode specifies how to undo a successful do step.
	UndoMode UndoMode
	// CompletedManually marks a success that is an operator's work rather than that of the step's request.
	CompletedManually bool
	// Resolution is a human-readable description of how the step finished. Reason explains why it was
	// parked, rejected or retried.
	Resolution string
	Reason     string
	// Code classifies Reason. CodeArg is the argument of a code that has one, such as ReasonRejected.
	Code    ReasonCode
	CodeArg string
	// Failure describes the latest attempt of an unfinished or rejected step, if it failed.
	Failure Failure
	// Response refers to a response that is not final, because it is pending or matches no rule. It is
	// zero for terminal steps.
	Response StoredResponse

	// Pending results.

	// Abort is what compensation does about the step while it is pending.
	Abort Abort

	// Delays.

	// NotBefore is when the delay of a do step ends. A new version of the destination does not change it.
	NotBefore Instant
	// Asleep marks a READY step that waits only for NotBefore. It stays set until the step is claimed,
	// so the time may have passed.
	Asleep bool

	// Second creates.

	// SetAside marks a parked step of an [ExtraCreate] that blocks no other step.
	SetAside bool

	// Giving up.

	// GivenUp marks a call that an operator has skipped although its saga needed it.
	GivenUp bool
	// EffectRemains marks a skipped step that may have left an effect which Ebb will not undo.
	// EffectCertain is set too if the step is an undo that is known not to have been applied.
	EffectRemains bool
	EffectCertain bool
	// SentAnyway marks an unfinished call that an operator has retried although it runs after a
	// given-up one.
	SentAnyway bool

	// Resend and redo.

	// UndoneByRedo marks a successful undo that [Aggregate.Redo] requested.
	UndoneByRedo bool

	// Conflicts.

	// Conflict is set if a delivered result has contradicted the step's final result.
	Conflict Conflict
}

// moveTo changes the step's state, and clears the fields that were true only of the previous one. For
// example, a call that was given up is no longer given up once its late success arrives.
func (t *Step) moveTo(state StepState) {
	t.State = state
	if t.Asleep {
		t.Asleep = false
		t.Due = 0
	}
	if state == Parked || state.Terminal() {
		t.SentAnyway = false
	}
	t.CompletedManually = false
	t.GivenUp = false
	t.EffectRemains = false
	t.EffectCertain = false
	t.UndoneByRedo = false
}

// hasLeftQueue reports whether later events pass the parked step t instead of waiting for it.
func (t *Step) hasLeftQueue() bool { return t.Superseded || t.SetAside }

// Idempotency describes how a destination handles a request resent with the same key.
type Idempotency uint8

// Idempotency levels.
const (
	NotIdempotent Idempotency = iota // may apply the request twice
	Idempotent                       // applies it once; a rejected resend proves nothing
	SameResponse                     // replays the first response, even a rejection
)

// KeyPolicy describes what a destination does with an idempotency key.
type KeyPolicy struct {
	Idempotency Idempotency
	// Window is how long the destination retains a key after the first send. Zero means forever.
	Window time.Duration
}

// Rules holds the parts of a destination spec that affect transitions.
type Rules struct {
	// After lists the destinations whose steps must run first. One that is not in the plan refers to
	// earlier events; see [Aggregate.EarlierSuccess].
	After []string
	// Delay postpones the do steps.
	Delay Delay `json:",omitzero"`
	// LaterNames lists the names to which the destination has been renamed since this version.
	LaterNames  []string `json:"-"`
	Idempotency Idempotency
	// Lookup indicates that the destination can report whether a do step took effect. A "not found"
	// result is definitive once ConsistencyDelay has elapsed since the last attempt's lease expired.
	Lookup           bool
	ConsistencyDelay time.Duration
	// UndoLookup and UndoConsistencyDelay are the equivalents of Lookup and ConsistencyDelay for undo
	// steps.
	UndoLookup           bool          `json:",omitempty"`
	UndoConsistencyDelay time.Duration `json:",omitempty"`
	// UndoByKey indicates that an in-doubt step can be undone by key: the undo request can be
	// rendered without a response, and the destination will not apply the original request after
	// processing the undo.
	UndoByKey bool `json:",omitempty"`
	// Handler indicates that Go code makes the calls, so they can change without a new version of the destination.
	Handler bool `json:",omitempty"`
	// UndoNone indicates that no route of the destination has an undo.
	UndoNone bool `json:",omitempty"`
	// UndoKeyPolicy, if not nil, replaces Idempotency and Window for undo steps.
	UndoKeyPolicy *KeyPolicy `json:",omitempty"`
	// Pivot indicates that the lifecycle only moves forward once this step has succeeded.
	Pivot bool `json:",omitempty"`
	// PivotEvent indicates that the step's event is itself the point of no return, whatever becomes of
	// the step. A cancel that follows such an event never compensates on its own. It requires Pivot.
	PivotEvent bool `json:",omitempty"`
	// Window is how long the destination retains a key after the first send. Zero means forever.
	Window time.Duration
	// Conditional indicates that the step may be skipped because its condition is false.
	Conditional bool `json:",omitempty"`
	// IgnoreRejections prevents a rejection from triggering compensation.
	IgnoreRejections bool `json:",omitempty"`
	// ParkRejections makes a rejection park the step, because it leaves a debt that compensation would
	// not settle. It excludes IgnoreRejections and CompensateOnTimeout.
	ParkRejections bool `json:",omitempty"`
	// MaxAttempts limits the attempts that get no definitive response while other sagas succeed. It
	// is at least 1, and is doubled for undo steps.
	MaxAttempts int
	// BackoffBase doubles with every attempt up to BackoffMax.
	BackoffBase time.Duration
	BackoffMax  time.Duration
	// Hold sets the failure threshold at which compensation is put on hold. The store enforces it;
	// sagas see only whether a hold is active.
	Hold HoldPolicy `json:",omitzero"`
	// MaxElapsed limits how long a step is retried while the destination is down or throttling,
	// measured from the first attempt. Zero means no limit.
	MaxElapsed time.Duration
	// PendingTimeout, if nonzero, replaces MaxElapsed for a pending step.
	PendingTimeout time.Duration `json:",omitempty"`
	// CompensateOnTimeout makes PendingTimeout start compensation instead of parking a do step, which then
	// parks MaxElapsed later. It requires PendingTimeout and excludes IgnoreRejections.
	CompensateOnTimeout bool `json:",omitempty"`
}

// Attempts returns the maximum number of attempts without a definitive response for dir.
func (r *Rules) Attempts(dir Direction) int {
	if dir == Undo {
		return 2 * r.MaxAttempts
	}
	return r.MaxAttempts
}

// KeyPolicy returns what the destination does with the keys of requests in direction dir.
func (r *Rules) KeyPolicy(dir Direction) KeyPolicy {
	if dir == Undo && r.UndoKeyPolicy != nil {
		return *r.UndoKeyPolicy
	}
	return KeyPolicy{Idempotency: r.Idempotency, Window: r.Window}
}

// canResend reports whether a request can be resent without duplicating its effect.
func (r *Rules) canResend(dir Direction) bool {
	return r.KeyPolicy(dir).Idempotency != NotIdempotent
}

// resolvable reports whether Ebb can determine the outcome of an in-doubt step in direction dir.
func (r *Rules) resolvable(dir Direction) bool { return r.canResend(dir) || r.HasLookup(dir) }

// HasLookup reports whether the destination has a lookup for dir.
func (r *Rules) HasLookup(dir Direction) bool {
	if dir == Undo {
		return r.UndoLookup
	}
	return r.Lookup
}

// ConsistencyDelayFor returns how long a request may still take effect after its lease expires.
func (r *Rules) ConsistencyDelayFor(dir Direction) time.Duration {
	if dir == Undo {
		return r.UndoConsistencyDelay
	}
	return r.ConsistencyDelay
}

// Env is the external state that transitions read.
type Env struct {
	// Now is the current database time.
	Now Instant
	// Credential is a fingerprint of the credential with which a claimed step would be sent. Only
	// Claim reads it.
	Credential string
	// Jitter returns a random duration up to atMost. If nil, no jitter is applied.
	Jitter func(atMost time.Duration) time.Duration
	// OnHold reports whether the compensation that do step t would cause is on hold because too many
	// sagas are failing. It is called once for each rejection of a running saga, which may itself exceed
	// the step's HoldPolicy. If nil, nothing is on hold.
	OnHold func(t *Step) bool
	// Reported returns the outcome of the delivered result that contradicts a step, or zero if it is
	// unknown. It affects only the text of Saga.Attention, and may be nil.
	Reported func(id ID, dest string, dir Direction) Outcome
	// Paused reports whether claims for dest are paused. If nil, nothing is paused.
	Paused func(dest string) bool
	// Backlogged reports whether the consumer of dest has deliberately stopped reading, so that its
	// EXPECTED steps are not overdue. If nil, none has.
	Backlogged func(dest string) bool
	// Restoring is set while a recovery ingests events whose results Restore has yet to apply.
	Restoring bool
}

// HoldPolicy limits how many aggregates in a row a destination may fail before compensation is put on hold.
type HoldPolicy struct {
	// Count is the limit for a version that has succeeded before. Zero means 15. If 30 percent of all
	// orders are declined at random, about one order in 300 million starts a longer run.
	Count int `json:",omitzero"`
}

// OrDefault returns the policy with defaults for its zero values.
func (p HoldPolicy) OrDefault() HoldPolicy { return HoldPolicy{Count: cmp.Or(p.Count, 15)} }

// UnprovenCount returns the limit for a version that has never succeeded: a third of Count, rounded up.
func (p HoldPolicy) UnprovenCount() int { return (p.Count + 2) / 3 }

func (e Env) isOnHold(t *Step) bool { return e.OnHold != nil && e.OnHold(t) }

func (e Env) backlogged(dest string) bool { return e.Backlogged != nil && e.Backlogged(dest) }

func (e Env) paused(dest string) bool { return e.Paused != nil && e.Paused(dest) }

// Clone returns a copy that is suitable for a dry run of a transition.
func (a *Aggregate) Clone() *Aggregate {
	c := *a
	c.emissions = nil
	c.Sagas = make([]*Saga, len(a.Sagas))
	for i, s := range a.Sagas {
		clone := s.snapshot()
		c.Sagas[i] = &clone
	}
	return &c
}

// Find returns the saga with the given ID, or nil.
func (a *Aggregate) Find(id ID) *Saga {
	for _, s := range a.Sagas {
		if s.ID == id {
			return s
		}
	}
	return nil
}

// Step returns the step with the given destination and direction, or nil.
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
	if x.Version != y.Version {
		return cmp.Compare(x.Version, y.Version)
	}
	return cmp.Or(cmp.Compare(x.rankInVersion(), y.rankInVersion()), slices.Compare(x.ID[:], y.ID[:]))
}

// rankInVersion orders the events that share a version, as when one transaction places an order and edits it.
func (s *Saga) rankInVersion() int {
	switch {
	case s.isAttempt():
		return 0
	case s.Kind == Canceling:
		return 2
	}
	return 1
}

// isAttempt reports whether the saga's event is a create that is not a repeat.
func (s *Saga) isAttempt() bool { return s.Kind == Create || s.Kind == ExtraCreate }

// Sort sorts Sagas into the order that transitions rely on.
func (a *Aggregate) Sort() { slices.SortFunc(a.Sagas, compareSagas) }

// Reopened reports whether the saga is completed but has an unfinished step from Join, Resend or
// Redo.
func (s *Saga) Reopened() bool {
	return s.State == Completed && slices.ContainsFunc(s.Steps, func(t *Step) bool { return !t.State.Terminal() })
}

// Unfinished reports whether the saga has work left for Ebb or for an operator.
func (s *Saga) Unfinished() bool { return s.State.Open() || s.Attention != "" || s.Reopened() }

// undoOf returns the step that undoes the latest success of the do step, nil if there is none yet.
func (s *Saga) undoOf(t *Step) *Step {
	if u := s.Step(t.Dest, Undo); u != nil && u.Seq == t.Seq && t.Seq != 0 {
		return u
	}
	return nil
}

// nextSeq returns the next position in the completion order. The aggregate lock guarantees
// uniqueness.
func (a *Aggregate) nextSeq() int64 {
	highest := a.SeqBase
	for _, s := range a.Sagas {
		for _, t := range s.Steps {
			highest = max(highest, t.Seq)
		}
	}
	return highest + 1
}

// before reports whether x comes before y in the aggregate's order of events.
func before(x, y *Saga) bool { return compareSagas(x, y) < 0 }
