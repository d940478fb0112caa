// Command ebb runs Ebb's services, either individually or all in one process with `ebb up`.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"runtime/debug"
	"slices"
	"time"

	"github.com/alecthomas/kong"

	"github.com/ebbline/ebb/console/signin"
	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/embedded/pgserver"
	"github.com/ebbline/ebb/internal/lifecycle"
)

type cli struct {
	LogLevel slog.Level `help:"Least level to log: debug, info, warn or error." default:"info" env:"EBB_LOG_LEVEL"`
	LogJSON  bool       `help:"Log as JSON lines." env:"EBB_LOG_JSON"`
	JSON     bool       `help:"Print JSON: one document, or one line per item of a list; errors too." name:"json" env:"EBB_JSON"`
	By       string     `help:"Your name, as it is kept with what you change; by default your login name and the machine." env:"EBB_BY" placeholder:"NAME"`

	Version kong.VersionFlag `help:"Print the version."`

	Up          upCmd          `cmd:"" group:"Roles" help:"Run the whole pipeline in this process: database, broker, registry, relay and every role."`
	Producer    producerCmd    `cmd:"" group:"Roles" help:"Run the order service."`
	Consumer    consumerCmd    `cmd:"" group:"Roles" help:"Run the consumers of all destinations, or of one."`
	Compensator compensatorCmd `cmd:"" group:"Roles" help:"Undo what was done for orders that were refused or cancelled."`
	Relay       relayCmd       `cmd:"" group:"Roles" help:"Stream the outboxes from PostgreSQL to Kafka."`
	Console     consoleCmd     `cmd:"" group:"Roles" help:"Run the console: what is wrong now, and what to press."`
	Monitor     monitorCmd     `cmd:"" group:"Roles" help:"Watch the replication slot, the connector, an event on its way and what waits for destinations; delete old data."`
	Simulator   simulatorCmd   `cmd:"" group:"Roles" help:"Run the simulated destinations; show their rates and their ledger."`

	Migrate   migrateCmd   `cmd:"" group:"Set-up" help:"Set up the database, the topics and the schemas, or bring them to the newest version."`
	Config    configCmd    `cmd:"" group:"Set-up" help:"Destination files."`
	Connector connectorCmd `cmd:"" group:"Set-up" help:"Debezium's connector in Kafka Connect."`

	Status      statusCmd      `cmd:"" group:"Operation" help:"Say what is wrong now, and what helps: which orders wait, why, and what they are worth."`
	Why         whyCmd         `cmd:"" group:"Operation" help:"Say in a sentence why an order is as it is; any id leads to it."`
	Doctor      doctorCmd      `cmd:"" group:"Operation" help:"Check the set-up: database, slot, Kafka, registry, connector, destination files."`
	Saga        sagaCmd        `cmd:"" group:"Operation" help:"Look at sagas and move those that wait for a person."`
	Retry       retryCmd       `cmd:"" group:"Operation" help:"Retry parked steps: of one order, or of thousands."`
	Replay      replayCmd      `cmd:"" group:"Operation" help:"Send a destination the events that it has never got."`
	Cancel      cancelCmd      `cmd:"" group:"Operation" help:"Cancel orders: one, or thousands. What was done for them is undone."`
	Operations  operationsCmd  `cmd:"" group:"Operation" help:"Bulk operations: how far they are; pause, resume and stop them."`
	Destination destinationCmd `cmd:"" group:"Operation" help:"Pause and resume a destination, or compensate what is on hold because of it."`
	Dlq         dlqCmd         `cmd:"" group:"Operation" help:"Show the records that could not be read: a list, or one with all its bytes."`
	Redrive     redriveCmd     `cmd:"" group:"Operation" help:"Read dead letters again once their cause is corrected, or dismiss them."`
	Reconcile   reconcileCmd   `cmd:"" group:"Operation" help:"Compare the outboxes with Kafka, and list what is missing."`
	Retention   retentionCmd   `cmd:"" group:"Operation" help:"Delete finished orders, outbox rows and other data that is older than the retention."`
	Erase       eraseCmd       `cmd:"" group:"Operation" help:"Remove a customer's data from all tables."`
	Recover     recoverCmd     `cmd:"" group:"Operation" help:"Recover after a database restore or failover."`
	Demo        demoCmd        `cmd:"" group:"Operation" help:"Send orders, some of which are refused, and check how each ends against the simulated destinations."`
	Health      healthCmd      `cmd:"" group:"Operation" help:"Ask a role whether it is ready; for health checks of containers."`
}

