package saga

import (
	"slices"
)

// Adopt pins a do step that is known not to have taken effect to another version of its
// destination, and reports whether it did so. It rejects a version that would create a dependency
// cycle, which is possible because steps may be pinned to versions from different times. Afterward
// the step behaves as if it had been planned with the new version, and Claim rechecks whether it
// may be sent.
func (a *Aggregate) Adopt(id ID, dest string, version int, rules *Rules) bool {
	s, t := a.findStep(id, dest, Do)
	if t == nil || s.reaches(rules.After, dest, len(s.Steps)) || s.replacesDependency(t.Rules.After, rules.After) {
		return false
	}
	t.SpecVersion, t.Rules = version, rules
	return true
}

// replacesDependency reports whether a new version swaps a dependency in this saga for one outside
// it, as after a rename. The step would no longer wait for that call or see its response.
func (s *Saga) replacesDependency(old, next []string) bool {
	dropped := func(name string) bool { return s.Step(name, Do) != nil && !slices.Contains(next, name) }
	unplanned := func(name string) bool { return s.Step(name, Do) == nil && !slices.Contains(old, name) }
	return slices.ContainsFunc(old, dropped) && slices.ContainsFunc(next, unplanned)
}

// reaches reports whether any destination in from is dest, or depends on it through at most depth
// edges.
func (s *Saga) reaches(from []string, dest string, depth int) bool {
	return slices.ContainsFunc(from, func(name string) bool {
		if name == dest {
			return true
		}
		t := s.Step(name, Do)
		return t != nil && depth > 0 && s.reaches(t.Rules.After, dest, depth-1)
	})
}
