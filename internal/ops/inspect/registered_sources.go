package inspect

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// RegisteredSource is the latest version of a source, with the names of its stream.
type RegisteredSource struct {
	Name      string    `json:"source"`
	Version   int       `json:"version"`
	Table     string    `json:"table,omitempty"`
	Database  string    `json:"database,omitempty"` // a reference, never the connection string
	Topic     string    `json:"topic"`
	Slot      string    `json:"slot,omitempty"`
	File      string    `json:"file"`
	AppliedAt time.Time `json:"appliedAt"`
}

// RegisteredSources returns the sources that have not been removed, sorted by name.
func RegisteredSources(ctx context.Context, env process.Env) ([]RegisteredSource, error) {
	set, err := sources.Load(ctx, env.Pool)
	if err != nil {
		return nil, err
	}
	var list []RegisteredSource
	for _, v := range set.Active() {
		list = append(list, registeredSource(env, v))
	}
	return list, nil
}

func registeredSource(env process.Env, v *sources.Version) RegisteredSource {
	s := RegisteredSource{Name: v.Aggregate, Version: v.Number, Topic: v.Topic(env.Namespace), File: v.File, AppliedAt: v.AppliedAt}
	if v.HasStream() {
		s.Table = v.Outbox.Table
		s.Database = v.Outbox.Database
		s.Slot = v.Stream(env.Slot).Slot
	}
	return s
}

// SourceDetail is a RegisteredSource with its destinations and its registered file.
type SourceDetail struct {
	RegisteredSource
	Destinations []string `json:"destinations"` // sorted
	// Definition is the text of the file, in which secrets are references.
	Definition string `json:"definition"`
	// Registered is the version that the other fields describe.
	Registered *sources.Version `json:"-"`
}

// SourceByName returns a source that has not been removed, or sagastore.ErrNoSource.
func SourceByName(ctx context.Context, cfg StatusConfig, name string) (SourceDetail, error) {
	set, err := sources.Load(ctx, cfg.Pool)
	if err != nil {
		return SourceDetail{}, err
	}
	v := set.Get(name)
	if !slices.Contains(set.Active(), v) {
		return SourceDetail{}, fmt.Errorf("%w: %q", sagastore.ErrNoSource, name)
	}
	versions, err := cfg.Store.Definitions.Versions(ctx)
	if err != nil {
		return SourceDetail{}, err
	}
	s := SourceDetail{RegisteredSource: registeredSource(cfg.Env, v), Definition: string(v.Text), Registered: v}
	for _, d := range sagastore.Latest(versions) {
		if d.Aggregate == name && !d.Removed {
			s.Destinations = append(s.Destinations, d.Name)
		}
	}
	slices.Sort(s.Destinations)
	return s, nil
}
