package inspect

import (
	"fmt"
	"strings"
)

// DestinationState is the health and backlog of a destination.
type DestinationState struct {
	Name string `json:"destination"`
	// State is a short status text, and Unhealthy reports whether there is a problem.
	State     string `json:"state"`
	Unhealthy bool   `json:"unhealthy,omitempty"`
	// Waiting counts a destination's steps that will proceed automatically, and Parked counts those
	// that require operator action.
	Waiting int64 `json:"waiting,omitempty"`
	Parked  int64 `json:"parked,omitempty"`
}

// Summary returns a destination's state and step counts as a short string.
func (p DestinationState) Summary() string {
	var words []string
	if p.State != stateOK || p.Waiting+p.Parked == 0 {
		words = append(words, p.State)
	}
	if p.Waiting > 0 {
		words = append(words, fmt.Sprintf("%d waiting", p.Waiting))
	}
	if p.Parked > 0 {
		words = append(words, fmt.Sprintf("%d parked", p.Parked))
	}
	return strings.Join(words, ", ")
}
