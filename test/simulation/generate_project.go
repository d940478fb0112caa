package simulation

import (
	"math/rand/v2"
	"slices"

	"github.com/ebbline/ebb/test/simulation/story"
)

// dice makes a seed's random choices.
type dice struct{ *rand.Rand }

func newDice(seed uint64) dice { return dice{rand.New(rand.NewPCG(seed, 0))} }

func (d dice) percent(chance int) bool { return d.IntN(100) < chance }

// pick returns one of the choices. Listing a choice twice doubles its chance.
func pick[T any](d dice, choices ...T) T { return choices[d.IntN(len(choices))] }

var destinationNames = []string{"alpha", "beta", "gamma", "delta", "kappa", "sigma"}

// drawProject returns a project that follows most rules of docs/reference. `ebb check` decides whether it is valid.
func (d dice) drawProject() story.Project {
	p := story.Project{Source: story.Source{
		NoLifecycle: d.percent(4), Versioned: d.percent(50), KeepAfterPivot: d.percent(30), NoOperatorCancel: d.percent(10),
		UniqueBy: map[string]string{},
	}}
	for _, eventType := range story.EventTypes {
		if rule := pick(d, "", "", "once", story.ByRef, story.ByRef, story.ByRef); rule != "" {
			p.Source.UniqueBy[eventType] = rule
		}
	}
	if p.Source.UniqueBy[story.Canceled] == "once" && p.Source.UniqueBy[story.Placed] != "once" {
		delete(p.Source.UniqueBy, story.Canceled) // `ebb check` would refuse it
	}
	delayChance := pick(d, 0, 0, 25, 50)
	for _, name := range destinationNames[:pick(d, 2, 3, 3, 4, 4, 5, 6)] {
		dest := story.Destination{Name: name}
		d.drawRole(&dest, p)
		d.drawProtocol(&dest)
		if d.percent(delayChance) {
			dest.Delay = pick(d, "1m", "25h", story.ByTime, story.ByTime)
		}
		p.Destinations = append(p.Destinations, dest)
	}
	return p
}

// drawRole chooses a destination's place in an order. It depends only on those that p has so far.
func (d dice) drawRole(dest *story.Destination, p story.Project) {
	dest.On = []string{story.Placed}
	if len(p.Destinations) > 0 {
		dest.On[0] = pick(d, story.Placed, story.Placed, story.Edited, story.Edited, story.Shipped, story.Shipped, story.Returned, story.Canceled)
		dest.After = pick(d, "", "", pick(d, p.Destinations...).Name)
		dest.From = pick(d, "", "", pick(d, p.Destinations...).Name)
		dest.IfFrom = dest.From != "" && d.percent(50)
	}
	if second := pick(d, story.EventTypes...); d.percent(40) && !dest.Receives(second) {
		dest.On = append(dest.On, second)
	}
	if !dest.IfFrom && d.percent(30) {
		dest.Unwanted = pick(d, "when", "when", "when", "skip", "park", "reject")
	}
	dest.OnRejected = pick(d, "", "", "", "park", "park", "ignore", "ignore")
	dest.Undo = pick(d, "", "", "", "", "by_key", "none")
	if dest.OnRejected == "ignore" && d.percent(60) {
		dest.Undo = "none"
	}
	isFollowUp := !slices.ContainsFunc(dest.On, func(t string) bool { return t == story.Placed || t == story.Canceled })
	switch {
	case isFollowUp && d.percent(25):
		dest.Pivot = "event"
	case d.percent(12):
		dest.Pivot = "true"
	}
}

// drawProtocol chooses how a destination's API reports results, and how long Ebb tries.
func (d dice) drawProtocol(dest *story.Destination) {
	dest.Handler = !dest.HasRoutes() && d.percent(30)
	dest.Idempotent = pick(d, "", "true", "true", "same_response", "window")
	dest.UnsafeUndo = dest.HasUndo() && d.percent(15)
	dest.Lookup = d.percent(25)
	dest.Impatient = d.percent(40)
	dest.EarlyHold = dest.OnRejected == "" && d.percent(20)
	dest.Pending = pick(d, "", "", "", "", "poll", "callback", "hint")
	if dest.Pending == "" {
		return
	}
	dest.OnTimeout = pick(d, "", "park")
	if dest.OnRejected == "" && d.percent(60) {
		dest.OnTimeout = "compensate"
	}
	switch {
	case dest.Pending != "callback" && d.percent(40):
		dest.Abort = "request"
	case dest.Pivot == "" && dest.Undo != "by_key" && d.percent(40):
		dest.Abort = "undo_later"
	}
}
