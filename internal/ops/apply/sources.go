package apply

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/provision"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

const (
	// sourceTimeout bounds the setup of a source. Creating a slot waits for the transactions that are
	// open on its server.
	sourceTimeout = time.Minute
	// connectorTimeout is how long a connector may take to start.
	connectorTimeout = 2 * time.Minute
)

// task applies one source and then its connector.
type task struct {
	aggregate string
	// spec is the file to apply. If it is nil, a task with a source key removes the source.
	spec *sources.Spec
	// These are the keys of the task's results. A nil key omits that step.
	source, connector *key
}

func (t task) keys() []key {
	var keys []key
	for _, k := range []*key{t.source, t.connector} {
		if k != nil {
			keys = append(keys, *k)
		}
	}
	return keys
}

// addInvalidSources adds the results of the source files that cannot be read or parsed.
func (p *pass) addInvalidSources() {
	p.addUnreadableDir(Source, p.Sources, p.files.sources)
	for _, file := range p.invalid {
		r := Result{Kind: Source, Name: file.Stem(), File: file.Path}
		if v := registeredFrom(p.registered, file.Path); v != nil {
			r.Name = v.Aggregate
			r.Version = v.Number
		}
		p.add(r.failed(file.reason, p.fix("correct the file")))
	}
}

// addSourcesWithoutFile adds the results of the active sources that have no file and are not pruned.
func (p *pass) addSourcesWithoutFile() {
	if p.prunesSources() {
		return
	}
	for _, v := range p.orphanedSources() {
		r := p.sourceResult(v.Aggregate)
		if !p.Prune {
			p.add(p.keptResult(r))
			continue
		}
		err := errors.New("it was not removed: the directory has no valid source files, which may be a mistake; " +
			"to remove the last source, run " + suggest.RemoveSource(v.Aggregate).Code())
		p.add(r.failed(err, p.fix("restore its file")))
	}
}

// sourceResult returns the result of a source, without an action.
func (p *pass) sourceResult(aggregate string) Result {
	r := Result{Kind: Source, Name: aggregate}
	if p.isActive(aggregate) {
		r.Version = p.registered.Get(aggregate).Number
	}
	spec := p.specOf(aggregate)
	if spec == nil {
		return r
	}
	r.File = spec.File
	for _, warning := range sourceWarnings(spec, p.plan.Active) {
		r.Warnings = append(r.Warnings, warning.String())
	}
	return r
}

// isActive reports whether a source was active at the start of the pass.
func (p *pass) isActive(aggregate string) bool {
	return slices.Contains(p.registered.Names(), aggregate)
}

// registeredFrom returns the active source whose file had the same name as path, or nil.
func registeredFrom(registered sources.Set, path string) *sources.Version {
	for _, v := range registered.Active() {
		if filepath.Base(v.File) == filepath.Base(path) {
			return v
		}
	}
	return nil
}

// orphanedSources returns the active sources that have no file, valid or not.
func (p *pass) orphanedSources() []*sources.Version {
	if !p.covers(Source) {
		return nil
	}
	return slices.DeleteFunc(p.registered.Active(), func(v *sources.Version) bool {
		ownsFile := func(f invalidFile) bool {
			return registeredFrom(p.registered, f.Path) == v || bytes.Equal(f.Data, v.Text)
		}
		return p.specOf(v.Aggregate) != nil || slices.ContainsFunc(p.invalid, ownsFile)
	})
}

// refuseReplacedSources turns each new file into an invalid one if it has the file name and the table or topic of a
// source that has no file any more. Its aggregate may only be misspelled, so it takes a prune to replace that source.
func (p *pass) refuseReplacedSources() {
	if p.Prune {
		return
	}
	for _, old := range p.orphanedSources() {
		i := slices.IndexFunc(p.specs, func(spec *sources.Spec) bool {
			return !p.isActive(spec.Aggregate) && filepath.Base(spec.File) == filepath.Base(old.File) && sameOrigin(spec, old.Spec)
		})
		if i < 0 {
			continue
		}
		spec := p.specs[i]
		problem := yamlfile.Problem{
			File: spec.File, Line: 1, Column: 1,
			Message:    fmt.Sprintf("the file has changed its aggregate from %s to %s", old.Aggregate, spec.Aggregate),
			Suggestion: "to replace the source, start with " + suggest.Prune().DryRun().Code(),
		}
		p.invalid = append(p.invalid, invalidFile{yamlfile.File{Path: spec.File}, yamlfile.AsError([]yamlfile.Problem{problem})})
		p.specs = slices.Delete(p.specs, i, i+1)
	}
}

