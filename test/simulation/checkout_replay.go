package simulation

import (
	"slices"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/simulation/oracle"
	"github.com/ebbline/ebb/test/simulation/story"
)

// loseData makes a provider forget an order.
func (c *checkout) loseData(m story.Move) error {
	s := c.saleOf(m.Order)
	if !s.CanLose(m.At) {
		return errImpossible
	}
	s.LoseData(m.At)
	s.causes = append(s.causes, "data loss at "+m.At)
	c.order(m.Order).changed = true
	c.run.Reached["data loss"] = true
	return nil
}

// answersFalsely reports whether a retry would give a false answer to a question that a resend or a redo has raised.
func (c *checkout) answersFalsely(m story.Move) bool {
	s := c.saleOf(m.Order)
	return slices.ContainsFunc(c.order(m.Order).Event(m.Event).Steps, func(step oracle.Step) bool {
		if m.At != "" && step.Call != m.Call {
			return false
		}
		switch saga.ReasonCode(step.Code) {
		case saga.ReasonLaterCalls:
			return !s.StillNeeds(m.Event, step.At)
		case saga.ReasonWrittenDuringRedo:
			return s.NamesRedoneID(m.Event)
		}
		return false
	})
}

// latestRequest returns the request that Ebb has sent for a call. The undo of a redo that awaits an answer has none, although
// an earlier redo may have sent one.
func (c *checkout) latestRequest(call story.Call) sentRequest {
	awaitsAnswer := func(step oracle.Step) bool { return step.Call == call && step.Code == string(saga.ReasonLaterCalls) }
	if call.Undo && slices.ContainsFunc(c.order(call.Order).Event(call.Event).Steps, awaitsAnswer) {
		return sentRequest{}
	}
	return c.sent[call]
}

// lossAndResend returns the moves in which a provider loses an edited order, and the operator resends its calls. It returns
// nil if the order has no such edit.
func (g *checkoutGenerator) lossAndResend(o *order) []story.Move {
	at := story.Call{Order: o.Number, At: pick(g.dice, "authorize", "label")}
	if !g.c.saleOf(o.Number).CanLose(at.At) {
		return nil
	}
	return []story.Move{{Kind: story.LoseData, Call: at}, {Kind: story.Replay, What: "resend", Call: at}}
}
