package inspect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Target is the aggregate or saga that a reference identifies.
type Target struct {
	Key sagastore.Key
	// Saga is zero if the reference identifies the whole aggregate.
	Saga saga.ID
	// Match is MatchEventID or MatchKey if Resolve found the target by an ID other than its own. Otherwise it is empty.
	Match MatchKind
}

// AmbiguousError is returned for an ID that matches several aggregates.
type AmbiguousError struct {
	ID      string
	Matches []sagastore.Key
}

func (e *AmbiguousError) Error() string {
	refs := make([]string, len(e.Matches))
	for i, k := range e.Matches {
		refs[i] = suggest.Quote(k.String())
	}
	return fmt.Sprintf("%q matches %d aggregates; specify one of: %s", e.ID, len(refs), strings.Join(refs, ", "))
}

var errNoTarget = fmt.Errorf("%w for this saga or aggregate ID; use `ebb why` to search by other IDs", sagastore.ErrNoSaga)

// Resolve returns the target of a reference, which is the first of these that matches:
//
//   - a saga ID
//   - an aggregate, as TYPE/ID or as a bare ID
//   - an event ID as its service published it, or a call's Idempotency-Key
//
// A reference that starts with a known aggregate type and a slash is never a bare ID. Resolve may
// return sagastore.ErrNoSaga or an *AmbiguousError.
func Resolve(ctx context.Context, cfg StatusConfig, ref string) (Target, error) {
	for _, lookup := range []struct {
		find  finder
		match MatchKind
	}{{bySagaID, ""}, {byAggregate, ""}, {byEventID, MatchEventID}, {byCallKey, MatchKey}} {
		t, err := resolve(ctx, cfg, ref, lookup.find)
		if errors.Is(err, sagastore.ErrNoSaga) {
			continue
		}
		if err != nil {
			return Target{}, err
		}
		t.Match = lookup.match
		return t, nil
	}
	return Target{}, errNoTarget
}

// ResolveAggregate is a stricter Resolve for actions on a whole aggregate. It ignores a service's
// event IDs, which may look like the ID of an aggregate that has not been consumed yet, and a saga
// ID takes no precedence.
func ResolveAggregate(ctx context.Context, cfg StatusConfig, ref string) (Target, error) {
	return resolve(ctx, cfg, ref, byAggregate, bySagaID)
}

// A finder returns the targets that a reference matches in one way.
type finder func(ctx context.Context, cfg StatusConfig, ref string) ([]Target, error)

// resolve returns the first target that the finders return, if all have the same aggregate.
func resolve(ctx context.Context, cfg StatusConfig, ref string, finders ...finder) (Target, error) {
	if !storable(ref) {
		return Target{}, errNoTarget
	}
	var all []Target
	var keys []sagastore.Key
	for _, find := range finders {
		found, err := find(ctx, cfg, ref)
		if err != nil {
			return Target{}, err
		}
		all = append(all, found...)
	}
	for _, t := range all {
		if !slices.Contains(keys, t.Key) {
			keys = append(keys, t.Key)
		}
	}
	switch len(keys) {
	case 0:
		return Target{}, errNoTarget
	case 1:
		return all[0], nil
	}
	return Target{}, &AmbiguousError{ref, keys}
}

// storable reports whether PostgreSQL accepts text. Otherwise no ID can match it.
func storable(text string) bool { return utf8.ValidString(text) && !strings.ContainsRune(text, 0) }

// AggregateTypes returns the sorted aggregate types of all past and present sources and
// destinations.
func AggregateTypes(ctx context.Context, definitions *sagastore.Definitions) ([]string, error) {
	versions, err := definitions.Versions(ctx)
	if err != nil {
		return nil, err
	}
	set, err := definitions.Sources(ctx)
	var types []string
	for _, v := range versions {
		types = append(types, v.Aggregate)
	}
	for _, v := range set {
		types = append(types, v.Aggregate)
	}
	slices.Sort(types)
	return slices.Compact(types), err
}

