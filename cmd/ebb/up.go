package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/alecthomas/kong"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/dev"
	"github.com/ebbline/ebb/cmd/internal/infra"
	"github.com/ebbline/ebb/cmd/internal/project"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/process/lifecycle"
)

type upCmd struct {
	infraFlags
	eventFormatFlag
	retentionFlags
	authFlags
	hostsFlag
	poolFlag
	dirFlags
	memoryFlag
	batchFlag
	auditFlag
	failoverFlag
	Partitions    int32         `help:"Partition count for new topics, which limits the number of consumers per destination. A single process needs only one." default:"1"`
	Infra         bool          `help:"Run only the database, broker and schema registry, for use with services in separate processes."`
	HTTP          string        `help:"Listen address for the console and API. Defaults to 127.0.0.1:8080, or a free port if that one is in use." name:"http" env:"EBB_HTTP" placeholder:"HOST:PORT" holds:"listener"`
	Ops           string        `help:"Listen address for the health, readiness and metrics endpoints." default:"127.0.0.1:0" env:"EBB_OPS" placeholder:"HOST:PORT" holds:"listener"`
	SimulatorHTTP string        `help:"Listen address for the simulator. Defaults to 127.0.0.1:8090, or a free port if that one is in use." name:"simulator-http" placeholder:"HOST:PORT" holds:"listener"`
	Ledger        string        `help:"Path to the simulator's ledger file. Defaults to simulator.ledger in the data directory." name:"simulator-ledger" env:"EBB_SIMULATOR_LEDGER" placeholder:"FILE"`
	NoSimulator   bool          `help:"Disable the simulator and read destination addresses from the environment."`
	Quiet         bool          `help:"Disable random failures and rejections in the simulator."`
	Demo          int           `help:"Create N sample orders and print their outcomes. Logs are written to ebb.log in the data directory." placeholder:"N"`
	Exit          bool          `help:"Exit when the demo finishes."`
	Grace         time.Duration `help:"Maximum time for in-flight work at shutdown. By default, calls may use their whole timeout, and HTTP requests have 10s." env:"EBB_GRACE" placeholder:"DURATION"`
	Pprof         string        `help:"Loopback listen address for net/http/pprof profiles." name:"pprof" placeholder:"HOST:PORT" holds:"listener"`
}

func (upCmd) Help() string {
	return `This is for development, and not for production, because its broker is only a stand-in for Kafka. To run Ebb as one
process in production, use "ebb run all".

If neither --event-format nor EBB_EVENT_FORMAT is set, the format comes from that variable in the project's .env file. No
other line of that file is used.`
}

func (c *upCmd) Run(e *env, command *kong.Context) error {
	if err := rejectUnusedSettings(command, os.Environ()); err != nil {
		return err
	}
	if err := c.checkAuditInterval(); err != nil {
		return err
	}
	if c.Exit && c.Demo == 0 {
		return cmderr.Usage(errors.New("--exit requires --demo N"))
	}
	if c.Demo > 0 && c.Users != "" {
		return cmderr.Usage(errors.New("--demo cannot be combined with --users"))
	}
	c.Slot = cmp.Or(c.Slot, c.Namespace.Slot())
	if c.Demo > 0 && !c.hasSampleFile() {
		return fmt.Errorf("--demo: %w", errNoSample)
	}
	if c.EventFormat == "" {
		format, err := readEventFormat(project.SettingsFile)
		if err != nil {
			return err
		}
		c.EventFormat = format
	}
	lock, err := infra.Lock(c.Data)
	if err != nil {
		return err
	}
	defer lock.Close()
	if c.Infra {
		return c.runInfra(e)
	}
	if err := c.checkDirs(); err != nil {
		return err
	}
	gate, err := c.newGate(e, c.HTTP)
	if err != nil {
		return err
	}
	if c.Demo > 0 {
		log, err := c.openLog()
		if err != nil {
			return err
		}
		defer log.Close()
		e.log = e.logTo(log)
		fmt.Fprintf(e.stdout, "Logs: %s\n\n", log.Name())
	}
	// Open the listeners first, because starting the database is slow.
	listeners, err := c.listen(e.ctx, c.simulates())
	if err != nil {
		listeners.Close()
		return err
	}
	defer listeners.Close()
	servers, err := c.startInfra(e)
	if err != nil {
		return ignoreInterrupt(e.ctx, err)
	}
	defer func() {
		if err := servers.Stop(e.ctx); err != nil {
			e.log.Warn("failed to stop embedded servers", "error", err)
		}
	}()
	if c.Demo > 0 && !c.runsSample(servers) {
		return fmt.Errorf("--demo: %w", errNoSample)
	}
	servers.RunFile.HTTP = "http://" + listeners.API.Addr().String()
	servers.RunFile.Ops = "http://" + listeners.Ops.Addr().String()
	if listeners.Simulator != nil {
		servers.RunFile.Simulator = "http://" + listeners.Simulator.Addr().String()
	}
	return ignoreInterrupt(e.ctx, c.serve(e, servers, listeners, gate))
}

