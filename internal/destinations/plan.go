package destinations

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// PlanConfig is the input of [NewPlan].
type PlanConfig struct {
	// Files holds all destination files.
	Files []yamlfile.File
	// Registered holds all registered versions.
	Registered []*sagastore.Version
	// Succeeded names the destinations that have had a successful call. See [History].
	Succeeded []string
	// Sources holds the sources that are active or have a file. Unless it is empty, a destination
	// of any other source is refused.
	Sources sources.Set
	// UnappliedSources names the Sources whose file is not in effect. Their destinations are not added,
	// changed or removed, because such a change may be right only together with that file.
	UnappliedSources []string
	// SourcesIncomplete indicates that Sources lacks one whose file is invalid. A new destination must
	// then name its aggregate.
	SourcesIncomplete bool
	// Prune removes the active destinations that have no file, and accepts the files that cause a [MoveError].
	Prune bool
	// CanEncrypt indicates that an encryption key is configured. Without one, a file that uses redact
	// is refused, because it would stop every consumer that lacks the key.
	CanEncrypt bool
	// Skip, if set, selects destinations to leave as they are and to omit from the plan.
	Skip func(*config.Spec) bool
}

// Plan holds the changes that make the registered destinations match their files.
type Plan struct {
	// Next holds the versions to pass to [sagastore.Registry.Register].
	Next []*sagastore.Version
	// Entries describes every file and every active destination without one, sorted by name.
	Entries []Entry
	// Active holds the destinations that are active once the plan is registered, sorted by name.
	Active []*config.Spec
	// Replacements names the destinations in Next that may take over the work of one that the plan removes or moves.
	Replacements []string
}

// Entry is the part of a plan that concerns one destination.
type Entry struct {
	// Name is a guess if the file is invalid.
	Name string
	// File is empty for a destination without a file.
	File   string
	Action sagastore.ChangeAction
	// Version is the latest version once the plan is registered, or zero if there is none.
	Version  int
	Warnings []yamlfile.Problem
	// Err is the reason why the file or the removal is refused. Action is then Unchanged.
	Err error
}

// ErrUnappliedSource refuses a change to a destination of one of [PlanConfig.UnappliedSources].
var ErrUnappliedSource = errors.New("its source was not applied")

// errInvalidFile is the reason why a destination without a file is not pruned.
var errInvalidFile = errors.New("an invalid or refused file may be meant to replace it")

// NewPlan compares files with the registered versions. A file that is invalid, or that conflicts
// with other destinations, is refused and does not affect unrelated files. Nothing is pruned while a
// file is invalid.
func NewPlan(cfg PlanConfig) Plan {
	p := &planner{
		PlanConfig: cfg,
		latest:     sagastore.Latest(cfg.Registered),
		before:     ActiveSpecs(cfg.Registered),
		files:      map[string]*config.Spec{},
		moves:      map[string]*MoveError{},
		refused:    map[string]error{},
	}
	p.parseFiles()
	changes := p.withoutConflicts(p.proposeChanges())
	changes = p.withoutConflicts(p.withoutUnappliedSources(changes))
	next := p.versions(changes)
	return Plan{Next: next, Entries: p.entries(next), Active: p.after(changes), Replacements: p.replacements(changes)}
}

type planner struct {
	PlanConfig
	latest map[string]*sagastore.Version
	before []*config.Spec // the active destinations

	files   map[string]*config.Spec // the valid files, by destination
	invalid []Entry
	moves   map[string]*MoveError // by destination, even if a prune accepts them
	refused map[string]error      // by destination
}

// changeSet maps each destination that changes to its new file, or to nil for a removal.
type changeSet map[string]*config.Spec

func (p *planner) parseFiles() {
	byName := map[string][]*config.Spec{}
	for _, file := range p.Files {
		spec, err := p.parse(file)
		if err != nil {
			p.addInvalid(cmp.Or(config.NameIn(file.Data), file.Stem()), file.Path, err)
			continue
		}
		byName[spec.Name] = append(byName[spec.Name], spec)
	}
	for name, specs := range byName {
		if len(specs) == 1 {
			p.files[name] = specs[0]
			continue
		}
		for i, spec := range specs {
			other := specs[(i+1)%len(specs)]
			problem := yamlfile.Problem{
				File: spec.File, Line: 1, Column: 1,
				Message: fmt.Sprintf("destination %q is defined twice", name), Suggestion: "also defined in " + other.File,
			}
			p.addInvalid(name, spec.File, &yamlfile.Problems{List: []yamlfile.Problem{problem}})
		}
	}
}

