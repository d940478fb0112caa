package main

import (
	"context"
	"errors"
	"log/slog"
	"strings"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/destinations"
	"github.com/ebbline/ebb/consumers/endpoint"
	"github.com/ebbline/ebb/consumers/worker"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/ops/health"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/saga/sagastore"
)

type consumerCmd struct {
	where
	served
	publishing
	Destination  string `help:"Only this destination, to scale it by itself." env:"EBB_DESTINATION" placeholder:"NAME"`
	Destinations string `help:"Folder of destination files. What changes there is taken in while this runs." default:"${destinations}" type:"path" env:"EBB_DESTINATIONS"`
	Batch        int    `help:"Most claims or results of one transaction." default:"256"`

	recordFlags
}

func (consumerCmd) Help() string {
	return `Every destination has a consumer group of its own. To add one, save its file in the folder: it begins with the next order. A file with an error is
logged, and the last good version stays in use. To end one, remove its file: what was begun is finished, or undone.

Examples:

  ebb consumer
  ebb consumer --destination billing`
}

func (c *consumerCmd) Run(e *env) error {
	if err := c.fill(true, true); err != nil {
		return err
	}
	return e.role(health.Consumer(c.Destination), c.on(c.where), c.served, 16, func(g *lifecycle.Group, ops *lifecycle.Ops, s *session) error {
		p := newProcess(g, s, worker.ProcessConfig{
			Worker: processName(), Batch: c.Batch, Grace: c.Grace, Metrics: worker.NewMetrics(ops.Registry), Logger: e.log,
		})
		return addConsumers(g, ops, s, c.Destinations, consumerSettings{
			process: p, worker: processName(), only: c.Destination, lookup: config.OSLookup(), envelope: c.envelope(),
		}, e.log)
	})
}

// consumerSettings holds the settings of consumers that are not in the destinations' files.
type consumerSettings struct {
	process  *worker.Process
	worker   string // name of this process
	only     string // name of the one destination, empty for all
	lookup   config.Lookup
	envelope inbox.Envelope
}

// addConsumers adds the consumers of all registered destinations, and registers changed files in the folder.
func addConsumers(g *lifecycle.Group, ops *lifecycle.Ops, s *session, dir string, set consumerSettings, log *slog.Logger) error {
	folder := destinations.NewFolder(destinations.FolderConfig{
		Dir: dir, Only: set.only, Store: s.store, Sealable: !s.ring.IsZero(), Worker: set.worker, Logger: log,
	})
	ops.Check("destination files", func(context.Context) error { return folder.Err() })
	g.Add("destination files", s.ready(folder.Run))

	consumers := destinations.New(destinations.Config{Versions: s.store, Only: set.only, Logger: log,
		Run: func(ctx context.Context, d destinations.Destination) error {
			if err := sealable(ctx, s); err != nil {
				return err
			}
			ep, err := endpoint.New(endpoint.Config{Live: d.File, Store: s.store, Lookup: set.lookup, Logger: log})
			if err != nil {
				return err
			}
			defer ep.Close()
			printUnresolved(log, d.File, set.lookup)
			c, err := worker.NewConsumer(worker.ConsumerConfig{
				Process: set.process, Destination: ep.Calls(), Decoder: s.codec, Envelope: set.envelope,
				Brokers: s.kafka.brokers, KafkaOptions: s.kafka.options,
			})
			if err != nil {
				return err
			}
			ops.Check("records for "+d.File.Name, func(context.Context) error { return c.ReadingError() })
			return c.Run(ctx)
		},
	})
	ops.Check("destinations", func(context.Context) error { return consumers.Err() })
	ops.Check("destination settings", callable(s.store, set.lookup, set.only))
	g.Add("consumers", s.ready(consumers.Run))
	return nil
}

// sealable returns an error if a destination redacts fields and this process has no key: each consumer stores events for all destinations.
func sealable(ctx context.Context, s *session) error {
	if !s.ring.IsZero() {
		return nil
	}
	versions, err := s.store.Versions(ctx)
	if err != nil {
		return err
	}
	return config.CheckSealed(destinations.InForce(versions))
}

// callable returns a check that fails while a destination cannot be called, because a reference in its file cannot be resolved. Orders wait
// for it meanwhile.
func callable(store *sagastore.Store, from config.Lookup, only string) func(ctx context.Context) error {
	return func(ctx context.Context) error {
		versions, err := store.Versions(ctx)
		for _, file := range destinations.InForce(versions) {
			if _, missing := file.Resolve(from); missing != nil && destinations.Serves(sagastore.Newest(versions), only, file.Name) {
				err = errors.Join(err, missing)
			}
		}
		return err
	}
}

// printUnresolved logs at the start, before any order waits, that a destination cannot be called because a reference in
// its file cannot be resolved. References are resolved again for each call.
func printUnresolved(log *slog.Logger, file *config.Spec, from config.Lookup) {
	var missing *config.ResolveError
	if _, err := file.Resolve(from); !errors.As(err, &missing) {
		return
	}
	next := "write the file: it is read at each call"
	if strings.HasPrefix(missing.Reference, "${env:") {
		next = "start this process again once it is set, or refer to a file as ${file:secrets/NAME}, which is read at each call"
	}
	log.Warn("the destination "+missing.Destination+" cannot be called, and its orders wait: "+missing.Reference+" "+missing.Reason,
		"file", file.File, "key", missing.Field, "next", next)
}
