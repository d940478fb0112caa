package sagastore

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"
)

// Lineage returns a destination's name and its names before and after renames, sorted. latest is
// the result of [Latest]. Two active names are always different destinations.
func Lineage(latest map[string]*Version, name string) []string {
	names := []string{name}
	for _, v := range latest {
		if v.Name == name || slices.Contains(v.FormerNames, name) {
			names = append(append(names, v.Name), v.FormerNames...)
		}
	}
	active := func(name string) bool { return latest[name] != nil && !latest[name].Removed }
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(other string) bool { return other != name && active(name) && active(other) })
}

func (defs *Definitions) lineage(ctx context.Context, name string) ([]string, error) {
	versions, err := defs.Versions(ctx)
	return Lineage(Latest(versions), name), err
}

const inheritSQL = `WITH paused AS (
	INSERT INTO ebb.paused_destinations (name, who, reason, until)
	SELECT $1::text, who, reason, until FROM ebb.paused_destinations WHERE name = ANY ($2) ORDER BY until DESC NULLS FIRST LIMIT 1
	ON CONFLICT DO NOTHING
) INSERT INTO ebb.compensation_holds AS h (destination, active, reason, version)
SELECT $1, true, reason, $3 FROM ebb.compensation_holds WHERE destination = ANY ($2) AND active ORDER BY changed_at DESC LIMIT 1
ON CONFLICT (destination) DO UPDATE SET active = true, reason = excluded.reason, version = excluded.version, failing_since = NULL,
	changed_at = clock_timestamp() WHERE NOT h.active`

// inheritedNames returns the former names that d adds to its previous version, which may be nil.
func (d Destination) inheritedNames(previous *Version) []string {
	return slices.DeleteFunc(slices.Clone(d.FormerNames), func(name string) bool {
		return previous != nil && !previous.Removed && slices.Contains(previous.FormerNames, name)
	})
}

// inherit copies the pause and the compensation hold of the names that v takes over.
func inherit(ctx context.Context, tx pgx.Tx, v, previous *Version) error {
	names := v.inheritedNames(previous)
	if len(names) == 0 {
		return nil
	}
	_, err := tx.Exec(ctx, inheritSQL, v.Name, names, v.Version)
	return err
}
