package inspect

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/parse/pasted"
)

// aggregateSpelling trims a filter's reference, unless an aggregate's ID really has those spaces.
func aggregateSpelling(ctx context.Context, cfg StatusConfig, ref string) (string, error) {
	if pasted.Trim(ref) == ref || !storable(ref) {
		return ref, nil
	}
	found, err := byAggregate(ctx, cfg, ref)
	if err != nil {
		return "", err
	}
	if len(found) > 0 {
		return ref, nil
	}
	return pasted.Trim(ref), nil
}

// searchSpellings returns the IDs that a search for a value may mean, best first: the value itself, the value without
// spaces, and 100 for "#100". A filter ignores only spaces, because an action must not guess what it applies to.
func searchSpellings(value string) []string {
	spellings := []string{value, pasted.Trim(value)}
	if number, found := strings.CutPrefix(pasted.Trim(value), "#"); found && number != "" {
		spellings = append(spellings, pasted.Trim(number))
	}
	return slices.Compact(spellings)
}

// closestAggregates returns the aggregates that a search finds by their own ID.
func closestAggregates(ctx context.Context, cfg StatusConfig, value string) ([]Target, error) {
	if value == "" || !storable(value) {
		return nil, nil
	}
	spellings := searchSpellings(value)
	for _, spelling := range spellings {
		found, err := byAggregate(ctx, cfg, spelling)
		if err != nil {
			return nil, err
		}
		if len(found) > 0 {
			return found, nil
		}
	}
	return similarAggregates(ctx, cfg, spellings)
}

// similarAggregates returns the aggregates whose ID differs from a reference only in case, or by a "#" before it.
func similarAggregates(ctx context.Context, cfg StatusConfig, refs []string) ([]Target, error) {
	var similar []Target
	for _, ref := range refs {
		types, id, err := splitReference(ctx, cfg.Store, ref)
		if err != nil {
			return nil, err
		}
		others, err := similarIDs(ctx, cfg.Pool, id)
		if err != nil {
			return nil, err
		}
		for _, other := range others {
			found, err := aggregatesWithID(ctx, cfg, types, other)
			if err != nil {
				return nil, err
			}
			similar = append(similar, found...)
		}
	}
	return similar, nil
}

// similarIDs returns the IDs that similarAggregates looks up.
func similarIDs(ctx context.Context, db Database, id string) ([]string, error) {
	plain, err := otherCases(ctx, db, aggregateCasesSQL, id)
	if err != nil {
		return nil, err
	}
	withHash, err := otherCases(ctx, db, aggregateCasesSQL, "#"+id)
	if err != nil {
		return nil, err
	}
	return slices.Concat(plain, []string{"#" + id}, withHash), nil
}

// These queries select the stored IDs that have a capital letter, and equal $1 except for case. Each matches an index of
// the migration search_any_case.
const (
	aggregateCasesSQL = `SELECT aggregate_id FROM ebb.events WHERE lower(aggregate_id) = lower($1) AND aggregate_id <> lower(aggregate_id)`

	factCasesSQL = `SELECT customer COLLATE "default" FROM ebb.events
	WHERE lower(customer COLLATE "default") = lower($1) AND NOT encrypted AND customer <> lower(customer COLLATE "default")
UNION SELECT search_id FROM ebb.events, unnest(search) AS search_id
	WHERE ebb.lowered(search) @> ARRAY[lower($1)] AND NOT encrypted AND search IS NOT NULL AND lower(search_id) = lower($1)`
)

// otherCases returns the spellings of id that a query finds, and id in lowercase. It omits id itself. The query sees
// unmasked data, so a result may be shown only after it has matched.
//
// In the locale C, PostgreSQL lowers only A to Z. Asking for id in lowercase and in uppercase also finds a stored ID whose
// other letters all have the same case, such as Müller or Özil, but not Ölmüller.
func otherCases(ctx context.Context, db Database, casesSQL, id string) ([]string, error) {
	forms := []string{id}
	if strings.ContainsFunc(id, func(r rune) bool { return r > unicode.MaxASCII }) {
		forms = append(forms, strings.ToLower(id), strings.ToUpper(id))
	}
	sql := "SELECT id FROM (SELECT lower($1::text) UNION " + casesSQL + ") AS cases (id) WHERE id <> $2 ORDER BY id LIMIT $3"
	var cases []string
	for _, form := range forms {
		rows, _ := db.Query(ctx, sql, form, id, maxMatches) // CollectRows returns the error
		found, err := pgx.CollectRows(rows, pgx.RowTo[string])
		if err != nil {
			return nil, fmt.Errorf("find other spellings: %w", err)
		}
		cases = append(cases, found...)
	}
	slices.Sort(cases)
	return slices.Compact(cases), nil
}
