package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/dev"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/store/service"
)

// dirFlags locates the files of a project.
type dirFlags struct {
	Sources      string `help:"Directory of source files." default:"${sources}" env:"EBB_SOURCES" placeholder:"DIR"`
	Destinations string `help:"Directory of destination files." default:"${destinations}" env:"EBB_DESTINATIONS" placeholder:"DIR"`
}

func (f dirFlags) sourceDir() apply.Dir {
	return apply.Dir{Path: f.Sources, Optional: f.Sources == apply.SourceDir}
}

// projectSources returns the sources that `ebb up` would use in a new installation.
func projectSources(path string) apply.Dir {
	dir := dirFlags{Sources: path}.sourceDir()
	dir.Defaults = dev.BundledFiles(apply.SourceDir)
	return dir
}

func (f dirFlags) destinationDir() apply.Dir {
	return apply.Dir{Path: f.Destinations, Optional: f.Destinations == apply.DestinationDir}
}

type applyCmd struct {
	dirFlags
	DryRun bool          `help:"Print the plan and check every source's table and topic, without changing anything." xor:"mode"`
	Prune  bool          `help:"Remove the sources and destinations that have no file, and apply moves to another event." xor:"prune"`
	Watch  bool          `help:"For development: keep running, apply each change to the files, and retry those that fail." xor:"mode,prune"`
	Wait   time.Duration `help:"Wait up to this long, such as 2m, until every destination has a consumer or Go handler that is ready. Exit 1 otherwise." xor:"mode"`
	topicFlags
	connectorFlags
	connFlags
	slotFlag
	serverFlags
}

func (applyCmd) Help() string {
	return `Compares all files with the registered state, and applies sources, then Debezium connectors (if --connect is set), then
destinations. Running services pick up the changes without a restart. The files always win, so applying old files rolls
back. A destination does not receive the events from before it. If a new source's table has rows, the command prints
their count, and "ebb status" reports them until you decide about them with "ebb source backfill".

A source's file and its destinations' files are checked together. While one is invalid or refused, or an active
destination's file is missing, none of their changes is applied, and the previous versions keep running. The command
then exits nonzero, and "ebb status" reports the faulty file and the changes that wait for it until the next apply. A
file that cannot be parsed holds back the changes of every source. A new source is registered in any case.

A source or destination whose file is missing keeps running. That is no error unless a change waits for it, but
"ebb status" reports it. Only --prune removes it. The exception is a rename: a destination file with renamed_from removes
the former name without --prune, also with --watch.

A file that both drops and adds an event type is refused without --prune, once its destination or one that it runs after
has had a successful call. Open orders could get its call twice, or not at all. See examples/move-a-call for a
safe way to move a call.

A source's file is refused if its mapping matches none of the recent rows, while that of the active version matches some.
Any other mapping that matches none fails a dry run, and is only a warning without --dry-run.

Examples:

  ebb apply --dry-run
  ebb apply
  ebb apply --watch
  ebb apply --prune --dry-run
  ebb apply --connect http://127.0.0.1:8083 --set max.batch.size=4096`
}

func (c *applyCmd) Run(e *env, command *kong.Context) error {
	cfg := apply.Config{
		Sources: c.sourceDir(), Destinations: c.destinationDir(), MayLackFile: dev.IsBundled,
		Prune: c.Prune, DryRun: c.DryRun,
	}
	if c.Watch {
		return c.watch(e, cfg)
	}
	if err := rejectServerFlags(command); err != nil {
		return err
	}
	// As in `ebb up`, the sample's bundled destinations count as files for as long as its source is bundled too.
	if cfg.Destinations.Optional && !cfg.Sources.Exists() {
		cfg.Destinations.Retained = dev.BundledFiles(apply.DestinationDir)
	}
	open := e.openInstallation
	if c.DryRun {
		open = e.openInstallationIfRunning
	}
	installation, closeAll, err := open(c.connFlags, c.slotFlag, c.topicFlags, c.connectorFlags)
	if err != nil {
		return err
	}
	defer closeAll()
	cfg.Config = installation
	results, err := apply.Run(e.ctx, cfg)
	if cmderr.Is[*fs.PathError](err) || errors.Is(err, apply.ErrNoFiles) {
		return cmderr.Usage(fmt.Errorf("%w; check --sources and --destinations", err))
	}
	printErr := printList(e, results, func(w io.Writer, results []apply.Result) { printApplyResults(w, results, c.DryRun) })
	if err := errors.Join(err, printErr, apply.Failures(results)); err != nil {
		return err
	}
	if c.Wait == 0 {
		return nil
	}
	return apply.AwaitServed(e.ctx, cfg, c.Wait)
}

// rejectServerFlags fails if the command line has a flag that only a watcher uses. Their environment
// variables are allowed, because a deployment sets them for all of its processes.
func rejectServerFlags(command *kong.Context) error {
	for _, element := range command.Path {
		if element.Flag != nil && slices.Contains([]string{"ops", "hosts", "pool-size", "grace"}, element.Flag.Name) {
			return cmderr.Usage(fmt.Errorf("--%s requires --watch", element.Flag.Name))
		}
	}
	return nil
}

func (c *applyCmd) watch(e *env, cfg apply.Config) error {
	if err := c.resolveAddrs(true); err != nil {
		return err
	}
	installation, err := c.connectorFlags.configure(c.topicFlags.installation(c.connFlags), c.Namespace, c.slot(c.connFlags))
	if err != nil {
		return err
	}
	cfg.Config = installation
	setup := func(g *lifecycle.Group, ops *lifecycle.Ops, s *service.Session) error {
		cfg.Env = s.Env
		cfg.Store = s.Store
		cfg.Decoder = s.Codec
		watcher, err := apply.NewWatcher(cfg)
		if err != nil {
			return err
		}
		dev.AddWatcher(g, ops, s, watcher)
		return nil
	}
	limitMemory(0)
	return e.service(heartbeat.Apply, c.withSlot(c.connFlags), c.serverFlags).Run(e.ctx, 4, setup)
}

func printApplyResults(w io.Writer, results []apply.Result, dryRun bool) {
	for _, r := range results {
		fmt.Fprintln(w, escape(summarize(r, dryRun)))
		printConnectorChanges(w, r.Changes)
		printWarnings(w, r.Warnings)
		printPreview(w, r.Preview)
	}
}

// summarize returns a line such as "destination billing changed, version 2".
func summarize(r apply.Result, dryRun bool) string {
	subject := strings.TrimSpace(string(r.Kind) + " " + r.Name)
	action := string(r.Action)
	switch {
	case r.Action == apply.Failed:
		return subject + " failed"
	case r.Action == apply.Waiting:
		return subject + " waits for " + r.Reason
	case r.Action == apply.Kept:
		return subject + " has no file and stays active; --prune removes it"
	case dryRun && r.Action != apply.Unchanged:
		action = "would be " + action
	}
	line := subject + " " + action
	if r.Version > 0 {
		line += fmt.Sprintf(", version %d", r.Version)
	}
	if r.State != "" {
		line += ", " + string(r.State)
	}
	return line
}

func printWarnings(w io.Writer, warnings []string) {
	for _, warning := range warnings {
		fmt.Fprintf(w, "  warning: %s\n", escape(warning))
	}
}
