package simulator

import (
	"net/http"
	"slices"
	"sync"
	"time"
)

// Action specifies how a fault affects a call.
type Action string

const (
	// DropResponse processes the call and closes the connection without responding.
	DropResponse Action = "lose"
	// Hang blocks for Duration, or until the client disconnects or the fault is removed. See
	// [Fault.At].
	Hang Action = "hang"
	// Respond sends Status, Header and Body and does not process the call.
	Respond Action = "respond"
	// StallBody processes the call and sends half of the response body. It closes the connection
	// after Duration, or when the client disconnects.
	StallBody Action = "stall-body"
)

// Points at which a [Hang] can block.
const (
	// HangBefore, the default, blocks before the destination sees the call, so a lookup finds
	// nothing and a second call with the same key is processed first. The call is processed
	// afterward, even if the client has disconnected.
	HangBefore = "before"
	// HangDuring blocks while the call is being processed, so a second call with the same key gets
	// 409. The effect is applied afterward.
	HangDuring = "during"
	// HangAfter blocks between the effect and the response.
	HangAfter = "after"
)

// Fault is a scripted failure. The first fault whose conditions all match applies to a call. An
// empty condition always matches.
type Fault struct {
	ID string // for [Simulator.RemoveFault]

	Destination string
	Direction   Direction // empty matches Do and Undo, but not Lookup
	Aggregate   string
	Attempt     int // nth call with an Idempotency-Key, starting at 1
	Next        int // maximum number of calls to affect

	Action   Action
	Duration time.Duration // for Hang and StallBody; 0 waits for the client to disconnect
	At       string        // for Hang
	Status   int           // for Respond
	Header   http.Header
	Body     []byte

	removed chan struct{} // closed when the fault is removed
}

func (f *Fault) matches(c *Call) bool {
	if f.Direction == "" && c.Direction == Lookup {
		return false
	}
	return (f.Destination == "" || f.Destination == c.Destination) &&
		(f.Direction == "" || f.Direction == c.Direction) &&
		(f.Aggregate == "" || f.Aggregate == c.Aggregate) &&
		(f.Attempt == 0 || f.Attempt == c.Attempt)
}

func (f *Fault) is(a Action) bool { return f != nil && f.Action == a }

func (f *Fault) hangs(at string) bool {
	return f.is(Hang) && (f.At == at || f.At == "" && at == HangBefore)
}

// lost reports whether the fault prevents a complete response.
func (f Fault) lost() bool { return f.Action == DropResponse || f.Action == StallBody }

// script is the list of faults.
type script struct {
	mu     sync.Mutex
	faults []*scripted
}

type scripted struct {
	Fault
	calls int // calls affected so far
}

// AddFaults appends faults to the script.
func (s *Simulator) AddFaults(faults ...Fault) {
	s.script.mu.Lock()
	defer s.script.mu.Unlock()
	for _, f := range faults {
		f.removed = make(chan struct{})
		s.script.faults = append(s.script.faults, &scripted{Fault: f})
	}
}

// RemoveFault removes the faults with the given ID and unblocks their calls.
func (s *Simulator) RemoveFault(id string) {
	s.script.remove(func(f *scripted) bool { return f.ID == id })
}

// ClearFaults removes all faults and unblocks their calls.
func (s *Simulator) ClearFaults() { s.script.remove(func(*scripted) bool { return true }) }

func (s *script) remove(selects func(*scripted) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults = slices.DeleteFunc(s.faults, func(f *scripted) bool {
		selected := selects(f)
		if selected {
			close(f.removed)
		}
		return selected
	})
}

// pick returns the fault that applies to the call, or nil.
func (s *script) pick(c *Call) *Fault {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.faults {
		if f.Next > 0 && f.calls == f.Next || !f.matches(c) {
			continue
		}
		f.calls++
		return &f.Fault
	}
	return nil
}
