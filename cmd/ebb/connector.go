package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/connector"
)

type connectorCmd struct {
	Apply   connectorApplyCmd   `cmd:"" help:"Create or update the connector and print the changes."`
	Restart connectorRestartCmd `cmd:"" help:"Restart the connector and its task, or resume it if it is paused or stopped."`
}

// connectFlags holds the address of Kafka Connect and the name of the connector.
type connectFlags struct {
	Connect string `help:"Kafka Connect REST API URL, such as http://127.0.0.1:8083." env:"EBB_CONNECT_URL" placeholder:"URL"`
	Name    string `help:"Connector name." default:"${connector}"`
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

// streamFlags configure what the connector streams.
type streamFlags struct {
	Prefix string            `help:"Value of topic.prefix. It identifies the connector's offsets and must never change." default:"${prefix}" placeholder:"TEXT"`
	Slot   string            `help:"Replication slot name." default:"${slot}"`
	Outbox []string          `help:"Outbox table to add if --dsn is not set. Add it to the publication with ebb migrate first." placeholder:"SCHEMA.TABLE"`
	Set    map[string]string `help:"Set a connector option. Options that prevent event loss cannot be overridden." mapsep:"none" placeholder:"OPTION=VALUE"`
}

func (f streamFlags) render(name string, tables []string) (map[string]string, error) {
	tables = slices.Concat(cdc.DefaultTables(), f.Outbox, tables)
	config, err := connector.Config{Name: name, Prefix: f.Prefix, Slot: f.Slot, Tables: tables, Set: f.Set}.Render()
	if err != nil {
		return nil, cmderr.Usage(err)
	}
	return config, nil
}

type connectorApplyCmd struct {
	connectFlags
	streamFlags
	DSN     string        `help:"PostgreSQL connection string, used to read the tables of the publication." env:"EBB_DSN" placeholder:"DSN"`
	DryRun  bool          `help:"Print the changes without applying them."`
	Stopped bool          `help:"Leave the connector stopped, for ebb recover. A new connector is created without starting." env:"EBB_CONNECTOR_STOPPED"`
	Wait    time.Duration `help:"Maximum time to wait for the connector to start. Use 0 to skip waiting." default:"2m"`
}

func (connectorApplyCmd) Help() string {
	return `Kafka Connect first validates a changed configuration, including against the database. If validation fails, nothing is
changed. Options that Ebb does not manage are removed unless passed with --set. Exits 1 if the connector fails to start.

With --dsn, every outbox of the publication is added to the connector. Tables that it already streams are never
removed.

Examples:

  ebb connector apply --connect http://127.0.0.1:8083
  ebb connector apply --dry-run
  ebb connector apply --set max.batch.size=4096 --json | jq -r '.changes[].key'`
}

func (c *connectorApplyCmd) Run(e *env) error {
	if _, err := c.render(c.Name, nil); err != nil { // report invalid flags before connecting
		return err
	}
	client, err := c.client()
	if err != nil {
		return err
	}
	tables, err := c.tables(e, client)
	if err != nil {
		return err
	}
	config, err := c.render(c.Name, tables)
	if err != nil {
		return err
	}
	result, err := connector.Apply(e.ctx, client, c.Name, config, connector.ApplyOptions{DryRun: c.DryRun, Stopped: c.Stopped})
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
		status, err = connector.AwaitRunning(e.ctx, client, c.Name, c.Wait)
		result.State = status.OverallState()
	}
	return errors.Join(printOne(e, result, printApplied), err)
}

// tables returns the outboxes of the connector and of the publication. Debezium advances the slot
// past the rows of tables that it does not stream, so a table stays even if it has left the
// publication: a recovery may add it back.
func (c *connectorApplyCmd) tables(e *env, client *connector.Client) ([]string, error) {
	current, err := client.Config(e.ctx, c.Name)
	if err != nil && !cmderr.Is[*connector.NotFoundError](err) {
		return nil, err
	}
	tables := connector.Tables(current)
	if c.DSN == "" {
		return tables, nil
	}
	published, err := c.publishedTables(e)
	if err != nil || len(published) == 0 {
		e.log.WarnContext(e.ctx, "failed to read the publication; newly published outboxes are not added to the connector",
			"error", cmp.Or(err, errors.New("it is missing or empty; run `ebb migrate`")))
	}
	return append(tables, published...), nil
}

func (c *connectorApplyCmd) publishedTables(e *env) ([]string, error) {
	pool, err := e.dialer(connFlags{DSN: c.DSN}).Pool(e.ctx, 1)
	if err != nil {
		return nil, err
	}
	defer pool.Close()
	return cdc.PublishedTables(e.ctx, pool, cdc.DefaultPublication)
}

func printApplied(w io.Writer, a connector.Applied) {
	for _, ch := range a.Changes {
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
	fmt.Fprintf(w, "connector %s: %s\n", a.Name, summary)
	if a.State == connector.Paused || a.State == connector.Stopped {
		fmt.Fprintln(w, "run `ebb connector restart` to resume it")
	}
}

// connectorChange describes an action taken on a connector.
type connectorChange struct {
	Name   string `json:"name"`
	Action string `json:"action"`
}

type connectorRestartCmd struct{ connectFlags }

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
