package destinations

import (
	"bytes"
	"cmp"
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
	// Sources holds the sources as they will be once their files are applied. Unless it is empty, a
	// destination of any other source is refused.
	Sources sources.Set
	// ChangedSources names the active sources whose file has changed. The caller must check those files
	// with [CheckChangedSource].
	ChangedSources []string
	// SourceFaults holds the faults that leave Sources in doubt, such as a source file that cannot be
	// parsed. Their Source must be empty. If there are any, no destination is checked against Sources.
	SourceFaults []Fault
	// Prune removes the active destinations that have no file, and accepts the files that cause a [MoveError].
	Prune bool
	// CanEncrypt indicates that an encryption key is configured. Without one, a file that uses redact
	// is refused, because it would stop every consumer that lacks the key.
	CanEncrypt bool
	// NeedsNoFile, if set, selects the active destinations whose absent file is not a fault.
	NeedsNoFile func(*config.Spec) bool
	// Skip, if set, selects the files that do not replace their registered version.
	Skip func(*config.Spec) bool
}

// Plan holds the changes that make the registered destinations match their files. The changes of a source
// may be registered only if [Plan.FaultsOf] returns nothing for it.
type Plan struct {
	// Entries describes every file and every active destination without one, sorted by name.
	Entries []Entry
	// Faults holds those of [PlanConfig.SourceFaults] and of the entries. A caller that fails to apply a
	// source adds that source's fault.
	Faults []Fault
	// Active holds the destinations that are active once all changes are registered, sorted by name.
	Active []*config.Spec

	// spansSources is set if a file takes a destination from one source to another.
	spansSources bool
}

// Entry is the part of a plan that concerns one destination.
type Entry struct {
	// Name is a guess if the file is invalid.
	Name string
	// File is empty for a destination without a file.
	File string
	// Source is empty if it is unknown.
	Source string
	Action sagastore.ChangeAction
	// Version is the latest registered version, or zero if there is none.
	Version int
	// Next is the version to pass to [sagastore.Definitions.Register]. It is nil if Action is Unchanged.
	Next *sagastore.Version
	// IsReplacement reports whether Next may take over the work of a destination that the plan removes or moves.
	IsReplacement bool
	// IsMissing reports whether the absence of the file is a fault.
	IsMissing bool
	Warnings  []yamlfile.Problem
	// Err is the reason why the file or the removal is refused. Action is then Unchanged.
	Err error
}

// NewPlan compares files with the registered versions. The package comment lists what it refuses.
func NewPlan(cfg PlanConfig) Plan {
	p := &planner{
		PlanConfig: cfg,
		plan:       Plan{Faults: slices.Clone(cfg.SourceFaults)},
		latest:     sagastore.Latest(cfg.Registered),
		before:     ActiveSpecs(cfg.Registered),
		files:      map[string]*config.Spec{},
		changes:    changeSet{},
		moves:      map[string]*MoveError{},
		refused:    map[string]error{},
	}
	p.parseFiles()
	p.proposeFiles()
	p.proposeRemovals()
	p.plan.Active = p.after(p.changes)
	p.refuseInvalidSets()
	p.refuseEmptyPlans()
	p.plan.Entries = p.entries()
	return p.plan
}

type planner struct {
	PlanConfig
	plan   Plan
	latest map[string]*sagastore.Version
	before []*config.Spec // the active destinations

	files   map[string]*config.Spec // the valid files, by destination
	invalid []Entry
	missing []string              // the destinations whose absent file is a fault
	changes changeSet             // even those that are refused or held back
	moves   map[string]*MoveError // by destination, even if a prune accepts them
	refused map[string]error      // by destination
}

// changeSet maps each destination that changes to its new file, or to nil for a removal.
type changeSet map[string]*config.Spec

