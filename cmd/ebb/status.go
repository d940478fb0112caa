package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/dial"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/services"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// inspectConfig returns the configuration for a command's queries. Whoever runs a command has access
// to the database, and so counts as an admin.
func inspectConfig(env process.Env, store *sagastore.Store) inspect.StatusConfig {
	return inspect.StatusConfig{Env: env, Store: store, Admin: true}
}

// openStatus opens the saga store and returns the configuration for reading the pipeline's status.
func (e *env) openStatus(ctx context.Context, w connFlags) (*dial.Reader, inspect.StatusConfig, error) {
	if err := w.resolveAddrs(false); err != nil {
		return nil, inspect.StatusConfig{}, err
	}
	r, err := e.dialer(w).Reader(ctx)
	if err != nil {
		return nil, inspect.StatusConfig{}, err
	}
	cfg := inspectConfig(r.Env, r.Store)
	if len(w.Brokers) > 0 {
		r.KafkaClient, err = r.Kafka.NewMetadataClient()
		if err != nil {
			r.Close()
			return nil, cfg, err
		}
		cfg.KafkaClient = r.KafkaClient
	}
	return r, cfg, nil
}

// cdcRoleFlag names the role whose privileges are checked.
type cdcRoleFlag struct {
	CDCRole string `help:"Check the privileges of this role, which streams the outboxes in Ebb's database." name:"cdc-role" env:"EBB_CDC_USER" placeholder:"ROLE"`
}

type statusCmd struct {
	connFlags
	slotFlag
	connectFlags
	cdcRoleFlag
	consoleURLFlag
	All   bool `help:"Also list every check, including those that pass."`
	Prune bool `help:"Stop reporting dead services that will not be restarted."`
	Watch bool `help:"Refresh every 2 seconds until interrupted, then exit 0. With --json, print one line per refresh." short:"w"`
}

func (statusCmd) Help() string {
	return `Checks the database, the streams, Kafka, the schema registry, Kafka Connect, the services, the files and the sagas.
It prints a summary, each problem once with the action that solves it, and then the destinations and the pipeline. The
console and the monitor's metrics show the same findings. Blocked orders are grouped by cause, with their value.

A check that cannot run is a problem. For a check that needs an address or a credential that this command lacks, it
shows the monitor's result. Exits 0 if there are only warnings or no problems, 1 if there is an error, and 3 if the
database is unreachable or locked.

Examples:

  ebb status
  ebb status --all
  ebb status --watch
  ebb status --json | jq '.findings[].fix'`
}

func (c *statusCmd) Run(e *env) error {
	printer := statusPrinter{links: c.helpLinks(c.dataDirFlag)}
	r, cfg, err := c.open(e)
	if cmderr.Is[*cmderr.UnreachableError](err) {
		return errors.Join(err, printOne(e, health.StatusOf(health.DatabaseFinding(err)), printer.print))
	}
	if err != nil {
		return err
	}
	defer r.Close()
	if c.Prune {
		ctx, cancel := context.WithTimeout(e.ctx, dial.Timeout)
		defer cancel()
		if err := heartbeat.Prune(ctx, r.Pool); err != nil {
			return err
		}
	}
	checker := health.NewChecker(cfg)
	read := func() (health.Status, error) {
		s, err := checker.Status(e.ctx)
		if !c.All {
			s.Checks = nil
		}
		return s, err
	}
	if c.Watch {
		return watchStatus(e, 2*time.Second, printer, read)
	}
	s, err := read()
	if err != nil {
		return err
	}
	if err := printOne(e, s, printer.print); err != nil {
		return err
	}
	return statusError(s)
}

// open connects to the database, and returns the configuration of the checks.
func (c *statusCmd) open(e *env) (*dial.Reader, health.Config, error) {
	w := c.withSlot(c.connFlags)
	if err := w.resolveAddrs(false); err != nil {
		return nil, health.Config{}, err
	}
	r, status, err := e.openStatus(e.ctx, w)
	if err != nil {
		return nil, health.Config{}, err
	}
	cfg, err := services.HealthConfig(status, w.serviceConfig(e))
	if err == nil && c.Connect != "" {
		cfg.Connect, err = c.client()
	}
	if err != nil {
		r.Close()
		return nil, cfg, err
	}
	cfg.CDCRole = c.CDCRole
	return r, cfg, nil
}

// statusError returns an error if any finding is one.
func statusError(s health.Status) error {
	failed := health.Count(s.Findings, inspect.Error)
	if failed == 0 {
		return nil
	}
	err := fmt.Errorf("problems found: %d", failed)
	if code := s.Findings[0].Code; code == health.DatabaseUnreachable || code == health.DatabaseLocked {
		return cmderr.Unreachable(err)
	}
	return err
}

// watchStatus prints the status at each interval until the command is interrupted. It reports a
// failed read and continues, because operators watch the status during outages.
func watchStatus(e *env, interval time.Duration, printer statusPrinter, read func() (health.Status, error)) error {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		s, err := read()
		if e.ctx.Err() != nil {
			return nil
		}
		if e.live {
			fmt.Fprint(e.stdout, clearScreen)
		}
		if err != nil {
			e.fail(err)
		} else if err := printOne(e, s, printer.printWatched); err != nil {
			return err
		}
		select {
		case <-ticker.C:
		case <-e.ctx.Done():
			return nil
		}
	}
}