// CheckSource returns sagastore.ErrNoSource unless name is empty or a known aggregate type, so that
// a typo in a filter is not reported as an empty result.
func CheckSource(ctx context.Context, store *sagastore.Store, name string) error {
	types, err := AggregateTypes(ctx, store.Definitions)
	if err != nil {
		return err
	}
	if name == "" || slices.Contains(types, name) {
		return nil
	}
	return fmt.Errorf("%w: %q; the aggregate types are: %s", sagastore.ErrNoSource, name, strings.Join(types, ", "))
}

// splitReference returns the types that a reference to an aggregate can have, and its ID.
func splitReference(ctx context.Context, store *sagastore.Store, ref string) (types []string, id string, err error) {
	types, err = AggregateTypes(ctx, store.Definitions)
	if err != nil {
		return nil, "", err
	}
	if aggregate, id, ok := strings.Cut(ref, "/"); ok && slices.Contains(types, aggregate) {
		return []string{aggregate}, id, nil
	}
	return types, ref, nil
}

func byAggregate(ctx context.Context, cfg StatusConfig, ref string) ([]Target, error) {
	types, id, err := splitReference(ctx, cfg.Store, ref)
	if err != nil {
		return nil, err
	}
	return aggregatesWithID(ctx, cfg, types, id)
}

// aggregatesWithID returns the aggregates that have the ID and one of the types.
func aggregatesWithID(ctx context.Context, cfg StatusConfig, types []string, id string) (out []Target, err error) {
	// CollectRows returns the error
	rows, _ := cfg.Pool.Query(ctx, `SELECT t FROM unnest($1::text[]) AS t
		WHERE EXISTS (SELECT FROM ebb.sagas WHERE aggregate_type = t AND aggregate_id = $2) ORDER BY t`, types, id)
	stored, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, fmt.Errorf("find aggregate: %w", err)
	}
	for _, aggregate := range stored {
		out = append(out, Target{Key: sagastore.Key{Type: aggregate, ID: id}})
	}
	return out, nil
}

func bySagaID(ctx context.Context, cfg StatusConfig, ref string) ([]Target, error) {
	id, err := saga.ParseID(ref)
	if err != nil {
		return nil, nil
	}
	return sagaTargets(ctx, cfg, [][16]byte{id})
}

func byEventID(ctx context.Context, cfg StatusConfig, ref string) ([]Target, error) {
	types, err := AggregateTypes(ctx, cfg.Store.Definitions)
	if err != nil {
		return nil, err
	}
	var ids, firsts, lasts [][16]byte
	for _, aggregate := range types {
		ids = append(ids, inbox.EventID(cfg.Namespace, aggregate, ref))
		first, last := inbox.EventIDRange(cfg.Namespace, aggregate, ref)
		firsts = append(firsts, first)
		lasts = append(lasts, last)
	}
	// CollectRows returns the error
	rows, _ := cfg.Pool.Query(ctx, `SELECT e.id FROM unnest($1::uuid[], $2::uuid[]) AS r (first, last)
JOIN ebb.events e ON e.id BETWEEN r.first AND r.last WHERE e.published_id = $3`, firsts, lasts, ref)
	cloudEvents, err := pgx.CollectRows(rows, pgx.RowTo[[16]byte])
	if err != nil {
		return nil, fmt.Errorf("find event: %w", err)
	}
	return sagaTargets(ctx, cfg, append(ids, cloudEvents...))
}

// byCallKey recognizes only the first three keys of each step.
func byCallKey(ctx context.Context, cfg StatusConfig, ref string) ([]Target, error) {
	key, err := saga.ParseID(ref)
	if err != nil {
		return nil, nil
	}
	versions, err := cfg.Store.Definitions.Versions(ctx)
	if err != nil {
		return nil, err
	}
	secret, err := cfg.Store.Keys.KeySecret(ctx)
	if err != nil {
		return nil, err
	}
	var ids [][16]byte
	for name := range sagastore.Latest(versions) {
		for n := range 3 {
			for _, dir := range []saga.Direction{saga.Do, saga.Undo} {
				ids = append(ids, secret.SagaID(key, name, dir, n+1))
			}
		}
	}
	return sagaTargets(ctx, cfg, ids)
}

