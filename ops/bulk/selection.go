package bulk

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/ops/resolve"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// Action is the kind of an operation.
type Action string

// Action values.
const (
	// Retry resumes parked steps.
	Retry Action = "retry"
	// Replay backfills subscribed events that a destination never received. It excludes compensated
	// orders.
	Replay Action = "replay"
	// Again resends calls to a destination that lost its data for a period. It covers the calls
	// that succeeded in that period and later events of the same orders.
	Again Action = "again"
	// Redo undoes a destination's steps for completed orders and reruns them with the latest
	// destination file.
	Redo Action = "redo"
	// Cancel cancels orders.
	Cancel Action = "cancel"
	// Resolve records the same resolution for steps that are parked or have a conflict.
	Resolve Action = "resolve"
	// Decide applies a Decision.
	Decide Action = "decide"
	// Compensate releases the sagas in a destination's compensation hold; see ReleaseHold.
	Compensate Action = "compensate"
	// Redrive and Dismiss apply to dead letters; see Redriver.
	Redrive Action = "redrive"
	Dismiss Action = "dismiss"
)

// Selection specifies an action and the steps or orders that it applies to. An empty filter matches
// everything.
type Selection struct {
	Action Action
	// ID refers to an aggregate or a saga; see inspect.Resolve.
	ID string
	// Source limits the selection to one aggregate type.
	Source string
	// Destination is required by Replay, Again, Redo and Compensate. For Cancel, Destination and
	// Cause select the orders that have a matching parked step.
	Destination string
	// Direction limits Retry and Resolve to do or undo steps.
	Direction string
	// Cause is a case-insensitive substring of the reason a step was parked.
	Cause string
	// Customer limits the selection to the orders of one customer.
	Customer string
	// From and Until define a time range. It applies to when the step was parked for Retry and
	// Resolve, to when the call succeeded for Again, and to the event time otherwise.
	From, Until time.Time
	// Resolution is what Resolve records. It names no step and has no response.
	Resolution resolve.Request
}

// filters lists the fields of Selection that each action's query applies. All others are rejected,
// including any that are added later.
var filters = map[Action][]string{
	Retry:      {"ID", "Source", "Destination", "Direction", "Cause", "Customer", "From", "Until"},
	Resolve:    {"ID", "Source", "Destination", "Direction", "Cause", "Customer", "From", "Until", "Resolution"},
	Cancel:     {"ID", "Source", "Destination", "Cause", "Customer", "From", "Until"},
	Replay:     {"ID", "Source", "Destination", "Customer", "From", "Until"},
	Again:      {"ID", "Source", "Destination", "Customer", "From", "Until"},
	Redo:       {"ID", "Source", "Destination", "Customer", "From", "Until"},
	Compensate: {"Destination"},
}

// checkFilters returns ErrInvalid unless the action applies every filter that is set.
func (s Selection) checkFilters() error {
	if filters[s.Action] == nil {
		return fmt.Errorf("%w: unknown action %q", ErrInvalid, s.Action)
	}
	for field, value := range reflect.ValueOf(s).Fields() {
		if field.Name != "Action" && !value.IsZero() && !slices.Contains(filters[s.Action], field.Name) {
			return fmt.Errorf("%w: %s does not support the %s filter", ErrInvalid, s.Action, strings.ToLower(field.Name))
		}
	}
	return nil
}

func (a Action) needsDestination() bool { return a != Retry && a != Cancel && a != Resolve }

// Target returns what a plan is tied to besides its action: the destination if the action requires
// one, the resolution as JSON, or "".
func (s Selection) Target() string {
	switch {
	case s.Action.needsDestination():
		return s.Destination
	case s.Action == Resolve:
		encoded, _ := json.Marshal(s.Resolution) // strings, numbers and booleans always encode
		return string(encoded)
	}
	return ""
}

// HasFilters reports whether anything but the action and its target is set.
func (s Selection) HasFilters() bool {
	unfiltered := Selection{Action: s.Action, Resolution: s.Resolution}
	if s.Action.needsDestination() {
		unfiltered.Destination = s.Destination
	}
	return s != unfiltered
}

