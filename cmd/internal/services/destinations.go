package services

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/ebbline/ebb"
	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/destinations"
	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/saga/service"
)

// SimulatorVariable is the environment variable through which a destination file refers to the
// simulator of `ebb up`.
const SimulatorVariable = "SIMULATOR_URL"

// LoadDestinations loads the destination files in dir. If the default directory does not exist, it
// returns the sample's embedded files, so that the binary runs anywhere, or none without the sample.
func LoadDestinations(dir string, sample bool) ([]*config.Spec, error) {
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) || !strings.HasSuffix(filepath.ToSlash(dir), "consumers") {
		return config.LoadDir(dir)
	}
	if sample {
		return bundledDestinations()
	}
	return nil, nil
}

// bundledDestinations parses the embedded destination files.
func bundledDestinations() ([]*config.Spec, error) {
	names, err := fs.Glob(ebb.SampleFiles, "consumers/*.yaml")
	if err != nil {
		return nil, err
	}
	var set []*config.Spec
	var problems []error
	for _, name := range names {
		text, err := ebb.SampleFiles.ReadFile(name)
		if err != nil {
			return nil, err
		}
		s, err := config.Parse(name, text)
		problems = append(problems, err)
		set = append(set, s)
	}
	if err := errors.Join(problems...); err != nil {
		return nil, err
	}
	return set, config.CheckSet(set)
}

// applyAll replaces the registered destinations with set.
func applyAll(ctx context.Context, s *service.Session, set []*config.Spec, log *slog.Logger) error {
	known, err := s.Store.Sources(ctx)
	if err != nil || len(set) == 0 && !known.HasSample() { // a new project has no destinations yet
		return err
	}
	registered, err := s.Store.Versions(ctx)
	if err != nil {
		return err
	}
	if err := destinations.ResolveAggregates(set, known, registered); err != nil {
		return err
	}
	for _, file := range set {
		for _, w := range destinations.Warnings(file, known) {
			log.Warn("destination file has a warning", "warning", w.String())
		}
	}
	if destinations.Ambiguous(set, registered) {
		return nil // consumers skip and report the file, as with `ebb run consumer`
	}
	changes, err := destinations.Apply(ctx, s.Store, set, sagastore.Replace)
	if err != nil {
		return err
	}
	for _, ch := range changes {
		if ch.Action != sagastore.Unchanged {
			log.Info("destination applied", "name", ch.Name, "change", string(ch.Action), "version", ch.Version)
		}
	}
	return nil
}

// simulatorLookup is like config.OSLookup, but the URLs of the bundled destinations default to the
// simulator. Other destinations get no default because the simulator responds to unknown calls with
// 404, which a rule could mistake for the real API's answer.
func simulatorLookup(simulatorURL string) config.Lookup {
	bundled := map[string]bool{SimulatorVariable: true}
	for _, name := range simulator.Destinations() {
		bundled[strings.ToUpper(name)+"_URL"] = true
	}
	out := config.OSLookup()
	env := out.Env
	out.Env = func(name string) (string, bool) {
		if v, ok := env(name); ok || simulatorURL == "" || !bundled[name] {
			return v, ok
		}
		return simulatorURL, true
	}
	return out
}
