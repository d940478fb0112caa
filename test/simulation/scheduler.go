package simulation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/simulation/oracle"
	"github.com/ebbline/ebb/test/simulation/story"
)

const (
	workerName = "simulation"
	lease      = 33 * time.Second
	// everything is a limit that no story reaches. Claiming all due steps at once makes their order in the index irrelevant.
	everything = 1000
)

// workers stands in for the processes that make calls.
type workers struct {
	// inFlight holds the attempts that an API has answered, and whose results Ebb has not recorded.
	inFlight []*attempt
	// current is the attempt that an endpoint is making.
	current *attempt
	// connection is that of all claims.
	connection saga.Connection
	// mishaps holds the Delay and Crash moves for each call's next attempts.
	mishaps map[story.Call][]story.Kind
	paused  map[string]bool
	// answered holds the latest response that has proven a queue to work, and failing the first failure of each call since
	// its own response. streaks holds the sagas that have failed in a row in each queue.
	answered map[queue]oracle.Moment
	failing  map[failingCall]oracle.Moment
	streaks  map[queue][]saga.ID
}

func newWorkers() workers {
	return workers{
		mishaps: map[story.Call][]story.Kind{}, paused: map[string]bool{}, answered: map[queue]oracle.Moment{},
		failing: map[failingCall]oracle.Moment{}, streaks: map[queue][]saga.ID{}, connection: firstConnection,
	}
}

// queue identifies the steps of a destination in one direction.
type queue struct {
	destination string
	dir         saga.Direction
}

// failingCall identifies the request, the lookup or poll, or the abort of a call.
type failingCall struct {
	story.Call
	lookingUp, aborting bool
}

// attempt is a claim that an endpoint has turned into requests.
type attempt struct {
	call    story.Call
	purpose string
	mishap  story.Kind
	started time.Time
	result  sagastore.AttemptResult
}

// dueSQL finds Ebb's work in one query, which spares a claim on every queue in every turn.
const dueSQL = `SELECT 'claim', destination, direction, array_agg(saga_id) FROM ebb.steps
	WHERE state IN ('READY', 'RESOLVING') AND next_attempt_at <= now() GROUP BY 2, 3
UNION ALL SELECT 'claim', destination, direction, array_agg(saga_id) FROM ebb.rechecks WHERE due_at <= now() GROUP BY 2, 3
UNION ALL SELECT 'expire', destination, direction, array_agg(saga_id) FROM ebb.steps
	WHERE state = 'CALLING' AND lease_until < now() GROUP BY 2, 3
UNION ALL SELECT 'compensate', '', 'undo', array_agg(id ORDER BY id) FROM ebb.sagas WHERE state = 'FAILING' HAVING count(*) > 0
UNION ALL SELECT 'operate', '', 'do', array_agg(saga_id) FROM ebb.operation_items WHERE state = 'PENDING' HAVING count(*) > 0
ORDER BY 1, 2, 3`

// job is a row of dueSQL.
type job struct {
	Kind, Destination, Direction string
	Sagas                        [][16]byte
}

// work lets Ebb read the topic, and then take turns until nothing is due. In a turn, it starts all that is due, and one
// call finishes.
func (w *world) work(ctx context.Context) error {
	if err := w.readTopic(ctx); err != nil {
		return err
	}
	for range 10 * everything {
		started, err := w.startDueJobs(ctx)
		if err != nil {
			return err
		}
		next := w.takeNextResponse()
		if next == nil && !started {
			return nil
		}
		if next == nil {
			continue
		}
		if err := w.record(ctx, next); err != nil {
			return err
		}
	}
	return fmt.Errorf("work is still due after %d turns", 10*everything)
}

func (w *world) startDueJobs(ctx context.Context) (started bool, err error) {
	rows, _ := w.Pool.Query(ctx, dueSQL) // CollectRows returns the error
	jobs, err := pgx.CollectRows(rows, pgx.RowToStructByPos[job])
	if err != nil {
		return false, err
	}
	for _, j := range jobs {
		progressed, err := w.start(ctx, j)
		if err != nil {
			return false, err
		}
		if !progressed {
			continue
		}
		started = true
		for _, id := range j.Sagas {
			w.touch(id)
		}
	}
	return started, nil
}

func (w *world) start(ctx context.Context, j job) (progressed bool, err error) {
	dir, err := saga.ParseDirection(j.Direction)
	if err != nil {
		return false, err
	}
	switch {
	case j.Kind == "claim" && !w.paused[j.Destination]:
		return true, w.claimAndSend(ctx, j.Destination, dir) // a step may park instead of being claimed
	case j.Kind == "expire":
		_, err := w.Store.Steps.Expire(ctx, j.Destination, dir, everything, time.Hour)
		return true, err
	case j.Kind == "compensate" && !w.reader("").stalled:
		var signals []sagastore.Signal
		for _, id := range j.Sagas {
			position := sagastore.Position{Topic: "compensation", Offset: int64(w.nextMoment())}
			signals = append(signals, sagastore.Signal{Position: position, Begin: &sagastore.Begin{Saga: id}})
		}
		return true, w.Store.Compensations.Compensate(ctx, sagastore.Reader{Name: w.Namespace.CompensatorGroup()}, signals)
	case j.Kind == "operate":
		return w.operations.RunOnce(ctx)
	}
	return false, nil
}

