package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/project"
	"github.com/ebbline/ebb/internal/ops/provision"
	"github.com/ebbline/ebb/internal/sources"
)

type sourceAddCmd struct {
	Table string `arg:"" optional:"" help:"Outbox table, as schema.table. Names are case-sensitive." holds:"name"`
	connFlags
	slotFlag
	dirFlags
	topicFlags
	readerFlag
	Topic          string            `help:"Read an existing Kafka topic instead of a table." placeholder:"NAME"`
	Format         string            `help:"Event format of the topic: cloudevents. JSON and Avro are detected automatically." placeholder:"FORMAT"`
	DatabaseEnv    string            `help:"Environment variable that holds the connection string of the table's database. Defaults to Ebb's database." xor:"database" placeholder:"NAME" holds:"name"`
	DatabaseFile   string            `help:"File that holds the connection string of the table's database." xor:"database" placeholder:"PATH" holds:"name"`
	RowsDeleted    bool              `help:"Declare that the service deletes each outbox row right after inserting it."`
	Aggregate      string            `help:"Name of the source and its aggregate type. Defaults to the only aggregate type in the table." placeholder:"NAME"`
	AggregateValue string            `help:"Value of the aggregate type column, if it differs from the name." placeholder:"VALUE"`
	Field          map[string]string `help:"Map a field (id, key, type, payload, aggregate, version, time, traceparent) to a column or header, or to COLUMN:$.path. An empty value leaves it unmapped." mapsep:"none" placeholder:"FIELD=COLUMN"`
	CreatedBy      []string          `help:"Event type that creates an aggregate. Repeatable." sep:"none" placeholder:"TYPE"`
	CanceledBy     []string          `help:"Event type that cancels an aggregate. Repeatable." sep:"none" placeholder:"TYPE"`
	UniqueBy       map[string]string `help:"What makes two rows of an event type the same event: a JSONPath, once or id. Repeatable. Defaults to a proposal from recent rows." mapsep:"none" placeholder:"TYPE=RULE"`
	Ignore         []string          `help:"Event type or aggregate type that needs no delivery. A trailing * matches any suffix. Repeatable." sep:"none" placeholder:"TYPE"`
	Amount         string            `help:"JSONPath of the amount in the create event." placeholder:"PATH"`
	AmountUnit     string            `help:"Unit of the amount: major (12.50) or minor (1250)." placeholder:"UNIT"`
	Currency       string            `help:"JSONPath of the currency in the create event, or a currency code." placeholder:"PATH"`
	Customer       string            `help:"JSONPath of the customer ID in the create event." placeholder:"PATH"`
	Search         []string          `help:"JSONPath of another searchable ID in the create event. Repeatable." sep:"none" placeholder:"PATH"`
	Echo           bool              `help:"Also write a trial destination for the create events, which calls no API."`
	DryRun         bool              `help:"Print the file without writing or applying it."`
}

func (sourceAddCmd) Help() string {
	return `Inspects the table, infers its column mapping and writes NAME.yaml in the source directory. If Ebb is running, the file is
applied immediately; otherwise, "ebb up" or "ebb apply" applies it. Earlier rows wait for "ebb source backfill".

Prints the ID, key and type that the mapping derives from the latest rows, and warns about any Ebb feature that the table
cannot support. An unusable table, or a mapping that matches no recent row, is rejected before anything changes. If
privileges are missing, the file is written, the SQL for an administrator is printed, and the exit code is 1.

Lists the event types of recent rows. Once the source has a destination, an event becomes a dead letter unless a destination
subscribes to its type, or you pass the type to --canceled-by or --ignore.

Proposes unique_by, which recognizes an event that the service has written twice. Rows cannot prove such a rule, so
verify each proposal, or choose the rule with --unique-by. An event other than a create or a cancel gets a rule only if its
rows have an ID for it. Otherwise, it gets a placeholder, which you must replace before the event can lead to a call
other than a notice. A cancel gets a placeholder if there can be several attempts, and its rows name none. The file is then
written but not applied, and the exit code is 1.

Examples:

  ebb source add public.outbox --database-env BOOKINGS_DSN --aggregate booking --created-by booking.placed
  ebb source add shop.events --field key=order_id --aggregate purchase --dry-run
  ebb source add shop.outbox --aggregate order --created-by order.placed --unique-by 'order.placed=$.attemptId'
  ebb source add --topic Booking.events --aggregate booking`
}

