package destinations

import (
	"fmt"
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
func duplicates(before, after, files []*config.Spec, latest map[string]*sagastore.Version) []yamlfile.Problem {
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
			same := (*config.Spec).Duplicates
			if specNamed(files, other.Name) == nil {
				same = (*config.Spec).Resembles
			}
			var message string
			switch {
			case old != nil && introduces(same):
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

// unfinishedReplacements reports the new and changed files that may take over from a destination whose old version keeps
// running, because it has no file or its move is not applied. If a deployment swaps stripe.yaml for adyen.yaml, both would
// charge every order. So would a new authorization on order.placed, beside a charge that has failed to move away.
//
// distinct_from does not lift this, because two providers are distinct and still must not both run.
func unfinishedReplacements(before, after, orphans []*config.Spec, moves []*MoveError) []yamlfile.Problem {
	ends := func(name string) bool { return specNamed(before, name) != nil && specNamed(after, name) == nil }
	var problems []yamlfile.Problem
	for _, s := range after {
		previous := specNamed(before, s.Name)
		if previous != nil && previous.Hash == s.Hash && previous.Aggregate == s.Aggregate {
			continue
		}
		for _, move := range moves {
			if move.concerns(s) {
				problems = append(problems, yamlfile.Problem{
					File: s.File, Line: 1, Column: 1,
					Message:    fmt.Sprintf("%q shares an event with %q, whose move to another event was not applied", s.Name, move.to.Name),
					Suggestion: "resolve the problem of " + move.to.File + " first",
				})
			}
		}
		for _, orphan := range orphans {
			if ends(orphan.Name) || !mayTakeOver(s, orphan) {
				continue
			}
			problems = append(problems, yamlfile.Problem{
				File: s.File, Line: 1, Column: 1,
				Message: fmt.Sprintf("%q may be meant to take over the events of %q, which is still active but has no valid file",
					s.Name, orphan.Name),
				Suggestion: fmt.Sprintf("restore the file of %[1]s to run both, apply with --prune to replace it, "+
					"or add `renamed_from: %[1]s` if only the name has changed", orphan.Name),
			})
		}
	}
	return problems
}

// replacements returns the names of the new and changed files that may take over from a destination that the changes
// remove or move. Until such a removal or move is applied, unfinishedReplacements refuses these files.
func (p *planner) replacements(changes changeSet) []string {
	var names []string
	for name, file := range changes {
		if file == nil {
			continue
		}
		for otherName, other := range changes {
			move := p.moves[otherName]
			followsMove := move != nil && move.concerns(file)
			followsRemoval := other == nil && !isRenamed(otherName, changes) && mayTakeOver(file, specNamed(p.before, otherName))
			if followsMove || followsRemoval {
				names = append(names, name)
				break
			}
		}
	}
	slices.Sort(names)
	return names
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

// mayTakeOver reports whether a new or changed file may be meant to do the work of a destination that has no file.
//
// Any edit counts, because removing a condition is enough to take over. The two need not share an event: a charge on
// order.shipped repeats one on order.placed if it calls the same endpoint.
func mayTakeOver(file, orphan *config.Spec) bool {
	return file.Aggregate == orphan.Aggregate && (file.SharesEventType(orphan) || file.SharesEndpoint(orphan))
}

// brokenDependencies reports the changed files that end a dependency on or of a stale destination, which keeps running
// although its file is missing or invalid. Such a change is right only if the stale one changes too:
//
//   - A charge on order.shipped loses its guard !has(from.prepay), while prepay still charges.
//   - An authorization drops order.edited, while the void that runs after it still releases the old one.
func brokenDependencies(before, after, stale []*config.Spec) []yamlfile.Problem {
	var problems []yamlfile.Problem
	for _, s := range after {
		previous := specNamed(before, s.Name)
		if previous == nil || previous.Hash == s.Hash {
			continue
		}
		for _, other := range stale {
			if previous.Aggregate != other.Aggregate || specNamed(after, other.Name) == nil {
				continue
			}
			dropped := without(previous.EventTypes, s.EventTypes)
			dropsItsEvent := slices.ContainsFunc(dropped, func(t string) bool { return slices.Contains(other.EventTypes, t) })
			var change string
			switch {
			case slices.Contains(without(previous.Rules.After, s.Rules.After), other.Name):
				change = "no longer depends on"
			case previous.Rules.Conditional && slices.Contains(previous.Rules.After, other.Name):
				change = "has changed, and its condition may be a guard for"
			case dropsItsEvent && slices.Contains(predecessors(other, before), s.Name):
				change = "drops an event for which it must run before"
			default:
				continue
			}
			problems = append(problems, yamlfile.Problem{
				File: s.File, Line: 1, Column: 1,
				Message:    fmt.Sprintf("%q %s %q, which is still active but has no valid file", s.Name, change, other.Name),
				Suggestion: fmt.Sprintf("correct or restore the file of %s, or remove that destination with --prune", other.Name),
			})
		}
	}
	return problems
}

// predecessors returns the names of the destinations that s runs after, directly or through others in the set.
func predecessors(s *config.Spec, set []*config.Spec) []string {
	names := slices.Clone(s.Rules.After)
	for i := 0; i < len(names); i++ {
		if earlier := specNamed(set, names[i]); earlier != nil {
			names = append(names, without(earlier.Rules.After, names)...)
		}
	}
	return names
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