// claimAndSend claims the due steps of a queue, and lets their API answer.
func (w *world) claimAndSend(ctx context.Context, destination string, dir saga.Direction) error {
	batch, err := w.Store.Steps.Claim(ctx, sagastore.ClaimRequest{
		Destination: destination, Direction: dir, Worker: workerName, Limit: everything, OldestFirst: true, Lease: lease,
		Connection: w.connection,
		Prepare:    w.endpoints[destination].Prepare, TestConditions: w.endpoints[destination].TestConditions,
	})
	if err != nil {
		return err
	}
	slices.SortFunc(batch.Claimed, func(a, b sagastore.Claimed) int { return slices.Compare(a.Saga[:], b.Saga[:]) })
	for _, claim := range batch.Claimed {
		w.send(ctx, claim)
	}
	return nil
}

func (w *world) send(ctx context.Context, claim sagastore.Claimed) {
	a := &attempt{call: w.callOf(claim.Saga, claim.Dest, claim.Dir.String()), purpose: "no request", started: w.now}
	if mishaps := w.mishaps[a.call]; len(mishaps) > 0 {
		a.mishap = mishaps[0]
		w.mishaps[a.call] = mishaps[1:]
	}
	w.current = a
	a.result = w.endpoints[claim.Dest].Attempt(ctx, claim)
	a.result.Claimed = claim
	a.result.Worker = workerName
	outcome := strings.ToLower(a.result.Result.Outcome.String()) + " " + string(a.mishap)
	w.note(a.call.Order, "%s, %s: %s", a.call, a.purpose, strings.TrimSpace(outcome))
	if a.mishap != story.Crash {
		w.inFlight = append(w.inFlight, a)
		w.order(a.call.Order).InFlight++
	}
}

// takeNextResponse removes the attempt that finishes next from those in flight. It returns nil if all are delayed.
func (w *world) takeNextResponse() *attempt {
	ready := slices.DeleteFunc(slices.Clone(w.inFlight), func(a *attempt) bool { return a.mishap == story.Delay })
	if len(ready) == 0 {
		return nil
	}
	next := slices.MinFunc(ready, func(a, b *attempt) int { return cmp.Compare(w.rank(a.call), w.rank(b.call)) })
	w.inFlight = slices.DeleteFunc(w.inFlight, func(a *attempt) bool { return a == next })
	w.order(next.call.Order).InFlight--
	return next
}

func (w *world) record(ctx context.Context, a *attempt) error {
	w.tick()
	w.touch(a.result.Saga)
	if a.result.Recheck != nil {
		return w.recordRecheck(ctx, a)
	}
	w.judgeHealth(a)
	a.result.Exchange.Duration = w.now.Sub(a.started)
	a.result.Result.Age = a.result.Exchange.Duration
	refusals, err := w.Store.Steps.Record(ctx, []sagastore.AttemptResult{a.result})
	if err != nil {
		return err
	}
	if refusals[0] != nil {
		w.note(a.call.Order, "Ebb discards the result of the %s", a.call)
	}
	return nil
}

func (w *world) recordRecheck(ctx context.Context, a *attempt) error {
	err := w.Store.Steps.RecordRecheck(ctx, a.result)
	if errors.Is(err, saga.ErrFenced) {
		w.note(a.call.Order, "Ebb discards the recheck of the %s", a.call)
		return nil
	}
	return err
}

// breakerThreshold is the default of breaker.after.
const breakerThreshold = 3

// judgeHealth marks a failure as the request's own or as part of an outage, as package worker does in real time.
func (w *world) judgeHealth(a *attempt) {
	result := &a.result.Result
	at := queue{a.call.At, a.result.Dir}
	call := failingCall{a.call, a.result.LookingUp, a.result.Aborting}
	firstFailure, isRetry := w.failing[call]
	normal := []saga.Outcome{saga.OutcomeSucceeded, saga.OutcomeRejected, saga.OutcomePending, saga.OutcomeNotFound}
	if slices.Contains(normal, result.Outcome) {
		inOutage := len(w.streaks[at]) >= breakerThreshold
		if !call.lookingUp && (!isRetry || !inOutage) {
			w.answered[at] = w.nextMoment()
		}
		delete(w.failing, call)
		delete(w.streaks, at)
		return
	}
	if !isRetry {
		w.failing[call] = w.nextMoment()
	}
	failsByItself := isRetry && firstFailure.Before(w.answered[at])
	isIgnored := failsByItself && result.Outcome != saga.OutcomeNotSent
	inconclusive := []saga.Outcome{saga.OutcomeUnknown, saga.OutcomeParked, saga.OutcomeAbort}
	hasResponse := a.result.Exchange.Status != 0 || !slices.Contains(inconclusive, result.Outcome)
	switch {
	case a.result.Fault && !isIgnored && !slices.Contains(w.streaks[at], a.result.Saga):
		w.streaks[at] = append(w.streaks[at], a.result.Saga)
	case !a.result.Fault && hasResponse:
		delete(w.streaks, at)
	}
	result.Outage = len(w.streaks[at]) >= breakerThreshold
	result.Healthy = failsByItself && !result.Outage
	if result.Outage {
		delete(w.answered, at)
	}
}

func (w *world) arrive(c story.Call) error {
	for _, a := range w.inFlight {
		if a.call == c {
			a.mishap = ""
			return nil
		}
	}
	return errImpossible
}

// wait moves the clock in one jump, so that each step which is retrying gets one more attempt.
func (w *world) wait(ctx context.Context, d time.Duration) error {
	w.now = w.now.Add(d)
	swept, err := w.Store.Compensations.Sweep(ctx, time.Minute, everything)
	if swept.Started+swept.Overdue > 0 {
		w.touchOpenOrders()
	}
	return err
}

func (w *world) touchOpenOrders() {
	for _, o := range w.orders {
		o.changed = o.changed || !o.HasEnded()
	}
}