// Validate returns ErrInvalid for a selection that is unsupported, contradictory or unbounded.
func (s Selection) Validate() error {
	switch err := s.checkFilters(); {
	case err != nil:
		return err
	case s.Action.needsDestination() && s.Destination == "":
		return fmt.Errorf("%w: %s requires a destination", ErrInvalid, s.Action)
	case !s.Until.IsZero() && !s.From.Before(s.Until):
		return fmt.Errorf("%w: the start time %s is not before the end time %s", ErrInvalid, formatTime(s.From), formatTime(s.Until))
	case !s.HasFilters() && s.Action != Compensate:
		return fmt.Errorf("%w: the selection matches everything; specify an ID or a filter, such as a customer or time range", ErrInvalid)
	case s.Direction != "" && s.Direction != saga.Do.String() && s.Direction != saga.Undo.String():
		return fmt.Errorf("%w: direction must be do or undo", ErrInvalid)
	case s.Action == Resolve:
		return validateResolution(s.Resolution)
	}
	return nil
}

func validateResolution(r resolve.Request) error {
	switch {
	case r.Response != "":
		return fmt.Errorf("%w: a response belongs to one step, so it cannot be combined with filters", ErrInvalid)
	case r.Verdict() == "":
		return fmt.Errorf("%w: unknown resolution %q", ErrInvalid, r.Action)
	}
	return r.Validate()
}

// Backfill stores the destination's events in the given time range that are missing from the saga
// store. See Topic.Learn.
type Backfill func(ctx context.Context, destination *sagastore.Version, from, until time.Time) error

// prepare checks that the source and destination exist, so that a typo is not reported as nothing
// to do. Before a Replay of more than one order it calls learn.
func (s Selection) prepare(ctx context.Context, store *sagastore.Store, backfill Backfill) error {
	if err := inspect.CheckSource(ctx, store, s.Source); err != nil || s.Destination == "" {
		return err
	}
	_, err := store.VersionOf(ctx, s.Destination, 1)
	if errors.Is(err, sagastore.ErrUnknownVersion) {
		return fmt.Errorf("%w: %q", sagastore.ErrNoDestination, s.Destination)
	}
	if err != nil {
		return err
	}
	if !s.Action.needsDestination() || s.Action == Compensate { // also valid for a removed destination
		return nil
	}
	destination, err := store.Latest(ctx, s.Destination)
	if err != nil || s.Action != Replay || s.ID != "" && s.From.IsZero() && s.Until.IsZero() {
		return err
	}
	return backfill(ctx, destination, s.From, s.Until)
}

// named returns the aggregate or saga that ID refers to, or the zero Target if ID is empty.
func (s Selection) named(ctx context.Context, cfg inspect.StatusConfig) (t inspect.Target, err error) {
	if s.ID == "" {
		return t, nil
	}
	find := inspect.Resolve
	if s.Action == Cancel {
		find = inspect.ResolveAggregate
	}
	t, err = find(ctx, cfg, s.ID)
	if _, ambiguous := errors.AsType[*inspect.AmbiguousError](err); ambiguous && s.Source != "" {
		t, err = find(ctx, cfg, sagastore.Key{Type: s.Source, ID: s.ID}.String())
	}
	switch {
	case err != nil:
		return t, err
	case s.Source != "" && t.Key.Type != s.Source:
		return t, fmt.Errorf("%w: %s does not belong to source %s", ErrInvalid, t.Key, s.Source)
	case s.Action != Cancel:
		_, err = t.Sagas(ctx, cfg.Store) // a cancel reports why there is no saga
	case t.Saga != saga.ID{}:
		var isCreate bool
		err = cfg.Pool.QueryRow(ctx, "SELECT kind = 'create' FROM ebb.sagas WHERE id = $1", [16]byte(t.Saga)).Scan(&isCreate)
		if err == nil && !isCreate {
			err = fmt.Errorf("%w: %q is not an aggregate or its create event; it belongs to %s", ErrInvalid, s.ID, t.Key)
		}
	}
	return t, err
}

// customerForms returns the values of ebb.events.customer that match Customer, or nil if it is
// empty. A preview would confirm a guess, so only an admin may match confidential events.
func (s Selection) customerForms(ctx context.Context, cfg inspect.StatusConfig) ([]string, error) {
	if s.Customer == "" {
		return nil, nil
	}
	forms, err := cfg.Store.StoredForms(ctx, s.Customer)
	if err != nil {
		return nil, err
	}
	if cfg.Admin {
		return forms, nil
	}
	redacts, err := inspect.Redacts(ctx, cfg.Store)
	if err == nil && (redacts || len(forms) > 1) {
		err = fmt.Errorf("%w: events are confidential, so only an admin may filter by customer", ErrBlocked)
	}
	return forms, err
}

