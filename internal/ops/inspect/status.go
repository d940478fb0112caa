package inspect

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// Work is the state of the unfinished sagas.
type Work struct {
	// Blocked lists why records and aggregates cannot proceed, with the largest group of aggregates
	// first. It omits normal waits.
	Blocked      []Finding
	Destinations []DestinationState // sorted by name
	Sagas        SagaStats
	Notes        []Note
	// DeadLetters is the number of open dead letters in each topic that has any.
	DeadLetters map[string]int64
}

// SagaStats summarizes all open sagas and up to 2,000 of the latest sagas from the past hour.
type SagaStats struct {
	// Finished counts the sagas that have finished since Since, and Compensated counts those among
	// them that were rejected or canceled. PerSecond is the throughput.
	Finished    int64     `json:"finished"`
	Compensated int64     `json:"compensated"`
	Since       time.Time `json:"since"`
	PerSecond   float64   `json:"perSecond"`
	// Median and P99 are percentiles of [Bucket.Latency] in seconds, or 0 if no saga has one.
	Median float64 `json:"medianSeconds"`
	P99    float64 `json:"p99Seconds"`
	// Open omits the sagas that wait only for a delay. Sleeping counts those, up to 1,001. A saga is open again once a step is due.
	Open     int64 `json:"open"`
	Sleeping int64 `json:"sleeping,omitempty"`
	// OldestAggregate and Oldest are the type and ID of the oldest open aggregate. Its age omits a delay.
	OldestAggregate string     `json:"oldestSource,omitempty"`
	Oldest          string     `json:"oldestAggregateId,omitempty"`
	OldestSince     *time.Time `json:"oldestSince,omitempty"`
}

// SleepingTally returns Sleeping with its precision.
func (s SagaStats) SleepingTally() Tally {
	if s.Sleeping > maxCounted {
		return Tally{s.Sleeping, AtLeast}
	}
	return Tally{s.Sleeping, Exact}
}

// StatusConfig configures the queries. Env and Store are required.
type StatusConfig struct {
	process.Env
	Store *sagastore.Store
	// Admin allows searches to match the customer and search IDs of confidential events.
	Admin bool
	// KafkaClient is kept open between queries. It may be nil.
	KafkaClient *kgo.Client
}

// ReadWork returns the state of the unfinished sagas. It reads only open and recent data, so it is no
// slower with ten million finished sagas.
func ReadWork(ctx context.Context, cfg StatusConfig) (Work, error) {
	w, err := ReadBlockedWork(ctx, cfg)
	if err != nil {
		return w, err
	}
	w.Notes, err = readNotes(ctx, cfg.Pool)
	if err != nil {
		return w, err
	}
	w.Sagas, err = readSagaStats(ctx, cfg.Pool)
	if err != nil {
		return w, err
	}
	sleeping, overdue, err := cfg.Store.Views.CountDelayed(ctx, maxCounted+1)
	if err != nil {
		return w, err
	}
	w.Sagas.Sleeping = sleeping
	w.Sagas.Open += overdue
	return w, nil
}

// ReadBlockedWork is like [ReadWork], but leaves Sagas and Notes empty. Those sum up the sagas that have finished recently,
// which is most of the cost while nothing is blocked.
func ReadBlockedWork(ctx context.Context, cfg StatusConfig) (w Work, err error) {
	causes, err := Causes(ctx, cfg.Pool, cfg.Store.Definitions)
	if err != nil {
		return w, err
	}
	for _, read := range []func(context.Context, StatusConfig, []Finding) ([]Finding, error){
		deadLetters, unmentionedEvents, unmatchedCancels, delayedOutcomes, failingSagas, skippedCancels, waitingAggregates, stepGroups,
		brokenUndos,
	} {
		found, err := read(ctx, cfg, causes)
		if err != nil {
			return w, err
		}
		w.Blocked = append(w.Blocked, found...)
	}
	slices.SortStableFunc(w.Blocked, func(x, y Finding) int { return cmp.Compare(y.Impact.Aggregates, x.Impact.Aggregates) })
	if err := sortDoubts(ctx, cfg.Store.Definitions, w.Blocked); err != nil {
		return w, err
	}
	if err := markTotals(ctx, cfg, w.Blocked); err != nil {
		return w, err
	}
	w.DeadLetters, err = countOpenDeadLetters(ctx, cfg.Pool)
	if err != nil {
		return w, err
	}
	w.Destinations, err = readDestinationStates(ctx, cfg, causes)
	return w, err
}

