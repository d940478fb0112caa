// Command ebb runs Ebb's services, either individually or all in one process.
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
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/embedded/pgserver"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/parse/timetext"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/recovery"
)

type cli struct {
	LogLevel slog.Level `help:"Minimum log level: debug, info, warn or error." default:"info" env:"EBB_LOG_LEVEL" group:"Global"`
	LogJSON  bool       `help:"Write logs as JSON lines." env:"EBB_LOG_JSON" group:"Global"`
	JSON     bool       `help:"Print output and errors as JSON. Lists are JSON Lines: one line per item, and no output if empty. Use jq -s to collect them into an array." name:"json" env:"EBB_JSON" group:"Global"`
	By       string     `help:"Operator name to record with changes. Defaults to your username and hostname." env:"EBB_BY" placeholder:"NAME" group:"Global"`
	// RequireBy is set by the Helm chart, because everyone has the same username in a pod.
	RequireBy bool `hidden:"" env:"EBB_REQUIRE_BY"`

	Version kong.VersionFlag `help:"Print the version." group:"Global"`

	Init       initCmd       `cmd:"" group:"Setup" help:"Create a project, with the files that deploy it."`
	Up         upCmd         `cmd:"" group:"Setup" help:"Run Ebb for development, with an embedded database, broker and schema registry."`
	Check      checkCmd      `cmd:"" group:"Setup" help:"Validate source and destination files and run their test cases, offline."`
	Test       testCmd       `cmd:"" group:"Setup" help:"Run whole orders through the files, and list how they end if something goes differently."`
	Apply      applyCmd      `cmd:"" group:"Setup" help:"Make the registered sources, connectors and destinations match the files."`
	Completion completionCmd `cmd:"" group:"Setup" help:"Print a shell completion script."`

	Status  statusCmd  `cmd:"" group:"Diagnosis and repair" help:"Show current problems, the affected aggregates and their value, and suggested fixes."`
	Why     whyCmd     `cmd:"" group:"Diagnosis and repair" help:"Explain an aggregate's current state, given any related ID."`
	Replay  replayCmd  `cmd:"" group:"Diagnosis and repair" help:"Send a destination the events that it missed, lost or received incorrectly."`
	Recover recoverCmd `cmd:"" group:"Diagnosis and repair" help:"Recover after a database restore or failover, or the loss of a slot or topic."`

	Saga        sagaCmd        `cmd:"" group:"Resources" help:"List and show sagas, and act on those that need it."`
	Destination destinationCmd `cmd:"" group:"Resources" help:"List, show, add, pause and resume destinations."`
	Source      sourceCmd      `cmd:"" group:"Resources" help:"List, show, add and remove the services whose events Ebb delivers."`
	Dlq         dlqCmd         `cmd:"" group:"Resources" help:"Retry or dismiss unreadable, unknown and held events, and undelivered outcomes."`
	Operation   operationCmd   `cmd:"" group:"Resources" help:"List, show, wait for, pause, resume and stop bulk operations."`

	Service runCmd   `cmd:"" group:"Deployment" name:"run" help:"Run one service, or all of them in one process."`
	Admin   adminCmd `cmd:"" group:"Deployment" help:"Maintain an installation."`
}

type runCmd struct {
	All         allCmd         `cmd:"" help:"Run the consumers, compensator, relay, monitor and console in one process."`
	Producer    producerCmd    `cmd:"" help:"Run the sample order service."`
	Consumer    consumerCmd    `cmd:"" help:"Run consumers for one or all destinations."`
	Compensator compensatorCmd `cmd:"" help:"Run the compensator, which undoes the steps of rejected or canceled aggregates."`
	Relay       relayCmd       `cmd:"" help:"Stream outbox events from PostgreSQL to Kafka."`
	Console     consoleCmd     `cmd:"" help:"Run the web console for diagnosing and resolving problems."`
	Monitor     monitorCmd     `cmd:"" help:"Monitor the replication slots, connectors, event delivery and destination backlogs, and delete expired data."`
	Simulator   simulatorCmd   `cmd:"" help:"Run simulated destinations and inspect their rates and ledger."`
	Demo        demoCmd        `cmd:"" help:"Create sample orders, some of which are rejected, and verify their outcomes against the simulator."`
}

type adminCmd struct {
	Migrate   migrateCmd   `cmd:"" help:"Create or upgrade the database schema, Kafka topics and event schemas."`
	Connector connectorCmd `cmd:"" help:"Stop or restart a source's Debezium connector in Kafka Connect."`
	Erase     eraseCmd     `cmd:"" help:"Erase a customer's data from all tables."`
	Retention retentionCmd `cmd:"" help:"Delete finished aggregates, outbox rows and other data older than the retention period."`
	Ready     readyCmd     `cmd:"" help:"Check whether a service is ready, for use as a container health check."`
	Idle      idleCmd      `cmd:"" help:"Wait until stopped, to keep a container running for other commands."`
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
	period   string // the command's times in words, or ""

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
	status := dispatch(ctx, os.Args[1:])
	cancel()
	os.Exit(status)
}

