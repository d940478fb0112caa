package health

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/sources"
	"github.com/ebbline/ebb/store/sagastore"
)

// EventsMissed is the code of the events that skipped a destination while its file was missing or did
// not list their type, and of the rows that were written while their source was removed.
const EventsMissed inspect.Code = "events.missed"

// missedNotice is how long missed events are reported. The interruption may have been deliberate, and
// that leaves no record.
const missedNotice = 7 * 24 * time.Hour

// boundaryMargin widens an interruption, because files take effect at a position in the topic, and an
// event may have been written some time before it reached that.
const boundaryMargin = 5 * time.Minute

// interruption is a period in which a source was removed, or in which a destination did not subscribe to an
// event type that it had before and after.
type interruption struct {
	eventType string // "" for a source
	from, to  time.Time
}

// renames reports whether a version took over at the moment of another name's removal.
func renames(v, removal *sagastore.Version) bool {
	return !v.Removed && v.AppliedAt.Equal(removal.AppliedAt)
}

// interruptions returns those of an active destination that ended after a time, including those under its
// former names.
func interruptions(latest *sagastore.Version, versions []*sagastore.Version, after time.Time) (found []interruption) {
	history := slices.DeleteFunc(slices.Clone(versions), func(v *sagastore.Version) bool {
		return v.Name != latest.Name && !slices.Contains(latest.FormerNames, v.Name)
	})
	slices.SortStableFunc(history, func(x, y *sagastore.Version) int { return x.AppliedAt.Compare(y.AppliedAt) })
	for _, eventType := range latest.EventTypes {
		var subscribed bool
		var startedAt, stoppedAt time.Time
		for _, v := range history {
			if v.Removed && slices.ContainsFunc(history, func(next *sagastore.Version) bool { return renames(next, v) }) {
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

// missedSQL describes the uncompensated sagas of some periods that lack a destination's step. A replay
// refuses an event that was erased, or whose successor has been sent.
const missedSQL = `WITH missed AS (
	SELECT e.aggregate_id, e.created_at, (e.body IS NOT NULL OR e.payload IS NOT NULL) AND NOT EXISTS (
		SELECT FROM ebb.sagas later JOIN ebb.steps t ON t.saga_id = later.id
		WHERE (later.aggregate_type, later.aggregate_id) = (s.aggregate_type, s.aggregate_id) AND later.aggregate_version > s.aggregate_version
			AND t.destination = ANY (@names) AND (t.epoch > 0 OR t.state = 'SUCCEEDED')
	) AS replayable
	FROM ebb.events e JOIN ebb.sagas s ON s.id = e.id
	WHERE e.aggregate_type = @source AND e.created_at BETWEEN @earliest AND @latest AND s.state IN ('RUNNING', 'COMPLETED')
		AND EXISTS (SELECT FROM unnest(@types::text[], @froms::timestamptz[], @tos::timestamptz[]) AS i (type, from_at, to_at)
			WHERE i.type = e.type AND e.created_at BETWEEN from_at AND to_at)
		AND NOT EXISTS (SELECT FROM ebb.steps t WHERE t.saga_id = s.id AND t.destination = ANY (@names))
)
SELECT replayable, count(*), min(created_at), max(created_at), (array_agg(aggregate_id ORDER BY created_at))[:5]
FROM missed GROUP BY 1 ORDER BY 1 DESC`

// missed is a row of missedSQL.
type missed struct {
	Replayable  bool
	Events      int
	First, Last time.Time
	Aggregates  []string
}

// checkMissed reports the sagas that ran without a destination because its subscription was interrupted.
// An event that had no destination at all has no saga, and is a dead letter instead.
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
	// CollectRows returns the error
	rows, _ := p.Pool.Query(ctx, missedSQL, pgx.NamedArgs{
		"source": destination.Aggregate, "names": append([]string{destination.Name}, destination.FormerNames...),
		"types": types, "froms": froms, "tos": tos, "earliest": slices.MinFunc(froms, time.Time.Compare), "latest": end,
	})
	found, err := pgx.CollectRows(rows, pgx.RowToStructByPos[missed])
	if err != nil {
		return fmt.Errorf("look for events that %s has missed: %w", destination.Name, err)
	}
	for _, m := range found {
		p.report(m.finding(destination.Name, end.Add(missedNotice)))
	}
	return nil
}

func (m missed) finding(destination string, until time.Time) inspect.Finding {
	f := inspect.Finding{Code: EventsMissed, Severity: inspect.Warning, Subject: "destination " + destination, Since: m.First}
	f.Message = fmt.Sprintf("destination %s missed %d events while it was removed or did not subscribe to them, including those of %s",
		destination, m.Events, strings.Join(m.Aggregates, ", "))
	expiry := "this warning ends by " + formatTime(until)
	if !m.Replayable {
		f.Message += "; they cannot be replayed, because they were erased or it has received later events of their aggregates"
		f.Fix = suggest.Fix{Note: "apply them at the destination yourself if it needs them; " + expiry}
		return f
	}
	// The period may include other events that the destination has never received.
	preview := suggest.Replay(destination, m.First, m.Last.Add(time.Second)).DryRun()
	f.Fix = preview.WithNote("then replace --dry-run with --reason if it needs these events; otherwise " + expiry)
	return f
}

// longestTransaction is how long before a source's removal a row may have been written without being streamed.
const longestTransaction = time.Hour

// sourceInterruptions returns the periods in which the table of an active source was not streamed, and that
// ended after a time. They start at whole seconds, and never before the table was first streamed.
func sourceInterruptions(latest *sources.Version, set sources.Set, after time.Time) (found []interruption) {
	var firstAdded time.Time
	var removal *sources.Version
	for _, v := range set {
		switch {
		case v.Aggregate != latest.Aggregate:
		case !v.HasStream() || v.Outbox.Table != latest.Outbox.Table:
			firstAdded = time.Time{}
			removal = nil
		case firstAdded.IsZero():
			firstAdded = v.AppliedAt.Add(time.Second)
		case v.Removed:
			removal = v
		case removal != nil && v.AppliedAt.After(after):
			from := slices.MaxFunc([]time.Time{firstAdded, removal.AppliedAt.Add(-longestTransaction)}, time.Time.Compare)
			found = append(found, interruption{from: from.Truncate(time.Second), to: v.AppliedAt})
			removal = nil
		default:
			removal = nil
		}
	}
	return found
}

// checkRemovals reports a source that was removed and added again, until a backfill has covered the period.
func checkRemovals(ctx context.Context, p *probe) error {
	if !p.source.HasStream() {
		return errNoTable
	}
	periods := sourceInterruptions(p.source, p.sources, time.Now().Add(-missedNotice))
	if len(periods) == 0 {
		return nil
	}
	backfills, err := cdc.Backfills(ctx, p.Pool)
	if err != nil {
		return err
	}
	periods = slices.DeleteFunc(periods, func(i interruption) bool {
		return slices.ContainsFunc(backfills.Of(p.sourceName()), func(g cdc.Gap) bool { return !g.From.After(i.from) && g.ClosedAt.After(i.to) })
	})
	if len(periods) == 0 {
		return nil
	}
	missed := interruption{from: periods[0].from, to: periods[len(periods)-1].to}
	fix, err := p.backfillFix(ctx, missed)
	if err != nil {
		return err
	}
	p.report(inspect.Finding{
		Code: EventsMissed, Severity: inspect.Warning, Since: periods[0].to, Fix: fix,
		Message: "it was removed and added again, so rows written until " + formatTime(missed.to) + " may not have been sent",
	})
	return nil
}

func (p *probe) backfillFix(ctx context.Context, missed interruption) (suggest.Fix, error) {
	expiry := "otherwise this warning ends at " + formatTime(missed.to.Add(missedNotice))
	if p.source.Outbox.RowsDeleted() {
		return suggest.Fix{Note: "have the service publish them again if they need delivery; " + expiry}, nil
	}
	db, err := p.database(ctx)
	if err != nil {
		return suggest.Fix{}, err
	}
	layout, err := cdc.ReadLayout(ctx, db, p.source.Spec)
	if err != nil {
		return suggest.Fix{}, err
	}
	if !layout.Dated() {
		preview := suggest.Backfill(p.sourceName(), time.Time{}).DryRun()
		return preview.WithNote("this includes all rows from before the source; omit --dry-run to send them; " + expiry), nil
	}
	return suggest.Backfill(p.sourceName(), missed.from).DryRun().WithNote("omit --dry-run to send them; " + expiry), nil
}
