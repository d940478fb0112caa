package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// Sagas returns the saga identified by a saga ID, an event ID or a call's Idempotency-Key, or else
// the sagas of all aggregates with that ID, regardless of type. It returns sagastore.ErrNoSaga if
// nothing matches.
func Sagas(ctx context.Context, store *sagastore.Store, id string) ([]sagastore.SagaView, error) {
	ids := []string{id}
	versions, err := store.Versions(ctx)
	if err != nil {
		return nil, err
	}
	types := map[string]bool{schemas.AggregateOrder: true}
	for _, v := range versions {
		types[v.Aggregate] = true
	}
	var out []sagastore.SagaView
	for kind := range types {
		views, err := store.SagasOf(ctx, sagastore.Key{Type: kind, ID: id})
		if err != nil {
			return nil, err
		}
		out = append(out, views...)
		ids = append(ids, inbox.EventID(kind, id).String())
	}
	for _, text := range ids {
		if id, err := saga.ParseID(text); err == nil {
			v, err := store.SagaOf(ctx, id)
			if !errors.Is(err, sagastore.ErrNoSaga) {
				return []sagastore.SagaView{v}, err
			}
		}
	}
	if key, err := saga.ParseID(id); err == nil && len(out) == 0 {
		if v, err := sagaByKey(ctx, store, key, versions); !errors.Is(err, sagastore.ErrNoSaga) {
			return []sagastore.SagaView{v}, err
		}
	}
	if len(out) == 0 {
		err = fmt.Errorf("%w for this saga, order or aggregate ID; use `ebb why` to search by other IDs", sagastore.ErrNoSaga)
	}
	return out, err
}

// sagaByKey returns the saga whose call used the given Idempotency-Key. Only the first three keys
// of each step are recognized.
func sagaByKey(ctx context.Context, store *sagastore.Store, key saga.ID, versions []*sagastore.Version) (sagastore.SagaView, error) {
	var ids []saga.ID
	for name := range sagastore.Latest(versions) {
		for n := range 3 {
			for _, dir := range []saga.Direction{saga.Do, saga.Undo} {
				id, err := saga.ParseID(saga.Key(key, name, dir, n+1))
				if err != nil {
					return sagastore.SagaView{}, err
				}
				ids = append(ids, id)
			}
		}
	}
	found, err := store.AggregatesOf(ctx, ids)
	for id := range found {
		return store.SagaOf(ctx, id)
	}
	return sagastore.SagaView{}, cmp.Or(err, sagastore.ErrNoSaga)
}

// Explanation explains the state of an order.
type Explanation struct {
	Why  string `json:"why"`
	Next string `json:"next,omitempty"` // suggested command, if any
	// Order is the ID of the matching order or other aggregate. It is empty for a dead letter or an
	// ambiguous ID.
	Order string `json:"order,omitempty"`
	Event string `json:"event,omitempty"` // event type, commit time and read time
	// Matches lists up to 50 orders that contain the search value.
	Matches []Match `json:"matches,omitempty"`
	// Incomplete reports that the search reached its time or result limit.
	Incomplete bool `json:"incomplete,omitempty"`
}

// Only reports whether there are matches and all are of one kind.
func (a Explanation) Only(kind MatchKind) bool {
	return len(a.Matches) > 0 && !slices.ContainsFunc(a.Matches, func(m Match) bool { return m.Kind != kind })
}

// Why searches for an exact value: the ID of an order, other aggregate, event, saga, customer or
// call; a client's Idempotency-Key; or a value in a masked request, a masked response or a
// non-confidential event. It explains the order that the value identifies, or only lists the
// matches if the value is ambiguous. It returns sagastore.ErrNoSaga if nothing matches.
func Why(ctx context.Context, cfg StatusConfig, id string) (Explanation, error) {
	s := search{StatusConfig: cfg, value: id}
	if err := s.run(ctx); err != nil {
		return Explanation{}, err
	}
	if len(s.matches) == 0 {
		return s.withoutMatch(ctx)
	}
	list, prefix := Explanation{Matches: s.matches, Incomplete: s.incomplete}, ""
	switch first := s.matches[0]; {
	case first.Kind == MatchID:
	case list.Only(MatchCustomer):
		prefix, id = "latest order for customer "+id+": ", first.Order
	case len(s.matches) == 1:
		prefix, id = "matched "+first.Location()+": ", first.Order
	default:
		list.Why = fmt.Sprintf("found %d orders that match %s", len(s.matches), id)
		return list, nil
	}
	a, err := WhyOrder(ctx, cfg, id)
	a.Why, a.Matches, a.Incomplete = prefix+a.Why, s.matches, s.incomplete
	return a, err
}

