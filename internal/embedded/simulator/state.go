package simulator

import (
	"bytes"
	"crypto/sha256"
	"slices"
	"strings"
)

// storedResponse is the response stored for an idempotency key.
type storedResponse struct {
	ID      string  `json:"id"`      // destination and key
	Request []byte  `json:"request"` // hash of method, target and body
	Status  int     `json:"status"`
	Body    RawBody `json:"body"`
}

func responseID(destination, key string) string { return destination + " " + key }

func hashOf(c *Call) []byte {
	sum := sha256.Sum256(slices.Concat([]byte(c.Method+" "+c.Target+"\n"), c.Body))
	return sum[:]
}

// resource is something that was created for an order and can be undone once.
type resource struct {
	Effect
	undone bool
}

// state is the in-memory state derived from the ledger.
type state struct {
	calls     int64
	effects   []Effect
	resources map[string]*resource
	responses map[string]*storedResponse
	attempts  map[string]int
	rejected  map[string][]string // destinations named by "reject-NAME", by order
}

func newState() state {
	return state{
		resources: map[string]*resource{}, responses: map[string]*storedResponse{}, attempts: map[string]int{}, rejected: map[string][]string{},
	}
}

func (s *state) apply(next line) {
	if next.Call != nil {
		s.startCall(next.Call)
	}
	if next.End == nil {
		return
	}
	if a := next.End.Stored; a != nil {
		s.responses[a.ID] = a
	}
	e := next.End.Effect
	if e == nil {
		return
	}
	s.effects = append(s.effects, *e)
	if r := s.resources[e.Resource]; r != nil {
		r.undone = true
	} else {
		s.resources[e.Resource] = &resource{Effect: *e}
	}
}

// startCall assigns the call's sequence and attempt numbers. A "reject-NAME" marker applies to the
// whole order, because not every destination receives the customer ID.
func (s *state) startCall(c *Call) {
	s.calls++
	c.Seq = s.calls
	if c.Key != "" && c.Direction != Lookup {
		id := responseID(c.Destination, c.Key)
		s.attempts[id]++
		c.Attempt = s.attempts[id]
	}
	const text = "reject-"
	if !bytes.Contains(c.Body, []byte(text)) && !strings.Contains(c.Aggregate, text) {
		return
	}
	for _, d := range Destinations() {
		if bytes.Contains(c.Body, []byte(text+d)) || strings.Contains(c.Aggregate, text+d) {
			s.rejected[c.Aggregate] = append(s.rejected[c.Aggregate], d)
		}
	}
}
