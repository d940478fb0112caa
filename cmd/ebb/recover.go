package main

import (
	"context"
	"errors"
	"io"
	"os"
	"runtime/debug"
	"time"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/ops/setup"
	"github.com/ebbline/ebb/internal/recovery"
	"github.com/ebbline/ebb/internal/recovery/republish"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/service"
	"github.com/ebbline/ebb/schemas"
)

type recoverCmd struct {
	connFlags
	connectFlags
	slotFlag
	eventFormatFlag
	Source      string        `help:"Recover only this source, while services keep running." placeholder:"NAME" nonempty:""`
	DryRun      bool          `help:"Report what was lost, and look up recent outbox rows in Kafka, without changing anything. Some losses are found only while applying." name:"dry-run" xor:"dry"`
	Reason      string        `help:"Reason to record in the audit log." placeholder:"TEXT"`
	Since       time.Time     `help:"Republish events since this time, even if no loss is detected. Applies to Ebb's own database unless --source is set. With --dry-run, also compare the rows of all outboxes since this time. Accepts ${times}." placeholder:"TIME"`
	NothingLost bool          `help:"Assert that no commits were lost, as after a planned switchover, so no step is in doubt. Rejected if Kafka shows otherwise." xor:"loss"`
	AcceptLoss  bool          `help:"Acknowledge the listed losses and let services resume. Applies to Ebb's own database unless --source is set." xor:"loss,dry"`
	Takeover    string        `help:"Take Kafka over from the database at this address, which is shut out permanently. Its services will stop. Without this flag, the command prints the address if it needs one. Pass none if no database owns Kafka." placeholder:"ADDRESS" nonempty:""`
	Foreign     string        `help:"Pass import to restore the results of another database that has used this Kafka cluster, so that its calls count as made. Never import those of a copy." name:"foreign-results" placeholder:"CHOICE"`
	InFlight    time.Duration `help:"Maximum time that a sent request can remain in flight." default:"${in_flight}"`

	Set map[string]string `help:"Set an option of the connectors that Kafka Connect has lost, as you do with ebb apply." mapsep:"none" placeholder:"OPTION=VALUE" holds:"name"`

	// backfill lists the sources whose earlier rows are sent. Only `ebb source backfill` sets it.
	backfill []string
	bar      *progressBar
}

