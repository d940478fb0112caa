package retention

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Selection selects the data to erase. Exactly one of Customer and Aggregate is set.
type Selection struct {
	Customer string
	// Aggregate is a reference such as booking/77, or a bare aggregate ID.
	Aggregate string
	// Source limits the search to one aggregate type. It is optional.
	Source string
}

// Plan lists what an erasure affects.
type Plan struct {
	Aggregates []*Aggregate `json:"aggregates"`
	// DeadLetters lists the dead letters to erase. Open ones can no longer be retried afterward.
	DeadLetters []int64 `json:"deadLetters"`
	// Mentions counts the audit records and bulk operations that name the customer.
	Mentions int64 `json:"mentions"`
	// Unsearched describes the data that may belong to the customer but could not be searched.
	Unsearched []string `json:"unsearched"`
	// Dependents lists the destinations that depend on earlier events of the aggregates' sources. Their
	// future steps park if they read an erased response.
	Dependents []string `json:"dependents,omitempty"`

	all      sources.Set
	ns       names.Namespace
	customer string
	scope    []*sources.Version
	matched  []string // aggregate types
	strays   []int64  // dead letters that name the customer and belong to none of the aggregates
}

// Sources returns the sources in which the plan found data.
func (p *Plan) Sources() (out []*sources.Version) {
	for _, name := range p.matched {
		out = append(out, p.all.Get(name))
	}
	return out
}

// Check returns an *AmbiguousError if the plan found data in several sources.
func (p *Plan) Check() error {
	if len(p.matched) > 1 {
		return &AmbiguousError{p.matched}
	}
	return nil
}

// Plan finds the selected data. It changes nothing. It returns sagastore.ErrNoSource for an unknown
// source, and sagastore.ErrNoSaga for an unknown aggregate.
func (x Eraser) Plan(ctx context.Context, s Selection) (_ *Plan, err error) {
	tx, err := x.Pool.Begin(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = tx.Rollback(ctx) }() // undoes countMentions
	p := &Plan{ns: x.Namespace, Aggregates: []*Aggregate{}, DeadLetters: []int64{}, Unsearched: []string{}, customer: s.Customer}
	p.all, err = sources.Load(ctx, tx)
	if err != nil {
		return nil, err
	}
	if err := p.setScope(ctx, tx, s.Source); err != nil {
		return nil, err
	}
	if s.Customer == "" {
		p.addReference(s.Aggregate)
	} else if err := p.addCustomer(ctx, tx, x.Keyring); err != nil {
		return nil, fmt.Errorf("find the customer's aggregates: %w", err)
	}
	if err := p.complete(ctx, tx); err != nil {
		return nil, fmt.Errorf("plan erasure: %w", err)
	}
	if s.Customer == "" && len(p.Aggregates) == 0 {
		return nil, fmt.Errorf("%w for %s; nothing was erased", sagastore.ErrNoSaga, s.Aggregate)
	}
	return p, nil
}

// setScope selects the aggregate types to search, including removed sources and those without a
// file.
func (p *Plan) setScope(ctx context.Context, tx pgx.Tx, only string) error {
	// CollectRows returns the error
	rows, _ := tx.Query(ctx, "SELECT aggregate FROM ebb.sources UNION SELECT aggregate FROM ebb.destinations ORDER BY 1")
	types, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return fmt.Errorf("read aggregate types: %w", err)
	}
	for _, name := range types {
		if only == "" || only == name {
			p.scope = append(p.scope, p.all.Get(name))
		}
	}
	if only != "" && len(p.scope) == 0 {
		return fmt.Errorf("%w: %s", sagastore.ErrNoSource, only)
	}
	return nil
}

func (p *Plan) find(k sagastore.Key) *Aggregate {
	if i := slices.IndexFunc(p.Aggregates, func(a *Aggregate) bool { return a.key() == k }); i >= 0 {
		return p.Aggregates[i]
	}
	return nil
}

func (p *Plan) add(aggregate, id string) {
	if p.find(sagastore.Key{Type: aggregate, ID: id}) == nil {
		p.Aggregates = append(p.Aggregates, &Aggregate{Type: aggregate, ID: id})
	}
}

