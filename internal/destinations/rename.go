package destinations

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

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
func duplicates(before, after []*config.Spec, latest map[string]*sagastore.Version) []yamlfile.Problem {
	var problems []yamlfile.Problem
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
			var message string
			switch {
			case old != nil && introduces((*config.Spec).Duplicates):
				message = fmt.Sprintf("%q appears to make the same call as %q, which is still active", s.Name, other.Name)
			case introduces(func(a, b *config.Spec) bool { return related(a, b, latest) }):
				message = fmt.Sprintf("%q and %q are names of the same renamed destination, and both would be active", s.Name, other.Name)
			default:
				continue
			}
			problems = append(problems, renameProblem(s, other, message))
		}
	}
	return problems
}

// isReplacement reports whether a new or changed file may take over work from a destination that the plan moves or prunes.
// For example, adyen.yaml is a replacement if it arrives on order.placed while stripe.yaml leaves that event.
//
// The old name of a renamed destination does not count as pruned, because its work continues under the new name.
func (p *planner) isReplacement(file *config.Spec) bool {
	for _, move := range p.moves {
		if move.concerns(file) {
			return true
		}
	}
	for name, other := range p.changes {
		isPruned := other == nil && !isRenamed(name, p.changes)
		if isPruned && mayTakeOver(file, specNamed(p.before, name)) {
			return true
		}
	}
	return false
}

// isRenamed reports whether one of the changes continues a destination under another name.
func isRenamed(name string, changes changeSet) bool {
	for _, file := range changes {
		if file != nil && slices.Contains(file.RenamedFrom, name) {
			return true
		}
	}
	return false
}

// mayTakeOver reports whether a file may be meant to do the work of a pruned destination. The two need not share an
// event: a charge on order.shipped repeats one on order.placed if it calls the same endpoint.
func mayTakeOver(file, pruned *config.Spec) bool {
	return file.Aggregate == pruned.Aggregate && (file.SharesEventType(pruned) || file.SharesEndpoint(pruned))
}

// undeclaredRenames reports the new files that resemble a destination that is being removed. A wrong
// guess would make a replay repeat or skip calls. Restoring a former name needs no declaration.
func undeclaredRenames(before, after []*config.Spec, latest map[string]*sagastore.Version) []yamlfile.Problem {
	var problems []yamlfile.Problem
	for _, s := range after {
		for _, old := range before {
			replaces := specNamed(before, s.Name) == nil && specNamed(after, old.Name) == nil
			if replaces && s.Resembles(old) && !related(s, old, latest) {
				problems = append(problems, renameProblem(s, old, fmt.Sprintf("%q appears to be a rename of %q, which has no file", s.Name, old.Name)))
			}
		}
	}
	return problems
}

func renameProblem(s, other *config.Spec, message string) yamlfile.Problem {
	return yamlfile.Problem{
		File: s.File, Line: 1, Column: 1, Message: message,
		Suggestion: fmt.Sprintf("add `renamed_from: %[1]s` and keep no file for %[1]s, or add `distinct_from: %[1]s` if they are separate",
			other.Name),
	}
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
// being added, the lineage of every similar destination that has been removed.
func formerNames(file *config.Spec, before, after []*config.Spec, latest map[string]*sagastore.Version) []string {
	names := lineage(file, latest)
	for name, v := range latest {
		if specNamed(before, file.Name) != nil || specNamed(after, name) != nil {
			continue
		}
		if old, err := endpoint.ParseVersion(v); err == nil && file.Resembles(old) {
			names = append(names, sagastore.Lineage(latest, name)...)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool {
		return specNamed(after, name) != nil || slices.Contains(file.DistinctFrom, name)
	})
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

// AfterApplying returns the latest versions as they would be if all files were applied, and nothing were pruned. It lets a
// check use [HandlerNames] before a deployment. latest is nil for a new installation.
func AfterApplying(latest map[string]*sagastore.Version, files []*config.Spec) map[string]*sagastore.Version {
	changes := changeSet{}
	for _, file := range files {
		changes[file.Name] = file
	}
	next := map[string]*sagastore.Version{}
	for name, v := range latest {
		kept := *v
		kept.Removed = v.Removed || isRenamed(name, changes)
		next[name] = &kept
	}
	before := ActiveSpecs(slices.Collect(maps.Values(latest)))
	after := slices.Concat(files, ActiveSpecs(slices.Collect(maps.Values(next))))
	for _, file := range files {
		v := &sagastore.Version{Destination: endpoint.Destination(file)}
		v.FormerNames = formerNames(file, before, after, latest)
		if previous := latest[file.Name]; previous != nil {
			v.FormerNames = append(v.FormerNames, previous.FormerNames...)
		}
		next[file.Name] = v
	}
	return next
}
