package simulation

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/simulation/oracle"
	"github.com/ebbline/ebb/test/simulation/story"
)

// MaxOrders is the usual number of orders in a story. It is enough to start a compensation hold.
const MaxOrders = 30

// Explore plays the story of a seed, with the given number of orders. It chooses each move from what is possible then.
func (s *Simulator) Explore(ctx context.Context, seed uint64, orders int) (Run, error) {
	d := newDice(seed)
	w, err := s.newWorld(ctx, seed, d.drawProject())
	for tries := 1; errors.Is(err, errInvalidProject) && tries < everything; tries++ {
		w, err = s.newWorld(ctx, seed, d.drawProject())
	}
	if err != nil {
		return Run{}, err
	}
	g := generator{dice: d, w: w}
	for err == nil && len(w.orders) < orders {
		err = g.playRound(ctx, min(1+d.IntN(4), orders-len(w.orders)))
	}
	if err == nil {
		err = w.play(ctx, g.ending()...)
	}
	return w.run, err
}

// generator chooses moves.
type generator struct {
	dice
	w *world
	// These are chances in percent. Each round has its own, because some faults show only if little else goes wrong.
	carelessness, faultiness, turbulence, diligence int
}

// playRound plays a few new orders at the same time.
func (g *generator) playRound(ctx context.Context, orders int) error {
	g.carelessness = pick(g.dice, 0, 15, 40)
	g.faultiness = pick(g.dice, 5, 25, 50)
	g.turbulence = pick(g.dice, 0, 10, 40)
	g.diligence = pick(g.dice, 15, 60)
	if g.percent(25) {
		if err := g.w.play(ctx, g.outage(0)); err != nil {
			return err
		}
	}
	var turns []int
	for i := range orders {
		events := pick(g.dice, 1, 2, 2, 3, 3, 3, 4, 4, 5, 9)
		turns = append(turns, slices.Repeat([]int{len(g.w.orders) + 1 + i}, events)...)
	}
	g.Shuffle(len(turns), func(i, j int) { turns[i], turns[j] = turns[j], turns[i] })
	for _, number := range turns {
		if err := g.playTurn(ctx, number); err != nil {
			return err
		}
	}
	if g.percent(20) || len(g.w.outages) > 0 && g.percent(40) { // the next orders meet the same trouble
		return g.w.play(ctx, story.Move{Kind: story.Wait, For: 10 * time.Minute})
	}
	return g.w.play(ctx, story.Move{Kind: story.Calm})
}

// ending returns the moves in which the operator reads the status, corrects some files, and ends all orders.
func (g *generator) ending() []story.Move {
	moves := []story.Move{{Kind: story.Status}}
	for _, d := range g.w.project.Destinations {
		if g.percent(30) {
			moves = append(moves, story.Move{Kind: story.Edit, What: "correct", Call: story.Call{At: d.Name}})
		}
	}
	for _, o := range g.w.orders {
		if !o.HasEnded() && g.percent(50) {
			moves = append(moves, story.Move{Kind: story.Look, Call: story.Call{Order: o.Number}})
		}
	}
	return append(moves, story.Move{Kind: story.Close})
}

// playTurn writes an order's next event, and lets everyone else react.
func (g *generator) playTurn(ctx context.Context, number int) error {
	var moves []story.Move
	if g.percent(g.turbulence) {
		moves = append(moves, g.disturbance(number))
	}
	write := g.nextEvent(number)
	for _, d := range g.w.project.Receivers(write.What) {
		c := story.Call{Order: number, Event: write.Event, At: d.Name}
		moves = slices.Concat(moves, g.faults(c), g.faults(c.Opposite()))
	}
	if err := g.w.play(ctx, append(moves, write)...); err != nil {
		return err
	}
	o := g.w.order(number)
	for range 1 + g.IntN(3) {
		if err := g.w.play(ctx, g.progress(o)...); err != nil {
			return err
		}
		if err := g.w.play(ctx, g.interruptions(o)...); err != nil {
			return err
		}
		if err := g.operate(ctx, o); err != nil {
			return err
		}
	}
	return nil
}

