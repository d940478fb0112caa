package saga

import (
	"cmp"
	"math"
	"time"
)

// Rules holds the parts of a destination spec that affect transitions.
type Rules struct {
	// After lists the destinations whose steps must run first. One that is not in the plan refers
	// to earlier events; see [Aggregate.EarlierSuccess].
	After []string
	// AfterUnread lists the destinations in After whose responses the request may not read. Only an
	// owed call has it; see repaid_undo.go.
	AfterUnread []string `json:",omitempty"`
	// Delay postpones the do steps.
	Delay Delay `json:",omitzero"`
	// LaterNames lists the names to which the destination has been renamed since this version.
	LaterNames  []string `json:"-"`
	Idempotency Idempotency
	// Lookup indicates that the destination can report whether a do step took effect. A "not found"
	// result is definitive once ConsistencyDelay has elapsed since the last attempt's lease
	// expired.
	Lookup           bool
	ConsistencyDelay time.Duration
	// UndoLookup and UndoConsistencyDelay are the equivalents of Lookup and ConsistencyDelay for
	// undo steps.
	UndoLookup           bool          `json:",omitempty"`
	UndoConsistencyDelay time.Duration `json:",omitempty"`
	// UndoByKey indicates that an in-doubt step can be undone by key: the undo request can be
	// rendered without a response, and the destination will not apply the original request after
	// processing the undo.
	UndoByKey bool `json:",omitempty"`
	// Handler indicates that Go code makes the calls, so they can change without a new version of
	// the destination.
	Handler bool `json:",omitempty"`
	// UndoNone indicates that no route of the destination has an undo.
	UndoNone bool `json:",omitempty"`
	// UndoKeyPolicy, if not nil, replaces Idempotency, Window and KeysAcrossCredentials for undo
	// steps.
	UndoKeyPolicy *KeyPolicy `json:",omitempty"`
	// Pivot indicates that the lifecycle only moves forward once this step has succeeded.
	Pivot bool `json:",omitempty"`
	// PivotEvent indicates that the step's event is itself the point of no return, whatever becomes
	// of the step. A cancel that follows such an event never compensates on its own. It requires
	// Pivot.
	PivotEvent bool `json:",omitempty"`
	// PivotInLatest indicates that the destination's latest version has Pivot; see [Rules.IsPivot].
	PivotInLatest bool `json:"-"`
	// Window and KeysAcrossCredentials are part of the [KeyPolicy].
	Window                time.Duration
	KeysAcrossCredentials bool `json:",omitempty"`
	// Conditional indicates that the step may be skipped because its condition is false.
	Conditional bool `json:",omitempty"`
	// ConditionsRead lists the destinations in After whose responses the step's conditions read. A
	// replay to one of them is refused once those conditions have been tested.
	ConditionsRead []string `json:",omitempty"`
	// IgnoreRejections prevents a rejection from triggering compensation.
	IgnoreRejections bool `json:",omitempty"`
	// ParkRejections makes a rejection park the step, because it leaves a debt that compensation
	// would not settle. It excludes IgnoreRejections and CompensateOnTimeout.
	ParkRejections bool `json:",omitempty"`
	// MaxAttempts limits the attempts that get no definitive response while other sagas succeed. It
	// is at least 1.
	MaxAttempts int
	// GivesUp indicates that the file has a Lookup, and has chosen MaxAttempts itself. A do step that
	// is not found after its last attempt then counts as rejected, instead of parking.
	GivesUp bool `json:"-"`
	// BackoffBase doubles with every request, or with every lookup of one, up to BackoffMax.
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
	// UndoPendingTimeout, if nonzero, replaces PendingTimeout for undo steps.
	UndoPendingTimeout time.Duration `json:",omitempty"`
	// CompensateOnTimeout makes PendingTimeout start compensation instead of parking a do step,
	// which then parks MaxElapsed later. It requires PendingTimeout and excludes IgnoreRejections.
	CompensateOnTimeout bool `json:",omitempty"`
}

// KeyPolicy returns what the destination does with the keys of requests in direction dir.
func (r *Rules) KeyPolicy(dir Direction) KeyPolicy {
	if dir == Undo && r.UndoKeyPolicy != nil {
		return *r.UndoKeyPolicy
	}
	return KeyPolicy{Idempotency: r.Idempotency, Window: r.Window, AcrossCredentials: r.KeysAcrossCredentials}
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

// KeyPolicy describes what a destination does with an idempotency key.
type KeyPolicy struct {
	Idempotency Idempotency
	// Window is how long the destination retains a key after the first send. Zero means DefaultWindow.
	Window time.Duration
	// AcrossCredentials indicates that the destination still knows a key after a change of credential.
	AcrossCredentials bool `json:",omitempty"`
}

// Values of KeyPolicy.Window.
const (
	DefaultWindow               = 24 * time.Hour
	Forever       time.Duration = math.MaxInt64
)

// Retention returns the Window, or its default.
func (p KeyPolicy) Retention() time.Duration { return cmp.Or(p.Window, DefaultWindow) }

// Idempotency describes how a destination handles a request resent with the same key.
type Idempotency uint8

// Idempotency levels.
const (
	NotIdempotent Idempotency = iota // may apply the request twice
	Idempotent                       // applies it once; a rejected resend proves nothing
	SameResponse                     // replays the first response, even a rejection
)

var idempotencyNames = [...]string{"none", "idempotent", "same_response"}

func (i Idempotency) String() string { return name(idempotencyNames[:], int(i)) }

// MarshalText returns `none`, `idempotent` or `same_response`.
func (i Idempotency) MarshalText() ([]byte, error) { return []byte(i.String()), nil }

// UnmarshalText parses the text that MarshalText returns.
func (i *Idempotency) UnmarshalText(b []byte) error {
	n, err := parse(idempotencyNames[:], string(b), "idempotency")
	*i = Idempotency(n)
	return err
}

// HoldPolicy limits how many aggregates in a row a destination may fail before compensation is put
// on hold.
type HoldPolicy struct {
	// Count is the limit for a version that has succeeded before. Zero means 15. If 30 percent of
	// all orders are declined at random, about one order in 300 million starts a longer run.
	Count int `json:",omitzero"`
}

// OrDefault returns the policy with defaults for its zero values.
func (p HoldPolicy) OrDefault() HoldPolicy { return HoldPolicy{Count: cmp.Or(p.Count, 15)} }

// UnprovenCount returns the limit for a version that has never succeeded: a third of Count, rounded
// up.
func (p HoldPolicy) UnprovenCount() int { return (p.Count + 2) / 3 }
