package flow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Result is what a flow did.
type Result struct {
	File string `json:"file"`
	// Calls lists the calls in the order in which they were made. It ends at the failure, if there is one.
	Calls []Call `json:"calls"`
	// Ending is the state of the order after the last call. It is nil if the flow failed at a call that it could not answer.
	Ending *Ending `json:"ending,omitempty"`
	// Failure is the first difference from the flow, or nil if the flow passed.
	Failure *Failure `json:"failure,omitempty"`
	// Cancels lists the events that variations add. Like Variations, it is set only on request, and only if the flow passed.
	Cancels    []Cancel    `json:"cancels,omitempty"`
	Variations []Variation `json:"variations,omitempty"`
}

// Call is a call that Ebb made, received or decided against.
type Call struct {
	Destination string `json:"destination"`
	dryrun.Call
	// SentAt is the time of a request's first attempt, in whole seconds. It is set only if the destination has a delay.
	SentAt time.Time `json:"sentAt,omitzero"`

	// step is the index of the step that caused the call.
	step int
	// first is set for the first attempt of a request that was sent.
	first bool
	// real is set if the destination has a real handler.
	real bool
	// These describe the call's step: its saga, its real idempotency key, and the index of its route in the destination file.
	saga  saga.ID
	key   string
	route int
}

// Failure is a difference between a flow and what happened.
type Failure struct {
	Line int `json:"line"`
	// Subject is what differs, such as "undo of stock" or "status".
	Subject string `json:"subject"`
	// Changes has the expected values as Old and the actual ones as New.
	Changes []dryrun.Change `json:"changes,omitempty"`
	Note    string          `json:"note,omitempty"`
}

// Error describes the failure on one line.
func (f *Failure) Error() string {
	var parts []string
	for _, change := range f.Changes {
		parts = append(parts, change.Lines()...)
	}
	if f.Note != "" {
		parts = append(parts, f.Note)
	}
	return f.Subject + ": " + strings.Join(parts, "; ")
}

// callFailure returns a failure about a call.
func callFailure(pos yamlfile.Pos, destination, kind, note string) *Failure {
	return &Failure{Line: pos.Line, Subject: kind + " of " + destination, Note: note}
}

// Play plays a flow that has passed [Project.Validate]. A flow that fails is not an error; see Result.Failure.
//
// An engine can play several flows. A call of an earlier one that becomes due then counts as a call of the current one.
func (e *Engine) Play(ctx context.Context, f *config.Flow) (Result, error) {
	p, err := e.newPlayer(f)
	if err != nil {
		return Result{}, err
	}
	err = p.playSteps(ctx, f.Steps)
	failure, failed := errors.AsType[*Failure](err)
	if err != nil && !failed {
		return Result{}, err
	}
	if p.attempt != nil && p.attempt.err != nil { // its step would be shown as calling
		return Result{File: f.File, Calls: p.calls, Failure: failure}, nil
	}
	ending, err := p.finish(ctx)
	if err != nil {
		return Result{}, err
	}
	if !failed && ending.Status != f.Status {
		change := dryrun.Change{Field: "status", Old: new(config.StatusTitle(f.Status)), New: new(ending.Title())}
		failure = &Failure{Line: f.StatusPos.Line, Subject: "status", Changes: []dryrun.Change{change}}
	}
	return Result{File: f.File, Calls: p.calls, Ending: &ending, Failure: failure}, nil
}

// player plays one flow, or one variation of it. Its methods return a *Failure if the flow is not followed.
type player struct {
	*Engine
	flow      *config.Flow
	key       sagastore.Key
	endpoints map[string]*endpoint.Endpoint
	script    script

	// step is the index of the current step, and calls lists the calls of all steps so far.
	step  int
	calls []Call
	// sagas holds the saga of each step that is an event, by the step's index.
	sagas map[int]saga.ID
	// idle is the sum of the waits since the order's last activity. The time in which a step sleeps does not count.
	idle time.Duration
	// attempt is the latest attempt of an endpoint.
	attempt *attempt
	// dueIn holds the time until the next step of a queue is due, as of the last turn. It is negative or absent if there is none.
	dueIn map[queue]time.Duration
}

// queue identifies the steps of a destination in one direction.
type queue struct {
	destination string
	dir         saga.Direction
}