// env holds the dependencies shared by all commands.
type env struct {
	ctx    context.Context //nolint:containedctx // it ends with the command
	log    *slog.Logger
	logTo  func(io.Writer) *slog.Logger // creates a logger configured by the flags
	stdout io.Writer
	stderr io.Writer
	json   bool   // print JSON
	by     string // name of the operator

	terminal io.Reader // standard input; nil unless it is a terminal

	gate *signin.Gate // nil unless the service serves the console or the order API
}

func main() {
	pgserver.MaybeSupervise()
	time.Local = time.UTC // keep logs, responses and pages independent of the host time zone
	if os.Getenv("GOGC") == "" {
		// Most allocations are short-lived and the live heap is small, so the default of 100 would
		// collect too often.
		debug.SetGCPercent(400)
	}
	ctx, cancel := lifecycle.Signals(context.Background())
	status := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	cancel()
	os.Exit(status)
}

// run parses the command line, runs the command and returns the exit status.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	var c cli
	exited := -1
	parser, err := newParser(&c, stdout, stderr, func(status int) { exited = status })
	if err != nil {
		fmt.Fprintln(stderr, "ebb:", err)
		return exitUsage
	}
	args = expected(args)
	command, err := parser.Parse(args)
	if exited >= 0 { // help or the version was printed
		return exited
	}
	e := &env{ctx: ctx, log: c.logTo(stderr), logTo: c.logTo, stdout: stdout, stderr: stderr, json: c.JSON || slices.Contains(args, "--json"), by: cmp.Or(c.By, account())}
	if err != nil {
		return e.fail(&usageError{fmt.Errorf("%w; see `%s --help`", err, nearest(err))})
	}
	if err := checkValues(command); err != nil {
		return e.fail(&usageError{err})
	}
	e.terminal = terminalInput()
	if err := command.Run(e); err != nil {
		return e.fail(err)
	}
	return exitOK
}

// expected rewrites an empty command line and the conventional "help" subcommand to --help.
func expected(args []string) []string {
	switch {
	case len(args) == 0:
		return []string{"--help"}
	case args[0] == "help":
		return append(slices.Clone(args[1:]), "--help")
	}
	return args
}

func newParser(c *cli, stdout, stderr io.Writer, exit func(status int)) (*kong.Kong, error) {
	return kong.New(c,
		kong.Name("ebb"),
		kong.Description("Transactional outbox, Kafka and HTTP sagas with compensation in reverse order."),
		kong.Writers(stdout, stderr),
		kong.Exit(exit),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, NoExpandSubcommands: true}),
		kong.Vars{
			"version": "ebb " + version(), "destinations": "consumers",
			"connector": connector.DefaultName, "prefix": connector.DefaultPrefix, "slot": cdc.DefaultSlot,
		},
	)
}

// nearest returns the command whose help is most relevant to a parse error.
func nearest(err error) string {
	var bad *kong.ParseError
	if !errors.As(err, &bad) || bad.Context == nil || bad.Context.Selected() == nil {
		return "ebb"
	}
	return bad.Context.Selected().FullPath()
}

func (c *cli) logTo(w io.Writer) *slog.Logger {
	options := &slog.HandlerOptions{Level: c.LogLevel}
	if c.LogJSON {
		return slog.New(slog.NewJSONHandler(w, options))
	}
	return slog.New(slog.NewTextHandler(w, options))
}

// release is set by the linker in release builds.
var release = ""

// version returns the release version, falling back to the module version.
func version() string {
	info, ok := debug.ReadBuildInfo()
	if release == "" && ok {
		return cmp.Or(info.Main.Version, "unknown")
	}
	return cmp.Or(release, "unknown")
}
