package health

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype/zeronull"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/saga/sagastore"
)

// EventsMissed is the code of the events that skipped a destination while its file was missing or did
// not list their type.
const EventsMissed Code = "events.missed"

// missedNotice is how long missed events are reported. The interruption may have been deliberate, and
// that leaves no record.
const missedNotice = 7 * 24 * time.Hour

// boundaryMargin widens an interruption, because files take effect at a position in the topic, and an
// event may have been written some time before it reached that.
const boundaryMargin = 5 * time.Minute

// interruption is a period in which a destination did not subscribe to an event type that it had before
// and after.
type interruption struct {
	eventType string
	from, to  time.Time
}

// interruptions returns those of an active destination that ended after a time. versions is in the order
// of [sagastore.Store.Versions].
func interruptions(latest *sagastore.Version, versions []*sagastore.Version, after time.Time) (found []interruption) {
	for _, eventType := range latest.EventTypes {
		var subscribed bool
		var startedAt, stoppedAt time.Time
		for _, v := range versions {
			if v.Name != latest.Name {
				continue
			}
			subscribes := !v.Removed && v.Aggregate == latest.Aggregate && slices.Contains(v.EventTypes, eventType)
			switch {
			case subscribed == subscribes:
			case subscribed:
				stoppedAt = v.AppliedAt
			case startedAt.IsZero():
				startedAt = v.AppliedAt
			case v.AppliedAt.After(after):
				from := slices.MaxFunc([]time.Time{startedAt, stoppedAt.Add(-boundaryMargin)}, time.Time.Compare)
				found = append(found, interruption{eventType: eventType, from: from, to: v.AppliedAt.Add(boundaryMargin)})
			}
			subscribed = subscribes
		}
	}
	return found
}

// missedSQL describes the sagas of some periods that lack a destination's step. It omits those that a
// replay would refuse: the compensated, the erased and those whose successor has been sent.
const missedSQL = `SELECT count(*), min(e.created_at), max(e.created_at), (array_agg(e.aggregate_id ORDER BY e.created_at))[:5]
FROM ebb.events e JOIN ebb.sagas s ON s.id = e.id
WHERE e.aggregate_type = @source AND e.created_at BETWEEN @earliest AND @latest
	AND EXISTS (SELECT FROM unnest(@types::text[], @froms::timestamptz[], @tos::timestamptz[]) AS i (type, from_at, to_at)
		WHERE i.type = e.type AND e.created_at BETWEEN from_at AND to_at)
	AND s.state IN ('RUNNING', 'COMPLETED') AND (e.body IS NOT NULL OR e.payload IS NOT NULL)
	AND NOT EXISTS (SELECT FROM ebb.steps t WHERE t.saga_id = s.id AND t.destination = ANY (@names))
	AND NOT EXISTS (SELECT FROM ebb.sagas later JOIN ebb.steps t ON t.saga_id = later.id
		WHERE (later.aggregate_type, later.aggregate_id) = (s.aggregate_type, s.aggregate_id) AND later.aggregate_version > s.aggregate_version
			AND t.destination = ANY (@names) AND (t.epoch > 0 OR t.state = 'SUCCEEDED'))`

// checkMissed reports the sagas that ran without a destination because its subscription was interrupted.
// An event that had no destination at all has no saga; see [checkIgnored].
func checkMissed(ctx context.Context, p *probe) error {
	versions, err := p.Store.Versions(ctx)
	if err != nil {
		return err
	}
	latest := sagastore.Latest(versions)
	for _, name := range slices.Sorted(maps.Keys(latest)) {
		if latest[name].Removed {
			continue
		}
		periods := interruptions(latest[name], versions, time.Now().Add(-missedNotice))
		if len(periods) == 0 {
			continue
		}
		if err := p.reportMissed(ctx, latest[name], periods); err != nil {
			return err
		}
	}
	return nil
}

func (p *probe) reportMissed(ctx context.Context, destination *sagastore.Version, periods []interruption) error {
	var types []string
	var froms, tos []time.Time
	for _, i := range periods {
		types = append(types, i.eventType)
		froms = append(froms, i.from)
		tos = append(tos, i.to)
	}
	end := slices.MaxFunc(tos, time.Time.Compare)
	var count int
	var first, last zeronull.Timestamptz
	var aggregates []string
	err := p.Pool.QueryRow(ctx, missedSQL, pgx.NamedArgs{
		"source": destination.Aggregate, "names": append([]string{destination.Name}, destination.FormerNames...),
		"types": types, "froms": froms, "tos": tos, "earliest": slices.MinFunc(froms, time.Time.Compare), "latest": end,
	}).Scan(&count, &first, &last, &aggregates)
	if err != nil {
		return fmt.Errorf("look for events that %s has missed: %w", destination.Name, err)
	}
	if count == 0 {
		return nil
	}
	replay := suggest.Replay(destination.Name, time.Time(first), time.Time(last).Add(time.Second))
	p.report(Finding{
		Code: EventsMissed, Severity: Warning, Subject: "destination " + destination.Name, Since: time.Time(first),
		Message: fmt.Sprintf("destination %s missed %d events while it was removed or did not subscribe to them, including those of %s",
			destination.Name, count, strings.Join(aggregates, ", ")),
		Fix: Run(replay).WithNote("if they need no delivery, this warning ends by " + formatTime(end.Add(missedNotice))),
	})
	return nil
}