func (p *planner) parse(file yamlfile.File) (*config.Spec, error) {
	if file.Err != nil {
		return nil, file.Err
	}
	spec, err := config.Parse(file.Path, file.Data)
	if err != nil {
		return nil, err
	}
	if spec.Aggregate == "" && p.SourcesIncomplete && !p.active(spec.Name) {
		return nil, &yamlfile.Problems{List: []yamlfile.Problem{{
			File: spec.File, Line: 1, Column: 1,
			Message: "aggregate is required while a source file is invalid", Suggestion: "correct that file, or add `aggregate: NAME`",
		}}}
	}
	if err := ResolveAggregates([]*config.Spec{spec}, p.Sources, p.Registered); err != nil {
		return nil, err
	}
	return spec, nil
}

func (p *planner) addInvalid(name, path string, err error) {
	p.invalid = append(p.invalid, Entry{Name: name, File: path, Action: sagastore.Unchanged, Version: p.version(name), Err: err})
}

// version returns the number of a destination's latest version, or zero.
func (p *planner) version(name string) int {
	if v := p.latest[name]; v != nil {
		return v.Version
	}
	return 0
}

func (p *planner) active(name string) bool { return p.latest[name] != nil && !p.latest[name].Removed }

func (p *planner) skips(s *config.Spec) bool { return p.Skip != nil && p.Skip(s) }

// orphans returns the active destinations that have no file, valid or not.
func (p *planner) orphans() []*config.Spec {
	return slices.DeleteFunc(slices.Clone(p.before), func(s *config.Spec) bool {
		return p.files[s.Name] != nil || slices.ContainsFunc(p.invalid, func(e Entry) bool { return e.Name == s.Name })
	})
}

// withoutValidFile returns the active destinations whose file is missing or invalid.
func (p *planner) withoutValidFile() []*config.Spec {
	return slices.DeleteFunc(slices.Clone(p.before), func(s *config.Spec) bool { return p.files[s.Name] != nil })
}

// proposeChanges returns the changes that are valid on their own, and refuses the others.
func (p *planner) proposeChanges() changeSet {
	changes := changeSet{}
	for name, file := range p.files {
		if p.skips(file) {
			continue
		}
		if err := p.checkSource(file); err != nil {
			p.refused[name] = err
			continue
		}
		if p.active(name) && p.latest[name].Same(endpoint.Destination(file)) {
			continue
		}
		if move := p.history().findMove(file); move != nil {
			p.moves[name] = move
		}
		if err := p.checkChange(file); err != nil {
			p.refused[name] = err
			continue
		}
		changes[name] = file
	}
	if !p.Prune {
		p.refuseFormerNamesOfMoves()
		return changes
	}
	for _, orphan := range p.orphans() {
		switch {
		case p.skips(orphan):
		case len(p.invalid) > 0 || p.refusesFile():
			p.refused[orphan.Name] = errInvalidFile
		default:
			changes[orphan.Name] = nil
		}
	}
	return changes
}

// checkChange returns why a new or changed file must not be applied, whatever becomes of the other files.
func (p *planner) checkChange(file *config.Spec) error {
	if move := p.moves[file.Name]; move != nil && !p.Prune {
		return move
	}
	if err := p.history().checkHandlerSwitch(file); err != nil {
		return err
	}
	if err := config.CheckEncrypted([]*config.Spec{file}); err != nil && !p.CanEncrypt {
		return err
	}
	return nil
}

func (p *planner) history() History { return History{Versions: p.Registered, Succeeded: p.Succeeded} }

// refuseFormerNamesOfMoves gives a destination that a refused move would rename its own reason for staying. If it were
// reported as a deleted file, the advice would be a prune, which also applies the move.
func (p *planner) refuseFormerNamesOfMoves() {
	for _, orphan := range p.orphans() {
		for _, move := range p.moves {
			if slices.Contains(move.to.RenamedFrom, orphan.Name) {
				p.refused[orphan.Name] = errInvalidFile
			}
		}
	}
}

// unappliedMoves returns the moves that are not among the changes, sorted by destination.
func (p *planner) unappliedMoves(changes changeSet) []*MoveError {
	var moves []*MoveError
	for _, name := range slices.Sorted(maps.Keys(p.moves)) {
		if changes[name] == nil {
			moves = append(moves, p.moves[name])
		}
	}
	return moves
}

