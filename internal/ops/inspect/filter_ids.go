package inspect

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// IDList is a list of references to aggregates or sagas; see [Resolve].
type IDList struct {
	Refs []string
	// Keys are further aggregates. Unlike Refs, they need not exist.
	Keys []sagastore.Key
}

// ParseIDList reads one reference per line. It ignores blank lines and surrounding space.
func ParseIDList(text string) *IDList {
	list := &IDList{}
	for line := range strings.Lines(text) {
		if ref := strings.TrimSpace(line); ref != "" {
			list.Refs = append(list.Refs, ref)
		}
	}
	return list
}

// String returns a description of the list, or "" if it is nil.
func (l *IDList) String() string {
	if l == nil {
		return ""
	}
	return fmt.Sprintf("a list of %d IDs", len(l.Refs)+len(l.Keys))
}

// maxUnknownIDs is the number of unknown references that an error names.
const maxUnknownIDs = 10

// targets is what an IDList refers to, as SQL arrays.
type targets struct {
	types, ids []string // of whole aggregates
	sagas      []string
}

// lookUpList returns ErrInvalidFilter if a reference is unknown. Ignoring it would turn a list in the
// wrong format into an action on the very sagas that it was meant to exclude.
func (f Filter) lookUpList(ctx context.Context, cfg StatusConfig, lookup Lookup, list *IDList) (targets, error) {
	var out targets
	if list == nil {
		return out, nil
	}
	for _, key := range list.Keys {
		out.types = append(out.types, key.Type)
		out.ids = append(out.ids, key.ID)
	}
	var unknown []string
	for _, ref := range list.Refs {
		t, err := Filter{ID: ref, Source: f.Source}.target(ctx, cfg, lookup)
		switch {
		case errors.Is(err, sagastore.ErrNoSaga):
			unknown = append(unknown, fmt.Sprintf("%q", ref))
		case err != nil:
			return out, err
		case t.Saga == saga.ID{}:
			out.types = append(out.types, t.Key.Type)
			out.ids = append(out.ids, t.Key.ID)
		default:
			out.sagas = append(out.sagas, t.Saga.String())
		}
	}
	if len(unknown) > 0 {
		return out, fmt.Errorf("%w: %d of the listed IDs match nothing, such as %s; correct or remove them",
			ErrInvalidFilter, len(unknown), strings.Join(unknown[:min(len(unknown), maxUnknownIDs)], ", "))
	}
	return out, nil
}

// addArgs adds the arguments of condition.
func (t targets) addArgs(args pgx.NamedArgs, name string) {
	args[name+"Types"] = t.types
	args[name+"IDs"] = t.ids
	args[name+"Sagas"] = t.sagas
}

// condition returns the condition that the saga or event with the given alias is among the targets, whose
// arguments have the given name.
func (t targets) condition(alias, name string) string {
	aggregates := fmt.Sprintf(
		"(%[1]s.aggregate_type, %[1]s.aggregate_id) IN (SELECT * FROM unnest(@%[2]sTypes::text[], @%[2]sIDs::text[]))", alias, name)
	if len(t.sagas) == 0 { // OR would rule out the index of sagas by aggregate
		return "(" + aggregates + ")"
	}
	return fmt.Sprintf("(%s OR %s.id IN (SELECT unnest(@%sSagas::text[])::uuid))", aggregates, alias, name)
}

// Key returns the aggregate's key.
func (s Summary) Key() sagastore.Key { return sagastore.Key{Type: s.Aggregate, ID: s.ID} }

// Summaries returns the aggregates with the given keys, except those without a saga.
func Summaries(ctx context.Context, cfg StatusConfig, keys []sagastore.Key) ([]Summary, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	return List(ctx, cfg, ListFilter{Filter: Filter{IDs: &IDList{Keys: keys}}, Limit: len(keys)})
}
