package simulation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/flow"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/simulation/story"
)

// errInvalidProject means that `ebb check` refuses a project's files.
var errInvalidProject = errors.New("invalid project")

// checkedProject is the latest valid project. Shrinking plays the same one many times.
type checkedProject struct {
	description string
	parsed      flow.Project
}

// parse writes a project's files, and reads them as `ebb check` does.
func (s *Simulator) parse(p story.Project) (flow.Project, error) {
	description := fmt.Sprintf("%#v", p)
	if description == s.checked.description {
		return s.checked.parsed, nil
	}
	dir := filepath.Join(s.dir, "project")
	errs := []error{os.RemoveAll(dir), writeYAML(filepath.Join(dir, "sources"), story.SourceName, p.Source.File())}
	for _, d := range p.Destinations {
		errs = append(errs, writeYAML(filepath.Join(dir, "consumers"), d.Name, d.File()))
	}
	if err := errors.Join(errs...); err != nil {
		return flow.Project{}, err
	}
	registered, err := asRegistered(p.Source)
	if err != nil {
		return flow.Project{}, err
	}
	checked, err := apply.Check(apply.CheckConfig{Paths: []string{dir}, Registered: registered})
	if err != nil {
		return flow.Project{}, fmt.Errorf("%w: %w", errInvalidProject, err)
	}
	s.checked = checkedProject{description, checked.Project}
	return checked.Project, nil
}

// asRegistered returns a source as if an earlier release had registered it. Such a file keeps running even if its
// cancel has a path that its create lacks, so the simulation plays that too.
func asRegistered(source story.Source) (apply.Registered, error) {
	text, err := yaml.Marshal(source.File())
	if err != nil {
		return apply.Registered{}, err
	}
	spec := &sources.Spec{Aggregate: story.SourceName, Text: text}
	return apply.Registered{Sources: sources.Set{{Spec: spec, Number: 1}}}, nil
}

func writeYAML(dir, name string, file story.Mapping) error {
	text, err := yaml.Marshal(file)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, name+".yaml"), text, 0o600)
}

// applyFiles registers the files that have changed, and replaces their endpoints.
func (w *world) applyFiles(ctx context.Context) error {
	parsed, err := w.parse(w.project)
	if err != nil {
		return err
	}
	w.tick()
	if _, err := w.Store.Definitions.RegisterSource(ctx, parsed.Sources[0].Spec); err != nil {
		return err
	}
	versions, err := w.Store.Definitions.Versions(ctx)
	if err != nil {
		return err
	}
	latest := sagastore.Latest(versions)
	noEnv := config.Lookup{Env: func(string) (string, bool) { return "", false }}
	var next []*sagastore.Version
	for _, d := range parsed.Destinations {
		file := endpoint.Destination(d.Spec)
		previous := cmp.Or(latest[d.Name], &sagastore.Version{})
		if previous.Same(file) {
			continue
		}
		next = append(next, &sagastore.Version{Destination: file, Version: previous.Version + 1})
		cfg := endpoint.Config{Live: d.Spec, Store: endpoint.StoreOf(w.Store), Lookup: noEnv, Respond: w.respond}
		if d.Handler {
			cfg.Handler, err = w.newCaller(d.Name)
			if err != nil {
				return err
			}
		}
		w.endpoints[d.Name], err = endpoint.New(cfg)
		if err != nil {
			return err
		}
	}
	_, err = w.Store.Definitions.Register(ctx, next)
	w.now = w.now.Add(time.Second)
	return err
}

// edit changes a file. No edit changes what other files read, so the endpoints' caches of that cannot go stale.
func (w *world) edit(ctx context.Context, m story.Move) error {
	d := w.project.Destination(m.At)
	switch {
	case m.What == "correct" && !d.Corrected:
		d.Corrected = true
	case m.What == "when" && d.Unwanted == "" && !d.IfFrom:
		d.Unwanted = "when"
	case m.What == "delay" && d.Delay != story.EditedDelay:
		d.Delay = story.EditedDelay
	case m.What == "no-delay" && d.Delay != "":
		d.Delay = ""
	default:
		return errImpossible
	}
	d.Edited = true
	return w.applyFiles(ctx)
}
