// Package story describes a run of the simulation: a project, and the moves of everyone but Ebb.
//
// After each move, Ebb does all the work that is due, and every call succeeds unless a move has said otherwise. A move
// that is impossible does nothing, so any part of a story is a story too.
//
// A search prints a story with comments that say what Ebb did. Whoever keeps it as a test replaces them with a header of
// one sentence that says what it proves.
//
// This package is not a supported API, and can change in any release.
package story

import (
	"bytes"
	"fmt"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
)

// Story is everything that decides a run.
type Story struct {
	// Seed decides the event IDs, and the order in which concurrent calls finish.
	Seed uint64 `yaml:"seed"`
	// Example is one of Examples, whose shipped files then take the place of Project. Such a story is judged by its money.
	Example string `yaml:"example,omitempty"`
	Project `yaml:",inline"`
	Moves   []Move `yaml:"moves"`
}

// Call identifies a call or its undo. Orders, and the events of each, are numbered from 1.
type Call struct {
	Order int    `yaml:"order,omitempty"`
	Event int    `yaml:"event,omitempty"`
	At    string `yaml:"at,omitempty"`
	Undo  bool   `yaml:"undo,omitempty"`
}

// String returns words such as "undo of event 2 at alpha".
func (c Call) String() string {
	if c.Undo {
		return fmt.Sprintf("undo of event %d at %s", c.Event, c.At)
	}
	return fmt.Sprintf("call of event %d at %s", c.Event, c.At)
}

// Opposite returns the undo of a call, or the call of an undo.
func (c Call) Opposite() Call {
	c.Undo = !c.Undo
	return c
}

// Move is one thing that happens to Ebb. Its kind says which fields apply.
type Move struct {
	Kind Kind   `yaml:"move"`
	What string `yaml:"what,omitempty"`
	Call `yaml:",inline"`
	For  time.Duration `yaml:"for,omitempty"`
	// OnlyRequests makes a Break spare the lookups, polls and aborts.
	OnlyRequests bool `yaml:"only_requests,omitempty"`

	// Version is "same" as the order's highest so far, "lower" than that, or "" for a higher one.
	Version string `yaml:"version,omitempty"`
	// Ref is the value that the rule ByRef compares. The default is the event's number.
	Ref int `yaml:"ref,omitempty"`
	// Unwanted is the destination whose flag is false in the payload.
	Unwanted string `yaml:"unwanted,omitempty"`
	// Lacks is a member that is missing from the payload: "ref" or "amount".
	Lacks string `yaml:"lacks,omitempty"`
	// SendAt describes the payload's time: "soon", "late", "missing", "zoneless", or "" for one that has passed.
	SendAt string `yaml:"send_at,omitempty"`

	// Flaw is what is wrong with one file of a deployment, or "" for nothing. File is its path in the project.
	Flaw string `yaml:"flaw,omitempty"`
	File string `yaml:"file,omitempty"`
	// Currency is that of an order which is placed with an example. The default is EUR.
	Currency string `yaml:"currency,omitempty"`
	// WithoutResponse makes the operator of an example record a call without its response.
	WithoutResponse bool `yaml:"without_response,omitempty"`
}

// Kind is the kind of a move.
type Kind string

// The moves of the service and the APIs.
const (
	Write    Kind = "write"    // the service writes an event of type What
	Answer   Kind = "answer"   // the API will give the answer What to the call's next request
	Break    Kind = "break"    // the API gives the answer What to all requests in one direction, or to those of one order
	Repair   Kind = "repair"   // the API works again
	Decide   Kind = "decide"   // a pending call ends with What, which is Succeed or Reject
	Callback Kind = "callback" // the API sends the call's webhook
	Reverse  Kind = "reverse"  // a successful call fails after all, and the API sends its webhook
)

// The moves of the scheduler.
const (
	Delay   Kind = "delay"   // the call's next response will stay in flight, even beyond its lease
	Arrive  Kind = "arrive"  // a delayed response arrives
	Crash   Kind = "crash"   // the worker will die before it records the call's next response
	Stall   Kind = "stall"   // the destination's consumer stops reading, or without At, the compensator
	CatchUp Kind = "catchup" // it reads again
	Wait    Kind = "wait"    // time passes
	Calm    Kind = "calm"    // all trouble ends, pending calls succeed, and all deadlines pass
)

// The moves of the operator.
const (
	Look    Kind = "look"    // reads an order's advice and offers
	Act     Kind = "act"     // previews and confirms the action What, if it is offered and is no lie
	ActAll  Kind = "act-all" // takes the action What by a filter for the parked steps at a destination, if it is no lie
	Status  Kind = "status"  // reads `ebb status`
	Edit    Kind = "edit"    // applies a file with the change What: "correct", "when", "delay" or "no-delay"
	Pause   Kind = "pause"   // pauses a destination
	Resume  Kind = "resume"  // resumes it
	Release Kind = "release" // undoes the orders in a destination's compensation hold
	Connect Kind = "connect" // switches all destinations to the connection What
	Close   Kind = "close"   // takes offered actions until all orders have ended
)

// Answers to a request that the API processes.
const (
	Succeed      = "succeed"
	Reject       = "reject"
	Pend         = "pend"
	LoseResponse = "lose-response" // a success whose response times out
	OmitField    = "omit-field"    // a success without the field that the undo reads
	NewWord      = "new-word"      // a success that matches no rule
)

// Answers to a request that has no effect.
const (
	Disconnect  = "disconnect"
	Unreachable = "unreachable"
	Forbidden   = "403"
	Throttled   = "429"
	ServerError = "500"
)

// Failures lists the answers to a request that has no effect.
var Failures = []string{Disconnect, Unreachable, Forbidden, Throttled, ServerError}

// Parse reads the result of [Story.String].
func Parse(text []byte) (Story, error) {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	var s Story
	err := decoder.Decode(&s)
	return s, err
}

// String returns the story as YAML, with one line for each destination and move.
func (s Story) String() string { return s.Annotated(nil) }

// Annotated is like String, but follows each move with the comments that have its index.
func (s Story) Annotated(comments map[int][]string) string {
	if s.Example != "" {
		return fmt.Sprintf("seed: %d\nexample: %s\n%s", s.Seed, s.Example, s.AnnotatedMoves(comments))
	}
	var b strings.Builder
	fmt.Fprintf(&b, "seed: %d\nsource: %s\ndestinations:\n", s.Seed, oneLine(s.Source))
	for _, d := range s.Destinations {
		fmt.Fprintf(&b, "  - %s\n", oneLine(d))
	}
	b.WriteString(s.AnnotatedMoves(comments))
	return b.String()
}

// AnnotatedMoves is like Annotated, but omits the seed and the project.
func (s Story) AnnotatedMoves(comments map[int][]string) string {
	var b strings.Builder
	b.WriteString("moves:\n")
	for i, m := range s.Moves {
		fmt.Fprintf(&b, "  - %s\n", oneLine(m))
		for _, comment := range comments[i] {
			fmt.Fprintf(&b, "      # %s\n", comment)
		}
	}
	return b.String()
}

// oneLine returns a value of this package as YAML. All of them can be encoded.
func oneLine(value any) string {
	var node yaml.Node
	_ = node.Encode(value)
	node.Style = yaml.FlowStyle
	text, _ := yaml.Marshal(&node)
	return strings.TrimSpace(string(text))
}
