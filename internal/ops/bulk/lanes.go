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

// openLanesSQL selects the lanes that have pending items, each with its latest batch.
const openLanesSQL = `SELECT lane, max(batch) FROM ebb.operation_items WHERE operation = $1
GROUP BY lane HAVING bool_or(state = 'PENDING') ORDER BY lane`

// chooseBatch returns the next batch of the first lane that can continue. It returns a failure only if all lanes have failed.
func (r *Runner) chooseBatch(ctx context.Context, operation int64) (nextBatch, error) {
	type lane struct {
		Name  string
		Batch int
	}
	rows, _ := r.cfg.Pool.Query(ctx, openLanesSQL, operation) // CollectRows returns the error
	lanes, err := pgx.CollectRows(rows, pgx.RowToStructByPos[lane])
	if err != nil {
		return nextBatch{}, err
	}
	var failures []string
	for _, l := range lanes {
		var results batchResults
		var example string
		row := r.cfg.Pool.QueryRow(ctx, batchResultsSQL, operation, l.Batch, l.Name)
		if err := row.Scan(&results.succeeded, &results.scheduled, &results.failed, &results.pending, &example); err != nil {
			return nextBatch{}, err
		}
		number, items, stop := pace(l.Batch, results)
		if items > 0 {
			return nextBatch{lane: l.Name, number: number, items: items}, nil
		}
		if stop {
			failures = append(failures, fmt.Sprintf("the last %d attempts failed (example: %s)", results.failed, example))
		}
	}
	if len(failures) < len(lanes) {
		return nextBatch{}, nil
	}
	return nextBatch{failure: strings.Join(failures, "; ")}, nil
}
