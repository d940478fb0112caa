package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/ebbline/ebb/console/signin"
	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/destinations"
	"github.com/ebbline/ebb/consumers/host"
	"github.com/ebbline/ebb/consumers/worker"
	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/runfile"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/saga/service"
)

type upCmd struct {
	infraFlags
	keeping
	access
	hostsFlag
	Partitions    int32         `help:"Partition count for new topics, which limits the number of consumers per destination. A single process needs only one." default:"1"`
	Infra         bool          `help:"Run only the database, broker and schema registry, for use with services in separate processes."`
	HTTP          string        `help:"Listen address for the console and API. Defaults to 127.0.0.1:8080, or a free port if that one is in use." name:"http" env:"EBB_HTTP" placeholder:"HOST:PORT"`
	Ops           string        `help:"Listen address for the health, readiness and metrics endpoints." default:"127.0.0.1:0" env:"EBB_OPS" placeholder:"HOST:PORT"`
	SimulatorHTTP string        `help:"Listen address for the simulator. Defaults to 127.0.0.1:8090, or a free port if that one is in use." name:"simulator-http" placeholder:"HOST:PORT"`
	Destinations  string        `help:"Directory of destination files. The built-in files are used if the default directory does not exist." default:"${destinations}" type:"path" env:"EBB_DESTINATIONS"`
	Ledger        string        `help:"Path to the simulator's ledger file. Defaults to simulator.ledger in the data directory." name:"simulator-ledger" env:"EBB_SIMULATOR_LEDGER" placeholder:"FILE"`
	NoSimulator   bool          `help:"Disable the simulator and read destination addresses from the environment."`
	Quiet         bool          `help:"Disable random failures and rejections in the simulator."`
	Demo          int           `help:"Create N sample orders and print their outcomes. Logs are written to ebb.log in the data directory." placeholder:"N"`
	Exit          bool          `help:"Exit when the demo finishes."`
	Batch         int           `help:"Maximum number of step claims or results per transaction." default:"256"`
	Grace         time.Duration `help:"Shutdown grace period for in-flight requests and calls." default:"10s" env:"EBB_GRACE"`
	Pprof         string        `help:"Loopback listen address for net/http/pprof profiles." name:"pprof" placeholder:"HOST:PORT"`
	recordFlags
}

func (c *upCmd) Run(e *env, command *kong.Context) error {
	if err := rejectUnusedSettings(command, os.Environ()); err != nil {
		return err
	}
	if c.Exit && c.Demo == 0 {
		return &usageError{errors.New("--exit ends after the demo; give --demo N as well")}
	}
	if c.Demo > 0 && c.Users != "" {
		return &usageError{errors.New("--demo does not sign in; leave out --users")}
	}
	set, err := loadDestinations(c.Destinations)
	if err != nil {
		return &usageError{err}
	}
	lock, err := lockDir(c.Data)
	if err != nil {
		return err
	}
	defer lock.Close()
	if c.Infra {
		return c.runInfra(e)
	}
	gate, err := c.gate(e, c.HTTP)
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
		fmt.Fprintf(e.stdout, "starting; the log is in %s\n", log.Name())
	}
	// Open the listeners first, because starting the database is slow.
	at, err := c.listen(e.ctx)
	defer at.close()
	if err != nil {
		return err
	}
	in, err := startInfra(e, c.infraFlags, c.Partitions)
	if err != nil {
		return interrupted(e.ctx, err)
	}
	defer func() {
		if err := in.stop(e.ctx); err != nil {
			e.log.Warn("stopping", "error", err)
		}
	}()
	in.run.HTTP, in.run.Ops = "http://"+at.api.Addr().String(), "http://"+at.ops.Addr().String()
	if at.simulator != nil {
		in.run.Simulator = "http://" + at.simulator.Addr().String()
	}
	return interrupted(e.ctx, c.serve(e, in, set, at, gate))
}

