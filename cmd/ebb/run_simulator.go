package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/dev"
	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/kafka/auth"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/process/runfile"
)

type simulatorCmd struct {
	Serve  simulatorServeCmd  `cmd:"" default:"withargs" help:"Serve the simulated destinations (default subcommand)."`
	Rates  simulatorRatesCmd  `cmd:"" help:"Show or set failure rates, rejection rates and latencies."`
	Ledger simulatorLedgerCmd `cmd:"" help:"List the actions that the simulated destinations performed and undid."`
}

type simulatorServeCmd struct {
	hostsFlag
	HTTP   string `help:"Listen address for the simulator." default:"127.0.0.1:8090" name:"http" env:"EBB_HTTP" placeholder:"HOST:PORT" holds:"listener"`
	Ledger string `help:"Path to the ledger file." default:".ebb/simulator.ledger" type:"path" env:"EBB_SIMULATOR_LEDGER"`
	Quiet  bool   `help:"Disable random failures and rejections."`
}

func (simulatorServeCmd) Help() string {
	return `Example:

  ebb run simulator --http 127.0.0.1:8090 --ledger simulator.ledger`
}

func (c *simulatorServeCmd) Run(e *env) error {
	ln, err := lifecycle.Listen(e.ctx, c.HTTP, "--http")
	if err != nil {
		return err
	}
	defer ln.Close()
	return dev.ServeSimulator(e.ctx, ln, simulatorConfig(e, c.Ledger, c.Quiet, true), shutdownTimeout, c.Hosts)
}

func simulatorConfig(e *env, ledger string, quiet, sync bool) simulator.Config {
	cfg := simulator.Config{LedgerPath: ledger, NoSync: !sync, Logger: e.log}
	if quiet {
		cfg.Settings = simulator.Quiet()
	}
	return cfg
}

// simulatorFlags holds the flags that locate the simulator.
type simulatorFlags struct {
	dataDirFlag
	URL string `help:"Simulator URL, such as http://127.0.0.1:8090." env:"EBB_SIMULATOR_URL" placeholder:"URL" name:"url" holds:"url"`
}

// simulator returns a client for the simulator at the given address, defaulting to the one in the
// run file.
func (e *env) simulator(flags simulatorFlags) (*simulator.Client, error) {
	base, from, err := flags.resolveURL("the simulator", flags.URL, "EBB_SIMULATOR_URL", func(r runfile.File) string { return r.Simulator })
	if err != nil {
		return nil, err
	}
	client := simulator.NewClient(base, &http.Client{Timeout: time.Minute})
	_, err = client.Settings(e.ctx)
	switch {
	case cmderr.Is[*simulator.APIError](err):
		return nil, fmt.Errorf("%w%s", err, from)
	case err != nil:
		return nil, cmderr.Unreachable(fmt.Errorf("%w%s", &auth.UnreachableError{Server: "the simulator", Err: err}, from))
	}
	return client, nil
}

type simulatorLedgerCmd struct {
	simulatorFlags
	ID          string `arg:"" optional:"" help:"Aggregate ID." nonempty:""`
	Destination string `help:"Select the actions of this destination." placeholder:"NAME" nonempty:""`
	Check       bool   `help:"List only duplicate actions and incorrect undos. Exits 1 if any are found."`
}

func (simulatorLedgerCmd) Help() string {
	return `Examples:

  ebb run simulator ledger 21
  ebb run simulator ledger --destination billing --json | jq -r .amount
  ebb run simulator ledger --check`
}

func (c *simulatorLedgerCmd) Run(e *env) error {
	client, err := e.simulator(c.simulatorFlags)
	if err != nil {
		return err
	}
	effects, err := client.Effects(e.ctx, simulator.Filter{Aggregate: c.ID, Destination: c.Destination})
	if err != nil {
		return err
	}
	if !c.Check {
		return printList(e, effects, printEffects)
	}
	found := simulator.Check(effects)
	err = printList(e, found, func(w io.Writer, found []simulator.Violation) {
		for _, v := range found {
			fmt.Fprintln(w, escape(v.String()))
		}
		if len(found) == 0 {
			fmt.Fprintln(w, "no violations")
		}
	})
	if err == nil && len(found) > 0 {
		err = fmt.Errorf("the ledger has %d violations", len(found))
	}
	return err
}

