package destinations

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/endpoint"
	"github.com/ebbline/ebb/saga/sagastore"
)

// Apply registers the files like [sagastore.Store.Apply], with the same rules for renames as a
// [Dir] that does not serve all destinations. If a call could be made twice, it registers nothing
// and returns a *config.Problems.
func Apply(ctx context.Context, store *sagastore.Store, files []*config.Spec, mode sagastore.Mode) ([]sagastore.Change, error) {
	versions, err := store.Versions(ctx)
	if err != nil {
		return nil, err
	}
	known, err := store.Sources(ctx)
	if err != nil {
		return nil, err
	}
	if err := ResolveAggregates(files, known, versions); err != nil {
		return nil, err
	}
	before, latest := ActiveSpecs(versions), sagastore.Latest(versions)
	after := extend(before, files)
	if mode&sagastore.Extend == 0 {
		after = files
	}
	if problems := duplicates(before, after, files, latest, nil); len(problems) > 0 {
		return nil, &config.Problems{List: problems}
	}
	set := make([]sagastore.Destination, len(files))
	for i, file := range files {
		set[i] = endpoint.Destination(file)
		set[i].FormerNames = formerNames(file, before, after, latest)
	}
	return store.Apply(ctx, set, mode)
}

// Ambiguous reports whether a file may be an undeclared rename or copy of a registered destination.
func Ambiguous(files []*config.Spec, registered []*sagastore.Version) bool {
	before := ActiveSpecs(registered)
	return len(duplicates(before, extend(before, files), files, sagastore.Latest(registered), nil)) > 0
}

// extend returns the files and the active destinations that they neither update nor rename.
func extend(active, files []*config.Spec) []*config.Spec {
	kept := slices.DeleteFunc(slices.Clone(active), func(old *config.Spec) bool {
		return slices.ContainsFunc(files, func(s *config.Spec) bool { return s.Name == old.Name || slices.Contains(s.RenamedFrom, old.Name) })
	})
	return append(kept, files...)
}

func specNamed(specs []*config.Spec, name string) *config.Spec {
	for _, s := range specs {
		if s.Name == name {
			return s
		}
	}
	return nil
}

// duplicates reports the files that would start repeating the call of a destination that stays
// active. The two would use different idempotency keys, so the API could not deduplicate them.
func duplicates(before, after, files []*config.Spec, latest map[string]*sagastore.Version, orphans []string) []config.Problem {
	var problems []config.Problem
	for _, s := range after {
		previous := specNamed(before, s.Name)
		if previous != nil && previous.Hash == s.Hash {
			continue
		}
		for _, other := range after {
			old := specNamed(before, other.Name)
			// A conflict that both had before this change is not reported again.
			introduces := func(conflict func(a, b *config.Spec) bool) bool {
				return other != s && conflict(s, other) && (previous == nil || old == nil || !conflict(previous, old))
			}
			same := (*config.Spec).Duplicates
			if specNamed(files, other.Name) == nil {
				same = (*config.Spec).Resembles
			}
			var message string
			switch {
			case old != nil && introduces(same):
				message = fmt.Sprintf("%q appears to make the same call as %q, which is still active", s.Name, other.Name)
			case previous == nil && slices.Contains(orphans, other.Name) && s.Overlaps(other):
				message = fmt.Sprintf("%[1]q may be a rename of %[2]q, which is still active but has no valid file; "+
					"if that file has an error, fix it first", s.Name, other.Name)
			case introduces(func(a, b *config.Spec) bool { return related(a, b, latest) }):
				message = fmt.Sprintf("%q and %q are names of the same renamed destination, and both would be active", s.Name, other.Name)
			default:
				continue
			}
			problems = append(problems, config.Problem{
				File: s.File, Line: 1, Column: 1, Message: message,
				Suggestion: fmt.Sprintf("add `renamed_from: %[1]s` and keep no file for %[1]s, or add `distinct_from: %[1]s` to call both", other.Name),
			})
		}
	}
	return problems
}

