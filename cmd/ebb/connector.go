package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/sleep"
)

type connectorCmd struct {
	Apply   connectorApplyCmd   `cmd:"" help:"Create or update the connector and print the changes."`
	Restart connectorRestartCmd `cmd:"" help:"Restart the connector and its task, or resume it if it is paused or stopped."`
}

// connectAddress holds the address of Kafka Connect and the name of the connector.
type connectAddress struct {
	Connect string `help:"Kafka Connect REST API URL, such as http://127.0.0.1:8083." env:"EBB_CONNECT_URL" placeholder:"URL"`
	Name    string `help:"Connector name." default:"${connector}"`
}

func (p connectAddress) client() (*connector.Client, error) {
	if p.Connect == "" {
		return nil, &usageError{errors.New("no address of Kafka Connect: set EBB_CONNECT_URL, or use --connect; `ebb up` streams by itself and has none")}
	}
	client, err := connector.NewClient(p.Connect, &http.Client{Timeout: time.Minute})
	if err != nil {
		return nil, &usageError{err}
	}
	return client, nil
}

// streamFlags configure what the connector streams.
type streamFlags struct {
	Prefix string            `help:"Value of topic.prefix. It identifies the connector's offsets and must never change." default:"${prefix}" placeholder:"TEXT"`
	Slot   string            `help:"Replication slot name." default:"${slot}"`
	Outbox []string          `help:"Additional outbox table to stream. Add it to the publication with ebb migrate first." placeholder:"SCHEMA.TABLE"`
	Set    map[string]string `help:"Set a connector option. Options that prevent event loss cannot be overridden." mapsep:"none" placeholder:"OPTION=VALUE"`
}

func (f streamFlags) config(name string) connector.Config {
	return connector.Config{Name: name, Prefix: f.Prefix, Slot: f.Slot, Tables: append(cdc.DefaultTables(), f.Outbox...), Set: f.Set}
}

type connectorApplyCmd struct {
	connectAddress
	streamFlags
	DryRun  bool          `help:"Print the changes without applying them."`
	Stopped bool          `help:"Leave the connector stopped, for ebb recover. A new connector is created without starting." env:"EBB_CONNECTOR_STOPPED"`
	Wait    time.Duration `help:"Maximum time to wait for the connector to start. Use 0 to skip waiting." default:"2m"`
}

func (connectorApplyCmd) Help() string {
	return `Kafka Connect first validates a changed configuration, including against the database. If validation fails, nothing is
changed. Options that Ebb does not manage are removed unless passed with --set. Exits 1 if the connector fails to start.

Examples:

  ebb connector apply --connect http://127.0.0.1:8083
  ebb connector apply --dry-run
  ebb connector apply --set max.batch.size=4096 --json | jq -r '.changes[].key'`
}

// appliedConnector is the result of apply.
type appliedConnector struct {
	Name    string             `json:"name"`
	Action  string             `json:"action"` // created, changed or unchanged, also with --dry-run
	DryRun  bool               `json:"dryRun,omitempty"`
	Changes []connector.Change `json:"changes"`
	State   connector.State    `json:"state,omitempty"`
}

func (c *connectorApplyCmd) Run(e *env) error {
	config, err := c.config(c.Name).Render()
	if err != nil {
		return &usageError{err}
	}
	client, err := c.client()
	if err != nil {
		return err
	}
	done, err := c.apply(e.ctx, client, config)
	if err != nil {
		return err
	}
	if c.Stopped && !c.DryRun {
		ctx, cancel := context.WithTimeout(e.ctx, connector.TransitionTimeout)
		defer cancel()
		if err := connector.TakeOver(ctx, client, c.Name); err != nil {
			return err
		}
	}
	if c.Wait > 0 && !c.DryRun {
		var status connector.Status
		status, err = awaitRunning(e.ctx, client, c.Name, c.Wait)
		done.State = status.Says()
	}
	return errors.Join(one(e, done, printApplied), err)
}

func (c *connectorApplyCmd) apply(ctx context.Context, client *connector.Client, config map[string]string) (appliedConnector, error) {
	done := appliedConnector{Name: c.Name, Action: "unchanged", DryRun: c.DryRun, Changes: []connector.Change{}}
	have, err := client.Config(ctx, c.Name)
	unknown := isAny[*connector.UnknownError](err)
	if err != nil && !unknown {
		return done, err
	}
	changes := connector.Diff(have, config)
	if len(changes) == 0 { // skip validation, which fails while the worker has a stale database address
		return done, nil
	}
	if err := client.Validate(ctx, c.Name, config); err != nil {
		return done, err
	}
	done.Changes, done.Action = changes, "changed"
	if unknown {
		done.Action = "created"
	}
	if c.DryRun {
		return done, nil
	}
	if unknown && c.Stopped {
		return done, client.CreateStopped(ctx, c.Name, config)
	}
	_, err = client.Put(ctx, c.Name, config)
	return done, err
}

// awaitRunning waits until the connector and its tasks are running. It returns an error as soon as
// a task fails. A paused task counts as running.
func awaitRunning(ctx context.Context, client *connector.Client, name string, timeout time.Duration) (connector.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		status, err := client.Status(ctx, name)
		switch {
		case isAny[*connector.UnknownError](err): // a newly created connector may not be visible yet
		case err != nil:
			return status, err
		case status.Runs(), status.Halted():
			return status, nil
		case status.Failure() != "":
			return status, &connector.FailedError{Name: name, Cause: connector.Cause(status.Failure())}
		}
		if !sleep.For(ctx, 200*time.Millisecond) {
			return status, fmt.Errorf("connector %s does not run after %s, it says %s; see `ebb doctor`", name, timeout, dash(string(status.Says())))
		}
	}
}

func printApplied(w io.Writer, a appliedConnector) {
	for _, ch := range a.Changes {
		switch {
		case ch.Before == "":
			fmt.Fprintf(w, "  + %s = %s\n", ch.Key, plain(ch.After))
		case ch.After == "":
			fmt.Fprintf(w, "  - %s = %s\n", ch.Key, plain(ch.Before))
		default:
			fmt.Fprintf(w, "  ~ %s = %s, was %s\n", ch.Key, plain(ch.After), plain(ch.Before))
		}
	}
	says := a.Action
	if a.DryRun && a.Action != "unchanged" {
		says = "would be " + says
	}
	if a.State != "" {
		says += ", " + string(a.State)
	}
	fmt.Fprintf(w, "connector %s: %s\n", a.Name, says)
	if a.State == connector.Paused || a.State == connector.Stopped {
		fmt.Fprintln(w, "`ebb connector restart` lets it go on")
	}
}

// connectorChange describes an action taken on a connector.
type connectorChange struct {
	Name   string `json:"name"`
	Action string `json:"action"`
}

type connectorRestartCmd struct{ connectAddress }

func (connectorRestartCmd) Help() string {
	return `Unconfirmed events are resent in the same order with the same IDs, and consumers skip the duplicates. Run "ebb doctor"
to check the connector's status and diagnose failures.

Example:

  ebb connector restart`
}

func (c *connectorRestartCmd) Run(e *env) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	status, err := client.Status(e.ctx, c.Name)
	done := connectorChange{c.Name, "restart"}
	if err == nil && status.Halted() {
		done.Action, err = "resume", client.Resume(e.ctx, c.Name)
	}
	if err == nil && (!status.Halted() || status.Failure() != "") {
		err = client.Restart(e.ctx, c.Name, false)
	}
	if err != nil {
		return err
	}
	return one(e, done, func(w io.Writer, c connectorChange) { fmt.Fprintf(w, "connector %s: %s\n", c.Name, c.Action) })
}
