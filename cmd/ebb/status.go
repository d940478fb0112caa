package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/dial"
	"github.com/ebbline/ebb/cmd/internal/services"
	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/ops/health"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/sagastore"
)

// inspectConfig returns the configuration for a command's queries. Whoever runs a command has access
// to the database, and so counts as an admin.
func inspectConfig(env process.Env, store *sagastore.Store) inspect.StatusConfig {
	return inspect.StatusConfig{Env: env, Store: store, Admin: true}
}

// openStatus opens the saga store and returns the configuration for reading the pipeline's status.
func (e *env) openStatus(ctx context.Context, w connFlags) (*dial.Reader, inspect.StatusConfig, error) {
	if err := w.resolveAddrs(false, false); err != nil {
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
	All   bool `help:"Also list every check, including those that pass."`
	Prune bool `help:"Stop reporting dead services that will not be restarted."`
	Watch bool `help:"Refresh every 2 seconds until interrupted, then exit 0. With --json, print one line per refresh." short:"w"`
}

func (statusCmd) Help() string {
	return `Checks the database, the streams, Kafka, the schema registry, Kafka Connect, the services, the files and the sagas.
It prints each problem once, with the action that solves it, and then the state of each component. The console and the
monitor's metrics show the same findings. Blocked aggregates are grouped by destination and cause, with their value.

A check that cannot run is a problem. For a check that needs an address or a credential that this command lacks, it
shows the monitor's result. Exits 0 if there are only warnings or no problems, 1 if there is an error, and 3 if the
database is unreachable.

Examples:

  ebb status
  ebb status --all
  ebb status --watch
  ebb status --json | jq '.findings[].fix'`
}

func (c *statusCmd) Run(e *env) error {
	r, cfg, err := c.open(e)
	if cmderr.Is[*cmderr.UnreachableError](err) {
		return errors.Join(err, printOne(e, health.StatusOf(health.DatabaseFinding(err)), printStatus))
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
		return watchStatus(e, 2*time.Second, read)
	}
	s, err := read()
	if err != nil {
		return err
	}
	if err := printOne(e, s, printStatus); err != nil {
		return err
	}
	return statusError(s)
}

// open connects to the database, and returns the configuration of the checks.
func (c *statusCmd) open(e *env) (*dial.Reader, health.Config, error) {
	w := c.withSlot(c.connFlags)
	if err := w.resolveAddrs(false, false); err != nil {
		return nil, health.Config{}, err
	}
	r, status, err := e.openStatus(e.ctx, w)
	if err != nil {
		return nil, health.Config{}, err
	}
	cfg, err := services.HealthConfig(status, w.serviceConfig(e.log))
	if err == nil && c.connectFlags != (connectFlags{}) {
		cfg.Connect, err = c.client()
	}
	if err != nil {
		r.Close()
		return nil, cfg, err
	}
	cfg.Connector = c.mainConnector(w.Namespace)
	cfg.CDCRole = c.CDCRole
	return r, cfg, nil
}

// statusError returns an error if any finding is one.
func statusError(s health.Status) error {
	failed := health.Count(s.Findings, health.Error)
	if failed == 0 {
		return nil
	}
	err := fmt.Errorf("problems found: %d", failed)
	if s.Findings[0].Code == health.DatabaseUnreachable {
		return cmderr.Unreachable(err)
	}
	return err
}

// watchStatus prints the status at each interval until the command is interrupted. It reports a
// failed read and continues, because operators watch the status during outages.
func watchStatus(e *env, interval time.Duration, read func() (health.Status, error)) error {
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
		} else if err := printOne(e, s, printWatchedStatus); err != nil {
			return err
		}
		select {
		case <-ticker.C:
		case <-e.ctx.Done():
			return nil
		}
	}
}

func printWatchedStatus(w io.Writer, s health.Status) {
	fmt.Fprintf(w, "status at %s\n\n", formatTime(s.CheckedAt))
	printStatus(w, s)
	fmt.Fprintln(w)
}

func printStatus(w io.Writer, s health.Status) {
	for _, f := range s.Findings {
		fmt.Fprintf(w, "%s\n  next: %s\n", escape(describeFinding(f, s.CheckedAt)), escape(f.Fix.String()))
	}
	if len(s.Findings) == 0 {
		fmt.Fprintln(w, "no problems found")
	}
	if len(s.Pipeline) > 0 {
		fmt.Fprintln(w)
		printComponents(w, s)
	}
	if len(s.Checks) > 0 {
		fmt.Fprintln(w)
		printChecks(w, s)
	}
}

func describeFinding(f health.Finding, now time.Time) string {
	text := f.Message
	if f.Severity == health.Warning {
		text = "warning: " + text
	}
	if impact := f.Impact; impact != nil {
		for _, currency := range slices.Sorted(maps.Keys(impact.Amounts)) {
			text += ", " + impact.Amounts[currency] + " " + currency
		}
		if impact.UnknownAmounts > 0 {
			text += fmt.Sprintf(", %d with unknown amount", impact.UnknownAmounts)
		}
	}
	return text + checkedAgo(f.CheckedAt, now)
}

// checkedAgo returns the age of a result that is cached or comes from the monitor, or else "".
func checkedAgo(at, now time.Time) string {
	age := now.Sub(at).Round(time.Second)
	if at.IsZero() || age <= 0 {
		return ""
	}
	return fmt.Sprintf(" (checked %s ago)", age)
}

// printChecks lists the checks by subject.
func printChecks(w io.Writer, s health.Status) {
	var subjects []string
	for _, k := range s.Checks {
		if !slices.Contains(subjects, k.Subject) {
			subjects = append(subjects, k.Subject)
		}
	}
	for _, subject := range subjects {
		fmt.Fprintln(w, escape(subject))
		for _, k := range s.Checks {
			if k.Subject == subject {
				line := fmt.Sprintf("  %-7s  %-14s  %s%s", k.State, k.Check, k.Detail, checkedAgo(k.CheckedAt, s.CheckedAt))
				fmt.Fprintln(w, escape(strings.TrimRight(line, " ")))
			}
		}
	}
}

func printComponents(w io.Writer, s health.Status) {
	for _, p := range s.Pipeline {
		fmt.Fprintf(w, "%-13s %s\n", p.Name, p.State)
	}
	destinations := make([]string, len(s.Destinations))
	for i, p := range s.Destinations {
		destinations[i] = destinationState(p)
	}
	fmt.Fprintf(w, "destinations  %s\n", orDash(strings.Join(destinations, ", ")))
	o := s.Sagas
	summary := fmt.Sprintf("%d open, none finished in the last hour", o.Open)
	if o.Finished > 0 {
		summary = fmt.Sprintf("%d open, %d finished since %s (%.3g per second, %d compensated)",
			o.Open, o.Finished, formatTime(o.Since), o.PerSecond, o.Compensated)
	}
	if o.P99 > 0 {
		summary += fmt.Sprintf(", p50 %s, p99 %s", seconds(o.Median), seconds(o.P99))
	}
	if o.OldestSince != nil {
		summary += fmt.Sprintf("; oldest open %s is %s, since %s", o.OldestAggregate, escape(o.Oldest), formatTime(*o.OldestSince))
	}
	fmt.Fprintf(w, "sagas         %s\n", summary)
}

func destinationState(p inspect.DestinationState) string {
	if text := p.Summary(); text != "ok" {
		return p.Name + " (" + text + ")"
	}
	return p.Name
}

func seconds(s float64) time.Duration { return roundMillis(time.Duration(s * float64(time.Second))) }