// describe describes the selection, given the plural noun for its aggregates.
func (s Selection) describe(aggregates string) string {
	desc := map[Action]string{
		Retry: "parked steps", Replay: "events missed by " + s.Destination, Again: "successful calls", Redo: "completed " + aggregates,
		Cancel: aggregates, Compensate: aggregates + " on hold", Resolve: "blocked steps",
	}[s.Action]
	if s.Action == Cancel && s.Destination+s.Cause != "" {
		desc = "parked " + aggregates
	}
	for _, part := range []struct{ text, value string }{
		{" of ", s.ID}, {" in source ", s.Source}, {" at ", s.Destination}, {" in direction ", s.Direction},
		{" as ", string(s.Resolution.Action)},
		{" with cause ", s.Cause}, {" from ", formatTime(s.From)}, {" until ", formatTime(s.Until)},
		{" for" + sagastore.CustomerLabel, s.Customer}, // last, because inspect.MaskSelection drops what follows
	} {
		if part.value != "" && !(s.Action == Replay && part.text == " at ") {
			desc += part.text + part.value
		}
	}
	return desc
}

func formatTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}

// args returns the query arguments, given the results of named and customerForms.
func (s Selection) args(named inspect.Target, customer []string) pgx.NamedArgs {
	from, until := pgtype.Timestamptz{Time: s.From, Valid: true}, pgtype.Timestamptz{Time: s.Until, Valid: true}
	if s.From.IsZero() {
		from.InfinityModifier = pgtype.NegativeInfinity
	}
	if s.Until.IsZero() {
		until.InfinityModifier = pgtype.Infinity
	}
	return pgx.NamedArgs{
		"type": named.Key.Type, "id": named.Key.ID, "saga": pgtype.UUID{Bytes: named.Saga, Valid: named.Saga != saga.ID{}}, "source": s.Source,
		"destination": s.Destination, "cause": s.Cause, "customer": customer, "from": from, "until": until, "direction": s.Direction,
		"accepts": s.Resolution.Action == inspect.AcceptConflict,
	}
}

// byOrder returns the ID, Source and Customer filters for an alias of ebb.sagas or ebb.events.
func byOrder(alias string) string {
	return fmt.Sprintf(`(@type = '' OR %[1]s.aggregate_type = @type AND %[1]s.aggregate_id = @id) AND (@saga::uuid IS NULL OR %[1]s.id = @saga)
	AND (@source = '' OR %[1]s.aggregate_type = @source) AND (@customer::text[] IS NULL
		OR (%[1]s.aggregate_type, %[1]s.aggregate_id) IN (SELECT aggregate_type, aggregate_id FROM ebb.events WHERE customer = ANY (@customer)))`,
		alias)
}

// parkedStep applies the Destination and Cause filters to a step t. A step with an unmatched response
// counts as parked while it is looked up, which can take hours.
const parkedStep = `(t.state = 'PARKED' OR t.state = 'RESOLVING' AND t.reason_code = '` + string(saga.ReasonUnmatched) + `')
	AND (@destination = '' OR t.destination = @destination)
	AND strpos(lower(t.reason), lower(@cause)) > 0`

// stepsWhere returns a query for the steps t that match condition and the remaining filters. The
// least recently tried come first, so that steps that stop one operation do not stop the next.
// Versions are compared only within an aggregate, because a source may number all its events.
func stepsWhere(condition string) string {
	return `SELECT row_number() OVER (ORDER BY event_rank, updated_at, saga_id) AS number, saga_id, destination, direction, epoch
FROM (
	SELECT dense_rank() OVER (PARTITION BY s.aggregate_type, s.aggregate_id ORDER BY s.aggregate_version) AS event_rank,
		t.updated_at, t.saga_id, t.destination, t.direction, t.epoch
	FROM ebb.steps t JOIN ebb.sagas s ON s.id = t.saga_id
	WHERE ` + condition + ` AND @direction IN ('', t.direction) AND t.updated_at >= @from AND t.updated_at < @until AND ` + byOrder("s") + `
) AS matching`
}

// events selects the events that a destination subscribes to. An event that no destination has
// received has no saga.
var events = `FROM ebb.events e LEFT JOIN ebb.sagas s ON s.id = e.id
JOIN (SELECT * FROM ebb.destinations WHERE name = @destination ORDER BY version DESC LIMIT 1) AS d ON e.aggregate_type = d.aggregate
	AND e.type = ANY (d.event_types)
WHERE e.created_at >= @from AND e.created_at < @until AND coalesce(s.state, 'RUNNING') IN ('RUNNING', 'COMPLETED')
	AND %s (SELECT FROM ebb.steps t WHERE t.saga_id = e.id AND t.destination = ANY (d.former_names || d.name) AND t.direction = 'do')
	AND ` + byOrder("e")

