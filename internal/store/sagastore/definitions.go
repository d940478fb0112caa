package sagastore

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/sources"
)

// Definitions holds the registered versions of sources and destinations, and decides which destinations receive an event.
type Definitions struct{ *core }

// Change describes the result of registering one destination.
type Change struct {
	Name    string
	Action  ChangeAction
	Version int
}

// ChangeAction is the kind of a change.
type ChangeAction string

// ChangeAction values.
const (
	Added     ChangeAction = "added"
	Changed   ChangeAction = "changed"
	Removed   ChangeAction = "removed"
	Unchanged ChangeAction = "unchanged"
)

// Errors returned by Register. Nothing is written in either case.
var (
	// ErrEmptyPlan is returned if no destination would receive an aggregate's create events, which
	// would leave its service waiting for an outcome forever.
	ErrEmptyPlan = errors.New("no destination subscribes to a create event")
	// ErrOutdated is returned by Register if a destination has a newer version than the caller
	// read.
	ErrOutdated = errors.New("another process has registered a newer version")
)

// configLock is held in shared mode by Ingest and exclusively by Register. It prevents ingestion
// between a version's timestamp and its commit, so an event's plan is a function of its time.
// FenceAnnouncements takes it too, to wait for the ingestions in progress.
const configLock = 0x6562622d636f6e66 // "ebb-conf"

const lockConfigSQL = "SELECT clock_timestamp() FROM pg_advisory_xact_lock($1)"

// Register registers versions for subsequent events in one transaction. Each version number must be
// one greater than the latest that the caller read. For a removal, only the name and number are
// used. Other destinations are unchanged.
func (defs *Definitions) Register(ctx context.Context, next []*Version) ([]Change, error) {
	var changes []Change
	err := pgx.BeginFunc(ctx, defs.pool, func(tx pgx.Tx) error {
		var at time.Time // shared by all changes
		if err := tx.QueryRow(ctx, lockConfigSQL, int64(configLock)).Scan(&at); err != nil {
			return err
		}
		known, err := readVersions(ctx, tx)
		if err != nil {
			return err
		}
		for _, v := range known {
			if !at.After(v.AppliedAt) { // the clock was set back
				at = v.AppliedAt.Add(time.Microsecond)
			}
		}
		latest := Latest(known)
		if err := follow(next, latest); err != nil {
			return err
		}
		changes = changesOf(next, latest)
		registered, err := sources.Load(ctx, tx)
		if err != nil {
			return err
		}
		affected := slices.DeleteFunc(registered.Active(), func(source *sources.Version) bool {
			return !slices.ContainsFunc(next, func(v *Version) bool {
				return v.Aggregate == source.Aggregate || latest[v.Name] != nil && latest[v.Name].Aggregate == source.Aggregate
			})
		})
		if err := CheckPlans(affected, activeAfter(next, latest), latest); err != nil {
			return err
		}
		watermarks := defs.watermarks(ctx, registered, next)
		for _, v := range next {
			if v.Aggregate == "" {
				return fmt.Errorf("%s: aggregate is required", v.Name)
			}
			_, err := tx.Exec(ctx, `INSERT INTO ebb.destinations
	(name, version, hash, spec, aggregate, event_types, rules, removed, applied_at, former_names, watermark, refused_since)
VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12)`,
				v.Name, v.Version, v.Hash, v.Source, v.Aggregate, v.EventTypes, v.Rules, v.Removed,
				at, allFormerNames(v, latest), v.firstWatermark(registered, watermarks[v.Aggregate]), v.RefusedSince)
			if err == nil {
				err = inherit(ctx, tx, v, latest[v.Name])
			}
			if err != nil {
				return fmt.Errorf("%s: %w", v.Name, err)
			}
		}
		return defs.auditChanges(ctx, tx, "destination", changes...)
	})
	if err != nil {
		return nil, fmt.Errorf("register destinations: %w", err)
	}
	return changes, defs.refresh(ctx)
}

// auditChanges adds an entry such as "add destination" to the audit log for each change.
func (defs *Definitions) auditChanges(ctx context.Context, tx pgx.Tx, kind string, changes ...Change) error {
	if defs.cfg.Operator == "" {
		return nil
	}
	for _, change := range changes {
		verb := "change"
		switch change.Action {
		case Unchanged:
			continue
		case Added:
			verb = "add"
		case Removed:
			verb = "remove"
		}
		by := Action{Who: defs.cfg.Operator, Reason: fmt.Sprint("version ", change.Version)}
		if err := RecordAction(ctx, tx, verb+" "+kind, change.Name, by); err != nil {
			return err
		}
	}
	return nil
}

// follow verifies that each of next succeeds the latest version, and gives a removal the content of
// that version.
func follow(next []*Version, latest map[string]*Version) error {
	for _, n := range next {
		previous := cmp.Or(latest[n.Name], &Version{Destination: n.Destination})
		if n.Version != previous.Version+1 {
			return fmt.Errorf("%w: %s version %d", ErrOutdated, n.Name, previous.Version)
		}
		if n.Removed {
			n.Destination = previous.Destination
		}
	}
	return nil
}

// allFormerNames returns a version's former names, including those from earlier renames.
func allFormerNames(v *Version, latest map[string]*Version) []string {
	names := append([]string{v.Name}, v.FormerNames...)
	for _, name := range names {
		if old := latest[name]; old != nil {
			names = append(names, old.FormerNames...)
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == v.Name })
}

func changesOf(next []*Version, latest map[string]*Version) []Change {
	changes := make([]Change, len(next))
	for i, v := range next {
		changes[i] = Change{v.Name, Changed, v.Version}
		switch was := latest[v.Name]; {
		case v.Removed:
			changes[i].Action = Removed
		case was == nil || was.Removed:
			changes[i].Action = Added
		}
	}
	return changes
}

// activeAfter returns the destinations that will be active once next is registered.
func activeAfter(next []*Version, latest map[string]*Version) []Destination {
	after := maps.Clone(latest)
	for _, v := range next {
		after[v.Name] = v
	}
	var set []Destination
	for _, v := range after {
		if !v.Removed {
			set = append(set, v.Destination)
		}
	}
	return set
}

// CheckPlans rejects a set of destinations in which none subscribes to a create event of a source.
// A source is exempt if it has no destinations, either in set or active in before.
func CheckPlans(active []*sources.Version, set []Destination, before map[string]*Version) error {
	for _, source := range active {
		used := slices.ContainsFunc(set, func(d Destination) bool { return d.Aggregate == source.Aggregate })
		for _, v := range before {
			used = used || !v.Removed && v.Aggregate == source.Aggregate
		}
		for _, eventType := range source.CreatedBy {
			subscribed := slices.ContainsFunc(set, func(d Destination) bool {
				return d.Aggregate == source.Aggregate && slices.Contains(d.EventTypes, eventType)
			})
			if used && !subscribed {
				return fmt.Errorf("%w: %s; add it to `on:` in a destination file", ErrEmptyPlan, eventType)
			}
		}
	}
	return nil
}

// Same reports whether v was registered from the same file as d and has the same aggregate and
// rules. Rules are compared in their stored form because another release may derive different rules
// from the same file.
func (v *Version) Same(d Destination) bool {
	a, errA := json.Marshal(v.Rules)
	b, errB := json.Marshal(d.Rules)
	return !v.Removed && v.Hash == d.Hash && v.Aggregate == d.Aggregate && errA == nil && errB == nil && bytes.Equal(a, b)
}