// deadLetters reports the dead letters that are neither retried nor dismissed. Each code has its own finding, because
// it has its own question.
func deadLetters(ctx context.Context, cfg StatusConfig, _ []Finding) ([]Finding, error) {
	groups, err := DeadLetterGroups(ctx, cfg.Pool, DeadLetterFilter{})
	if err != nil {
		return nil, err
	}
	groups = slices.DeleteFunc(groups, func(g DeadLetterGroup) bool { // these are reported by source
		return g.Code == sagastore.DeadLetterDelayedOutcome || g.Code == sagastore.DeadLetterUnmentioned || g.UnmatchedCancels() || g.Held()
	})
	var findings []Finding
	for _, code := range sagastore.DeadLetterCodes {
		withCode := slices.DeleteFunc(slices.Clone(groups), func(g DeadLetterGroup) bool { return g.Code != code })
		if len(withCode) > 0 {
			findings = append(findings, deadLettersFinding(withCode))
		}
	}
	return findings, nil
}

// deadLettersFinding returns the finding for groups that have the same code. It gives the reason of the first.
func deadLettersFinding(groups []DeadLetterGroup) Finding {
	c := Finding{Code: DeadLettersOpen, Since: groups[0].First, Impact: &Impact{}, Fix: explain.DeadLettersAdvice(groups[0].Code, "")}
	records := int64(0)
	for _, g := range groups {
		records += g.Count
		if g.First.Before(c.Since) {
			c.Since = g.First
		}
	}
	c.Headline = explain.DeadLettersHeadline(groups[0].Code, records)
	c.Impact.Reason = groups[0].Reason
	c.Impact.Diagnosis = c.Impact.Reason
	c.Message = fmt.Sprintf("%s, the first at %s: %s", c.Headline.Detail, formatTime(&c.Since), c.Impact.Reason)
	return c
}

// failingSagas reports rejected or canceled aggregates that are stuck because no compensator is
// running.
func failingSagas(ctx context.Context, cfg StatusConfig, _ []Finding) ([]Finding, error) {
	// CollectRows returns the error
	rows, _ := cfg.Pool.Query(ctx, `SELECT aggregate_type, min(failing_since) FROM ebb.sagas WHERE state = 'FAILING'
		AND NOT EXISTS (SELECT FROM ebb.workers WHERE worker_group LIKE 'undo %' AND seen_at > statement_timestamp() - $1::interval)
		GROUP BY 1 HAVING min(failing_since) < statement_timestamp() - interval '1 min' ORDER BY 1`, heartbeatTimeout)
	causes, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (Finding, error) {
		c := Finding{Code: SagaUnattended, Headline: explain.NoCompensatorHeadline, Impact: &Impact{}}
		c.Fix = explain.StartHint(heartbeat.Compensator)
		err := row.Scan(&c.Impact.Source, &c.Since)
		c.Impact.Filter = Filter{Source: c.Impact.Source, State: saga.Failing.String()}
		return c, err
	})
	if err != nil {
		return nil, fmt.Errorf("read sagas that await compensation: %w", err)
	}
	for i := range causes {
		if err := causes[i].Impact.measure(ctx, cfg, explain.Vocabulary{}); err != nil {
			return nil, err
		}
		causes[i].describe()
	}
	return causes, nil
}

// waitingAggregates reports why aggregates are waiting for destinations. It omits normal waits.
func waitingAggregates(ctx context.Context, cfg StatusConfig, causes []Finding) ([]Finding, error) {
	causes = slices.DeleteFunc(slices.Clone(causes), func(c Finding) bool { return !c.isProblem() })
	for i := range causes {
		c := &causes[i]
		c.Impact = new(*c.Impact) // the caller's causes keep counting steps
		if err := c.addErrorsBeforePause(ctx, cfg); err != nil {
			return nil, err
		}
		if err := c.Impact.measure(ctx, cfg, explain.Vocabulary{}); err != nil {
			return nil, err
		}
		if err := c.Impact.Hold.countRejected(ctx, cfg); err != nil {
			return nil, err
		}
		c.describe()
	}
	return causes, nil
}

// DestinationStates returns only [Work.Destinations].
func DestinationStates(ctx context.Context, cfg StatusConfig) ([]DestinationState, error) {
	causes, err := Causes(ctx, cfg.Pool, cfg.Store.Definitions)
	if err != nil {
		return nil, err
	}
	return readDestinationStates(ctx, cfg, causes)
}

