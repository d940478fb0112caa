package main

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/retention"
	"github.com/ebbline/ebb/internal/store/keyring"
)

type eraseCmd struct {
	kafkaFlags
	ID       string `arg:"" optional:"" help:"Aggregate to erase, such as booking/77." nonempty:""`
	Customer string `help:"Erase all aggregates of this customer." placeholder:"ID" nonempty:""`
	Source   string `help:"Search only this source. Required if the ID exists in several sources." placeholder:"NAME" nonempty:""`
	confirmFlags
}

func (eraseCmd) Help() string {
	return `Removes Ebb's copies of the events, requests, responses and dead letters of a customer or an aggregate. IDs, amounts and
states are preserved so that totals remain correct. Later events still run, but an erased step can only be undone
manually, and a step that reads its response needs action. The database role must own the tables.

The command exits 5 if it skipped an aggregate with unfinished steps, or could not search some events, for example
because their source has no "customer" key.

Ebb does not change a service's table, and Kafka records cannot be deleted individually, so the command lists what
remains. Reprocessing those records does not restore the erased data.

Examples:

  ebb admin erase --customer c-1 --dry-run
  ebb admin erase --customer c-1 --source booking --reason "request 2026-114"
  ebb admin erase booking/77 --reason "request 2026-114"`
}

// eraseResult is the result of `ebb admin erase` or its dry run.
type eraseResult struct {
	*retention.Plan
	Remains []retention.Remainder `json:"remains"`
	dryRun  bool
}

func (c *eraseCmd) Run(e *env) error {
	if (c.ID == "") == (c.Customer == "") {
		return cmderr.Usage(errors.New("specify either an aggregate, such as booking/77, or --customer ID"))
	}
	if err := c.check(); err != nil {
		return err
	}
	conn := c.conn()
	if err := conn.resolveAddrs(true); err != nil {
		return err
	}
	keys, err := keyring.Load(os.LookupEnv)
	if err != nil {
		return cmderr.Usage(err)
	}
	env, err := e.dialer(conn).ConnectAll(e.ctx, 2)
	if err != nil {
		return err
	}
	defer env.Pool.Close()
	if err := checkOrders(e.ctx, env); err != nil {
		return err
	}
	eraser := retention.Eraser{Env: env, Keyring: keys}
	out := eraseResult{dryRun: true}
	out.Plan, err = eraser.Plan(e.ctx, retention.Selection{Customer: c.Customer, Aggregate: c.ID, Source: c.Source})
	if err != nil {
		return err
	}
	out.Remains, err = eraser.Remains(e.ctx, out.Plan)
	if err != nil {
		return e.dialer(conn).KafkaError(err)
	}
	if err := out.Check(); err != nil {
		return errors.Join(printOne(e, out, printErasurePlan), cmderr.Usage(fmt.Errorf("%w; add --source NAME", err)))
	}
	if !c.DryRun {
		if err := c.execute(e, eraser, &out); err != nil {
			return err
		}
	}
	return errors.Join(printOne(e, out, printErasure), out.Incomplete(!out.dryRun))
}

// execute asks for confirmation, unless there is nothing to erase, and erases.
func (c *eraseCmd) execute(e *env, eraser retention.Eraser, out *eraseResult) error {
	if !out.Empty() {
		if err := c.requireConfirmation(e, erasurePreview(*out)); err != nil {
			return err
		}
	}
	out.dryRun = false
	err := eraser.Erase(e.ctx, out.Plan, e.auditInfo(c.Reason))
	if errors.Is(err, retention.ErrReasonMentionsCustomer) {
		return cmderr.Usage(fmt.Errorf("--reason: %w", err))
	}
	return err
}

// erasurePreview returns the plan to confirm. It is not saved, because it would name the customer.
func erasurePreview(out eraseResult) preview {
	h := bulk.Header{Action: "erase", Items: out.Erasable(), Summary: out.Summary()}
	return preview{h, h, func(w io.Writer) { printErasurePlan(w, out) }}
}

func printErasurePlan(w io.Writer, out eraseResult) {
	if len(out.Aggregates) == 0 {
		fmt.Fprintln(w, "no aggregates found for this customer")
	}
	status := "erased"
	if out.dryRun {
		status = "would be erased"
	}
	for _, a := range out.Aggregates {
		if a.SkipReason == "" {
			fmt.Fprintf(w, "%s %s: %s\n", a.Type, escape(a.ID), status)
		} else {
			fmt.Fprintf(w, "%s %s: skipped: %s\n", a.Type, escape(a.ID), escape(a.SkipReason))
		}
	}
	for _, id := range out.DeadLetters {
		fmt.Fprintf(w, "dead letter %d: %s, which rules out a retry\n", id, status)
	}
	for _, name := range out.Dependents {
		fmt.Fprintf(w, "warning: %s depends on earlier events; a later step that reads an erased response will need action\n", name)
	}
	for _, text := range out.Unsearched {
		fmt.Fprintln(w, "not searched:", escape(text))
	}
}

func printErasure(w io.Writer, out eraseResult) {
	printErasurePlan(w, out)
	if len(out.Remains) > 0 {
		fmt.Fprintln(w, "Copies remain in the service's own data, at the destinations, and in:")
	}
	for _, r := range out.Remains {
		switch {
		case r.Table != "" && r.Database != "":
			fmt.Fprintf(w, "  table %s in the database of source %s: the service must delete its rows\n", escape(r.Table), r.Source)
		case r.Table != "":
			fmt.Fprintf(w, "  table %s: the service must delete its rows\n", escape(r.Table))
		case r.Error != "":
			fmt.Fprintf(w, "  Kafka topic %s: expiry unknown: %s\n", r.Topic, escape(r.Error))
		case r.Expires == nil:
			fmt.Fprintf(w, "  Kafka topic %s: records never expire\n", r.Topic)
		default:
			fmt.Fprintf(w, "  Kafka topic %s: records expire by %s\n", r.Topic, formatTime(*r.Expires))
		}
	}
}
