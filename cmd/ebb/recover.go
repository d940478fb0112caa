package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/setup"
	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/recovery"
	"github.com/ebbline/ebb/ops/republish"
	"github.com/ebbline/ebb/saga/service"
	"github.com/ebbline/ebb/sources"
)

type recoverCmd struct {
	connFlags
	connectFlags
	slotFlag
	Source      string        `help:"Recover only this source, while services keep running." placeholder:"NAME"`
	DryRun      bool          `help:"Report what was lost without changing anything. Some losses are found only while applying." name:"dry-run" xor:"dry"`
	Reason      string        `help:"Reason to record in the audit log." placeholder:"TEXT"`
	Since       time.Time     `help:"Republish events since this time, even if no loss is detected. Applies to Ebb's own database unless --source is set. Accepts ${times}." placeholder:"TIME"`
	Backfill    []string      `help:"Also send the rows written before this source was added. Destinations are called as for new events." placeholder:"SOURCE"`
	Release     []string      `help:"Send held outbox rows. Name a source to send all of its rows, or list rows in the order to send them." placeholder:"SOURCE[:ID]"`
	SkipHeld    bool          `help:"Permanently skip the held outbox rows that --release does not select."`
	NothingLost bool          `help:"Assert that no commits were lost, as after a planned switchover, so no step is in doubt. Rejected if Kafka shows otherwise." xor:"loss"`
	AcceptLoss  bool          `help:"Acknowledge the listed losses and let services resume." xor:"loss,dry"`
	Takeover    bool          `help:"Take over Kafka from another installation or a running copy of this database, causing its services to exit."`
	InFlight    time.Duration `help:"Maximum time that a sent request can remain in flight." default:"2m"`

	bar *progressBar
}

func (*recoverCmd) Help() string {
	return `Recovers from the loss of recent database commits, the replication slot or Kafka topics without calling any external
system. Lost commits are rebuilt from Kafka. A step that may have run without leaving a record is looked up, resent with
its idempotency key, or parked. The command is safe to interrupt and rerun.

Anything that cannot be restored is listed with the affected period, and services remain stopped until you pass
--accept-loss. The command refuses to run on another installation's database, or on a copy while services still use the
original.

With --source, the command repairs one source after the loss of its slot, publication or topic, or a restore of its
database. It lists the events that the service has lost, undoes none of them, and keeps the source stopped until you pass
--accept-loss. Without --source, it also recovers each source that requires it.

Rows written before their source was added, or older than the retention period, are not republished. If a row's age or
its order within its aggregate is unknown, the row is listed as held, and nothing is republished until you pass
--release or --skip-held.

If the Kafka Connect URL is set, the connector is stopped and its offsets are deleted. Run "ebb admin connector restart"
afterward. Pass --connect= to skip this when the relay is streaming.

Exits 0 if everything was restored or accepted, 1 if losses or held rows are listed, and 5 if the database is rejected,
services are still running, or Kafka contradicts --nothing-lost. With --dry-run, exits 1 if recovery is required.

Examples:

  ebb recover --dry-run
  ebb recover --reason "disk failure, restored to Monday 09:00"
  ebb recover --accept-loss --reason "reconciled with the payment provider"
  ebb recover --nothing-lost --reason "switchover to the standby in zone b"
  ebb recover --source booking
  ebb recover --source booking --release booking:7,booking:4 --skip-held
  ebb recover --connect http://127.0.0.1:8083`
}

func (c *recoverCmd) Run(e *env) error {
	if c.InFlight <= 0 {
		return cmderr.Usage(errors.New("--in-flight must be positive"))
	}
	c.bar = e.newProgressBar()
	stop, err := c.startInfra(e)
	if err != nil {
		return err
	}
	defer stop()
	s, err := c.session(e)
	if err != nil {
		return err
	}
	defer s.Close()
	client, ownConnector, err := c.connector(e)
	if err != nil {
		return err
	}
	cfg, err := c.config(e, s)
	if err != nil {
		return err
	}
	cfg.Connect, cfg.Connector = client, ownConnector
	if e.live {
		cfg.Progress = c.bar.update
	}
	if c.Source != "" {
		return c.recoverSource(e, cfg)
	}
	return c.recoverAll(e, cfg)
}

func (c *recoverCmd) recoverAll(e *env, cfg recovery.Config) error {
	if err := cfg.Stream.Validate(cfg.Stream.SourceSpecs()); err != nil {
		return cmderr.Usage(err)
	}
	out, err := recovery.Run(e.ctx, cfg)
	c.bar.clear()
	if err != nil {
		return e.dialer(c.connFlags).KafkaError(err)
	}
	if err := printOne(e, out, c.print); err != nil {
		return err
	}
	if c.DryRun && (out.Reason != "" || len(out.Stream.Reasons) > 0) {
		return errors.New("recovery is required: rerun the command without --dry-run")
	}
	problems := []error{out.Err()}
	for _, s := range out.Sources {
		if s.Err() != nil { // Ebb's database is recovered, so the cause must not determine the exit code
			problems = append(problems, errors.New(s.Err().Error()))
		}
	}
	return errors.Join(problems...)
}

// startInfra resolves the server addresses. If they belong to an `ebb up` that has exited, it
// runs the embedded servers until stop is called.
func (c *recoverCmd) startInfra(e *env) (stop func(), err error) {
	if err := c.resolveAddrs(true, true); err != nil {
		return nil, err
	}
	c.Slot = c.slot(c.connFlags)
	return e.reopenInfra(&c.connFlags, c.Slot)
}

