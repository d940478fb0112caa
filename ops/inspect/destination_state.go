package inspect

import "github.com/ebbline/ebb/internal/wording"

// DestinationState is the health and backlog of a destination.
type DestinationState struct {
	Name   string         `json:"destination"`
	Health wording.Health `json:"health"`
	// Waiting counts a destination's steps that will proceed automatically, and Parked counts those
	// that require operator action.
	Waiting int64 `json:"waiting,omitempty"`
	Parked  int64 `json:"parked,omitempty"`
}

// health returns what a cause says about its destination's API. Most causes say nothing, because an
// API that rejects a request or is not being called may be working well.
func (c Cause) health() wording.Health {
	switch {
	case c.Kind == Paused:
		return wording.Paused
	case c.Kind == Misconfigured, c.Kind == Failing && !c.rateLimited:
		return wording.Down
	case c.Kind == Failing, c.Kind == Busy && (c.rateLimited || c.Late):
		return wording.Slow
	}
	return wording.Up
}
