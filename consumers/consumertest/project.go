package consumertest

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/consumers/host"
	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/flow"
)

// newHandlers returns the handlers that register adds to a new client.
func newHandlers(register func(*consumers.Client)) (map[string]gocall.Handler, error) {
	client := consumers.NewClient(consumers.Config{})
	register(client)
	handlers, err := host.HandlersOf(client)
	if err != nil {
		return nil, err
	}
	return handlers.ByName, nil
}

func namesOf(handlers map[string]gocall.Handler) []string { return slices.Sorted(maps.Keys(handlers)) }

// checkProject does what `ebb check` does with a path.
func checkProject(path string) (apply.Checked, error) {
	checked, err := apply.Check(apply.CheckConfig{
		Paths:        []string{path},
		Sources:      apply.Dir{Path: apply.SourceDir, Optional: true},
		Destinations: apply.Dir{Path: apply.DestinationDir, Optional: true},
	})
	if err != nil {
		return apply.Checked{}, err
	}
	var failures []string
	for _, file := range checked.Files {
		trackInTestCache(file.File)
		trackInTestCache(filepath.Dir(file.File))
		for _, c := range file.Cases {
			trackInTestCache(c.File)
			failures = append(failures, c.FailureLines()...)
		}
	}
	if len(failures) > 0 {
		return apply.Checked{}, errors.New(strings.Join(failures, "\n"))
	}
	return checked, nil
}

// trackInTestCache makes `go test` discard its cached result when a file or directory changes.
//
// The go command tracks only the files within the test's module, and a project's files are outside its handlers' modules.
// It decides by the prefix of an absolute path, so it does track /shop/handlers/pay/../../flows/a.yaml.
func trackInTestCache(path string) {
	dir, err := os.Getwd()
	if err != nil {
		return
	}
	if relative, err := filepath.Rel(dir, path); err == nil {
		path = relative
	}
	_, _ = os.Stat(dir + string(filepath.Separator) + path) // filepath.Join would remove the prefix
}

// checkWiring makes the checks with which a handler's process starts.
func checkWiring(files []*config.Spec, byName map[string]gocall.Handler) error {
	handlers := &host.Handlers{ByName: byName}
	latest := destinations.AfterApplying(nil, files)
	if err := handlers.RequireFiles(latest); err != nil {
		return fmt.Errorf("consumertest: %w", err)
	}
	return handlers.CheckFiles(latest, files)
}

// byDestination returns the handlers by the names of the files that they serve. After a rename, those differ from their own.
func byDestination(files []*config.Spec, byName map[string]gocall.Handler) map[string]gocall.Handler {
	handlers := &host.Handlers{ByName: byName}
	latest := destinations.AfterApplying(nil, files)
	serving := map[string]gocall.Handler{}
	for _, file := range files {
		if handler, found := handlers.Find(latest, file.Name); found && file.Handler {
			serving[file.Name] = handler
		}
	}
	return serving
}

// checkStubbed requires each Go destination to be either registered or stubbed.
func checkStubbed(project flow.Project, handlers map[string]gocall.Handler, stubbed []string) error {
	var errs []error
	var unregistered []string
	for _, d := range project.Destinations {
		_, isRegistered := handlers[d.Name]
		if !d.Handler || isRegistered {
			continue
		}
		unregistered = append(unregistered, d.Name)
		if !slices.Contains(stubbed, d.Name) {
			errs = append(errs, fmt.Errorf("consumertest: %s has no handler; call consumers.Add in Setup, or list it in Stubbed", d.Name))
		}
	}
	for _, name := range stubbed {
		if !slices.Contains(unregistered, name) {
			errs = append(errs, fmt.Errorf("consumertest: remove %s from Stubbed; it is registered, or is not a Go destination", name))
		}
	}
	return errors.Join(errs...)
}
