package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// reportDelay is how long a heartbeat may still describe the previous files. A consumer looks for new versions every
// second, and caches its readiness for another. The rest is a margin.
const reportDelay = 4 * time.Second

// AwaitServed waits until each active destination has a consumer or Go handler that is ready with the latest files. After
// the timeout, it returns an error for each destination that has none.
func AwaitServed(ctx context.Context, cfg Config, timeout time.Duration) error {
	deadline := time.Now().Add(timeout)
	for {
		err := checkServed(ctx, cfg)
		if err == nil || time.Now().After(deadline) {
			return err
		}
		if !sleep.For(ctx, time.Second) {
			return ctx.Err()
		}
	}
}

func checkServed(ctx context.Context, cfg Config) error {
	versions, err := cfg.Store.Definitions.Versions(ctx)
	if err != nil {
		return err
	}
	instances, err := heartbeat.Instances(ctx, cfg.Pool)
	if err != nil {
		return err
	}
	instances = slices.DeleteFunc(instances, func(in heartbeat.Instance) bool {
		isTooRecent := func(v *sagastore.Version) bool { return in.SeenAt.Before(v.AppliedAt.Add(reportDelay)) }
		return !in.Alive() || slices.ContainsFunc(versions, isTooRecent)
	})
	latest := sagastore.Latest(versions)
	var errs []error
	for _, spec := range destinations.ActiveSpecs(versions) {
		errs = append(errs, checkReadyInstance(spec.Name, latest, instances))
	}
	return errors.Join(errs...)
}

// checkReadyInstance returns an error unless a ready instance serves the destination.
func checkReadyInstance(name string, latest map[string]*sagastore.Version, instances []heartbeat.Instance) error {
	reason := "no running consumer or Go handler has loaded it"
	if destinations.IsHandler(latest[name]) {
		reason += "; orders wait for it, so correct the handler's image or settings and deploy again, instead of rolling back"
	}
	for _, in := range instances {
		if !destinations.IsServedBy(latest, name, in) {
			continue
		}
		if len(in.Failures) == 0 {
			return nil
		}
		reason = heartbeat.Program(in.Service) + " is not ready: " + strings.Join(in.Failures, "; ")
	}
	return fmt.Errorf("destination %s is registered, but %s", name, reason)
}