func (e *Engine) newPlayer(f *config.Flow) (*player, error) {
	key := sagastore.Key{Type: e.project.sourceOf(f).Aggregate, ID: cmp.Or(f.AggregateID, dryrun.AggregateID)}
	p := &player{Engine: e, flow: f, key: key, endpoints: map[string]*endpoint.Endpoint{}, dueIn: map[queue]time.Duration{}}
	p.sagas = map[int]saga.ID{}
	p.script.aliases.values = map[string]string{}
	p.script.ownIDs = map[stepID]*strings.Replacer{}
	for _, d := range e.project.Destinations {
		h, err := p.newEndpoint(d)
		if err != nil {
			return nil, err
		}
		p.endpoints[d.Name] = h
	}
	return p, nil
}

func (p *player) playSteps(ctx context.Context, steps []config.FlowStep) error {
	for _, step := range steps {
		if err := p.playStep(ctx, step); err != nil {
			return err
		}
		p.step++
	}
	return nil
}

// playStep makes a step happen, and then makes the calls that it causes.
func (p *player) playStep(ctx context.Context, step config.FlowStep) error {
	p.script.start(step)
	var err error
	switch {
	case step.Event != "":
		err = p.writeEvent(ctx, step)
	case step.Callback != nil:
		err = p.deliver(ctx, *step.Callback)
	default:
		err = p.wait(ctx, step)
	}
	if err != nil {
		return err
	}
	taken := p.script.taken
	if err := p.makeExpectedCalls(ctx); err != nil {
		return err
	}
	storesEvent := step.Event != "" && !p.project.Sources.Get(p.key.Type).Ignores(step.Event)
	if storesEvent || step.Callback != nil || p.script.taken > taken {
		p.idle = 0
	}
	return p.script.finish()
}

func (p *player) writeEvent(ctx context.Context, step config.FlowStep) error {
	payload := p.script.aliases.expand(string(step.Payload))
	if err := p.Ingest(ctx, p.key, step.Event, []byte(payload)); err != nil {
		return err
	}
	id, err := saga.ParseID(dryrun.EventID(p.events)) // a saga has the ID of its event
	if err != nil {
		return err
	}
	p.sagas[p.step] = id
	return nil
}

// makeExpectedCalls makes the calls that are due. While the script expects a retry, a poll or a callback, it then
// brings that about.
func (p *player) makeExpectedCalls(ctx context.Context) error {
	if err := p.makeDueCalls(ctx); err != nil {
		return err
	}
	for {
		taken := p.script.taken
		if err := p.provokeNextCall(ctx); err != nil {
			return err
		}
		if p.script.taken == taken {
			return nil
		}
	}
}

// provokeNextCall delivers a callback that the script expects, or else jumps to the earliest call that it expects. It
// then makes the calls that are due. If the script expects neither, it does nothing.
func (p *player) provokeNextCall(ctx context.Context) error {
	waits := p.timesUntilUnlistedRetries()
	for _, next := range p.script.nextCalls() {
		if config.IsCallback(next.Kind) {
			p.script.take(next.Destination)
			if err := p.deliver(ctx, next); err != nil {
				return err
			}
			return p.makeDueCalls(ctx)
		}
		delays, err := p.readDelays(ctx)
		if err != nil {
			return err
		}
		if wait, scheduled := p.timeUntil(next, delays); scheduled {
			waits = append(waits, wait)
		}
	}
	if len(waits) == 0 {
		return nil
	}
	if err := p.Advance(ctx, slices.Min(waits)); err != nil {
		return err
	}
	return p.makeDueCalls(ctx)
}

// timesUntilUnlistedRetries returns the times until the calls without a clear result are retried or looked up. Only a variation
// makes those calls without listing them, so that it does not end before Ebb has.
func (p *player) timesUntilUnlistedRetries() []time.Duration {
	if !p.script.improvising {
		return nil
	}
	var waits []time.Duration
	for q, wait := range p.dueIn {
		latest := p.latestCall(q, wasSent)
		isUnclear := latest != nil && slices.Contains([]string{"retry", "unknown", "misconfigured", "not_found"}, latest.Result)
		if wait >= 0 && isUnclear && !p.keepsFailing(*latest) {
			waits = append(waits, wait)
		}
	}
	return waits
}

// maxRealCalls is how many calls with one key a variation waits for. Unlike the script, a real handler may never succeed.
const maxRealCalls = 10

