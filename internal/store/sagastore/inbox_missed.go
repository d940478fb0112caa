package sagastore

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/pgsession"
)

// Missed describes events that a destination did not receive, because its file was refused, held back or later
// than its source, it was removed for a while, or it did not subscribe to them. An event that had no destination at all
// is a dead letter instead, unless it belongs to an [UnroutedPeriod].
//
// Only the destination's owner knows whether it was meant to miss them, so the events stay an error
// until a replay or an accepted loss. Holding the orders instead would let a draft of any new file
// stop a running shop.
//
// A replay does not skip the events that another destination has received, because a new CRM, for
// example, needs those of the old one.
type Missed struct {
	Destination string `db:"-"`
	Source      string `db:"-"`
	// Replayable is false if the events were erased, or the destination has received later ones of their aggregates.
	// It is also false for events without a saga that are past retention, or whose aggregates were undone.
	Replayable  bool
	Events      int
	First, Last time.Time
	// Aggregates holds the aggregate IDs of the earliest events.
	Aggregates []string
	// HasCreates reports whether any of the events is a create.
	HasCreates bool
}

// MissedEvents returns what the active destinations have missed, with up to limit aggregate IDs each. An event is
// no longer missed once it is replayed, its aggregate is compensated, or [AcceptLoss] is called for the destination.
//
// The result is in the order in which to replay the destinations.
func (in *Inbox) MissedEvents(ctx context.Context, limit int) ([]Missed, error) {
	versions, err := in.definitions.Versions(ctx)
	if err != nil {
		return nil, err
	}
	return findMissed(ctx, in.pool, versions, missedScope{limit: limit})
}

// MissedBy returns the destinations for which [Inbox.MissedEvents] counts an event of an aggregate, in the order in
// which to replay them.
func (in *Inbox) MissedBy(ctx context.Context, k Key) ([]string, error) {
	versions, err := in.definitions.Versions(ctx)
	if err != nil {
		return nil, err
	}
	all, err := findMissed(ctx, in.pool, versions, missedScope{aggregate: &k})
	if err != nil {
		return nil, err
	}
	var names []string
	for _, m := range all {
		names = append(names, m.Destination)
	}
	return slices.Compact(names), nil
}

// missedScope limits a search for missed events.
type missedScope struct {
	aggregate *Key // nil for all
	limit     int  // of Missed.Aggregates
}