func (p *planner) hasNoSources() bool { return len(p.Sources.Active()) == 0 && !p.SourcesIncomplete }

// checkSource refuses a file whose source is unknown. A project may start with its destinations,
// because they cannot miss a saga while there is no source at all.
func (p *planner) checkSource(file *config.Spec) error {
	if p.hasNoSources() {
		return nil
	}
	return CheckSource(file, p.Sources)
}

// refusesFile reports whether a new or changed file is refused. It may be meant to
// replace a destination that has no file.
func (p *planner) refusesFile() bool {
	for name := range p.refused {
		if p.files[name] != nil {
			return true
		}
	}
	return false
}

// withoutConflicts refuses changes until the remaining ones leave a consistent set of destinations.
func (p *planner) withoutConflicts(changes changeSet) changeSet {
	for len(changes) > 0 {
		culprits := p.conflicts(changes)
		if len(culprits) == 0 {
			culprits = p.emptyPlans(changes)
		}
		if len(culprits) == 0 {
			break
		}
		maps.Copy(p.refused, culprits)
		for name, file := range changes {
			switch {
			case culprits[name] != nil:
				delete(changes, name)
			case file == nil && p.refusesFile():
				p.refused[name] = errInvalidFile
				delete(changes, name)
			}
		}
	}
	return changes
}

// withoutUnappliedSources refuses the changes that must wait for their source's file. It runs after the other checks,
// because a destination's own problem may be why that file has failed.
func (p *planner) withoutUnappliedSources(changes changeSet) changeSet {
	refusesNewFile := false
	for name, file := range changes {
		spec := cmp.Or(file, specNamed(p.before, name))
		if slices.Contains(p.UnappliedSources, spec.Aggregate) {
			p.refused[name] = fmt.Errorf("%w: %s", ErrUnappliedSource, spec.Aggregate)
			delete(changes, name)
			refusesNewFile = refusesNewFile || !p.active(name)
		}
	}

	// A new file may be meant to replace a destination of another source.
	for name, file := range changes {
		if file == nil && refusesNewFile {
			p.refused[name] = errInvalidFile
			delete(changes, name)
		}
	}
	return changes
}

// conflicts returns the changes that conflict with other destinations, each with its reason.
func (p *planner) conflicts(changes changeSet) map[string]error {
	problems := p.problems(changes)
	if len(problems) == 0 {
		return nil
	}
	culprits := map[string]error{}
	for name, file := range changes {
		own := slices.DeleteFunc(slices.Clone(problems), func(x yamlfile.Problem) bool { return file == nil || x.File != file.File })
		if len(own) > 0 {
			culprits[name] = &yamlfile.Problems{List: own}
		}
	}
	if len(culprits) > 0 {
		return culprits
	}
	// The problems are in unchanged destinations, such as one whose dependency is being removed.
	for name := range changes {
		others := maps.Clone(changes)
		delete(others, name)
		remaining := p.problems(others)
		caused := slices.DeleteFunc(slices.Clone(problems), func(x yamlfile.Problem) bool {
			return slices.ContainsFunc(remaining, func(y yamlfile.Problem) bool { return x.File == y.File && x.Message == y.Message })
		})
		if len(caused) > 0 {
			culprits[name] = &yamlfile.Problems{List: caused}
		}
	}
	if len(culprits) > 0 {
		return culprits
	}
	for name := range changes {
		culprits[name] = &yamlfile.Problems{List: problems}
	}
	return culprits
}

// problems validates the destinations that would be active after the changes.
func (p *planner) problems(changes changeSet) []yamlfile.Problem {
	after := p.after(changes)
	problems := unfinishedReplacements(p.before, after, p.orphans(), p.unappliedMoves(changes))
	problems = append(problems, brokenDependencies(p.before, after, p.withoutValidFile())...)
	if len(problems) == 0 { // the advice about a duplicate would not help while the other file is missing
		problems = duplicates(p.before, after, slices.Collect(maps.Values(p.files)), p.latest)
	}
	problems = append(problems, p.relationProblems(changes, after)...)
	return slices.Concat(problems, undeclaredRenames(p.before, after, p.latest), yamlfile.ProblemsOf("", config.CheckSet(after)))
}

