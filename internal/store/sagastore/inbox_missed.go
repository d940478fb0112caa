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

// Missed describes sagas that ran without a destination, because its first file was refused, it was
// removed for a while, or it did not subscribe to their events. An event that had no destination at
// all has no saga, and is a dead letter instead.
type Missed struct {
	Destination string `db:"-"`
	Source      string `db:"-"`
	// Replayable is false if the events were erased, or the destination has received later ones of their aggregates.
	Replayable  bool
	Events      int
	First, Last time.Time
	// Aggregates holds the aggregate IDs of the earliest events.
	Aggregates []string
	// Substitutes are the destinations that may do the work instead, such as a former payment provider. Each has
	// made or may still make a call for one of the events, and has been changed or removed since.
	Substitutes []string
	// Substituted is the number of events for which a substitute has made or may still make a call.
	Substituted int
}

// MissedEvents returns what the active destinations have missed, with up to limit aggregate IDs each. An event is
// no longer missed once it is replayed, its aggregate is compensated, or [AcceptLoss] is called for the destination.
func (in *Inbox) MissedEvents(ctx context.Context, limit int) ([]Missed, error) {
	versions, err := in.registry.Versions(ctx)
	if err != nil {
		return nil, err
	}
	return findMissed(ctx, in.pool, versions, limit)
}

func findMissed(ctx context.Context, db pgsession.Database, versions []*Version, limit int) (all []Missed, err error) {
	latest := Latest(versions)
	for _, name := range slices.Sorted(maps.Keys(latest)) {
		v := latest[name]
		if v.Removed || len(interruptions(v, versions, time.Time{})) == 0 {
			continue
		}
		acceptedAt, err := LossAcceptedAt(ctx, db, "destination", append([]string{name}, v.FormerNames...)...)
		if err != nil {
			return nil, err
		}
		found, err := readMissed(ctx, db, v, interruptions(v, versions, acceptedAt), limit)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

// boundaryMargin widens an interruption, because files take effect at a position in the topic, and an
// event may have been written some time before it reached that.
const boundaryMargin = 5 * time.Minute

// interruption is a period in which a destination did not subscribe to an event type that it had before and after,
// or in which its first file was refused.
type interruption struct {
	eventType string
	from, to  time.Time
	// storedAfter excludes the sagas that Ebb stored up to that time. It keeps the margin from bringing
	// back an earlier loss that was accepted.
	storedAfter time.Time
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
					found = append(found, interruption{eventType: eventType, from: *v.RefusedSince, to: v.AppliedAt.Add(boundaryMargin)})
				}
			case v.AppliedAt.After(acceptedAt):
				from := slices.MaxFunc([]time.Time{startedAt, stoppedAt.Add(-boundaryMargin)}, time.Time.Compare)
				period := interruption{eventType: eventType, from: from, to: v.AppliedAt.Add(boundaryMargin)}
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

// substitutesSQL selects the [Missed.Substitutes] of a saga s.
const substitutesSQL = `SELECT t.destination FROM ebb.steps t
WHERE t.saga_id = s.id AND t.direction = 'do' AND (t.state NOT IN ('SKIPPED', 'REJECTED', 'ABANDONED') OR t.effect_remains)
	AND EXISTS (SELECT FROM ebb.destinations d WHERE d.name = t.destination
		AND (d.version > t.spec_version OR d.version = t.spec_version AND d.removed))
ORDER BY 1`

// missedSQL describes the uncompensated sagas of some periods that lack a destination's step. A replay
// refuses an event that was erased, or whose successor has been sent. OFFSET 0 makes the planner read each period
// on its own, and not the events between them. Periods may overlap.
const missedSQL = `WITH missed AS (
	SELECT DISTINCT m.* FROM unnest(@types::text[], @froms::timestamptz[], @tos::timestamptz[], @storedAfters::timestamptz[])
		AS i (type, from_at, to_at, stored_after), LATERAL (
		SELECT e.id, e.aggregate_id, e.created_at, (e.body IS NOT NULL OR e.payload IS NOT NULL) AND NOT EXISTS (
			SELECT FROM ebb.sagas later JOIN ebb.steps t ON t.saga_id = later.id
			WHERE (later.aggregate_type, later.aggregate_id) = (s.aggregate_type, s.aggregate_id) AND later.aggregate_version > s.aggregate_version
				AND t.destination = ANY (@names) AND (t.epoch > 0 OR t.state = 'SUCCEEDED')
		) AS replayable, ARRAY(` + substitutesSQL + `) AS substitutes
		FROM ebb.events e JOIN ebb.sagas s ON s.id = e.id
		WHERE e.aggregate_type = @source AND e.type = i.type AND e.created_at BETWEEN from_at AND to_at AND s.state IN ('RUNNING', 'COMPLETED')
			AND s.created_at > stored_after AND ` + ReplayableKindSQL + `
			AND NOT EXISTS (SELECT FROM ebb.steps t WHERE t.saga_id = s.id AND t.destination = ANY (@names))
		OFFSET 0
	) m
)
SELECT replayable, count(*), min(created_at), max(created_at), (array_agg(aggregate_id ORDER BY created_at))[1 : @limit::int],
	ARRAY(SELECT DISTINCT unnest(other.substitutes) FROM missed other WHERE other.replayable = missed.replayable ORDER BY 1),
	count(*) FILTER (WHERE substitutes <> '{}')
FROM missed GROUP BY 1 ORDER BY 1 DESC`

func readMissed(ctx context.Context, db pgsession.Database, destination *Version, periods []interruption, limit int) ([]Missed, error) {
	if len(periods) == 0 {
		return nil, nil
	}
	var types []string
	var froms, tos, storedAfters []time.Time
	for _, i := range periods {
		types = append(types, i.eventType)
		froms = append(froms, i.from)
		tos = append(tos, i.to)
		storedAfters = append(storedAfters, i.storedAfter)
	}
	// CollectRows returns the error
	rows, _ := db.Query(ctx, missedSQL, pgx.NamedArgs{
		"source": destination.Aggregate, "names": append([]string{destination.Name}, destination.FormerNames...),
		"types": types, "froms": froms, "tos": tos, "storedAfters": storedAfters, "limit": limit,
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
