package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/kafka/auth"
	"github.com/ebbline/ebb/ops/doctor"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/sagastore"
)

type doctorCmd struct {
	where
	connectAddress
	slotFlag
	CDCRole      string `help:"Database role that streams the outboxes, if different from the role in --dsn." name:"cdc-role" env:"EBB_CDC_USER" placeholder:"ROLE"`
	Destinations string `help:"Directory of destination files." default:"${destinations}" type:"path"`
}

func (doctorCmd) Help() string {
	return `Runs read-only checks on the database (publication, replication slot and outboxes), Kafka and its topics, the schema
registry, Kafka Connect and the connector configuration. Also verifies that the destination files are in use and
includes the problems reported by "ebb status".

Components without an address are skipped. A check that cannot run is an error. Each finding has an ID, a level (ok,
warn, error or skip) and a suggested fix. Exits 1 if any finding is an error.

Examples:

  ebb doctor
  ebb doctor --connect http://127.0.0.1:8083 --cdc-role cdc
  ebb doctor --json | jq -r 'select(.level == "error") | .fix'`
}

func (c *doctorCmd) Run(e *env) error {
	if err := c.known(); err != nil {
		return err
	}
	config, err := c.config(e)
	if err != nil {
		return &usageError{err}
	}
	d := doctor.New(config)
	defer d.Close(e.ctx)
	findings := doctor.Run(e.ctx, append(d.Groups(), doctor.Group{ID: "destinations", Where: "destination files in " + c.Destinations, Checks: []doctor.Check{
		{ID: "destinations.applied", Fine: "what is registered is what the files say", Run: func(ctx context.Context) ([]doctor.Finding, error) { return c.applied(ctx, e) }},
	}}, doctor.Group{ID: "status", Where: "running pipeline", Checks: []doctor.Check{
		{ID: "status", Fine: "ebb status reports no problem", Run: func(ctx context.Context) ([]doctor.Finding, error) { return c.status(ctx, e) }},
	}}))
	if err := e.ctx.Err(); err != nil {
		return err
	}
	if err := list(e, findings, printFindings); err != nil {
		return err
	}
	if n := count(findings, doctor.Error); n > 0 {
		return fmt.Errorf("%d of %d checks found an error", n, len(findings))
	}
	return nil
}

// known sets missing addresses from the run file. Checks without an address are skipped.
func (c *doctorCmd) known() error {
	r, err := c.find()
	if err != nil {
		return err
	}
	if c.DSN == "" {
		c.DSN, c.found = r.DSN, r
	}
	if len(c.Brokers) == 0 {
		c.Brokers, c.embedded.kafka = r.Brokers, true
	}
	if len(c.Registry) == 0 {
		c.Registry, c.embedded.registry = r.Registry, true
	}
	if c.DSN == "" && len(c.Brokers) == 0 && len(c.Registry) == 0 && c.Connect == "" {
		return c.missing("--dsn", "EBB_DSN")
	}
	return nil
}

func (c *doctorCmd) config(e *env) (doctor.Config, error) {
	cfg := doctor.Config{
		DSN: c.DSN, Slot: c.slot(c.where), Tables: cdc.DefaultTables(), CDCRole: c.CDCRole, Brokers: c.Brokers, Topics: map[string]time.Duration{},
		Connect: c.Connect, Connector: c.Name,
	}
	at, err := c.kafka()
	if err != nil {
		return cfg, err
	}
	cfg.KafkaOptions = at.Options
	if c.DSN != "" && len(c.Brokers) > 0 {
		cfg.Identity = verifyIdentity(c.where, at)
	}
	if !c.embedded.registry {
		if cfg.Registry, err = auth.Registry(c.Registry, os.LookupEnv); err != nil {
			return cfg, err
		}
	}
	cfg.Registry.URLs, cfg.Registry.Timeout, cfg.Registry.Logger = c.Registry, 5*time.Second, e.log
	for _, t := range topicSpecs(1, 0) {
		ms, err := strconv.ParseInt(t.Configs["retention.ms"], 10, 64)
		if err != nil { // the value is a constant
			panic("ebb: retention of " + t.Name + ": " + err.Error())
		}
		cfg.Topics[t.Name] = time.Duration(ms) * time.Millisecond
	}
	return cfg, nil
}

