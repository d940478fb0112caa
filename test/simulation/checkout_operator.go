package simulation

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/simulation/money"
	"github.com/ebbline/ebb/test/simulation/oracle"
	"github.com/ebbline/ebb/test/simulation/story"
)

// isRefusal reports whether the error of an operator's command is Ebb's answer, and not a failure of its database.
func isRefusal(ctx context.Context, err error) bool {
	_, isDatabaseError := errors.AsType[*pgconn.PgError](err)
	return err != nil && !isDatabaseError && ctx.Err() == nil
}

// truthfulDecision fills in the form of an action from the providers' records, and returns the account as the operator
// would leave it. It returns errImpossible if the action would assert something false.
func (c *checkout) truthfulDecision(m story.Move) (bulk.Decision, *money.Account, error) {
	s := c.saleOf(m.Order)
	if s.Event(m.Event) == nil {
		return bulk.Decision{}, nil, errImpossible
	}
	d := bulk.Decision{Saga: c.sagaID(m.Order, m.Event), Request: resolve.Request{Action: explain.Action(m.What)}}
	if m.At != "" {
		d.Destination = m.At
		d.Direction = directionOf(m.Call).String()
	}
	sent := c.latestRequest(m.Call)
	result, reply := s.Account.LookUp(sent.Key)
	hadNoEffect := result == money.NotReceived || result == money.Refused
	account := s.Account
	isTrue := true
	switch d.Action {
	case explain.Retry:
		isTrue = !c.answersFalsely(m)
	case explain.Happened:
		isTrue = result == money.Succeeded
		d.Response = string(reply.Body)
	case explain.NotHappened:
		isTrue = hadNoEffect
	case explain.Rejected:
		isTrue = result == money.Refused || hadNoEffect && sent.answer == story.Reject
	case explain.DismissConflict:
		isTrue = !slices.Contains(s.doubled, m.Call) && !s.mustAccept(m.Call)
	case explain.AcceptConflict:
		isTrue = s.mustAccept(m.Call) || c.order(m.Order).Step(m.Call).State != saga.Succeeded.String()
	case explain.Manual:
		account, reply = s.CallByHand(m.Event, m.At, m.Undo, sent.Request)
		isTrue = (hadNoEffect || c.isInDoubt(m.Call)) && account != nil // an operator need not check a doubt first
		d.Reference = "by hand"
		d.Response = string(reply.Body)
	}
	if !isTrue || !s.LedgerAllows(m.What, m.Event, m.At, m.Undo, c.mayRefundCharge(m.Order)) {
		return bulk.Decision{}, nil, errImpossible
	}
	if m.WithoutResponse {
		d.Response = ""
		d.WithoutResponse = true
	}
	return d, account, nil
}

// mayRefundCharge reports whether an order's page shows a capture that is being undone, and whose undo has not ended.
func (c *checkout) mayRefundCharge(number int) bool {
	o := c.order(number)
	return slices.ContainsFunc(o.Events, func(e *oracle.Event) bool {
		capture := story.Call{Order: number, Event: e.Number, At: "capture"}
		isBeingUndone := e.Shown.State == saga.Failing.String() || e.Shown.State == saga.Compensating.String()
		return isBeingUndone && c.sent[capture].Key != "" && o.Step(capture.Opposite()).State != saga.Succeeded.String()
	})
}

// isInDoubt reports whether a call has parked because its provider would not recognize a resend.
func (c *checkout) isInDoubt(call story.Call) bool {
	code := saga.ReasonCode(c.order(call.Order).Step(call).Code)
	return slices.Contains(saga.UnsafeResendCodes, code)
}

// accepts reports whether an Act move is truthful, and Ebb would accept it.
func (c *checkout) accepts(ctx context.Context, m story.Move) (bool, error) {
	d, _, err := c.truthfulDecision(m)
	if err == nil {
		_, err = c.preview(ctx, &d)
	}
	if isRefusal(ctx, err) {
		return false, nil
	}
	return err == nil, err
}

