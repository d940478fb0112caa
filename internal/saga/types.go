package saga

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"time"
)

// ID identifies a saga. It equals the ID of the saga's event.
type ID [16]byte

// String returns the ID in canonical 36-character form.
func (id ID) String() string {
	var b [36]byte
	hex.Encode(b[0:8], id[0:4])
	hex.Encode(b[9:13], id[4:6])
	hex.Encode(b[14:18], id[6:8])
	hex.Encode(b[19:23], id[8:10])
	hex.Encode(b[24:36], id[10:16])
	b[8] = '-'
	b[13] = '-'
	b[18] = '-'
	b[23] = '-'
	return string(b[:])
}

// IsZero reports whether the ID is unset.
func (id ID) IsZero() bool { return id == ID{} }

// Time returns the timestamp of a UUIDv7 (RFC 9562), which has millisecond precision. It returns
// the zero time for any other ID.
func (id ID) Time() time.Time {
	if id[6]>>4 != 7 {
		return time.Time{}
	}
	return time.UnixMilli(int64(binary.BigEndian.Uint64(id[:8]) >> 16)).UTC()
}

// ErrInvalidID is returned by ParseID if the input is not a 36-character UUID.
var ErrInvalidID = errors.New("not a 36-character UUID")

// ParseID parses the canonical text form.
func ParseID(s string) (ID, error) {
	var id ID
	if len(s) != 36 || s[8] != '-' || s[13] != '-' || s[18] != '-' || s[23] != '-' {
		return id, fmt.Errorf("%w: %d characters", ErrInvalidID, len(s))
	}
	packed := s[0:8] + s[9:13] + s[14:18] + s[19:23] + s[24:36]
	if _, err := hex.Decode(id[:], []byte(packed)); err != nil {
		return ID{}, fmt.Errorf("%w: not hexadecimal", ErrInvalidID)
	}
	return id, nil
}

// Instant is a time on the database clock, in microseconds since the Unix epoch. Zero means unset.
type Instant int64

// At converts t to an Instant. The zero time maps to zero.
func At(t time.Time) Instant {
	if t.IsZero() {
		return 0
	}
	return Instant(t.UnixMicro())
}

// Time returns the instant in UTC, or the zero time if it is unset.
func (i Instant) Time() time.Time {
	if i == 0 {
		return time.Time{}
	}
	return time.UnixMicro(int64(i)).UTC()
}

// Sub returns the duration i-u.
func (i Instant) Sub(u Instant) time.Duration { return time.Duration(i-u) * time.Microsecond }

// Add returns the instant plus d.
func (i Instant) Add(d time.Duration) Instant { return i + Instant(d.Microseconds()) }

// State is the state of a saga.
//
//	              every do step SUCCEEDED, SKIPPED or ignored
//	  RUNNING ─────────────────────────────────────────────────▶ COMPLETED
//	     │ rejected or canceled                                      │ canceled, or create rejected
//	     ▼                                                           ▼
//	  FAILING ◀──────────────────────────────────────────────────────┘
//	     │ the compensator starts
//	     ▼            every do step terminal, every undo step SUCCEEDED or SKIPPED
//	COMPENSATING ──────────────────────────────────────────────▶ COMPENSATED
//	     ▲                                                           │ late success
//	     └───────────────────────────────────────────────────────────┘
//
// A saga may require an operator in any state; see Saga.Attention.
type State uint8

// Saga states. The zero value is invalid.
const (
	Running State = iota + 1
	Failing
	Compensating
	Completed
	Compensated
)

var stateNames = [...]string{"", "RUNNING", "FAILING", "COMPENSATING", "COMPLETED", "COMPENSATED"}

func (s State) String() string { return name(stateNames[:], int(s)) }

// ParseState parses a state's name or the result of [State.Report].
func ParseState(s string) (State, error) {
	switch s {
	case PartiallyCompleted:
		return Completed, nil
	case PartiallyCompensated:
		return Compensated, nil
	}
	n, err := parse(stateNames[:], s, "saga state")
	return State(n), err
}

// Open reports whether the saga is unfinished.
func (s State) Open() bool { return s != Completed && s != Compensated }

// BeingCompensated reports whether the saga is being compensated.
func (s State) BeingCompensated() bool { return s == Failing || s == Compensating }

