package inspect

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// Precision says how a Tally relates to the true number.
type Precision int

// Precision values.
const (
	Exact     Precision = iota
	AtLeast             // counting stopped early
	Estimated           // from a sample
)

// Tally is a number of aggregates.
type Tally struct {
	Number    int64
	Precision Precision
}

// String formats the tally as "1,234", "1,200+" or "~1,200". Only an exact one has more than two
// significant digits.
func (t Tally) String() string {
	unit := int64(1)
	for t.Number/unit >= 100 {
		unit *= 10
	}
	switch t.Precision {
	case AtLeast:
		return wording.Number(t.Number/unit*unit) + "+"
	case Estimated:
		return "~" + wording.Number((t.Number+unit/2)/unit*unit)
	}
	return wording.Number(t.Number)
}

const (
	// maxCounted is the number of aggregates above which counting stops.
	maxCounted = 1000
	// countSampleSize is the least number of events from which larger counts are estimated.
	countSampleSize = 750
	// minSampled is the least number of sampled aggregates that supports an estimate. Its standard error
	// is then 25% at most.
	minSampled = 16
)

// endOfTime follows every event.
var endOfTime = time.Date(9999, time.January, 1, 0, 0, 0, 0, time.UTC)

// CountByStatus returns the number of aggregates that List returns for f with each status, and under
// "" their total. It ignores f.Status. Counts above about 1,000 may not be exact. Waiting aggregates and
// those in progress share that limit, unless a delay causes the wait. It may return the errors of List.
func CountByStatus(ctx context.Context, cfg StatusConfig, f Filter) (map[wording.Status]Tally, error) {
	f.Status = ""
	p, err := f.Compile(ctx, cfg, Resolve)
	if err != nil {
		return nil, err
	}
	sample, err := p.countSample(ctx, cfg.Pool)
	if err != nil {
		return nil, err
	}
	total := sample
	if !sample.supports(allSagas) {
		total, err = p.countMatches(ctx, cfg.Pool)
		if err != nil {
			return nil, err
		}
	}
	counts := map[wording.Status]Tally{"": total.tally("")}
	bySet := map[*sagaSet]census{allSagas: total}
	for _, status := range wording.Statuses {
		set := setOf(status)
		found, counted := bySet[set]
		switch {
		case p.candidates().excludes(status):
			found = census{}
		case total.precision == Exact:
			found = total
		case !counted:
			found, err = p.countSet(ctx, cfg.Pool, set, sample)
			if err != nil {
				return nil, err
			}
			if set == awakeSagas && found.precision == AtLeast && sample.supports(openSagas) {
				found = sample
			}
			bySet[set] = found
		}
		counts[status] = found.tally(status)
	}
	return counts, nil
}

// census is the number of some aggregates by status, and under "" their total.
type census struct {
	numbers   map[wording.Status]int64
	weight    int64 // how many aggregates each stands for
	precision Precision
}

func (c census) tally(status wording.Status) Tally {
	return Tally{c.numbers[status] * c.weight, c.precision}
}

// supports reports whether a sample makes it unnecessary to count a set.
func (c census) supports(set *sagaSet) bool {
	var sampled int64
	for _, status := range wording.Statuses {
		if set == allSagas || setOf(status) == set || set == openSagas && setOf(status) == awakeSagas {
			sampled += c.numbers[status]
		}
	}
	return c.precision == Exact || sampled >= minSampled && sampled*c.weight > maxCounted
}

// countSample counts the matching aggregates whose first event is in a uniform sample. If there are few
// events, the sample has them all.
func (p Predicate) countSample(ctx context.Context, pool *pgxpool.Pool) (census, error) {
	weight, err := sampleWeight(ctx, pool, time.Time{}, endOfTime, countSampleSize)
	if err != nil {
		return census{}, fmt.Errorf("sample events: %w", err)
	}
	c := census{weight: weight}
	events := "SELECT id FROM ebb.events"
	if weight > 1 {
		events += fmt.Sprintf(" WHERE ebb.sample_weight(id) = %d", weight)
		c.precision = Estimated
	}
	// OFFSET forces one lookup per event.
	first := "SELECT s.aggregate_type, s.aggregate_id FROM ebb.sagas s WHERE s.id = e.id AND " + allSagas.isFirst() + p.listConditions()
	sagas := "SELECT s.* FROM (" + events + ") AS e, LATERAL (" + first + " OFFSET 0) AS s"
	c.numbers, err = p.countStatuses(ctx, pool, sagas)
	return c, err
}