func (*recoverCmd) Help() string {
	return `Recovers from the loss of recent database commits, the replication slot or Kafka topics without calling any external
system. Lost commits are rebuilt from Kafka. A step that may have run without leaving a record is looked up, resent with
its idempotency key, or left to you. The command is safe to interrupt and rerun.

First, the command applies the migrations that a restored backup lacks, and registers Ebb's schemas if the registry has
lost them. It rejects an empty database unless you pass --takeover. The new database gets the event format of the
one that owns Kafka. If none does, pass --event-format.

Events that were written after the consumers and compensators stopped are not in doubt, unless one of those processes was
killed or could not reach Kafka, or Kafka has lost records. The command then prints the reason.

The command acts on every gap that "ebb status" lists. Services can keep running, unless Ebb's database was restored.
Anything that cannot be restored is listed with the affected period, and remains a problem until you pass
--accept-loss. The command refuses to run on another installation's database, or on a copy while services still use the
original.

Run it where the services run. After a restore or a restart, it needs --takeover unless a service has used the same
hosts, ports and database in its DSN, and the same EBB_DEPLOYMENT. If another database has used Kafka in the meantime,
the command lists its address and calls, and changes nothing until you pass --foreign-results import. If that database
was a copy, follow "Recover after a copy has run" in the guide "Recover from a disaster" instead.

If a source's topic has lost records too, every row that the database does not know starts in doubt, and is listed. That
applies to the rows written until the recovery.

With --source, the command repairs one source after the loss of its slot, publication or topic, or a restore of its
database. It lists the events that the service has lost, undoes none of them, and keeps the source stopped until you pass
--accept-loss. Without --source, it also recovers each source that requires it, but accepts no source's loss. A source
that cannot be recovered does not stop the others.

Some losses show only in a source's rows, and the monitor's audit normally finds them. The command compares every row of
a source that appears healthy if you name it with --source, or if no monitor is running. That takes about two minutes per
million rows. A stream that has no reader and unpublished rows is noted, and left to the audit.

If a trigger or a rule moves new rows to a child table, the command resends the missing rows, prints the SQL that
disables the trigger or rule, and exits 1.

If the command lacks the encryption key of a lost result or of the newest stored event, it restores nothing and exits 1.

Rows that are older than the retention period are not republished. Those from before their source are left to
"ebb source backfill". If a row's age or its order within its aggregate is unknown, its event is held. The aggregate then
waits, with any new events, until you retry or dismiss the event with "ebb dlq". The rest of the source resumes.

If the Kafka Connect URL is set, the connector of a source that needs a repair is stopped, and its offsets are deleted. A
connector that Kafka Connect has lost is created. Each stopped connector is resumed once its stream is complete, whoever
stopped it, unless it was paused or a relay streams its source. Pass --connect= if you use only the relay.

Exits 0 if everything was restored or accepted, 1 if losses or foreign results are listed, and 5 if the database is
rejected, services are still running, or Kafka contradicts --nothing-lost. Exits 6 if only held events remain; services
can then run.

--dry-run also works while services are running. Unless Ebb's database requires recovery, it verifies that every outbox
row of the last 24 hours has a Kafka record. It exits 1 if recovery is required, or if rows are missing that Kafka
retention does not explain. A source is listed as not compared if it is an external topic, deletes its rows, or has
unpublished rows and no reader. That fails the command only if you select the source with --source.

Examples:

  ebb recover --dry-run
  ebb recover --dry-run --since 7d --json | jq -r '.comparison.missing[].eventId'
  ebb recover --reason "disk failure, restored to Monday 09:00"
  ebb recover --accept-loss --reason "reconciled with the payment provider"
  ebb recover --nothing-lost --reason "switchover to the standby in zone b"
  ebb recover --source booking
  ebb recover --connect http://127.0.0.1:8083`
}

func (c *recoverCmd) Run(e *env) error {
	if c.InFlight <= 0 {
		return cmderr.Usage(errors.New("--in-flight must be positive"))
	}
	if c.Source != "" && c.Takeover != "" {
		return cmderr.Usage(errors.New("--takeover applies to Ebb's database and cannot be combined with --source"))
	}
	if err := c.validateForeign(); err != nil {
		return cmderr.Usage(err)
	}
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(50) // the buffers for a large table would otherwise count five times
	}
	c.bar = e.newProgressBar()
	stop, err := c.startInfra(e)
	if err != nil {
		return err
	}
	defer stop()
	if _, _, err := c.connectors(); err != nil { // before anything is migrated
		return err
	}
	if err := c.migrate(e); err != nil {
		return err
	}
	s, err := c.session(e)
	if err != nil {
		return err
	}
	defer s.Close()
	if !c.DryRun {
		unlock, err := recovery.Lock(e.ctx, s.Env, c.Source, recovery.Operator)
		if err != nil {
			return err
		}
		defer unlock()
	}
	r, err := c.open(e, s)
	if err != nil {
		return err
	}
	defer r.Close()
	decisions := recovery.Decisions{AcceptLoss: c.AcceptLoss, Who: e.operator, Reason: c.Reason}
	if c.Source != "" {
		out, err := c.recoverSource(e.ctx, r, decisions)
		return reportRecovery(e, c, out, err, c.printSource)
	}
	out, err := c.recoverAll(e, r, decisions)
	return reportRecovery(e, c, out, err, c.print)
}

func (c *recoverCmd) connectors() (*connector.Client, connector.Settings, error) {
	return connectorFlags{c.connectFlags, c.Set}.resolve(c.Namespace, c.Slot)
}