func (g *generator) nextEvent(number int) story.Move {
	var earlier []*oracle.Event
	if o := g.w.order(number); o != nil {
		earlier = o.Events
	}
	m := story.Move{Kind: story.Write, What: g.nextType(earlier), Call: story.Call{Order: number, Event: len(earlier) + 1}}
	for _, e := range earlier {
		namesAttempt := m.What == story.Canceled && e.Type == story.Placed && !g.percent(g.carelessness)
		if namesAttempt || e.Type == m.What && g.percent(g.carelessness/2) {
			m.Ref = e.Ref
		}
	}
	if g.w.project.Source.Versioned && g.percent(g.carelessness) {
		m.Version = pick(g.dice, "same", "same", "lower")
	}
	if g.percent(g.carelessness / 4) {
		m.Lacks = pick(g.dice, "ref", "ref", "amount")
	}
	if receivers := g.w.project.Receivers(m.What); len(receivers) > 0 && g.percent(25) {
		m.Unwanted = pick(g.dice, receivers...).Name
	}
	if slices.ContainsFunc(g.w.project.Receivers(m.What), func(d story.Destination) bool { return d.Delay == story.ByTime }) {
		m.SendAt = pick(g.dice, "", "", "soon", "soon", "late", "late", pick(g.dice, "missing", "zoneless"))
	}
	return m
}

// nextType returns any event type if the service is careless. Otherwise, the order moves on, or is placed again.
func (g *generator) nextType(earlier []*oracle.Event) string {
	types := slices.DeleteFunc(slices.Clone(story.EventTypes), func(t string) bool {
		return t != story.Canceled && len(g.w.project.Receivers(t)) == 0
	})
	if len(earlier) == 0 && !g.percent(g.carelessness/3) {
		return story.Placed
	}
	if len(earlier) == 0 || g.percent(g.carelessness) {
		return pick(g.dice, types...)
	}
	last := earlier[len(earlier)-1]
	if last.Type == story.Canceled || last.Type == story.Placed && last.Shown.IsUndoing() && g.percent(50) {
		return story.Placed
	}
	next := slices.Index(types, last.Type) + pick(g.dice, 0, 0, 1, 1, 1, 2)
	return types[min(max(next, 1), len(types)-1)]
}

// faults returns what goes wrong with a call's next attempts, which is often nothing.
func (g *generator) faults(c story.Call) []story.Move {
	var moves []story.Move
	for chance := g.faultiness; g.percent(chance); chance = 35 {
		m := story.Move{Kind: story.Answer, Call: c}
		switch {
		case g.w.project.Destination(c.At).Pending != "" && g.percent(45):
			m.What = story.Pend
		case g.percent(40):
			m.What = story.Reject
		case g.percent(30):
			m.Kind = pick(g.dice, story.Delay, story.Delay, story.Crash)
		case g.percent(35):
			m.What = pick(g.dice, story.Failures...)
		default:
			m.What = pick(g.dice, story.LoseResponse, story.LoseResponse, story.OmitField, story.NewWord)
		}
		moves = append(moves, slices.Repeat([]story.Move{m}, pick(g.dice, 1, 1, 1, 1, 1, 6))...)
	}
	return moves
}

// disturbance returns a move that can affect all orders.
func (g *generator) disturbance(number int) story.Move {
	at := story.Call{At: pick(g.dice, g.w.project.Destinations...).Name}
	switch g.IntN(8) {
	case 0, 1:
		return story.Move{Kind: story.Stall, Call: at}
	case 2:
		return story.Move{Kind: story.Stall}
	case 3:
		return story.Move{Kind: story.Pause, Call: at}
	case 4:
		return story.Move{Kind: story.Break, What: pick(g.dice, story.Reject, story.OmitField), Call: at}
	}
	return g.outage(pick(g.dice, 0, number))
}

// outage returns a move that makes an API fail in one direction, for one order, or for all if number is 0.
func (g *generator) outage(number int) story.Move {
	at := story.Call{Order: number, At: pick(g.dice, g.w.project.Destinations...).Name, Undo: g.percent(60)}
	return story.Move{Kind: story.Break, What: pick(g.dice, story.Failures...), Call: at}
}

// progress returns moves that end some of the current trouble, or let time pass.
func (g *generator) progress(o *order) []story.Move {
	moves := g.recoveries()
	for _, r := range o.Ledger {
		switch {
		case r.State == oracle.Pending && g.percent(25):
			moves = append(moves, story.Move{Kind: story.Decide, What: pick(g.dice, story.Succeed, story.Reject), Call: r.Call})
			if g.percent(70) {
				moves = append(moves, story.Move{Kind: story.Callback, Call: r.Call})
			}
		case g.percent(4):
			moves = append(moves, story.Move{Kind: pick(g.dice, story.Callback, story.Reverse), Call: r.Call})
		}
	}
	if o.hasScheduledWork() && g.percent(35) {
		pause := pick(g.dice, 5*time.Second, time.Minute, 6*time.Minute, 6*time.Minute, 35*time.Minute, 2*time.Hour, 25*time.Hour)
		moves = append(moves, story.Move{Kind: story.Wait, For: pause})
	}
	if o.hasScheduledWork() && g.percent(3) { // enough to use up a step's attempts
		moves = append(moves, slices.Repeat([]story.Move{{Kind: story.Wait, For: time.Minute}}, 10)...)
	}
	hasFailure := func(x *order) bool { return !x.failed && x.HasLastingFailure(g.w.now) }
	if slices.ContainsFunc(g.w.orders, hasFailure) && g.percent(25) {
		moves = slices.Insert(moves, 0, story.Move{Kind: story.Status})
	}
	return moves
}

