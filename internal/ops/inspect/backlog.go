package inspect

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Backlog counts the aggregates of the problems that a status shows. It is computed from the very aggregates that
// those problems count, so the two agree even while orders are moving.
type Backlog struct {
	// NeedsAction holds the aggregates of the problems that need action, each once.
	NeedsAction Population
	// Resuming is the number of those that need no decision of their own. They continue once their problem,
	// such as a rejected credential, is fixed.
	Resuming int64
	// Totals sums the order totals of NeedsAction. It covers TotalSources, which are those that have totals.
	Totals       []Total
	TotalSources []string
	// Retrying holds the aggregates of the problems that Ebb is retrying, except for those in NeedsAction.
	Retrying Population
	// Repeated holds the aggregates that have more than one of these problems.
	Repeated Population
}

// Population is a number of aggregates, and their types.
type Population struct {
	Tally
	Sources []string
}

// String returns the number with its noun, such as "30 bookings".
func (p Population) String() string {
	if p.Precision == Exact {
		return explain.Count(int(p.Number), p.Sources)
	}
	return p.Tally.String() + " " + explain.Nouns(p.Sources)
}

// Retrying reports whether Ebb keeps trying, so that the cause can end without an operator.
func (f Finding) Retrying() bool {
	return f.Code == DestinationFailing || f.Code == DestinationBehind || f.Code == SagaRetrying || f.Impact != nil && f.Impact.delayed
}

// resumes reports whether the aggregates of a cause that needs action continue by themselves once it is fixed.
func (f Finding) resumes() bool {
	return f.Code == DestinationMisconfigured || f.Code == DestinationBlocked || f.Code == SagaUnattended
}

// member is an aggregate that a cause counts, with the sagas that are affected.
type member struct {
	key   sagastore.Key
	sagas []saga.ID
}

// readMembers returns the aggregates of p.Source that have a matching saga, longest waiting first.
func readMembers(ctx context.Context, cfg StatusConfig, p Predicate) ([]member, error) {
	sql := "SELECT o.aggregate_type, o.aggregate_id, array_agg(o.id) FROM ebb.sagas o WHERE o.aggregate_type = @source" +
		p.sagaConditions(p.stepsByIndex()) + " GROUP BY 1, 2 ORDER BY min(o.created_at), 2"
	// The best plan depends on the values, so the statement is not prepared.
	rows, _ := cfg.Pool.Query(ctx, sql, pgx.QueryExecModeExec, p.Args()) // CollectRows returns the error
	members, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (m member, err error) {
		err = row.Scan(&m.key.Type, &m.key.ID, &m.sagas)
		return m, err
	})
	if err != nil {
		return nil, fmt.Errorf("read affected aggregates: %w", err)
	}
	return members, nil
}

// setMembers sets the aggregates of the cause. The first is the oldest.
func (im *Impact) setMembers(members []member) {
	im.members = members
	im.Aggregates = int64(len(members))
	if len(members) > 0 {
		im.OldestSource = members[0].key.Type
		im.OldestID = members[0].key.ID
	}
}

// totalsOf sums the order totals of the members. One that is listed twice counts once.
func totalsOf(ctx context.Context, db Database, members []member) ([]Total, error) {
	var sagas []saga.ID
	for _, m := range members {
		sagas = append(sagas, m.sagas...)
	}
	return Totals(ctx, db, sagas)
}

// ReadBacklog counts the aggregates of two lists of causes from [Work.Blocked]: those that are shown as needing
// action, and those that are shown as retrying. If it returns an error, only the totals are missing.
func ReadBacklog(ctx context.Context, db Database, needAction, retrying []Finding) (Backlog, error) {
	stopped := keysOf(needAction)
	delayed := keysOf(retrying)
	undecided := keysOf(slices.DeleteFunc(slices.Clone(needAction), Finding.resumes))
	repeated := keysOf(slices.Concat(needAction, retrying))
	maps.DeleteFunc(delayed, func(k sagastore.Key, _ int) bool { return stopped[k] > 0 })
	maps.DeleteFunc(repeated, func(_ sagastore.Key, causes int) bool { return causes == 1 })
	b := Backlog{
		NeedsAction: populationOf(stopped, needAction),
		Retrying:    populationOf(delayed, retrying),
		Repeated:    populationOf(repeated, nil),
	}
	if b.NeedsAction.Number == 0 || b.NeedsAction.Precision != Exact { // a partial sum would mislead
		return b, nil
	}
	b.Resuming = int64(len(stopped) - len(undecided))
	var members []member
	for _, c := range needAction {
		if c.Impact.HasTotal && len(c.Impact.members) > 0 {
			members = append(members, c.Impact.members...)
			b.TotalSources = append(b.TotalSources, c.Impact.Source)
		}
	}
	totals, err := totalsOf(ctx, db, members)
	b.Totals = totals
	return b, err
}

// keysOf returns the aggregates of the causes, each with the number of causes that count it.
func keysOf(causes []Finding) map[sagastore.Key]int {
	keys := map[sagastore.Key]int{}
	for _, c := range causes {
		for _, m := range c.Impact.members {
			keys[m.key]++
		}
	}
	return keys
}

// populationOf counts aggregates. If one of their causes is too large to read, it may include all the others, so
// only a lower bound is known.
func populationOf(keys map[sagastore.Key]int, causes []Finding) Population {
	p := Population{Tally: Tally{Number: int64(len(keys))}}
	sources := map[string]bool{}
	for k := range keys {
		sources[k.Type] = true
	}
	for _, c := range causes {
		if c.Impact.Approximate {
			p.Precision = AtLeast
			p.Number = max(p.Number, c.Impact.Aggregates)
			sources[c.Impact.Source] = true
		}
	}
	p.Sources = slices.Sorted(maps.Keys(sources))
	return p
}
