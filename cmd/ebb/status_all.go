package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/services"
	"github.com/ebbline/ebb/cmd/internal/setup"
	"github.com/ebbline/ebb/kafka/auth"
	"github.com/ebbline/ebb/ops/doctor"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/sources"
)

// runAll runs every check and lists the passing ones too.
func (c *statusCmd) runAll(e *env) error {
	if err := c.fillFromRunFile(); err != nil {
		return err
	}
	if c.DSN == "" && len(c.Brokers) == 0 && len(c.Registry) == 0 && c.Connect == "" { // otherwise some checks can run
		return c.missingAddrError("--dsn", "EBB_DSN")
	}
	config, err := c.config(e)
	if cmderr.Is[*dbidentity.RejectedError](err) { // the checks would report on another installation
		return err
	}
	if err != nil {
		return cmderr.Usage(err)
	}
	findings := doctor.Diagnose(e.ctx, config)
	if err := e.ctx.Err(); err != nil {
		return err
	}
	return errors.Join(printList(e, findings, printFindings), doctor.Err(findings))
}

func (c *statusCmd) config(e *env) (doctor.Config, error) {
	var set sources.Set
	if c.DSN != "" {
		var err error // the database checks report any other
		set, err = e.loadSources(c.connFlags)
		if cmderr.Is[*dbidentity.RejectedError](err) {
			return doctor.Config{}, err
		}
	}
	env, err := e.dialer(c.withSlot(c.connFlags)).Env()
	if err != nil {
		return doctor.Config{}, err
	}
	cfg := doctor.Config{
		Env: env, CDCRole: c.CDCRole, Sources: set, Topics: setup.Retentions(c.Namespace, set),
		Connect: c.Connect, Connector: c.mainConnector(c.Namespace), DestinationDir: c.Destinations,
		OpenStore: func(ctx context.Context) (inspect.StatusConfig, func(), error) {
			r, cfg, err := e.openStatus(ctx, c.withSlot(c.connFlags))
			if err != nil {
				return cfg, nil, err
			}
			return cfg, r.Close, nil
		},
	}
	if c.DSN != "" && len(c.Brokers) > 0 {
		cfg.Identity = services.IdentityCheck(env)
	}
	if !c.embedded.registry {
		cfg.Registry, err = auth.Registry(c.Registry, os.LookupEnv)
		if err != nil {
			return cfg, err
		}
	}
	cfg.Registry.URLs = c.Registry
	cfg.Registry.Timeout = 5 * time.Second
	cfg.Registry.Logger = e.log
	cfg.Registry.Namespace = c.Namespace
	return cfg, nil
}

func printFindings(w io.Writer, findings []doctor.Finding) {
	section := ""
	for _, f := range findings {
		if f.Where != section {
			section = f.Where
			fmt.Fprintf(w, "%s\n", escape(section))
		}
		printWrapped(w, fmt.Sprintf("  %-5s  %-22s ", f.Level, f.ID), f.What)
		if f.Fix != "" {
			fmt.Fprintf(w, "         → %s\n", escape(f.Fix)) // a wrapped command could not be pasted
		}
	}
	fmt.Fprintf(w, "%d ok, %d warnings, %d errors, %d skipped\n",
		doctor.Count(findings, doctor.OK), doctor.Count(findings, doctor.Warn),
		doctor.Count(findings, doctor.Error), doctor.Count(findings, doctor.Skip))
}

// printWrapped prints text after prefix, and continues it below itself so that it fits tableWidth.
func printWrapped(w io.Writer, prefix, text string) {
	for _, line := range wrapText(escape(text), tableWidth-length(prefix)) {
		fmt.Fprintln(w, prefix+line)
		prefix = strings.Repeat(" ", length(prefix))
	}
}
