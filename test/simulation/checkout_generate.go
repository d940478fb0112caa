package simulation

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/simulation/oracle"
	"github.com/ebbline/ebb/test/simulation/story"
)

const (
	checkoutRounds = 3
	ordersPerRound = 4
)

// ExploreCheckout plays the story of a seed with one of story.Examples, and often a deployment of another. It has 12 orders.
func (s *Simulator) ExploreCheckout(ctx context.Context, seed uint64) (Run, error) {
	d := newDice(seed)
	c, err := s.newCheckout(ctx, seed, d.drawExample())
	if err != nil {
		return Run{}, err
	}
	err = c.install(ctx, true)
	g := checkoutGenerator{dice: d, c: c}
	for round := 0; err == nil && round < checkoutRounds; round++ {
		err = g.playRound(ctx, round)
	}
	return c.run, errors.Join(err, c.dropSlot(ctx))
}

// drawExample prefers the plain checkout, over which most others can be deployed, and the examples that differ most from it.
func (d dice) drawExample() string {
	if d.percent(40) {
		return pick(d, story.Examples...)
	}
	return pick(d, story.Checkout, story.ChangeOrder, story.ChangeOrder, story.CorrectAddress, story.PartialShipments, story.TryConfirmCancel)
}

// checkoutGenerator chooses the moves of a story with an example.
type checkoutGenerator struct {
	dice
	c *checkout
	// These are chances in percent, which each round draws anew. meddling is that of an action on an order that needs none.
	faultiness, meddling int
	// currencies holds the values of story.Move.Currency to draw from, if the story has any.
	currencies []string
	// isVariant is set for the stories of ExploreVariant.
	isVariant bool
}

// playRound plays a few new orders at the same time. The first round has no deployment, because a known fault of a
// deployment can hide others in all later orders.
func (g *checkoutGenerator) playRound(ctx context.Context, round int) error {
	g.faultiness = pick(g.dice, 0, 15, 40)
	g.meddling = pick(g.dice, 0, 20, 40, 40)
	var turns []int
	for i := range ordersPerRound {
		turns = append(turns, slices.Repeat([]int{round*ordersPerRound + i + 1}, 3+g.IntN(5))...)
	}
	g.Shuffle(len(turns), func(i, j int) { turns[i], turns[j] = turns[j], turns[i] })
	deployments := map[int]story.Move{} // by turn
	if round > 0 && !g.isVariant && g.percent(80) {
		turn := ordersPerRound + g.IntN(len(turns)/2)
		deployment := story.Move{Kind: story.Deploy, What: g.drawExample()}
		deployments[turn] = deployment
		if g.percent(50) {
			flawed, err := g.withFlaw(deployment)
			if err != nil {
				return err
			}
			deployments[turn] = flawed
			deployments[turn+1+g.IntN(len(turns)/2)] = deployment // the correction, unless the round ends first
		}
	}
	for i, number := range turns {
		if deployment, isDue := deployments[i]; isDue {
			if err := g.deploy(ctx, deployment); err != nil {
				return err
			}
		}
		if err := g.playTurn(ctx, number); err != nil {
			return err
		}
	}
	return g.endRound(ctx)
}

// sourceFile is the path of an example's source file in its project.
var sourceFile = filepath.Join(apply.SourceDir, story.SourceName+".yaml")

// withFlaw returns a deployment in which one file is broken or missing.
func (g *checkoutGenerator) withFlaw(m story.Move) (story.Move, error) {
	dir, err := g.c.copyExample(m.What)
	if err != nil {
		return m, err
	}
	m.Flaw = pick(g.dice, story.Typo, story.Conflict, story.Forgotten)
	var paths []string
	for _, file := range destinationFiles(dir) {
		paths = append(paths, filepath.Join(apply.DestinationDir, filepath.Base(file.Path)))
	}
	if m.Flaw == story.Typo {
		paths = append(paths, sourceFile)
	}
	m.File = pick(g.dice, paths...)
	if g.percent(15) {
		m.Flaw = story.Unruled
		m.File = sourceFile
	}
	return m, nil
}

// deploy deploys an example. The operator may then send the latest orders to the destinations that have missed their events.
func (g *checkoutGenerator) deploy(ctx context.Context, deployment story.Move) error {
	before := maps.Clone(g.c.eventTypes)
	if err := g.c.play(ctx, deployment); err != nil {
		return err
	}
	var moves []story.Move
	for _, name := range g.c.destinations() {
		if slices.Equal(before[name], g.c.eventTypes[name]) || g.percent(50) {
			continue
		}
		for _, o := range g.c.orders[max(len(g.c.orders)-2*ordersPerRound, 0):] {
			moves = append(moves, story.Move{Kind: story.Replay, What: "missed", Call: story.Call{Order: o.Number, At: name}})
		}
	}
	return g.c.play(ctx, moves...)
}

