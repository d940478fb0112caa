package simulation

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/simulation/story"
)

// This file lets the payment provider send webhooks about finished calls. The shop forwards only their IDs, and passes on
// a 503, so that the provider repeats the webhook.

// hasWebhooks reports whether the example's file for a call has a callback.
func (c *checkout) hasWebhooks(call story.Call) bool {
	if call.At == story.FirstProvider {
		return !call.Undo
	}
	return c.example == story.PolledRefunds && (call.At == "refund" || call.At == "capture" && call.Undo)
}

// notify makes a Callback or a Reverse move.
func (c *checkout) notify(m story.Move) error {
	s := c.saleOf(m.Order)
	key := c.sent[m.Call].Key
	id := s.Account.IDFor(key)
	if id == "" || !c.hasWebhooks(m.Call) {
		return errImpossible
	}
	if m.Kind == story.Reverse {
		// Ebb must have the ID. It would take a response that is repeated after a reversal for the truth.
		if c.order(m.Order).Step(m.Call).State != saga.Succeeded.String() || !s.Account.Reverse(id) {
			return errImpossible
		}
		s.reversed = append(s.reversed, m.Call)
		s.causes = append(s.causes, "reversed "+m.At)
	}
	s.webhooks = append(s.webhooks, id)
	c.order(m.Order).changed = true
	c.run.Reached[string(m.Kind)+" "+m.At] = true
	return nil
}

// forwardWebhooks delivers the webhooks that Ebb has not acknowledged, and reports whether it has acknowledged any now.
func (c *checkout) forwardWebhooks(ctx context.Context) (acknowledged bool, err error) {
	for _, o := range c.orders {
		s := c.sales[o.Number]
		var refused []string
		for _, id := range s.webhooks {
			c.tick()
			_, err := c.Store.Steps.PollNow(ctx, sagastore.Callback{VendorID: id, Who: workerName}, endpoint.Files{})
			if errors.Is(err, saga.ErrTooEarly) {
				refused = append(refused, id)
				continue
			}
			if err != nil {
				return false, err
			}
			c.note(o.Number, "Ebb acknowledges the webhook for %s", id)
			acknowledged = true
		}
		s.webhooks = refused
	}
	return acknowledged, nil
}

// workAndForward is like work, and also delivers the webhooks.
func (c *checkout) workAndForward(ctx context.Context) error {
	for {
		if _, err := c.forwardWebhooks(ctx); err != nil {
			return err
		}
		if err := c.work(ctx); err != nil {
			return err
		}
		acknowledged, err := c.forwardWebhooks(ctx)
		if err != nil {
			return err
		}
		if !acknowledged {
			return nil
		}
	}
}

// ordersWith returns the numbers of the orders whose sagas a query selects.
func (c *checkout) ordersWith(ctx context.Context, query string) ([]int, error) {
	rows, _ := c.Pool.Query(ctx, query) // CollectRows returns the error
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (int, error) {
		var id saga.ID
		err := row.Scan((*[16]byte)(&id))
		return c.events[id].Order, err
	})
}

const (
	recheckedSQL = "SELECT saga_id FROM ebb.rechecks"
	// reportedAsFailedSQL selects the conflicts that say that a success has failed.
	reportedAsFailedSQL = `SELECT saga_id FROM ebb.steps t JOIN ebb.calls c USING (saga_id, destination, direction)
WHERE conflict = 'open' AND state = 'SUCCEEDED' AND NOT completed_manually AND c.delivered AND c.outcome = 'REJECTED'`
)

// checkConflicts reports the sound orders that a webhook has parked. Ebb cannot recognize a void that was made by hand.
func (c *checkout) checkConflicts(ctx context.Context) error {
	numbers, err := c.ordersWith(ctx, reportedAsFailedSQL)
	for _, number := range numbers {
		s := c.sales[number]
		if !s.Account.HasLateFailure() && !s.hasManualCall {
			c.report(c.order(number).Violation("M/false-conflict", "a success is reported as failed, but the providers have %s", s.Account))
		}
	}
	return err
}

// finishRechecks lets the longest backoff of a recheck pass, if there is one.
func (c *checkout) finishRechecks(ctx context.Context) error {
	numbers, err := c.ordersWith(ctx, recheckedSQL)
	if err != nil {
		return err
	}
	if len(numbers) == 0 {
		return nil
	}
	if err := c.wait(ctx, 11*time.Minute); err != nil {
		return err
	}
	return c.workAndCheck(ctx)
}

// mustAccept reports whether the right answer to a call's conflict is to accept its failure. An authorization that the order
// no longer needs is better left as it is. An edit that has not ended may yet fail to replace it.
func (s *sale) mustAccept(call story.Call) bool {
	mayBeNeeded := call.At != story.FirstProvider || s.StillNeeds(call.Event, call.At) || s.HasOpenEdit()
	return slices.Contains(s.reversed, call) && mayBeNeeded
}

// webhookMoves returns a webhook about one of an order's calls, which may report a failure, and whose poll may fail.
func (g *checkoutGenerator) webhookMoves(o *order) []story.Move {
	var calls []story.Call
	for _, e := range o.Events {
		for _, step := range e.Steps {
			if g.c.hasWebhooks(step.Call) {
				calls = append(calls, step.Call)
			}
		}
	}
	if len(calls) == 0 {
		return nil
	}
	m := story.Move{Kind: story.Callback, Call: pick(g.dice, calls...)}
	if g.percent(15) || m.At != story.FirstProvider && g.percent(50) {
		m.Kind = story.Reverse
	}
	if g.percent(g.faultiness) {
		return []story.Move{g.fault(m.Call), m}
	}
	return []story.Move{m}
}
