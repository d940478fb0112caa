package inspect

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Codes of notes.
const (
	NoticesUnsent   Code = "notices.unsent"    // notices ran out of retries
	EventsAfterUndo Code = "events.after-undo" // events arrived after their lifecycle was undone
)

// Note counts calls that Ebb has not made, by design. Unlike a [Finding], it is no problem.
type Note struct {
	Code Code `json:"code"`
	// Destination is set for NoticesUnsent, and EventType for EventsAfterUndo.
	Source      string `json:"source"`
	Destination string `json:"destination,omitempty"`
	EventType   string `json:"eventType,omitempty"`
	// Count is the number of notices or events. It is a lower bound if AtLeast is set.
	Count   int64 `json:"count"`
	AtLeast bool  `json:"atLeast,omitempty"`
	// Latest is when Ebb gave up on the last of them.
	Latest time.Time `json:"latestAt"`
	// Message holds complete sentences that make sense without the other fields.
	Message string      `json:"message"`
	Fix     suggest.Fix `json:"fix,omitzero"`
}

// UnsentNoticeSQL is saga.Step.IsUnsentNotice for the step t.
const UnsentNoticeSQL = "t.state = 'REJECTED' AND t.reason_code = '" + string(saga.ReasonRetriesExhausted) + "'"

// afterUndoSQL is the condition that the event of step t arrived after its lifecycle was undone.
const afterUndoSQL = "t.state = 'ABANDONED' AND t.reason_code = '" + string(saga.ReasonCreateCompensated) + "'"

// latestSteps returns a join of each destination n, its latest $1 steps t that meet a condition, and their sagas s. The
// column t.capped reports whether there may be more. The condition needs a partial index on destination and updated_at.
func latestSteps(condition string) string {
	return `(SELECT DISTINCT ON (name) name, aggregate, event_types, removed FROM ebb.destinations ORDER BY name, version DESC) n
CROSS JOIN LATERAL (
	SELECT *, count(*) OVER () = $1 AS capped FROM (
		SELECT saga_id, updated_at FROM ebb.steps t WHERE destination = n.name AND ` + condition + ` ORDER BY updated_at DESC LIMIT $1
	) latest
) t
CROSS JOIN LATERAL (SELECT * FROM ebb.sagas WHERE id = t.saga_id OFFSET 0) s`
}

// unsentNoticesSQL counts the unsent notices of each destination. It also counts those that a replay would send, and
// returns the period of their events.
var unsentNoticesSQL = `SELECT n.aggregate, n.name, count(*), bool_or(t.capped), max(t.updated_at),
	count(e.created_at), min(e.created_at), max(e.created_at)
FROM ` + latestSteps(UnsentNoticeSQL) + `
LEFT JOIN LATERAL (
	SELECT created_at FROM ebb.events WHERE id = s.id AND body IS NOT NULL AND s.state IN ('RUNNING', 'COMPLETED')
		AND NOT n.removed AND s.event_type = ANY (n.event_types)
		AND NOT EXISTS (
			SELECT FROM ebb.sagas o,
				LATERAL (SELECT state, doubt FROM ebb.steps WHERE saga_id = o.id AND destination = n.name AND direction = 'do' OFFSET 0) later
			WHERE ` + sameAggregate + ` AND o.aggregate_version > s.aggregate_version AND (later.state = 'SUCCEEDED' OR later.doubt <> ''))
	OFFSET 0
) e ON true
GROUP BY 1, 2 ORDER BY 1, 2`

// eventsAfterUndoSQL counts the events of each type that caused no call, and names the aggregate of the latest.
var eventsAfterUndoSQL = `SELECT s.aggregate_type, s.event_type, count(DISTINCT s.id), bool_or(t.capped), max(t.updated_at),
	(array_agg(s.aggregate_id ORDER BY t.updated_at DESC, s.id))[1]
FROM ` + latestSteps(afterUndoSQL) + ` WHERE s.state = 'COMPENSATED' GROUP BY 1, 2 ORDER BY 1, 2`

// readNotes returns the notes about the sagas that retention has not deleted.
func readNotes(ctx context.Context, db Database) ([]Note, error) {
	rows, _ := db.Query(ctx, unsentNoticesSQL, maxCounted) // CollectRows returns the error
	notices, err := pgx.CollectRows(rows, scanUnsentNotices)
	if err != nil {
		return nil, fmt.Errorf("count unsent notices: %w", err)
	}
	rows, _ = db.Query(ctx, eventsAfterUndoSQL, maxCounted) // CollectRows returns the error
	events, err := pgx.CollectRows(rows, scanEventsAfterUndo)
	if err != nil {
		return nil, fmt.Errorf("count events that followed an undo: %w", err)
	}
	return append(notices, events...), nil
}

// scanUnsentNotices reads a row of unsentNoticesSQL.
func scanUnsentNotices(row pgx.CollectableRow) (Note, error) {
	n := Note{Code: NoticesUnsent}
	var sendable int64
	var first, last *time.Time
	if err := row.Scan(&n.Source, &n.Destination, &n.Count, &n.AtLeast, &n.Latest, &sendable, &first, &last); err != nil {
		return Note{}, err
	}
	n.Latest = n.Latest.UTC()
	n.Message = n.quantity("notice") + " to " + n.Destination + " ran out of retries and" + wording.Agree(n.Count, " was", " were") +
		" not sent."
	if obsolete := n.Count - sendable; obsolete > 0 {
		n.Message += " " + wording.Number(obsolete) + wording.Agree(obsolete, " is", " are") + " now obsolete."
	}
	if sendable > 0 {
		replay := suggest.Replay(n.Destination, *first, *last)
		leave := suggest.Answer{If: "it should not", Note: "do nothing"}
		n.Fix = replay.WithChoice(suggest.Ask("Should "+n.Destination+" still be notified?", replay.If("it should"), leave))
	}
	return n, nil
}

// scanEventsAfterUndo reads a row of eventsAfterUndoSQL.
func scanEventsAfterUndo(row pgx.CollectableRow) (Note, error) {
	n := Note{Code: EventsAfterUndo}
	var id string
	if err := row.Scan(&n.Source, &n.EventType, &n.Count, &n.AtLeast, &n.Latest, &id); err != nil {
		return Note{}, err
	}
	n.Latest = n.Latest.UTC()
	n.Message = n.quantity(n.EventType+" event") + " caused no call, because the " + explain.Noun([]string{n.Source}) + " was already undone."
	n.Fix = suggest.Run(suggest.Why(sagastore.Key{Type: n.Source, ID: id}.String()))
	return n, nil
}

// quantity returns the start of a sentence, such as "3 notices" or "At least 1,000 notices".
func (n Note) quantity(noun string) string {
	if n.AtLeast {
		return "At least " + wording.Quantity(n.Count, noun)
	}
	return wording.Quantity(n.Count, noun)
}
