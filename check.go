package ebb

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ebbline/ebb/consumers/host"
	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/store/service"
)

const (
	// checkVariable names the project whose files Run checks instead of running.
	checkVariable = "EBB_CHECK_FILES"
	// separateVariable lists the Go destinations that other programs serve.
	separateVariable = "EBB_SEPARATE_HANDLERS"
)

// checkFiles returns an error unless the program's handlers fit the destination files of the project in dir. The files'
// other rules are left to `ebb check`, which knows which faults an installation tolerates.
func checkFiles(ctx context.Context, program host.Program, dir string) error {
	files, err := yamlfile.ReadDir(filepath.Join(dir, apply.DestinationDir))
	if err != nil {
		return fmt.Errorf("%s: %w", checkVariable, err)
	}
	specs, err := config.ParseSet(config.WithoutTests(files))
	if err != nil {
		return err
	}
	separate := strings.Fields(strings.ReplaceAll(os.Getenv(separateVariable), ",", " "))
	withoutFile := program.Handlers.Names()
	var errs []error
	for _, spec := range specs {
		if !spec.Handler {
			continue
		}
		names := slices.Concat([]string{spec.Name}, spec.RenamedFrom)
		withoutFile = slices.DeleteFunc(withoutFile, func(name string) bool { return slices.Contains(names, name) })
		handler, found := program.Handlers.Find(names)
		switch {
		case found:
			errs = append(errs, handler.CheckFile(spec), handler.CheckReaders(spec, specs))
		case !slices.Contains(separate, spec.Name):
			errs = append(errs, fmt.Errorf("%s: this program has no handler for %s; register one with consumers.Add, "+
				"or add the name to %s if another program serves it", spec.File, spec.Name, separateVariable))
		}
	}
	for _, name := range withoutFile {
		errs = append(errs, checkWithoutFile(ctx, program, name))
	}
	return errors.Join(errs...)
}

// checkWithoutFile accepts a handler without a file only if the installation knows its destination. A removed destination
// needs its handler until it has made its last call.
func checkWithoutFile(ctx context.Context, program host.Program, name string) error {
	missing := fmt.Errorf("handler %s: no destination file has `destination: %s` and `handler: go`", name, name)
	latest, err := readRegistered(ctx, program)
	if err != nil {
		return fmt.Errorf("%w, and the registered destinations cannot be read: %w", missing, err)
	}
	if latest[name] == nil || !destinations.IsHandler(latest[name]) {
		return missing
	}
	return nil
}

// readRegistered returns the latest version of each destination.
func readRegistered(ctx context.Context, program host.Program) (map[string]*sagastore.Version, error) {
	svc, _, err := program.Settings(ctx)
	if err != nil {
		return nil, err
	}
	svc.Brokers = nil // only the database is read
	s, err := service.Open(ctx, svc.Config, service.MinPoolSize)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	versions, err := s.Store.Registry.Versions(ctx)
	return sagastore.Latest(versions), err
}