// act previews and confirms an action, whether or not Ebb offers it.
func (c *checkout) act(ctx context.Context, m story.Move) error {
	d, account, err := c.truthfulDecision(m)
	if err != nil {
		return err
	}
	c.tick()
	err = c.confirm(ctx, c.order(m.Order), d)
	if isRefusal(ctx, err) {
		c.note(m.Order, "Ebb refuses")
		return nil
	}
	if err != nil {
		return err
	}
	s := c.sales[m.Order]
	ownResult, _ := s.Account.LookUp(c.sent[m.Call].Key)
	if d.Action == explain.Manual && (ownResult == money.Succeeded || ownResult == money.Pending) {
		s.doubled = append(s.doubled, m.Call)
	}
	if d.Action == explain.AcceptConflict || d.Action == explain.DismissConflict {
		s.reversed = slices.DeleteFunc(s.reversed, func(call story.Call) bool { return call == m.Call })
	}
	s.hasManualCall = s.hasManualCall || d.Action == explain.Manual
	s.Account = account
	s.RecordAction(m.What, m.Event, m.At)
	s.causes = append(s.causes, causeOf(m, c.order(m.Order).Event(m.Event)))
	c.order(m.Order).changed = true
	c.run.Reached["action "+m.What] = true
	if m.WithoutResponse {
		s.causes = append(s.causes, "no response of "+m.At)
		c.run.Reached["action without response"] = true
	}
	return nil
}

// causeOf describes an Act move in words such as "cancel", "compensate order.edited" or "skip undo of label".
func causeOf(m story.Move, e *oracle.Event) string {
	sends := m.What == string(explain.Retry) || m.What == string(explain.Manual)
	if sends && e.Shown.Kind == saga.ExtraCreate.String() {
		return "send second create" // whichever of its calls
	}
	words := []string{m.What}
	switch {
	case m.Undo:
		words = append(words, "undo of", m.At)
	case m.At != "":
		words = append(words, m.At)
	case m.What != string(explain.Cancel):
		words = append(words, e.Type)
	}
	return strings.Join(words, " ")
}

func (c *checkout) confirm(ctx context.Context, o *order, d bulk.Decision) error {
	plan, err := c.preview(ctx, &d)
	if err != nil {
		return err
	}
	if d.Action == explain.Cancel {
		return bulk.CancelAggregate(ctx, c.StatusConfig, o.key(), plan.ID, byOperator)
	}
	return d.Apply(ctx, c.StatusConfig, plan.ID, byOperator)
}

// replayModes holds the action for each value of `ebb replay --mode`.
var replayModes = map[string]bulk.Action{"missed": bulk.Replay, "resend": bulk.Resend, "redo": bulk.Redo}

// replay runs `ebb replay DESTINATION ORDER --since START`.
func (c *checkout) replay(ctx context.Context, m story.Move) error {
	o := c.order(m.Order)
	if o == nil {
		return errImpossible
	}
	c.tick()
	selection := bulk.Selection{Action: replayModes[m.What], Filter: inspect.Filter{ID: o.key().String(), Destination: m.At, Since: startTime}}
	err := c.startReplay(ctx, o, selection)
	o.changed = true
	if isRefusal(ctx, err) {
		c.note(m.Order, "Ebb refuses")
		return nil
	}
	s := c.sales[m.Order]
	if selection.Action == bulk.Redo {
		s.RecordRedo(m.At)
	}
	s.causes = append(s.causes, "replay "+m.What+" "+m.At)
	c.run.Reached["replay "+m.What] = true
	return err
}

func (c *checkout) startReplay(ctx context.Context, o *order, selection bulk.Selection) error {
	backfill := func(ctx context.Context, destination *sagastore.Version, _, _ time.Time) error {
		return c.backfill(ctx, o, destination)
	}
	c.previewing = true
	plan, err := bulk.Preview(ctx, c.StatusConfig, selection, 0, backfill)
	c.previewing = false
	if err != nil {
		return err
	}
	if err := plan.Require(); err != nil {
		return err
	}
	_, err = bulk.Start(ctx, c.Pool, plan.ID, byOperator)
	return err
}

// backfill stands in for inbox.Topic. It stores the events of an order that a destination subscribes to, and Ebb lacks.
func (c *checkout) backfill(ctx context.Context, o *order, destination *sagastore.Version) error {
	var found []*sagastore.Event
	for _, record := range c.topic {
		if record.Event.Aggregate == o.key() && slices.Contains(destination.EventTypes, record.Event.Type) {
			found = append(found, new(*record.Event)) // the store changes it
		}
	}
	missing, err := c.Store.Inbox.MissingEvents(ctx, found)
	if err != nil {
		return err
	}
	return c.Store.Inbox.StoreEvents(ctx, missing)
}
