package inspect

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// Destination is the latest version of a registered destination, with its health and backlog.
type Destination struct {
	Name       string   `json:"destination"`
	Version    int      `json:"version"`
	Source     string   `json:"source"`
	EventTypes []string `json:"eventTypes"`
	Removed    bool     `json:"removed,omitempty"`
	// Waiting counts the steps that will proceed automatically, and Parked counts those that require
	// operator action.
	Waiting   int64          `json:"waiting"`
	Parked    int64          `json:"parked"`
	AppliedAt time.Time      `json:"appliedAt"`
	Health    wording.Health `json:"health"`
}

// Destinations returns the destinations that receive events or have unfinished steps, sorted by
// name.
func Destinations(ctx context.Context, cfg StatusConfig) ([]Destination, error) {
	states, err := DestinationStates(ctx, cfg)
	if err != nil {
		return nil, err
	}
	versions, err := cfg.Store.Definitions.Versions(ctx) // read last, so that it includes every destination in states
	if err != nil {
		return nil, err
	}
	latest := sagastore.Latest(versions)
	list := make([]Destination, len(states))
	for i, s := range states {
		list[i] = destinationOf(latest[s.Name], s)
	}
	return list, nil
}

func destinationOf(v *sagastore.Version, s DestinationState) Destination {
	return Destination{
		Name: v.Name, Version: v.Version, Source: v.Aggregate, EventTypes: v.EventTypes,
		Removed: v.Removed, Waiting: s.Waiting, Parked: s.Parked, AppliedAt: v.AppliedAt, Health: s.Health,
	}
}

// DestinationDetail is a Destination with the causes of its backlog and its registered file.
type DestinationDetail struct {
	Destination
	Causes []Finding `json:"causes,omitempty"`
	// ScheduledUntil is the time of the last call that waits for its delay, or nil. Waiting omits such calls.
	ScheduledUntil *time.Time `json:"scheduledUntil,omitempty"`
	// Definition is the text of the file, in which secrets are references.
	Definition string `json:"definition"`
}

// DestinationByName returns a destination, even a removed one. It may return an error of
// CheckDestination.
func DestinationByName(ctx context.Context, cfg StatusConfig, name string) (DestinationDetail, error) {
	v, err := latestVersion(ctx, cfg.Store.Definitions, name)
	if err != nil {
		return DestinationDetail{}, err
	}
	causes, err := Causes(ctx, cfg.Pool, cfg.Store.Definitions)
	if err != nil {
		return DestinationDetail{}, err
	}
	states, err := readDestinationStates(ctx, cfg, causes)
	if err != nil {
		return DestinationDetail{}, err
	}
	state := DestinationState{Health: wording.Up} // a removed destination without steps has none
	for _, s := range states {
		if s.Name == name {
			state = s
		}
	}
	causes = slices.DeleteFunc(causes, func(c Finding) bool { return c.Impact.Destination != name })
	detail := DestinationDetail{Destination: destinationOf(v, state), Causes: causes, Definition: string(v.Source)}
	detail.ScheduledUntil, err = cfg.Store.Views.ScheduledUntil(ctx, name)
	return detail, err
}

// CheckDestination returns sagastore.ErrNoDestination, with the most similar name, unless the
// destination has ever been registered.
func CheckDestination(ctx context.Context, store *sagastore.Store, name string) error {
	_, err := latestVersion(ctx, store.Definitions, name)
	return err
}

func latestVersion(ctx context.Context, definitions *sagastore.Definitions, name string) (*sagastore.Version, error) {
	versions, err := definitions.Versions(ctx)
	if err != nil {
		return nil, err
	}
	latest := sagastore.Latest(versions)
	if v := latest[name]; v != nil {
		return v, nil
	}
	if similar := yamlfile.Nearest(name, slices.Sorted(maps.Keys(latest))); similar != "" {
		return nil, fmt.Errorf("%w: %q; did you mean %s?", sagastore.ErrNoDestination, name, similar)
	}
	return nil, fmt.Errorf("%w: %q", sagastore.ErrNoDestination, name)
}

// DestinationState is the health and backlog of a destination.
type DestinationState struct {
	Name   string         `json:"destination"`
	Health wording.Health `json:"health"`
	// Waiting counts a destination's steps that will proceed automatically, and Parked counts those
	// that require operator action.
	Waiting int64 `json:"waiting,omitempty"`
	Parked  int64 `json:"parked,omitempty"`
}