// endRound ends all trouble, and gives the operator a few turns with each order that needs action.
func (g *checkoutGenerator) endRound(ctx context.Context) error {
	const maxTurns = 4
	for range maxTurns {
		if err := g.c.play(ctx, story.Move{Kind: story.Calm}); err != nil {
			return err
		}
		open := slices.DeleteFunc(slices.Clone(g.c.orders), func(o *order) bool { return o.failed || o.HasEnded() })
		if len(open) == 0 {
			return nil
		}
		for _, o := range open {
			if err := g.act(ctx, o); err != nil {
				return err
			}
		}
	}
	return g.c.play(ctx, story.Move{Kind: story.Calm})
}

// playTurn lets the customer or the warehouse move, and everyone else react.
func (g *checkoutGenerator) playTurn(ctx context.Context, number int) error {
	if o := g.c.order(number); o != nil && o.failed {
		return nil
	}
	if err := g.c.play(ctx, g.shopMoves(number)...); err != nil {
		return err
	}
	o := g.c.order(number)
	if o == nil {
		return nil
	}
	if err := g.c.play(ctx, g.progress(o)...); err != nil {
		return err
	}
	if g.isVariant && g.percent(50) {
		if err := g.c.play(ctx, g.webhookMoves(o)...); err != nil {
			return err
		}
	}
	isStuck := o.Status == "needs-action" || o.Status == "partly-completed" || o.Status == "partly-undone"
	meddling := g.meddling
	if len(o.Events) == 1 { // let most orders get further
		meddling /= 3
	}
	switch loss := g.lossAndResend(o); {
	case o.failed:
		return nil
	case loss != nil && g.percent(g.meddling):
		return g.c.play(ctx, loss...)
	case isStuck && g.percent(60), g.percent(meddling):
		return g.act(ctx, o)
	case g.percent(g.meddling):
		return g.c.play(ctx, g.replay(o)...)
	}
	return nil
}

// shopMoves returns a move that the shop allows, after the faults that its events will meet. It may find none.
func (g *checkoutGenerator) shopMoves(number int) []story.Move {
	const maxDraws = 12
	s := g.c.saleOf(number)
	for range maxDraws {
		m := g.drawShopMove(s)
		events := s.EventsFor(m, g.c.example)
		if len(events) == 0 {
			continue
		}
		var faults, changes []story.Move
		for _, e := range events {
			for _, name := range g.c.destinations() {
				if !slices.Contains(g.c.eventTypes[name], e.Type) || !g.percent(g.faultiness) {
					continue
				}
				call := story.Call{Order: number, Event: e.Number, At: name, Undo: g.percent(25)}
				if g.percent(80) {
					faults = append(faults, g.fault(call))
					continue
				}
				loss, change := g.lossAndChange(call)
				faults = append(faults, loss)
				changes = append(changes, change)
			}
		}
		return slices.Concat(faults, []story.Move{m}, changes)
	}
	return nil
}

func (g *checkoutGenerator) drawShopMove(s *sale) story.Move {
	m := story.Move{Kind: story.Place, Call: story.Call{Order: s.Number, Event: s.NextEvent()}}
	switch {
	case len(s.Events) == 0:
	case g.isVariant:
		m.Kind = g.drawVariantMove()
	default:
		m.Kind = pick(g.dice, story.Place, story.Place, story.Place, story.Change, story.Change, story.Change, story.Change, story.Correct,
			story.Correct, story.Correct, story.Ship, story.Ship, story.Ship, story.Ship, story.Return, story.Return, story.Cancel,
			story.Repeat, story.Repeat, story.Repeat)
	}
	switch m.Kind {
	case story.Place:
		m.What = pick(g.dice, "", "", "", "", story.SecureCard, story.SecureCard, story.DeclinedCard, story.ExpiringCard, story.ClosingCard,
			story.Unserved)
		if g.currencies != nil {
			m.Currency = pick(g.dice, g.currencies...)
		}
	case story.Change:
		m.What = pick(g.dice, "", "", story.OnlyTotal, story.OnlyAddress, story.SecureCard, story.DeclinedCard, story.Unserved)
	case story.Ship:
		m.What = pick(g.dice, "", story.Late)
		if g.c.example == story.PartialShipments {
			m.What = pick(g.dice, "", story.Parcel, story.Parcel)
		}
	case story.Repeat:
		m.Ref = pick(g.dice, s.Events...).Number
	}
	return m
}

// fault returns a move that disturbs a call. Reject and NewWord park it, because no rule matches them.
func (g *checkoutGenerator) fault(c story.Call) story.Move {
	switch g.IntN(10) {
	case 0, 1:
		return story.Move{Kind: pick(g.dice, story.Delay, story.Delay, story.Crash), Call: c}
	case 2:
		return story.Move{Kind: pick(g.dice, story.Pause, story.Stall), Call: story.Call{At: c.At}}
	case 3:
		c.Event = 0
		return story.Move{Kind: story.Break, What: pick(g.dice, story.ServerError, story.Forbidden, story.LoseResponse), Call: c}
	}
	answer := pick(g.dice, story.Reject, story.Reject, story.NewWord, story.LoseResponse, story.ServerError, story.Unreachable)
	return story.Move{Kind: story.Answer, What: answer, Call: c}
}

