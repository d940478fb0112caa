package storetest

import (
	"cmp"
	"context"
	"slices"

	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Add registers the destinations that are new or changed, and removes those that they rename.
func Add(ctx context.Context, store *sagastore.Store, set []sagastore.Destination) ([]sagastore.Change, error) {
	return register(ctx, store, set, func(name string) bool {
		return slices.ContainsFunc(set, func(d sagastore.Destination) bool { return slices.Contains(d.FormerNames, name) })
	})
}

// Replace is like [Add], and also removes all other destinations.
func Replace(ctx context.Context, store *sagastore.Store, set []sagastore.Destination) ([]sagastore.Change, error) {
	return register(ctx, store, set, func(string) bool { return true })
}

func register(
	ctx context.Context, store *sagastore.Store, set []sagastore.Destination, removes func(name string) bool,
) ([]sagastore.Change, error) {
	versions, err := store.Definitions.Versions(ctx)
	if err != nil {
		return nil, err
	}
	latest := sagastore.Latest(versions)
	var next []*sagastore.Version
	for _, d := range set {
		v := cmp.Or(latest[d.Name], &sagastore.Version{Removed: true})
		if !v.Same(d) {
			next = append(next, &sagastore.Version{Destination: d, Version: v.Version + 1})
		}
		delete(latest, d.Name)
	}
	for name, v := range latest {
		if !v.Removed && removes(name) {
			next = append(next, &sagastore.Version{Destination: v.Destination, Version: v.Version + 1, Removed: true})
		}
	}
	return store.Definitions.Register(ctx, next)
}
