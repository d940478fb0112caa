package destinations

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/endpoint"
	"github.com/ebbline/ebb/saga/sagastore"
)

// history maps each destination to its registered versions in ascending order.
type history map[string][]*sagastore.Version

func historyOf(versions []*sagastore.Version) history {
	out := history{}
	for _, v := range versions {
		out[v.Name] = append(out[v.Name], v)
	}
	return out
}

// dir holds the successfully parsed files of a directory.
type dir struct {
	files map[string]*config.Spec // by destination
	// names lists the destinations defined in the directory.
	names []string
	// hasInvalid is set if any file is invalid. That file may belong to a destination that appears to
	// have none.
	hasInvalid bool
	// orphans lists the active destinations whose files are expected here but missing.
	orphans []string
}

// parse parses files and returns their problems. canEncrypt indicates that an encryption key is
// available for redacted fields.
func parse(files []config.File, canEncrypt bool) (dir, []config.Problem) {
	f := dir{files: map[string]*config.Spec{}}
	var all []*config.Spec
	var problems []config.Problem
	for _, file := range files {
		s, err := config.Parse(file.Path, file.Data)
		if err == nil && !canEncrypt {
			err = config.CheckEncrypted([]*config.Spec{s})
		}
		if err != nil {
			f.hasInvalid, problems = true, append(problems, problemsOf(err)...)
			continue
		}
		all = append(all, s)
	}
	for _, s := range all {
		f.names = append(f.names, s.Name)
		first := f.files[s.Name]
		switch {
		case first != nil:
			problems = append(problems,
				config.Problem{File: s.File, Line: 1, Column: 1, Message: fmt.Sprintf("destination %q is already defined in %s", s.Name, first.File)})
		default:
			f.files[s.Name] = s
		}
	}
	return f, problems
}

func problemsOf(err error) []config.Problem {
	if found, ok := errors.AsType[*config.Problems](err); ok {
		return found.List
	}
	return nil
}

// fileState is the last known state of a destination's file in this process.
type fileState struct {
	// version is the version that registered the file or its removal. Any later versions came from
	// other processes.
	version int
	present bool
}

// compare returns the versions to register for f and the new state of its files. seen is nil at
// startup. alone indicates that no other process is registering files.
func compare(f dir, registered history, seen map[string]fileState, alone bool) ([]*sagastore.Version, map[string]fileState) {
	var next []*sagastore.Version
	now := map[string]fileState{}
	for name, versions := range registered {
		now[name] = fileState{version: len(versions)}
	}
	maps.Copy(now, seen)
	// state records the file's version, proposing a new one if version is 0.
	state := func(version int, d sagastore.Destination, present bool) {
		if version == 0 {
			version = len(registered[d.Name]) + 1
			next = append(next, &sagastore.Version{Destination: d, Version: version, Removed: !present})
		}
		now[d.Name] = fileState{version, present}
	}
	for name, file := range f.files {
		versions, d, was := registered[name], endpoint.Destination(file), now[name]
		same := func(v *sagastore.Version) bool { return v.Same(d) }
		switch {
		case was.present && firstFrom(was.version, versions[:min(was.version, len(versions))], same) > 0:
			// Unchanged.
		case alone:
			state(firstFrom(len(versions), versions, same), d, true)
		case seen != nil: // another process may have registered the change already
			state(firstFrom(was.version, versions, same), d, true)
		default:
			state(last(versions, same), d, true)
		}
	}
	for name, was := range seen {
		if was.present && !f.hasInvalid && f.files[name] == nil {
			removedAt := firstFrom(was.version, registered[name], func(v *sagastore.Version) bool { return v.Removed })
			if removedAt == 0 && !registered.active(name) { // the file was never accepted
				now[name] = fileState{version: len(registered[name])}
				continue
			}
			state(removedAt, sagastore.Destination{Name: name}, false)
		}
	}
	next = withRestoredNames(next, f, registered)
	slices.SortFunc(next, func(a, b *sagastore.Version) int { return cmp.Compare(a.Name, b.Name) })
	return next, now
}

// firstFrom returns the first version number at or after version that satisfies wanted, or 0 if
// there is none.
func firstFrom(version int, versions []*sagastore.Version, wanted func(*sagastore.Version) bool) int {
	for _, v := range versions {
		if v.Version >= version && wanted(v) {
			return v.Version
		}
	}
	return 0
}

// last returns the latest version number that satisfies wanted, or 0 if there is none.
func last(versions []*sagastore.Version, wanted func(*sagastore.Version) bool) int {
	for _, v := range slices.Backward(versions) {
		if wanted(v) {
			return v.Version
		}
	}
	return 0
}