// selections holds each action's query, which returns the columns of ebb.operation_items from
// number to epoch. Items are released by ascending number, so an order's earlier events come first.
var selections = map[Action]string{
	Retry: stepsWhere(parkedStep),

	// A dismissed conflict can be accepted only on its own.
	Resolve: stepsWhere(`s.attention <> '' AND (t.state = 'PARKED' OR t.conflict = 'open') AND @destination IN ('', t.destination)
	AND strpos(lower(t.reason), lower(@cause)) > 0 AND NOT (@accepts AND t.conflict = 'dismissed')`),

	Replay: `SELECT row_number() OVER (ORDER BY e.aggregate_version, e.created_at, e.id) AS number, e.id AS saga_id, @destination, 'do', 0 ` +
		fmt.Sprintf(events, "NOT EXISTS"),

	// A step that both succeeded and was undone within the period has no net effect.
	Again: `WITH done AS MATERIALIZED (
	SELECT c.saga_id, c.direction FROM ebb.calls c JOIN ebb.steps t USING (saga_id, destination, direction)
	WHERE c.destination = @destination AND c.outcome = 'SUCCEEDED' AND c.settled AND c.epoch >= t.since_epoch
		AND c.recorded_at >= @from AND c.recorded_at < @until
), orders AS MATERIALIZED (
	SELECT s.aggregate_type, s.aggregate_id, min(s.aggregate_version) AS first FROM done JOIN ebb.sagas s ON s.id = done.saga_id
	WHERE done.direction = 'do' AND ` + byOrder("s") + ` GROUP BY s.aggregate_type, s.aggregate_id
), lost AS (
	SELECT s.aggregate_version, s.id, 'do' AS direction FROM orders o JOIN ebb.sagas s ON s.aggregate_type = o.aggregate_type
		AND s.aggregate_id = o.aggregate_id AND s.aggregate_version >= o.first WHERE s.state IN ('RUNNING', 'COMPLETED')
	UNION ALL
	SELECT s.aggregate_version, s.id, 'undo' FROM done JOIN ebb.sagas s ON s.id = done.saga_id
	WHERE done.direction = 'undo' AND s.state = 'COMPENSATED' AND ` + byOrder("s") + `
		AND NOT EXISTS (SELECT FROM done d WHERE d.saga_id = s.id AND d.direction = 'do')
)
SELECT row_number() OVER (ORDER BY l.aggregate_version, l.id) AS number, t.saga_id, t.destination, t.direction, t.epoch
FROM lost l JOIN ebb.steps t ON t.saga_id = l.id AND t.destination = @destination
	AND t.direction = l.direction WHERE t.state = 'SUCCEEDED'`,

	Redo: `SELECT row_number() OVER (ORDER BY e.created_at, s.id) AS number, t.saga_id, t.destination, t.direction, t.epoch
FROM ebb.events e JOIN ebb.sagas s ON s.id = e.id JOIN ebb.steps t ON t.saga_id = s.id
WHERE t.destination = @destination AND t.direction = 'do' AND t.state = 'SUCCEEDED' AND s.state = 'COMPLETED'
	AND e.created_at >= @from AND e.created_at < @until AND ` + byOrder("s"),

	// An aggregate that was created again may belong to another customer. An item's epoch is the
	// number of times that its aggregate has been created.
	Cancel: `SELECT row_number() OVER (ORDER BY e.created_at, s.id) AS number, s.id AS saga_id, '', 'undo',
	(SELECT count(*) FROM ebb.sagas c WHERE c.aggregate_type = s.aggregate_type AND c.aggregate_id = s.aggregate_id AND c.kind = 'create')
FROM ebb.events e JOIN ebb.sagas s ON s.id = e.id
WHERE s.kind = 'create' AND s.state IN ('RUNNING', 'COMPLETED') AND e.created_at >= @from AND e.created_at < @until
	AND (@customer::text[] IS NULL OR e.customer = ANY (@customer)) AND ` + byOrder("s") + `
	AND (@destination = '' AND @cause = '' OR (s.aggregate_type, s.aggregate_id) IN (
		SELECT p.aggregate_type, p.aggregate_id FROM ebb.steps t JOIN ebb.sagas p ON p.id = t.saga_id WHERE ` + parkedStep + `))`,

	Compensate: `SELECT row_number() OVER (ORDER BY s.created_at, s.id) AS number, s.id AS saga_id, '', 'undo', 0
FROM ebb.sagas s JOIN (` + sagastore.HeldStepsSQL + `) AS held ON held.saga_id = s.id WHERE held.destination = @destination`,
}
