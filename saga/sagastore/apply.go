package sagastore

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/schemas"
)

// Change is what was registered for one destination.
type Change struct {
	Name    string
	Action  ChangeAction
	Version int
}

// ChangeAction is the kind of a change.
type ChangeAction string

// The actions.
const (
	Added     ChangeAction = "added"
	Changed   ChangeAction = "changed"
	Removed   ChangeAction = "removed"
	Unchanged ChangeAction = "unchanged"
)

// Errors of Apply and Register; with them nothing is written.
var (
	// ErrEmptyPlan is returned where no destination would get the create events of an aggregate: their orders would stay PENDING forever.
	ErrEmptyPlan = errors.New("no destination subscribes to a create event")
	// ErrOutdated is returned by Register where a destination has a newer version than the caller has read.
	ErrOutdated = errors.New("another process has registered a newer version")
)

// Mode says how far Apply goes.
type Mode uint8

// The modes.
const (
	Replace Mode = iota // the set is complete: destinations that are missing from it end
	Extend              // destinations that are missing from it stay as they are
	DryRun              // only report what Replace would change
)

// configLock is held shared by every Ingest and exclusively by Apply: no event is ingested between the time of a version and its commit, so that
// the plan of an event is a function of its time.
const configLock = 0x6562622d636f6e66 // "ebb-conf"

// Apply registers the destinations as the complete set of files: new and changed ones get a version, missing ones are ended, in one
// transaction. Each version is for events from then on. Applying the same set again changes nothing.
func (s *Store) Apply(ctx context.Context, set []Destination, mode Mode) ([]Change, error) {
	var unchanged []Change
	changes, err := s.register(ctx, mode == DryRun, func(newest map[string]*Version) ([]*Version, error) {
		var next []*Version
		for _, d := range set {
			switch v := newest[d.Name]; {
			case v == nil:
				next = append(next, &Version{Destination: d, Version: 1})
			case v.Same(d):
				unchanged = append(unchanged, Change{d.Name, Unchanged, v.Version})
			default:
				next = append(next, &Version{Destination: d, Version: v.Version + 1})
			}
		}
		for name, v := range newest {
			renamed := slices.ContainsFunc(set, func(d Destination) bool { return slices.Contains(d.FormerNames, name) })
			if (mode != Extend || renamed) && !v.Removed && !slices.ContainsFunc(set, func(d Destination) bool { return d.Name == name }) {
				next = append(next, &Version{Destination: v.Destination, Version: v.Version + 1, Removed: true})
			}
		}
		return next, nil
	})
	if err != nil {
		return nil, err
	}
	changes = append(changes, unchanged...)
	slices.SortFunc(changes, func(x, y Change) int { return strings.Compare(x.Name, y.Name) })
	return changes, nil
}

// Register registers versions in one transaction, for events from then on. Each has the number after that of the newest one that the caller has
// read; of one that ends its destination only name and number count. Destinations that are not named do not change.
func (s *Store) Register(ctx context.Context, next []*Version) ([]Change, error) {
	return s.register(ctx, false, func(newest map[string]*Version) ([]*Version, error) {
		for _, n := range next {
			known := 0
			if v := newest[n.Name]; v != nil {
				if known = v.Version; n.Removed {
					n.Destination = v.Destination
				}
			}
			if n.Version != known+1 {
				return nil, fmt.Errorf("%w: %s version %d", ErrOutdated, n.Name, known)
			}
		}
		return next, nil
	})
}

// register writes the versions that decide returns for the newest ones.
func (s *Store) register(ctx context.Context, dry bool, decide func(newest map[string]*Version) ([]*Version, error)) ([]Change, error) {
	var changes []Change
	err := pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		var at time.Time // of all changes
		if err := tx.QueryRow(ctx, "SELECT clock_timestamp() FROM pg_advisory_xact_lock($1)", int64(configLock)).Scan(&at); err != nil {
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
		newest := Newest(known)
		next, err := decide(newest)
		if err != nil {
			return err
		}
		changes = changesOf(next, newest)
		if err := CheckPlans(inForceAfter(next, newest), newest); err != nil || dry {
			return err
		}
		marks := s.watermarks(ctx, next)
		for _, v := range next {
			rules, err := json.Marshal(v.Rules)
			if err != nil {
				return fmt.Errorf("%s: %w", v.Name, err)
			}
			_, err = tx.Exec(ctx, `INSERT INTO ebb.destinations
	(name, version, hash, spec, aggregate, event_types, rules, removed, applied_at, former_names, watermark)
VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11)`,
				v.Name, v.Version, v.Hash, v.Source, v.Aggregate, v.EventTypes, rules, v.Removed, at, allFormerNames(v, newest), marks[v.Aggregate])
			if err == nil {
				err = inherit(ctx, tx, v, newest[v.Name])
			}
			if err != nil {
				return fmt.Errorf("%s: %w", v.Name, err)
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("register destinations: %w", err)
	}
	return changes, s.refresh(ctx)
}

// allFormerNames returns a version's former names, including those from earlier renames.
func allFormerNames(v *Version, newest map[string]*Version) []string {
	names := append([]string{v.Name}, v.FormerNames...)
	for _, name := range names {
		if old := newest[name]; old != nil {
			names = append(names, old.FormerNames...)
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == v.Name })
}

func changesOf(next []*Version, newest map[string]*Version) []Change {
	changes := make([]Change, len(next))
	for i, v := range next {
		changes[i] = Change{v.Name, Changed, v.Version}
		switch was := newest[v.Name]; {
		case v.Removed:
			changes[i].Action = Removed
		case was == nil || was.Removed:
			changes[i].Action = Added
		}
	}
	return changes
}

// inForceAfter returns the destinations in force once the next versions are registered.
func inForceAfter(next []*Version, newest map[string]*Version) []Destination {
	after := maps.Clone(newest)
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

// CheckPlans refuses a set of destinations, after those in force before, in which none gets the create events of orders. A pipeline whose
// destinations are all for other aggregates needs none.
func CheckPlans(set []Destination, before map[string]*Version) error {
	orders := len(set) == 0 || slices.ContainsFunc(set, func(d Destination) bool { return d.Aggregate == schemas.AggregateOrder })
	for _, v := range before {
		orders = orders || !v.Removed && v.Aggregate == schemas.AggregateOrder
	}
	for eventType, role := range roles {
		taken := slices.ContainsFunc(set, func(d Destination) bool {
			return d.Aggregate == schemas.AggregateOrder && slices.Contains(d.EventTypes, eventType)
		})
		if orders && role == saga.Create && !taken {
			return fmt.Errorf("%w: %s; add it to the `on:` of a destination file", ErrEmptyPlan, eventType)
		}
	}
	return nil
}

// Same reports whether the version was registered from the same file, with the same rules. These are compared in their stored form: another
// release may derive other rules from the same file.
func (v *Version) Same(d Destination) bool {
	a, errA := json.Marshal(v.Rules)
	b, errB := json.Marshal(d.Rules)
	return !v.Removed && v.Hash == d.Hash && errA == nil && errB == nil && bytes.Equal(a, b)
}
