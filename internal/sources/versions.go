package sources

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/process/pgsession"
)

// Version is a registered version of a source file.
type Version struct {
	*Spec
	// Number counts from 1. It is zero for an aggregate type without a file.
	Number int
	// Removed reports whether this version removes the source. It repeats the previous file.
	Removed   bool
	AppliedAt time.Time
	// Watermark holds the end offsets of the topic at AppliedAt, as written by package sagastore. It
	// is nil if they are unknown.
	Watermark json.RawMessage
	// PriorRows is the number of rows that the table had when this version added the source. It is zero for
	// any other version, and for one that was registered before Ebb counted them.
	PriorRows int64
}

// Set holds all registered versions, sorted by aggregate type and number.
type Set []*Version

// MayHaveEarlierRows reports whether a source's table may have rows that no stream has delivered, because they were written
// before the source was added, or while it was removed.
func (s Set) MayHaveEarlierRows(aggregate string) bool {
	return slices.ContainsFunc(s, func(v *Version) bool { return v.Aggregate == aggregate && (v.PriorRows > 0 || v.Removed) })
}

// Load reads the registered sources. The set is empty if the database has not been migrated.
func Load(ctx context.Context, db pgsession.Database) (Set, error) {
	missing, err := pgsession.MissingTables(ctx, db, []string{"ebb.sources"})
	if err != nil {
		return nil, err
	}
	if len(missing) > 0 {
		return nil, nil
	}
	// A database that awaits its migration lacks prior_rows. CollectRows returns the error.
	rows, _ := db.Query(ctx, `SELECT file, spec, version, removed, applied_at, watermark, coalesce(to_jsonb(s) ->> 'prior_rows', '0')::bigint
		FROM ebb.sources s ORDER BY aggregate, version`)
	set, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (_ *Version, err error) {
		var v Version
		var file string
		var text []byte
		if err := row.Scan(&file, &text, &v.Number, &v.Removed, &v.AppliedAt, &v.Watermark, &v.PriorRows); err != nil {
			return nil, err
		}
		v.Spec, err = parseStored(file, text)
		return &v, err
	})
	if err != nil {
		return nil, fmt.Errorf("read sources: %w", err)
	}
	ownedAllRows := map[string]bool{}
	for _, v := range set {
		v.OwnedAllRows = ownedAllRows[v.Aggregate]
		if v.Fields.Aggregate.IsZero() {
			ownedAllRows[v.Aggregate] = true
		}
	}
	return set, nil
}

// Get returns the latest version for an aggregate type, even if it is removed, because its events
// may still be in flight. Without a file, it returns version zero: records follow the event
// contract, and every event is a change.
func (s Set) Get(aggregate string) *Version {
	for _, v := range slices.Backward(s) {
		if v.Aggregate == aggregate {
			return v
		}
	}
	return &Version{Spec: &Spec{Aggregate: aggregate, AggregateValue: aggregate}}
}

// IsLatest reports whether v is the latest version of its source. It also compares times, because a
// restored database reuses version numbers.
func (s Set) IsLatest(v *Version) bool {
	latest := s.Get(v.Aggregate)
	return latest.Number == v.Number && latest.AppliedAt.Equal(v.AppliedAt)
}

// Latest returns the latest version of each source, even if it is removed.
func (s Set) Latest() []*Version {
	var out []*Version
	for i, v := range s {
		if i == len(s)-1 || s[i+1].Aggregate != v.Aggregate {
			out = append(out, v)
		}
	}
	return out
}

// Active returns the latest version of each source that has not been removed.
func (s Set) Active() []*Version {
	return slices.DeleteFunc(s.Latest(), func(v *Version) bool { return v.Removed })
}

// Names returns the aggregate types of the active sources.
func (s Set) Names() []string {
	var names []string
	for _, v := range s.Active() {
		names = append(names, v.Aggregate)
	}
	return names
}

// OnTopic returns the latest version of each source that reads a topic, or did under an earlier
// version. A removed source is included only if no other one is.
func (s Set) OnTopic(ns names.Namespace, topic string) []*Version {
	var active, removed []*Version
	add := func(v *Version) {
		if v.Removed {
			removed = append(removed, v)
		} else if !slices.Contains(active, v) {
			active = append(active, v)
		}
	}
	if aggregate, ok := strings.CutPrefix(topic, ns.Topic("")); ok && !reserved(aggregate) {
		// Without a file, an aggregate type has this topic unless a file claims it.
		if v := s.Get(aggregate); v.Number > 0 || !slices.ContainsFunc(s, func(v *Version) bool { return v.Topic(ns) == topic }) {
			add(v)
		}
	}
	for _, v := range s {
		if v.Topic(ns) == topic {
			add(s.Get(v.Aggregate))
		}
	}
	if len(active) == 0 {
		return slices.Compact(removed)
	}
	return active
}

// First returns the first version of a source that matches, or nil.
func (s Set) First(aggregate string, match func(*Spec) bool) *Version {
	for _, v := range s {
		if v.Aggregate == aggregate && match(v.Spec) {
			return v
		}
	}
	return nil
}

// LastAdded returns the version since which a source has read its topic without interruption, given
// its latest version.
func (s Set) LastAdded(ns names.Namespace, latest *Version) *Version {
	added := latest
	for _, v := range slices.Backward(s) {
		if v.Aggregate != latest.Aggregate || v == latest {
			continue
		}
		if v.Removed || v.Topic(ns) != latest.Topic(ns) {
			break
		}
		added = v
	}
	return added
}

// WebhookSince returns the time from which a source's service is owed every outcome, or zero if it is owed none. That
// begins with the first webhook, and ends only with `outcomes: none`. enabled reports whether the latest file has a webhook.
func (s Set) WebhookSince(aggregate string) (since time.Time, enabled bool) {
	for _, v := range slices.Backward(s) {
		if v.Aggregate != aggregate {
			continue
		}
		if v.DeclinesOutcomes {
			break
		}
		if v.Outcomes != nil {
			since = v.AppliedAt
		}
	}
	return since, s.Get(aggregate).Outcomes != nil
}

// Unchanged reports whether spec is the active version of its source.
func (s Set) Unchanged(spec *Spec) bool {
	v := s.Get(spec.Aggregate)
	return v.Number > 0 && !v.Removed && bytes.Equal(v.Text, spec.Text)
}

// Lock waits until no other session is applying, removing or recovering the source. The lock is held
// until conn, a connection to Ebb's database, is closed.
func Lock(ctx context.Context, conn *pgx.Conn, aggregate string) error {
	if _, err := conn.Exec(ctx, "SELECT pg_advisory_lock(hashtextextended('ebb source ' || $1, 0))", aggregate); err != nil {
		return fmt.Errorf("lock source: %w", err)
	}
	return nil
}

// Insert stores a version without any checks. Use sagastore.Definitions.RegisterSource, which orders the
// registration relative to the events being consumed.
func Insert(ctx context.Context, tx pgx.Tx, ns names.Namespace, v *Version) error {
	_, err := tx.Exec(ctx, `INSERT INTO ebb.sources
		(aggregate, version, file, spec, topic, removed, applied_at, watermark, creates, prior_rows)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)`,
		v.Aggregate, v.Number, v.File, v.Text, v.Topic(ns), v.Removed, v.AppliedAt, v.Watermark, len(v.CreatedBy) > 0, v.PriorRows)
	return err
}