func sagaTargets(ctx context.Context, cfg StatusConfig, ids [][16]byte) ([]Target, error) {
	// CollectRows returns the error
	rows, _ := cfg.Pool.Query(ctx, "SELECT aggregate_type, aggregate_id, id FROM ebb.sagas WHERE id = ANY ($1::uuid[]) ORDER BY 1, 2", ids)
	out, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (t Target, err error) {
		err = row.Scan(&t.Key.Type, &t.Key.ID, (*[16]byte)(&t.Saga))
		return t, err
	})
	if err != nil {
		return nil, fmt.Errorf("find saga: %w", err)
	}
	return out, nil
}

// Sagas returns the sagas that a reference identifies; see Resolve. It returns sagastore.ErrNoSaga
// if there are none.
func Sagas(ctx context.Context, cfg StatusConfig, ref string) ([]sagastore.SagaView, error) {
	t, err := Resolve(ctx, cfg, ref)
	if err != nil {
		return nil, err
	}
	return t.Sagas(ctx, cfg.Store.Views)
}

// Sagas returns the target's sagas in version order, or sagastore.ErrNoSaga.
func (t Target) Sagas(ctx context.Context, store *sagastore.Views) ([]sagastore.SagaView, error) {
	if t.Saga != (saga.ID{}) {
		v, err := store.SagaOf(ctx, t.Saga)
		return []sagastore.SagaView{v}, err
	}
	views, err := store.SagasOf(ctx, t.Key)
	if err == nil && len(views) == 0 {
		err = errNoTarget
	}
	return views, err
}

// MultipleSagasError is returned by ResolveSaga for an aggregate with several matching sagas.
type MultipleSagasError struct {
	Key     sagastore.Key
	Matches []sagastore.SagaView
}

func (e *MultipleSagasError) Error() string {
	return fmt.Sprintf("%s %s has %d sagas", e.Key.Type, suggest.Quote(e.Key.ID), len(e.Matches))
}

// ResolveSaga returns the one saga that a reference identifies. If destination is set, it chooses
// among an aggregate's sagas those with a step at that destination in the given direction. Otherwise it
// chooses the only one that awaits a decision. It may return saga.ErrNoStep, a *MultipleSagasError or an
// error of Resolve.
func ResolveSaga(ctx context.Context, cfg StatusConfig, ref, destination, direction string) (saga.ID, error) {
	sagas, err := Sagas(ctx, cfg, ref)
	if err != nil {
		return saga.ID{}, err
	}
	key := sagas[0].Key()
	total := len(sagas)
	if total > 1 && destination != "" {
		isStep := func(t sagastore.StepView) bool { return t.Dest == destination && t.Dir.String() == direction }
		sagas = slices.DeleteFunc(sagas, func(s sagastore.SagaView) bool { return !slices.ContainsFunc(s.Steps, isStep) })
	}
	if destination == "" {
		undecided := slices.DeleteFunc(slices.Clone(sagas), func(s sagastore.SagaView) bool { return !s.AwaitsDecision() })
		if len(undecided) == 1 {
			sagas = undecided
		}
	}
	switch len(sagas) {
	case 0:
		return saga.ID{}, fmt.Errorf("%w: not found in any of the %d sagas of %s %s; see %s",
			saga.ErrNoStep, total, key.Type, suggest.Quote(key.ID), suggest.ShowSaga(key.String()).Code())
	case 1:
		return sagas[0].ID, nil
	}
	return saga.ID{}, &MultipleSagasError{Key: key, Matches: sagas}
}
