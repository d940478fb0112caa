package inspect

import (
	"context"
	"fmt"
	"slices"
	"strings"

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
func otherCases(ctx context.Context, db Database, casesSQL, id string) ([]string, error) {
	sql := "SELECT id FROM (SELECT lower($1::text) UNION " + casesSQL + ") AS cases (id) WHERE id <> $1 ORDER BY id LIMIT $2"
	rows, _ := db.Query(ctx, sql, id, maxMatches) // CollectRows returns the error
	cases, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, fmt.Errorf("find other spellings: %w", err)
	}
	return cases, nil
}