// readDestinationStates returns the destinations that receive events or still have unfinished
// steps.
func readDestinationStates(ctx context.Context, cfg StatusConfig, causes []Finding) ([]DestinationState, error) {
	versions, err := cfg.Store.Definitions.Versions(ctx)
	if err != nil {
		return nil, err
	}
	parked := map[string]int64{}
	var name string
	var steps int64
	// ForEachRow returns the error
	rows, _ := cfg.Pool.Query(ctx, "SELECT destination, count(*) FROM ebb.steps WHERE state = 'PARKED' GROUP BY destination")
	_, err = pgx.ForEachRow(rows, []any{&name, &steps}, func() error {
		parked[name] = steps
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("count blocked steps: %w", err)
	}
	instances, err := heartbeat.Instances(ctx, cfg.Pool)
	if err != nil {
		return nil, err
	}

	latest := sagastore.Latest(versions)
	removed := slices.DeleteFunc(slices.Collect(maps.Keys(latest)), func(name string) bool { return !latest[name].Removed })
	delayed, err := cfg.Store.Views.WithDelayedSteps(ctx, removed)
	if err != nil {
		return nil, err
	}
	states := []DestinationState{}
	for _, name := range slices.Sorted(maps.Keys(latest)) {
		state := DestinationState{Name: name, Health: wording.Up, Parked: parked[name]}
		for _, c := range causes {
			if c.Impact.Destination == name && c.Impact.stall != nil { // a hold has none, because its steps do not wait for the API
				state.Health = c.Impact.stall.Health
				state.Waiting = c.Impact.waiting
			}
		}
		if state.Health != wording.Paused && destinations.IsStopped(instances, name) && destinations.IsHandler(latest[name]) {
			state.Health = wording.Down // for example, its file does not fit the handler
		}
		if !latest[name].Removed || state.Waiting+state.Parked > 0 || slices.Contains(delayed, name) {
			states = append(states, state)
		}
	}
	return states, nil
}

// wokenSagas is the table and the condition for the sagas that have slept, and whose state is wanted. It matches the index
// sagas_woken.
const wokenSagas = "ebb.sagas WHERE state = wanted AND woke_at IS NOT NULL AND NOT asleep"

// sagaStatsSQL sums up the finished sagas among those that have most recently started or woken.
const sagaStatsSQL = `SELECT count(*), count(*) FILTER (WHERE s.state = 'COMPENSATED'), coalesce(min(s.updated_at), clock_timestamp()),
	coalesce(count(*) / nullif(extract(epoch FROM clock_timestamp() - min(s.updated_at)), 0), 0)::float,
	coalesce(percentile_disc('{0.5,0.99}'::float[]) WITHIN GROUP (ORDER BY ` + latencySQL + `), '{0,0}')
FROM (
	SELECT id, min(created_at) AS created_at FROM (
		(SELECT id, created_at FROM ebb.events WHERE created_at > statement_timestamp() - interval '1 hour' ORDER BY created_at DESC LIMIT 2000)
		UNION ALL
		SELECT woken.* FROM unnest('{COMPLETED,COMPENSATED}'::text[]) AS wanted, LATERAL (
			SELECT id, woke_at FROM ` + wokenSagas + ` AND woke_at > statement_timestamp() - interval '1 hour' ORDER BY woke_at DESC LIMIT 2000
		) woken
		ORDER BY created_at DESC LIMIT 2000
	) latest GROUP BY id
) e
JOIN ebb.sagas s ON s.id = e.id WHERE s.state IN ('COMPLETED', 'COMPENSATED') AND NOT ` + sagastore.RepeatSQL

// openStatsSQL counts the open sagas that are awake. To find the oldest open saga, it compares the oldest of each
// state with the most overdue of each destination.
const openStatsSQL = `SELECT open.count, oldest.since, coalesce(oldest.aggregate_type, ''), coalesce(oldest.aggregate_id, '')
FROM (SELECT count(*) FROM ebb.sagas WHERE ` + sagastore.AwakeSQL + `) open LEFT JOIN (
	SELECT s.* FROM unnest('{RUNNING,FAILING,COMPENSATING}'::text[]) AS wanted, LATERAL (
		(SELECT created_at AS since, * FROM ebb.sagas WHERE state = wanted AND state <> 'COMPLETED' AND NOT asleep AND woke_at IS NULL
			ORDER BY created_at, id LIMIT 1)
		UNION ALL (SELECT woke_at, * FROM ` + wokenSagas + ` ORDER BY woke_at LIMIT 1)
	) s
	UNION ALL SELECT due.since, s.* FROM (
		SELECT head.* FROM (SELECT DISTINCT name FROM ebb.destinations) d, LATERAL (
			SELECT saga_id, next_attempt_at AS since FROM ebb.steps
			WHERE destination = d.name AND ` + sagastore.DueAfterDelaySQL + ` ORDER BY since LIMIT 1
		) head
	) due JOIN ebb.sagas s ON s.id = due.saga_id AND s.asleep IS TRUE
	ORDER BY since, id LIMIT 1
) oldest ON true`

func readSagaStats(ctx context.Context, pool *pgxpool.Pool) (o SagaStats, err error) {
	var latency [2]float64
	if err := pool.QueryRow(ctx, sagaStatsSQL).Scan(&o.Finished, &o.Compensated, &o.Since, &o.PerSecond, &latency); err != nil {
		return o, fmt.Errorf("read finished sagas: %w", err)
	}
	o.Since = o.Since.UTC()
	o.Median = latency[0]
	o.P99 = latency[1]
	err = pool.QueryRow(ctx, openStatsSQL).Scan(&o.Open, &o.OldestSince, &o.OldestAggregate, &o.Oldest)
	if err != nil {
		return o, fmt.Errorf("read open sagas: %w", err)
	}
	if o.OldestSince != nil {
		o.OldestSince = new(o.OldestSince.UTC())
	}
	return o, nil
}