func (s *search) withoutMatch(ctx context.Context) (Explanation, error) {
	a, err := explainDeadLetter(ctx, s.StatusConfig, s.value)
	switch {
	case err != nil || a.Why != "":
		return a, err
	case s.incomplete:
		return a, fmt.Errorf("%w in recent data: the search timed out after %s", sagastore.ErrNoSaga, searchTimeout)
	}
	return a, fmt.Errorf("%w for this ID: search matches whole values, and skips redacted fields and the events that may contain them",
		sagastore.ErrNoSaga)
}

// WhyOrder explains an existing order or saga without searching for other matches.
func WhyOrder(ctx context.Context, cfg StatusConfig, id string) (Explanation, error) {
	sagas, err := Sagas(ctx, cfg.Store, id)
	if errors.Is(err, sagastore.ErrNoSaga) {
		return withoutSaga(ctx, cfg, id)
	}
	if err == nil {
		err = Explain(ctx, cfg.Pool, cfg.Store, sagas)
	}
	if err != nil {
		return Explanation{}, err
	}
	return WhySagas(ctx, cfg, sagas)
}

// DecidingSaga returns the saga that determines an order's state: the first waiting saga, or else
// the latest.
func DecidingSaga(sagas []sagastore.SagaView) *sagastore.SagaView {
	if i := slices.IndexFunc(sagas, func(s sagastore.SagaView) bool { return s.Waits != "" }); i >= 0 {
		return &sagas[i]
	}
	return &sagas[len(sagas)-1]
}

// WhySagas explains the sagas of an order or other aggregate. They must already have been passed to
// Explain.
func WhySagas(ctx context.Context, cfg StatusConfig, sagas []sagastore.SagaView) (a Explanation, err error) {
	v := *DecidingSaga(sagas)
	a = Explanation{Order: v.AggregateID, Next: v.Next, Why: v.Aggregate + " " + v.AggregateID + " " + outcome(v)}
	if slices.ContainsFunc(v.Steps, isParked) {
		if err := a.addOperation(ctx, cfg, v.ID); err != nil {
			return a, err
		}
	}
	committed := v.CreatedAt
	if err := cfg.Pool.QueryRow(ctx, "SELECT created_at FROM ebb.events WHERE id = $1::text::uuid", v.ID).Scan(&committed); err != nil &&
		!errors.Is(err, pgx.ErrNoRows) {
		return a, fmt.Errorf("read event: %w", err)
	}
	a.Event = fmt.Sprintf("%s, committed at %s and read at %s", v.EventType, formatTime(&committed), v.CreatedAt.UTC().Format("15:04:05Z"))
	return a, nil
}

// outcome describes how a saga finished or what it is waiting for.
func outcome(v sagastore.SagaView) string {
	var done []string
	for _, t := range v.Steps {
		if t.Direction == saga.Do.String() && t.State == saga.Succeeded.String() {
			done = append(done, t.Destination)
		}
	}
	state, _ := saga.ParseState(v.State)
	switch {
	case v.Waits != "" && state.BeingCompensated():
		return fmt.Sprintf("is being compensated%s and is waiting: %s", parenthesize(v.Reason), v.Waits)
	case v.Waits != "":
		return "is waiting: " + v.Waits
	case state == saga.Compensated:
		return fmt.Sprintf("was compensated at %s%s", formatTime(&v.UpdatedAt), parenthesize(v.Reason))
	case state == saga.Completed && len(done) == 0:
		return fmt.Sprintf("completed at %s: no calls were needed", formatTime(&v.UpdatedAt))
	case state == saga.Completed:
		return fmt.Sprintf("completed at %s (%s)", formatTime(&v.UpdatedAt), strings.Join(done, ", "))
	}
	return "is " + v.State
}