// addReference adds the aggregates that ref may name. complete drops those that do not exist.
func (p *Plan) addReference(ref string) {
	for _, v := range p.scope {
		if id, ok := strings.CutPrefix(ref, v.Aggregate+"/"); ok {
			p.add(v.Aggregate, id)
			return
		}
	}
	for _, v := range p.scope {
		p.add(v.Aggregate, ref)
	}
}

func (p *Plan) addCustomer(ctx context.Context, tx pgx.Tx, keys keyring.Keyring) error {
	forms, err := sagastore.StoredForms(ctx, tx, keys, p.customer)
	if _, ok := errors.AsType[*keyring.KeyError](err); ok {
		p.Unsearched = append(p.Unsearched, err.Error())
	} else if err != nil {
		return err
	}
	for _, v := range p.scope {
		// CollectRows returns the error
		rows, _ := tx.Query(ctx, `SELECT aggregate_id FROM (
				SELECT aggregate_type, aggregate_id, customer, created_at FROM ebb.events
				UNION ALL SELECT aggregate_type, aggregate_id, customer, held_at FROM ebb.held_events
			) AS e WHERE customer = ANY ($1) AND aggregate_type = $2 ORDER BY created_at`, forms, v.Aggregate)
		ids, err := pgx.CollectRows(rows, pgx.RowTo[string])
		if err != nil {
			return err
		}
		if err := p.addUnsearched(ctx, tx, v, ids); err != nil {
			return err
		}
		for _, id := range ids {
			p.add(v.Aggregate, id)
		}
	}
	if err := p.addDeadLetterAggregates(ctx, tx); err != nil {
		return err
	}
	return p.countMentions(ctx, tx)
}

// unknownCustomerSQL counts the aggregates of type $1 that have no customer and may nevertheless
// belong to customer $3: an event is not decoded, predates the customer key ($2), or contains the ID
// as a string. It returns some of them, those that contain the ID first.
const unknownCustomerSQL = `SELECT aggregate_id, count(*) OVER () FROM (
	SELECT e.aggregate_id, e.customer, e.body IS NULL OR least(e.created_at, s.created_at) < $2 AS unread,
		NOT e.encrypted AND position(convert_to(to_json($3::text)::text, 'UTF8') in e.body) > 0 AS named
	FROM ebb.events e LEFT JOIN ebb.sagas s USING (id)
	WHERE e.aggregate_type = $1 AND (e.body IS NOT NULL OR e.payload IS NOT NULL) AND e.aggregate_id <> ALL ($4)
) AS e GROUP BY aggregate_id HAVING count(customer) = 0 AND bool_or(unread OR named)
ORDER BY bool_or(named) DESC NULLS LAST, aggregate_id LIMIT 5`

// addUnsearched records the parts of a source that cannot be searched by customer.
func (p *Plan) addUnsearched(ctx context.Context, tx pgx.Tx, v *sources.Version, found []string) error {
	since := time.Now().AddDate(100, 0, 0)
	for _, old := range slices.Backward(p.all) {
		if old.Aggregate != v.Aggregate {
			continue
		}
		if v.Customer.IsZero() || old.Customer.String() != v.Customer.String() || !slices.Equal(old.CreatedBy, v.CreatedBy) {
			break
		}
		since = old.AppliedAt
	}
	// ForEachRow returns the error
	rows, _ := tx.Query(ctx, unknownCustomerSQL, v.Aggregate, since, p.customer, append([]string{}, found...))
	var examples []string
	var id string
	var n int64
	_, err := pgx.ForEachRow(rows, []any{&id, &n}, func() error { examples = append(examples, v.Aggregate+"/"+id); return nil })
	if err != nil {
		return err
	}
	report := func(format string, args ...any) {
		p.Unsearched = append(p.Unsearched, v.Aggregate+": "+fmt.Sprintf(format, args...))
	}
	which := fmt.Sprintf("the customer of %d aggregates is unknown (such as %s)", n, strings.Join(examples, ", "))
	switch {
	case n > 0 && v.Customer.IsZero():
		report("%s, because the source has no `customer` key", which)
	case n > 0:
		report("%s, because their events predate the `customer` key, are not decoded yet, or have the ID in another field", which)
	case v.Customer.IsZero() && v.Number > 0 && !v.Removed:
		report("the source has no `customer` key")
	}
	var behind bool
	topic := v.Topic(p.ns)
	err = tx.QueryRow(ctx, "SELECT EXISTS (SELECT FROM ebb.consumer_lag WHERE topic = $1 AND since < now() - interval '1 minute')", topic).
		Scan(&behind)
	if behind {
		report("%s has events that are not consumed yet; see `ebb status`", topic)
	}
	return err
}