// countMatches counts the matching aggregates, and stops above maxCounted.
func (p Predicate) countMatches(ctx context.Context, pool *pgxpool.Pool) (c census, err error) {
	c.weight = 1
	c.numbers, err = p.countStatuses(ctx, pool, fmt.Sprintf("%s LIMIT %d", p.firstSagas("DESC", ""), maxCounted+1))
	if c.numbers[""] > maxCounted {
		c.precision = AtLeast
	}
	return c, err
}

// countSet counts the matching aggregates that have a saga in the set, unless the sample suffices. It reads at most
// maxCounted sagas of the source, however few of them match.
func (p Predicate) countSet(ctx context.Context, pool *pgxpool.Pool, set *sagaSet, sample census) (c census, err error) {
	if sample.supports(set) {
		return sample, nil
	}
	sagas := "SELECT * FROM (" + set.query() + ") AS s WHERE true" + p.sourceCondition("s")
	sql := fmt.Sprintf("SELECT s.* FROM (%s LIMIT %d) AS s, LATERAL (SELECT WHERE %s%s OFFSET 0) AS matching",
		sagas, maxCounted, set.isFirst(), p.listConditions())
	c.weight = 1
	c.numbers, err = p.countStatuses(ctx, pool, sql)
	if err != nil {
		return c, err
	}
	sql = fmt.Sprintf("SELECT true FROM (%s OFFSET %d LIMIT 1) AS unread", sagas, maxCounted)
	unread, err := queryFiltered(ctx, pool, p, sql, pgx.NamedArgs{}, pgx.RowTo[bool])
	if len(unread) > 0 {
		c.precision = AtLeast
	}
	return c, err
}

// countStatuses counts the sagas that a query selects by the status of their aggregates, and under "" all
// of them.
func (p Predicate) countStatuses(ctx context.Context, pool *pgxpool.Pool, sagas string) (map[wording.Status]int64, error) {
	type group struct {
		Status wording.Status
		Count  int64
	}
	sql := "SELECT " + statusSQL("s") + ", count(*) FROM (" + sagas + ") AS s GROUP BY 1"
	groups, err := queryFiltered(ctx, pool, p, sql, pgx.NamedArgs{}, pgx.RowToStructByPos[group])
	if err != nil {
		return nil, fmt.Errorf("count aggregates: %w", err)
	}
	counts := map[wording.Status]int64{}
	for _, g := range groups {
		counts[g.Status] = g.Count
		counts[""] += g.Count
	}
	return counts, nil
}

// ToDo counts what waits for an operator.
type ToDo struct {
	// Aggregates is the number of aggregates that need action, by source.
	Aggregates  map[string]int64
	DeadLetters int64 // neither retried nor dismissed
}

// ReadToDo returns the exact numbers of what waits for an operator.
func ReadToDo(ctx context.Context, cfg StatusConfig) (ToDo, error) {
	var todo ToDo
	err := cfg.Pool.QueryRow(ctx, `SELECT (SELECT count(*) FROM `+sagastore.DeadLettersSQL+` WHERE resolution = ''),
	jsonb_object_agg(aggregate_type, n)
FROM (SELECT aggregate_type, count(DISTINCT aggregate_id COLLATE "C") AS n FROM (`+stoppedSagas.query()+`) AS s GROUP BY 1) AS sources`,
	).Scan(&todo.DeadLetters, &todo.Aggregates)
	if err != nil {
		return todo, fmt.Errorf("count what needs action: %w", err)
	}
	return todo, nil
}