// progress returns moves that end some of the current trouble, or let time pass. Many are impossible.
func (g *checkoutGenerator) progress(o *order) []story.Move {
	moves := (&generator{dice: g.dice, w: g.c.world}).recoveries()
	at := story.Call{Order: o.Number}
	if g.percent(50) {
		moves = append(moves, story.Move{Kind: story.Authenticate, What: pick(g.dice, "", "", "", story.Unreported, story.Reject), Call: at})
	}
	if g.percent(15) {
		moves = append(moves, story.Move{Kind: pick(g.dice, story.Renew, story.Scan), Call: at})
	}
	if o.hasScheduledWork() && g.percent(55) {
		moves = append(moves, story.Move{Kind: story.Wait, For: pick(g.dice, 2*time.Minute, 2*time.Minute, 35*time.Minute, 25*time.Hour)})
	}
	return moves
}

// act takes one of the actions that Ebb accepts for an order, if a few tries find one. It does not ask what Ebb offers.
func (g *checkoutGenerator) act(ctx context.Context, o *order) error {
	const maxTries = 25
	for range maxTries {
		m := g.drawAction(o)
		accepted, err := g.c.accepts(ctx, m)
		if err != nil {
			return err
		}
		if accepted {
			return g.c.play(ctx, m)
		}
	}
	return nil
}

// drawAction returns any action on any event or step, but most often one on a step that is parked or skipped.
func (g *checkoutGenerator) drawAction(o *order) story.Move {
	if reversed := g.c.sales[o.Number].reversed; len(reversed) > 0 && g.percent(40) {
		return story.Move{Kind: story.Act, What: string(pick(g.dice, explain.AcceptConflict, explain.DismissConflict)), Call: reversed[0]}
	}
	stuck := stuckSteps(o)
	isParkedUndo := func(step oracle.Step) bool { return step.Undo && step.State == saga.Parked.String() }
	if i := slices.IndexFunc(stuck, isParkedUndo); i >= 0 && g.percent(50) {
		action := explain.StopUndo
		if stuck[i].Code != string(saga.ReasonRejected) { // no shipped file has a rule for a refused undo
			action = explain.Rejected
		}
		return story.Move{Kind: story.Act, What: string(action), Call: stuck[i].Call}
	}
	e := pick(g.dice, o.Events...)
	if g.percent(50) { // undoing the first event ends the order, and leaves little to find
		e = o.Events[len(o.Events)-1]
	}
	steps := e.Steps
	if len(stuck) > 0 && g.percent(75) {
		steps = stuck
	} else if len(steps) == 0 || g.percent(40) {
		action := pick(g.dice, explain.Compensate, explain.Compensate, explain.Compensate,
			explain.Cancel, explain.Keep, explain.Retry, explain.Skip)
		return story.Move{Kind: story.Act, What: string(action), Call: story.Call{Order: o.Number, Event: e.Number}}
	}
	request := pick(g.dice, append(resolve.Resolutions(), resolve.Request{Action: explain.Retry})...)
	m := story.Move{Kind: story.Act, What: string(request.Action), Call: pick(g.dice, steps...).Call}
	if request.Action == explain.Happened || request.Action == explain.Manual {
		m.WithoutResponse = g.percent(35)
	}
	return m
}

func stuckSteps(o *order) []oracle.Step {
	var steps []oracle.Step
	for _, e := range o.Events {
		for _, step := range e.Steps {
			isGivenUp := step.State == saga.Skipped.String() && slices.Contains(e.Published.GivenUp, step.At)
			if step.State == saga.Parked.String() || isGivenUp {
				steps = append(steps, step)
			}
		}
	}
	return steps
}

// replay returns a replay of an order to a destination that subscribes to one of its events.
func (g *checkoutGenerator) replay(o *order) []story.Move {
	eventType := pick(g.dice, o.Events...).Type
	names := slices.DeleteFunc(g.c.destinations(), func(name string) bool { return !slices.Contains(g.c.eventTypes[name], eventType) })
	if len(names) == 0 {
		return nil
	}
	at := story.Call{Order: o.Number, At: pick(g.dice, names...)}
	m := story.Move{Kind: story.Replay, What: pick(g.dice, "missed", "resend", "redo"), Call: at}
	if m.What == "missed" && at.At == story.SecondProvider { // the first provider has authorized those orders
		return nil
	}
	if m.What == "redo" {
		return []story.Move{{Kind: story.Edit, Call: story.Call{At: at.At}}, m}
	}
	return []story.Move{m}
}