func printEffects(w io.Writer, effects []simulator.Effect) {
	rows := make([][]string, len(effects))
	for i, f := range effects {
		rows[i] = []string{
			f.Aggregate, strconv.FormatInt(f.Seq, 10), formatTime(f.At), f.Destination, string(f.Direction), string(f.Kind), f.Resource,
			orDash(strings.TrimSpace(f.Amount + " " + f.Currency)),
		}
	}
	printTable(w, "effects", []string{"AGGREGATE", "SEQ", "AT", "DESTINATION", "DIRECTION", "KIND", "RESOURCE", "AMOUNT"}, rows)
}

type simulatorRatesCmd struct {
	simulatorFlags
	Quiet   bool                     `help:"Reset all failure and rejection rates to 0 before applying other changes."`
	Set     []string                 `arg:"" help:"Failure rates as KEY=DECIMAL, such as billing.charge=0.3. Use * to match all keys." optional:"" name:"key=rate"`
	Reject  map[string]string        `help:"Probability that a destination rejects an order." placeholder:"NAME=DECIMAL"`
	Latency map[string]time.Duration `help:"Maximum call latency for a destination." placeholder:"NAME=DURATION"`
}

func (simulatorRatesCmd) Help() string {
	return `Examples:

  ebb run simulator rates
  ebb run simulator rates billing.charge=0.3 '*=0.05' --latency billing=20ms
  ebb run simulator rates --quiet`
}

func (c *simulatorRatesCmd) Run(e *env) error {
	change, err := c.change()
	if err != nil {
		return cmderr.Usage(err)
	}
	client, err := e.simulator(c.simulatorFlags)
	if err != nil {
		return err
	}
	settings, err := client.ChangeSettings(e.ctx, change)
	if rejected, ok := errors.AsType[*simulator.APIError](err); ok && rejected.Status == http.StatusUnprocessableEntity {
		return cmderr.Usage(errors.New(rejected.Message))
	}
	if err != nil {
		return err
	}
	return printOne(e, settings, printSettings)
}

// change parses the flags into settings, reporting all errors together.
func (c *simulatorRatesCmd) change() (simulator.Settings, error) {
	var problems []error
	rate := func(text string) simulator.Rate {
		r, err := simulator.ParseRate(text)
		problems = append(problems, err)
		return r
	}
	out := simulator.Settings{
		Rates: map[string]simulator.Rate{}, Rejections: map[string]simulator.Rate{}, Latency: map[string]simulator.Duration{},
	}
	if c.Quiet {
		out.Rates["*"] = 0
		out.Rejections["*"] = 0
		out.RefuseRefunds = new(false)
	}
	for _, pair := range c.Set {
		key, text, _ := strings.Cut(pair, "=")
		out.Rates[key] = rate(text)
	}
	for name, text := range c.Reject {
		out.Rejections[name] = rate(text)
	}
	for name, latency := range c.Latency {
		out.Latency[name] = simulator.Duration(latency)
	}
	return out, errors.Join(problems...)
}

func printSettings(w io.Writer, s simulator.Settings) {
	var rows [][]string
	for _, key := range slices.Sorted(maps.Keys(s.Rates)) {
		rows = append(rows, []string{key, s.Rates[key].String()})
	}
	printTable(w, "rates", []string{"CALL", "FAILURE RATE"}, rows)
	fmt.Fprintln(w)
	rows = nil
	for _, d := range simulator.Destinations() {
		rows = append(rows, []string{d, s.Rejections[d].String(), time.Duration(s.Latency[d]).String()})
	}
	printTable(w, "destinations", []string{"DESTINATION", "REJECTION RATE", "LATENCY"}, rows)
	if s.RefusesRefunds() {
		fmt.Fprintln(w, "\nbilling refuses all refunds; --quiet allows them again")
	}
}
