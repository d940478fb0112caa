package main

import (
	"fmt"
	"io"
	"time"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

type whyCmd struct {
	kafkaFlags
	slotFlag
	consoleURLFlag
	ID string `arg:"" help:"Aggregate (SOURCE/ID or ID), customer, search or event ID, a call's Idempotency-Key, or an ID from a destination request or response."`
}

func (whyCmd) Help() string {
	return `If Ebb has not stored an event with the ID, it looks in the latest records of each source's topic and in its table, and
explains why the event was ignored or not delivered.

Examples:

  ebb why 21
  ebb why booking/77
  ebb why customer-7
  ebb why CHARGE-1-2`
}

func (c *whyCmd) Run(e *env) error {
	r, cfg, err := e.openStatus(e.ctx, c.withSlot(c.conn()))
	if err != nil {
		return err
	}
	defer r.Close()
	if err := checkOrders(e.ctx, r.Env); err != nil {
		return err
	}
	a, err := inspect.Why(e.ctx, cfg, c.ID)
	if err != nil {
		return err
	}
	err = printOne(e, a, func(w io.Writer, a inspect.Explanation) {
		fmt.Fprintln(w, escape(a.Why))
		printLine(w, "  ", "detail", a.Reason)
		if a.Deadline != nil {
			printLine(w, "  ", "deadline", formatTime(*a.Deadline))
		}
		if a.NextTry != nil {
			printLine(w, "  ", "next try", formatNextTry(*a.NextTry, time.Now()))
		}
		printFix(w, "  ", a.Next.Fix)
		printLine(w, "  ", "event", a.Event)
		if a.AggregateID != "" {
			printLine(w, "  ", "more", suggest.ShowSaga(a.Ref()).String())
		}
		printLine(w, "  ", "help", c.helpLinks(c.dataDirFlag).to(a.Headline))
		if len(a.Matches) > 1 {
			for _, m := range a.Matches {
				printLine(w, "  ", "match", m.Ref()+", "+m.Location())
			}
		}
		if a.Incomplete {
			printLine(w, "  ", "note", "the search reached its time or result limit, or lacks an encryption key; others may match too")
		}
	})
	if err == nil && a.Ambiguous() {
		return cmderr.Usage(fmt.Errorf("the ID is ambiguous; specify the type, as in %s", suggest.Why(a.Matches[0].Ref()).Code()))
	}
	return err
}