// dropConflicts drops versions that would make the set of destinations inconsistent, such as the
// removal of one that others depend on, and returns the reasons.
func dropConflicts(next []*sagastore.Version, f dir, registered history) ([]*sagastore.Version, []config.Problem) {
	var problems []config.Problem
	before, latest, files := registered.activeSpecs(), registered.latest(), slices.Collect(maps.Values(f.files))
	for len(next) > 0 {
		complete := withRemovals(next, f, registered)
		after := specsAfter(complete, f, registered)
		found := append(duplicates(before, after, files, latest, f.orphans), problemsOf(config.CheckSet(after))...)
		if len(found) == 0 {
			for _, n := range next {
				if !n.Removed {
					n.FormerNames = formerNames(f.files[n.Name], before, after, latest)
				}
			}
			return complete, problems
		}
		problems = append(problems, found...)
		named := func(n *sagastore.Version) bool {
			file := f.files[n.Name]
			return file != nil && slices.ContainsFunc(found, func(p config.Problem) bool { return p.File == file.File })
		}
		removed := func(n *sagastore.Version) bool { return n.Removed }
		// If the files with problems are unchanged, a removal is the most likely cause.
		switch {
		case slices.ContainsFunc(next, func(n *sagastore.Version) bool { return named(n) && !registered.active(n.Name) }):
			// A rejected new file may be the replacement of a removed one.
			next = slices.DeleteFunc(slices.DeleteFunc(next, named), removed)
		case slices.ContainsFunc(next, named):
			next = slices.DeleteFunc(next, named)
		case slices.ContainsFunc(next, removed):
			next = slices.DeleteFunc(next, removed)
		default:
			next = nil
		}
	}
	return next, problems
}

// specsAfter returns the specs that will be active once next is registered.
func specsAfter(next []*sagastore.Version, f dir, registered history) []*config.Spec {
	set := slices.DeleteFunc(registered.activeSpecs(), func(s *config.Spec) bool {
		return slices.ContainsFunc(next, func(n *sagastore.Version) bool { return n.Name == s.Name })
	})
	for _, n := range next {
		if !n.Removed {
			set = append(set, f.files[n.Name])
		}
	}
	slices.SortFunc(set, func(a, b *config.Spec) int { return cmp.Compare(a.Name, b.Name) })
	return set
}

// activeSpecs returns the latest spec of every active destination, skipping any that this release
// cannot parse.
func (h history) activeSpecs() []*config.Spec {
	var set []*config.Spec
	for _, versions := range h {
		latest := versions[len(versions)-1]
		if s, err := parseLatest(latest); err == nil && !latest.Removed {
			set = append(set, s)
		}
	}
	return set
}

// ActiveSpecs returns the latest spec of every active destination, skipping any that this release
// cannot parse.
func ActiveSpecs(registered []*sagastore.Version) []*config.Spec {
	return historyOf(registered).activeSpecs()
}

// Load reads the files in dir and validates them together with the active destinations that have no
// file there.
func Load(dir string, registered []*sagastore.Version) ([]*config.Spec, error) {
	return config.LoadDir(dir, ActiveSpecs(registered)...)
}

// parseVersion parses a registered version. Problems are labeled with the destination name.
func parseVersion(v *sagastore.Version) (*config.Spec, error) {
	s, err := config.Parse(fmt.Sprintf("%s version %d", v.Name, v.Version), v.Source)
	if err != nil {
		return nil, err
	}
	s.Aggregate = v.Aggregate // the file may omit it
	return s, nil
}

// parsed caches one parsedVersion per destination name, because readiness checks need every file.
var parsed sync.Map

type parsedVersion struct {
	version *sagastore.Version
	spec    func() (*config.Spec, error)
}

// parseLatest is parseVersion for a destination's latest version. The result is shared and must not
// be modified.
func parseLatest(v *sagastore.Version) (*config.Spec, error) {
	cached, _ := parsed.Load(v.Name)
	p, ok := cached.(parsedVersion)
	if !ok || p.version.Version != v.Version || !bytes.Equal(p.version.Source, v.Source) {
		p = parsedVersion{v, sync.OnceValues(func() (*config.Spec, error) { return parseVersion(v) })}
		parsed.Store(v.Name, p)
	}
	return p.spec()
}

// IsHandler reports whether a version declares "handler: go".
func IsHandler(v *sagastore.Version) bool {
	file, err := parseVersion(v)
	return err == nil && file.Handler
}