// countMentions counts the rows that erasing the customer's mentions changes.
func (p *Plan) countMentions(ctx context.Context, tx pgx.Tx) error {
	b := &pgx.Batch{}
	sagastore.QueueEraseMentions(b, p.customer)
	for _, q := range b.QueuedQueries {
		q.Exec(func(tag pgconn.CommandTag) error {
			p.Mentions += tag.RowsAffected()
			return nil
		})
	}
	nested, err := tx.Begin(ctx) // releases the row locks early
	if err != nil {
		return err
	}
	return errors.Join(nested.SendBatch(ctx, b).Close(), nested.Rollback(ctx))
}

// complete adds the events, state and dead letters of each aggregate, and drops the aggregates that
// have none.
func (p *Plan) complete(ctx context.Context, tx pgx.Tx) error {
	if err := p.addEvents(ctx, tx); err != nil {
		return err
	}
	for _, a := range p.Aggregates {
		if err := a.refresh(ctx, tx); err != nil {
			return err
		}
	}
	if err := p.addDeadLetters(ctx, tx); err != nil {
		return err
	}
	p.Aggregates = slices.DeleteFunc(p.Aggregates, func(a *Aggregate) bool { return len(a.events)+len(a.deadLetters) == 0 && !a.held })
	slices.SortStableFunc(p.Aggregates, func(x, y *Aggregate) int { return cmp.Compare(x.Type, y.Type) })
	for _, a := range p.Aggregates {
		p.matched = append(p.matched, a.Type)
	}
	slices.Sort(p.matched)
	p.matched = slices.Compact(p.matched)
	return p.addDependents(ctx, tx)
}

// addDependents finds the destinations of the matched sources that depend on earlier events.
func (p *Plan) addDependents(ctx context.Context, tx pgx.Tx) (err error) {
	rows, _ := tx.Query(ctx, dependentsSQL, p.matched) // CollectRows returns the error
	p.Dependents, err = pgx.CollectRows(rows, pgx.RowTo[string])
	return err
}

// dependentsSQL selects each destination of the sources $1 that has had a dependency which did not receive all
// of its event types at that time. Older versions count, because an event that has yet to be read is planned
// with the versions that applied when it was written.
const dependentsSQL = `WITH versions AS (
	SELECT name, rules, event_types, removed,
		applied_at, lead(applied_at, 1, 'infinity') OVER (PARTITION BY name ORDER BY version) AS replaced_at
	FROM ebb.destinations WHERE aggregate = ANY ($1)
)
SELECT DISTINCT d.name FROM versions d JOIN versions named ON d.rules -> 'After' ? named.name
WHERE NOT d.removed AND named.applied_at < d.replaced_at AND d.applied_at < named.replaced_at
	AND (named.removed OR NOT d.event_types <@ named.event_types)
ORDER BY 1`

// addEvents finds the aggregates' events in one scan, because those without a saga have no index.
func (p *Plan) addEvents(ctx context.Context, tx pgx.Tx) error {
	var types, ids []string
	for _, a := range p.Aggregates {
		types = append(types, a.Type)
		ids = append(ids, a.ID)
	}
	// ForEachRow returns the error
	rows, _ := tx.Query(ctx, `SELECT aggregate_type, aggregate_id, id FROM ebb.events
		WHERE (aggregate_type, aggregate_id) IN (SELECT * FROM unnest($1::text[], $2::text[]))`, types, ids)
	var k sagastore.Key
	var event uuid.UUID
	_, err := pgx.ForEachRow(rows, []any{&k.Type, &k.ID, &event}, func() error {
		a := p.find(k)
		a.events = append(a.events, event)
		return nil
	})
	return err
}