// lineage returns the lineages of a file's name and of its renamed_from. Names may repeat.
func lineage(file *config.Spec, latest map[string]*sagastore.Version) []string {
	names := sagastore.Lineage(latest, file.Name)
	for _, name := range file.RenamedFrom {
		names = append(names, sagastore.Lineage(latest, name)...)
	}
	return names
}

// related reports whether two files share a lineage and are not declared distinct.
func related(a, b *config.Spec, latest map[string]*sagastore.Version) bool {
	names := lineage(a, latest)
	return !slices.Contains(a.DistinctFrom, b.Name) && !slices.Contains(b.DistinctFrom, a.Name) &&
		slices.ContainsFunc(lineage(b, latest), func(name string) bool { return slices.Contains(names, name) })
}

// formerNames returns the inactive names that a file takes over: its lineage and, if the file is
// being added, the lineage of every similar destination that is or has been removed.
func formerNames(file *config.Spec, before, after []*config.Spec, latest map[string]*sagastore.Version) []string {
	names := lineage(file, latest)
	for name, v := range latest {
		if specNamed(before, file.Name) != nil || specNamed(after, name) != nil {
			continue
		}
		if old, err := parseVersion(v); err == nil && file.Resembles(old) {
			names = append(names, sagastore.Lineage(latest, name)...)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool {
		return specNamed(after, name) != nil || slices.Contains(file.DistinctFrom, name)
	})
}

// latest returns the latest version of each destination.
func (h history) latest() map[string]*sagastore.Version {
	return sagastore.Latest(slices.Concat(slices.Collect(maps.Values(h))...))
}

// active reports whether a destination is registered and not removed.
func (h history) active(name string) bool {
	versions := h[name]
	return len(versions) > 0 && !versions[len(versions)-1].Removed
}

// changeOf returns the version of a destination in next, or nil.
func changeOf(next []*sagastore.Version, name string) *sagastore.Version {
	for _, n := range next {
		if n.Name == name {
			return n
		}
	}
	return nil
}

// withRemovals returns next and the removal of every destination that its files rename.
func withRemovals(next []*sagastore.Version, f dir, registered history) []*sagastore.Version {
	out := slices.Clone(next)
	for _, n := range next {
		if n.Removed {
			continue
		}
		for _, name := range f.files[n.Name].RenamedFrom {
			if registered.active(name) && f.files[name] == nil && changeOf(out, name) == nil {
				out = append(out, &sagastore.Version{Destination: sagastore.Destination{Name: name}, Version: len(registered[name]) + 1, Removed: true})
			}
		}
	}
	return out
}

// withRestoredNames extends next with the files that restore a former name of a destination being
// removed. Such a file matches an old version, so compare may mistake it for an outdated replica's
// file.
func withRestoredNames(next []*sagastore.Version, f dir, registered history) []*sagastore.Version {
	for _, n := range next {
		if !n.Removed {
			continue
		}
		versions := registered[n.Name]
		for _, name := range versions[len(versions)-1].FormerNames {
			if file := f.files[name]; file != nil && !registered.active(name) && changeOf(next, name) == nil {
				next = append(next, &sagastore.Version{Destination: endpoint.Destination(file), Version: len(registered[name]) + 1})
			}
		}
	}
	return next
}

// Serves reports whether a consumer restricted to the destination only runs the destination name.
// An empty only means no restriction.
func Serves(latest map[string]*sagastore.Version, only, name string) bool {
	return only == "" || slices.Contains(sagastore.Lineage(latest, only), name)
}

// HandlerNames returns the names under which a Go handler may serve a destination, its own first.
// After a merge, the handler of one part serves neither the other parts nor the merged destination.
func HandlerNames(latest map[string]*sagastore.Version, dest string) []string {
	renamed := func(from, to string) bool { return latest[to] != nil && slices.Contains(latest[to].FormerNames, from) }
	names := []string{dest}
	for _, name := range sagastore.Lineage(latest, dest) {
		sibling := func(other string) bool { return other != name && !renamed(other, name) && !renamed(name, other) }
		if renamed(dest, name) || renamed(name, dest) && !slices.ContainsFunc(latest[dest].FormerNames, sibling) {
			names = append(names, name)
		}
	}
	return names
}
