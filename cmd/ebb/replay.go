package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/services"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

type replayCmd struct {
	Receiver   string `arg:"" name:"destination" help:"Destination to send to."`
	Mode       string `help:"What to send: missed events, the same calls again (resend), or an undo and a corrected call (redo). With resend, --since and --until apply to the calls instead of their events." enum:"missed,resend,redo" default:"missed" placeholder:"MODE"`
	AcceptLoss bool   `help:"Send nothing, and stop reporting the events that the destination missed while it was inactive or did not subscribe to them."`
	sagaFilter
	bulkFlags
	connFlags
}

func (replayCmd) Help() string {
	return `The default mode, missed, sends events that the destination subscribes to but never received, such as events from before
it was added. Events that Ebb has not stored are read from the Kafka topic first. Undone aggregates are skipped,
and responses to replayed calls never trigger compensation. This mode also sends the notices that ran out of retries.
Here and with --mode redo, --since and --until apply to the time of each event, however old its aggregate is.

Use --mode resend after a destination loses data. Here --since and --until are the period that it lost: calls that
succeeded in it are sent with their original idempotency keys, whenever their events occurred. The destination returns
its original response if it still has a record of the call, and executes the call otherwise. Later events of the same
aggregates are also resent. If a resend could take effect twice, the call needs action instead, until you answer with
"ebb saga record" whether the destination has it. This mode also repairs calls that went to a wrong address, such as a sandbox.

Use --mode redo to correct a faulty request. Each call is undone, then repeated with the latest destination file and a
new idempotency key. Calls that other calls depend on are skipped, and so are those without an undo, except for notices.

The filters for a step (--destination, --direction, --step, --code and --error) are rejected, because the mode selects the step.

Examples:

  ebb replay crm --since 2026-01-01T00:00Z --dry-run
  ebb replay crm --since 2026-01-01T00:00Z --rate 50 --reason "backfill this year's events"
  ebb replay billing --mode resend --since 09:00Z --until 10:00Z --reason "billing restored from its 09:00 backup"
  ebb replay billing 21 --mode redo --wait --reason "charged in the wrong currency"`
}

var replayActions = map[string]bulk.Action{"missed": bulk.Replay, "resend": bulk.Resend, "redo": bulk.Redo}

func (c *replayCmd) Run(e *env) error {
	if c.Filter.Destination != "" {
		return cmderr.Usage(errors.New("--destination does not apply to a replay, whose destination is its first argument"))
	}
	s := bulk.Selection{Action: replayActions[c.Mode], Filter: c.filter()}
	s.Destination = c.Receiver
	if c.AcceptLoss {
		return c.acceptLoss(e, s)
	}
	return c.startOperation(e, c.dbFlags, s, func(ctx context.Context, v *sagastore.Version, from, until time.Time) error {
		w := c.connFlags
		if err := w.resolveAddrs(true); err != nil {
			return err
		}
		open, err := e.dialer(w).Session(e.ctx, 2)
		if err != nil {
			return err
		}
		defer open.Close()
		return services.TopicScanner(open)(ctx, v, from, until)
	})
}

// missedEvents is what --accept-loss gives up on.
type missedEvents struct {
	Destination string `json:"destination"`
	Events      int    `json:"events"`
	// Examples holds some of the aggregate IDs.
	Examples []string `json:"examples"`
}

func (m missedEvents) print(w io.Writer) {
	fmt.Fprintf(w, "%s missed %s", m.Destination, wording.Quantity(m.Events, "event"))
	if m.Events > 0 {
		fmt.Fprintf(w, ", including those of %s", escape(strings.Join(m.Examples, ", ")))
	}
	fmt.Fprintln(w)
}

// acceptLoss ends the finding about the destination's missed events, after confirmation.
func (c *replayCmd) acceptLoss(e *env, s bulk.Selection) error {
	if s.Action != bulk.Replay || s.HasFilters() || c.Plan != "" || c.Rate != 0 || c.Wait {
		return cmderr.Usage(errors.New("--accept-loss cannot be combined with filters, --mode, --plan, --rate or --wait"))
	}
	if err := c.confirmFlags.check(); err != nil {
		return err
	}
	r, err := e.openOrders(c.dbFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	missed, err := readMissedEvents(e.ctx, r.Store.Inbox, c.Receiver)
	if err != nil {
		return err
	}
	if c.DryRun || missed.Events == 0 {
		return printOne(e, missed, func(w io.Writer, m missedEvents) { m.print(w) })
	}
	summary := fmt.Sprintf("Accept that %s never receives %s", missed.Destination, wording.Quantity(missed.Events, "event"))
	if err := c.requireConfirmation(e, preview{bulk.Header{Summary: summary}, missed, missed.print}); err != nil {
		return err
	}
	if err := sagastore.AcceptLoss(e.ctx, r.Pool, "destination", missed.Destination, e.auditInfo(c.Reason)); err != nil {
		return err
	}
	return printOne(e, missed, func(w io.Writer, _ missedEvents) { fmt.Fprintln(w, "The loss is accepted.") })
}

func readMissedEvents(ctx context.Context, store *sagastore.Inbox, destination string) (missedEvents, error) {
	const maxExamples = 10
	latest, err := store.Latest(ctx, destination)
	if err != nil {
		return missedEvents{}, err
	}
	all, err := store.MissedEvents(ctx, maxExamples)
	if err != nil {
		return missedEvents{}, err
	}
	out := missedEvents{Destination: latest.Name, Examples: []string{}}
	for _, m := range all {
		if m.Destination == latest.Name {
			out.Events += m.Events
			out.Examples = append(out.Examples, m.Aggregates...)
		}
	}
	return out, nil
}