// connector returns the Kafka Connect client and, without --source, the connector of Ebb's own stream.
// Both are nil if no Kafka Connect address is set.
func (c *recoverCmd) connector(e *env) (*connector.Client, *recovery.Connector, error) {
	if c.Connect == "" {
		return nil, nil, nil
	}
	client, err := c.client()
	if err != nil || c.Source != "" {
		return client, nil, err
	}
	own, err := recovery.FindConnector(e.ctx, client, c.mainConnector(c.Namespace))
	return client, own, err
}

// session opens an operator session with its own application name, so that its connections are not
// mistaken for a running service.
func (c *recoverCmd) session(e *env) (*service.Session, error) {
	w := c.withSlot(c.connFlags)
	w.app = "ebb-recover"
	return e.dialer(w).Session(e.ctx, 4)
}

func (c *recoverCmd) config(e *env, s *service.Session) (cfg recovery.Config, err error) {
	set, err := sources.Load(e.ctx, s.Pool)
	if err != nil {
		return cfg, err
	}
	cfg = recovery.Config{
		Env: s.Env, Store: s.Store, Codec: s.Codec,
		DryRun: c.DryRun, InFlight: c.InFlight, NothingLost: c.NothingLost, AcceptLoss: c.AcceptLoss, Takeover: c.Takeover,
		Who: e.operator, Reason: c.Reason,
		Stream: republish.Config{
			Env: s.Env, Store: s.Store, Decoder: s.Codec, Sources: set, Since: c.Since,
			Topics:    setup.OwnTopics(c.Namespace, c.partitions(), 0),
			Decisions: republish.Decisions{Backfill: c.Backfill, Release: c.Release, SkipHeld: c.SkipHeld},
		},
	}
	return cfg, nil
}

func (c *recoverCmd) print(w io.Writer, r recovery.Result) {
	printRecovery(w, r.Report)
	for _, reason := range r.Stream.Reasons {
		fmt.Fprintf(w, "events missing from Kafka: %s\n", reason)
	}
	if len(r.Stream.Reasons) > 0 {
		since := "all events"
		if !r.Stream.Since.IsZero() {
			since = "since " + formatTime(r.Stream.Since)
		}
		verb := "republished"
		if c.DryRun {
			verb = "to republish"
		}
		fmt.Fprintf(w, "outbox events %s: %d (%s)\n", verb, r.Stream.Events, since)
		if !r.Stream.ExpiredBefore.IsZero() {
			fmt.Fprintf(w, "Ebb's own events before %s were published and have expired from ebb.outbox; they cannot be republished\n",
				formatTime(r.Stream.ExpiredBefore))
		}
	}
	printConnectorState(w, r)
	for _, s := range r.Sources {
		c.printSource(w, s)
	}
}

func printConnectorState(w io.Writer, r recovery.Result) {
	lost := r.Reason != "" || len(r.Stream.Reasons) > 0
	switch c := r.Connector; {
	case c == nil, !lost && c.State != connector.Stopped:
	case !lost: // a prior recovery was killed just before exiting, or the relay is streaming
		fmt.Fprintf(w, "connector %s is stopped: run `ebb admin connector restart` to resume it, unless you use the relay\n", c.Name)
	case c.OffsetsDeleted:
		fmt.Fprintf(w,
			"connector %s is stopped and its offsets were deleted: run `ebb admin connector restart` to resume it, unless you use the relay\n", c.Name)
	default:
		fmt.Fprintf(w, "connector %s is %s: it will be stopped and its offsets deleted\n", c.Name, c.State)
	}
}

func printRecovery(w io.Writer, r *recovery.Report) {
	if r.Reason == "" {
		fmt.Fprintf(w, "the database matches Kafka (%s); no data was lost\n", r.Server)
		return
	}
	var events []string
	for _, topic := range slices.Sorted(maps.Keys(r.Events)) {
		events = append(events, fmt.Sprintf("%d in %s", r.Events[topic], topic))
	}
	fmt.Fprintf(w, "reason      %s\n", r.Reason)
	if !r.From.IsZero() {
		fmt.Fprintf(w, "period      %s to %s\n", formatTime(r.From), formatTime(r.To))
	}
	found := cmp.Or(strings.Join(events, ", "), "0")
	if len(r.Losses) == 0 {
		fmt.Fprintf(w, "events lost %s\n", found)
	} else {
		fmt.Fprintf(w, "events lost unknown (found in Kafka: %s)\n", found)
	}
	for _, loss := range r.Losses {
		fmt.Fprintf(w, "LOSS        %s  %s\n", formatTime(loss.From), loss.Description)
	}
	d := r.Changes
	if d == nil {
		return
	}
	fmt.Fprintf(w, "in doubt    %d steps, of which %d require operator action\n", d.InDoubt, d.Parked)
	for _, decision := range d.Decisions {
		fmt.Fprintf(w, "restored    %s\n", decision)
	}
	printManualSteps(w, d.Manual)
	if r.Err() == nil {
		fmt.Fprintf(w, "services can be started; run %s to list sagas that require operator action\n",
			suggest.ListSagasNeedingAttention().Code())
	}
}

// printManualSteps lists the steps that require operator action. Undos that depend on a future
// cancel are only counted, since there can be one for every restored aggregate.
func printManualSteps(w io.Writer, steps []recovery.ManualStep) {
	ifCanceled := map[string]int{}
	for _, t := range steps {
		if t.IfCanceled {
			ifCanceled[t.Destination]++
		} else {
			fmt.Fprintf(w, "operator    %s/%s: %s %s requires operator action: %s\n",
				t.Source, escape(t.AggregateID), t.Destination, t.Direction, t.Reason)
		}
	}
	for _, dest := range slices.Sorted(maps.Keys(ifCanceled)) {
		fmt.Fprintf(w, "operator    %s undo steps that will require operator action if their aggregate is canceled: %d\n", dest, ifCanceled[dest])
	}
}
