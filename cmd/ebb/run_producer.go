package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/services"
	"github.com/ebbline/ebb/internal/store/service"
	"github.com/ebbline/ebb/producer/sample/orderpages"
	"github.com/ebbline/ebb/producer/sample/orderservice"
	"github.com/ebbline/ebb/schemas"
)

type producerCmd struct {
	Serve   producerServeCmd   `cmd:"" default:"withargs" help:"Serve the order API and pages (default subcommand)."`
	Migrate producerMigrateCmd `cmd:"" help:"Create the order service's tables and register its event schemas."`
}

// sampleFlags locates the servers of the sample order service, which never uses Ebb's database.
type sampleFlags struct {
	SampleDSN string   `help:"Connection string of the order service's own database." name:"sample-dsn" env:"SAMPLE_DSN" placeholder:"DSN" group:"Connection" holds:"dsn"`
	Brokers   []string `help:"Kafka broker addresses." env:"EBB_BROKERS" placeholder:"HOST:PORT" group:"Connection" holds:"broker"`
	Registry  []string `help:"Schema registry URLs." env:"EBB_REGISTRY_URL" placeholder:"URL" group:"Connection" holds:"base-url"`
	namespaceFlag
	dataDirFlag
}

// resolve returns the service's addresses. Unset ones default to those of `ebb up`.
func (f sampleFlags) resolve(needBrokers bool) (connFlags, error) {
	db := dbFlags{DSN: f.SampleDSN, namespaceFlag: f.namespaceFlag, dataDirFlag: f.dataDirFlag}
	w := connFlags{dbFlags: db, Brokers: f.Brokers, Registry: f.Registry}
	if w.DSN == "" || len(w.Registry) == 0 {
		r, err := f.findRunFile()
		if err != nil {
			return w, err
		}
		w.runFile = r
		w.DSN = cmp.Or(w.DSN, r.Variables[orderservice.DSNVariable])
		w.Namespace = cmp.Or(w.Namespace, r.Namespace)
	}
	switch {
	case w.DSN == "" && w.runFile.Path != "":
		return w, errNoSample
	case w.DSN == "":
		return w, f.missingAddrError("--sample-dsn", orderservice.DSNVariable)
	}
	if len(w.Registry) == 0 {
		if err := w.fillFromRunFile(); err != nil {
			return w, err
		}
	}
	if err := w.resolveAddrs(needBrokers); err != nil {
		return w, err
	}
	if len(w.Registry) == 0 { // the sample's events are Avro in every installation
		return w, w.missingAddrError("--registry", "EBB_REGISTRY_URL")
	}
	return w, nil
}

var errNoSample = cmderr.Usage(errors.New("the sample order service is not a source of this installation; " +
	"to try it, run `ebb up` in an empty directory"))

// sampleConfig returns the order service's configuration. w.DSN is its database.
func (e *env) sampleConfig(w connFlags) (orderservice.Config, error) {
	conn := w.serviceConfig(e)
	env, err := conn.CheckedEnv(e.ctx)
	if err != nil {
		return orderservice.Config{}, err
	}
	registry, err := conn.RegistryConfig()
	return orderservice.Config{Env: env, Registry: registry}, err
}

type producerServeCmd struct {
	sampleFlags
	serverFlags
	authFlags
	HTTP       string `help:"Listen address for the order API and pages." default:"127.0.0.1:0" name:"http" env:"EBB_HTTP" placeholder:"HOST:PORT" holds:"listener"`
	ConsoleURL string `help:"URL at which browsers reach the console, for links from the pages." name:"console-url" env:"EBB_CONSOLE_URL" placeholder:"URL" holds:"name"`
	PublicURL  string `help:"URL at which browsers reach this service. If set, the address of its pages is printed once it is ready." name:"public-url" placeholder:"URL" holds:"name"`
	Simulator  string `help:"URL of a simulator to show in the pages, such as http://127.0.0.1:8090." env:"EBB_SIMULATOR_URL" placeholder:"URL" holds:"url"`
}