// relationProblems returns the problems of [CheckRelations] that the changes are responsible for. A changed
// source file can also break an unchanged destination, but that must not block other changes.
func (p *planner) relationProblems(changes changeSet, after []*config.Spec) []yamlfile.Problem {
	var problems []yamlfile.Problem
	for _, s := range after {
		found := CheckRelations(s, after, p.Sources)
		if changes[s.Name] != nil || len(found) > len(CheckRelations(s, p.before, p.Sources)) {
			problems = append(problems, found...)
		}
	}
	return problems
}

// emptyPlans returns the changes that would leave a source's create event without a destination.
func (p *planner) emptyPlans(changes changeSet) map[string]error {
	var set []sagastore.Destination
	for _, s := range p.after(changes) {
		set = append(set, endpoint.Destination(s))
	}
	culprits := map[string]error{}
	for _, source := range p.Sources.Active() {
		err := sagastore.CheckPlans([]*sources.Version{source}, set, p.latest)
		if err == nil {
			continue
		}
		for name, file := range changes {
			if file != nil && file.Aggregate == source.Aggregate || p.active(name) && p.latest[name].Aggregate == source.Aggregate {
				culprits[name] = err
			}
		}
	}
	return culprits
}

// withRenames returns the changes and the removal of every destination that they rename.
func (p *planner) withRenames(changes changeSet) changeSet {
	all := maps.Clone(changes)
	for _, file := range changes {
		if file == nil {
			continue
		}
		for _, name := range file.RenamedFrom {
			if p.active(name) && p.files[name] == nil {
				all[name] = nil
			}
		}
	}
	return all
}

// after returns the destinations that would be active after the changes, sorted by name.
func (p *planner) after(changes changeSet) []*config.Spec {
	set := map[string]*config.Spec{}
	for _, s := range p.before {
		set[s.Name] = s
		if file := p.files[s.Name]; file != nil && file.Hash == s.Hash && file.Aggregate == s.Aggregate {
			set[s.Name] = file // so that problems name the file
		}
	}
	maps.Copy(set, p.withRenames(changes))
	maps.DeleteFunc(set, func(_ string, s *config.Spec) bool { return s == nil })
	return slices.SortedFunc(maps.Values(set), func(a, b *config.Spec) int { return cmp.Compare(a.Name, b.Name) })
}

// versions returns the versions that register the changes, sorted by name.
func (p *planner) versions(changes changeSet) []*sagastore.Version {
	after := p.after(changes)
	all := p.withRenames(changes)
	var next []*sagastore.Version
	for _, name := range slices.Sorted(maps.Keys(all)) {
		v := &sagastore.Version{Version: p.version(name) + 1}
		if file := all[name]; file != nil {
			v.Destination = endpoint.Destination(file)
			v.FormerNames = formerNames(file, p.before, after, p.latest)
		} else {
			v.Name = name
			v.Removed = true
		}
		next = append(next, v)
	}
	return next
}

func (p *planner) entries(next []*sagastore.Version) []Entry {
	entries := slices.Clone(p.invalid)
	files := slices.Collect(maps.Values(p.files))
	for _, s := range append(p.orphans(), files...) {
		e := Entry{Name: s.Name, Action: sagastore.Unchanged, Version: p.version(s.Name)}
		if p.files[s.Name] != nil {
			e.File = s.File
			e.Warnings = Warnings(s, files, p.Sources)
			if p.hasNoSources() {
				e.Warnings = append(e.Warnings, yamlfile.ProblemsOf(s.File, CheckSource(s, p.Sources))...)
			}
		}
		i := slices.IndexFunc(next, func(v *sagastore.Version) bool { return v.Name == s.Name })
		switch {
		case i >= 0:
			e.Action = p.action(next[i])
			e.Version = next[i].Version
			if move := p.moves[s.Name]; move != nil {
				e.Warnings = append(e.Warnings, move.problem())
			}
		case p.skips(s):
			continue
		default:
			e.Err = p.refused[s.Name]
			if e.Err == nil && p.files[s.Name] != nil {
				e.Warnings = append(e.Warnings, brokenRelations(s, files, p.Sources)...)
			}
		}
		entries = append(entries, e)
	}
	slices.SortFunc(entries, func(a, b Entry) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.File, b.File)) })
	return entries
}

func (p *planner) action(v *sagastore.Version) sagastore.ChangeAction {
	switch {
	case v.Removed:
		return sagastore.Removed
	case p.active(v.Name):
		return sagastore.Changed
	}
	return sagastore.Added
}