// parseFiles sorts the files into valid and invalid ones.
func (p *planner) parseFiles() {
	byName := map[string][]*config.Spec{}
	for _, file := range p.Files {
		spec, err := p.parse(file)
		if err != nil {
			p.addInvalid(Entry{Name: cmp.Or(config.NameIn(file.Data), file.Stem()), File: file.Path, Err: err}, file.Data)
			continue
		}
		byName[spec.Name] = append(byName[spec.Name], spec)
		if p.changesSource(spec) {
			p.plan.spansSources = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		specs := byName[name]
		if len(specs) == 1 {
			p.files[name] = specs[0]
			continue
		}
		for i, spec := range specs {
			other := specs[(i+1)%len(specs)]
			err := errorInFile(spec, fmt.Sprintf("destination %q is defined twice", name), "also defined in "+other.File)
			p.addInvalid(Entry{Name: name, File: spec.File, Source: spec.Aggregate, Err: err}, spec.Source)
		}
	}
}

func errorInFile(spec *config.Spec, message, suggestion string) error {
	return yamlfile.AsError([]yamlfile.Problem{{File: spec.File, Line: 1, Column: 1, Message: message, Suggestion: suggestion}})
}

// parse parses a file and determines its source.
func (p *planner) parse(file yamlfile.File) (*config.Spec, error) {
	if file.Err != nil {
		return nil, file.Err
	}
	spec, err := config.Parse(file.Path, file.Data)
	if err != nil {
		return nil, err
	}
	if len(p.SourceFaults) > 0 { // every change waits anyway, and an error about the source could be false
		if spec.Aggregate == "" && p.active(spec.Name) {
			spec.Aggregate = p.latest[spec.Name].Aggregate
		}
		return spec, nil
	}
	if err := ResolveAggregates([]*config.Spec{spec}, p.Sources, p.Registered); err != nil {
		return nil, err
	}
	// A project may start with its destinations, because they cannot miss a saga while there is no source at all.
	if p.hasNoSources() {
		return spec, nil
	}
	if err := CheckSource(spec, p.Sources); err != nil {
		return nil, err
	}
	return spec, nil
}

func (p *planner) hasNoSources() bool {
	return len(p.Sources.Active()) == 0 && len(p.SourceFaults) == 0
}

// changesSource reports whether a file takes the place of an active destination of another source.
func (p *planner) changesSource(file *config.Spec) bool {
	return slices.ContainsFunc(append([]string{file.Name}, file.RenamedFrom...), func(name string) bool {
		return p.active(name) && changesAggregate(p.latest[name], file)
	})
}

// addInvalid adds the entry of an invalid file that has the given text. It is no fault if that text is already
// in effect, as when a second source makes its omitted aggregate ambiguous.
func (p *planner) addInvalid(e Entry, text []byte) {
	e.Action = sagastore.Unchanged
	e.Version = p.version(e.Name)
	p.invalid = append(p.invalid, e)
	isInEffect := p.active(e.Name) && bytes.Equal(p.latest[e.Name].Source, text)
	if !isInEffect {
		p.plan.Faults = append(p.plan.Faults, Fault{Source: e.Source, Subject: e.File})
	}
}

// refuse makes a valid file or a removal a fault.
func (p *planner) refuse(s *config.Spec, err error) {
	p.refused[s.Name] = err
	subject := "destination " + s.Name
	if file := p.files[s.Name]; file != nil {
		subject = file.File
	}
	p.plan.Faults = append(p.plan.Faults, Fault{Source: s.Aggregate, Subject: subject})
}

// version returns the number of a destination's latest version, or zero.
func (p *planner) version(name string) int {
	if v := p.latest[name]; v != nil {
		return v.Version
	}
	return 0
}

func (p *planner) active(name string) bool { return p.latest[name] != nil && !p.latest[name].Removed }

// orphans returns the active destinations that have no file, valid or not.
func (p *planner) orphans() []*config.Spec {
	return slices.DeleteFunc(slices.Clone(p.before), func(s *config.Spec) bool {
		return p.files[s.Name] != nil || slices.ContainsFunc(p.invalid, func(e Entry) bool { return e.Name == s.Name })
	})
}

// proposeFiles adds the new and changed files to the changes, and refuses those that are unsafe on their own.
func (p *planner) proposeFiles() {
	history := History{Versions: p.Registered, Succeeded: p.Succeeded}
	for _, name := range slices.Sorted(maps.Keys(p.files)) {
		file := p.files[name]
		if p.Skip != nil && p.Skip(file) {
			continue
		}
		if p.active(name) && p.latest[name].Same(endpoint.Destination(file)) {
			continue
		}
		p.changes[name] = file
		if move := history.findMove(file); move != nil {
			p.moves[name] = move
		}
		if err := p.checkChange(file, history); err != nil {
			p.refuse(file, err)
		}
	}
}

// checkChange returns why a new or changed file must not be applied, whatever becomes of the other files.
func (p *planner) checkChange(file *config.Spec, history History) error {
	if move := p.moves[file.Name]; move != nil && !p.Prune {
		return move
	}
	if err := history.checkHandlerSwitch(file); err != nil {
		return err
	}
	if p.CanEncrypt {
		return nil
	}
	return config.CheckEncrypted([]*config.Spec{file})
}

// proposeRemovals adds the renamed and the pruned destinations to the changes. Any other absent file is missing.
func (p *planner) proposeRemovals() {
	for _, orphan := range p.orphans() {
		switch {
		case p.Prune || isRenamed(orphan.Name, p.changes):
			p.changes[orphan.Name] = nil
		case p.NeedsNoFile == nil || !p.NeedsNoFile(orphan):
			p.missing = append(p.missing, orphan.Name)
			p.plan.Faults = append(p.plan.Faults, Fault{Source: orphan.Aggregate, Subject: "the missing file of destination " + orphan.Name})
		}
	}
}

// refuseInvalidSets checks the destinations of each source together, as the changes would leave them.
//
// It leaves out a source that has a fault already, because the problems could be false. For example, a
// dependency would be reported as unknown only because its new file has a typo.
func (p *planner) refuseInvalidSets() {
	after := p.plan.Active
	unchanged := p.after(nil)
	problemsBefore := p.setProblems(unchanged)
	problemsAfter := slices.Concat(p.setProblems(after), duplicates(p.before, after, p.latest), undeclaredRenames(p.before, after, p.latest))
	candidates := slices.DeleteFunc(slices.Clone(after), func(s *config.Spec) bool { return len(p.plan.FaultsOf(s.Aggregate)) > 0 })
	for _, s := range candidates {
		problems := problemsIn(s, problemsAfter)
		switch {
		case len(problems) == 0:
		case p.changes[s.Name] != nil && !IsInEffect(s, p.latest):
			p.refuse(s, yamlfile.AsError(problems))
		case HasNewProblem(problems, problemsIn(s, problemsBefore)):
			p.refuse(s, fmt.Errorf("the other changes would make it invalid: %w", yamlfile.AsError(problems)))
		}
	}
}

// setProblems returns the problems that a set of destinations has with each other and with their sources.
func (p *planner) setProblems(set []*config.Spec) []yamlfile.Problem {
	problems := yamlfile.ProblemsOf("", config.CheckSet(set))
	for _, s := range set {
		problems = append(problems, CheckRelations(s, set, p.Sources)...)
	}
	return problems
}

// problemsIn returns the problems that are located in the file of s.
func problemsIn(s *config.Spec, problems []yamlfile.Problem) []yamlfile.Problem {
	return slices.DeleteFunc(slices.Clone(problems), func(problem yamlfile.Problem) bool { return problem.File != s.File })
}

// HasNewProblem reports whether any of the problems is not among the known ones.
func HasNewProblem(problems, known []yamlfile.Problem) bool {
	return slices.ContainsFunc(problems, func(problem yamlfile.Problem) bool {
		return !slices.ContainsFunc(known, func(old yamlfile.Problem) bool { return old.Message == problem.Message })
	})
}

// refuseEmptyPlans refuses the changes that would leave a create event of a source without a destination.
func (p *planner) refuseEmptyPlans() {
	for _, source := range p.Sources.Active() {
		if len(p.plan.FaultsOf(source.Aggregate)) > 0 {
			continue
		}
		err := CheckCreates(source.Spec, p.plan.Active, p.latest)
		if err == nil {
			continue
		}
		for _, s := range p.emptyPlanCulprits(source.Spec) {
			p.refuse(s, err)
		}
	}
}

// emptyPlanCulprits returns the changes to blame if a create event of a source has no destination. They are those that
// drop such an event. If none does, the source's file is to blame if it has changed, and otherwise all changes of the source.
func (p *planner) emptyPlanCulprits(source *sources.Spec) []*config.Spec {
	var droppers, all []*config.Spec
	for _, name := range slices.Sorted(maps.Keys(p.changes)) {
		previous := specNamed(p.before, name)
		s := cmp.Or(p.changes[name], previous)
		if s.Aggregate == source.Aggregate {
			all = append(all, s)
		}
		if len(without(createsOf(previous, source), createsOf(p.changes[name], source))) > 0 {
			droppers = append(droppers, s)
		}
	}
	if len(droppers) > 0 || slices.Contains(p.ChangedSources, source.Aggregate) {
		return droppers
	}
	return all
}

// createsOf returns the create events of a source that a destination receives. s may be nil.
func createsOf(s *config.Spec, source *sources.Spec) []string {
	if s == nil || s.Aggregate != source.Aggregate {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.EventTypes), func(eventType string) bool { return !slices.Contains(source.CreatedBy, eventType) })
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
	maps.Copy(set, changes)
	maps.DeleteFunc(set, func(_ string, s *config.Spec) bool { return s == nil })
	return slices.SortedFunc(maps.Values(set), func(a, b *config.Spec) int { return cmp.Compare(a.Name, b.Name) })
}

