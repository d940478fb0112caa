package monitor

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/internal/suggest"
)

// Publication is the ID of publication problems.
const Publication = "publication"

// PublicationProblems returns the problems that prevent the named publication from streaming
// the table, which is in schema.table form.
func PublicationProblems(ctx context.Context, db pgsession.Database, name, table string) ([]Problem, error) {
	var right, published bool
	err := db.QueryRow(ctx, `SELECT pubinsert AND pubviaroot AND NOT (pubupdate OR pubdelete OR pubtruncate),
			EXISTS (SELECT FROM pg_publication_tables WHERE pubname = $1 AND schemaname || '.' || tablename = $2)
		FROM pg_publication WHERE pubname = $1`, name, table).Scan(&right, &published)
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
	if !published {
		out = append(out, Problem{
			Publication, true, fmt.Sprintf("publication %s does not include %s: its events are not streamed", name, table),
			fix,
		})
	}
	return out, nil
}
