package bulk

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// A Tracker reads the progress of work that continues in the background.
type Tracker func(context.Context) (Progress, error)

// Wait reads the progress at each interval and passes it to report, until the work is no longer
// running or ctx is canceled. It returns the last progress; see Progress.Err for the outcome.
func (track Tracker) Wait(ctx context.Context, interval time.Duration, report func(Progress)) (Progress, error) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		p, err := track(ctx)
		if err != nil {
			return p, err
		}
		if p.State != Running {
			return p, nil
		}
		report(p)
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return p, ctx.Err()
		}
	}
}

// Err returns nil if the work has finished and did what its preview showed. Other than for a
// cancel, an item may be skipped because it no longer needs the action.
func (p Progress) Err() error {
	switch {
	case p.State != Finished:
		return fmt.Errorf("it is %s, with %d of %d items failed", strings.ToLower(p.Title()), p.Failed, p.Items)
	case p.LeftToOperator() > 0:
		return fmt.Errorf("%d of %d cancels are recorded, but continue only after you act; see %s",
			p.Failed, p.Items, suggest.ListSagasNeedingAttention().Code())
	case p.Failed > 0:
		return fmt.Errorf("%d of %d items failed", p.Failed, p.Items)
	case p.Changed > 0:
		return fmt.Errorf("%d of %d items changed after the preview and were skipped; run the action again to include them", p.Changed, p.Items)
	case p.Skipped > 0 && Action(p.Action) == Cancel:
		return fmt.Errorf("%d of %d items were not canceled", p.Skipped, p.Items)
	}
	return nil
}

// TrackOperation tracks an operation. The tracker returns ErrNoOperation if there is none.
func TrackOperation(pool *pgxpool.Pool, store *sagastore.Store, id int64) Tracker {
	return func(ctx context.Context) (Progress, error) { return GetProgress(ctx, pool, store, id) }
}

// sagaItemsSQL reports each saga as an item, which has succeeded if the saga has finished or is asleep. The last column is
// whether any saga of its aggregate requires operator action.
const sagaItemsSQL = `SELECT 0, s.id::text, s.aggregate_type, s.aggregate_id, '', '',
	CASE WHEN s.asleep OR s.attention = '' AND s.state IN ('COMPLETED', 'COMPENSATED') AND NOT s.reopened THEN 'SUCCEEDED' ELSE 'RELEASED' END,
	'', '',
	EXISTS (SELECT FROM ebb.sagas o WHERE (o.aggregate_type, o.aggregate_id) = (s.aggregate_type, s.aggregate_id) AND o.attention <> '')
FROM ebb.sagas s WHERE s.id = ANY ($1::text[]::uuid[]) ORDER BY s.created_at`

// sagaItem is a row of sagaItemsSQL.
type sagaItem struct {
	Item
	MayBeBlocked bool
}

// readSagaItems reports each saga as an item. One that waits for an operator has failed, even if the saga that
// requires the action is another.
func readSagaItems(ctx context.Context, pool *pgxpool.Pool, store *sagastore.Store, ids []string) ([]Item, error) {
	rows, _ := pool.Query(ctx, sagaItemsSQL, ids) // CollectRows returns the error
	found, err := pgx.CollectRows(rows, pgx.RowToStructByPos[sagaItem])
	if err != nil {
		return nil, fmt.Errorf("read sagas: %w", err)
	}
	items := make([]Item, len(found))
	suspects := map[saga.ID]*Item{}
	for i, row := range found {
		items[i] = row.Item
		if row.State == "SUCCEEDED" || !row.MayBeBlocked {
			continue
		}
		id, err := saga.ParseID(row.Saga)
		if err != nil {
			return nil, err
		}
		suspects[id] = &items[i]
	}
	return items, failBlockedItems(ctx, store.Views, suspects)
}

// failBlockedItems marks the items as failed whose sagas cannot finish without an operator.
func failBlockedItems(ctx context.Context, views *sagastore.Views, items map[saga.ID]*Item) error {
	if len(items) == 0 {
		return nil
	}
	aggregates, _, err := views.Snapshot(ctx, slices.Collect(maps.Keys(items)))
	if err != nil {
		return err
	}
	for id, a := range aggregates {
		if blocker := a.AwaitedAttention(a.Find(id)); blocker != nil {
			items[id].State = "FAILED"
			items[id].Reason = blocker.Attention
		}
	}
	return nil
}

