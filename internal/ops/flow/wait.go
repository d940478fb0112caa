package flow

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/ops/retention"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// Delay is a request that waits only for its time.
type Delay struct {
	Destination string    `json:"destination"`
	Until       time.Time `json:"until"`
}

// delaysOf returns the sleeping steps of the sagas, earliest first.
func delaysOf(sagas []sagastore.SagaView) []Delay {
	var delays []Delay
	for _, s := range sagas {
		for _, step := range s.Steps {
			if step.Asleep && step.NotBefore > s.Env.Now {
				delays = append(delays, Delay{Destination: step.Dest, Until: step.NotBefore.Time().UTC()})
			}
		}
	}
	slices.SortStableFunc(delays, func(a, b Delay) int { return a.Until.Compare(b.Until) })
	return delays
}

// readDelays returns the order's sleeping steps, earliest first.
func (p *player) readDelays(ctx context.Context) ([]Delay, error) {
	sagas, err := p.Store.Views.SagasOf(ctx, p.key)
	return delaysOf(sagas), err
}

// wait lets the time of a step pass. It stops wherever a delay ends, because that call can decide what happens to a later one.
func (p *player) wait(ctx context.Context, step config.FlowStep) error {
	end := p.now.Add(step.Wait)
	followsFlow := !p.script.improvising
	for {
		delays, err := p.readDelays(ctx)
		switch {
		case err != nil:
			return err
		case len(delays) == 0:
			return p.idleUntil(ctx, end, step)
		case delays[0].Until.After(end):
			return p.advanceTo(ctx, end)
		}
		if err := p.wake(ctx, delays[0]); err != nil {
			return err
		}
		if followsFlow && p.script.improvising {
			return nil // a variation has begun, and the rest of the wait could time out its pending call
		}
	}
}

// wake moves the clock to the end of a delay, and makes the calls. What was due earlier happens a second before. For
// example, a payment that times out after 30 minutes must stop a call that is delayed for a day.
func (p *player) wake(ctx context.Context, delay Delay) error {
	p.idle = 0
	if err := p.advanceTo(ctx, delay.Until.Add(-time.Second)); err != nil {
		return err
	}
	if err := p.makeDueCalls(ctx); err != nil {
		return err
	}
	if err := p.advanceTo(ctx, delay.Until); err != nil {
		return err
	}
	return p.makeExpectedCalls(ctx)
}

// advanceTo moves the clock to a time, unless that has passed.
func (p *player) advanceTo(ctx context.Context, at time.Time) error {
	return p.Advance(ctx, max(at.Sub(p.now), 0))
}

// idleUntil moves the clock to the end of a step's wait, and counts that time as idle. It returns a failure if the idle time
// exceeds the source's retention. The engine deletes nothing, so the flow would go on with an order that production no longer has.
//
// An installation may keep orders for longer, but a flow knows only the files.
func (p *player) idleUntil(ctx context.Context, end time.Time, step config.FlowStep) error {
	source := p.project.Sources.Get(p.key.Type)
	keep := cmp.Or(source.Retention, retention.DefaultKeep)
	p.idle += max(end.Sub(p.now), 0).Round(time.Second) // ticks do not count
	if p.idle > keep && !p.script.improvising {
		note := fmt.Sprintf("the %s is idle for %s, but Ebb may delete it after %s; set a longer retention in %s",
			wording.Noun(source.Aggregate), wording.Duration(p.idle), wording.Duration(keep), source.File)
		return &Failure{Line: step.Pos.Line, Subject: "wait", Note: note}
	}
	return p.advanceTo(ctx, end)
}

// waitOutDelays ends a variation by making the delayed calls. Otherwise, it would hide a reminder that survives a cancel.
//
// A repeated event is awaited only while it has work of its own, so that a harmless one ends as its flow does.
func (p *player) waitOutDelays(ctx context.Context, v plan) error {
	isUnfinishedRepeat := func(s sagastore.SagaView) bool { return s.ID == p.sagas[len(v.steps)] && s.Unfinished() }
	for {
		sagas, err := p.Store.Views.SagasOf(ctx, p.key)
		if err != nil {
			return err
		}
		delays := delaysOf(sagas)
		if len(delays) == 0 || v.repeated != nil && !slices.ContainsFunc(sagas, isUnfinishedRepeat) {
			return nil
		}
		p.script.start(config.FlowStep{Calls: p.responsesFrom(len(v.steps))})
		if err := p.wake(ctx, delays[0]); err != nil {
			return err
		}
	}
}

// responsesFrom returns the flow's successful requests that have a response. Those of the steps from an index on come first.
func (p *player) responsesFrom(index int) []config.FlowCall {
	var calls []config.FlowCall
	for _, step := range slices.Concat(p.flow.Steps[index:], p.flow.Steps[:index]) {
		calls = append(calls, replayed(step).Calls...)
	}
	return calls
}
