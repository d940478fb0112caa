package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/sources"
)

type connectorCmd struct {
	Apply   connectorApplyCmd   `cmd:"" help:"Create, update or delete the connectors and print the changes."`
	Restart connectorRestartCmd `cmd:"" help:"Restart a connector and its task, or resume it if it is paused or stopped."`
}

// connectFlags holds the address of Kafka Connect and the name of the connector.
type connectFlags struct {
	Connect string `help:"Kafka Connect REST API URL, such as http://127.0.0.1:8083." env:"EBB_CONNECT_URL" placeholder:"URL"`
	Name    string `help:"Connector name. Defaults to ${connector}." placeholder:"NAME"`
}

func (p connectFlags) client() (*connector.Client, error) {
	if p.Connect == "" {
		return nil,
			cmderr.Usage(errors.New("missing Kafka Connect URL: set EBB_CONNECT_URL or use --connect; `ebb up` does not use Kafka Connect"))
	}
	client, err := connector.NewClient(p.Connect, &http.Client{Timeout: time.Minute})
	if err != nil {
		return nil, cmderr.Usage(err)
	}
	return client, nil
}

// mainConnector returns the name of the connector for Ebb's own database.
func (p connectFlags) mainConnector(ns names.Namespace) string { return cmp.Or(p.Name, ns.Connector()) }

// connectorOf returns the name of a source's connector, or of the main one if source is empty. slot
// is the slot of Ebb's own database.
func (p connectFlags) connectorOf(ns names.Namespace, source, slot string) (string, error) {
	switch {
	case source == "":
		return p.mainConnector(ns), nil
	case p.Name != "":
		return "", cmderr.Usage(errors.New("--name cannot be combined with --source: a source's connector is named after its slot"))
	}
	return names.SourceStream(slot, source).Connector, nil
}

type connectorApplyCmd struct {
	connectFlags
	namespaceFlag
	DSN       string            `help:"PostgreSQL connection string, used to read the registered sources." env:"EBB_DSN" placeholder:"DSN"`
	Source    string            `help:"Apply only the connector of this source." placeholder:"NAME"`
	Slot      string            `help:"Replication slot of Ebb's database. Defaults to ${slot}." placeholder:"NAME"`
	Set       map[string]string `help:"Set a connector option. Options that prevent event loss cannot be overridden." mapsep:"none" placeholder:"OPTION=VALUE"`
	DryRun    bool              `help:"Print the changes without applying them."`
	Stopped   bool              `help:"Stop the connector in preparation for ebb recover. New connectors are created but not started." env:"EBB_CONNECTOR_STOPPED"`
	KeepGoing bool              `help:"Log the error of a source instead of failing."`
	Wait      time.Duration     `help:"Maximum time to wait for a connector to start. Use 0 to skip waiting." default:"2m"`
}

func (connectorApplyCmd) Help() string {
	return `Applies the main connector, which streams Ebb's own outboxes, and one connector for each source with an outbox table.
Deletes the connectors of removed sources. An error in one source does not affect the other connectors.

Kafka Connect first validates a changed configuration, including against the database. If validation fails, that
connector is not changed. Options that Ebb does not manage are removed unless passed with --set, which applies to all
connectors; database.* and driver.* options apply only to connectors that read Ebb's database. Exits 1 if a connector
fails to start.

For a source in another database, the worker reads the password from its own EBB_CDC_PASSWORD_NAME variable, where NAME
is the aggregate type in uppercase. With a namespace, each of the worker's EBB_CDC_ variables has the prefix NAMESPACE_.

Examples:

  ebb admin connector apply --connect http://127.0.0.1:8083
  ebb admin connector apply --dry-run
  ebb admin connector apply --source booking
  ebb admin connector apply --set max.batch.size=4096 --json | jq -r '.changes[].key'`
}

func (c *connectorApplyCmd) Run(e *env) error {
	c.Slot = cmp.Or(c.Slot, c.Namespace.Slot())
	cfg := connector.Config{Namespace: c.Namespace, Name: c.Name, Slot: c.Slot, Set: c.Set}
	if _, err := cfg.Render(); err != nil { // report invalid flags before connecting
		return cmderr.Usage(err)
	}
	if _, err := c.connectorOf(c.Namespace, c.Source, c.Slot); err != nil {
		return err
	}
	client, err := c.client()
	if err != nil {
		return err
	}
	set, err := e.connectorSources(c.DSN, c.namespaceFlag)
	if err != nil {
		return err
	}
	if c.Source != "" {
		v := set.Get(c.Source)
		if v.Number == 0 || !v.Removed && !v.HasStream() {
			return noSourceConnectorError(c.Source)
		}
		return c.applySource(e, client, cfg, v)
	}
	cfg.Tables = []string{cdc.OwnOutbox}
	problems := []error{c.applyMain(e, client, cfg)}
	for _, v := range set {
		if v == set.Get(v.Aggregate) {
			problems = append(problems, c.applySource(e, client, cfg, v))
		}
	}
	return errors.Join(problems...)
}

// connectorSources reads the sources for a connector command, which requires an explicit dsn.
func (e *env) connectorSources(dsn string, ns namespaceFlag) (sources.Set, error) {
	if dsn == "" {
		return nil, cmderr.Usage(errors.New("missing PostgreSQL connection string: set EBB_DSN or use --dsn"))
	}
	return e.registeredSources(connFlags{DSN: dsn, namespaceFlag: ns})
}

// registeredSources reads the sources over a connection of its own.
func (e *env) registeredSources(w connFlags) (sources.Set, error) {
	pool, err := e.dialer(w).Pool(e.ctx, 1)
	if err != nil {
		return nil, err
	}
	defer pool.Close()
	return sources.Load(e.ctx, pool)
}

