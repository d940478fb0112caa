package apply

import (
	"context"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Registered holds all versions of an installation's files. The zero value is that of a new installation.
type Registered struct {
	Sources      sources.Set
	Destinations []*sagastore.Version
}

// ReadRegistered returns the versions in a store.
func ReadRegistered(ctx context.Context, store *sagastore.Store) (Registered, error) {
	set, err := store.Definitions.Sources(ctx)
	if err != nil {
		return Registered{}, err
	}
	versions, err := store.Definitions.Versions(ctx)
	if err != nil {
		return Registered{}, err
	}
	return Registered{Sources: set, Destinations: versions}, nil
}

// hasProblems reports whether a destination's file and its source's file are both in effect, and the registered
// versions already have all of the given problems.
func (r Registered) hasProblems(file *config.Spec, source *sources.Spec, problems []yamlfile.Problem) bool {
	isInEffect := destinations.IsInEffect(file, sagastore.Latest(r.Destinations))
	if !isInEffect || !r.Sources.Unchanged(source) {
		return false
	}
	known := destinations.CheckRelations(file, destinations.ActiveSpecs(r.Destinations), r.Sources)
	return !destinations.HasNewProblem(problems, known)
}
