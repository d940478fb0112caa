package bulk

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// awaitedDestinations returns the destinations whose responses an item waits for after its transition.
func (a Action) awaitedDestinations(result sagastore.Released) []string {
	if a != Cancel {
		if state, _ := a.stateAfter(result); state != "RELEASED" {
			return nil
		}
		return []string{result.Dest}
	}
	var destinations []string
	for _, w := range result.Impact.Work {
		if w.Manual == "" && w.Blocker == (saga.Blocker{}) {
			destinations = append(destinations, w.Dest)
		}
	}
	return destinations
}

// lanes returns the lane of each step, which names the destinations that its aggregate waits for. The steps of an aggregate
// share a lane, so that they keep their order. Only its first steps can be in the lane without a name, which is released first.
func (p *planner) lanes(steps []sagastore.SelectedStep) []string {
	awaited := map[sagastore.Key][]string{}
	waits := make([]bool, len(steps))
	for i, step := range steps {
		key := p.aggregates[step.Saga]
		awaited[key] = append(awaited[key], p.awaited[step]...)
		waits[i] = len(awaited[key]) > 0
	}
	names := map[sagastore.Key]string{}
	for key, destinations := range awaited {
		slices.Sort(destinations)
		names[key] = strings.Join(slices.Compact(destinations), " ")
	}
	lanes := make([]string, len(steps))
	for i, step := range steps {
		if waits[i] {
			lanes[i] = names[p.aggregates[step.Saga]]
		}
	}
	return lanes
}

// nextBatch is what an operation does once it has released a batch. It is zero if the operation must wait for responses.
type nextBatch struct {
	lane          string
	number, items int
	// failure is why the operation stops instead.
	failure string
}

// lane is the state of the items that wait for the same destinations.
type lane struct {
	name       string
	batch      int // the latest one
	hasPending bool
	next       nextBatch // what pace allows
}

// sharesDestination reports whether the items of both lanes wait for a common destination.
func (l lane) sharesDestination(other lane) bool {
	others := strings.Fields(other.name)
	return slices.ContainsFunc(strings.Fields(l.name), func(name string) bool { return slices.Contains(others, name) })
}

const lanesSQL = `SELECT lane, max(batch), bool_or(state = 'PENDING') FROM ebb.operation_items WHERE operation = $1
GROUP BY lane ORDER BY lane`

// readLanes returns the lanes of an operation.
func (r *Runner) readLanes(ctx context.Context, operation int64) ([]lane, error) {
	rows, _ := r.cfg.Pool.Query(ctx, lanesSQL, operation) // CollectRows returns the error
	lanes, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (l lane, err error) {
		err = row.Scan(&l.name, &l.batch, &l.hasPending)
		return l, err
	})
	if err != nil {
		return nil, err
	}
	for i, l := range lanes {
		var results batchResults
		var example string
		row := r.cfg.Pool.QueryRow(ctx, batchResultsSQL, operation, l.batch, l.name)
		if err := row.Scan(&results.succeeded, &results.scheduled, &results.failed, &results.pending, &example); err != nil {
			return nil, err
		}
		number, items, stop := pace(l.batch, results)
		lanes[i].next = nextBatch{lane: l.name, number: number, items: items}
		if stop {
			lanes[i].next.failure = fmt.Sprintf("the last %d attempts failed (example: %s)", results.failed, example)
		}
	}
	return lanes, nil
}

// chooseBatch returns the next batch of the first lane that can continue. It returns a failure only if failures hold up
// every lane that has pending items.
func chooseBatch(lanes []lane) nextBatch {
	var failures []string
	var isWaiting bool
	for _, l := range lanes {
		if !l.hasPending {
			continue
		}
		switch failure := l.failureAmong(lanes); {
		case failure != "":
			failures = append(failures, failure)
		case l.next.items > 0:
			return l.next
		default:
			isWaiting = true
		}
	}
	if isWaiting {
		return nextBatch{}
	}
	slices.Sort(failures)
	return nextBatch{failure: strings.Join(slices.Compact(failures), "; ")}
}

// failureAmong returns the failure of l, or else that of a lane with which it shares a destination, or "".
func (l lane) failureAmong(lanes []lane) string {
	if l.next.failure != "" {
		return l.next.failure
	}
	for _, other := range lanes {
		if other.next.failure != "" && l.sharesDestination(other) {
			return other.next.failure
		}
	}
	return ""
}