func (p *planner) entries() []Entry {
	entries := slices.Clone(p.invalid)
	for i, e := range entries {
		entries[i].Err = cmp.Or(p.refused[e.Name], e.Err) // its registered version may be a fault of the set
	}
	for _, s := range slices.AppendSeq(p.orphans(), maps.Values(p.files)) {
		entries = append(entries, p.entry(s))
	}
	slices.SortFunc(entries, func(a, b Entry) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.File, b.File)) })
	return entries
}

// entry describes a valid file, or an active destination that has no file.
func (p *planner) entry(s *config.Spec) Entry {
	e := Entry{
		Name: s.Name, Source: s.Aggregate, Action: sagastore.Unchanged, Version: p.version(s.Name),
		IsMissing: slices.Contains(p.missing, s.Name), Err: p.refused[s.Name],
	}
	if p.files[s.Name] != nil {
		e.File = s.File
		e.Warnings = p.warnings(s)
	}
	file, isChange := p.changes[s.Name]
	if !isChange || e.Err != nil {
		return e
	}
	e.Next = &sagastore.Version{Version: e.Version + 1}
	if file == nil {
		e.Action = sagastore.Removed
		e.Next.Name = s.Name
		e.Next.Removed = true
		return e
	}
	e.Action = sagastore.Added
	if p.active(s.Name) {
		e.Action = sagastore.Changed
	}
	e.Next.Destination = endpoint.Destination(file)
	e.Next.FormerNames = formerNames(file, p.before, p.plan.Active, p.latest)
	e.IsReplacement = p.isReplacement(file)
	return e
}

// warnings returns what should be reviewed in a valid file. That includes the problems for which it is not refused.
func (p *planner) warnings(file *config.Spec) []yamlfile.Problem {
	files := slices.Collect(maps.Values(p.files))
	warnings := Warnings(file, files, p.Sources)
	if p.hasNoSources() {
		warnings = append(warnings, yamlfile.ProblemsOf(file.File, CheckSource(file, p.Sources))...)
	}
	if p.refused[file.Name] != nil {
		return warnings
	}
	if move := p.moves[file.Name]; move != nil {
		warnings = append(warnings, move.problem())
	}
	if len(p.plan.FaultsOf(file.Aggregate)) == 0 {
		warnings = append(warnings, brokenRelations(file, files, p.Sources)...)
	}
	return warnings
}
