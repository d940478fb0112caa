package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Deployment is what the services will have once a new version of them is deployed.
//
// It must be able to serve its files, and also whatever stays in use without a file. For example, a rollback may take away
// a destination's file together with its secret. Only a prune removes the destination, so every order would wait for a call
// that nobody can make.
//
// Such a rollback is refused, even for a handler that has never run. The alternatives would be to
// stall every order, or to prune without being asked.
//
// A file that moves a call to another event is an error too, and not a warning, because nobody
// reads the log of a check that passes.
type Deployment struct {
	// Store holds the installation's registered sources and destinations.
	Store *sagastore.Store
	// Lookup resolves the references of destinations and outcome webhooks. A source's connection string is always read from
	// this process's environment.
	Lookup config.Lookup
	// Handlers lists the destinations whose Go handlers run. It may hold [AllHandlers].
	Handlers []string
	// CanEncrypt reports whether the services have an encryption key.
	CanEncrypt bool
}

// AllHandlers stands for every destination in [Deployment.Handlers]. It is for a deployment that cannot list its handlers.
const AllHandlers = "*"

// These texts follow the error about a source or destination that has no file.
const (
	pruneFirst  = "it has no file, but is still active: keep its secrets and handler until you have pruned it"
	finishFirst = "it has no file, but still has calls to make: keep its secrets and handler until they have finished"
)

// handlerAdvice follows pruneFirst for a Go destination. A rollback gets this error after a release whose new handler has
// failed to start, and repeating the rollback cannot help.
const handlerAdvice = `if its handler does not start, correct the image and upgrade, instead of rolling back
  if a failed rollback has locked Helm, first run ` + "`helm rollback --no-hooks`" + ` to the revision that added the destination
  to abandon the destination instead, roll back further with --no-hooks, and then prune
  see docs/guides/kubernetes.md#if-a-new-go-handler-does-not-start`

// adviceWithoutFile returns the text that follows the error about a destination that has no file.
func adviceWithoutFile(spec *config.Spec, isRemoved, staysActive bool) string {
	switch {
	case isRemoved:
		preview := suggest.ResolveCallsTo(spec.Name, suggest.Skip).DryRun()
		return finishFirst + "\n  to give up on them instead, start with " + preview.Code()
	case !staysActive: // a file renames it
		return finishFirst
	case spec.Handler:
		return pruneFirst + "\n  " + handlerAdvice
	}
	return pruneFirst
}

// CheckSources returns an error for each source that the deployment could not serve after applying the files.
func (d Deployment) CheckSources(ctx context.Context, files sources.Set) error {
	registered, err := d.Store.Definitions.Sources(ctx)
	if err != nil {
		return err
	}
	var errs []error
	for _, file := range files {
		if err := d.checkSource(file.Spec); err != nil {
			errs = append(errs, fmt.Errorf("source %s: %w", file.Aggregate, err))
		}
	}
	for _, v := range registered.Active() {
		if slices.Contains(files.Names(), v.Aggregate) {
			continue
		}
		if err := d.checkSource(v.Spec); err != nil {
			errs = append(errs, fmt.Errorf("source %s: %w\n  %s", v.Aggregate, err, pruneFirst))
		}
	}
	return errors.Join(errs...)
}

func (d Deployment) checkSource(spec *sources.Spec) error {
	if spec.Outbox != nil {
		if _, err := spec.Outbox.DSN(""); err != nil {
			return err
		}
	}
	webhook, err := config.ParseWebhook(spec.File, spec.Text)
	if err != nil {
		return err
	}
	if webhook == nil {
		return nil
	}
	_, err = webhook.Spec.Resolve(d.Lookup)
	return err
}

// CheckDestinations is like [Deployment.CheckSources], for destinations. It also returns an error for each file that
// fails [destinations.History.CheckFile].
func (d Deployment) CheckDestinations(ctx context.Context, files []*config.Spec) error {
	history, err := readHistory(ctx, d.Store)
	if err != nil {
		return err
	}
	latest := sagastore.Latest(history.Versions)
	withoutFile, err := InUseWithoutFile(ctx, d.Store, latest, files)
	if err != nil {
		return err
	}
	next := destinations.AfterApplying(latest, files)
	var errs []error
	for _, file := range files {
		errs = append(errs, history.CheckFile(file), d.checkDestination(file, destinations.HandlerNames(next, file.Name)))
	}
	for _, v := range withoutFile {
		errs = append(errs, d.checkWithoutFile(v, next))
	}
	return errors.Join(errs...)
}

// InUseWithoutFile returns those of the latest versions that have no file, but must still be served once the files are applied.
// Such a destination either stays active, or has calls left to make.
func InUseWithoutFile(
	ctx context.Context, store *sagastore.Store, latest map[string]*sagastore.Version, files []*config.Spec,
) ([]*sagastore.Version, error) {
	next := destinations.AfterApplying(latest, files)
	var inUse []*sagastore.Version
	for _, name := range slices.Sorted(maps.Keys(latest)) {
		if slices.ContainsFunc(files, func(file *config.Spec) bool { return file.Name == name }) {
			continue
		}
		if next[name].Removed {
			hasCalls, err := store.Views.HasCallsToMake(ctx, name)
			if err != nil {
				return nil, err
			}
			if !hasCalls {
				continue
			}
		}
		inUse = append(inUse, latest[name])
	}
	return inUse, nil
}

// checkWithoutFile checks a registered destination. next is the result of [destinations.AfterApplying].
func (d Deployment) checkWithoutFile(v *sagastore.Version, next map[string]*sagastore.Version) error {
	spec, err := endpoint.ParseVersion(v)
	if err != nil {
		return fmt.Errorf("destination %s is still in use, but this release of Ebb cannot read it: %w", v.Name, err)
	}
	if err := d.checkDestination(spec, destinations.HandlerNames(next, v.Name)); err != nil {
		return fmt.Errorf("%w\n  %s", err, adviceWithoutFile(spec, v.Removed, !next[v.Name].Removed))
	}
	return nil
}

// checkDestination takes the names under which a Go handler may serve the destination.
func (d Deployment) checkDestination(spec *config.Spec, handlerNames []string) error {
	isDeployed := func(name string) bool {
		return slices.Contains(d.Handlers, name) || slices.Contains(d.Handlers, AllHandlers)
	}
	if spec.Handler && !slices.ContainsFunc(handlerNames, isDeployed) {
		return fmt.Errorf("destination %s: no program serves its Go handler; "+
			"with Helm, list it in handlers.NAME.destinations or in externalHandlers", spec.Name)
	}
	if _, err := spec.Resolve(d.Lookup); err != nil {
		return err
	}
	if d.CanEncrypt {
		return nil
	}
	return config.CheckEncrypted([]*config.Spec{spec})
}