// TrackSagas tracks the sagas of a plan that is executed without an operation, by Decision.Apply or
// ReleaseHold. A saga succeeds when it finishes or falls asleep, and fails when it requires operator action.
// A skip cannot fail, so its item is among the examples if another step requires action.
// TrackSagas may return ErrNoPlan.
func TrackSagas(ctx context.Context, pool *pgxpool.Pool, store *sagastore.Store, plan string) (Tracker, error) {
	h, encoded, err := load(ctx, pool, plan)
	if err != nil {
		return nil, err
	}
	var planned []planItem
	if err := json.Unmarshal(encoded, &planned); err != nil {
		return nil, fmt.Errorf("decode plan: %w", err)
	}
	ids := make([]string, len(planned))
	for i, item := range planned {
		ids[i] = item.Saga.String()
	}
	return func(ctx context.Context) (Progress, error) {
		items, err := readSagaItems(ctx, pool, store, ids)
		if err != nil {
			return Progress{}, err
		}
		if h.Action == Decide && len(items) == 1 {
			if err := acceptSkip(ctx, store.Views, planned[0], &items[0]); err != nil {
				return Progress{}, err
			}
		}
		return progressOf(h, items), nil
	}, nil
}

// acceptSkip marks a decision's finished item as succeeded if its step has been given up, because nothing that follows can
// make that fail. The item's reason then says what still needs action in its aggregate.
func acceptSkip(ctx context.Context, views *sagastore.Views, decided planItem, item *Item) error {
	if decided.Destination == "" || item.State == "RELEASED" {
		return nil
	}
	dir, err := saga.ParseDirection(decided.Direction)
	if err != nil {
		return err
	}
	id := saga.ID(decided.Saga)
	aggregates, _, err := views.Snapshot(ctx, []saga.ID{id})
	if err != nil {
		return err
	}
	a := aggregates[id]
	if a == nil {
		return nil
	}
	if t := a.Find(id).Step(decided.Destination, dir); t == nil || t.State != saga.Skipped {
		return nil
	}
	var open []string
	for _, s := range a.Sagas {
		if s.Attention != "" {
			open = append(open, s.Attention)
		}
	}
	item.State = "SUCCEEDED"
	item.Reason = strings.Join(open, "; ")
	return nil
}

// deadLetterCountsSQL counts the open dead letters among some, and the delayed outcomes among those.
const deadLetterCountsSQL = `SELECT count(*), count(*) FILTER (WHERE webhook <> '') FROM ` + sagastore.DeadLettersSQL + `
WHERE id = ANY ($1) AND resolution = ''`

// TrackDeadLetters tracks the dead letters of a plan after DeadLetterResolver.Execute. A delayed outcome is in
// progress for as long as its webhook retries it. Any other dead letter that is still open has
// failed. TrackDeadLetters may return ErrNoPlan.
func TrackDeadLetters(ctx context.Context, pool *pgxpool.Pool, plan string) (Tracker, error) {
	h, encoded, err := load(ctx, pool, plan)
	if err != nil {
		return nil, err
	}
	var ids []int64
	if err := json.Unmarshal(encoded, &ids); err != nil {
		return nil, fmt.Errorf("decode plan: %w", err)
	}
	return func(ctx context.Context) (Progress, error) {
		var open, delayed int
		if err := pool.QueryRow(ctx, deadLetterCountsSQL, ids).Scan(&open, &delayed); err != nil {
			return Progress{}, fmt.Errorf("count dead letters: %w", err)
		}
		p := Progress{Operation: Operation{Action: string(h.Action), State: Finished, Items: len(ids)}}
		p.Succeeded = len(ids) - open
		p.Failed = open - delayed
		p.Released = delayed
		if delayed > 0 {
			p.State = Running
			p.WaitingFor = "for the webhook to accept " + wording.Quantity(delayed, "outcome")
		}
		return p, nil
	}, nil
}

func progressOf(h Header, items []Item) Progress {
	p := Progress{Operation: Operation{Action: string(h.Action), Selection: h.Selection, State: Finished, Items: len(items)}}
	for _, item := range items {
		switch item.State {
		case "SUCCEEDED":
			p.Succeeded++
			if item.Reason != "" {
				p.Examples = append(p.Examples, item)
			}
		case "FAILED":
			p.Failed++
			if len(p.Examples) < maxExamples {
				p.Examples = append(p.Examples, item)
			}
		default:
			p.Released++
			p.State = Running
		}
	}
	return p
}
