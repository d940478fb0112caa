package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/dial"
	"github.com/ebbline/ebb/internal/keyring"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/ops/retention"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
)

type eraseCmd struct {
	connFlags
	ID       string `arg:"" optional:"" help:"Aggregate to erase, such as booking/77." nonempty:""`
	Customer string `help:"Erase all aggregates of this customer." placeholder:"ID" nonempty:""`
	Source   string `help:"Search only this source. Required if the ID exists in several sources." placeholder:"NAME" nonempty:""`
	confirmFlags
}

func (eraseCmd) Help() string {
	return `Removes Ebb's copies of the events, requests, responses and dead letters of a customer or an aggregate. IDs, amounts and
states are preserved so that totals remain correct. Later events still run, but an erased step can only be undone
manually. The database role must own the tables.

The command exits 5 if it skipped an aggregate with unfinished steps, or could not search some events, for example
because their source has no "customer" key. The sample's orders must also be DELIVERED, CANCELED or REJECTED.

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
	Remains []remainder `json:"remains"`
	dryRun  bool
}

// remainder is a table or topic that still holds erased data.
type remainder struct {
	Table    string `json:"table,omitempty"`
	Database string `json:"database,omitempty"` // the reference in the source file; empty for Ebb's
	Topic    string `json:"topic,omitempty"`
	// Expires is when the topic's last affected record expires. It is nil if that never happens or
	// if Error explains why it is unknown.
	Expires *time.Time `json:"expiresAt,omitempty"`
	Error   string     `json:"error,omitempty"`
}

// errNotErased indicates that some of the selected data may still be stored.
var errNotErased = errors.New("the erasure is incomplete")

func (c *eraseCmd) Run(e *env) error {
	if (c.ID == "") == (c.Customer == "") {
		return cmderr.Usage(errors.New("specify either an aggregate, such as booking/77, or --customer ID"))
	}
	if err := c.check(); err != nil {
		return err
	}
	if err := c.resolveAddrs(true, false); err != nil {
		return err
	}
	keys, err := keyring.Load(os.LookupEnv, os.ReadFile)
	if err != nil {
		return cmderr.Usage(err)
	}
	env, err := e.dialer(c.connFlags).ConnectAll(e.ctx, 2)
	if err != nil {
		return err
	}
	defer env.Pool.Close()
	eraser := retention.Eraser{Env: env, Keyring: keys}
	out := eraseResult{dryRun: true}
	out.Plan, err = eraser.Plan(e.ctx, retention.Selection{Customer: c.Customer, Aggregate: c.ID, Source: c.Source})
	if errors.Is(err, sagastore.ErrNoSource) {
		return &notFoundError{err}
	}
	if err != nil {
		return err
	}
	if out.Remains, err = remains(e.ctx, env, out.Plan); err != nil {
		return e.dialer(c.connFlags).KafkaError(err)
	}
	if err := out.Check(); err != nil {
		return errors.Join(printOne(e, out, printErasurePlan), cmderr.Usage(fmt.Errorf("%w; add --source NAME", err)))
	}
	if !c.DryRun {
		if err := c.execute(e, eraser, &out); err != nil {
			return err
		}
	}
	return errors.Join(printOne(e, out, printErasure), out.incomplete())
}

// execute asks for confirmation, unless there is nothing to erase, and erases.
func (c *eraseCmd) execute(e *env, eraser retention.Eraser, out *eraseResult) error {
	if len(out.Aggregates)+len(out.DeadLetters) > 0 || out.Mentions > 0 {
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

func (r eraseResult) skipped() (n int) {
	for _, a := range r.Aggregates {
		if a.SkipReason != "" {
			n++
		}
	}
	return n
}

// incomplete returns an error if data may remain in Ebb's database.
func (r eraseResult) incomplete() error {
	var problems []string
	if !r.dryRun && r.skipped() > 0 {
		problems = append(problems, "some aggregates could not be erased yet; rerun the command after they finish")
	}
	if len(r.Unsearched) > 0 {
		problems = append(problems, "some events could not be searched; look up the customer's aggregates in the service, "+
			"and erase each with "+suggest.Erase("SOURCE/ID").Code())
	}
	if len(problems) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s", errNotErased, strings.Join(problems, "; "))
}

// remains lists the tables and topics that keep copies of the plan's data.
func remains(ctx context.Context, env process.Env, plan *retention.Plan) ([]remainder, error) {
	client, err := env.Kafka.NewClient()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, dial.Timeout)
	defer cancel()
	out, names := []remainder{}, []string{}
	for _, v := range plan.Sources() {
		if v.HasStream() && !v.Outbox.RowsDeleted() {
			out = append(out, remainder{Table: v.Outbox.Table, Database: v.Outbox.Database})
		}
		names = append(names, v.Topic(env.Namespace))
	}
	if len(names) > 0 {
		names = append(names, schemas.OwnTopics(env.Namespace)...)
	}
	for _, name := range names {
		r := remainder{Topic: name}
		switch keep, err := topics.Retention(ctx, kadm.NewClient(client), name); {
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			continue
		case err != nil: // for example, Ebb may only read a team's topic
			r.Error = err.Error()
		case keep > 0: // count from now, because Ebb does not store events that have no destination
			r.Expires = new(time.Now().Add(keep).UTC())
		}
		out = append(out, r)
	}
	return out, nil
}

// erasurePreview returns the plan to confirm. It is not saved, because it would name the customer.
func erasurePreview(out eraseResult) preview {
	h := bulk.Header{Action: "erase", Items: len(out.Aggregates) - out.skipped()}
	h.Summary = fmt.Sprintf("Erase the data of %d of %d aggregates", h.Items, len(out.Aggregates))
	if others := out.Mentions + int64(len(out.DeadLetters)); others > 0 {
		h.Summary += fmt.Sprintf(" and %d other records", others)
	}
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
		fmt.Fprintf(w, "dead letter %d: %s, which rules out a redrive\n", id, status)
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
			fmt.Fprintf(w, "  table %s in %s: the service must delete its rows\n", escape(r.Table), escape(r.Database))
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
