package doctor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/internal/yamlfile"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/sagastore"
)

// CompareDestinations reports the files in dir that are not in effect because they are invalid,
// unregistered or modified, and the registered destinations that have no file.
func CompareDestinations(dir string, files []yamlfile.File, versions []*sagastore.Version) []Finding {
	latest := sagastore.Latest(versions)
	var out []Finding
	var unregistered []string
	check := suggest.Check().Destinations(dir).String()
	apply := suggest.Apply().Destinations(dir)
	report := func(level Level, fix, what string, args ...any) {
		out = append(out, Finding{Level: level, What: fmt.Sprintf(what, args...), Fix: fix})
	}
	for _, f := range files {
		s, parseErr := config.Parse(f.Path, f.Data)
		name := strings.TrimSuffix(filepath.Base(f.Path), ".yaml") // conventional name, in case parsing fails
		if parseErr == nil {
			name = s.Name
		}
		v := latest[name]
		delete(latest, name)
		switch {
		case parseErr != nil && v == nil:
			report(Error, check, "%s is invalid: the destination receives no events", f.Path)
		case parseErr != nil:
			report(Error, check, "%s is invalid: version %d is still in use", f.Path, v.Version)
		case v == nil || v.Removed:
			unregistered = append(unregistered, name)
		case v.Hash != s.Hash:
			report(Error, apply.String(), "%s has unapplied changes: version %d is still in use", f.Path, v.Version)
		}
	}
	fix := apply.String()
	for name, v := range latest {
		if !v.Removed {
			fix = "if it replaces a destination that has no file, add `renamed_from`; then run " + apply.Code()
			report(Warn, "add its file, or remove the destination with "+suggest.Prune().Destinations(dir).Code(),
				"%s has no file in this directory but is still registered and receives events", name)
		}
	}
	for _, name := range unregistered {
		report(Error, fix, "%s is not registered and receives no events", name)
	}
	return out
}

// pipelineGroups returns the checks that read the saga store.
func (d *Doctor) pipelineGroups() []Group {
	return []Group{
		{ID: "destinations", Where: "destination files in " + d.cfg.DestinationDir, Checks: []Check{
			{"destinations.applied", "registered destinations match their files", d.checkDestinations},
		}},
		{ID: "status", Where: "running pipeline", Checks: []Check{{"status", "ebb status reports no problems", d.checkStatus}}},
	}
}

func (d *Doctor) checkDestinations(ctx context.Context) ([]Finding, error) {
	files, err := yamlfile.ReadDir(d.cfg.DestinationDir)
	if errors.Is(err, os.ErrNotExist) {
		return nil, Skipped("a destination directory (--destinations) is required")
	}
	if err != nil {
		return nil, err
	}
	cfg, closeStore, err := d.openStore(ctx)
	if err != nil {
		return nil, err
	}
	defer closeStore()
	versions, err := cfg.Store.Versions(ctx)
	if err != nil {
		return nil, err
	}
	return CompareDestinations(d.cfg.DestinationDir, config.WithoutTests(files), versions), nil
}

// checkStatus reports each problem of `ebb status` as an error, so that --all never succeeds where
// the plain command fails.
func (d *Doctor) checkStatus(ctx context.Context) ([]Finding, error) {
	cfg, closeStore, err := d.openStore(ctx)
	if err != nil {
		return nil, err
	}
	defer closeStore()
	s, err := inspect.ReadStatus(ctx, cfg)
	if err != nil {
		return nil, err
	}
	var findings []Finding
	for _, p := range s.Problems {
		findings = append(findings, Finding{ID: "status." + string(p.Kind), Level: Error, What: p.What, Fix: p.Next})
	}
	return findings, nil
}

func (d *Doctor) openStore(ctx context.Context) (inspect.StatusConfig, func(), error) {
	if d.cfg.DSN == "" {
		return inspect.StatusConfig{}, nil, Skipped("a database is required")
	}
	return d.cfg.OpenStore(ctx)
}
