package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/ebbline/ebb/cmd/internal/infra"
	"github.com/ebbline/ebb/cmd/internal/setup"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/runfile"
	"github.com/ebbline/ebb/ops/apply"
)

// infraFlags configures the embedded servers.
type infraFlags struct {
	Data     string `help:"Directory for all persistent data." default:".ebb" env:"EBB_DATA" type:"path"`
	Postgres string `help:"Use an existing PostgreSQL server instead of starting one. Requires version 14 or later and wal_level=logical." placeholder:"DSN" env:"EBB_POSTGRES"`
	Sync     bool   `help:"Call fsync on every commit so that data survives a power failure."`
	Fresh    bool   `help:"Delete Ebb's data from the data directory before starting."`
	Slot     string `help:"Replication slot name. Defaults to ${slot}." placeholder:"NAME"`
	namespaceFlag
}

func (f infraFlags) infraConfig(e *env) infra.Config {
	return infra.Config{
		Dir: f.Data, Postgres: f.Postgres, Namespace: f.Namespace, Slot: f.Slot, Sync: f.Sync, Fresh: f.Fresh, Logger: e.log,
		OnFetch: func(version string) {
			fmt.Fprintf(e.stderr, "PostgreSQL is not installed; downloading %s (first run only)\n", version)
		},
	}
}

// startInfra starts and migrates the embedded servers.
func (c *upCmd) startInfra(e *env, files setup.Files) (*infra.Servers, error) {
	cfg := c.infraConfig(e)
	cfg.Sources, cfg.DevSQL = files, filepath.Join(c.Sources, "dev.sql")
	return infra.Start(e.ctx, cfg, c.Partitions)
}

// runInfra runs only the embedded servers. It applies the source files once.
func (c *upCmd) runInfra(e *env, files setup.Files) error {
	servers, err := c.startInfra(e, files)
	if err != nil {
		return err
	}
	defer func() { _ = servers.Stop(e.ctx) }()
	if err := c.applySources(e, servers); err != nil {
		e.log.Error("source files not applied", "problem", err)
	}
	if err := servers.RunFile.Write(c.Data); err != nil {
		return err
	}
	fmt.Fprintf(e.stdout, "ready; addresses written to %s\n", runfile.Path(c.Data))
	var g lifecycle.Group
	servers.Watch(&g)
	g.Add("signal", func(ctx context.Context) error { <-ctx.Done(); return nil })
	return g.Run(e.ctx)
}

func (c *upCmd) applySources(e *env, servers *infra.Servers) error {
	sourceDir, _ := c.dirs(servers)
	if len(sourceDir.Files()) == 0 {
		return nil
	}
	topics := topicFlags{Partitions: c.Partitions}
	installation, closeAll, err := e.openInstallation(embeddedConn(servers), slotFlag{c.Slot}, topics, connectorFlags{})
	if err != nil {
		return err
	}
	defer closeAll()
	results, err := apply.Run(e.ctx, apply.Config{Config: installation, Sources: sourceDir})
	return errors.Join(err, apply.Failures(results))
}

// embeddedConn returns the connection flags for the embedded servers.
func embeddedConn(servers *infra.Servers) connFlags {
	conn := connFlags{dbFlags: dbFlags{DSN: servers.RunFile.DSN}, Brokers: servers.RunFile.Brokers, Registry: servers.RunFile.Registry}
	conn.Namespace = servers.RunFile.Namespace
	conn.embedded.kafka, conn.embedded.registry = true, true
	return conn
}
