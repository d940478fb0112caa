package monitor

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/internal/suggest"
)

// Publication is the ID of publication problems.
const Publication = "publication"

// PublicationProblems returns the problems that prevent the named publication from streaming
// tables, which are in schema.table form.
func PublicationProblems(ctx context.Context, db pgsession.Database, name string, tables []string) ([]Problem, error) {
	var right bool
	var missing []string
	err := db.QueryRow(ctx, `SELECT pubinsert AND pubviaroot AND NOT (pubupdate OR pubdelete OR pubtruncate), ARRAY(
			SELECT t FROM unnest($2::text[]) t WHERE NOT EXISTS (SELECT FROM pg_publication_tables
				WHERE pubname = $1 AND schemaname || '.' || tablename = t))
		FROM pg_publication WHERE pubname = $1`, name, tables).Scan(&right, &missing)
	if errors.Is(err, pgx.ErrNoRows) {
		return []Problem{
			{
				Publication, true, fmt.Sprintf("publication %s does not exist: events are not being captured", name),
				"run ebb admin migrate, then ebb recover if prompted",
			},
		}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read publication %s: %w", name, err)
	}
	fix := "run `ebb admin migrate`, then " + suggest.RecoverSince("", time.Time{}).Code() + " to publish the missed events"
	var out []Problem
	if !right {
		out = append(out, Problem{Publication, true, fmt.Sprintf(
			"publication %s must publish only inserts, via the partition root; otherwise rows are skipped or block the stream", name), fix})
	}
	if len(missing) > 0 {
		out = append(out, Problem{
			Publication, true, fmt.Sprintf("publication %s does not include %s: their events are not streamed", name, strings.Join(missing, ", ")),
			fix,
		})
	}
	return out, nil
}
