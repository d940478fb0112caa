package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/ops/apply"
	"github.com/ebbline/ebb/ops/provision"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/sources"
)

type sourceAddCmd struct {
	Table string `arg:"" optional:"" help:"Outbox table, as schema.table. Names are case-sensitive."`
	connFlags
	slotFlag
	dirFlags
	topicFlags
	Topic          string            `help:"Read an existing Kafka topic instead of a table." placeholder:"NAME"`
	Format         string            `help:"Event format of the topic: cloudevents. JSON and Avro are detected automatically." placeholder:"FORMAT"`
	DatabaseEnv    string            `help:"Environment variable that holds the connection string of the table's database. Defaults to Ebb's database." xor:"database" placeholder:"NAME"`
	DatabaseFile   string            `help:"File that holds the connection string of the table's database." xor:"database" placeholder:"PATH"`
	RowsDeleted    bool              `help:"Declare that the service deletes each outbox row right after inserting it."`
	Aggregate      string            `help:"Name of the source and its aggregate type. Defaults to the only aggregate type in the table." placeholder:"NAME"`
	AggregateValue string            `help:"Value of the aggregate type column, if it differs from the name." placeholder:"VALUE"`
	Field          map[string]string `help:"Map a field (id, key, type, payload, aggregate, version, time, traceparent) to a column or header, or to COLUMN:$.path. An empty value leaves it unmapped." mapsep:"none" placeholder:"FIELD=COLUMN"`
	CreatedBy      []string          `help:"Event type that creates an aggregate. Repeatable." sep:"none" placeholder:"TYPE"`
	CanceledBy     []string          `help:"Event type that cancels an aggregate. Repeatable." sep:"none" placeholder:"TYPE"`
	Amount         string            `help:"JSONPath of the amount in the create event." placeholder:"PATH"`
	AmountUnit     string            `help:"Unit of the amount: major (12.50) or minor (1250)." placeholder:"UNIT"`
	Currency       string            `help:"JSONPath of the currency in the create event, or a currency code." placeholder:"PATH"`
	Customer       string            `help:"JSONPath of the customer ID in the create event." placeholder:"PATH"`
	Search         []string          `help:"JSONPath of another searchable ID in the create event. Repeatable." sep:"none" placeholder:"PATH"`
	Echo           bool              `help:"Also write a trial destination that sends the create events to the simulator of ebb up."`
	DryRun         bool              `help:"Print the file without writing or applying it."`
}

func (sourceAddCmd) Help() string {
	return `Inspects the table, infers its column mapping and writes NAME.yaml in the source directory. If Ebb is running, the file is
applied immediately; otherwise, "ebb up" or "ebb apply" applies it. Rows written before that are not delivered.

Warns about any Ebb feature that the table cannot support. An unusable table is rejected before anything changes. If
privileges are missing, the file is written, the SQL for an administrator is printed, and the exit code is 1.

Examples:

  ebb source add public.outbox --database-env BOOKINGS_DSN --aggregate booking --created-by booking.placed
  ebb source add shop.events --field key=order_id --aggregate purchase --dry-run
  ebb source add --topic Booking.events --aggregate booking`
}

// addedSource is the output of `ebb source add`.
type addedSource struct {
	sourceResult
	Text        string   `json:"text"`
	Destination string   `json:"destination,omitempty"` // the file written for --echo
	Next        []string `json:"next,omitempty"`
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
	spec, err := c.draft(e, cfg)
	if err != nil {
		return err
	}
	r := provision.Check(e.ctx, cfg, spec)
	if c.Topic != "" && errors.Is(r.Err, provision.ErrNoEbb) { // the topic is checked when the file is applied
		r.Err = nil
	}
	if r.Err != nil && !cmderr.Is[*provision.PrivilegeError](r.Err) {
		return r.Err
	}
	if r.Action == sagastore.Changed {
		return cmderr.Usage(fmt.Errorf("source %s is already registered; edit its file and run `ebb apply`", spec.Aggregate))
	}
	out := addedSource{sourceResult: sourceResult{spec.Aggregate, spec.File, "checked", 0, r.Warnings}, Text: string(spec.Text)}
	if !c.DryRun {
		if err := c.write(spec, &out); err != nil {
			return err
		}
		if r.Err == nil && cfg.Store == nil {
			out.Next = append(out.Next, "run `ebb up` or `ebb apply` to apply the file")
		} else if r.Err == nil {
			if r = provision.Apply(e.ctx, cfg, spec); r.Err == nil {
				out.Action, out.Version = string(sagastore.Added), r.Version
			}
		}
	}
	return errors.Join(printOne(e, out, printAddedSource), r.Err)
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
	case c.Echo && len(c.CreatedBy) == 0:
		return errors.New("--echo requires --created-by TYPE")
	}
	return nil
}

