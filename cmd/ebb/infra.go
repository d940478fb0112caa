package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/ebbline/ebb/embedded/kafkaserver"
	"github.com/ebbline/ebb/embedded/pgserver"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/internal/runfile"
	"github.com/ebbline/ebb/ops/recovery"
	"github.com/ebbline/ebb/ops/republish"
	"github.com/ebbline/ebb/schemas"
)

// database is the name of the embedded database.
const database = "ebb"

// infraFlags configures the embedded servers.
type infraFlags struct {
	Data     string `help:"Directory for all persistent data." default:".ebb" env:"EBB_DATA" type:"path"`
	Postgres string `help:"Use an existing PostgreSQL server instead of starting one. Requires version 14 or later and wal_level=logical." placeholder:"DSN" env:"EBB_POSTGRES"`
	Sync     bool   `help:"Call fsync on every commit so that data survives a power failure."`
	Fresh    bool   `help:"Delete Ebb's data from the data directory before starting."`
	Slot     string `help:"Replication slot name. Must be unique for each Ebb installation on a PostgreSQL server." default:"ebb_outbox"`
}

// infra holds the running embedded servers.
type infra struct {
	server   *pgserver.Server
	broker   *kafkaserver.Broker
	registry *kafkaserver.Registry
	run      runfile.File
}

// startInfra starts and migrates the database, broker and registry. The data directory must be
// locked. On failure, it stops any servers that it started.
func startInfra(e *env, f infraFlags, partitions int32) (*infra, error) {
	in := new(infra)
	err := in.start(e, f)
	if err == nil {
		err = in.setUp(e, f, partitions)
	}
	if err != nil {
		err = errors.Join(err, in.stop(e.ctx))
	}
	return in, err
}

// start starts the servers.
func (in *infra) start(e *env, f infraFlags) (err error) {
	if f.Fresh {
		if err := empty(f.Data); err != nil {
			return fmt.Errorf("--fresh: %w", err)
		}
	}
	if in.run.DSN, err = in.startPostgres(e, f); err != nil {
		return err
	}
	if in.broker, err = kafkaserver.StartBroker(kafkaserver.BrokerConfig{
		DataDir: filepath.Join(f.Data, "kafka"), Sync: f.Sync, Logger: e.log,
		Resent: func(topic string) bool { return strings.HasPrefix(topic, schemas.TopicPrefix) }, // the relay resends these
	}); err != nil {
		return err
	}
	in.registry, err = kafkaserver.StartRegistry(kafkaserver.RegistryConfig{
		Path: filepath.Join(f.Data, "registry.jsonl"), Logger: e.log,
	})
	if err != nil {
		return err
	}
	in.run.PID, in.run.Brokers, in.run.Registry, in.run.Slot = os.Getpid(), []string{in.broker.Addr()}, []string{in.registry.URL()}, f.Slot
	return nil
}

// setUp creates the tables, slot, topics and schemas if they do not exist.
func (in *infra) setUp(e *env, f infraFlags, partitions int32) error {
	ctx := e.ctx
	if _, err := migrate(ctx, in.run.DSN, f.Slot); errors.Is(err, errOldData) && in.server != nil {
		return fmt.Errorf("%w: start afresh with `%s --fresh`", errOldData, strings.Join(os.Args, " "))
	} else if err != nil {
		return err
	}
	if _, err := republish.EnsureTopics(ctx, in.run.DSN, in.run.Brokers, topicSpecs(partitions, 1)); err != nil {
		return err
	}
	if err := recovery.Rewind(ctx, in.run.DSN, in.run.Brokers, f.Sync, e.log); err != nil {
		return err
	}
	client, err := schemas.NewClient(schemas.ClientConfig{URLs: in.run.Registry, Logger: e.log})
	if err != nil {
		return err
	}
	defer client.Close()
	_, err = client.Register(ctx)
	return err
}

func (in *infra) startPostgres(e *env, f infraFlags) (string, error) {
	if f.Postgres != "" {
		return f.Postgres, nil
	}
	ctx := e.ctx
	server, err := pgserver.Start(ctx, pgserver.Config{
		DataDir: filepath.Join(f.Data, "postgres"), Sync: f.Sync, Fresh: f.Fresh, Logger: e.log,
		OnFetch: func(version string) {
			fmt.Fprintf(e.stderr, "PostgreSQL is not installed: downloading %s once\n", version)
		},
	})
	if err != nil {
		return "", err
	}
	in.server, in.run.Postgres = server, server.DataDir()
	conn, err := pgsession.Connect(ctx, server.DSN("postgres"), "ebb-infra")
	if err != nil {
		return "", fmt.Errorf("the embedded database: %w", err)
	}
	defer conn.Close(context.WithoutCancel(ctx))
	var exists bool
	if err := conn.QueryRow(ctx, "SELECT EXISTS (SELECT FROM pg_database WHERE datname = $1)", database).Scan(&exists); err != nil {
		return "", err
	}
	if !exists {
		if _, err := conn.Exec(ctx, "CREATE DATABASE "+database); err != nil {
			return "", fmt.Errorf("create the embedded database: %w", err)
		}
	}
	return server.DSN(database), nil
}

// watch stops g if the embedded PostgreSQL server exits.
func (in *infra) watch(g *lifecycle.Group) {
	if in.server == nil {
		return
	}
	g.Add("postgres", func(ctx context.Context) error {
		select {
		case <-ctx.Done():
			return nil
		case <-in.server.Done():
			return fmt.Errorf("the embedded server ended: %w", in.server.Err())
		}
	})
}

// stop stops the servers in reverse start order.
func (in *infra) stop(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*grace)
	defer cancel()
	var errs []error
	if in.registry != nil {
		errs = append(errs, in.registry.Close())
	}
	if in.broker != nil {
		errs = append(errs, in.broker.Close())
	}
	if in.server != nil {
		errs = append(errs, in.server.Stop(ctx))
	}
	return errors.Join(errs...)
}

// runInfra runs only the embedded servers.
func (c *upCmd) runInfra(e *env) error {
	in, err := startInfra(e, c.infraFlags, c.Partitions)
	if err != nil {
		return err
	}
	defer func() { _ = in.stop(e.ctx) }()
	if err := in.run.Write(c.Data); err != nil {
		return err
	}
	fmt.Fprintf(e.stdout, "ready; addresses in %s\n", runfile.Path(c.Data))
	var g lifecycle.Group
	in.watch(&g)
	g.Add("signal", func(ctx context.Context) error { <-ctx.Done(); return nil })
	return g.Run(e.ctx)
}