func (g *generator) recoveries() []story.Move {
	var possible []story.Move
	for _, a := range g.w.inFlight {
		possible = append(possible, story.Move{Kind: story.Arrive, Call: a.call})
	}
	for _, r := range g.w.readers {
		if r.stalled {
			possible = append(possible, story.Move{Kind: story.CatchUp, Call: story.Call{At: r.Destination}})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(g.w.paused)) {
		possible = append(possible, story.Move{Kind: story.Resume, Call: story.Call{At: name}})
	}
	if len(g.w.outages) > 0 && g.percent(30) {
		possible = append(possible, story.Move{Kind: story.Repair, Call: story.Call{At: g.w.outages[0].At}})
	}
	return slices.DeleteFunc(possible, func(story.Move) bool { return !g.percent(15) })
}

// interruptions returns what the operator does to the order's sleeping calls or to a file, which is usually nothing.
func (g *generator) interruptions(o *order) []story.Move {
	var moves []story.Move
	for _, c := range o.Sleepers(g.w.paused) {
		switch {
		case g.percent(8):
			moves = append(moves, story.Move{Kind: story.Act, What: "send-now", Call: c})
		case g.percent(2):
			at := story.Call{At: pick(g.dice, c.At, pick(g.dice, g.w.project.Destinations...).Name)}
			moves = append(moves, story.Move{Kind: story.Edit, What: pick(g.dice, "delay", "no-delay", "when"), Call: at})
		}
	}
	return moves
}

// operate may take any offer, most often for an event that requires action.
func (g *generator) operate(ctx context.Context, o *order) error {
	events := slices.DeleteFunc(slices.Clone(o.Events), func(e *oracle.Event) bool {
		return !e.Shown.RequiresAction && e.Shown.State != saga.PartiallyCompleted && e.Shown.State != saga.PartiallyCompensated
	})
	if g.percent(10) {
		events = o.Events
	}
	if o.failed || len(events) == 0 || !g.percent(g.diligence) {
		return nil
	}
	e := pick(g.dice, events...)
	if err := g.w.play(ctx, g.preparations(o, e)...); err != nil {
		return err
	}
	if parked := parkedCalls(e); len(parked) > 0 && g.percent(15) {
		c := pick(g.dice, parked...)
		action := pick(g.dice, "retry", "retry", "retry", "happened", "not-happened", "skip")
		return g.w.play(ctx, story.Move{Kind: story.ActAll, What: action, Call: story.Call{At: c.At, Undo: c.Undo}})
	}
	offers, err := g.w.offersFor(ctx, o, e)
	if err != nil {
		return err
	}
	offers = slices.DeleteFunc(offers, func(offer oracle.Offer) bool { return !g.w.isTruthful(offer) })
	if len(offers) == 0 {
		return nil
	}
	offer := pick(g.dice, offers...)
	return g.w.play(ctx, story.Move{Kind: story.Act, What: offer.Action, Call: offer.Call})
}

// preparations returns what the operator does about an event's parked steps before taking an offer.
func (g *generator) preparations(o *order, e *oracle.Event) []story.Move {
	var moves []story.Move
	for _, c := range parkedCalls(e) {
		at := story.Call{At: c.At}
		code := saga.ReasonCode(o.Step(c).Code)
		switch {
		case !g.percent(30):
		case code == saga.ReasonHeld:
			moves = append(moves, story.Move{Kind: story.Release, Call: at})
		case code == saga.ReasonUnmatched || c.Undo:
			moves = append(moves, story.Move{Kind: story.Edit, What: "correct", Call: at})
		case code == saga.ReasonConditionChanged:
			moves = append(moves, story.Move{Kind: story.Choose, What: pick(g.dice, "old", "new"), Call: at})
		case code == saga.ReasonInvalidDelay:
			moves = append(moves, story.Move{Kind: story.Edit, What: pick(g.dice, "delay", "no-delay"), Call: at})
		case e.Unwanted == c.At:
			moves = append(moves, story.Move{Kind: story.Edit, What: "when", Call: at})
		}
	}
	if len(moves) > 0 || g.percent(30) {
		moves = append(moves, story.Move{Kind: story.Look, Call: story.Call{Order: o.Number}})
	}
	return moves
}
