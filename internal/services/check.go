package services

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ebbline/ebb/consumers/host"
	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/parse/address"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/process/migrate"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/store/service"
)

// separateVariable lists the Go destinations that other programs serve.
const separateVariable = "EBB_SEPARATE_HANDLERS"

// CheckFiles returns an error unless a program with the given handlers could serve the Go destinations of the project in
// dir. If conn has a database, that includes the destinations that are in use without a file.
//
// The files' other rules are left to `ebb check`, which knows which faults an installation tolerates.
func CheckFiles(ctx context.Context, dir string, handlers *host.Handlers, conn service.Config) error {
	if err := address.CheckNoCredentials(dir); err != nil { // errors quote the path
		return fmt.Errorf("%s %w", host.CheckVariable, err)
	}
	files, err := yamlfile.ReadDir(filepath.Join(dir, apply.DestinationDir))
	if err != nil {
		return fmt.Errorf("%s: %w", host.CheckVariable, err)
	}
	specs, err := config.ParseSet(config.WithoutTests(files))
	if err != nil {
		return err
	}
	c := fileCheck{handlers: handlers, specs: specs}
	c.separate = strings.Fields(strings.ReplaceAll(os.Getenv(separateVariable), ",", " "))
	err = errors.Join(handlers.CheckFiles(specs), c.requireHandlers(), c.checkWithoutFiles(ctx, conn))
	if err != nil {
		return err
	}
	conn.Logger.InfoContext(ctx, "the files fit the handlers; nothing is started while "+host.CheckVariable+" is set")
	return nil
}

type fileCheck struct {
	handlers *host.Handlers
	specs    []*config.Spec
	separate []string
}

// isServed reports whether this program or another has a handler with one of the names.
func (c fileCheck) isServed(names []string) bool {
	_, found := c.handlers.Find(names)
	return found || slices.ContainsFunc(names, func(name string) bool { return slices.Contains(c.separate, name) })
}

// requireHandlers returns an error for each file of a Go destination that no program serves.
func (c fileCheck) requireHandlers() error {
	var errs []error
	for _, spec := range c.specs {
		if spec.Handler && !c.isServed(host.NamesOf(spec)) {
			errs = append(errs, fmt.Errorf("%s: this program has no handler for %s; register one with consumers.Add, "+
				"or add the name to %s if another program serves it", spec.File, spec.Name, separateVariable))
		}
	}
	return errors.Join(errs...)
}

// checkWithoutFiles checks the handlers and the registered destinations that have no file. Only the installation knows
// whether they belong together.
func (c fileCheck) checkWithoutFiles(ctx context.Context, conn service.Config) error {
	if conn.DSN == "" {
		return c.handlers.RequireFiles(c.specs, nil)
	}
	conn.Brokers = nil // only the database is read
	s, err := service.Open(ctx, conn, service.MinPoolSize)
	if err != nil {
		return err
	}
	defer s.Close()
	schema := sagastore.Schema(conn.Namespace)
	missing, err := pgsession.MissingTables(ctx, s.Pool, []string{schema.Table})
	if err != nil {
		return err
	}
	if len(missing) > 0 { // the first deployment
		return c.handlers.RequireFiles(c.specs, nil)
	}
	err = schema.Check(ctx, s.Pool)
	if _, isUpgrade := errors.AsType[*migrate.PendingError](err); isUpgrade {
		return nil // this release cannot read the database yet, so the deployment checks again after its migration
	}
	if err != nil {
		return err
	}
	return c.checkRegistered(ctx, s.Store)
}

func (c fileCheck) checkRegistered(ctx context.Context, store *sagastore.Store) error {
	versions, err := store.Registry.Versions(ctx)
	if err != nil {
		return err
	}
	latest := sagastore.Latest(versions)
	errs := []error{c.handlers.RequireFiles(c.specs, latest)}
	for _, name := range slices.Sorted(maps.Keys(latest)) {
		hasFile := slices.ContainsFunc(c.specs, func(spec *config.Spec) bool { return slices.Contains(host.NamesOf(spec), name) })
		if hasFile || !destinations.IsHandler(latest[name]) || c.isServed(destinations.HandlerNames(latest, name)) {
			continue
		}
		hasCalls, err := store.Views.HasCallsToMake(ctx, name)
		if err != nil {
			return err
		}
		if hasCalls || !latest[name].Removed {
			errs = append(errs, fmt.Errorf("destination %s has no file, but is still in use, so its orders would wait; keep its "+
				"handler until you have removed it and its last call is made; see docs/guides/apply.md#remove-a-source-or-destination", name))
		}
	}
	return errors.Join(errs...)
}