// open opens the recovery that the flags describe. Unless it is only previewed, the caller must hold its lock.
func (c *recoverCmd) open(e *env, s *service.Session) (*recovery.Recovery, error) {
	client, settings, err := c.connectors()
	if err != nil {
		return nil, err
	}
	cfg, err := c.config(e, s)
	if err != nil {
		return nil, err
	}
	cfg.Connect = client
	settings.Kafka = s.Env.Kafka
	cfg.NewConnectors = &settings
	if e.live {
		cfg.Progress = c.bar.update
	}
	r, err := recovery.Open(e.ctx, cfg)
	if err != nil {
		return nil, e.dialer(c.connFlags).KafkaError(err)
	}
	return r, nil
}

func (c *recoverCmd) recoverAll(e *env, r *recovery.Recovery, d recovery.Decisions) (recovery.Result, error) {
	plan, err := r.Plan(e.ctx)
	if err != nil {
		return recovery.Result{}, c.withTakeoverHint(e, err)
	}
	if c.DryRun {
		return plan.Preview(e.ctx)
	}
	return plan.Apply(e.ctx, d)
}

func (c *recoverCmd) recoverSource(ctx context.Context, r *recovery.Recovery, d recovery.Decisions) (*recovery.StreamResult, error) {
	if !c.DryRun {
		if err := r.CreateConnector(ctx, c.Source); err != nil {
			return nil, err
		}
	}
	plan, err := r.PlanSource(ctx, c.Source)
	if err != nil {
		return nil, err
	}
	if c.DryRun {
		return plan.Preview(ctx), nil
	}
	return plan.Apply(ctx, d)
}

// reportRecovery prints out unless the recovery has failed with err, and returns the command's error.
func reportRecovery[R recoveryResult](e *env, c *recoverCmd, out R, err error, printText func(io.Writer, R)) error {
	c.bar.clear()
	if err != nil {
		return e.dialer(c.connFlags).KafkaError(err)
	}
	printWithPeriod := func(w io.Writer, out R) {
		e.printPeriod(w)
		printText(w, out)
	}
	return errors.Join(printOne(e, out, printWithPeriod), recoveryError(out))
}

// recoveryResult is the result of recovering the installation or one source.
type recoveryResult interface {
	Err() error
	OnlyHeld() bool
}

// recoveryError returns the result's error, as a *heldError if services may run regardless.
func recoveryError(result recoveryResult) error {
	if result.OnlyHeld() {
		return &heldError{result.Err()}
	}
	return result.Err()
}

// startInfra resolves the server addresses. If they belong to an `ebb up` that has exited, it
// runs the embedded servers until stop is called.
func (c *recoverCmd) startInfra(e *env) (stop func(), err error) {
	if err := c.resolveAddrs(true); err != nil {
		return nil, err
	}
	c.Slot = c.slot(c.connFlags)
	return e.reopenInfra(&c.connFlags, c.Slot)
}

// session opens an operator session with its own application name, so that its connections are not
// mistaken for a running service. It registers Ebb's schemas if the registry has lost them.
func (c *recoverCmd) session(e *env) (*service.Session, error) {
	w := c.withSlot(c.connFlags)
	w.app = "ebb-recover"
	s, err := e.dialer(w).Session(e.ctx, 4)
	if c.DryRun || !cmderr.Is[*schemas.NotRegisteredError](err) {
		return s, err
	}
	if _, err := e.registerSchemas(w); err != nil {
		return nil, err
	}
	return e.dialer(w).Session(e.ctx, 4)
}

func (c *recoverCmd) config(e *env, s *service.Session) (cfg recovery.Config, err error) {
	set, err := sources.Load(e.ctx, s.Pool)
	if err != nil {
		return cfg, err
	}
	cfg = recovery.Config{
		Env: s.Env, Store: s.Store, Codec: s.Codec,
		InFlight: c.InFlight, Takeover: c.Takeover, ImportForeign: c.Foreign != "",
		Stream: republish.Config{
			Env: s.Env, Store: s.Store, Decoder: s.Codec, Sources: set, Topics: setup.OwnTopics(c.Namespace, c.partitions(), 0),
			Since: c.Since, Backfill: c.backfill, NothingLost: c.NothingLost,
		},
	}
	return cfg, nil
}
