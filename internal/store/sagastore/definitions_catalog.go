package sagastore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
)

// ErrUnknownVersion is returned if a step refers to an unregistered destination version. Either the
// database was restored to a point before `ebb apply`, or a row was edited manually.
var ErrUnknownVersion = errors.New("destination version is not registered; run `ebb apply`")

// ErrNoDestination is returned for a destination that was never registered.
var ErrNoDestination = errors.New("no such destination")

// Destination is the registered form of a destination file.
type Destination struct {
	Name       string
	Hash       string
	Source     []byte
	Aggregate  string // aggregate type it subscribes to
	EventTypes []string
	Rules      saga.Rules
	// FormerNames are the names of the destination before it was renamed.
	FormerNames []string
}

// Version is an immutable registered version of a destination.
type Version struct {
	Destination
	Version int
	// Removed reports whether this version removes the destination.
	Removed bool
	// AppliedAt is when the version was registered. It applies to events from that time on.
	AppliedAt time.Time
	// Watermark holds the end offsets of the destination's topic at AppliedAt, or nil if unknown.
	Watermark *Watermark
	// RefusedSince is when the file was first refused or held back, or nil. For the first destinations of a source that was
	// added without them, it is no later than that. The events from then until AppliedAt count as [Missed], if their type is
	// new to the destination.
	RefusedSince *time.Time
	// StartsWithSource makes [Definitions.Register] give the version the watermark of its source's latest version. The destination
	// then also receives the records since that version. It is not stored.
	StartsWithSource bool
}

// catalog caches the registered versions, which are immutable. The revision changes whenever a
// version is registered.
type catalog struct {
	ns names.Namespace

	mu             sync.RWMutex
	revision       int64
	names          []string               // sorted
	versions       map[string][]*Version  // by name, ascending
	spanning       map[string]bool        // see Definitions.SpansEvents
	policies       map[string]saga.Policy // by source; see destinationPolicies
	sources        sources.Set
	sourceVersions map[sourceTopic][]sourceVersion
	withPriorRows  []string // the sources that have rows from before them
}

// revisionSQL includes the latest registration time, so that a restored database does not reach a
// cached revision again with different versions.
const revisionSQL = `(SELECT count(*) + coalesce(extract(epoch FROM max(applied_at)) * 1000000, 0)::bigint FROM ebb.destinations)
	+ (SELECT count(*) + coalesce(extract(epoch FROM max(applied_at)) * 1000000, 0)::bigint FROM ebb.sources)`

func newCatalog(ns names.Namespace) *catalog {
	return &catalog{ns: ns, versions: map[string][]*Version{}}
}

// refresh reloads the catalog. The store's transactions do this automatically.
func (defs *Definitions) refresh(ctx context.Context) error {
	return defs.catalog.refresh(ctx, defs.pool, defs.catalog.at())
}

// refresh replaces the stale revision, even with a lower one. If a concurrent refresh has replaced
// it already, the higher revision wins. A transaction must pass its own connection, because waiting
// for a second one could deadlock.
func (c *catalog) refresh(ctx context.Context, from pgsession.Database, stale int64) error {
	versions, err := readVersions(ctx, from)
	if err != nil {
		return err
	}
	set, err := sources.Load(ctx, from)
	if err != nil {
		return err
	}
	withPriorRows, err := cdc.SourcesWithPriorRows(ctx, from) // after the sources, so that it covers all of them
	if err != nil {
		return err
	}
	byName := map[string][]*Version{}
	revision := int64(len(set))
	var latest, latestSource int64
	for _, v := range set {
		latestSource = max(latestSource, v.AppliedAt.UnixMicro())
	}
	for _, v := range versions {
		latest = max(latest, v.AppliedAt.UnixMicro())
		byName[v.Name] = append(byName[v.Name], v)
		revision++
	}
	applyLaterVersions(byName)
	c.mu.Lock()
	defer c.mu.Unlock()
	revision += latest + latestSource
	if revision >= c.revision || c.revision == stale {
		c.names = slices.Sorted(maps.Keys(byName))
		c.versions = byName
		c.spanning = spanningSources(byName)
		c.policies = destinationPolicies(byName)
		c.sources = set
		c.revision = revision
		c.sourceVersions = versionsByTopic(c.ns, set)
		c.withPriorRows = withPriorRows
	}
	return nil
}

// Latest returns the latest version of each destination, keyed by name. The input must be in
// ascending order, as returned by [Definitions.Versions].
func Latest(versions []*Version) map[string]*Version {
	out := map[string]*Version{}
	for _, v := range versions {
		out[v.Name] = v
	}
	return out
}

// LatestFile returns the latest version of a destination that is not a removal, or nil. The input
// must be in ascending order.
func LatestFile(versions []*Version, name string) *Version {
	for _, v := range slices.Backward(versions) {
		if v.Name == name && !v.Removed {
			return v
		}
	}
	return nil
}

// latestFile returns the number of the version that LatestFile selects, or 0.
func (c *catalog) latestFile(name string) int {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if v := LatestFile(c.versions[name], name); v != nil {
		return v.Version
	}
	return 0
}

// successor returns the latest file that has taken over a removed destination's name, or nil.
func (c *catalog) successor(name string) *Version {
	c.mu.RLock()
	defer c.mu.RUnlock()
	own := c.versions[name]
	if len(own) == 0 || !own[len(own)-1].Removed {
		return nil
	}
	var newest *Version
	for _, other := range c.names {
		v := LatestFile(c.versions[other], other)
		if v != nil && slices.Contains(v.FormerNames, name) && (newest == nil || v.AppliedAt.After(newest.AppliedAt)) {
			newest = v
		}
	}
	return newest
}