// applied reports destination files that are not in effect because they are invalid, unregistered,
// or modified since registration.
func (c *doctorCmd) applied(ctx context.Context, e *env) ([]doctor.Finding, error) {
	files, err := config.ReadDir(c.Destinations)
	if errors.Is(err, os.ErrNotExist) || c.DSN == "" {
		return nil, doctor.Skipped("both the directory (--destinations) and a database are needed")
	}
	if err != nil {
		return nil, err
	}
	r, err := e.read(c.where)
	if err != nil {
		return nil, err
	}
	defer r.close()
	versions, err := r.store.Versions(ctx)
	if err != nil {
		return nil, err
	}
	latest := sagastore.Latest(versions)
	var out []doctor.Finding
	report := func(level doctor.Level, fix, what string, args ...any) {
		out = append(out, doctor.Finding{Level: level, What: fmt.Sprintf(what, args...), Fix: fix + " " + c.Destinations})
	}
	for _, f := range files {
		s, broken := config.Parse(f.Path, f.Data)
		name := strings.TrimSuffix(filepath.Base(f.Path), ".yaml") // conventional name, in case parsing fails
		if broken == nil {
			name = s.Name
		}
		v := latest[name]
		delete(latest, name)
		switch {
		case broken != nil && v == nil:
			report(doctor.Error, "ebb config check", "%s has an error, and no order goes there", f.Path)
		case broken != nil:
			report(doctor.Error, "ebb config check", "%s has an error: version %d is still in use", f.Path, v.Version)
		case v == nil || v.Removed:
			report(doctor.Error, "ebb config apply", "%s is not registered: no order goes there", name)
		case v.Hash != s.Hash:
			report(doctor.Error, "ebb config apply", "%s was changed and is not in use yet, version %d is", f.Path, v.Version)
		}
	}
	for name, v := range latest {
		if !v.Removed {
			report(doctor.Warn, "add its file, or end it with ebb config apply --prune", "%s is registered and has no file here: orders go on to it", name)
		}
	}
	return out, nil
}

// status returns the problems of `ebb status` as findings. Waiting orders and services that have
// not been started are warnings, because the doctor also runs before the first deployment.
func (c *doctorCmd) status(ctx context.Context, e *env) (findings []doctor.Finding, err error) {
	if c.DSN == "" {
		return nil, doctor.Skipped("a database is required")
	}
	bounded := *e
	bounded.ctx = ctx
	r, cfg, err := (&statusFlags{c.where, c.slotFlag}).open(&bounded)
	if err != nil {
		return nil, err
	}
	defer r.close()
	s, err := inspect.ReadStatus(ctx, cfg)
	for _, p := range s.Problems {
		findings = append(findings, doctor.Finding{ID: "status." + string(p.Kind), Level: c.levelOf(p.Kind), What: p.What, Fix: p.Next})
	}
	return findings, err
}

// levelOf returns the level of a status problem. Without brokers, Kafka is not expected to be
// checked.
func (c *doctorCmd) levelOf(kind inspect.Kind) doctor.Level {
	if kind == inspect.Service || kind == inspect.Stalled || kind == inspect.Recovery || kind == inspect.Unchecked && len(c.Brokers) > 0 {
		return doctor.Error
	}
	return doctor.Warn
}

func count(findings []doctor.Finding, level doctor.Level) (n int) {
	for _, f := range findings {
		if f.Level == level {
			n++
		}
	}
	return n
}

func printFindings(w io.Writer, findings []doctor.Finding) {
	where := ""
	for _, f := range findings {
		if f.Where != where {
			where = f.Where
			fmt.Fprintf(w, "%s\n", plain(where))
		}
		fmt.Fprintf(w, "  %-5s  %-30s %s\n", f.Level, f.ID, plain(f.What))
		if f.Fix != "" {
			fmt.Fprintf(w, "  %-5s  %-30s → %s\n", "", "", plain(f.Fix))
		}
	}
	fmt.Fprintf(w, "%d ok, %d warnings, %d errors, %d skipped\n",
		count(findings, doctor.OK), count(findings, doctor.Warn), count(findings, doctor.Error), count(findings, doctor.Skip))
}