// sameOrigin reports whether two sources read the same topic, or the same table of the same database.
func sameOrigin(a, b *sources.Spec) bool {
	if a.Outbox != nil && b.Outbox != nil && a.Outbox.Database != b.Outbox.Database {
		return false
	}
	return a.Origin() == b.Origin()
}

// prunesSources reports whether the pass removes the sources that have no file. An empty directory is no
// evidence: Docker creates one for a missing bind mount, and a removal drops the source's replication slot.
func (p *pass) prunesSources() bool { return p.Prune && len(p.specs) > 0 }

// prunedSources returns the active sources that the pass removes, unless a fault holds that back.
func (p *pass) prunedSources() []*sources.Version {
	if !p.prunesSources() {
		return nil
	}
	return p.orphanedSources()
}

// specOf returns the valid file of a source, or nil.
func (p *pass) specOf(aggregate string) *sources.Spec {
	for _, spec := range p.specs {
		if spec.Aggregate == aggregate {
			return spec
		}
	}
	return nil
}

// tasks returns a task for every source that has a file or is registered.
func (p *pass) tasks() []task {
	var aggregates []string
	for _, spec := range p.specs {
		aggregates = append(aggregates, spec.Aggregate)
	}
	for _, v := range p.registered {
		aggregates = append(aggregates, v.Aggregate)
	}
	slices.Sort(aggregates)
	var tasks []task
	for _, aggregate := range slices.Compact(aggregates) {
		t := task{aggregate: aggregate, spec: p.specOf(aggregate)}
		source := key{kind: Source, name: aggregate}
		if t.spec != nil {
			source.file = t.spec.File
		}
		isPruned := slices.Contains(p.prunedSources(), p.registered.Get(aggregate))
		if (t.spec != nil || isPruned) && !p.hasResult(source) { // it may be settled, refused or waiting
			t.source = &source
		}
		stream := key{Connector, p.Connectors.NameOf(aggregate), source.file}
		if p.Connect != nil && (t.source != nil || !p.isSettled(stream)) {
			t.connector = &stream
		}
		tasks = append(tasks, t)
	}
	return tasks
}

// runTask sends one report for each of the task's keys. It must not modify p, nor read its results or faults.
func (p *pass) runTask(ctx context.Context, t task, reports chan<- report) {
	var source Result
	if t.source != nil {
		source = p.applySource(ctx, t)
		source.Warnings = append(source.Warnings, p.priorRowWarnings(ctx, t.spec, source)...)
		reports <- report{*t.source, &source}
	}
	if t.connector != nil {
		reports <- report{*t.connector, p.applyConnector(ctx, t, source.Action)}
	}
}

func (p *pass) applySource(ctx context.Context, t task) Result {
	ctx, cancel := withSetupTimeout(ctx, sourceTimeout)
	defer cancel()
	r := p.sourceResult(t.aggregate)
	var done provision.Result
	switch {
	case t.spec == nil:
		return p.pruneSource(ctx, r)
	case p.DryRun:
		done = provision.Check(ctx, p.Config.Config, t.spec)
		if Action(done.Action) != Unchanged {
			r.Preview = done.Preview
		}
	case p.registered.Unchanged(t.spec): // the health checks report on its stream
		r.Action = Unchanged
		return r
	default:
		done = provision.Apply(ctx, p.Config.Config, t.spec)
	}
	r.Warnings = slices.Concat(r.Warnings, done.Warnings)
	if done.Err != nil && ctx.Err() != nil {
		err := fmt.Errorf("setup made no progress for %s: %w", sourceTimeout, done.Err)
		return r.failed(err, p.fix("check the source's server for transactions that stay open"))
	}
	if done.Err != nil {
		return r.failed(done.Err, p.fix(sourceRemedy(done.Err)))
	}
	r.Action = Action(done.Action)
	r.Version = done.Version
	return r
}