func findMissed(ctx context.Context, db pgsession.Database, versions []*Version, scope missedScope) (all []Missed, err error) {
	latest := Latest(versions)
	for _, name := range slices.Sorted(maps.Keys(latest)) {
		v := latest[name]
		if scope.aggregate != nil && scope.aggregate.Type != v.Aggregate {
			continue
		}
		if v.Removed || len(interruptions(v, versions, time.Time{})) == 0 {
			continue
		}
		acceptedAt, err := LossAcceptedAt(ctx, db, "destination", append([]string{name}, v.FormerNames...)...)
		if err != nil {
			return nil, err
		}
		found, err := readMissed(ctx, db, v, interruptions(v, versions, acceptedAt), scope)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return inReplayOrder(all, latest), nil
}

// BoundaryMargin is how far an event's time may be from a change of the files, and still be on the wrong side of it. Files take
// effect at a position in the topic, and an event may have been written some time before it reached that.
const BoundaryMargin = 5 * time.Minute

// interruption is a period in which a destination did not subscribe to an event type that it had before and after,
// or in which the first file with that type was refused or held back.
type interruption struct {
	eventType string
	from, to  time.Time
	// storedAfter excludes the sagas that Ebb stored up to that time. It keeps the margin from bringing
	// back an earlier loss that was accepted.
	storedAfter time.Time
	// unrouted is set if the source had no destination yet, so that the events may have no saga.
	unrouted bool
}

// UnroutedPeriod is the time in which a source had no destination, because the files of its first ones were refused or absent.
// Nothing stores the events of such a source. The consumers of those destinations therefore read them from the topic
// before they start, and store them without sagas.
//
// The events start no sagas, because the service's own code may have done the work in the meantime.
// `ebb apply` does not store them, because nothing would finish the job if it crashed.
type UnroutedPeriod struct {
	// EventTypes are the types to which any of those destinations subscribes.
	EventTypes  []string
	From, Until time.Time
}

// UnroutedPeriodOf returns the period that ended with the first version of a destination, if there is one.
func UnroutedPeriodOf(first *Version, versions []*Version) (period UnroutedPeriod, found bool) {
	if !endsUnroutedPeriod(first, versions) {
		return UnroutedPeriod{}, false
	}
	period = UnroutedPeriod{From: *first.RefusedSince, Until: first.AppliedAt.Add(BoundaryMargin)}
	for _, v := range versions {
		if v.Aggregate == first.Aggregate && endsUnroutedPeriod(v, versions) {
			period.EventTypes = append(period.EventTypes, v.EventTypes...)
		}
	}
	return period, true
}

// endsUnroutedPeriod reports whether the file of v was refused or absent at a time when its source had never had a destination.
func endsUnroutedPeriod(v *Version, versions []*Version) bool {
	return v.RefusedSince != nil && !slices.ContainsFunc(versions, func(other *Version) bool {
		return other.Aggregate == v.Aggregate && other.AppliedAt.Before(*v.RefusedSince)
	})
}

// renames reports whether a version took over at the moment of another name's removal.
func renames(v, removal *Version) bool {
	return !v.Removed && v.AppliedAt.Equal(removal.AppliedAt)
}

// interruptions returns those of an active destination that ended after its loss was last accepted, including
// those under its former names.
func interruptions(latest *Version, versions []*Version, acceptedAt time.Time) (found []interruption) {
	history := slices.DeleteFunc(slices.Clone(versions), func(v *Version) bool {
		return v.Name != latest.Name && !slices.Contains(latest.FormerNames, v.Name)
	})
	slices.SortStableFunc(history, func(x, y *Version) int { return x.AppliedAt.Compare(y.AppliedAt) })
	for _, eventType := range latest.EventTypes {
		var subscribed bool
		var startedAt, stoppedAt time.Time
		for _, v := range history {
			if v.Removed && slices.ContainsFunc(history, func(next *Version) bool { return renames(next, v) }) {
				continue
			}
			subscribes := !v.Removed && v.Aggregate == latest.Aggregate && slices.Contains(v.EventTypes, eventType)
			switch {
			case subscribed == subscribes:
			case subscribed:
				stoppedAt = v.AppliedAt
			case startedAt.IsZero():
				startedAt = v.AppliedAt
				if v.RefusedSince != nil && v.AppliedAt.After(acceptedAt) {
					// The start has no margin, because earlier events were never meant for the destination.
					found = append(found, interruption{
						eventType: eventType, from: *v.RefusedSince, to: v.AppliedAt.Add(BoundaryMargin),
						unrouted: endsUnroutedPeriod(v, versions),
					})
				}
			case v.AppliedAt.After(acceptedAt):
				from := slices.MaxFunc([]time.Time{startedAt, stoppedAt.Add(-BoundaryMargin)}, time.Time.Compare)
				period := interruption{eventType: eventType, from: from, to: v.AppliedAt.Add(BoundaryMargin)}
				if stoppedAt.After(acceptedAt) {
					period.storedAfter = acceptedAt
				}
				found = append(found, period)
			}
			subscribed = subscribes
		}
	}
	return found
}

// UndoneWithoutSagaSQL is the condition that an event e, which has no saga, belongs to an aggregate that has been
// canceled or undone. A replay leaves it out, because [saga.Aggregate.JoinNew] would refuse it. The cancel itself is not
// left out.
const UndoneWithoutSagaSQL = `(NOT EXISTS (SELECT FROM ebb.cancel_markers c
		WHERE (c.aggregate_type, c.aggregate_id, c.cancel_event) = (e.aggregate_type, e.aggregate_id, e.id))
	AND (` + canceledWithoutSagaSQL + ` OR ` + followsUndoneCreateSQL + `))`

// canceledWithoutSagaSQL is the condition that a cancel covers an event e, and has been applied. It has not if it covers
// a saga of the same lifecycle that still stands, as after a shipment. Nor does it stop a create while another one stands.
const canceledWithoutSagaSQL = `EXISTS (SELECT FROM ebb.cancel_markers c
	WHERE (c.aggregate_type, c.aggregate_id) = (e.aggregate_type, e.aggregate_id) AND e.aggregate_version < c.version
		AND NOT EXISTS (SELECT FROM ebb.sagas standing
			WHERE (standing.aggregate_type, standing.aggregate_id) = (e.aggregate_type, e.aggregate_id)
				AND standing.aggregate_version < c.version AND standing.kind IN ('create', 'change')
				AND standing.state IN ('RUNNING', 'COMPLETED')
				AND (e.is_create AND standing.kind = 'create' OR ` + sameLifecycleSQL + `)))`

// sameLifecycleSQL is the condition that no create separates an event e from the saga standing.
const sameLifecycleSQL = `NOT (e.is_create AND standing.aggregate_version < e.aggregate_version) AND NOT EXISTS (
	SELECT FROM ebb.sagas created
	WHERE (created.aggregate_type, created.aggregate_id, created.kind) = (e.aggregate_type, e.aggregate_id, 'create')
		AND created.aggregate_version > least(standing.aggregate_version, e.aggregate_version)
		AND created.aggregate_version <= greatest(standing.aggregate_version, e.aggregate_version))`

// followsUndoneCreateSQL is the condition that the create of an event e has been undone, and that no event between them has
// outlived it. For example, the return of a shipment is refunded even if the order was canceled before it shipped.
const followsUndoneCreateSQL = `NOT e.is_create AND coalesce((
	SELECT created.state NOT IN ('RUNNING', 'COMPLETED') AND NOT EXISTS (SELECT FROM ebb.sagas outliving
		WHERE (outliving.aggregate_type, outliving.aggregate_id) = (e.aggregate_type, e.aggregate_id)
			AND outliving.aggregate_version BETWEEN created.aggregate_version AND e.aggregate_version
			AND outliving.outlives_create AND outliving.state IN ('RUNNING', 'COMPLETED'))
	FROM ebb.sagas created WHERE (created.aggregate_type, created.aggregate_id, created.kind) = (e.aggregate_type, e.aggregate_id, 'create')
		AND created.aggregate_version < e.aggregate_version ORDER BY created.aggregate_version DESC LIMIT 1), false)`

// missedSagaSQL is the condition that the saga s of a period i is in effect, and lacks the destination's step.
const missedSagaSQL = `s.state IN ('RUNNING', 'COMPLETED') AND s.created_at > i.stored_after AND ` + ReplayableKindSQL + `
	AND NOT EXISTS (SELECT FROM ebb.steps t WHERE t.saga_id = s.id AND t.destination = ANY (@names))`

// missedUnroutedSQL is the condition that an event e of a period i has no saga, and needs one. A repeat does not, once its
// original has a saga. Nor does an event of an undone aggregate, with two exceptions:
//
//   - A pivot, because the parcel has left despite the cancel.
//   - A second attempt, because the cancel may have named only the first. Ebb applied it without knowing either.
const missedUnroutedSQL = `i.unrouted AND s.id IS NULL
	AND (@isPivotEvent OR NOT ` + UndoneWithoutSagaSQL + ` OR e.id IN (` + secondAttemptsSQL + `))
	AND NOT EXISTS (SELECT FROM ebb.events original JOIN ebb.sagas USING (id) WHERE original.unique_hash = e.unique_hash)`

// secondAttemptsSQL selects the creates of all periods that differ from the previous create of their aggregate. It does
// not depend on the outer row, so PostgreSQL runs it at most once.
const secondAttemptsSQL = `SELECT id FROM (
	SELECT id, unique_hash <> lag(unique_hash) OVER (PARTITION BY aggregate_id ORDER BY aggregate_version) AS differs FROM ebb.events
	WHERE is_create AND aggregate_type = @source
		AND created_at BETWEEN (SELECT min(at) FROM unnest(@froms::timestamptz[]) at) AND (SELECT max(at) FROM unnest(@tos::timestamptz[]) at)
) attempts WHERE differs`

// isReplayableSQL is the condition that a replay accepts a missed event e, whose saga s may be null. It refuses an event
// that was erased, or whose successor has been sent.
const isReplayableSQL = `(e.body IS NOT NULL OR e.payload IS NOT NULL) AND NOT EXISTS (
		SELECT FROM ebb.sagas later JOIN ebb.steps t ON t.saga_id = later.id
		WHERE (later.aggregate_type, later.aggregate_id) = (e.aggregate_type, e.aggregate_id) AND later.aggregate_version > e.aggregate_version
			AND t.destination = ANY (@names) AND (t.epoch > 0 OR t.state = 'SUCCEEDED')
	) AND (s.id IS NOT NULL OR e.created_at >= (SELECT horizon FROM ebb.retention) AND NOT ` + UndoneWithoutSagaSQL + `)`

// earliestSQL bounds the times of the events of @aggregate, because no index finds an aggregate's events that have no saga.
// It is null if the aggregate's create is unknown, or @aggregate is null.
const earliestSQL = `(SELECT min(e.created_at) - @margin::interval FROM ebb.sagas s JOIN ebb.events e USING (id)
	WHERE s.aggregate_type = @source AND s.aggregate_id = @aggregate AND s.kind = 'create')`

// missedSQL describes the events of some periods that a destination has missed. OFFSET 0 makes the planner read each
// period on its own, and not the events between them. Periods may overlap.
const missedSQL = `WITH missed AS (
	SELECT DISTINCT m.*
	FROM unnest(@types::text[], @froms::timestamptz[], @tos::timestamptz[], @storedAfters::timestamptz[], @unrouted::bool[])
		AS i (type, from_at, to_at, stored_after, unrouted), LATERAL (
		SELECT e.id, e.aggregate_id, e.created_at, e.is_create, ` + isReplayableSQL + ` AS replayable
		FROM ebb.events e LEFT JOIN ebb.sagas s ON s.id = e.id
		WHERE e.aggregate_type = @source AND e.type = i.type AND (@aggregate::text IS NULL OR e.aggregate_id = @aggregate)
			AND e.created_at BETWEEN greatest(from_at, ` + earliestSQL + `) AND to_at
			AND (` + missedSagaSQL + ` OR ` + missedUnroutedSQL + `)
		OFFSET 0
	) m
)
SELECT replayable, count(*), min(created_at), max(created_at), (array_agg(aggregate_id ORDER BY created_at))[1 : @limit::int],
	bool_or(is_create)
FROM missed GROUP BY 1 ORDER BY 1 DESC`

func readMissed(
	ctx context.Context, db pgsession.Database, destination *Version, periods []interruption, scope missedScope,
) ([]Missed, error) {
	if len(periods) == 0 {
		return nil, nil
	}
	var types []string
	var froms, tos, storedAfters []time.Time
	var unrouted []bool
	for _, i := range periods {
		types = append(types, i.eventType)
		froms = append(froms, i.from)
		tos = append(tos, i.to)
		storedAfters = append(storedAfters, i.storedAfter)
		unrouted = append(unrouted, i.unrouted)
	}
	var aggregateID *string
	if scope.aggregate != nil {
		aggregateID = &scope.aggregate.ID
	}
	// CollectRows returns the error
	rows, _ := db.Query(ctx, missedSQL, pgx.NamedArgs{
		"source": destination.Aggregate, "names": append([]string{destination.Name}, destination.FormerNames...),
		"types": types, "froms": froms, "tos": tos, "storedAfters": storedAfters, "unrouted": unrouted,
		"isPivotEvent": destination.Rules.PivotEvent, "aggregate": aggregateID, "margin": BoundaryMargin, "limit": scope.limit,
	})
	found, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Missed])
	if err != nil {
		return nil, fmt.Errorf("look for events that %s has missed: %w", destination.Name, err)
	}
	for i := range found {
		found[i].Destination = destination.Name
		found[i].Source = destination.Aggregate
	}
	return found, nil
}
