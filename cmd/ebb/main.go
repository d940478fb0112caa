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
	"github.com/willabides/kongplete"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/console/signin"
	"github.com/ebbline/ebb/embedded/pgserver"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/internal/timetext"
)

type cli struct {
	LogLevel slog.Level `help:"Minimum log level: debug, info, warn or error." default:"info" env:"EBB_LOG_LEVEL"`
	LogJSON  bool       `help:"Write logs as JSON lines." env:"EBB_LOG_JSON"`
	JSON     bool       `help:"Print output and errors as JSON. Lists are JSON Lines: one line per item, and no output if empty. Use jq -s to collect them into an array." name:"json" env:"EBB_JSON"`
	By       string     `help:"Operator name to record with changes. Defaults to your username and hostname." env:"EBB_BY" placeholder:"NAME"`

	Version kong.VersionFlag `help:"Print the version."`

	Up          upCmd          `cmd:"" group:"Services" help:"Run all services in one process, with an embedded database, broker, schema registry and relay."`
	Producer    producerCmd    `cmd:"" group:"Services" help:"Run the order service."`
	Consumer    consumerCmd    `cmd:"" group:"Services" help:"Run consumers for one or all destinations."`
	Compensator compensatorCmd `cmd:"" group:"Services" help:"Run the compensator, which undoes the steps of rejected or canceled orders."`
	Relay       relayCmd       `cmd:"" group:"Services" help:"Stream outbox events from PostgreSQL to Kafka."`
	Console     consoleCmd     `cmd:"" group:"Services" help:"Run the web console for diagnosing and resolving problems."`
	Monitor     monitorCmd     `cmd:"" group:"Services" help:"Monitor the replication slot, connector, event delivery and destination backlogs, and delete expired data."`
	Simulator   simulatorCmd   `cmd:"" group:"Services" help:"Run simulated destinations and inspect their rates and ledger."`

	Init       initCmd       `cmd:"" group:"Setup" help:"Create a minimal project with one source and one destination."`
	Migrate    migrateCmd    `cmd:"" group:"Setup" help:"Create or upgrade the database schema, Kafka topics and event schemas."`
	Source     sourceCmd     `cmd:"" group:"Setup" help:"Add, check, list and remove the services whose events Ebb delivers."`
	Config     configCmd     `cmd:"" group:"Setup" help:"Validate, test and apply destination files."`
	Connector  connectorCmd  `cmd:"" group:"Setup" help:"Manage the Debezium connector in Kafka Connect."`
	Completion completionCmd `cmd:"" group:"Setup" help:"Print a shell completion script."`

	Status      statusCmd      `cmd:"" group:"Operations" help:"Show current problems, the affected orders and their value, and suggested fixes."`
	Why         whyCmd         `cmd:"" group:"Operations" help:"Explain an order's current state, given any related ID."`
	Doctor      doctorCmd      `cmd:"" group:"Operations" help:"Check the database, replication slot, Kafka, schema registry, connector and destination files."`
	Saga        sagaCmd        `cmd:"" group:"Operations" help:"Inspect sagas and resolve those that require operator action."`
	Retry       retryCmd       `cmd:"" group:"Operations" help:"Retry parked steps for one order or in bulk."`
	Replay      replayCmd      `cmd:"" group:"Operations" help:"Backfill events that a destination missed."`
	Cancel      cancelCmd      `cmd:"" group:"Operations" help:"Cancel one or more orders and compensate their sagas."`
	Operations  operationsCmd  `cmd:"" group:"Operations" help:"Inspect, pause, resume and stop bulk operations."`
	Destination destinationCmd `cmd:"" group:"Operations" help:"Add, list, pause and resume destinations, or compensate their held sagas."`
	Dlq         dlqCmd         `cmd:"" group:"Operations" help:"List unreadable records and undelivered outcomes, or show one in full."`
	Redrive     redriveCmd     `cmd:"" group:"Operations" help:"Reprocess dead letters after fixing the cause, or dismiss them."`
	Reconcile   reconcileCmd   `cmd:"" group:"Operations" help:"List outbox events that are missing from Kafka."`
	Retention   retentionCmd   `cmd:"" group:"Operations" help:"Delete finished orders, outbox rows and other data older than the retention period."`
	Erase       eraseCmd       `cmd:"" group:"Operations" help:"Erase a customer's data from all tables."`
	Recover     recoverCmd     `cmd:"" group:"Operations" help:"Recover after a database restore or failover."`
	Demo        demoCmd        `cmd:"" group:"Operations" help:"Create sample orders, some of which are rejected, and verify their outcomes against the simulator."`
	Health      healthCmd      `cmd:"" group:"Operations" help:"Check whether a service is ready, for use as a container health check."`
}

// env holds the dependencies shared by all commands.
type env struct {
	ctx      context.Context
	log      *slog.Logger
	logTo    func(io.Writer) *slog.Logger // creates a logger configured by the flags
	stdout   io.Writer
	stderr   io.Writer
	json     bool   // print JSON
	operator string // name of the operator

	terminal io.Reader // standard input; nil unless it is a terminal
	live     bool      // output is text on a terminal, so it can be redrawn

	gate *signin.Gate // nil unless the service serves the console or the order API
	// onReady, if set, is called when the service first becomes ready.
	onReady func()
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
	kongplete.Complete(parser)
	if exited >= 0 { // the shell asked for completions
		return exited
	}
	args = normalizeHelpArgs(args)
	command, err := parser.Parse(args)
	if exited >= 0 { // help or the version was printed
		return exited
	}
	e := &env{
		ctx: ctx, log: c.logTo(stderr), logTo: c.logTo, stdout: stdout, stderr: stderr,
		json: c.JSON || slices.Contains(args, "--json"), operator: cmp.Or(c.By, osUser()),
	}
	if err != nil {
		return e.fail(cmderr.Usage(fmt.Errorf("%w; see `%s --help`", err, helpCommand(err))))
	}
	if err := checkValues(command); err != nil {
		return e.fail(cmderr.Usage(err))
	}
	e.terminal = terminalInput()
	e.live = !e.json && canRedraw(stdout) && canRedraw(stderr)
	if err := command.Run(e); err != nil {
		return e.fail(err)
	}
	return exitOK
}

// normalizeHelpArgs rewrites an empty command line and the conventional "help" subcommand to
// --help.
func normalizeHelpArgs(args []string) []string {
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
		kong.Description("Run HTTP sagas with reverse-order compensation on a transactional outbox and Kafka."),
		kong.Writers(stdout, stderr),
		kong.Exit(exit),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, NoExpandSubcommands: true}),
		typeMapper(parseTime),
		typeMapper(timetext.ParseDuration),
		kong.Vars{
			"version": "ebb " + version(), "destinations": "consumers",
			"connector": "[NAMESPACE-]" + names.Default.Connector(),
			"slot":      "[NAMESPACE_]" + names.Default.Slot(), "times": "1d, '2h ago', 09:00 or 2026-12-24 (UTC)",
		},
	)
}

// helpCommand returns the command whose help is most relevant to a parse error.
func helpCommand(err error) string {
	var parseErr *kong.ParseError
	if !errors.As(err, &parseErr) || parseErr.Context == nil || parseErr.Context.Selected() == nil {
		return "ebb"
	}
	return parseErr.Context.Selected().FullPath()
}

func (c *cli) logTo(w io.Writer) *slog.Logger {
	options := &slog.HandlerOptions{Level: c.LogLevel}
	if c.LogJSON {
		return slog.New(slog.NewJSONHandler(w, options))
	}
	return slog.New(slog.NewTextHandler(w, options))
}