// checkDirs rejects a mistyped directory before the slow start of the servers.
func (c *upCmd) checkDirs() error {
	for _, dir := range []apply.Dir{c.sourceDir(), c.destinationDir()} {
		if dir.Optional || dir.Path == "" {
			continue
		}
		if _, err := os.Stat(dir.Path); err != nil {
			return cmderr.Usage(fmt.Errorf("%w; check --sources and --destinations", err))
		}
	}
	return nil
}

// ignoreInterrupt returns nil if err was caused by a shutdown signal, including during startup, and
// err otherwise.
func ignoreInterrupt(ctx context.Context, err error) error {
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// openLog opens the log file of a demo, so that the terminal shows only the orders.
func (c *upCmd) openLog() (*os.File, error) {
	flags := os.O_CREATE | os.O_WRONLY | os.O_APPEND
	if c.Fresh {
		flags |= os.O_TRUNC
	}
	return os.OpenFile(filepath.Join(c.Data, "ebb.log"), flags, 0o600)
}

// dirs returns the directories to apply. With the sample, its bundled files replace a default
// directory that does not exist at startup. One that disappears later is reported instead, so that
// moving it does not roll its destinations back to the bundled files. Bundled destinations stay in
// effect beside the user's first files, so that orders do not complete without them.
func (c *upCmd) dirs(servers *infra.Servers) (sourceDir, destinationDir apply.Dir) {
	sourceDir = c.sourceDir()
	destinationDir = c.destinationDir()
	if !c.runsSample(servers) {
		return sourceDir, destinationDir
	}
	if !sourceDir.Exists() {
		sourceDir.Defaults = dev.BundledFiles(apply.SourceDir)
	}
	if !destinationDir.Exists() {
		destinationDir.Defaults = dev.BundledFiles(apply.DestinationDir)
	}
	if destinationDir.Optional && (!sourceDir.Exists() || !destinationDir.Exists()) {
		destinationDir.Retained = dev.BundledFiles(apply.DestinationDir)
	}
	return sourceDir, destinationDir
}

// simulates reports whether to run the simulator: for the sample, or on request.
func (c *upCmd) simulates() bool {
	return !c.NoSimulator && (c.hasSampleFile() || c.SimulatorHTTP != "" || c.Ledger != "")
}

func (c *upCmd) listen(ctx context.Context, simulator bool) (l dev.Listeners, err error) {
	l.API, err = listen(ctx, c.HTTP, "127.0.0.1:8080", "--http")
	if err != nil {
		return l, err
	}
	l.Ops, err = lifecycle.Listen(ctx, c.Ops, "--ops")
	if err != nil {
		return l, err
	}
	if simulator {
		l.Simulator, err = listen(ctx, c.SimulatorHTTP, "127.0.0.1:8090", "--simulator-http")
		if err != nil {
			return l, err
		}
	}
	if c.Pprof != "" {
		l.Pprof, err = listenPprof(ctx, c.Pprof)
	}
	return l, err
}

// listen listens on the given address. If none is given, it uses the default, falling back to a
// free port if that is in use.
func listen(ctx context.Context, addr, fallback, flag string) (net.Listener, error) {
	if addr != "" {
		return lifecycle.Listen(ctx, addr, flag)
	}
	if ln, err := lifecycle.Listen(ctx, fallback, flag); err == nil {
		return ln, nil
	}
	return lifecycle.Listen(ctx, "127.0.0.1:0", flag)
}