// StepState is the state of a step.
//
//	state      meaning                              transitions
//	EXPECTED   planned, event not yet consumed      Ingest → WAITING; fence → ABANDONED
//	WAITING    blocked by other steps or events     advance → READY; fence → ABANDONED
//	READY      claimable at Due; includes retries   Claim → CALLING;
//	                                                fence → ABANDONED (RESOLVING if in doubt)
//	CALLING    attempt in flight, fenced by epoch   Record, Release, Expire → READY or any
//	                                                state below
//	RESOLVING  in doubt, outcome to be determined   Claim → CALLING (lookup or same-key resend);
//	                                                any success → SUCCEEDED
//	PARKED     needs an operator; has a reason      Retry; ResolveNotHappened; fence;
//	                                                ResolveRejected → REJECTED;
//	                                                SkipStep → SKIPPED; ResolveHappened,
//	                                                ResolveManually, any success → SUCCEEDED
//	SUCCEEDED  done, with receipt and undo request  terminal; compensation adds an undo step;
//	                                                restarted by Resend, or by Redo once undone
//	SKIPPED    nothing to do, or ended by SkipStep  terminal
//	REJECTED   rejected by the destination          terminal; late success → SUCCEEDED
//	ABANDONED  had no effect, unless in doubt       terminal; late success → SUCCEEDED
//
// A saga is fenced when it begins to fail. An operator may also resolve a READY or RESOLVING step,
// or skip an EXPECTED one that waits for no other destination.
type StepState uint8

// Step states. The zero value is invalid.
const (
	Expected StepState = iota + 1
	Waiting
	Ready
	Calling
	Resolving
	Parked
	Succeeded
	Skipped
	Rejected
	Abandoned
)

var stepNames = [...]string{
	"", "EXPECTED", "WAITING", "READY", "CALLING", "RESOLVING", "PARKED", "SUCCEEDED", "SKIPPED", "REJECTED", "ABANDONED",
}

func (s StepState) String() string { return name(stepNames[:], int(s)) }

// ParseStepState parses a step state's name.
func ParseStepState(s string) (StepState, error) {
	n, err := parse(stepNames[:], s, "step state")
	return StepState(n), err
}

// Terminal reports whether the state is terminal.
func (s StepState) Terminal() bool { return s >= Succeeded }

// Direction indicates whether a step performs work or undoes it.
type Direction uint8

// Step directions.
const (
	Do Direction = iota + 1
	Undo
)

var directionNames = [...]string{"", "do", "undo"}

func (d Direction) String() string { return name(directionNames[:], int(d)) }

// ParseDirection parses `do` or `undo`.
func ParseDirection(s string) (Direction, error) {
	n, err := parse(directionNames[:], s, "direction")
	return Direction(n), err
}

// EventKind is the kind of an event. It determines which of the aggregate's sagas a compensation
// affects.
type EventKind uint8

// Event kinds.
const (
	Create EventKind = iota + 1
	Change
	Canceling
	// Repeat is an event of any kind that is the same as one that its aggregate has stored before.
	// Its saga completes at once, makes no calls, has no outcome, and takes no part in any
	// lifecycle.
	Repeat
	// ExtraCreate is a create that is not a repeat, but cannot run because another create stands.
	// It belongs to that create's lifecycle, like a change. No Event has this kind.
	ExtraCreate
)

var eventKindNames = [...]string{"", "create", "change", "cancel", "repeat", "extra_create"}

func (r EventKind) String() string { return name(eventKindNames[:], int(r)) }

// ParseEventKind parses `create`, `change`, `cancel`, `repeat` or `extra_create`.
func ParseEventKind(s string) (EventKind, error) {
	n, err := parse(eventKindNames[:], s, "event kind")
	return EventKind(n), err
}

// UndoMode specifies how to undo a successful do step. It is pinned when the success is recorded
// (G6).
type UndoMode uint8

// Undo modes.
const (
	UndoNone   UndoMode = iota + 1 // nothing to undo (`undo: none`)
	UndoPinned                     // the rendered undo request is stored
	UndoBroken                     // rendering failed; the undo parks on compensation
	UndoErased                     // the undo request was erased with its aggregate; the undo parks on compensation
)

var undoModeNames = [...]string{"", "none", "pinned", "broken", "erased"}

// parkReason returns why an undo has no request to send, or "".
func (r UndoMode) parkReason() string {
	switch r {
	case UndoBroken:
		return ReasonNoUndoRequest
	case UndoErased:
		return ReasonUndoErased
	}
	return ""
}

func (r UndoMode) String() string { return name(undoModeNames[:], int(r)) }

// ParseUndoMode parses an undo mode's name; the empty string is the zero value.
func ParseUndoMode(s string) (UndoMode, error) {
	if s == "" {
		return 0, nil
	}
	n, err := parse(undoModeNames[:], s, "undo")
	return UndoMode(n), err
}

func name(names []string, i int) string {
	if i < len(names) {
		return names[i]
	}
	return fmt.Sprintf("invalid(%d)", i)
}

func parse(names []string, s, what string) (int, error) {
	for i, n := range names {
		if n == s && n != "" {
			return i, nil
		}
	}
	return 0, fmt.Errorf("unknown %s %q", what, s)
}