// Versions returns all registered versions, sorted by name and then version. It reloads them only
// when the catalog has changed, so it is cheap to call often.
func (defs *Definitions) Versions(ctx context.Context) ([]*Version, error) {
	var n int64
	if err := defs.pool.QueryRow(ctx, "SELECT "+revisionSQL).Scan(&n); err != nil {
		return nil, fmt.Errorf("count destinations: %w", err)
	}
	if n != defs.catalog.at() {
		if err := defs.refresh(ctx); err != nil {
			return nil, err
		}
	}
	return defs.catalog.list(), nil
}

// DestinationCount returns the number of destinations in the cached versions, including removed ones.
func (defs *Definitions) DestinationCount() int {
	defs.catalog.mu.RLock()
	defer defs.catalog.mu.RUnlock()
	return len(defs.catalog.names)
}

func readVersions(ctx context.Context, from pgsession.Database) ([]*Version, error) {
	// CollectRows returns the error
	rows, _ := from.Query(ctx, `SELECT name, version, hash, spec, aggregate, event_types, rules, removed, applied_at,
	former_names, watermark, refused_since
FROM ebb.destinations ORDER BY name, version`)
	versions, err := pgx.CollectRows(rows, scanVersion)
	if err != nil {
		return nil, fmt.Errorf("read destinations: %w", err)
	}
	return versions, nil
}

// scanVersion decodes the rules itself, so that an error can name the version that has them.
func scanVersion(row pgx.CollectableRow) (*Version, error) {
	v := &Version{}
	var rules []byte
	err := row.Scan(&v.Name, &v.Version, &v.Hash, &v.Source, &v.Aggregate, &v.EventTypes, &rules, &v.Removed,
		&v.AppliedAt, &v.FormerNames, &v.Watermark, &v.RefusedSince)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(rules, &v.Rules); err != nil {
		return nil, fmt.Errorf("decode rules of %s version %d: %w", v.Name, v.Version, err)
	}
	v.Rules.GivesUp = v.Rules.Lookup && setsMaxAttempts(v.Source)
	return v, nil
}

// VersionOf returns a registered version, or ErrUnknownVersion.
func (defs *Definitions) VersionOf(ctx context.Context, name string, version int) (*Version, error) {
	if v := defs.catalog.find(name, version); v != nil {
		return v, nil
	}
	if err := defs.refresh(ctx); err != nil {
		return nil, err
	}
	if v := defs.catalog.find(name, version); v != nil {
		return v, nil
	}
	return nil, unknownVersion(name, version)
}

func unknownVersion(name string, version int) error {
	return fmt.Errorf("%w: %s version %d", ErrUnknownVersion, name, version)
}

func (c *catalog) find(name string, version int) *Version {
	c.mu.RLock()
	defer c.mu.RUnlock()
	all := c.versions[name]
	if version < 1 || version > len(all) {
		return nil
	}
	return all[version-1]
}

// lastVersion returns a destination's latest version, which may be its removal, or nil if it has none.
func (c *catalog) lastVersion(name string) *Version {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return activeAt(c.versions[name], time.Time{})
}

// latest returns the latest version, which steps adopt until they may have taken effect. It returns
// nil if the destination was removed or no longer subscribes to eventType.
func (c *catalog) latest(name, eventType string) *Version {
	v := c.lastVersion(name)
	if v == nil || v.Removed || !slices.Contains(v.EventTypes, eventType) {
		return nil
	}
	return v
}

// list returns all versions, sorted by name and then version.
func (c *catalog) list() []*Version {
	c.mu.RLock()
	defer c.mu.RUnlock()
	var out []*Version
	for _, name := range c.names {
		out = append(out, c.versions[name]...)
	}
	return out
}

// at returns the catalog's revision.
func (c *catalog) at() int64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.revision
}

// plan returns the event's destinations as of its planTime, sorted by name. An event that predates
// its source has none. A retried event that had none gets the current ones.
func (c *catalog) plan(e *Event) []saga.Planned {
	c.mu.RLock()
	defer c.mu.RUnlock()
	history := c.isHistory(e.Aggregate.Type, e.Origin)
	if history && !e.retried {
		return nil
	}
	plan := c.planAt(e, c.planTime(e))
	if len(plan) == 0 && e.retried && !history {
		return c.planAt(e, time.Time{})
	}
	return plan
}

// planAt returns the destinations that subscribed to the event at a time; see activeAt. The caller
// must hold c.mu.
func (c *catalog) planAt(e *Event, at time.Time) []saga.Planned {
	var out []saga.Planned
	for _, name := range c.names {
		v := activeAt(c.versions[name], at)
		if v != nil && !v.Removed && v.Aggregate == e.Aggregate.Type && slices.Contains(v.EventTypes, e.Type) {
			out = append(out, saga.Planned{Dest: name, SpecVersion: v.Version, Rules: &v.Rules})
		}
	}
	return out
}

// activeAt returns the latest version registered by the given time, or nil if there is none. The
// zero time means now.
func activeAt(versions []*Version, at time.Time) *Version {
	for _, v := range slices.Backward(versions) {
		if at.IsZero() || !v.AppliedAt.After(at) {
			return v
		}
	}
	return nil
}
