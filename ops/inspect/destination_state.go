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
func (f Finding) health() wording.Health {
	switch {
	case f.Code == DestinationPaused:
		return wording.Paused
	case f.Code == DestinationMisconfigured, f.Code == DestinationFailing && !f.Impact.rateLimited:
		return wording.Down
	case f.Code == DestinationFailing, f.Code == DestinationBehind && (f.Impact.rateLimited || f.Impact.Late):
		return wording.Slow
	}
	return wording.Up
}