// draft returns the new file, which is not written yet.
func (c *sourceAddCmd) draft(e *env, cfg provision.Config) (*sources.Spec, error) {
	d := provision.Draft{
		Aggregate: c.Aggregate, AggregateValue: c.AggregateValue, Outbox: sources.Outbox{Table: c.Table}, Topic: c.Topic, Format: c.Format,
		Fields: c.Field, CreatedBy: c.CreatedBy, CanceledBy: c.CanceledBy, Search: c.Search,
		Amount: c.Amount, AmountUnit: c.AmountUnit, Currency: c.Currency, Customer: c.Customer,
	}
	if c.DatabaseEnv != "" {
		d.Outbox.Database = "${env:" + c.DatabaseEnv + "}"
	} else if c.DatabaseFile != "" {
		d.Outbox.Database = "${file:" + c.DatabaseFile + "}"
	}
	if strings.ContainsAny(c.DatabaseEnv, ":= ") || strings.Contains(c.DatabaseFile, "://") {
		return nil, cmderr.Usage(errors.New("pass the name of the variable or file that holds the connection string, not its value"))
	}
	if c.RowsDeleted {
		d.Outbox.Rows = "deleted"
	}
	if c.Table != "" {
		conn, _, err := provision.Connect(e.ctx, &d.Outbox, cfg.DSN)
		if errors.Is(err, provision.ErrNoEbb) {
			err = fmt.Errorf("%w; for a table in your own database, pass --database-env NAME", err)
		}
		if err != nil {
			return nil, err
		}
		defer conn.Close(e.ctx)
		if err := d.Infer(e.ctx, conn); err != nil {
			return nil, err
		}
	}
	spec, err := sources.Parse(filepath.Join(c.Sources, d.Aggregate+".yaml"), d.Text())
	if err != nil {
		return nil, cmderr.Usage(fmt.Errorf("the flags describe an invalid file, which was not written: %w", err))
	}
	existing, _ := apply.ReadSources(c.sourceDir()) // other files may be invalid
	if other := existing.Get(spec.Aggregate); other.HasFile() {
		return nil, cmderr.Usage(fmt.Errorf("%s already declares %s: edit it, or pass another --aggregate with --aggregate-value",
			other.File, spec.Aggregate))
	}
	return spec, nil
}

func (c *sourceAddCmd) write(spec *sources.Spec, out *addedSource) error {
	if _, err := os.Stat(c.Sources); errors.Is(err, fs.ErrNotExist) {
		out.Warnings = append(out.Warnings, "created "+c.Sources+" without the sample's file: Ebb now starts without the sample order service")
	}
	files := []newFile{{spec.File, spec.Text}}
	if c.Echo {
		name := strings.NewReplacer(".", "", "-", "", "_", "").Replace(spec.Aggregate) + "Echo"
		on, _ := json.Marshal(spec.CreatedBy) // strings always encode
		echo := newFile{filepath.Join(c.Destinations, name+".yaml"), echoDestination(name, spec.Aggregate, string(on))}
		if _, err := config.Parse(echo.path, echo.text); err != nil {
			return cmderr.Usage(fmt.Errorf("--echo: %w", err))
		}
		files, out.Destination = append(files, echo), echo.path
	} else if !c.hasDestination(spec.Aggregate) {
		out.Next = append(out.Next, "add a destination file with `aggregate: "+spec.Aggregate+"` to "+c.Destinations)
	}
	if len(spec.CreatedBy) == 0 {
		out.Next = append(out.Next, "set created_by and canceled_by in "+spec.File+" to enable cancels, amounts and erasure")
	}
	out.Action = "written"
	return createFiles(files)
}

// hasDestination reports whether a destination file subscribes to the aggregate type.
func (c *sourceAddCmd) hasDestination(aggregate string) bool {
	set, _ := config.ParseSet(c.destinationDir().Files()) // only a hint depends on it
	return slices.ContainsFunc(set, func(s *config.Spec) bool { return s.Aggregate == aggregate })
}

func printAddedSource(w io.Writer, s addedSource) {
	if s.Action == "checked" {
		fmt.Fprintf(w, "%s\n", s.Text)
	} else {
		fmt.Fprintf(w, "wrote %s\n", s.File)
	}
	if s.Destination != "" {
		fmt.Fprintf(w, "wrote %s\n", s.Destination)
	}
	if s.Version > 0 {
		fmt.Fprintf(w, "source %s added, version %d; existing events are not delivered\n", s.Source, s.Version)
	}
	printWarnings(w, s.Warnings)
	for _, next := range s.Next {
		fmt.Fprintf(w, "  next: %s\n", next)
	}
}
