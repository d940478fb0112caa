package schemas

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Cache is a table that keeps the registry's answers, so that a client can start while the registry is down. A client
// always asks the registry first. The zero Cache keeps nothing.
//
// An ID means nothing in another registry, so a client uses only the rows for its own URLs. The table has these columns, of
// which the first two are its primary key:
//
//	registry     text             -- the URLs
//	id           int
//	definition   text NOT NULL    -- the schema
//	dependencies text[]           -- the schemas that it refers to
//	exact        boolean NOT NULL -- the definition is the text of a contract, not the registry's rendering of it
type Cache struct {
	Pool *pgxpool.Pool
	// Table is the qualified name of the table. It is not escaped.
	Table string
}

const (
	// cacheTimeout limits each statement on the cache.
	cacheTimeout = 5 * time.Second
	// registryPatience is how long a client waits for the registry if the cache has the answer.
	registryPatience = 5 * time.Second
)

// tableCache reads and writes a [Cache]. It only logs its errors, because the registry is enough to work.
type tableCache struct {
	Cache
	registry string
	log      *slog.Logger
}

func newTableCache(cfg ClientConfig) tableCache {
	urls := slices.Sorted(slices.Values(cfg.URLs))
	return tableCache{Cache: cfg.Cache, registry: strings.Join(urls, ","), log: cfg.Logger}
}

// run calls f with a deadline, and reports whether it has succeeded.
func (k tableCache) run(ctx context.Context, f func(context.Context) error) bool {
	if k.Pool == nil {
		return false
	}
	limited, cancel := context.WithTimeout(ctx, cacheTimeout)
	defer cancel()
	err := f(limited)
	if err != nil && ctx.Err() == nil && !errors.Is(err, pgx.ErrNoRows) {
		k.log.WarnContext(ctx, "schemas: failed to use the stored schemas", "table", k.Table, "error", err)
	}
	return err == nil
}

// ids returns the IDs of all event types of a contract, or nil if any is missing.
func (k tableCache) ids(ctx context.Context, events *Contract) map[*message]int {
	byText := map[string]int{}
	read := k.run(ctx, func(ctx context.Context) error {
		var id int
		var text string
		query := "SELECT id, definition FROM " + k.Table + " WHERE registry = $1 AND exact"
		rows, _ := k.Pool.Query(ctx, query, k.registry) // ForEachRow returns the error
		_, err := pgx.ForEachRow(rows, []any{&id, &text}, func() error {
			byText[text] = id
			return nil
		})
		return err
	})
	if !read {
		return nil
	}
	ids := map[*message]int{}
	for _, m := range events.messages {
		id, ok := byText[m.Schema]
		if !ok {
			return nil
		}
		ids[m] = id
	}
	return ids
}

// saveIDsSQL also deletes all other rows if an ID has changed, because the registry has then been rebuilt.
const saveIDsSQL = `WITH given AS (
	SELECT * FROM unnest($1::int[], $2::text[]) AS given (id, definition)
), outdated AS (
	DELETE FROM %[1]s WHERE registry = $3 AND id <> ALL ($1) AND EXISTS (
		SELECT FROM %[1]s AS stored JOIN given USING (definition) WHERE stored.registry = $3 AND stored.exact AND stored.id <> given.id)
)
INSERT INTO %[1]s AS stored (registry, id, definition, exact) SELECT $3, id, definition, true FROM given ORDER BY id
ON CONFLICT (registry, id) DO UPDATE SET definition = excluded.definition, dependencies = NULL, exact = true
WHERE NOT stored.exact OR stored.definition <> excluded.definition`

// saveIDs stores the IDs of a contract's event types.
func (k tableCache) saveIDs(ctx context.Context, ids map[*message]int) {
	var numbers []int
	var texts []string
	for m, id := range ids {
		numbers = append(numbers, id)
		texts = append(texts, m.Schema)
	}
	k.run(ctx, func(ctx context.Context) error {
		_, err := k.Pool.Exec(ctx, fmt.Sprintf(saveIDsSQL, k.Table), numbers, texts, k.registry)
		return err
	})
}

// source returns the schema with the given ID.
func (k tableCache) source(ctx context.Context, id int) (s Source, found bool) {
	found = k.run(ctx, func(ctx context.Context) error {
		query := "SELECT definition, dependencies FROM " + k.Table + " WHERE registry = $1 AND id = $2"
		return k.Pool.QueryRow(ctx, query, k.registry, id).Scan(&s.Text, &s.References)
	})
	return s, found
}

// saveSourceSQL keeps a contract's text, by which [tableCache.ids] finds it.
const saveSourceSQL = `INSERT INTO %s AS stored (registry, id, definition, dependencies, exact) VALUES ($4, $1, $2, $3, false)
ON CONFLICT (registry, id) DO UPDATE SET definition = $2, dependencies = $3
WHERE NOT stored.exact AND (stored.definition, stored.dependencies) IS DISTINCT FROM ($2, $3)`

// saveSource stores a schema that was fetched by its ID.
func (k tableCache) saveSource(ctx context.Context, id int, s Source) {
	k.run(ctx, func(ctx context.Context) error {
		_, err := k.Pool.Exec(ctx, fmt.Sprintf(saveSourceSQL, k.Table), id, s.Text, s.References, k.registry)
		return err
	})
}

// forgetSources deletes the schemas that were fetched by their IDs.
func (k tableCache) forgetSources(ctx context.Context) {
	k.run(ctx, func(ctx context.Context) error {
		_, err := k.Pool.Exec(ctx, "DELETE FROM "+k.Table+" WHERE registry = $1 AND NOT exact", k.registry)
		return err
	})
}