// leavesSourceUnapplied reports whether the result of a task is a failure to change or remove a source. The changes to
// its destinations must then wait, because they may be right only together with it.
func (p *pass) leavesSourceUnapplied(r Result) bool {
	if r.Kind != Source || r.Action != Failed {
		return false
	}
	if spec := p.specOf(r.Name); spec != nil {
		return !p.registered.Unchanged(spec) // a dry run also checks unchanged files
	}
	_, isRemoved := errors.AsType[*provision.CleanupError](r.Err)
	return !isRemoved
}

// withSetupTimeout is like context.WithTimeout, but starts over whenever a batch of a table's existing
// rows has been recorded, because a large table can take many minutes.
func withSetupTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	timer := time.AfterFunc(timeout, cancel)
	return cdc.WithProgress(ctx, func() { timer.Reset(timeout) }), func() {
		timer.Stop()
		cancel()
	}
}

// sourceRemedy returns what the user has to do about a source's error.
func sourceRemedy(err error) string {
	if unset, ok := errors.AsType[*sources.UnsetError](err); ok && unset.Variable() != "" {
		return suggest.SetVariable(unset.Variable(), "sources.env")
	}
	if _, ok := errors.AsType[*provision.PrivilegeError](err); ok {
		return "have an administrator run the SQL"
	}
	return "correct the file, or its database or topic"
}

func (p *pass) pruneSource(ctx context.Context, r Result) Result {
	var err error
	if p.DryRun {
		err = provision.CheckRemove(ctx, p.Config.Config, r.Name)
	} else {
		_, err = provision.Remove(ctx, p.Config.Config, r.Name, false)
	}
	if _, ok := errors.AsType[*provision.CleanupError](err); ok {
		return r.failed(err, "complete the cleanup, then run "+suggest.Apply().Code())
	}
	if err != nil {
		return r.failed(err, "let its stream catch up and prune again, or restore its file")
	}
	r.Action = Removed
	r.Version++
	return r
}

// applyConnector applies the connector of a task, given what happened to its source. It returns nil
// if there is no connector and none is needed.
func (p *pass) applyConnector(ctx context.Context, t task, source Action) *Result {
	r := Result{Kind: Connector, Name: t.connector.name, File: t.connector.file}
	applied, err := p.putConnector(ctx, t, source)
	if err == nil && applied.Action == "" {
		return nil
	}
	r.Action = connectorActions[applied.Action]
	if r.Action != Added || p.DryRun { // the whole configuration would bury the other results
		r.Changes = applied.Changes
	}
	if err == nil && !p.DryRun && r.Action != Removed {
		var status connector.Status
		status, err = connector.AwaitRunning(ctx, p.Connect, applied, connectorTimeout)
		r.State = status.OverallState()
		if status.Halted() {
			r.Warnings = append(r.Warnings, "run "+suggest.RestartConnector(t.aggregate).Code()+" to resume it")
		}
	}
	if err != nil {
		r = r.failed(err, p.fix("correct the cause"))
	}
	return &r
}

var connectorActions = map[string]Action{
	"created": Added, "changed": Changed, "unchanged": Unchanged, "deleted": Removed,
}

func (p *pass) putConnector(ctx context.Context, t task, source Action) (connector.Applied, error) {
	registered, err := p.registeredSources(ctx)
	if err != nil {
		return connector.Applied{}, err
	}
	v := registered.Get(t.aggregate)
	switch {
	case !p.DryRun:
	case source == Added && t.spec.HasStream(): // Kafka Connect cannot validate it without its slot
		return connector.Applied{Action: "created"}, nil
	case source == Changed:
		v = &sources.Version{Spec: t.spec}
	case source == Removed:
		v = &sources.Version{Spec: v.Spec, Removed: true}
	}
	settings := p.Connectors
	settings.Kafka = p.Kafka
	settings.ReplicationFactor = p.Replication
	return connector.ApplySource(ctx, p.Connect, settings, p.DSN, v, connector.ApplyOptions{DryRun: p.DryRun})
}
