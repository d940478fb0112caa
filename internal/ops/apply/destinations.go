package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/ops/mapping"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// applyDestinations reports the destinations whose source is not pending, and registers in one transaction their changes
// that no fault holds back. A pass calls it again after each slow task.
func (p *pass) applyDestinations(ctx context.Context) error {
	if !p.covers(Destination) {
		return nil
	}
	var ready, later []destinations.Entry
	for _, entry := range p.unreported {
		if entry.Next != nil && p.sourcePending(entry.Source) {
			later = append(later, entry)
		} else {
			ready = append(ready, entry)
		}
	}
	p.unreported = later

	registerErr := p.register(ctx, ready)
	if err := ctx.Err(); err != nil {
		return err
	}
	p.addUnreadableDir(Destination, p.Destinations, p.files.destinations)
	for _, entry := range ready {
		r := p.destinationResult(ctx, entry, registerErr)
		if !p.isSettled(r.key()) || r.Action == Failed {
			p.add(r)
		}
	}
	return nil
}

// register registers the changes among the entries that no fault holds back.
func (p *pass) register(ctx context.Context, entries []destinations.Entry) error {
	var next []*sagastore.Version
	for _, entry := range entries {
		if entry.Next != nil && len(p.plan.FaultsOf(entry.Source)) == 0 {
			entry.Next.StartsWithSource = p.startsWithSource(entry)
			p.setRefusedSince(entry)
			p.dateFromSource(entry.Next)
			next = append(next, entry.Next)
		}
	}
	if len(next) == 0 || p.DryRun {
		return nil
	}
	_, err := p.Store.Definitions.Register(ctx, next)
	return err
}

// setRefusedSince records when a destination's file was first refused or held back, so that `ebb status`
// reports the orders that ran without it. That matters only for the event types that are new to the destination.
//
// It leaves out a destination that replaces another. For example, adyen.yaml waits until a prune
// removes stripe. Stripe has charged the orders in between, and a replay to Adyen would charge them again.
func (p *pass) setRefusedSince(entry destinations.Entry) {
	if entry.Next.Removed || entry.IsReplacement {
		return
	}
	since, failedBefore := p.start.failingSince(key{Destination, entry.Name, entry.File})
	if failedBefore {
		entry.Next.RefusedSince = &since
	}
}

// destinationResult returns what has become of an entry, given the error of its registration.
func (p *pass) destinationResult(ctx context.Context, e destinations.Entry, registerErr error) Result {
	r := Result{Kind: Destination, Name: e.Name, File: e.File, Action: Action(e.Action), Version: e.Version}
	for _, w := range e.Warnings {
		r.Warnings = append(r.Warnings, w.String())
	}
	if r.Action == Added {
		r.Version = 0 // a removed version is not in effect
	}
	faults := p.plan.FaultsOf(e.Source)
	switch {
	case e.Err != nil:
		return p.refusedResult(r, e)
	case e.IsMissing && p.holdsBackChanges(e.Source):
		fix := p.fix("restore its file, to run it beside the waiting changes")
		return r.failed(ErrFileMissing, fix+"; if you have only renamed it, add `renamed_from: "+e.Name+"` to its new file instead")
	case e.Next == nil && e.File == "":
		return p.keptResult(r)
	case e.Next == nil:
		return r
	case len(faults) > 0:
		return r.waiting(faults)
	case registerErr != nil:
		return r.failed(registerErr, p.fix("correct the cause"))
	}
	r.Version = e.Next.Version
	r.Warnings = append(r.Warnings, p.changeWarnings(ctx, r)...)
	r.Warnings = append(r.Warnings, p.conditionWarnings(ctx, e.Next)...)
	return r
}

// refusedResult returns r as the failure of a refused entry.
func (p *pass) refusedResult(r Result, e destinations.Entry) Result {
	if e.File == "" {
		return r.failed(fmt.Errorf("it stays active without a file: %w", e.Err), p.fix("restore its file, or correct the cause"))
	}
	if _, isMove := errors.AsType[*destinations.MoveError](e.Err); !isMove {
		return r.failed(e.Err, p.fix("correct the file"))
	}
	revert := "revert the file"
	if p.holdsBackChanges(e.Source) {
		revert += " together with the changes that wait for it"
	}
	return r.failed(e.Err, p.fix(revert)+"; only if no order is between these events, preview the move with "+suggest.Prune().DryRun().Code())
}

// changeWarnings returns the warnings about a change that was applied, or that a dry run would apply.
func (p *pass) changeWarnings(ctx context.Context, r Result) []string {
	if r.Action == Removed {
		return p.scheduledCallWarnings(ctx, r.Name)
	}
	var warnings []string
	if r.Action == Added && r.Version > 1 {
		warnings = append(warnings, "it was removed before, and starts again with the next event; `ebb status` reports those that it missed")
	}
	file := p.plan.Active[slices.IndexFunc(p.plan.Active, func(s *config.Spec) bool { return s.Name == r.Name })]
	source := p.expectedSources().Get(file.Aggregate).Spec
	warnings = append(warnings, mapping.DelayWarnings(ctx, mapping.Config{Env: p.Env, Decoder: p.Decoder}, source, file)...)
	if r.Action == Changed && file.Rules.Delay != sagastore.Latest(p.history.Versions)[r.Name].Rules.Delay {
		warnings = append(warnings, p.oldDelayWarnings(ctx, r.Name)...)
	}
	return warnings
}

// scheduledCallWarnings says for how long a removed destination is still called, so that nobody retires its API before then.
func (p *pass) scheduledCallWarnings(ctx context.Context, name string) []string {
	last, err := p.Store.Views.ScheduledUntil(ctx, name)
	if err != nil {
		return []string{"it may have scheduled calls: " + err.Error()}
	}
	if last == nil {
		return nil
	}
	return []string{"Ebb still makes its scheduled calls, the last one at " + wording.UTC(*last) + " UTC"}
}

// oldDelayWarnings says for how long the calls of a destination keep the time that its former delay gave them.
func (p *pass) oldDelayWarnings(ctx context.Context, name string) []string {
	last, err := p.Store.Views.ScheduledUntil(ctx, name)
	if err != nil {
		return []string{"it may have calls that keep their old time: " + err.Error()}
	}
	if last == nil {
		return nil
	}
	preview := suggest.SendScheduled(name, time.Now()).DryRun().Code()
	return []string{"calls that are already scheduled keep their old time, the last one at " + wording.UTC(*last) + " UTC; " +
		"to send them now, start with " + preview}
}