func (c *sourceAddCmd) Run(e *env) error {
	if err := c.validate(); err != nil {
		return cmderr.Usage(err)
	}
	cfg, closeAll, err := e.openInstallationIfRunning(c.connFlags, c.slotFlag, c.topicFlags, connectorFlags{})
	if err != nil {
		return err
	}
	defer closeAll()
	added, err := project.AddSource(e.ctx, cfg, project.SourceOptions{
		Draft: c.draft(), Sources: c.sourceDir(), Destinations: c.destinationDir(), Echo: c.Echo, DryRun: c.DryRun,
		Debezium: c.usesDebezium(),
	})
	if added == nil {
		return err
	}
	return errors.Join(printOne(e, added, printAddedSource), err)
}

func (c *sourceAddCmd) validate() error {
	for name := range c.Field {
		if !slices.Contains(provision.FieldNames, name) {
			return fmt.Errorf("--field %s: expected one of %s", name, strings.Join(provision.FieldNames, ", "))
		}
	}
	switch {
	case (c.Table == "") == (c.Topic == ""):
		return errors.New("specify either a table or --topic")
	case c.Topic != "" && (c.DatabaseEnv != "" || c.DatabaseFile != "" || c.RowsDeleted):
		return errors.New("--database-env, --database-file and --rows-deleted apply only to a table")
	case c.Topic != "" && c.Aggregate == "":
		return errors.New("--topic requires --aggregate NAME")
	case strings.ContainsAny(c.DatabaseEnv, ":= ") || strings.Contains(c.DatabaseFile, "://"):
		return errors.New("pass the name of the variable or file that holds the connection string, not its value")
	case c.Echo && len(c.CreatedBy) == 0:
		return errors.New("--echo requires --created-by TYPE")
	}
	return nil
}

func (c *sourceAddCmd) draft() provision.Draft {
	d := provision.Draft{
		Aggregate: c.Aggregate, AggregateValue: c.AggregateValue, Outbox: sources.Outbox{Table: c.Table}, Topic: c.Topic, Format: c.Format,
		Fields: c.Field, CreatedBy: c.CreatedBy, CanceledBy: c.CanceledBy, Ignore: c.Ignore, Search: c.Search,
		Amount: c.Amount, AmountUnit: c.AmountUnit, Currency: c.Currency, Customer: c.Customer, UniqueBy: c.UniqueBy,
	}
	if c.DatabaseEnv != "" {
		d.Outbox.Database = "${env:" + c.DatabaseEnv + "}"
	} else if c.DatabaseFile != "" {
		d.Outbox.Database = "${file:" + c.DatabaseFile + "}"
	}
	if c.RowsDeleted {
		d.Outbox.Rows = "deleted"
	}
	return d
}

func printAddedSource(w io.Writer, s *project.AddedSource) {
	if s.Action == project.Checked {
		fmt.Fprintf(w, "%s\n", s.Text)
	} else {
		fmt.Fprintf(w, "wrote %s\n", s.File)
	}
	if s.Destination != "" {
		fmt.Fprintf(w, "wrote %s\n", s.Destination)
	}
	if s.Version > 0 {
		fmt.Fprintf(w, "source %s added, version %d\n", s.Source, s.Version)
	}
	if s.Reader != "" {
		fmt.Fprintf(w, "reader: %s\n", s.Reader)
	}
	printWarnings(w, s.Warnings)
	for _, next := range s.Next {
		printNext(w, "  ", next)
	}
	printPreview(w, s.Preview)
}