func (c *producerServeCmd) Run(e *env) error {
	if c.PoolSize != 0 && c.PoolSize < service.MinPoolSize {
		return cmderr.Usage(fmt.Errorf("the pool size (EBB_POOL_SIZE) must be at least %d, got %d", service.MinPoolSize, c.PoolSize))
	}
	w, err := c.resolve(true)
	if err != nil {
		return err
	}
	gate, err := c.newGate(e, c.HTTP)
	if err != nil {
		return err
	}
	cfg, err := e.sampleConfig(w)
	if err != nil {
		return err
	}
	limitMemory(0)
	svc := e.service("", connFlags{}, c.serverFlags) // the sample cannot write heartbeats to Ebb's database
	svc.API, err = svc.Listen(e.ctx, "http", c.HTTP)
	if err != nil {
		return err
	}
	defer svc.API.Close()
	return svc.Supervise(e.ctx, service.Task{
		Run: func(g *lifecycle.Group, ops *lifecycle.Ops) error {
			mux := http.NewServeMux()
			svc.Serve(g, "http", svc.API, services.PublicHandler(gate, ops, mux))
			return c.serve(e, cfg, g, ops, mux)
		},
	})
}

func (c *producerServeCmd) serve(e *env, cfg orderservice.Config, g *lifecycle.Group, ops *lifecycle.Ops, mux *http.ServeMux) error {
	sample, err := orderservice.New(e.ctx, cfg, orderservice.Options{
		PoolSize: c.PoolSize, ConsoleURL: c.ConsoleURL, SimulatorURL: c.Simulator, Authorize: authorizeSample,
	})
	if err != nil {
		return err
	}
	defer sample.Close()
	mux.Handle("GET /{$}", http.RedirectHandler(orderpages.Path, http.StatusFound))
	if err := sample.Register(g, ops, mux); err != nil {
		return err
	}
	if c.PublicURL != "" {
		g.Add("links", func(ctx context.Context) error { return c.printLinksWhenReady(ctx, e, ops) })
	}
	return g.Run(e.ctx)
}

// printLinksWhenReady prints the addresses to visit once all checks pass. It returns when ctx is
// canceled, because returning stops the service.
func (c *producerServeCmd) printLinksWhenReady(ctx context.Context, e *env, ops *lifecycle.Ops) error {
	for len(ops.Failures()) > 0 {
		if !sleep.For(ctx, 200*time.Millisecond) {
			return nil
		}
	}
	links := newSampleLinks(c.ConsoleURL, c.PublicURL, c.Simulator != "")
	if err := printOne(e, links, func(w io.Writer, links sampleLinks) { links.print(w) }); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}

// sampleLinks holds the addresses that a visitor of the sample starts from.
type sampleLinks struct {
	Console   string `json:"console,omitempty"`
	Sample    string `json:"sample"`
	Incidents string `json:"incidents,omitempty"` // empty without a simulator
}

func newSampleLinks(consoleURL, serviceURL string, simulated bool) sampleLinks {
	base := strings.TrimSuffix(serviceURL, "/")
	links := sampleLinks{Console: consoleURL, Sample: base + orderpages.Path}
	if simulated {
		links.Incidents = base + orderpages.IncidentsPath
	}
	return links
}

// print ends with the page to visit first.
func (l sampleLinks) print(w io.Writer) {
	if l.Console != "" {
		fmt.Fprintln(w, "Console:", l.Console)
	}
	if l.Incidents == "" {
		fmt.Fprintln(w, "Place an order:", l.Sample)
		return
	}
	fmt.Fprintln(w, "Cause an incident:", l.Incidents)
}

// sampleRoles holds the minimum role for each permission of the order service.
var sampleRoles = map[orderpages.Permission]signin.Role{
	orderpages.View:            signin.Viewer,
	orderpages.ChangeOrders:    signin.Operator,
	orderpages.ChangeSimulator: signin.Admin,
}

func authorizeSample(r *http.Request, p orderpages.Permission) (user string, err error) {
	u := signin.UserOf(r.Context())
	if u.Anonymous {
		return "", nil
	}
	return u.Name, signin.Require(r.Context(), sampleRoles[p])
}

type producerMigrateCmd struct{ sampleFlags }

func (producerMigrateCmd) Help() string {
	return `The database must exist. Run this command after "ebb admin migrate" and before "ebb apply". It is safe to rerun.`
}

func (c *producerMigrateCmd) Run(e *env) error {
	w, err := c.resolve(false)
	if err != nil {
		return err
	}
	cfg, err := e.sampleConfig(w)
	if err != nil {
		return err
	}
	registered, err := orderservice.Migrate(e.ctx, cfg)
	if err != nil {
		return err
	}
	return printOne(e, map[string][]schemas.Registration{"schemas": registered}, func(w io.Writer, _ map[string][]schemas.Registration) {
		fmt.Fprintln(w, "order database is up to date")
		printSchemas(w, registered)
	})
}
