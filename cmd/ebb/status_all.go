package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/services"
	"github.com/ebbline/ebb/cmd/internal/setup"
	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/kafka/auth"
	"github.com/ebbline/ebb/ops/doctor"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/sources"
)

// runAll runs every check and lists the passing ones too.
func (c *statusCmd) runAll(e *env) error {
	if err := c.resolveKnownAddrs(); err != nil {
		return err
	}
	config, err := c.config(e)
	if cmderr.Is[*dbidentity.RejectedError](err) { // the checks would report on another installation
		return err
	} else if err != nil {
		return cmderr.Usage(err)
	}
	d := doctor.New(config)
	defer d.Close(e.ctx)
	findings := doctor.Run(e.ctx,
		append(d.Groups(), doctor.Group{ID: "destinations", Where: "destination files in " + c.Destinations, Checks: []doctor.Check{
			{
				ID: "destinations.applied", OKMessage: "registered destinations match their files",
				Run: func(ctx context.Context) ([]doctor.Finding, error) { return c.checkDestinations(ctx, e) },
			},
		}}, doctor.Group{ID: "status", Where: "running pipeline", Checks: []doctor.Check{
			{ID: "status", OKMessage: "ebb status reports no problems", Run: func(ctx context.Context) ([]doctor.Finding, error) {
				return c.status(ctx, e)
			}},
		}}))
	if err := e.ctx.Err(); err != nil {
		return err
	}
	if err := printList(e, findings, printFindings); err != nil {
		return err
	}
	if n := countLevel(findings, doctor.Error); n > 0 {
		return fmt.Errorf("%d of %d checks failed", n, len(findings))
	}
	return nil
}

// resolveKnownAddrs sets missing addresses from the run file. Checks without an address are
// skipped.
func (c *statusCmd) resolveKnownAddrs() error {
	r, err := c.findRunFile()
	if err != nil {
		return err
	}
	if c.DSN == "" {
		c.DSN, c.Namespace, c.runFile = r.DSN, cmp.Or(c.Namespace, r.Namespace), r
	}
	if len(c.Brokers) == 0 {
		c.Brokers, c.embedded.kafka = r.Brokers, true
	}
	if len(c.Registry) == 0 {
		c.Registry, c.embedded.registry = r.Registry, true
	}
	if c.DSN == "" && len(c.Brokers) == 0 && len(c.Registry) == 0 && c.Connect == "" {
		return c.missingAddrError("--dsn", "EBB_DSN")
	}
	return nil
}

func (c *statusCmd) config(e *env) (doctor.Config, error) {
	var set sources.Set
	if c.DSN != "" {
		var err error // the database checks report any other
		if set, err = e.loadSources(c.connFlags); cmderr.Is[*dbidentity.RejectedError](err) {
			return doctor.Config{}, err
		}
	}
	env, err := e.dialer(c.withSlot(c.connFlags)).Env()
	if err != nil {
		return doctor.Config{}, err
	}
	cfg := doctor.Config{
		Env: env, Tables: []string{cdc.OwnOutbox}, CDCRole: c.CDCRole, Sources: set, Topics: setup.Retentions(c.Namespace, set),
		Connect: c.Connect, Connector: c.mainConnector(c.Namespace),
	}
	if c.DSN != "" && len(c.Brokers) > 0 {
		cfg.Identity = services.IdentityCheck(env)
	}
	if !c.embedded.registry {
		if cfg.Registry, err = auth.Registry(c.Registry, os.LookupEnv); err != nil {
			return cfg, err
		}
	}
	cfg.Registry.URLs, cfg.Registry.Timeout, cfg.Registry.Logger = c.Registry, 5*time.Second, e.log
	cfg.Registry.Namespace = c.Namespace
	return cfg, nil
}

// checkDestinations compares the destination files with the registered versions.
func (c *statusCmd) checkDestinations(ctx context.Context, e *env) ([]doctor.Finding, error) {
	files, err := config.ReadDir(c.Destinations)
	if errors.Is(err, os.ErrNotExist) || c.DSN == "" {
		return nil, doctor.Skipped("a destination directory (--destinations) and a database are required")
	}
	if err != nil {
		return nil, err
	}
	r, err := e.openReader(c.dbFlags)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	versions, err := r.Store.Versions(ctx)
	if err != nil {
		return nil, err
	}
	return doctor.CompareDestinations(c.Destinations, files, versions), nil
}

// status returns the problems of `ebb status` as findings.
func (c *statusCmd) status(ctx context.Context, e *env) ([]doctor.Finding, error) {
	if c.DSN == "" {
		return nil, doctor.Skipped("a database is required")
	}
	bounded := *e
	bounded.ctx = ctx
	r, cfg, err := (&statusFlags{c.connFlags, c.slotFlag}).open(&bounded)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	s, err := inspect.ReadStatus(ctx, cfg)
	return doctor.StatusFindings(s, len(c.Brokers) > 0), err
}

func countLevel(findings []doctor.Finding, level doctor.Level) (n int) {
	for _, f := range findings {
		if f.Level == level {
			n++
		}
	}
	return n
}

func printFindings(w io.Writer, findings []doctor.Finding) {
	section := ""
	for _, f := range findings {
		if f.Where != section {
			section = f.Where
			fmt.Fprintf(w, "%s\n", escape(section))
		}
		fmt.Fprintf(w, "  %-5s  %-30s %s\n", f.Level, f.ID, escape(f.What))
		if f.Fix != "" {
			fmt.Fprintf(w, "  %-5s  %-30s → %s\n", "", "", escape(f.Fix))
		}
	}
	fmt.Fprintf(w, "%d ok, %d warnings, %d errors, %d skipped\n",
		countLevel(findings, doctor.OK), countLevel(findings, doctor.Warn), countLevel(findings, doctor.Error), countLevel(findings, doctor.Skip))
}
