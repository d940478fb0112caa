package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/ebbline/ebb/cmd/internal/infra"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/process/runfile"
)

// infraFlags configures the embedded servers.
type infraFlags struct {
	Data     string `help:"Directory for all persistent data." default:".ebb" env:"EBB_DATA" type:"path"`
	Postgres string `help:"Use an existing PostgreSQL server instead of starting one. Requires version 14 or later and wal_level=logical." placeholder:"DSN" env:"EBB_POSTGRES" holds:"dsn"`
	Sync     bool   `help:"Call fsync on every commit so that data survives a power failure."`
	Fresh    bool   `help:"Delete Ebb's data from the data directory before starting."`
	Slot     string `help:"Replication slot name. Defaults to ${slot}." placeholder:"NAME"`
	namespaceFlag
}

func (f infraFlags) infraConfig(e *env) infra.Config {
	return infra.Config{
		Dir: f.Data, Postgres: f.Postgres, Namespace: f.Namespace, Slot: f.Slot, Sync: f.Sync, Fresh: f.Fresh, Logger: e.log,
		OnFetch: e.announceDownload,
	}
}

// announceDownload says that a version of PostgreSQL is being downloaded.
func (e *env) announceDownload(version string) {
	fmt.Fprintf(e.stderr, "PostgreSQL is not installed; downloading %s (first run only)\n", version)
}

// startInfra starts and migrates the embedded servers, and the sample's database if it is needed.
func (c *upCmd) startInfra(e *env) (*infra.Servers, error) {
	cfg := c.infraConfig(e)
	cfg.DevSQL = filepath.Join(c.Sources, "dev.sql")
	cfg.EventFormat = c.EventFormat
	servers, err := infra.Start(e.ctx, cfg, c.Partitions)
	if err != nil {
		return nil, c.explainFormat(err)
	}
	if err := c.setUpSample(e, servers); err != nil {
		return nil, errors.Join(err, servers.Stop(e.ctx))
	}
	return servers, nil
}

// reopenInfra runs the embedded servers until stop is called, if w has the addresses of an `ebb up`
// that has exited. It updates those addresses, in w and in the variables that `ebb up` supplied.
func (e *env) reopenInfra(w *connFlags, slot string) (stop func(), err error) {
	was := w.runFile
	if !w.embedded.kafka || !was.Exited() {
		return func() {}, nil
	}
	flags := infraFlags{Data: filepath.Dir(was.Path), Slot: slot, Sync: true, namespaceFlag: w.namespaceFlag}
	if !was.RunsPostgres() {
		flags.Postgres = was.DSN
	}
	now, stop, err := infra.Reopen(e.ctx, flags.infraConfig(e))
	if err != nil {
		return nil, err
	}
	w.Brokers = now.Brokers
	w.Registry = now.Registry
	if !was.RunsPostgres() {
		return stop, nil
	}
	moved := strings.NewReplacer(serverOf(was.DSN), serverOf(now.DSN))
	w.DSN = moved.Replace(w.DSN)
	for name := range was.Variables {
		if err := os.Setenv(name, moved.Replace(os.Getenv(name))); err != nil {
			stop()
			return nil, err
		}
	}
	return stop, nil
}

// serverOf returns the part of an embedded server's connection string that precedes the database.
func serverOf(dsn string) string {
	address, _, _ := strings.Cut(dsn, "?")
	return strings.TrimSuffix(address, infra.Database)
}

// runInfra runs only the embedded servers. It applies the source files once.
func (c *upCmd) runInfra(e *env) error {
	servers, err := c.startInfra(e)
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
	conn.upRunsPostgres = servers.RunFile.RunsPostgres()
	conn.embedded.kafka = true
	conn.embedded.registry = true
	return conn
}