// keepsFailing reports whether a variation stops waiting for the retries of a call.
func (p *player) keepsFailing(call Call) bool {
	withKey := slices.DeleteFunc(slices.Clone(p.calls), func(c Call) bool { return c.key != call.key })
	return call.real && len(withKey) >= maxRealCalls
}

func wasSent(c Call) bool { return c.Request != nil }

// timeUntil returns the time until an expected call is due, if it is scheduled.
//
// A pending step is always scheduled, for its next poll or for its timeout. That brings no other call closer: an
// abort or an undo that needs the timeout must follow a wait in the flow. So must a request that sleeps.
func (p *player) timeUntil(call config.FlowCall, delays []Delay) (wait time.Duration, scheduled bool) {
	dir, purpose := config.SplitCallKind(call.Kind)
	if dir == saga.Do && slices.ContainsFunc(delays, func(d Delay) bool { return d.Destination == call.Destination }) {
		return 0, false
	}
	q := queue{call.Destination, dir}
	latest := p.latestCall(q, wasSent)
	isPending := latest != nil && latest.Result == "pending"
	if isPending && purpose != "poll" && purpose != "lookup" {
		return 0, false
	}
	wait, isFilled := p.dueIn[q]
	return wait, isFilled && wait >= 0
}

// latestCall returns the latest call in a queue that matches, or nil.
func (p *player) latestCall(q queue, match func(Call) bool) *Call {
	for _, c := range slices.Backward(p.calls) {
		dir, _ := config.SplitCallKind(c.Kind)
		if c.Destination == q.destination && dir == q.dir && match(c) {
			return &c
		}
	}
	return nil
}

// maxTurns stops a run in which steps keep becoming due. It is far more than a step of a flow needs.
const maxTurns = 1000

// makeDueCalls takes turns until nothing is due.
func (p *player) makeDueCalls(ctx context.Context) error {
	for range maxTurns {
		progressed, err := p.takeTurn(ctx)
		if err != nil {
			return err
		}
		if !progressed {
			return nil
		}
	}
	return fmt.Errorf("calls are still due after %d turns", maxTurns)
}

// sweepLimit exceeds the number of sagas that one step of a flow can fail.
const sweepLimit = 1000

// takeTurn takes one turn, as the package's documentation describes. It reports whether a saga may have changed.
func (p *player) takeTurn(ctx context.Context) (progressed bool, err error) {
	if err := p.tick(ctx); err != nil {
		return false, err
	}
	swept, err := p.Store.Compensations.Sweep(ctx, 0, sweepLimit)
	if err != nil {
		return false, err
	}
	claims, wereDue, err := p.claimDueSteps(ctx)
	if err != nil {
		return false, err
	}
	for _, c := range claims {
		if err := p.call(ctx, c); err != nil {
			return false, err
		}
	}
	return swept.Started > 0 || wereDue, nil
}

// claimDueSteps claims at most one step from each queue, and reports whether any was due. Most queues are empty, and asking
// each of them in each turn would take quadratic time.
func (p *player) claimDueSteps(ctx context.Context) (claims []sagastore.Claimed, wereDue bool, err error) {
	clear(p.dueIn)
	filled, err := p.filledQueues(ctx)
	if err != nil {
		return nil, false, err
	}
	for _, d := range p.project.Destinations {
		for _, dir := range directions {
			if !slices.Contains(filled, queue{d.Name, dir}) {
				continue
			}
			batch, err := p.claimDueStep(ctx, d, dir)
			if err != nil {
				return nil, false, err
			}
			if !batch.More {
				continue
			}
			claims = append(claims, batch.Claimed...)
			wereDue = true
			filled, err = p.filledQueues(ctx) // a skipped step releases those after it
			if err != nil {
				return nil, false, err
			}
		}
	}
	return claims, wereDue, nil
}

// filledQueues returns the queues that have a step or a recheck, whether or not it is due.
func (p *player) filledQueues(ctx context.Context) ([]queue, error) {
	const query = "SELECT DISTINCT destination, direction FROM ebb.steps WHERE " + sagastore.QueuedSQL +
		" UNION SELECT destination, direction FROM ebb.rechecks"
	rows, _ := p.Pool.Query(ctx, query) // CollectRows returns the error
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (q queue, err error) {
		var direction string
		if err := row.Scan(&q.destination, &direction); err != nil {
			return q, err
		}
		q.dir, err = saga.ParseDirection(direction)
		return q, err
	})
}