// dispatch runs a command in the project's Compose stack or in this process, and returns the exit status.
func dispatch(ctx context.Context, args []string) int {
	if slices.Equal(args, []string{"admin", "ready"}) {
		return runHealthCheck(&env{ctx: ctx, stdout: os.Stdout, stderr: os.Stderr, json: wantsJSON(args)})
	}
	err := execInStack(ctx, args)
	if err != nil {
		e := &env{ctx: ctx, stdout: os.Stdout, stderr: os.Stderr, json: wantsJSON(args)}
		return e.fail(err)
	}
	return run(ctx, args, os.Stdout, os.Stderr)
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
	if line := lineToComplete(); line != "" {
		printEscaped(stdout, completions(parser.Model.Node, line))
		return exitOK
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
		return e.fail(cmderr.Usage(fmt.Errorf("%w; see `%s --help`", withoutSecrets(err, args), helpCommand(err))))
	}
	if err := checkValues(command); err != nil {
		return e.fail(cmderr.Usage(err))
	}
	if err := checkSettings(command); err != nil {
		return e.fail(cmderr.Usage(err))
	}
	if err := checkOffsets(command, time.Now(), machineZone); err != nil {
		return e.fail(cmderr.Usage(err))
	}
	if c.RequireBy && strings.TrimSpace(c.By) == "" && isAudited(command) {
		return e.fail(cmderr.Usage(errors.New("add --by NAME: the audit log needs your name, and everyone here has the same username")))
	}
	e.period = describePeriod(command, time.Now())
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

const description = "Ebb delivers each order to the systems that need it, and undoes the completed steps if one of them rejects it."

// Help returns the text that follows the description in `ebb --help`.
func (cli) Help() string {
	return `To start, create an example project and follow its EXAMPLE.md:

  ebb init trial --example

To connect your own service, follow docs/tutorial.md in Ebb's repository.

If Ebb is already running, "ebb status" shows what needs action.`
}

func newParser(c *cli, stdout, stderr io.Writer, exit func(status int), extra ...kong.Option) (*kong.Kong, error) {
	options := []kong.Option{
		kong.Name("ebb"),
		kong.Description(description),
		kong.Writers(stdout, stderr),
		kong.Exit(exit),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, NoExpandSubcommands: true}),
		kong.Help(printHelp),
		kong.ValueFormatter(describeValue),
		kong.Groups{"Filters": "Filters:", "Connection": "Connection flags:", "Global": "Global flags:"},
		typeMapper(parseTime),
		typeMapper(readIDList),
		typeMapper(timetext.ParseDuration),
		kong.Vars{
			"version": "ebb " + version(), "sources": apply.SourceDir, "destinations": apply.DestinationDir,
			"states":    inspect.TermNamed("state").DescribeChoices(),
			"steps":     inspect.TermNamed("step").DescribeChoices(),
			"in_flight": recovery.DefaultInFlight.String(),
			"slot":      "[NAMESPACE_]" + names.Default.Slot(), "times": "1d, '2h ago', 09:00Z or 2026-12-24T09:00+01:00",
		},
	}
	return kong.New(c, append(options, extra...)...)
}

// flagGroups lists the groups of flags in the order in which help shows them, after the command's
// own flags.
var flagGroups = []string{"Filters", "Connection"}

// printHelp prints kong's help with the flags in the order of flagGroups. Kong shows groups as they
// first appear, so the flags are rearranged while it prints. Only the root describes the global flags.
func printHelp(options kong.HelpOptions, ctx *kong.Context) error {
	command := ctx.Selected()
	if command == nil {
		return kong.DefaultHelpPrinter(options, ctx)
	}
	global := ctx.Model.Flags
	own := command.Flags
	defer func() {
		ctx.Model.Flags = global
		command.Flags = own
	}()
	ctx.Model.Flags = nil
	command.Flags = slices.SortedStableFunc(slices.Values(own), func(a, b *kong.Flag) int { return groupRank(a) - groupRank(b) })
	if err := kong.DefaultHelpPrinter(options, ctx); err != nil {
		return err
	}
	_, err := fmt.Fprintln(ctx.Stdout, "\nGlobal flags: --json, --by and others; see \"ebb --help\".")
	return err
}

// describeValue returns the help of a flag or an argument. Kong shows a flag's default only in place
// of a placeholder, so a flag that has both gets a sentence for its default.
func describeValue(value *kong.Value) string {
	described := *value
	if value.Flag != nil && value.Flag.PlaceHolder != "" && value.Default != "" {
		described.Help += " Defaults to " + strconv.Quote(value.Default) + "."
	}
	return kong.DefaultHelpValueFormatter(&described)
}

func groupRank(f *kong.Flag) int {
	if f.Group == nil {
		return -1
	}
	return slices.Index(flagGroups, f.Group.Key)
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