// interrupted returns nil if err was caused by a shutdown signal, including during startup, and err
// otherwise.
func interrupted(ctx context.Context, err error) error {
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

// listeners holds the open listeners. simulator and pprof may be nil.
type listeners struct{ api, ops, simulator, pprof net.Listener }

func (c *upCmd) listen(ctx context.Context) (l listeners, err error) {
	if l.api, err = listen(ctx, c.HTTP, "127.0.0.1:8080", "--http"); err != nil {
		return l, err
	}
	if l.ops, err = lifecycle.Listen(ctx, c.Ops, "--ops"); err != nil {
		return l, err
	}
	if !c.NoSimulator {
		if l.simulator, err = listen(ctx, c.SimulatorHTTP, "127.0.0.1:8090", "--simulator-http"); err != nil {
			return l, err
		}
	}
	if c.Pprof != "" {
		l.pprof, err = listenPprof(ctx, c.Pprof)
	}
	return l, err
}

// listen listens on the given address. If none is given, it uses the default, falling back to a
// free port if that is in use.
func listen(ctx context.Context, given, usual, flag string) (net.Listener, error) {
	if given != "" {
		return lifecycle.Listen(ctx, given, flag)
	}
	if ln, err := lifecycle.Listen(ctx, usual, flag); err == nil {
		return ln, nil
	}
	return lifecycle.Listen(ctx, "127.0.0.1:0", flag)
}

func (l listeners) close() {
	for _, ln := range []net.Listener{l.api, l.ops, l.simulator, l.pprof} {
		if ln != nil {
			_ = ln.Close()
		}
	}
}

// serve runs all services on the running infrastructure until a signal arrives, the demo finishes,
// or a component fails.
func (c *upCmd) serve(e *env, in *infra, set []*config.Spec, at listeners, gate *signin.Gate) error {
	here := where{DSN: in.run.DSN, Brokers: in.run.Brokers, Registry: in.run.Registry}
	here.embedded.kafka, here.embedded.registry = true, true
	s, err := e.open(e.ctx, here, 24)
	if err != nil {
		return err
	}
	defer s.Close()
	if err := s.Admit(e.ctx); err != nil {
		return err
	}
	if err := applyAll(e, s, set); err != nil {
		return err
	}
	var g lifecycle.Group
	ops, mux := lifecycle.NewOps(), http.NewServeMux()
	service.AddIdentityCheck(&g, ops, s.Guard)
	ops.Check("postgres", s.Writable)
	in.watch(&g)
	if at.simulator != nil {
		sm, err := openSimulator(e, cmp.Or(c.Ledger, filepath.Join(c.Data, "simulator.ledger")), c.Quiet, c.Sync)
		if err != nil {
			return err
		}
		defer sm.Close()
		ops.Check("simulator", func(context.Context) error { return sm.Err() })
		// The simulator outlives the services that call it, so that in-flight calls get a response.
		stopSimulator := background(e, "simulator", func(ctx context.Context) error {
			return lifecycle.Serve(ctx, at.simulator, sm.Handler(), time.Second, c.Hosts...)
		})
		defer stopSimulator()
	}
	if err := c.addRoles(&g, ops, mux, s, in, e.log); err != nil {
		return err
	}
	if err := addTraces(e, &g, here, s.Pool, s.Kafka); err != nil {
		return err
	}
	g.Add("http", func(ctx context.Context) error {
		return lifecycle.Serve(ctx, at.api, public(s, gate, ops, mux), c.Grace, c.Hosts...)
	})
	g.Add("ops", func(ctx context.Context) error {
		return lifecycle.Serve(ctx, at.ops, ops.Handler(), c.Grace, c.Hosts...)
	})
	if at.pprof != nil {
		g.Add("pprof", func(ctx context.Context) error { return lifecycle.Serve(ctx, at.pprof, profiles(), time.Second) })
	}
	if err := in.run.Write(c.Data); err != nil {
		return err
	}
	e.log.Info("up", "api", in.run.HTTP, "ops", in.run.Ops, "simulator", in.run.Simulator, "addresses", runfile.Path(c.Data))
	c.addDemo(e, &g, in)
	err = e.runService(heartbeat.AllInOne, in.run.DSN, &g, ops)
	c.sayWhatIsOpen(e, s)
	return err
}

func applyAll(e *env, s *service.Session, set []*config.Spec) error {
	for _, file := range set {
		for _, w := range destinations.Warnings(file) {
			e.log.Warn("destination file", "problem", w.String())
		}
	}
	registered, err := s.Store.Versions(e.ctx)
	if err != nil {
		return err
	}
	if destinations.Ambiguous(set, registered) {
		return nil // consumers hold back and report the file, as with `ebb consumer`
	}
	changes, err := destinations.Apply(e.ctx, s.Store, set, sagastore.Replace)
	if err != nil {
		return err
	}
	for _, ch := range changes {
		if ch.Action != sagastore.Unchanged {
			e.log.Info("destination", "name", ch.Name, "change", string(ch.Action), "version", ch.Version)
		}
	}
	return nil
}

// background calls run in a goroutine outside the group. The returned function cancels it and waits
// for it to exit.
func background(e *env, name string, run func(ctx context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(e.ctx))
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := run(ctx); err != nil && ctx.Err() == nil {
			e.log.Error("ended", "part", name, "error", err)
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

func (c *upCmd) addRoles(g *lifecycle.Group, ops *lifecycle.Ops, mux *http.ServeMux, s *service.Session, in *infra, log *slog.Logger) error {
	orders, err := addProducer(g, ops, mux, s, log)
	if err != nil {
		return err
	}
	if err := addConsole(mux, s, orders, consoleSettings{slot: c.Slot, simulator: in.run.Simulator, envelope: c.envelope()}, log); err != nil {
		return err
	}
	if err := addRelay(g, ops, in.run.DSN, c.Slot, s.Kafka, s.Guard, log); err != nil {
		return err
	}
	addMonitor(g, ops, s.Store, s.Pool, s.Kafka, c.Slot, log)
	if err := addRetention(g, s.Store, c.keeping.config(s.Pool, c.Slot, log), log); err != nil {
		return err
	}
	p := host.NewProcess(g, s, worker.ProcessConfig{Worker: "up", Batch: c.Batch, Grace: c.Grace, Metrics: worker.NewMetrics(ops.Registry), Logger: log})
	addresses := lookup(in.run.Simulator)
	if err := addCompensator(g, ops, s, p, addresses, log); err != nil {
		return err
	}
	host.Add(g, ops, s, p, host.Config{Dir: c.Destinations, Worker: "up", Lookup: addresses, Envelope: c.envelope()}, log)
	g.Add("wake-ups", func(ctx context.Context) error {
		s.Store.Listen(ctx)
		return nil
	})
	return nil
}

// lookup is like config.OSLookup, but the URLs of the bundled destinations default to the
// simulator. Other destinations get no default because the simulator responds to unknown calls with
// 404, which would reject an order or count as a successful undo.
func lookup(simulated string) config.Lookup {
	ours := map[string]bool{}
	for _, name := range simulator.Destinations() {
		ours[strings.ToUpper(name)+"_URL"] = true
	}
	out := config.OSLookup()
	env := out.Env
	out.Env = func(name string) (string, bool) {
		if v, ok := env(name); ok || simulated == "" || !ours[name] {
			return v, ok
		}
		return simulated, true
	}
	return out
}

// loadDestinations loads the destination files in dir. If the default directory does not exist, it
// uses the embedded files so that the binary runs anywhere.
func loadDestinations(dir string) ([]*config.Spec, error) {
	if _, err := os.Stat(dir); errors.Is(err, os.ErrNotExist) && strings.HasSuffix(filepath.ToSlash(dir), "consumers") {
		return shippedDestinations()
	}
	return config.LoadDir(dir)
}

// sayWhatIsOpen prints, at shutdown, the number of unfinished sagas that will resume on the next
// start.
func (c *upCmd) sayWhatIsOpen(e *env, s *service.Session) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(e.ctx), grace)
	defer cancel()
	open, parked, err := s.Store.Unfinished(ctx)
	if err != nil {
		e.log.Warn("cannot tell what is still open", "error", err)
		return
	}
	next := ""
	if open > 0 {
		next = "; they go on at the next start"
	}
	fmt.Fprintf(e.stderr, "stopped: %d sagas open, %d parked%s\n", open, parked, next)
}