func parenthesize(reason string) string {
	if reason == "" {
		return ""
	}
	return " (" + reason + ")"
}

// addOperation adds the bulk operation that has yet to retry a step of the saga.
func (a *Explanation) addOperation(ctx context.Context, cfg StatusConfig, id string) error {
	var operation int64
	var action, state, note string
	err := cfg.Pool.QueryRow(ctx,
		`SELECT o.id, o.action, o.state, o.note FROM ebb.operations o JOIN ebb.operation_items i ON i.operation = o.id AND i.state = 'PENDING'
		WHERE o.finished_at IS NULL AND i.saga_id = $1::text::uuid ORDER BY o.id DESC LIMIT 1`, id).Scan(&operation, &action, &state, &note)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return nil
	case err != nil:
		return fmt.Errorf("read operations: %w", err)
	case state == "PAUSED":
		a.Why += fmt.Sprintf("; queued in operation %d (%s), which is paused%s", operation, action, reasonSuffix(note))
		a.Next = fmt.Sprintf("ebb operations resume %d --reason TEXT", operation)
	default:
		a.Why += fmt.Sprintf("; queued in operation %d (%s)", operation, action)
		a.Next = fmt.Sprintf("ebb operations show %d", operation)
	}
	return nil
}

// withoutSaga explains why an order has no saga.
func withoutSaga(ctx context.Context, cfg StatusConfig, id string) (Explanation, error) {
	a := Explanation{Order: id}
	var created time.Time
	var status string
	var erased, expired, consuming bool
	err := cfg.Pool.QueryRow(ctx, `SELECT o.created_at, o.status, o.created_at < r.horizon,
			EXISTS (SELECT FROM ebb.cancel_markers WHERE aggregate_type = 'order' AND aggregate_id = o.id::text AND version = $2),
			EXISTS (SELECT FROM ebb.workers WHERE worker_group LIKE 'do %' AND seen_at > statement_timestamp() - $3::interval)
		FROM orders.orders o, ebb.retention r WHERE o.id = $1::text::bigint`,
		id, int64(sagastore.ErasedVersion), heartbeatTimeout).Scan(&created, &status, &expired, &erased, &consuming)
	if err != nil {
		return a, fmt.Errorf("read order %s: %w", id, err)
	}
	a.Why = fmt.Sprintf("order %s (created %s) is %s", id, formatTime(&created), status)
	const deleted = ", and its history was deleted: "
	switch {
	case erased:
		a.Why += deleted + "the customer's data was erased"
		return a, nil
	case expired:
		a.Why += deleted + "the retention period has expired"
		return a, nil
	}
	a.Why += ", and no consumer has read its event yet"
	letter, err := explainDeadLetter(ctx, cfg, id)
	if err != nil {
		return a, err
	}
	_, problems, err := streamHealth(ctx, cfg, readKafka(ctx, cfg))
	switch {
	case err != nil:
		return a, err
	case letter.Why != "":
		a.Why, a.Next = a.Why+": "+letter.Why, letter.Next
	case len(problems) > 0:
		a.Why, a.Next = a.Why+": "+problems[0].What, problems[0].Next
	case !consuming:
		a.Why, a.Next = a.Why+": no consumer is running", "ebb consumer # or ebb up"
	default:
		a.Next = "ebb status"
	}
	return a, nil
}

// explainDeadLetter describes the latest open dead letter with the given key.
func explainDeadLetter(ctx context.Context, cfg StatusConfig, key string) (a Explanation, err error) {
	var id int64
	var topic, reason string
	err = cfg.Pool.QueryRow(ctx, "SELECT id, topic, reason FROM ebb.dead_letters WHERE key = $1 AND resolution "+
		"= '' ORDER BY id DESC LIMIT 1", []byte(key)).Scan(&id, &topic, &reason)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return a, nil
	case err != nil:
		return a, fmt.Errorf("search dead letters: %w", err)
	}
	a.Why = fmt.Sprintf("its record in %s is dead letter %d: %s", topic, id, reason)
	a.Next = fmt.Sprintf("ebb redrive %d --reason TEXT", id) + afterFixHint
	return a, nil
}
