package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/dial"
	"github.com/ebbline/ebb/cmd/internal/setup"
	"github.com/ebbline/ebb/internal/kafkaclient"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/ops/retention"
)

type eraseCmd struct {
	connFlags
	Customer string `help:"Customer ID." required:"" placeholder:"ID" nonempty:""`
	confirmFlags
}

func (eraseCmd) Help() string {
	return `Order IDs, amounts and states are preserved so that totals remain correct. Orders that are not DELIVERED, CANCELED or
REJECTED, or that require operator action, are skipped and listed with the reason, and the command exits 5. The database
role must own the tables.

Kafka records cannot be deleted individually, so the command prints when the last one expires. Reprocessing them does
not restore the erased data. Restoring an earlier backup does, so rerun the command after a restore.

Examples:

  ebb erase --customer c-1 --dry-run
  ebb erase --customer c-1 --reason "request 2026-114"`
}

// eraseResult is the result of `ebb erase` or its dry run.
type eraseResult struct {
	Orders []retention.Erasure `json:"orders"`
	// Expires is when the last Kafka record for these orders expires, or nil if it never does.
	Expires *time.Time `json:"expires"`
	dryRun  bool
}

// errOrdersSkipped indicates that some orders still contain the customer's data.
var errOrdersSkipped = errors.New("some orders could not be erased yet; rerun the command after they finish")

func (c *eraseCmd) Run(e *env) error {
	if err := c.check(); err != nil {
		return err
	}
	if err := c.resolveAddrs(true, false); err != nil {
		return err
	}
	pool, err := e.dialer(c.connFlags).Pool(e.ctx, 2)
	if err != nil {
		return err
	}
	defer pool.Close()
	maxRetention, err := c.longestRetention(e)
	if err != nil {
		return e.dialer(c.connFlags).KafkaError(err)
	}
	out := eraseResult{dryRun: c.DryRun}
	out.Orders, err = retention.PlanErasure(e.ctx, pool, c.Customer)
	if err == nil && !c.DryRun {
		if err := c.approve(e, pool, out.Orders); err != nil {
			return err
		}
		out.Orders, err = retention.Erase(e.ctx, pool, c.Customer, out.Orders, e.auditInfo(c.Reason))
	}
	if errors.Is(err, retention.ErrReasonMentionsCustomer) {
		return cmderr.Usage(fmt.Errorf("--reason: %w", err))
	}
	if err != nil {
		return err
	}
	skipped := false
	var last time.Time
	for _, o := range out.Orders {
		skipped = skipped || o.SkipReason != ""
		if o.Last.After(last) {
			last = o.Last
		}
	}
	if expires := last.Add(maxRetention); maxRetention > 0 {
		out.Expires = &expires
	}
	err = printOne(e, out, printErasure)
	if skipped && !c.DryRun {
		err = errors.Join(err, errOrdersSkipped)
	}
	return err
}

// approve asks for confirmation, unless there is nothing to erase.
func (c *eraseCmd) approve(e *env, pool *pgxpool.Pool, orders []retention.Erasure) error {
	mentions, err := retention.CountMentions(e.ctx, pool, c.Customer)
	if err != nil || len(orders) == 0 && mentions == 0 {
		return err
	}
	return c.requireConfirmation(e, erasurePreview(orders, mentions))
}

// longestRetention returns the longest retention period of the pipeline's topics, or 0 if
// unlimited.
func (c *eraseCmd) longestRetention(e *env) (time.Duration, error) {
	kafka, err := e.checkKafka(c.connFlags)
	if err != nil {
		return 0, err
	}
	client, err := kafkaclient.New(kafka.Brokers, kafka.Options)
	if err != nil {
		return 0, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(e.ctx, dial.Timeout)
	defer cancel()
	var names []string
	for _, t := range setup.Topics(1, 0) {
		names = append(names, t.Name)
	}
	return topics.LongestRetention(ctx, kadm.NewClient(client), names...)
}

// erasurePreview returns the plan to confirm. It is not saved, because it would name the customer.
func erasurePreview(orders []retention.Erasure, mentions int64) preview {
	h := bulk.Header{Action: "erase"}
	for _, o := range orders {
		if o.SkipReason == "" {
			h.Items++
		}
	}
	h.Summary = fmt.Sprintf("Erase the customer from %d of %d orders", h.Items, len(orders))
	if mentions > 0 {
		h.Summary += fmt.Sprintf(" and %d other records", mentions)
	}
	return preview{h, h, func(w io.Writer) { printErasedOrders(w, eraseResult{Orders: orders, dryRun: true}) }}
}

func printErasedOrders(w io.Writer, out eraseResult) {
	if len(out.Orders) == 0 {
		fmt.Fprintln(w, "no orders found for this customer")
		return
	}
	status := "erased"
	if out.dryRun {
		status = "would be erased"
	}
	for _, o := range out.Orders {
		if o.SkipReason == "" {
			fmt.Fprintf(w, "order %d: %s\n", o.Order, status)
		} else {
			fmt.Fprintf(w, "order %d: skipped: %s\n", o.Order, escape(o.SkipReason))
		}
	}
}

func printErasure(w io.Writer, out eraseResult) {
	printErasedOrders(w, out)
	if len(out.Orders) == 0 {
		return
	}
	if out.Expires == nil {
		fmt.Fprintln(w, "Kafka records for these orders never expire because a topic has unlimited retention")
		return
	}
	fmt.Fprintf(w, "Kafka records for these orders expire by %s\n", formatTime(*out.Expires))
}
