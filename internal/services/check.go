package services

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
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/parse/address"
	"github.com/ebbline/ebb/internal/process/migrate"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/store/service"
)

// separateVariable lists the Go destinations that other programs serve.
const separateVariable = "EBB_SEPARATE_HANDLERS"

// CheckFiles returns an error unless a program with the given handlers could serve the Go destinations of the project in
// dir. If conn has a database, that includes the destinations that are in use without a file, and the calls of earlier versions.
//
// The files' other rules are left to `ebb check`, which knows which faults an installation tolerates.
func CheckFiles(ctx context.Context, dir string, handlers *host.Handlers, conn service.Config) error {
	if err := address.CheckNoCredentials(dir); err != nil { // errors quote the path
		return fmt.Errorf("%s %w", host.CheckVariable, err)
	}
	files, err := apply.ReadDir(filepath.Join(dir, apply.DestinationDir))
	if err != nil {
		return fmt.Errorf("%s: %w", host.CheckVariable, err)
	}
	specs, err := config.ParseSet(config.WithoutTests(files))
	if err != nil {
		return err
	}
	c := fileCheck{handlers: handlers, specs: specs}
	c.separate = strings.Fields(strings.ReplaceAll(os.Getenv(separateVariable), ",", " "))
	result := "the files fit the handlers"
	err = c.checkInstallation(ctx, conn)
	if _, isUpgrade := errors.AsType[*migrate.PendingError](err); isUpgrade {
		result = "the check is incomplete until the database is migrated, so repeat it after `ebb admin migrate`"
		err = handlers.CheckFiles(destinations.AfterApplying(nil, specs), specs)
	}
	if err != nil {
		return err
	}
	conn.Logger.InfoContext(ctx, result+"; nothing is started while "+host.CheckVariable+" is set")
	return nil
}

type fileCheck struct {
	handlers *host.Handlers
	specs    []*config.Spec
	separate []string
}

// checkInstallation makes all checks. It returns a [migrate.PendingError] if this release cannot read the database yet.
func (c fileCheck) checkInstallation(ctx context.Context, conn service.Config) error {
	if conn.DSN == "" {
		return c.checkWiring(destinations.AfterApplying(nil, c.specs))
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
		return c.checkWiring(destinations.AfterApplying(nil, c.specs))
	}
	if err := schema.Check(ctx, s.Pool); err != nil {
		return err
	}
	return c.checkRegistered(ctx, s.Store)
}

func (c fileCheck) checkRegistered(ctx context.Context, store *sagastore.Store) error {
	versions, err := store.Definitions.Versions(ctx)
	if err != nil {
		return err
	}
	latest := sagastore.Latest(versions)
	withoutFile, err := apply.InUseWithoutFile(ctx, store, latest, c.specs)
	if err != nil {
		return err
	}
	next := destinations.AfterApplying(latest, c.specs)
	errs := []error{c.checkWiring(next)}
	for _, v := range withoutFile {
		if destinations.IsHandler(v) && !c.isServed(next, v.Name) {
			errs = append(errs, fmt.Errorf("destination %s has no file, but is still in use, so its orders would wait; keep its "+
				"handler until you have removed it and its last call is made; see docs/guides/changes.md#remove-a-source-or-destination", v.Name))
		}
	}
	for _, v := range versions {
		if handler, found := c.handlers.Find(next, v.Name); found && !v.Removed {
			errs = append(errs, checkEarlierInput(ctx, store, handler, v))
		}
	}
	return errors.Join(errs...)
}

// checkWiring compares the files with the handlers of all programs. next is the result of [destinations.AfterApplying].
func (c fileCheck) checkWiring(next map[string]*sagastore.Version) error {
	errs := []error{c.handlers.CheckFiles(next, c.specs), c.handlers.RequireFiles(next)}
	for _, spec := range c.specs {
		if spec.Handler && !c.isServed(next, spec.Name) {
			errs = append(errs, fmt.Errorf("%s: this program has no handler for %s; register one with consumers.Add, "+
				"or add the name to %s if another program serves it", spec.File, spec.Name, separateVariable))
		}
	}
	usable := host.UsableNames(next)
	for i, name := range c.separate {
		if !slices.Contains(usable, name) { // an error never quotes a setting
			errs = append(errs, fmt.Errorf("name %d in %s is not that of a Go destination; correct or remove it", i+1, separateVariable))
		}
	}
	return errors.Join(errs...)
}

// isServed reports whether this program or another has a handler for a destination.
func (c fileCheck) isServed(next map[string]*sagastore.Version, destination string) bool {
	served := slices.Concat(c.handlers.Names(), c.separate)
	return slices.ContainsFunc(destinations.HandlerNames(next, destination), func(name string) bool { return slices.Contains(served, name) })
}

// checkEarlierInput returns an error if the handler requires a field that the calls of a registered version lack, and may still
// receive one of those calls.
func checkEarlierInput(ctx context.Context, store *sagastore.Store, handler gocall.Handler, v *sagastore.Version) error {
	spec, err := endpoint.ParseVersion(v)
	if err != nil { // no handler receives the calls of such a version, so no change of code can help
		return nil
	}
	if !spec.Handler {
		return nil
	}
	missing := handler.MissingInput(spec)
	if len(missing) == 0 {
		return nil
	}
	mayReuse, err := store.Views.MayReuseInput(ctx, v)
	if err != nil {
		return err
	}
	if !mayReuse {
		return nil
	}
	return fmt.Errorf("the handler of %s requires %s, which the calls of version %d may lack, so undoing or repeating them would park; "+
		"make the Go field optional with omitempty", v.Name, strings.Join(missing, " and "), v.Version)
}