func (c *connectorApplyCmd) options() connector.ApplyOptions {
	return connector.ApplyOptions{DryRun: c.DryRun, Stopped: c.Stopped}
}

func (c *connectorApplyCmd) applyMain(e *env, client *connector.Client, cfg connector.Config) error {
	options, err := cfg.Render()
	if err != nil {
		return cmderr.Usage(err)
	}
	result, err := connector.Apply(e.ctx, client, c.mainConnector(c.Namespace), options, c.options())
	if err != nil {
		return err
	}
	return c.finish(e, client, result)
}

func (c *connectorApplyCmd) applySource(e *env, client *connector.Client, cfg connector.Config, v *sources.Version) error {
	result, err := connector.ApplySource(e.ctx, client, cfg, c.DSN, v, c.options())
	switch {
	case err != nil, result.Action == "":
	case result.Action == "deleted", result.Note != "":
		err = printOne(e, result, printApplied)
	default:
		err = c.finish(e, client, result)
	}
	switch {
	case err == nil:
		return nil
	case c.KeepGoing:
		e.log.ErrorContext(e.ctx, "failed to apply the connector of a source", "source", v.Aggregate, "error", err)
		return nil
	}
	return fmt.Errorf("source %s: %w", v.Aggregate, err)
}

// finish waits until a connector is in the requested state, and prints the result.
func (c *connectorApplyCmd) finish(e *env, client *connector.Client, result connector.Applied) (err error) {
	if c.Stopped && !c.DryRun && result.Source == c.Source {
		ctx, cancel := context.WithTimeout(e.ctx, connector.TransitionTimeout)
		defer cancel()
		if err := connector.StopAndWait(ctx, client, result.Name); err != nil {
			return err
		}
	}
	if c.Wait > 0 && !c.DryRun {
		var status connector.Status
		status, err = connector.AwaitRunning(e.ctx, client, result, c.Wait)
		result.State = status.OverallState()
	}
	return errors.Join(printOne(e, result, printApplied), err)
}

func printApplied(w io.Writer, a connector.Applied) {
	changes := a.Changes
	if a.Action == "created" && !a.DryRun { // the whole configuration would bury the rest of a first start's output
		changes = nil
	}
	for _, ch := range changes {
		switch {
		case ch.Before == "":
			fmt.Fprintf(w, "  + %s = %s\n", ch.Key, escape(ch.After))
		case ch.After == "":
			fmt.Fprintf(w, "  - %s = %s\n", ch.Key, escape(ch.Before))
		default:
			fmt.Fprintf(w, "  ~ %s = %s, was %s\n", ch.Key, escape(ch.After), escape(ch.Before))
		}
	}
	summary := a.Action
	if a.DryRun && a.Action != "unchanged" {
		summary = "would be " + summary
	}
	if a.State != "" {
		summary += ", " + string(a.State)
	}
	name := a.Name
	if a.Source != "" {
		name += " of source " + a.Source
	}
	fmt.Fprintf(w, "connector %s: %s\n", name, summary)
	if a.State == connector.Paused || a.State == connector.Stopped {
		fmt.Fprintf(w, "run %s to resume it\n", suggest.RestartConnector(a.Source).Code())
	}
	if a.Note != "" {
		fmt.Fprintln(w, a.Note)
	}
}

// connectorChange describes an action taken on a connector.
type connectorChange struct {
	Name   string `json:"name"`
	Action string `json:"action"`
}

type connectorRestartCmd struct {
	connectFlags
	namespaceFlag
	DSN    string `help:"PostgreSQL connection string, used to verify the namespace. Required with --source." env:"EBB_DSN" placeholder:"DSN"`
	Source string `help:"Restart the connector of this source instead of the main one." placeholder:"NAME"`
	Slot   string `help:"Replication slot of Ebb's database. Source connector names are derived from it. Defaults to ${slot}." placeholder:"NAME"`
}

func (connectorRestartCmd) Help() string {
	return `Unconfirmed events are resent in the same order with the same IDs, and consumers skip the duplicates. Run "ebb status --all"
to check the connector's status and diagnose failures.

Examples:

  ebb admin connector restart
  ebb admin connector restart --source booking`
}

func noSourceConnectorError(source string) error {
	return &notFoundError{fmt.Errorf("no source %s with a connector of its own is registered; see `ebb source list`", source)}
}

// checkSource returns an error if the database belongs to another namespace, or if the connector of
// --source must not resume.
func (c *connectorRestartCmd) checkSource(e *env) error {
	if c.Source == "" && c.DSN == "" {
		return nil
	}
	set, err := e.connectorSources(c.DSN, c.namespaceFlag)
	if err != nil || c.Source == "" {
		return err
	}
	v := set.Get(c.Source)
	if v.Removed || !v.HasStream() {
		return noSourceConnectorError(c.Source)
	}
	return connector.CheckResume(e.ctx, v.Spec, c.DSN, c.Slot)
}

func (c *connectorRestartCmd) Run(e *env) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	c.Slot = cmp.Or(c.Slot, c.Namespace.Slot())
	if c.Name, err = c.connectorOf(c.Namespace, c.Source, c.Slot); err != nil {
		return err
	}
	if err := c.checkSource(e); err != nil {
		return err
	}
	status, err := client.Status(e.ctx, c.Name)
	result := connectorChange{c.Name, "restart"}
	if err == nil && status.Halted() {
		result.Action, err = "resume", client.Resume(e.ctx, c.Name)
	}
	if err == nil && (!status.Halted() || status.Failure() != "") {
		err = client.Restart(e.ctx, c.Name, false)
	}
	if err != nil {
		return err
	}
	return printOne(e, result, func(w io.Writer, c connectorChange) { fmt.Fprintf(w, "connector %s: %s\n", c.Name, c.Action) })
}
